package events

import "testing"

func TestTheTimeBeforeTheClusterIsLeftOut(t *testing.T) {
	const powerLoss = `
		100 n1 clusterctl: end of the log for this boot
		200 n1 clusterctl: the machine booted`
	const create = "\n900 n1 clusterctl: operation 20261225T234150-8d96 began: root@admin ran `clusterctl create prod n1 n2 n3`"
	const start = `
		901 n1 corosync: [TOTEM ] Initializing transport (Kronosnet).
		902 n1 corosync: [QUORUM] This node is within the primary component and will provide service.`
	const pvecm = `
		910 n1 pvedaemon: <root@pam> adding node n2 to cluster
		910 n1 pvedaemon: <root@pam> adding node n3 to cluster`
	const join = `
		912 n2 corosync: [TOTEM ] Initializing transport (Kronosnet).
		912 n3 corosync: [TOTEM ] Initializing transport (Kronosnet).
		915 n1 corosync: [QUORUM] Members[3]: 1 2 3
		915 n2 corosync: [QUORUM] This node is within the primary component and will provide service.
		915 n2 corosync: [QUORUM] Members[3]: 1 2 3
		915 n3 corosync: [QUORUM] This node is within the primary component and will provide service.
		915 n3 corosync: [QUORUM] Members[3]: 1 2 3`
	const wasMember = "50 n1 corosync: [QUORUM] Members[3]: 1 2 3"
	const wasMissed = "\n105 n2 corosync: [TOTEM ] A new membership (2.9) was formed. Members left: 1"
	for name, row := range map[string]struct {
		lines      string
		isReported bool
	}{
		"created by clusterctl":    {powerLoss + create + start + join, false},
		"created by pvecm":         {powerLoss + start + pvecm + join, false},
		"no sign of a new cluster": {powerLoss + start + join, true},
		"it was a member":          {wasMember + powerLoss + create + start + join, true},
		"another node missed it":   {powerLoss + wasMissed + create + start + join, true},
	} {
		if h := newStory(row.lines + storyEnd).tell(Spec{}); (len(h.Incidents) > 0) != row.isReported {
			t.Errorf("%s: got %q", name, summary(h))
		}
	}
}

// failedStartLines has a stop of n2, a start that fails much later, and a start that succeeds.
const failedStartLines = `
	15 n2 corosync: [SERV  ] Unloading all Corosync service engines.
	50 n2 corosync: [MAIN  ] parse error in config: No valid name found for local host
	50 n2 systemd: corosync.service: Main process exited, code=exited, status=8/n/a
	60 n2 corosync: [TOTEM ] Initializing transport (Kronosnet).
	63 n2 corosync: [TOTEM ] A new membership (1.e) was formed. Members joined: 1 3
	63 n2 corosync: [QUORUM] This node is within the primary component and will provide service.
	63 n2 corosync: [QUORUM] Members[3]: 1 2 3`

func TestAFailedStartIsNotPartOfTheDefaultRun(t *testing.T) {
	const defaultRun = `
		10 n2 corosync: [TOTEM ] Initializing transport (Kronosnet).
		11 n2 corosync: [QUORUM] This node is within the primary component and will provide service.
		11 n2 corosync: [TOTEM ] A new membership (1.5) was formed. Members joined: 1
		11 n2 corosync: [QUORUM] Members[1]: 1`
	expect(t, newStory(defaultRun+failedStartLines).tell(Spec{}), "config [n2]", "No valid name")
}

func TestAStopBeforeAFailedStartExplainsNoLaterDeparture(t *testing.T) {
	expect(t, newStory(failedStartLines+cutOffLines).tell(Spec{}), "stopped [n2], config [n2], network [n3] ongoing", "")
}
