package sim_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/test/sim"
)

// walkTotals adds up the outcomes of walks.
type walkTotals struct {
	walks, failures, commands, brokenCommands int
	announcedLosses, repairs                  int

	accepted map[sim.Excuse]int
	warnings map[sim.Warning]sim.WarningCount
	refusals map[problem.Code]int
}

func newWalkTotals() *walkTotals {
	return &walkTotals{accepted: map[sim.Excuse]int{}, warnings: map[sim.Warning]sim.WarningCount{}, refusals: map[problem.Code]int{}}
}

func (s *walkTotals) add(o sim.WalkOutcome) {
	s.walks++
	s.failures += min(1, len(o.Troubles))
	s.commands += o.Commands
	s.brokenCommands += o.BrokenCommands
	s.announcedLosses += o.AnnouncedLosses
	s.repairs += o.Repairs
	for excuse, count := range o.Accepted {
		s.accepted[excuse] += count
	}
	for warning, count := range o.Warnings {
		sum := s.warnings[warning]
		s.warnings[warning] = sim.WarningCount{Printed: sum.Printed + count.Printed, CameTrue: sum.CameTrue + count.CameTrue}
	}
	for _, refusal := range o.Refusals {
		s.refusals[refusal.Problems[0].Code]++
	}
}

func (s *walkTotals) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%6d walks failed\n", s.failures)
	fmt.Fprintf(&text, "%6d commands, of which %d began on a broken cluster\n", s.commands, s.brokenCommands)
	fmt.Fprintf(&text, "%6d commands took quorum away after a warning\n", s.announcedLosses)
	for _, excuse := range sim.Excuses() {
		fmt.Fprintf(&text, "%6d accepted: %s\n", s.accepted[excuse], excuse)
	}
	for _, code := range slices.Sorted(maps.Keys(s.refusals)) {
		fmt.Fprintf(&text, "%6d refused: %s\n", s.refusals[code], code)
	}

	byCodeAndCount := func(a, b sim.Warning) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), s.warnings[b].Printed-s.warnings[a].Printed, cmp.Compare(a.Text, b.Text))
	}
	for _, warning := range slices.SortedFunc(maps.Keys(s.warnings), byCodeAndCount) {
		count := s.warnings[warning]
		fmt.Fprintf(&text, "%6d warned, %4d came true: %s: %s\n", count.Printed, count.CameTrue, warning.Code, warning.Text)
	}
	return text.String()
}

// needlessWarnings counts the warnings with a code that did not come true.
func (s *walkTotals) needlessWarnings(code problem.Code) int {
	needless := 0
	for warning, count := range s.warnings {
		if warning.Code == code {
			needless += count.Printed - count.CameTrue
		}
	}
	return needless
}

// checkBudgets fails the test if random walks have too many needless warnings or refusals.
func (s *walkTotals) checkBudgets(t *testing.T) {
	t.Helper()
	const slack = 40 // one walk can repeat a warning many times, which counts in a small sample
	budgets := []struct {
		what                   string
		count, per1000Commands int
	}{
		{"needless warnings of a second quorum", s.needlessWarnings(problem.CodeSecondQuorum), 100},
		{"needless warnings about quorum", s.needlessWarnings(problem.CodeQuorum), 15},
		{"needless warnings of fencing", s.needlessWarnings(problem.CodeFence), 15},
		{"refusals because of quorum", s.refusals[problem.CodeQuorum] + s.refusals[problem.CodeNotQuorate], 110},
		{"refusals because of a second quorum", s.refusals[problem.CodeSecondQuorum], 8},
	}
	for _, b := range budgets {
		t.Logf("%6d %s: %d per 1000 commands, of a budget of %d", b.count, b.what, 1000*b.count/s.commands, b.per1000Commands)
		if b.count > slack+b.per1000Commands*s.commands/1000 {
			t.Errorf("too many %s", b.what)
		}
	}
}

// checkSample fails the test if random walks are too easy, or excuse too much.
func (s *walkTotals) checkSample(t *testing.T) {
	t.Helper()
	if excused := s.accepted[sim.HiddenCable] + s.accepted[sim.OutdatedAdvice]; excused > 2+s.walks/50 {
		t.Errorf("the advice was excused %d times", excused)
	}
	if s.walks >= 40 && 2*s.brokenCommands < s.commands {
		t.Error("less than half of the commands began on a broken cluster")
	}
}
