package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/internal/clustertest"
	"clusterctl/cluster/problem"
)

func TestStartOfAllFailsForANodeThatItLeavesOut(t *testing.T) {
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
			task, err := c.Start(t.Context(), fromN1, cluster.ServiceSpec{All: true})
			ps := problem.ProblemsOf(err)
			if len(ps) != 1 || !ps.HasCode(tt.want, "n4") || !strings.Contains(ps[0].Message, "keeps running on n1, n2, n3") {
				t.Fatalf("got %v", err)
			}
			if ps.Has(problem.Unreachable) {
				t.Error("the exit code would say that nothing could be done")
			}
			if !w.Machine("n1").Active("corosync") || len(w.Open()) > 0 || task.Committed != tt.isStopped {
				t.Errorf("committed %v, open on %v, state %v", task.Committed, w.Open(), w.State())
			}
		})
	}
}

func TestStartDoesNotFailForANodeThatItWasNotToStart(t *testing.T) {
	w, c := runningCluster(t)
	w.Lose("n4")
	if _, err := c.Start(t.Context(), fromN1, cluster.ServiceSpec{Nodes: []string{"n1"}}); err != nil {
		t.Errorf("start n1: %v", err)
	}
	c.Approve = func(context.Context, *cluster.Task) (bool, error) { return false, nil }
	if _, err := c.Start(t.Context(), fromN1, cluster.ServiceSpec{All: true}); err != nil {
		t.Errorf("a dry run: %v", err)
	}
}

// atStep is a Reporter that does something when a step begins.
type atStep struct {
	what string
	do   func()
}

func (atStep) Warn(string) {}

func (a atStep) Start(what string) func(error) {
	if what == a.what {
		a.do()
	}
	return func(error) {}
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
		c.Report = atStep{"wait until the cluster has quorum", func() { plug(comesBack) }}
		c.Approve = func(_ context.Context, task *cluster.Task) (bool, error) {
			for _, s := range task.Plan.Steps {
				s.Do.Want.Deadline = time.Millisecond
			}
			return true, nil
		}
		if _, err := c.Start(t.Context(), fromN1, cluster.ServiceSpec{All: true}); (err == nil) != comesBack || len(w.Open()) > 0 {
			t.Errorf("quorum comes back: %v; got %v, open on %v", comesBack, err, w.Open())
		}
	}
}
