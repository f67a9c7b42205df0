package simtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

var all3 = []string{"n1", "n2", "n3"}

// confOf is a corosync.conf of version 9 in which n1, n2 ... have these votes.
func confOf(votes ...int) []byte {
	text := "totem {\n version: 2\n config_version: 9\n}\nquorum {\n provider: corosync_votequorum\n}\nnodelist {\n"
	for i, v := range votes {
		text += fmt.Sprintf(" node {\n  name: n%d\n  nodeid: %d\n  ring0_addr: 10.0.0.%d\n  quorum_votes: %d\n }\n", i+1, i+1, i+1, v)
	}
	return []byte(text + "}\n")
}

// idleStep returns a step that changes nothing on a running node.
func idleStep(id, name string) node.Step {
	return node.Step{ID: id, What: id, Class: node.ClassStart, Do: node.ActOn([]string{name}, op.StartUnit("corosync"))}
}

func TestAGuardRefusesAnActThatIsUnsafeByNow(t *testing.T) {
	members := []node.Member{{Name: "n1", ID: 1}, {Name: "n2", ID: 2}, {Name: "n3", ID: 3}}
	for _, tt := range []struct {
		name    string
		act     node.Act
		midway  func(*clustertest.World)
		refusal string
	}{
		{
			name:    "a reload that needs votes of which the others have not heard yet",
			act:     node.Act{Conf: "four votes for n1", Ops: []op.Op{op.ReloadConf()}},
			refusal: "reloading corosync now would cause a loss of quorum",
		},
		{
			name:    "a stop while a member is silent, but still counted",
			act:     node.Act{Leave: []node.ID{1}, Postcondition: &node.Postcondition{Members: members[1:], Quorate: true, Deadline: time.Second}},
			midway:  func(w *clustertest.World) { w.Machine("n3").Deaf = true },
			refusal: "stopping corosync now would cause a loss of quorum",
		},
		{
			name:    "the removal of a link while the other one is down",
			act:     node.Act{Carry: []int{1}, Postcondition: &node.Postcondition{Members: members, Deadline: time.Second}},
			midway:  func(w *clustertest.World) { w.Machine("n3").Plug(false, 1); w.Settle() },
			refusal: "no other link currently connects all members",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := clustertest.Running(t, 3, 3, nil)
				guarded := node.Step{ID: "guarded", What: "guarded", Class: node.ClassStart, Do: tt.act}
				guarded.Do.Nodes = all3
				if guarded.Do.Ops == nil {
					guarded.Do.Ops = []op.Op{op.StartUnit("corosync")}
				}
				plan := planOf(w, idleStep("first", "n2"), guarded)
				plan.Blobs = map[string][]byte{"four votes for n1": confOf(4, 1, 1)}

				nodes := w.Nodes()
				defer connect.CloseAll(nodes)
				var steps []string
				for name, n := range nodes {
					nodes[name] = observedNode{n, func(note node.Note) {
						steps = append(steps, note.Step)
						if tt.midway != nil {
							tt.midway(w)
						}
					}}
				}

				err := w.Executor().Run(t.Context(), plan, nodes)
				if err == nil || !strings.Contains(err.Error(), tt.refusal) || slices.Contains(steps, "guarded") {
					t.Errorf("after the steps %v: %v", steps, err)
				}
			})
		})
	}
}

// observedNode reports each act that it has carried out.
type observedNode struct {
	node.Node
	report func(node.Note)
}

func (n observedNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	defer n.report(note)
	return n.Node.Do(ctx, id, note, ops, limit)
}

func TestARollingRunAsksAgainBeforeEachNode(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	var steps []node.Step
	for _, name := range all3 {
		step := idleStep("turn-"+name, name)
		step.StopToRecheck = &risk.Stop{Purpose: risk.Restart, Nodes: []string{name}}
		steps = append(steps, step)
	}

	var asked []string
	x := w.Executor()
	x.Recheck = func(_ context.Context, _ *node.Plan, s node.Step, _ map[string]node.Node) error {
		asked = append(asked, s.StopToRecheck.Nodes...)
		return nil
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)

	if err := x.Run(t.Context(), planOf(w, steps...), nodes); err != nil || !slices.Equal(asked, all3) {
		t.Errorf("it asked about %v: %v", asked, err)
	}
}

func TestAResumeThatFailsInARepeatedStepRollsBackTheLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		n2 := []string{"n2"}
		plan := planOf(w,
			node.Step{ID: "check", What: "check", Class: node.ClassPrepare, Do: node.ActOn(n2, op.CheckWatchdogReleased())},
			node.Step{
				ID: "stop", What: "stop", Class: node.ClassStop, Do: node.ActOn(n2, op.StopUnit("corosync")),
				Undo: []node.Act{node.ActOn(n2, op.StartUnit("corosync"))},
			},
		)
		clustertest.KillAtStep(t, w, plan, "n2", "stop")
		w.Machine("n2").Stop("corosync")
		w.Settle()
		whenN2Does(w, op.KindCheckWatchdogReleased, func() error { return errors.New("the watchdog is armed") })

		nodes := w.Nodes()
		defer connect.CloseAll(nodes)
		err := w.Executor().Resume(t.Context(), w.OnlyOperation(t), nodes)

		if _, isUndone := errors.AsType[*operation.UndoneError](err); !isUndone {
			t.Errorf("got %v", err)
		}
		w.SettledOn(t, all3...)
	})
}

func TestAnUndoNeedsTheOnlyJournalThatCanShowACommitPoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		commit := idleStep("commit", "n1")
		commit.CommitPoint = "the change is final"
		clustertest.KillAtStep(t, w, planOf(w, commit, idleStep("last", "n3")), "n3", "last")

		w.Machine("n3").Deaf = true
		nodes := w.Nodes()
		defer connect.CloseAll(nodes)
		delete(nodes, "n3")
		err := w.Executor().Undo(t.Context(), w.OnlyOperation(t), nodes)

		if err == nil || !strings.Contains(problem.ProblemsOf(err).Error(), "passed a commit point (the change is final)") {
			t.Errorf("got %v", err)
		}
	})
}
