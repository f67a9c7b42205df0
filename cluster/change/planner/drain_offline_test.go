package planner_test

import (
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

func TestDrainOfflineWarnsOfANodeThatBootsWithQuorum(t *testing.T) {
	for setting, want := range map[string]bool{"quorum.wait_for_all=1": false, "quorum.wait_for_all=0": true} {
		w := clustertest.Running(t, 2, 2, clustertest.Setting("quorum.two_node=1", setting))
		w.Lose("n2")

		var ps problem.Problems
		if planner.WarnOfReturnWithQuorum(&ps, w.View(t)); ps.HasCode(problem.CodeGuests, "n2") != want {
			t.Errorf("%s: got %v", setting, ps)
		}
	}
}
