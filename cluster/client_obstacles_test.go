package cluster_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestAMemberInTheRequestHidesNoObstacleOfAnotherMachine(t *testing.T) {
	w := clustertest.Running(t, 2, 3, nil)
	w.Machine("n3").SetFile(node.KeyPath, "old")
	_, err := w.PlanAdd(t, "n2", "n3")
	if ps := problem.ProblemsOf(err).Errors(); len(ps) != 2 || !ps.HasCode(problem.CodeExists, "n2") || !ps.HasCode(problem.CodeKeyExists, "n3") {
		t.Errorf("got %v", err)
	}
}

func TestAStoppedClusterHidesNoObstacleOfTheMachine(t *testing.T) {
	w := clustertest.Running(t, 2, 3, nil)
	w.StopAll()
	w.Machine("n3").SetFile(node.KeyPath, "old")
	_, err := clientOf(w).Add(t.Context(), fromN1, planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n3"}}}, false)
	if ps := problem.ProblemsOf(err); !ps.HasCode(problem.CodeNotQuorate, "") || !ps.HasCode(problem.CodeKeyExists, "n3") {
		t.Errorf("got %v", err)
	}
}

// notRootNode is a machine on which the login is not root.
type notRootNode struct{ node.Node }

func (n notRootNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		f.UID = 1000
	}
	return f, err
}

func TestALoginWithoutRootHidesNoObstacleOfAnotherMachine(t *testing.T) {
	w := clustertest.Running(t, 2, 4, nil)
	w.Machine("n3").SetFile(node.KeyPath, "old")
	w.Machine("n4").SetFile(node.KeyPath, "old")
	c := clientOf(w)
	c.Connector.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		n, err := w.Admin.Connect(ctx, target)
		if err == nil && target.Name == "n4" {
			n = notRootNode{n}
		}
		return n, err
	}

	_, createErr := c.Create(t.Context(), createSpec("n3", "n4"))
	_, addErr := c.Add(t.Context(), fromN1, planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n3"}, {Name: "n4"}}}, false)
	for command, err := range map[string]error{"create": createErr, "add": addErr} {
		ps := problem.ProblemsOf(err).Errors()
		if len(ps) != 2 || !ps.HasCode(problem.CodeKeyExists, "n3") || !ps.HasCode(problem.CodeNotRoot, "n4") {
			t.Errorf("%s: got %v", command, err)
		}
	}
}

func TestForceIsNotAdvisedForARunningCluster(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	_, err := dryrun.Create(clustertest.Request("n1", "n2"), w.Facts())
	if !problem.ProblemsOf(err).HasCode(problem.CodeExists, "n1") || strings.Contains(err.Error(), "--force") {
		t.Errorf("got %v", err)
	}
}

func TestDeadAndLiveNodesAreRemovedSeparately(t *testing.T) {
	w := clustertest.Running(t, 5, 5, nil)
	w.Lose("n5")
	_, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4", "n5"}, Offline: true}, w.View(t))
	ps := problem.ProblemsOf(err).Errors()
	want := []string{"clusterctl delnode --offline n5", "clusterctl delnode n4"}
	if len(ps) != 1 || ps[0].Code != problem.CodeOnline || ps[0].Node != "n4" || !slices.Equal(ps[0].Remedy.Lines(), want) {
		t.Errorf("got %v", err)
	}
}

func TestDeleteAdvisesNoFlagThatFailsForAHiddenReason(t *testing.T) {
	t.Run("--offline", func(t *testing.T) {
		w := clustertest.Running(t, 5, 5, nil)
		w.Lose("n4")
		w.Lose("n5")
		_, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n2"}, Offline: true}, w.View(t))
		if ps := problem.ProblemsOf(err); !ps.HasCode(problem.CodeOnline, "n2") || !ps.HasCode(problem.CodeQuorum, "") {
			t.Errorf("got %v", err)
		}
	})
	t.Run("--force", func(t *testing.T) {
		w := clustertest.WithHAGuests(t)
		w.Lose("n3")
		s := planner.DeleteSpec{Nodes: []string{"n2"}}
		_, atFirst := dryrun.Delete(s, w.View(t))
		s.Force = true
		_, forced := dryrun.Delete(s, w.View(t))
		if forced == nil {
			t.Fatal("--force is accepted")
		}
		if !problem.ProblemsOf(atFirst).HasCode(problem.CodeQuorum, "") || strings.Contains(atFirst.Error(), "--force") {
			t.Errorf("--force is advised: %v", atFirst)
		}
	})
}
