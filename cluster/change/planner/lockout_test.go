package planner_test

import (
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

// The node may have dropped out just after it got the last file of the plan.
func TestANodeIsNotLockedOutIfAFileOfTheFailedPlanGivesItQuorum(t *testing.T) {
	for votes, isRefused := range map[string]bool{"2": false, "3": true} {
		w := clustertest.Running(t, 3, 3, nil)
		edit := clustertest.Setting("nodelist.node[n3].quorum_votes=" + votes)
		failed, err := planner.Conf(planner.ConfSpec{What: "change the votes", Edit: edit}, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		w.Lose("n3")

		p, err := planner.LockOutAfter(failed, w.View(t))
		if problem.ProblemsOf(err).HasCode(problem.CodeOwed, "") != isRefused || (p == nil) != isRefused {
			t.Errorf("with %s votes for n3: %v", votes, err)
		}
	}
}
