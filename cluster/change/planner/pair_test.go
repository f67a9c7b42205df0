package planner_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func wantTexts(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(problem.ProblemsOf(err).Error(), text) {
			t.Errorf("want %q in: %v", text, err)
		}
	}
}

func TestOnlyTheNodeWithMoreVotesNeedsAShift(t *testing.T) {
	w := clustertest.WithPVE(t, 2, 2)
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "nodelist.node[n1].quorum_votes", "2"), w.View(t))
	w.MustRun(t, p, err)
	for name, wantReloads := range map[string]int{"n1": 2, "n2": 0} {
		p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{name}}, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		if reloads := len(clustertest.Reloaded(p)); reloads != wantReloads {
			t.Errorf("%s: %d reloads, want %d", name, reloads, wantReloads)
		}
	}
}

func TestTheDeathOfTheNodeWithTheSpareVoteSaysHowToContinue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.WithPVE(t, 2, 2)
		w.Trouble = nil
		p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n2"}}, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
			if o.Kind == op.KindStopUnit && o.Unit == "corosync" {
				w.Die("n1")
			}
			return nil
		}
		wantTexts(t, w.CarryOut(t, p), "Bring n1 back online", "run this on n2", "corosync-quorumtool -e 1", "op undo")
	})
}
