package events

import (
	"fmt"
	"strings"
	"testing"
)

// bDropsOut is what a logs when b fails at 14:20:04.
const bDropsOut = `Mar 09 14:20:07 a corosync[7]: [TOTEM ] A processor failed, forming new configuration.
Mar 09 14:20:11 a corosync[7]: [TOTEM ] A new membership (1.5a) was formed. Members left: 2
Mar 09 14:20:11 a corosync[7]: [QUORUM] Members[2]: 1 3
Mar 09 14:20:11 a pacemaker-controld[9]: notice: Node b state is now lost
`

func TestAnUnrecognizedLineIsQuotedWhereACauseIsMissing(t *testing.T) {
	const (
		quote = "Received truncated packet"
		onB   = "Mar 09 14:20:03 b corosync[7]:   [KNET  ] " + quote + ". Please report this bug. Dropping packet.\n"
		exit  = "Mar 09 14:20:03 b systemd[1]: corosync.service: Main process exited, code=exited, status=15/n/a\n"
	)
	expectExcerpts(t, []excerpt{
		{"the node drops out", onB + bDropsOut, "unknown [b] ongoing", quote},
		{"in a long log", padded(onB + bDropsOut), "unknown [b] ongoing", quote},
		{"on the witness", strings.Replace(onB, " b ", " a ", 1) + bDropsOut, "unknown [b] ongoing", quote},
		{"an error on the witness", "Mar 09 14:20:03 a pacemaker-fenced[9]: error: Something new\n" + bDropsOut,
			"unknown [b] ongoing", "Something new"},
		{"corosync exits", onB + exit, "crashed [b] ongoing", quote},
		{"a client fails", onB + "Mar 09 14:20:04 b pmxcfs[9]: [dcdb] crit: cpg_send_message failed: 9\n", "unknown [b]", quote},
	})
}

func TestAnUnrecognizedLineAloneGetsANote(t *testing.T) {
	const message = "[CPG   ] *** 0x55d0 can't mcast to group pve_dcdb_v1 state:1, error:12\n"
	for log, want := range map[string]bool{
		"Mar 09 14:20:03 b corosync[7]: " + message:                                                true,
		padded("Mar 09 14:20:03 b corosync[7]: " + message):                                        true,
		"Mar 09 14:20:03 [7] b corosync warning " + message:                                        true,
		"Mar 09 14:20:03 [7] b corosync debug   " + message:                                        false,
		caseText(t, "healthy-boot") + "2026-03-09T07:00:20+00:00 [INFO] a line of another program": false,
		caseText(t, "healthy-boot"):                                                                false,
		"Mar 09 14:20:03 b corosync[7]: [QB    ] server name: cfg":                                 false,
	} {
		h := readText(t, log)
		expect(t, h, "", "")
		if hasQuote := strings.Contains(fmt.Sprint(h.Assumptions), "] *** 0x55d0"); hasQuote != want {
			t.Errorf("%.100q: want a quote %t, got the notes %q", log, want, h.Assumptions)
		}
		if hasNote := strings.Contains(fmt.Sprint(h.Assumptions), "does not recognize"); hasNote != want {
			t.Errorf("%.100q: want a note %t, got %q", log, want, h.Assumptions)
		}
	}
}

func TestThePriorityInTheJournalIsALevel(t *testing.T) {
	record := func(priority int, message string) string {
		return fmt.Sprintf(`{"__REALTIME_TIMESTAMP":"1773066003000000","_HOSTNAME":"b","PRIORITY":"%d",`+
			`"SYSLOG_IDENTIFIER":"corosync","MESSAGE":%q}`, priority, message)
	}
	expectExcerpts(t, []excerpt{
		{"an error", record(3, "  [KNET  ] Something new"), "unknown [b]", "Something new"},
		{"debugging", record(7, "  [QB    ] Unable to read: Resource temporarily unavailable (11)"), "", ""},
	})
}

func TestAnUnrelatedIncidentHidesNoError(t *testing.T) {
	const (
		linkDown = "Mar 09 14:20:01 a corosync[7]: [KNET  ] link: host: 2 link: 1 is down\n" +
			"Mar 09 14:20:09 a corosync[7]: [KNET  ] rx: host: 2 link: 1 is up\n"
		pause   = "Mar 09 14:20:01 b corosync[7]: [MAIN  ] Corosync main process was not scheduled for 2000.0 ms\n"
		failure = " a pacemaker-based[9]: error: Something new\n"
	)
	expectExcerpts(t, []excerpt{
		{"a redundant link", linkDown + "Mar 09 14:20:31" + failure, "link-down [a node 2], unknown [a]", "Something new"},
		{"a pause of another node", pause + "Mar 09 14:20:31" + failure, "frozen [b], unknown [a]", "Something new"},
		{"a node that left hours ago", bDropsOut + "Mar 09 18:20:31" + failure, "unknown [b] ongoing, unknown [a]", "Something new"},
		{"a node that has just left", bDropsOut + "Mar 09 14:20:31" + failure, "unknown [b] ongoing", ""},
	})
}

func TestAStartExcusesNothingAfterItHasSucceeded(t *testing.T) {
	log := caseText(t, "healthy-boot") + "2026-03-09T07:00:25+00:00 oak "
	expectExcerpts(t, []excerpt{
		{"pmxcfs fails", log + "pmxcfs[901]: [dcdb] crit: serious internal error", "unknown [oak]", "serious internal error"},
		{"quorum is lost", log + "corosync[1002]: [QUORUM] This node is within the non-primary component", "unknown []", "non-primary"},
	})
}

func TestANodeThatWaitsForFencingIsOnlyAWitness(t *testing.T) {
	for _, line := range []string{
		"pve-ha-crm[7]: service 'vm:100': state changed from 'started' to 'fence'",
		"dlm_controld[7]: 812 fence request 2 pid 77 nodedown time 1 fence_all dlm_stonith",
		"dlm_controld[7]: 815 lvm_global wait for fencing",
	} {
		expect(t, readLines(t, line), "unknown []", "fenc")
	}
}

func TestAPCIeSlotIsNoNIC(t *testing.T) {
	const kernel = "Mar 09 14:20:03 b kernel: "
	expectExcerpts(t, []excerpt{
		{"a slot", kernel + "pcieport 0000:00:1c.0: pciehp: Slot(4): Link Down\n" + bDropsOut, "unknown [b] ongoing", ""},
		{"a NIC", kernel + "mlx4_en: eth2: Link Down\n" + bDropsOut, "network [b] ongoing", "eth2"},
	})
}
