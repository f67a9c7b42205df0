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
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

var fromN1 = []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}

// runningCluster returns a simulated cluster of four nodes, and a Client for it.
func runningCluster(t *testing.T) (*clustertest.World, *cluster.Client) {
	w := clustertest.Running(t, 4, 4, nil)
	return w, &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}}
}

func TestDeleteChangesTheKeyUnlessAskedNotTo(t *testing.T) {
	for _, keep := range []bool{false, true} {
		w, c := runningCluster(t)
		before := w.Machine("n1").File(node.KeyPath)
		r, err := c.Delete(t.Context(), fromN1, planner.DeleteSpec{Nodes: []string{"4"}, KeepKey: keep})
		if err != nil {
			t.Fatal(err)
		}
		isKept := w.Machine("n1").File(node.KeyPath) == before
		if isKept != keep || r.KeyChanged == keep || !slices.Equal(r.Nodes, []string{"n4"}) {
			t.Errorf("KeepKey %v: the key is kept: %v, result %+v", keep, isKept, r)
		}
	}
}

func TestChangingWrapsAPlan(t *testing.T) {
	w, c := runningCluster(t)
	var runs []bool
	c.Changing = func(change func() error) error {
		runs = append(runs, w.Machine("n4").Active("corosync"))
		err := change()
		runs = append(runs, w.Machine("n4").Active("corosync"))
		return err
	}
	_, err := c.Stop(t.Context(), fromN1, planner.ServiceSpec{Nodes: []string{"n4"}})
	if err != nil || !slices.Equal(runs, []bool{true, false}) {
		t.Errorf("corosync runs before and after: %v; %v", runs, err)
	}
}

func TestResumeAndUndoEndAnOperationOnlyIfApproved(t *testing.T) {
	for _, undo := range []bool{false, true} {
		w, c := runningCluster(t)
		plan, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		clustertest.KillAtStep(t, w, plan, "n2", plan.Steps[1].ID)
		c.Connector.Connect = w.Admin.Connect
		end := c.Resume
		if undo {
			end = c.Undo
		}
		if _, err := end(t.Context(), fromN1, "another"); err == nil {
			t.Error("an operation was taken for another one")
		}
		for _, isApproved := range []bool{false, true} {
			c.Approve = func(context.Context, *cluster.Task) (bool, error) { return isApproved, nil }
			task, err := end(t.Context(), fromN1, "")
			if err != nil || task.Done != isApproved || (len(w.Open()) == 0) != isApproved {
				t.Fatalf("undo %v, approved %v: done %v, open on %v; %v", undo, isApproved, task.Done, w.Open(), err)
			}
		}
		if isSet := strings.Contains(w.Machine("n1").File(node.ConfPath), "token: 5000"); isSet == undo {
			t.Errorf("undo %v: the token is set: %v", undo, isSet)
		}
	}
}

func TestAWatcherReportsEachChangeOnce(t *testing.T) {
	w, c := runningCluster(t)
	watcher := c.Watch(t.Context(), fromN1, 0)
	for look, hasChanged := range []bool{false, true, false} {
		if hasChanged {
			w.Machine("n4").Stop("corosync")
			w.Settle()
		}
		if _, changes, err := watcher.Next(t.Context()); err != nil || (len(changes) > 0) != hasChanged {
			t.Errorf("look %d: %q, %v", look, changes, err)
		}
	}
}

func TestNodesWithTheSameOtherFileAreOneDifference(t *testing.T) {
	w, c := runningCluster(t)
	w.WriteConf(strings.Replace(w.Machine("n1").File(node.ConfPath), "totem {", "totem {\n  join: 77", 1), "n4")
	w.WriteConf(w.Machine("n4").File(node.ConfPath), "n3")
	v, err := c.Look(t.Context(), fromN1)
	if err != nil {
		t.Fatal(err)
	}
	if diff := status.CompareConfs(v); diff.Equal || len(diff.Files) != 1 || len(diff.Files[0].Nodes) != 2 {
		t.Errorf("got %+v", diff)
	}
}

func TestAChangeThatWasOvertakenPlansAndAsksAgain(t *testing.T) {
	for timeout, wantQuestions := range map[time.Duration]int{0: 1, time.Minute: 2} {
		w, c := runningCluster(t)
		other, questions := *c, 0
		c.LockTimeout = timeout
		c.Approve = func(ctx context.Context, _ *cluster.Task) (_ bool, err error) {
			if questions++; questions == 1 {
				_, err = other.Delete(ctx, fromN1, planner.DeleteSpec{Nodes: []string{"n4"}, KeepKey: true})
			}
			return true, err
		}
		_, err := c.Stop(t.Context(), fromN1, planner.ServiceSpec{Nodes: []string{"n3"}})
		if questions != wantQuestions || w.Machine("n3").Active("corosync") != (timeout == 0) {
			t.Errorf("timeout %v: %d questions; %v", timeout, questions, err)
		}
	}
}

func TestARefusalCountsOnlyIfNobodyHasChangedTheClusterMeanwhile(t *testing.T) {
	_, c := runningCluster(t)
	other, attempts := *c, 0
	c.LockTimeout = time.Minute
	_, err := c.Change(t.Context(), fromN1, func(ctx context.Context, _ *view.View, _ map[string]node.Node) (_ *node.Plan, err error) {
		if attempts++; attempts == 1 {
			_, err = other.Delete(ctx, fromN1, planner.DeleteSpec{Nodes: []string{"n4"}, KeepKey: true})
		}
		return nil, errors.Join(err, errors.ErrUnsupported)
	})
	if attempts != 2 || !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("%d attempts: %v", attempts, err)
	}
}

// stalledNode accepts the login, but never reports its facts.
type stalledNode struct{ node.Node }

func (stalledNode) Facts(ctx context.Context, _ []string) (*node.Facts, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// clusterWithStalledNode is runningCluster, with n3 as a stalledNode.
func clusterWithStalledNode(t *testing.T) (*clustertest.World, *cluster.Client) {
	w, c := runningCluster(t)
	c.Connector.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		n, err := w.Admin.Connect(ctx, target)
		if target.Name == "n3" {
			n = stalledNode{n}
		}
		return n, err
	}
	return w, c
}

func TestNodesThatMissTheDeadlineAreNotTakenForDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := clusterWithStalledNode(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		_, err := c.Delete(ctx, fromN1, planner.DeleteSpec{Nodes: []string{"n3"}})
		if !errors.Is(err, context.DeadlineExceeded) || problem.ProblemsOf(err).Error() != "n3: the node did not respond in time" {
			t.Errorf("got %v", err)
		}
	})
}

func TestAPlanIsNotOfferedAfterTheDeadline(t *testing.T) {
	causes := map[string]error{
		"without a cause": nil,
		"with a cause":    errors.New("--timeout has expired"),
	}
	for name, cause := range causes {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, c := clusterWithStalledNode(t)
				w.Machine("n3").Stop("corosync")
				c.Approve = func(context.Context, *cluster.Task) (bool, error) {
					t.Error("the plan treats n3 as offline")
					return false, nil
				}
				ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, cause)
				defer cancel()

				_, err := c.Enable(ctx, fromN1, planner.ServiceSpec{All: true})
				if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "n3: the node did not respond in time") {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

func TestResumeDoesNotReportSuccessAfterTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, c := runningCluster(t)
		c.Connector.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
			if target.Name == "n3" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return w.Admin.Connect(ctx, target)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		if _, err := c.Resume(ctx, fromN1, ""); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, although n3 may have an open operation", err)
		}
	})
}

// interruptedAsN2Starts returns an add that was killed when corosync had started on n2. n2 has not met n1 yet.
func interruptedAsN2Starts(t *testing.T) *clustertest.World {
	t.Helper()
	w := clustertest.WithPVE(t, 1, 2)
	p, err := w.PlanAdd(t, "n2")
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").Side(1)
	w.DieAt("n2", node.Note{Phase: node.Doing, Step: "start-1"})
	if w.CarryOut(t, p) == nil {
		t.Fatal("the add was not interrupted")
	}
	w.NewAdmin()
	if err := w.Machine("n2").Start("corosync"); err != nil {
		t.Fatal(err)
	}
	return w
}

func TestResumeCanBeInterruptedWhileANodeJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := interruptedAsN2Starts(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(2500*time.Millisecond, cancel)

		c := &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}}
		if _, err := c.Resume(ctx, fromN1, ""); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		if len(w.Open()) == 0 {
			t.Error("the operation has ended")
		}
	})
}

func TestResumeGivesAStartedNodeTimeToJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := interruptedAsN2Starts(t)
		joinsAt := time.Now().Add(3 * time.Second)
		dial := func(ctx context.Context, target node.PlanNode) (node.Node, error) {
			if target.Name == "n1" && time.Now().After(joinsAt) {
				w.Machine("n2").Side(0)
			}
			return w.Admin.Connect(ctx, target)
		}
		c := &cluster.Client{Connector: &connect.Connector{Connect: dial}}
		if _, err := c.Resume(t.Context(), fromN1, ""); err != nil {
			t.Fatal(err)
		}
		if open := w.Open(); len(open) > 0 {
			t.Errorf("still open on %v", open)
		}
		if q := w.Machine("n2").Runtime().Quorum; !q.Quorate || len(q.Members) != 2 {
			t.Errorf("n2 has not joined: %+v", q)
		}
	})
}
