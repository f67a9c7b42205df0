package simtest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

// createIn is a world with the plan of a create in it: n1 runs its
// distribution's default cluster, n2 and n3 are bare.
func createIn(t *testing.T) (*clustertest.World, *node.Plan, *operation.Executor) {
	t.Helper()
	w := clustertest.NewWorld("n1", "n2", "n3")
	n1 := w.Machine("n1")
	n1.SetFile(node.ConfPath, clustertest.DebianDefault)
	n1.Enable("corosync")
	if err := n1.Start("corosync"); err != nil {
		t.Fatal(err)
	}
	w.Settle()
	p := clustertest.PlanOf(t, clustertest.Request("n1", "n2", "n3"), w.Facts())
	for _, s := range p.Steps { // nothing in memory takes as long as a membership
		if s.Do.Postcondition != nil {
			s.Do.Postcondition.Deadline = 200 * time.Millisecond
		}
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		p.Nodes = append(p.Nodes, node.PlanNode{Name: name, Addresses: []string{name}})
	}
	return w, p, w.Executor()
}

func TestRunDoesEveryStepAndClosesTheJournal(t *testing.T) {
	w, p, x := createIn(t)
	if err := x.Run(t.Context(), p, w.Nodes()); err != nil {
		t.Fatal(err)
	}
	want := string(clustertest.NewConf(t, p).Bytes())
	for _, b := range w.Machines() {
		name := b.Name()
		if b.File(node.ConfPath) != want || b.File(node.KeyPath) != string(clustertest.Key) || !b.Active("corosync") || !b.Enabled("corosync") {
			t.Errorf("%s is not as planned: %v %v", name, slices.Collect(maps.Keys(b.Files())), b.Active("corosync"))
		}
	}
	if open := w.Open(); len(open) > 0 {
		t.Errorf("the operation is still open on %v", open)
	}
}

// Whatever single action fails on whatever node, everything is taken back on
// every node and the journals are closed.
func TestAFailureAnywhereIsTakenBackEverywhere(t *testing.T) {
	_, p, _ := createIn(t)
	for _, victim := range []string{"n1", "n2", "n3"} {
		for _, step := range p.Steps {
			for i, opened := range step.Do.Ops {
				if !slices.Contains(step.Do.Nodes, victim) {
					continue
				}
				t.Run(fmt.Sprintf("%s of %s on %s", opened.Kind, step.ID, victim), func(t *testing.T) {
					w, p, x := createIn(t)
					before := w.State()
					w.Machine(victim).Fail = func(n node.Note, o op.Op) error {
						if n == (node.Note{Phase: node.Doing, Step: step.ID}) && o == step.Do.Ops[i] {
							return errors.New("it broke")
						}
						return nil
					}
					err := x.Run(t.Context(), p, w.Nodes())
					if _, ok := errors.AsType[*operation.UndoneError](err); !ok {
						t.Fatalf("error is %T: %v", err, err)
					}
					if !strings.Contains(err.Error(), victim) || !strings.Contains(err.Error(), "it broke") {
						t.Errorf("the error does not tell node and cause: %v", err)
					}
					if diff := cmp.Diff(before, w.State()); diff != "" {
						t.Errorf("not as before (-before +after):\n%s", diff)
					}
					if open := w.Open(); len(open) > 0 {
						t.Errorf("still open on %v", open)
					}
				})
			}
		}
	}
}

func TestAMembershipThatDoesNotFormIsTakenBack(t *testing.T) {
	w, p, x := createIn(t)
	before := w.State()
	w.Machine("n3").Pretend(33) // the others never see node 3
	err := x.Run(t.Context(), p, w.Nodes())
	if !strings.Contains(fmt.Sprint(err), "waiting for n3 to join") || !strings.Contains(fmt.Sprint(err), "the journal's end") {
		t.Errorf("error: %v", err)
	}
	if diff := cmp.Diff(before, w.State()); diff != "" {
		t.Errorf("not as before (-before +after):\n%s", diff)
	}
}

func TestAJournalThatCannotBeWrittenChangesNothing(t *testing.T) {
	w, p, x := createIn(t)
	before := w.State()
	w.Machine("n2").Fail = func(n node.Note, _ op.Op) error {
		if n == (node.Note{}) {
			return errors.New("no space left")
		}
		return nil
	}
	err := x.Run(t.Context(), p, w.Nodes())
	if err == nil || !strings.Contains(err.Error(), "n2: no space left") {
		t.Errorf("error: %v", err)
	}
	if diff := cmp.Diff(before, w.State()); diff != "" {
		t.Errorf("not as before (-before +after):\n%s", diff)
	}
	if open := w.Open(); len(open) > 0 {
		t.Errorf("still open on %v", open)
	}
}

func TestAHeldNodeIsRefusedAndNothingChanges(t *testing.T) {
	w, p, x := createIn(t)
	before := w.State()
	other, err := w.World.Admin(2).Connect(t.Context(), node.PlanNode{Name: "n2"})
	if err == nil {
		err = other.Lock(t.Context(), node.Holder{})
	}
	if err != nil {
		t.Fatal(err)
	}
	err = x.Run(t.Context(), p, w.Nodes())
	if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeHeld || ps[0].Node != "n2" {
		t.Errorf("error: %v", err)
	}
	if diff := cmp.Diff(before, w.State()); diff != "" {
		t.Errorf("not as before (-before +after):\n%s", diff)
	}
}

func TestAnInterruptedRunIsTakenBack(t *testing.T) {
	_, p, _ := createIn(t)
	for _, step := range p.Steps {
		t.Run("during "+step.ID, func(t *testing.T) {
			w, p, x := createIn(t)
			before := w.State()
			ctx, cancel := context.WithCancelCause(t.Context())
			w.Machine(step.Do.Nodes[0]).Fail = func(n node.Note, _ op.Op) error {
				if n.Step == step.ID && n.Phase == node.Doing {
					cancel(errors.New("ctrl-c"))
				}
				return nil
			}
			err := x.Run(ctx, p, w.Nodes())
			last := step.ID == p.Steps[len(p.Steps)-1].ID
			if _, undone := errors.AsType[*operation.UndoneError](err); !undone && !last {
				t.Fatalf("error is %T: %v", err, err)
			}
			if err == nil {
				return // it was through already
			}
			if diff := cmp.Diff(before, w.State()); diff != "" {
				t.Errorf("not as before (-before +after):\n%s", diff)
			}
		})
	}
}

// A node that is lost midway leaves the operation open; from anywhere, once the
// node is back, op undo takes it back and op resume finishes it.
func TestALostNodeLeavesTheOperationOpenToUndoOrResume(t *testing.T) {
	_, p, _ := createIn(t)
	for _, step := range p.Steps {
		for _, victim := range step.Do.Nodes {
			for _, verb := range []string{"undo", "resume"} {
				t.Run(fmt.Sprintf("%s after %s lost %s", verb, step.ID, victim), func(t *testing.T) {
					w, p, x := createIn(t)
					before := w.State()
					clustertest.CutAtStep(w, victim, step.ID)
					nodes := w.Nodes()
					err := x.Run(t.Context(), p, nodes)
					connect.CloseAll(nodes)
					open, ok := errors.AsType[*operation.UnfinishedOpError](err)
					if !ok {
						t.Fatalf("error is %T: %v", err, err)
					}
					w.Machine(victim).Deaf, w.Machine(victim).Fail = false, nil
					ops := operation.Operations(w.Facts())
					if len(ops) != 1 || ops[0].ID != open.ID {
						t.Fatalf("open operations: %v", ops)
					}
					if verb == "resume" {
						nodes := w.Nodes()
						err := x.Resume(t.Context(), ops[0], nodes)
						connect.CloseAll(nodes)
						if ops[0].State == operation.StateInterrupted {
							if err != nil || len(w.Open()) > 0 {
								t.Errorf("resume: %v; still open on %v", err, w.Open())
							}
							return
						}
						if err == nil { // it was being taken back already: that cannot be turned round
							t.Fatal("an operation that was being undone was resumed")
						}
					}
					if err := x.Undo(t.Context(), ops[0], w.Nodes()); err != nil {
						t.Fatal(err)
					}
					if diff := cmp.Diff(before, w.State()); diff != "" {
						t.Errorf("not as before (-before +after):\n%s", diff)
					}
					if open := w.Open(); len(open) > 0 {
						t.Errorf("still open on %v", open)
					}
				})
			}
		}
	}
}

func TestAKilledRunIsFinishedByResume(t *testing.T) {
	_, p, _ := createIn(t)
	for _, step := range p.Steps {
		for _, victim := range step.Do.Nodes {
			t.Run(fmt.Sprintf("killed in %s on %s", step.ID, victim), func(t *testing.T) {
				w, p, _ := createIn(t)
				clustertest.KillAtStep(t, w, p, victim, step.ID)
				ops := operation.Operations(w.Facts())
				if len(ops) != 1 || ops[0].State != operation.StateInterrupted || ops[0].Step != step.ID {
					t.Fatalf("operations: %+v", ops)
				}
				ops[0].Plan().Blobs = nil // as when it was read from a journal
				if err := w.Executor().Resume(t.Context(), ops[0], w.Nodes()); err != nil {
					t.Fatal(err)
				}
				for _, b := range w.Machines() {
					name := b.Name()
					if b.File(node.KeyPath) != string(clustertest.Key) || !b.Active("corosync") {
						t.Errorf("%s is not as planned", name)
					}
				}
				if open := w.Open(); len(open) > 0 {
					t.Errorf("still open on %v", open)
				}
			})
		}
	}
}
