package crm_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
)

func TestAScoreIsUnconfirmedUntilTheMonitorsHaveRun(t *testing.T) {
	text, err := os.ReadFile("testdata/2.1.5-healthy.xml") // pg has started 5 s before, and has no monitor
	if err != nil {
		t.Fatal(err)
	}
	const promote, now = `<operation_history call="48" task="promote"`, "Sat Dec 26 00:36:01 2026"
	const monitors = `<operation_history task="monitor" interval="600000ms"/><operation_history task="monitor" interval="15000ms"/>`
	for _, c := range []struct{ name, monitors, now, want string }{
		{"no monitor", "", now, "n1 (score 5) 0s"},
		{"a monitor on the primary", monitors, now, "n1 (score 5) 12s"},
		{"later", monitors, "Sat Dec 26 00:36:13 2026", "n1 (score 5) 0s"},
		{"the clock is an hour behind", monitors, "Fri Dec 25 23:36:01 2026", "n1 (score 5) 0s"},
	} {
		s, err := crm.Parse([]byte(strings.NewReplacer(promote, c.monitors+promote, now, c.now).Replace(string(text))))
		if err != nil {
			t.Fatal(err)
		}
		candidate := s.Candidate("pg", "n1")
		if got := fmt.Sprint(candidate, candidate.UnconfirmedFor); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
