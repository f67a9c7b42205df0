package events

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/logfile"
)

// repeated returns a line of a node for every ten seconds of a time.
func repeated(from, to int, line string) string {
	text := ""
	for at := from; at <= to; at += 10 {
		text += fmt.Sprintf("\n%d %s", at, line)
	}
	return text
}

const storyEnd = "\n2000 lab plant: end"

func TestTroubleIsAnIncident(t *testing.T) {
	const retransmit = "n1 corosync: [TOTEM ] Retransmit List: 1c"
	const mtu = " corosync: [KNET  ] pmtud: possible MTU misconfiguration detected. kernel is reporting MTU: 9000 bytes for host 3 link 0 but"
	for _, row := range []struct{ name, lines, want, says string }{
		{"a retransmit now and then", repeated(100, 110, retransmit) + repeated(900, 910, retransmit), "", ""},
		{"a flood of them", repeated(100, 700, retransmit), "network []", "for 10 minutes"},
		{"a flood that goes on", repeated(1900, 2000, retransmit), "network [] ongoing", "still ongoing"},
		{"a flood before a failure", repeated(10, 100, retransmit) + n3Leaves + `
			102 n3 systemd: corosync.service: Main process exited, code=killed, status=11/SEGV`, "network [], crashed [n3]", ""},
		{"a wrong MTU", repeated(100, 200, "n1"+mtu) + repeated(100, 200, "n2"+mtu), "network [n3]", "because of an MTU mismatch"},
		{"rejected packets", repeated(100, 200, "n1 corosync: [KNET  ] rx: Packet rejected from 10.0.0.9:5405"), "config []", "from 10.0.0.9"},
		{"no membership", "100 n2 corosync: [MAIN  ] Totem is unable to form a cluster because of an operating system or network fault",
			"network [n2]", "firewall"},
		{"a slow sbd disk", "100 n2 sbd: warning: Latency: 4s exceeded watchdog warning timeout 3s on disk /dev/sdb", "watchdog [n2]", "slow"},
		{"a NIC hangs", "100 n2 kernel: ixgbe 0000:03:00.0 eth0: Detected Tx Unit Hang", "network [n2]", "hung"},
		{"starts that fail", repeated(100, 140, "n3 systemd: corosync.service: Main process exited, code=exited, status=15/n/a") +
			repeated(100, 140, "n3 systemd: Failed to start corosync.service - Corosync Cluster Engine."),
			"crashed [n3] ongoing", "failed to start on n3 (exit code 15). corosync failed to start 5 times."},
		{"a second corosync", `
			50 n3 corosync: [QUORUM] Members[3]: 1 2 3
			100 n3 systemd: corosync.service: Main process exited, code=exited, status=18/n/a`, "", ""},
	} {
		t.Run(row.name, func(t *testing.T) { expect(t, newStory(row.lines+storyEnd).tell(Spec{}), row.want, row.says) })
	}
}

// onNodes returns a case as the journals of n1 to n3 would have it.
func onNodes(t *testing.T, name string) *story {
	text, last := "", map[string]time.Time{}
	for _, l := range caseLines(t, name) {
		l.host, l.message = strings.Replace(l.host, "elm", "n", 1), strings.ReplaceAll(l.message, "elm", "n")
		if strings.HasPrefix(l.message, "Linux version") {
			text += formats["short-unix"](caseLine{last[l.host], l.host, logfile.OwnProgram, "", logfile.TextLogEnd})
			l.program, l.message = logfile.OwnProgram, logfile.TextBoot
		}
		text, last[l.host] = text+formats["short-unix"](l), l.time
	}
	s := newStory(text)
	s.token, s.end = 3650*time.Millisecond, s.end.Add(time.Hour)
	return s
}

func TestCasesOnNodes(t *testing.T) {
	names := strings.NewReplacer("elm", "n")
	for _, row := range cases {
		t.Run(row.name, func(t *testing.T) {
			expect(t, onNodes(t, row.name).tell(Spec{}), names.Replace(row.want), names.Replace(row.says))
		})
	}
}

func TestANodeThatIsStartedFirstIsNotAtFault(t *testing.T) {
	text := ""
	for name, start := range map[string]int{"n1": 200, "n2": 500, "n3": 500} {
		text += fmt.Sprintf(`
			100 %[1]s corosync: [SERV  ] Unloading all Corosync service engines.
			%[2]d %[1]s corosync: [TOTEM ] Initializing transport (Kronosnet).
			%[2]d %[1]s corosync: [QUORUM] Members[1]:
			502 %[1]s corosync: [QUORUM] This node is within the primary component
			502 %[1]s corosync: [QUORUM] Members[3]: 1 2 3`, name, start)
	}
	expect(t, newStory(text+storyEnd).tell(Spec{}), "stopped [n1 n2 n3] no quorum", "")
}

func TestDLMKillsCorosync(t *testing.T) {
	const kill = "\n110 n3 corosync: [CFG   ] Killed by node 1 : dlm_controld"
	expect(t, newStory(kill).tell(Spec{}), "fenced [n3] ongoing", "partitions of a split cluster")
	expect(t, newStory(n3IsCutOff+n3Leaves+kill).tell(Spec{}), "network [n3]", "killed corosync on n3 when the node rejoined")
}

// The journal of n3 is volatile, so it begins when n3 is back.
func TestAFencedNodeWithoutItsJournal(t *testing.T) {
	const done = "\n107 n1 pacemaker-controld: notice: Peer n3 was terminated (reboot) by n1 on behalf of pacemaker-fenced.9@n1: OK"
	const quickBoot = `
		100 n1 pacemaker-fenced: notice: Client stonith_admin.7 wants to fence (reboot) n3 using any device
		101 n1 corosync: [KNET  ] link: host: 3 link: 0 is down
		104.5 n3 systemd: Startup finished in 1s.`
	for _, row := range []struct {
		name, lines string
		begins      int64
		want, says  string
	}{
		{"a survivor has noted a failed stop", done + `
			100 n1 pacemaker-attrd: notice: Setting fail-count-app#stop_0[n3]: (unset) -> INFINITY`, 290, "fenced [n3]", "app had failed to stop"},
		{"the new DC tells of it", done + `
			106.5 n1 pacemaker-schedulerd: warning: Unexpected result (error: timed out) was recorded for stop of app on n3 at Mar 2
			106.5 n1 pacemaker-schedulerd: warning: Cluster node n3 will be fenced: peer is no longer part of the cluster`,
			290, "fenced [n3]", "app had failed to stop"},
		{"it has asked for it", done + `
			107 n1 pacemaker-fenced: notice: Operation 'reboot' targeting n3 by n1 for pacemaker-controld.5@n3: OK (complete)`,
			290, "fenced [n3]", "requested its own fencing"},
		{"nothing tells why", done, 290, "unknown [n3]", "n3 was fenced"},
		{"it boots before it is missed", done + quickBoot, 103, "fenced [n3]", "stonith_admin"},
		{"it learns that it was fenced", done + quickBoot + `
			107 n3 pacemaker-controld: crit: We were allegedly just fenced by n1 for n1!
			108 n3 corosync: [SERV  ] Unloading all Corosync service engines.`, 103, "fenced [n3]", "allegedly just fenced"},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := newStory(row.lines + n3Leaves)
			for _, l := range s.logs {
				logfile.Sort(l.lines)
			}
			s.logs[2].gaps = []Gap{{Node: "n3", From: time.Unix(0, 0), To: time.Unix(row.begins, 0)}}
			expect(t, s.tell(Spec{}), row.want, row.says)
		})
	}
}

func TestNodesThatAreSwitchedOffHaveNoFailedLink(t *testing.T) {
	s := newStory("50 n1 clusterctl: operation x began: root@admin ran `clusterctl stop --all --poweroff`" + `
		59 n1 clusterctl: operation x was done
		60 n1 corosync: [KNET  ] link: host: 3 link: 0 is down
		61 n1 corosync: [SERV  ] Unloading all Corosync service engines.` + storyEnd)
	s.logs[2].gaps = []Gap{{Node: "n3", From: time.Unix(0, 0), To: s.end}}
	expect(t, s.tell(Spec{}), "operation [n1 n3] ongoing", "--poweroff")
}

func TestOnlyTheCommandAddTakesInNodes(t *testing.T) {
	const stop = `
		100 n2 corosync: [SERV  ] Unloading all Corosync service engines.
		101 n2 corosync: [TOTEM ] Initializing transport (Kronosnet).`
	for command, want := range map[string]string{"-H n1 add n2": "", "-y link add 10.0.0.0/24 --restart": "operation [n2]"} {
		expect(t, newStory(operationLines(command, 90, 110)+stop).tell(Spec{}), want, "")
	}
}

func TestEachPacketFilterIsOneIncident(t *testing.T) {
	for _, row := range []struct{ fault, without, want, says string }{
		{"pair", "", "network [n1 n3]", "n2 could reach both"},
		{"firewall", "", "network [n3]", "could not reach any other node"},
		{"loss-in", "", "network [n3]", "had to retransmit"},
		{"loss-both", "", "network [n3]", "A link went down"},
		{"loss-both", "Retransmit", "network [n3]", "Packets to or from n3 were lost"}, // as in an idle cluster
		{"large", "", "network [n3]", "MTU"},
	} {
		t.Run(row.fault+row.without, func(t *testing.T) {
			s := recorded(t, "filters")
			period := s.after(row.fault)
			for _, l := range s.logs { // the faults came too soon after each other
				l.lines = slices.DeleteFunc(l.lines, func(x line) bool {
					isLeftOut := row.without != "" && strings.Contains(x.Text, row.without)
					return isLeftOut || !Span{period.Since, period.Until}.has(x.Time) && !strings.Contains(x.Text, "QUORUM")
				})
			}
			s.end, s.links = s.end.Add(time.Hour), []int{0, 1}
			expect(t, s.tell(period), row.want, row.says)
		})
	}
}

func TestAStopBeforeAGapDoesNotExplainWhatFollows(t *testing.T) {
	s := newStory("10 n3 corosync: [SERV  ] Unloading all Corosync service engines." + n3IsCutOff + n3Leaves)
	s.logs[2].gaps = []Gap{{Node: "n3", From: time.Unix(0, 0), To: time.Unix(50, 0)}}
	expect(t, s.tell(Spec{}), "stopped [n3], network [n3]", "")
}
