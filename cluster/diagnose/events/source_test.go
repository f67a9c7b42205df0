package events

import (
	"strings"
	"testing"
	"time"
)

func TestAFloodLeavesTheIncidentBeforeIt(t *testing.T) {
	for _, row := range []struct {
		message string
		gaps    int
	}{
		{"corosync-qdevice[9]: Connect timeout", 0},
		{"corosync[9]: [TOTEM ] Token has not been received in 2737 ms", 0},
		{"kernel: INFO: task kvm:7 blocked for more than 120 seconds.", 3},
		{"corosync[9]: [KNET  ] rx: host: 2 link: 1 is up", 3},
	} {
		t.Run(row.message, func(t *testing.T) {
			text := []byte(caseText(t, "one-path-cut"))
			at := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
			for range tooManyLines {
				at = at.Add(time.Second)
				text = append(at.AppendFormat(text, time.RFC3339), " elm1 "+row.message+"\n"...)
			}
			h := readText(t, string(text))
			if got := summary(h); !strings.HasPrefix(got, "network [elm1 elm3]") || len(h.Incidents) > 2 {
				t.Errorf("got %.200q", got)
			}
			gaps := 0
			for _, g := range h.Gaps {
				if strings.Contains(g.Remedy, "events with --until") {
					gaps++
				}
			}
			if gaps != row.gaps {
				t.Errorf("gaps: %+v", h.Gaps)
			}
		})
	}
}
