package sim_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"clusterctl/test/sim"
)

// The known failures are run as expected failures. Each line of these files has a case, an arrow, and the rule that it breaks.
const (
	unsolvedWalks = "testdata/unsolved_walks.txt" // one or two short walks for each class
	unsolvedCases = "testdata/unsolved_cases.txt" // the cases of the fixed samples that run into these classes
	arrow         = " -> "
)

var updatesUnsolved = flag.Bool("update-unsolved", false, "write what has become of the cases that are run to "+unsolvedCases)

func TestUnsolvedWalksStillFail(t *testing.T) {
	t.Parallel()
	for _, line := range readLines(t, unsolvedWalks) {
		walk, rule, _ := strings.Cut(line, arrow)
		switch o := sim.RunWalk(t, parseWalk(t, walk), sim.WalkOptions{}); {
		case len(o.Troubles) == 0:
			t.Errorf("%s\n  passes now; move it to testdata/walks.txt", walk)
		case brokenRule(o) != rule:
			t.Errorf("%s\n  %s; want: %s", walk, o.Troubles[0], rule)
		}
	}
}

// brokenRule returns the rule that a walk has broken first, or "".
func brokenRule(o sim.WalkOutcome) string {
	if len(o.Troubles) == 0 {
		return ""
	}
	return string(o.Troubles[0].Rule)
}

// knownFailures has the rule that each case in unsolvedCases breaks.
type knownFailures map[string]string

func readKnownFailures(t *testing.T) knownFailures {
	t.Helper()
	unsolvedFile.Lock()
	defer unsolvedFile.Unlock()
	return parseKnownFailures(readLines(t, unsolvedCases))
}

func parseKnownFailures(lines []string) knownFailures {
	known := knownFailures{}
	for _, line := range lines {
		name, rule, _ := strings.Cut(line, arrow)
		known[name] = rule
	}
	return known
}

// judge fails the test unless a case has passed, or has failed as it is known to. It reports whether the test has failed.
func (known knownFailures) judge(t *testing.T, name string, o sim.WalkOutcome) bool {
	t.Helper()
	rule := brokenRule(o)
	if rule == known[name] {
		return false
	}
	if rule != "" && *shrinks {
		o = sim.Shrink(t, o)
	}

	switch {
	case *updatesUnsolved && rule == "":
		updateKnownFailure(t, name, "")
	case *updatesUnsolved:
		t.Logf("%s%s%s", o.Walk, arrow, o.Troubles[0])
		updateKnownFailure(t, name, rule)
	case rule == "":
		t.Errorf("%s passes now; remove it from %s, or run the test with -update-unsolved", name, unsolvedCases)
	default:
		t.Log(name)
		reportWalk(t, o)
	}
	return !*updatesUnsolved
}

// unsolvedFile guards unsolvedCases against tests that run in parallel.
var unsolvedFile sync.Mutex

// updateKnownFailure writes the rule that a case breaks to unsolvedCases. An empty rule removes the case.
func updateKnownFailure(t *testing.T, name, rule string) {
	t.Helper()
	unsolvedFile.Lock()
	defer unsolvedFile.Unlock()
	known := parseKnownFailures(readLines(t, unsolvedCases))
	known[name] = rule

	var text strings.Builder
	text.WriteString("# The cases of the fixed samples that fail today, written by -update-unsolved. unsolved_walks.txt has their classes.\n")
	for _, name := range slices.Sorted(maps.Keys(known)) {
		if known[name] != "" {
			fmt.Fprintln(&text, name+arrow+known[name])
		}
	}
	if err := os.WriteFile(unsolvedCases, []byte(text.String()), 0o644); err != nil {
		t.Error(err)
	}
}
