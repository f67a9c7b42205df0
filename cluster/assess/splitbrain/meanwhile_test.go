package splitbrain_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
)

// These tests change the cluster while a command runs.

func clientOf(w *clustertest.World) *cluster.Client {
	return &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}, SkipReachTest: true}
}

// wantOneQuorum fails if two nodes have quorum without being members of each other.
func wantOneQuorum(t *testing.T, w *clustertest.World, err error) {
	t.Helper()
	w.Settle()
	rings := map[string][]string{}
	for _, m := range w.Machines() {
		if rt := m.Runtime(); rt != nil && rt.Quorum.Quorate {
			rings[rt.Quorum.RingID] = append(rings[rt.Quorum.RingID], m.Name())
		}
	}
	if len(rings) > 1 {
		t.Errorf("split brain: %v have quorum; the command returned: %v", rings, err)
	}
}

// A step fails after n2 has lost its vote, and the network splits. Only n1 has quorum then.
func TestARollbackGivesNoSecondPartitionQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.WithPVE(t, 2, 2)
		w.Trouble = nil
		w.Machine("n1").Fail = func(n node.Note, _ op.Op) error {
			if n == (node.Note{Phase: node.Undoing, Step: "swap-2/0"}) { // the rollback reads the nodes again after this act
				w.Machine("n2").Side(1)
			}
			return nil
		}
		w.Machine("n2").Fail = func(n node.Note, _ op.Op) error {
			if n.Phase == node.Doing && strings.HasPrefix(n.Step, "stop") {
				return errors.New("it broke")
			}
			return nil
		}
		_, err := clientOf(w).Delete(t.Context(), seed("n1"), planner.DeleteSpec{Nodes: []string{"n2"}, NewKey: clustertest.Key})
		wantOneQuorum(t, w, err)
	})
}

// delnode has enabled two_node on a pair, and the network splits while both nodes still have their votes.
func TestARollbackEndsTheSplitBrainThatItsCommandHasAllowed(t *testing.T) {
	for _, step := range []string{"stage-2", "swap-2"} {
		synctest.Test(t, func(t *testing.T) {
			w := clustertest.WithPVE(t, 2, 2)
			w.Trouble = nil
			w.Machine("n2").Fail = func(n node.Note, _ op.Op) error {
				if n == (node.Note{Phase: node.Doing, Step: step}) {
					w.Machine("n2").Side(1)
				}
				return nil
			}
			_, err := clientOf(w).Delete(t.Context(), seed("n1"), planner.DeleteSpec{Nodes: []string{"n2"}, NewKey: clustertest.Key})
			wantOneQuorum(t, w, err)
		})
	}
}

func TestResumeLooksAgainAfterTheQuestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.Machine("n1").Stop("corosync")
		w.Machine("n2").Stop("corosync")
		w.Machine("n3").Side(1)
		w.Settle()
		w.DieAt("n3", node.Note{Phase: node.Doing, Step: "expect"})
		_, _ = clientOf(w).Expected(t.Context(), seed("n3"), 1)
		w.NewAdmin()

		client := clientOf(w)
		client.Approve = func(context.Context, *cluster.Task) (bool, error) { // a colleague starts the other two
			err := errors.Join(w.Machine("n1").Start("corosync"), w.Machine("n2").Start("corosync"))
			w.Settle()
			return true, err
		}
		_, err := client.Resume(t.Context(), seed("n3"), "")
		wantOneQuorum(t, w, err)
	})
}

func TestExpectedLooksAgainAtUnreachableNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.Machine("n3").Side(1)
		w.Machine("n1").Crash()
		w.Machine("n2").Crash()
		w.Settle()

		client := clientOf(w)
		client.Approve = func(context.Context, *cluster.Task) (bool, error) { // the power comes back
			w.Machine("n1").Boot()
			w.Machine("n2").Boot()
			w.Settle()
			return true, nil
		}
		_, err := client.Expected(t.Context(), seed("n3"), 1)
		wantOneQuorum(t, w, err)
	})
}

// With two_node, one vote is enough whatever is expected.
func TestExpectedCanBeResetOnTheSurvivorOfTwoNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 2, 2, nil)
		w.Lose("n2")
		w.Trouble = nil
		client := clientOf(w)
		if _, err := client.Expected(t.Context(), seed("n1"), 1); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Expected(t.Context(), seed("n1"), 2); err != nil {
			t.Error(err)
		}
	})
}
