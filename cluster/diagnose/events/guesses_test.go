package events

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/logfile"
	"clusterctl/internal/howto"
)

// padded makes a log too long to be read as a paste.
func padded(log string) string {
	const filler = "# a line without a time\n"
	return strings.Repeat(filler, logfile.PasteSize/len(filler)+1) + log
}

// onlyIncident checks the summary of a history, and returns its incident.
func onlyIncident(t *testing.T, h *History, want string) Incident {
	t.Helper()
	if got := summary(h); got != want {
		t.Fatalf("got %q, want %q: %v", got, want, h.Incidents)
	}
	return h.Incidents[0]
}

func expectQuotes(t *testing.T, i Incident, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(i.Evidence), text) {
			t.Errorf("%q is not quoted in %q", text, i.Evidence)
		}
	}
}

func TestAFaultyRingBlamesNoWitness(t *testing.T) {
	log := caseText(t, "ring-faulty-one-witness")
	const nicDown = `2026-03-09T14:20:00+00:00 oak corosync[7]: [QUORUM] Members[2]: 1 2
2026-03-09T14:20:30+00:00 oak kernel: igb 0000:01:00.1 eno2: NIC Link is Down
`
	retransmits := ""
	for second := 31; second < 40; second++ {
		retransmits += fmt.Sprintf("2026-03-09T14:20:%d+00:00 elm corosync[7]: [TOTEM ] Retransmit List: %[1]d\n", second)
	}
	const recovered = "2026-03-09T14:20:40+00:00 elm corosync[7]: [TOTEM ] Automatically recovered ring 1\n"
	expectExcerpts(t, []excerpt{
		{"one witness", log, "link-down [] ongoing", "any node"},
		{"two witnesses", log + strings.ReplaceAll(log, "elm", "oak"), "link-down [] ongoing", "any node"},
		{"another node's NIC is down", nicDown + log, "link-down [oak] ongoing", "eno2"},
		{"with retransmits", without(log, "crmd") + retransmits + recovered +
			strings.ReplaceAll(retransmits, "14:20", "14:21"), "network []", ""},
	})
}

func TestOneLogDoesNotClearTheOtherNodes(t *testing.T) {
	const links = `Mar 09 14:20:01 a corosync[7]: [KNET  ] link: host: 2 link: 1 is down
Mar 09 14:20:01 a corosync[7]: [KNET  ] link: host: 3 link: 1 is down
Mar 09 14:20:31 a corosync[7]: [KNET  ] rx: host: 2 link: 1 is up
Mar 09 14:20:31 a corosync[7]: [KNET  ] rx: host: 3 link: 1 is up
`
	const alone = `Mar 09 14:20:01 a corosync[7]: [TOTEM ] A processor failed, forming new configuration.
Mar 09 14:20:05 a corosync[7]: [TOTEM ] A new membership (1.5) was formed. Members left: 2 3
Mar 09 14:20:05 a corosync[7]: [QUORUM] Members[1]: 1
`
	const otherLog = "Mar 09 14:20:00 b corosync[7]: [TOTEM ] Initializing transport (Kronosnet).\n" +
		"Mar 09 14:20:00 b corosync[7]: [TOTEM ] A new membership (2.1) was formed. Members joined: 2\n"
	for log, want := range map[string]bool{links: true, alone: true, otherLog + links: false} {
		h := readText(t, log)
		if len(h.Incidents) == 0 || strings.Contains(h.Incidents[0].Message, describeOnlyWitness("a")) != want {
			t.Errorf("%swant the caveat %t, got %v", log, want, h.Incidents)
		}
	}
}

func TestAHealthyBootIsNoIncident(t *testing.T) {
	log := caseText(t, "healthy-boot")
	const (
		kernel    = "2026-03-09T07:00:01+00:00 oak kernel: Linux version 6.8\n"
		container = `2026-03-09T07:00:12+00:00 oak corosync[1002]: [MAIN  ] Could not lock memory of service: Cannot allocate memory (12)
2026-03-09T07:00:12+00:00 oak corosync[1002]: [TOTEM ] Initializing transport (Kronosnet).
`
		slowNIC = `2026-03-09T07:00:05+00:00 oak kernel: r8169 0000:02:00.0 enp2s0: Link is Down
2026-03-09T07:00:08+00:00 oak kernel: r8169 0000:02:00.0 enp2s0: Link is Up - 1Gbps/Full
`
		earlyHA = "2026-03-09T07:00:14+00:00 oak pve-ha-lrm[1200]: unable to write lrm status file - Permission denied\n"
		linkUp  = "2026-03-09T07:00:15"
	)
	expectExcerpts(t, []excerpt{
		{"all lines", log, "", ""},
		{"only corosync", without(log, "pmxcfs", "systemd"), "", ""},
		{"only pmxcfs", without(log, "corosync"), "", ""},
		{"a longer file", padded(kernel + log), "", ""},
		{"a container", container + without(log, "pmxcfs", "systemd"), "", ""},
		{"a NIC that reports no link at first", slowNIC + log, "", ""},
		{"HA starts before quorum", strings.Replace(log, linkUp, earlyHA+linkUp, 1), "", ""},
		{"HA fails after the start", log + strings.Replace(earlyHA, "07:00:14", "07:00:19", 1), "unknown [oak]", ""},
		{"corosync never starts", without(log, "corosync", "has quorum"), "unknown [oak]", "quorum_initialize"},
		{"corosync starts an hour late", strings.ReplaceAll(log, "07:00:11", "06:00:11"), "unknown [oak]", "quorum_initialize"},
		{"no link comes up", without(log, "pmxcfs", "07:00:15", "07:00:16"), "unknown []", "no active links"},
		{"quorum never comes", without(log, "pmxcfs", "primary component") +
			"2026-03-09T07:00:16+00:00 oak corosync[1002]: [VOTEQ ] Waiting for all cluster members.", "unknown []", "Waiting for all"},
	})
}

func TestAWordDoesNotMakeALineAnError(t *testing.T) {
	const at = "Mar 09 14:20:01 "
	for _, log := range []string{
		caseText(t, "debug-lines"),
		at + "[7] oak corosync debug   [QB    ] Unable to read: Resource temporarily unavailable (11)",
		at + "[7] oak corosyncdebug   [QB    ] Unable to read: Resource temporarily unavailable (11)",
		at + "debug   [QB    ] Unable to read: Resource temporarily unavailable (11)",
		at + "oak corosync[7]: [KNET  ] udp: tx_sock_error, subsys=22, recv_err=-1",
		at + "oak pacemaker-controld  [7] (log_result) \tdebug: The agent printed: error: none",
		at + "oak pacemaker-execd[7]: notice: db_monitor_0[8] error output [ WARNING: the option is deprecated ]",
		at + "oak pacemaker-controld[7]: notice: Node oak is not fenced, and no action has failed",
	} {
		t.Run(log, func(t *testing.T) {
			expect(t, readText(t, log), "", "")
			expect(t, readText(t, padded(log)), "", "")
		})
	}
}

func TestDotsDoNotMakeALineTruncated(t *testing.T) {
	log := caseText(t, "dots-in-a-whole-line")
	want := readText(t, without(log, "pacemaker-fenced"))
	for _, dots := range []string{"...", "…"} {
		h := readText(t, strings.ReplaceAll(log, "...", dots))
		if expect(t, h, "link-down [elm node 1]", ""); !slices.Equal(h.Assumptions, want.Assumptions) {
			t.Errorf("got the notes %q, want %q", h.Assumptions, want.Assumptions)
		}
	}
}

func TestAServiceThatFailsToStart(t *testing.T) {
	log := caseText(t, "pmxcfs-does-not-start")
	const description = "The Proxmox VE cluster filesystem"
	const otherNode = "2026-03-09T07:00:14+00:00 elm corosync[7]: [QUORUM] Members[2]: 1 2\n"
	for name, row := range map[string]struct{ log, unit string }{
		"pmxcfs":              {log, "pve-cluster"},
		"an older systemd":    {strings.ReplaceAll(log, "pve-cluster.service - ", ""), "pve-cluster"},
		"beside another node": {log + otherNode, "pve-cluster"},
		"Pacemaker":           {strings.NewReplacer("pve-cluster", "pacemaker", description, "Pacemaker").Replace(log), "pacemaker"},
		"sbd":                 {strings.NewReplacer("pve-cluster", "sbd", description, "sbd").Replace(log), "sbd"},
	} {
		t.Run(name, func(t *testing.T) {
			commands := onlyIncident(t, readText(t, row.log), "crashed [oak]").Steps.Commands()
			isLog := func(c howto.Command) bool { return c.Node() == "oak" && c.Script() == "journalctl -u "+row.unit }
			if !slices.ContainsFunc(commands, isLog) {
				t.Errorf("got the commands %v", commands)
			}
		})
	}
	const reason = "2026-03-09T07:00:13+00:00 oak pmxcfs[7]: [main] crit: "
	expectExcerpts(t, []excerpt{
		{"a known reason", reason + "Unable to resolve node name 'oak'\n" + log, "config [oak]", "/etc/hosts"},
		{"an unknown reason", reason + "something new\n" + log, "crashed [oak]", "something new"},
	})
}

func TestUnknownErrorsAreQuotedWithTheirNode(t *testing.T) {
	shm := caseText(t, "shm-is-full")
	for _, log := range []string{shm, padded(shm), strings.ReplaceAll(shm, "No space left on device (28)", "Too many open files (24)")} {
		i := onlyIncident(t, readText(t, log), "unknown [elm]")
		expectQuotes(t, i, "couldn't allocate file", "shm connection FAILED", "Error in connection setup")
		if !strings.Contains(i.Remedy, "elm") || strings.Contains(i.Remedy, "logs from") {
			t.Errorf("the remedy does not lead to elm: %s", i.Remedy)
		}
	}

	corosync2 := readText(t, "Mar 09 14:20:01 [7] oak corosyncerror   [CMAP  ] Something new")
	expectQuotes(t, onlyIncident(t, corosync2, "unknown [oak]"), "Something new")

	droppedOut := readText(t, `Mar 09 14:20:01 b pacemaker-controld[7]: error: Something new
Mar 09 14:20:05 a pacemaker-controld[7]: notice: Node b state is now lost`)
	expectQuotes(t, onlyIncident(t, droppedOut, "unknown [b] ongoing"), "Something new")
}

func TestARoutineChangeDoesNotHideErrors(t *testing.T) {
	shm := caseText(t, "shm-is-full")
	const (
		reload = "2026-03-09T14:21:20+00:00 elm corosync[7]: [CFG   ] Config reload requested by node 1\n"
		stop   = `2026-03-09T14:21:20+00:00 elm corosync[7]: [CFG   ] Node 3 was shut down by sysadmin
2026-03-09T14:21:20+00:00 elm corosync[7]: [TOTEM ] A new membership (1.5) was formed. Members left: 3
2026-03-09T14:21:20+00:00 elm corosync[7]: [QUORUM] Members[2]: 1 2
`
	)
	for _, log := range []string{shm + reload, strings.ReplaceAll(reload, "14:21:20", "14:20:20") + shm, shm + stop} {
		h := readText(t, log)
		k := slices.IndexFunc(h.Incidents, func(i Incident) bool { return i.Cause == Unknown && slices.Equal(i.Nodes, []string{"elm"}) })
		if k < 0 {
			t.Fatalf("%sgot %q", log, summary(h))
		}
		expectQuotes(t, h.Incidents[k], "couldn't allocate file")
	}
}

func TestAWitnessIsNotTheNodeThatItNames(t *testing.T) {
	const at = "2026-03-09T14:20:00+00:00 elm corosync[7]: [CFG   ] "
	for _, line := range []string{"Config reload requested by node 7", "Node 7 was shut down by sysadmin"} {
		h := readText(t, at+line)
		if len(h.Incidents) != 1 || !slices.Equal(h.Incidents[0].Nodes, []string{"node 7"}) {
			t.Errorf("%s: got %q", line, summary(h))
		}
	}
}

func TestACrashQuotesItsReason(t *testing.T) {
	log := caseText(t, "assertion")
	const at = "2026-03-09T14:20:27+00:00 ash "
	exit := without(log, "Assertion")
	for quote, log := range map[string]string{
		"Assertion `range": log,
		"stack smashing":   at + "corosync[2210]: *** stack smashing detected ***: terminated\n" + exit,
		"segfault at 8":    at + "kernel: corosync[2210]: segfault at 8 ip 1\n" + exit,
	} {
		i := onlyIncident(t, readText(t, log), "crashed [ash] ongoing")
		if expectQuotes(t, i, quote, "Main process exited"); strings.Contains(i.Remedy, "killed") {
			t.Errorf("nobody has killed corosync: %s", i.Remedy)
		}
	}
	expect(t, readText(t, exit), "crashed [ash] ongoing", "killed corosync")
}

func TestANICThatIsDownExplainsADeparture(t *testing.T) {
	const (
		nicDown = "\n102 n3 kernel: igb 0000:01:00.0 eno1: igb: eno1 NIC Link is Down"
		nicUp   = "\n102.5 n3 kernel: igb 0000:01:00.0 eno1: igb: eno1 NIC Link is Up"
		logEnds = "\n102.6 n3 clusterctl: end of the log for this boot" + n3Boots
	)
	for _, row := range []struct{ name, lines, want string }{
		{"the node is fenced", nicDown + logEnds + n3IsFenced, "network [n3]"},
		{"the node is reset later", nicDown + logEnds, "network [n3], power-or-reset [n3]"},
		{"the NIC was back at once", nicDown + nicUp + logEnds, "power-or-reset [n3]"},
		{"the NIC went down long before", strings.Replace(nicDown, "102", "50", 1) + logEnds, "power-or-reset [n3]"},
		{"the kernel had stalled", "\n101 n3 kernel: watchdog: BUG: soft lockup - CPU#1 stuck for 23s!" + nicDown, "frozen [n3]"},
		{"the node was shutting down", "\n100 n3 systemd-logind: System is rebooting." + nicDown + logEnds, "reboot [n3]"},
		{"the node had booted again", `
			99 n3 clusterctl: end of the log for this boot
			101 n3 clusterctl: the machine booted` + nicDown, "power-or-reset [n3]"},
	} {
		t.Run(row.name, func(t *testing.T) {
			s := newStory(row.lines + n3Leaves)
			for _, l := range s.logs {
				logfile.Sort(l.lines)
			}
			expect(t, s.tell(Spec{}), row.want, "")
		})
	}
}
