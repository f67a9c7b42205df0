package events

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// cutOffLines shows n3 losing the other nodes, and with them its quorum.
const cutOffLines = `
	100 n1 corosync: [TOTEM ] A new membership (1.16) was formed. Members left: 3
	100 n1 corosync: [QUORUM] Members[2]: 1 2
	100 n2 corosync: [TOTEM ] A new membership (1.16) was formed. Members left: 3
	100 n2 corosync: [QUORUM] Members[2]: 1 2
	100 n3 corosync: [TOTEM ] A new membership (3.16) was formed. Members left: 1 2
	100 n3 corosync: [QUORUM] This node is within the non-primary component and will NOT provide any services.
	100 n3 corosync: [QUORUM] Members[1]: 3`

func TestQuorumInTwoPartitionsAtOnceIsASplitBrain(t *testing.T) {
	const gained = "\n120 n3 corosync: [QUORUM] This node is within the primary component and will provide service."
	const alone = gained + "\n120 n3 corosync: [QUORUM] Members[1]: 3"
	const stop = "corosync: [MAIN  ] Node was shut down by a signal"
	const loss = "corosync: [QUORUM] This node is within the non-primary component and will NOT provide any services."
	others := func(at int, text string) string { return fmt.Sprintf("\n%d n1 %s\n%[1]d n2 %[2]s", at, text) }
	for name, row := range map[string]struct {
		lines string
		lag   time.Duration // of the clock of n3
		want  bool
	}{
		"expected votes were lowered": {lines: alone, want: true},
		"ended by a stop":             {lines: alone + "\n131 n3 " + stop, want: true},
		"despite a slow clock":        {lines: alone, lag: 4 * time.Second, want: true},
		"only cut off":                {},
		"lost in the same second":     {lines: gained + "\n120 n3 " + loss + "\n120 n3 corosync: [QUORUM] Members[1]: 3"},
		"rejoined":                    {lines: gained + "\n120 n3 corosync: [QUORUM] Members[3]: 1 2 3"},
		"the others were stopped":     {lines: alone + others(119, stop)},
		"the others lost power":       {lines: alone + others(110, "clusterctl: end of the log for this boot")},
		"quorum changed sides":        {lines: alone + others(121, loss)},
		"only the clocks overlap":     {lines: alone + others(119, stop), lag: 4 * time.Second},
	} {
		s := newStory(cutOffLines + row.lines)
		s.end = s.end.Add(time.Minute)
		for i, l := range s.logs[2].lines {
			s.logs[2].lines[i].Time = l.Time.Add(-row.lag)
		}
		incidents := s.tell(Spec{}).Incidents
		if slices.ContainsFunc(incidents, func(i Incident) bool { return strings.Contains(i.Message, "split brain") }) != row.want {
			t.Errorf("%s: want split brain %t in %+v", name, row.want, incidents)
		}
	}
}
