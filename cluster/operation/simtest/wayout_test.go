package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestResumeWithANodeAwayKeepsTheJournals(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	clustertest.KillAtStep(t, w, p, "n2", "swap-1")
	w.Machine("n3").Deaf = true
	nodes := w.Nodes()
	if err := w.Executor().Resume(t.Context(), w.OnlyOperation(t), nodes); err == nil {
		t.Fatal("resumed without n3")
	}
	connect.CloseAll(nodes)
	w.Machine("n3").Deaf = false
	if err := w.Undo(t); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
}

// The undo must restart n1, and quorum does not allow that without n3.
func TestAnUndoNamesItsLastResortOnlyIfANodeIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		p, err := dryrun.ChangeConf(clustertest.RestartsEach, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		clustertest.KillAtStep(t, w, p, "n2", "stop-2")
		undo := func() string {
			nodes := w.Nodes()
			defer connect.CloseAll(nodes)
			delete(nodes, "n3")
			return problem.ProblemsOf(w.Executor().Undo(t.Context(), w.OnlyOperation(t), nodes)).Error()
		}
		w.Machine("n3").Deaf = true
		if said := undo(); !strings.Contains(said, "bring the node back online or shut it down") || strings.Contains(said, "last resort") {
			t.Errorf("while n3 is a member: %s", said)
		}
		w.Die("n3")
		w.Settle()
		if said := undo(); !strings.Contains(said, "power off n3 permanently") ||
			!strings.Contains(said, "on n1 and n2: mv /var/lib/clusterctl/op/"+w.OnlyOperation(t).ID) {
			t.Errorf("when n3 is dead: %s", said)
		}
	})
}

// A member that dies for good in the middle of a change does not block the
// cluster: the others are at one and quorate, and it can be taken out.
func TestAMemberThatDiesForGoodDoesNotBlockTheCluster(t *testing.T) {
	changes := map[string]func(*testing.T, *clustertest.World) (*node.Plan, error){
		"add": func(t *testing.T, w *clustertest.World) (*node.Plan, error) { return w.PlanAdd(t, "n6", "n7") },
		"delnode": func(t *testing.T, w *clustertest.World) (*node.Plan, error) {
			return dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4", "n5"}}, w.View(t))
		},
	}
	for name, change := range changes {
		plan, err := change(t, clustertest.Running(t, 5, 7, nil))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range plan.Steps {
			t.Run(name+", in "+step.ID, func(t *testing.T) {
				w := clustertest.Running(t, 5, 7, nil)
				p, err := change(t, w)
				if err != nil {
					t.Fatal(err)
				}
				// n2 dies when the step is done on whoever comes first; when that is a
				// reload, right before it is asked for, and not in the very instant.
				when := step.ID
				if step.Class == node.ClassReload {
					when = strings.Replace(step.ID, "reload", "swap", 1)
				}
				for _, b := range w.Machines() {
					b.Fail = func(n node.Note, _ op.Op) error {
						if n == (node.Note{Phase: node.Doing, Step: when}) && b.Name() != "n2" && !w.Machine("n2").Deaf {
							w.Die("n2")
						}
						return nil
					}
				}
				err = w.CarryOut(t, p)
				for _, b := range w.Machines() {
					b.Fail = nil
				}
				v := w.View(t)
				var up []string
				for _, n := range v.Nodes {
					if n.Facts != nil {
						up = append(up, n.Name)
					}
				}
				if len(up) < 2 {
					t.Fatalf("up: %v", up)
				}
				for _, n := range up[1:] {
					if w.Machine(n).File(node.ConfPath) != w.Machine(up[0]).File(node.ConfPath) || w.Machine(n).Running() != w.Machine(n).File(node.ConfPath) {
						t.Errorf("%s differs from %s (the change ended with: %v)", n, up[0], err)
					}
				}
				out, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n2"}, Offline: true}, v)
				if err != nil {
					t.Fatalf("n2 cannot be taken out: %v", err)
				}
				if err := w.CarryOut(t, out); err != nil {
					t.Fatal(err)
				}
			})
		}
	}
}

// An undo that is itself interrupted, at whatever point, is finished by the next.
func TestAnInterruptedUndoIsFinishedByTheNext(t *testing.T) {
	plan, err := clustertest.Running(t, 3, 5, nil).PlanAdd(t, "n4", "n5")
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range plan.Steps {
		for i := range step.Undo {
			name := fmt.Sprintf("%s/%d", step.ID, i)
			for _, victim := range step.Undo[i].Nodes {
				t.Run(name+" on "+victim, func(t *testing.T) {
					w := clustertest.Running(t, 3, 5, nil)
					before := w.State()
					content := map[string]string{}
					for _, b := range w.Machines() {
						n := b.Name()
						content[n] = b.File(node.ConfPath)
					}
					p, err := w.PlanAdd(t, "n4", "n5")
					if err != nil {
						t.Fatal(err)
					}
					last := p.Steps[len(p.Steps)-1]
					clustertest.KillAtStep(t, w, p, last.Do.Nodes[0], last.ID)
					w.DieAt(victim, node.Note{Phase: node.Undoing, Step: name})
					_ = w.Undo(t)
					w.NewAdmin()
					if len(w.Open()) > 0 {
						if err := w.Undo(t); err != nil {
							t.Fatal(err)
						}
					}
					w.SameButVersion(t, before, content)
				})
			}
		}
	}
}

// A node whose connection is lost when all is done hears of it later.
func TestANodeThatMissedTheEndHearsOfIt(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	last := p.Steps[len(p.Steps)-1]
	n1 := w.Machine("n1")
	n1.Fail = func(n node.Note, o op.Op) error { return nil }
	n1.MissEnd = true
	if last.Do.Nodes[0] != "n1" {
		t.Fatalf("last step: %+v", last)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	n1.MissEnd = false
	if op := w.OnlyOperation(t); op.State != operation.StateDone {
		t.Errorf("state %s", op.State)
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	if err := w.Executor().Undo(t.Context(), w.OnlyOperation(t), nodes); !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == problem.CodeFinished }) {
		t.Errorf("undo of what was done: %v", err)
	}
	if open := w.Open(); len(open) > 0 {
		t.Errorf("still open on %v", open)
	}
	w.SettledOn(t, "n1", "n2", "n3", "n4")
}

func TestWhatChangedSinceThePlanIsRefused(t *testing.T) {
	tests := map[string]func(*clustertest.World){
		node.ConfPath + " changed": func(w *clustertest.World) {
			w.Machine("n2").SetFile(node.ConfPath, w.Machine("n2").File(node.ConfPath)+"# x\n")
		},
		node.KeyPath + " changed": func(w *clustertest.World) { w.Machine("n2").SetFile(node.KeyPath, "x") },
		"the membership changed":  func(w *clustertest.World) { w.Machine("n3").Stop("corosync") },
	}
	for want, change := range tests {
		w := clustertest.Running(t, 3, 4, nil)
		p, err := w.PlanAdd(t, "n4")
		if err != nil {
			t.Fatal(err)
		}
		change(w)
		before := w.State()
		err = w.CarryOut(t, p)
		if err == nil || !strings.Contains(err.Error(), want+" after the plan was made") {
			t.Errorf("want %q, got %v", want, err)
		}
		if after := w.State(); fmt.Sprint(before) != fmt.Sprint(after) || len(w.Open()) > 0 {
			t.Errorf("%s: something was changed", want)
		}
	}
}

func TestKeysThatDifferStopAChangeBeforeItsReload(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	w.Machine("n3").SetFile(node.KeyPath, "another")
	_, err := w.PlanAdd(t, "n4")
	if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeKeyDrift {
		t.Errorf("error: %v", err)
	}
}
