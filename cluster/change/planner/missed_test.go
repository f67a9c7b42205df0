package planner_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

// The node may have dropped out just after it got the last file of the plan.
func TestANodeThatMissesARollbackIsJudgedByEveryFileOfTheFailedPlan(t *testing.T) {
	for votes, mustNotBoot := range map[string]bool{"2": false, "3": true} {
		w := clustertest.Running(t, 3, 3, nil)
		edit := clustertest.Setting("nodelist.node[n3].quorum_votes=" + votes)
		failed, err := planner.Conf(planner.ConfSpec{What: "change the votes", Edit: edit}, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		w.Lose("n3")
		clustertest.Replacing(w, "config_version: 1", "config_version: 3", "n1", "n2")
		w.Machine("n1").Reload()
		w.Settle()

		ps := planner.LeftBehindBy(failed, w.View(t))
		if !ps.HasCode(problem.CodeOwed, "n3") || strings.Contains(ps[0].Remedy.String(), "nocluster") != mustNotBoot {
			t.Errorf("with %s votes for n3: %v", votes, ps)
		}
	}
}
