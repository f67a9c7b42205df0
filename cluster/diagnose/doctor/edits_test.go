package doctor_test

import (
	"fmt"
	"regexp"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestALocalEditOnProxmoxVEIsOneFinding(t *testing.T) {
	for _, isLoaded := range []bool{false, true} {
		t.Run(fmt.Sprint("loaded ", isLoaded), func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			w.Trouble = nil
			clustertest.Replacing(w, "config_version: 1", "config_version: 5\n  max_messages: 16", "n2")
			if isLoaded {
				w.Machine("n2").Reload()
				w.Settle()
			}

			causes := clustertest.Diagnose(w.ExaminedView(t))
			if len(causes) != 1 || causes[0].Node != "n2" || causes[0].Code != problem.CodeAhead {
				t.Error(clustertest.Describe(causes))
			}
			clustertest.WantNothingFixed(t, causes)

			p, err := dryrun.SyncConf(planner.SyncSpec{From: "n1"}, w.View(t), clustertest.Key)
			if err != nil {
				t.Fatal(err)
			}
			if !regexp.MustCompile(`(?m)^- +max_messages: 16$`).MatchString(p.Diff) {
				t.Errorf("the diff does not show that the edit is discarded:\n%s", p.Diff)
			}
		})
	}
}
