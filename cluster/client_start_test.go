package cluster_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/progresstest"
)

func TestStartOfAllNamesANodeThatItLeavesOut(t *testing.T) {
	switchOff := func(w *clustertest.World) { w.Lose("n4") }
	for name, tt := range map[string]struct {
		lose      func(*clustertest.World)
		isStopped bool
		want      problem.Code
	}{
		"off, and the others are stopped": {switchOff, true, problem.CodeAbsent},
		"off, and the others run":         {switchOff, false, problem.CodeAbsent},
		"reinstalled":                     {func(w *clustertest.World) { w.Reinstall(t, "n4", false) }, false, problem.CodeReinstalled},
	} {
		t.Run(name, func(t *testing.T) {
			w, c := runningCluster(t)
			w.Trouble = nil
			tt.lose(w)
			if tt.isStopped {
				w.StopAll()
			}
			var undone problem.Problems
			c.LeftUndone = func(ps problem.Problems) { undone = ps }
			_, err := c.Start(t.Context(), fromN1, planner.ServiceSpec{All: true})
			if err != nil || len(undone) != 1 || !undone.HasCode(tt.want, "n4") {
				t.Fatalf("got %v, and left undone: %v", err, undone)
			}
			if !w.Machine("n1").Active("corosync") || len(w.Open()) > 0 {
				t.Errorf("open on %v, state %v", w.Open(), w.State())
			}
		})
	}
}

func TestStartDoesNotFailForANodeThatItWasNotToStart(t *testing.T) {
	w, c := runningCluster(t)
	w.Lose("n4")
	if _, err := c.Start(t.Context(), fromN1, planner.ServiceSpec{Nodes: []string{"n1"}}); err != nil {
		t.Errorf("start n1: %v", err)
	}
	c.Approve = func(context.Context, *cluster.Task) (bool, error) { return false, nil }
	if _, err := c.Start(t.Context(), fromN1, planner.ServiceSpec{All: true}); err != nil {
		t.Errorf("a dry run: %v", err)
	}
}

// atStep returns a Reporter that does something when a step begins.
func atStep(step string, do func()) progresstest.Lines {
	return progresstest.Lines{OnStart: func(what string) func(error) {
		if what == step {
			do()
		}
		return func(error) {}
	}}
}

func TestStartOfAllWaitsForQuorumWhereAllRunWithoutIt(t *testing.T) {
	for _, comesBack := range []bool{false, true} {
		w, c := runningCluster(t)
		w.Trouble = nil
		plug := func(in bool) {
			for _, m := range w.Machines() {
				m.Plug(in, 0, 1)
			}
			w.Settle()
		}
		plug(false)
		c.Report = atStep("wait for the cluster to become quorate", func() { plug(comesBack) })
		c.Approve = func(_ context.Context, task *cluster.Task) (bool, error) {
			for _, s := range task.Plan.Steps {
				s.Do.Postcondition.Deadline = time.Millisecond
			}
			return true, nil
		}
		if _, err := c.Start(t.Context(), fromN1, planner.ServiceSpec{All: true}); (err == nil) != comesBack || len(w.Open()) > 0 {
			t.Errorf("quorum comes back: %v; got %v, open on %v", comesBack, err, w.Open())
		}
	}
}

// withStoppedPacemaker returns a cluster on which corosync runs, and Pacemaker is yet to start. One of two nodes has quorum alone.
func withStoppedPacemaker(t *testing.T, nodes int) (*clustertest.World, *cluster.Client) {
	w := clustertest.Running(t, nodes, nodes, func(f *corosyncconf.File) error {
		return f.Root().Section("quorum").Set("wait_for_all", "0")
	})
	w.Trouble = nil
	for _, m := range w.Machines() {
		if err := m.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range w.Machines() {
		m.Stop("pacemaker")
	}
	w.Settle()
	return w, &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}}
}

func TestStartOfAllKeepsWhatRunsAndFailsForANodeWithoutPacemaker(t *testing.T) {
	for name, spoil := range map[string]func(*clustertest.World){
		"it is cut off": func(w *clustertest.World) { w.Machine("n3").Plug(false, 0, 1) },
		"its pacemaker fails, and corosync starts too": func(w *clustertest.World) {
			w.StopAll()
			w.Machine("n3").Fail = func(_ node.Note, o op.Op) error {
				if o == op.StartUnit("pacemaker") {
					return errors.New("it broke")
				}
				return nil
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, c := withStoppedPacemaker(t, 3)
				c.Accept = []string{"fence:n3"} // the new Pacemaker fences a node that is cut off
				spoil(w)
				w.Settle()
				task, err := c.Start(t.Context(), fromN1, planner.ServiceSpec{All: true})
				if !slices.Equal(node.NamedNodes(err), []string{"n3"}) || !task.Committed || len(w.Open()) > 0 {
					t.Errorf("committed %v, open on %v, error %v", task.Committed, w.Open(), err)
				}
				for _, name := range []string{"n1", "n2", "n3"} {
					if runs := w.Machine(name).Active("pacemaker"); runs != (name != "n3") {
						t.Errorf("pacemaker runs on %s: %v", name, runs)
					}
				}
			})
		})
	}
}

func TestStartOfAllEndsADrainOnceThereIsQuorum(t *testing.T) {
	w, _ := withStoppedPacemaker(t, 3)
	for _, m := range w.Machines() {
		m.Plug(false, 0, 1)
	}
	v := w.ViewWithoutQuorum()
	v.Nodes[1].Facts.IsDrained = true
	plan, err := dryrun.Start(planner.ServiceSpec{All: true}, v)
	if err != nil {
		t.Fatal(err)
	}
	if first, last := plan.Steps[0].ID, plan.Steps[len(plan.Steps)-1].ID; first != "quorum" || last != "undrain" {
		t.Errorf("the plan goes from %s to %s", first, last)
	}
}

func TestStartOfASurvivorWarnsThatTheOtherNodeMayRun(t *testing.T) {
	w, c := withStoppedPacemaker(t, 2)
	w.StopAll()
	w.Lose("n2")
	c.Approve = func(context.Context, *cluster.Task) (bool, error) { return false, nil }
	task, err := c.Start(t.Context(), fromN1, planner.ServiceSpec{Nodes: []string{"n1"}})
	if err != nil {
		t.Fatal(err)
	}
	notes := slices.DeleteFunc(task.Plan.Notes, func(p problem.Problem) bool { return p.Code != problem.CodeFence })
	if len(notes) != 1 || !strings.Contains(notes[0].Message, "may still be running") || strings.Contains(notes[0].Remedy.String(), "--all") {
		t.Errorf("got %+v", notes)
	}
}
