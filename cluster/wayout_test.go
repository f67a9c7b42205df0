package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster"
)

// open reads the only operation that is open in the world.
func (w *world) only(t *testing.T) *cluster.Operation {
	t.Helper()
	ops := cluster.Operations(w.facts())
	if len(ops) != 1 {
		t.Fatalf("%d operations are open", len(ops))
	}
	return ops[0]
}

// undo takes the only open operation back.
func (w *world) undo(t *testing.T) error {
	t.Helper()
	nodes := w.nodes()
	defer cluster.CloseAll(nodes)
	return w.executor().Undo(t.Context(), w.only(t), nodes)
}

// die is a power cut: the machine does not answer and runs nothing.
func (w *world) die(name string) {
	watch := w.Trouble
	w.Trouble = nil
	w.Machine(name).Deaf = true
	w.Machine(name).Kill()
	w.Trouble = watch
}

func TestResumeWithANodeAwayKeepsTheJournals(t *testing.T) {
	w := running(t, 3, 4, nil)
	p, err := w.planAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	killed(t, w, p, "n2", "swap-1")
	w.Machine("n3").Deaf = true
	nodes := w.nodes()
	if err := w.executor().Resume(t.Context(), w.only(t), nodes); err == nil {
		t.Fatal("resumed without n3")
	}
	cluster.CloseAll(nodes)
	w.Machine("n3").Deaf = false
	if err := w.undo(t); err != nil {
		t.Fatal(err)
	}
	w.settledOn(t, "n1", "n2", "n3")
}

// The undo must restart n1, and quorum does not allow that without n3.
func TestAnUndoNamesItsLastResortOnlyIfANodeIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := running(t, 3, 3, nil)
		p, err := cluster.PlanConf(restartsEach, w.view(t))
		if err != nil {
			t.Fatal(err)
		}
		killed(t, w, p, "n2", "stop-2")
		undo := func() string {
			nodes := w.nodes()
			defer cluster.CloseAll(nodes)
			delete(nodes, "n3")
			return cluster.ProblemsOf(w.executor().Undo(t.Context(), w.only(t), nodes)).Error()
		}
		w.Machine("n3").Deaf = true
		if said := undo(); !strings.Contains(said, "bring it back, or stop it") || strings.Contains(said, "last resort") {
			t.Errorf("while n3 is a member: %s", said)
		}
		w.die("n3")
		w.Settle()
		if said := undo(); !strings.Contains(said, "switch off n3 for good") || !strings.Contains(said, "on n1 and n2: mv /var/lib/clusterctl/op/"+w.only(t).ID) {
			t.Errorf("when n3 is dead: %s", said)
		}
	})
}

// A member that dies for good in the middle of a change does not block the
// cluster: the others are at one and quorate, and it can be taken out.
func TestAMemberThatDiesForGoodDoesNotBlockTheCluster(t *testing.T) {
	changes := map[string]func(*testing.T, *world) (*cluster.Plan, error){
		"add": func(t *testing.T, w *world) (*cluster.Plan, error) { return w.planAdd(t, "n6", "n7") },
		"delnode": func(t *testing.T, w *world) (*cluster.Plan, error) {
			return cluster.PlanDelete(cluster.DeleteSpec{Nodes: []string{"n4", "n5"}}, w.view(t))
		},
	}
	for name, change := range changes {
		plan, err := change(t, running(t, 5, 7, nil))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range plan.Steps {
			t.Run(name+", in "+step.ID, func(t *testing.T) {
				w := running(t, 5, 7, nil)
				p, err := change(t, w)
				if err != nil {
					t.Fatal(err)
				}
				// n2 dies when the step is done on whoever comes first; when that is a
				// reload, right before it is asked for, and not in the very instant.
				when := step.ID
				if step.Class == cluster.ClassReload {
					when = strings.Replace(step.ID, "reload", "swap", 1)
				}
				for _, b := range w.Machines() {
					b.Fail = func(n cluster.Note, _ cluster.Op) error {
						if n == (cluster.Note{Phase: cluster.Doing, Step: when}) && b.Name() != "n2" && !w.Machine("n2").Deaf {
							w.die("n2")
						}
						return nil
					}
				}
				err = w.carryOut(t, p)
				for _, b := range w.Machines() {
					b.Fail = nil
				}
				v := w.view(t)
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
					if w.Machine(n).File(cluster.ConfPath) != w.Machine(up[0]).File(cluster.ConfPath) || w.Machine(n).Running() != w.Machine(n).File(cluster.ConfPath) {
						t.Errorf("%s differs from %s (the change ended with: %v)", n, up[0], err)
					}
				}
				out, err := cluster.PlanDelete(cluster.DeleteSpec{Nodes: []string{"n2"}, Offline: true}, v)
				if err != nil {
					t.Fatalf("n2 cannot be taken out: %v", err)
				}
				if err := w.carryOut(t, out); err != nil {
					t.Fatal(err)
				}
			})
		}
	}
}

// An undo that is itself interrupted, at whatever point, is finished by the next.
func TestAnInterruptedUndoIsFinishedByTheNext(t *testing.T) {
	plan, err := running(t, 3, 5, nil).planAdd(t, "n4", "n5")
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range plan.Steps {
		for i := range step.Undo {
			name := fmt.Sprintf("%s/%d", step.ID, i)
			for _, victim := range step.Undo[i].Nodes {
				t.Run(name+" on "+victim, func(t *testing.T) {
					w := running(t, 3, 5, nil)
					before := w.state()
					content := map[string]string{}
					for _, b := range w.Machines() {
						n := b.Name()
						content[n] = b.File(cluster.ConfPath)
					}
					p, err := w.planAdd(t, "n4", "n5")
					if err != nil {
						t.Fatal(err)
					}
					last := p.Steps[len(p.Steps)-1]
					killed(t, w, p, last.Do.Nodes[0], last.ID)
					w.dieAt(victim, cluster.Note{Phase: cluster.Undoing, Step: name})
					_ = w.undo(t)
					w.another()
					if len(w.open()) > 0 {
						if err := w.undo(t); err != nil {
							t.Fatal(err)
						}
					}
					w.sameButVersion(t, before, content)
				})
			}
		}
	}
}

// A node whose connection is lost when all is done hears of it later.
func TestANodeThatMissedTheEndHearsOfIt(t *testing.T) {
	w := running(t, 3, 4, nil)
	p, err := w.planAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	last := p.Steps[len(p.Steps)-1]
	n1 := w.Machine("n1")
	n1.Fail = func(n cluster.Note, o cluster.Op) error { return nil }
	n1.MissEnd = true
	if last.Do.Nodes[0] != "n1" {
		t.Fatalf("last step: %+v", last)
	}
	if err := w.carryOut(t, p); err != nil {
		t.Fatal(err)
	}
	n1.MissEnd = false
	if op := w.only(t); op.State != cluster.StateDone {
		t.Errorf("state %s", op.State)
	}
	nodes := w.nodes()
	defer cluster.CloseAll(nodes)
	if err := w.executor().Undo(t.Context(), w.only(t), nodes); !slices.ContainsFunc(cluster.ProblemsOf(err), func(p cluster.Problem) bool { return p.Code == cluster.CodeFinished }) {
		t.Errorf("undo of what was done: %v", err)
	}
	if open := w.open(); len(open) > 0 {
		t.Errorf("still open on %v", open)
	}
	w.settledOn(t, "n1", "n2", "n3", "n4")
}

func TestWhatChangedSinceThePlanIsRefused(t *testing.T) {
	tests := map[string]func(*world){
		cluster.ConfPath + " changed": func(w *world) {
			w.Machine("n2").SetFile(cluster.ConfPath, w.Machine("n2").File(cluster.ConfPath)+"# x\n")
		},
		cluster.KeyPath + " changed": func(w *world) { w.Machine("n2").SetFile(cluster.KeyPath, "x") },
		"the membership changed":     func(w *world) { w.Machine("n3").Stop("corosync") },
	}
	for want, change := range tests {
		w := running(t, 3, 4, nil)
		p, err := w.planAdd(t, "n4")
		if err != nil {
			t.Fatal(err)
		}
		change(w)
		before := w.state()
		err = w.carryOut(t, p)
		if err == nil || !strings.Contains(err.Error(), want+" while this began") {
			t.Errorf("want %q, got %v", want, err)
		}
		if after := w.state(); fmt.Sprint(before) != fmt.Sprint(after) || len(w.open()) > 0 {
			t.Errorf("%s: something was changed", want)
		}
	}
}

func TestKeysThatDifferStopAChangeBeforeItsReload(t *testing.T) {
	w := running(t, 3, 4, nil)
	w.Machine("n3").SetFile(cluster.KeyPath, "another")
	_, err := w.planAdd(t, "n4")
	if ps := cluster.ProblemsOf(err); len(ps) != 1 || ps[0].Code != cluster.CodeKeyDrift {
		t.Errorf("error: %v", err)
	}
}
