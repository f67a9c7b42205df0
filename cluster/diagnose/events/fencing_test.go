package events

import "testing"

const (
	n3Boots = `
		290 n3 clusterctl: the machine booted`
	n3IsFenced = `
		107 n1 pacemaker-controld: notice: Requesting fencing (reboot) of node n3
		120 n1 pacemaker-controld: notice: Peer n3 was terminated (reboot) by n1 on behalf of pacemaker-controld.221@n1: OK`
	n3IsCutOff = `
		104 n3 corosync: [TOTEM ] A processor failed, forming new configuration.
		106 n3 corosync: [TOTEM ] A new membership (3.2) was formed. Members left: 1 2
		106 n3 corosync: [QUORUM] This node is within the non-primary component and will NOT provide any services.
		106 n3 corosync: [QUORUM] Members[1]: 3
		110 n3 sbd: warning: inquisitor_child: Servant pcmk is outdated (age: 4)`
)

func TestWhatEndedTheLogOfANode(t *testing.T) {
	for _, row := range []struct{ name, lines, want, says string }{
		{"sbd's warning, and no other explanation", n3IsCutOff + `
			110 n3 clusterctl: end of the log for this boot`, "network [n3], watchdog [n3]", "fenced itself"},
		{"a fence device after sbd's warning", n3IsCutOff + n3IsFenced + `
			110 n3 clusterctl: end of the log for this boot`, "network [n3]", "n3 was fenced at"},
		{"a poison pill that only sbd's main process has logged", n3IsCutOff + `
			112 n3 sbd: warning: inquisitor_child: /dev/sdb requested a reset
			112 n3 sbd: emerg: do_exit: Rebooting system: reboot
			112 n3 clusterctl: end of the log for this boot`, "network [n3]", "n3 was fenced at"},
		{"a poison pill", n3IsCutOff + n3IsFenced + `
			112 n3 sbd: notice: servant_md: Received command reset from n1 on disk /dev/sdb
			112 n3 sbd: emerg: do_exit: Rebooting system: reboot
			112 n3 clusterctl: end of the log for this boot`, "network [n3]", "n3 was fenced at"},
		{"a power failure after sbd has recovered", `
			60 n3 sbd: warning: inquisitor_child: Servant pcmk is outdated (age: 4)
			62 n3 sbd: notice: inquisitor_child: Servant pcmk is healthy (age: 0)
			62 n3 clusterctl: end of the log for this boot`, "power-or-reset [n3]", ""},
		{"fencing, while the machine still logged after the token was lost", n3IsFenced + `
			105.5 n3 clusterctl: end of the log for this boot`, "frozen [n3]", "n3 was fenced at"},
		{"fencing, while knet still answered", n3IsFenced + `
			90 n3 clusterctl: end of the log for this boot
			116 n1 corosync: [KNET  ] link: host: 3 link: 0 is down`, "frozen [n3]", "n3 was fenced at"},
		{"fencing, after corosync has logged its pause", n3IsFenced + `
			116 n3 corosync: [MAIN  ] Corosync main process was not scheduled for 14709.0 ms
			116 n3 clusterctl: end of the log for this boot`, "frozen [n3]",
			"frozen for 14.7 s: corosync did not get any CPU time. n1 kept"},
	} {
		t.Run(row.name, func(t *testing.T) {
			expect(t, newStory(row.lines+n3Boots+n3Leaves).tell(Spec{}), row.want, row.says)
		})
	}
}
