package cluster_test

import (
	"context"
	"maps"
	"sync/atomic"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
)

func TestOnlyAPlanThatNeedsANodeOffWaitsInFull(t *testing.T) {
	setToken := func(t *testing.T, c *cluster.Client) error {
		_, err := c.ChangeConf(t.Context(), fromN1, clustertest.SetPath(t, "totem.token", "5000"))
		return err
	}
	for _, tt := range []struct {
		name  string
		nodes int // the last one is lost
		run   func(*testing.T, *cluster.Client) error
		waits bool
	}{
		{"a change that the node misses", 3, setToken, true},
		{"a plan that leaves the node alone", 3, func(t *testing.T, c *cluster.Client) error {
			_, err := c.Disable(t.Context(), fromN1, planner.ServiceSpec{Nodes: []string{"n1"}})
			return err
		}, false},
		{"a change beside a node that can have quorum alone", 2, setToken, true},
		{"any plan beside such a node", 2, func(t *testing.T, c *cluster.Client) error {
			_, err := c.Disable(t.Context(), fromN1, planner.ServiceSpec{Nodes: []string{"n1"}})
			return err
		}, true},
		{"expected", 3, func(t *testing.T, c *cluster.Client) error {
			_, err := c.Expected(t.Context(), fromN1, 2)
			return err
		}, true},
		{"delnode --offline", 3, func(t *testing.T, c *cluster.Client) error {
			_, err := c.Delete(t.Context(), fromN1, planner.DeleteSpec{Nodes: []string{"n3"}, Offline: true})
			return err
		}, true},
		{"destroy --offline", 3, func(t *testing.T, c *cluster.Client) error {
			_, err := c.Destroy(t.Context(), fromN1, planner.DestroySpec{Name: "prod", Offline: true})
			return err
		}, true},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			w := clustertest.Running(t, tt.nodes, tt.nodes, nil)
			w.Trouble = nil
			lost := w.Machines()[tt.nodes-1].Name()
			w.Lose(lost)

			var dials atomic.Int32
			hasWaited := false
			approve := func(context.Context, *cluster.Task) (bool, error) {
				hasWaited = dials.Load() > 1
				return true, nil
			}
			err := tt.run(t, &cluster.Client{Connector: hurriedAtFirst(w, lost, &dials), Approve: approve})
			if err != nil || hasWaited != tt.waits {
				t.Errorf("got %v, and the full wait is %t", err, hasWaited)
			}
		})
	}
}

// hurriedAtFirst returns a Connector whose first dial of a node gives up early.
func hurriedAtFirst(w *clustertest.World, name string, dials *atomic.Int32) *connect.Connector {
	return &connect.Connector{Connect: func(ctx context.Context, n node.PlanNode) (node.Node, error) {
		if n.Name == name && dials.Add(1) == 1 {
			return nil, &problem.NodeError{Node: name, Code: problem.CodeUnreachable, Err: ssh.ErrHurried}
		}
		return w.Admin.Connect(ctx, n)
	}}
}

func TestANodeThatIsOnlySlowIsPlannedFor(t *testing.T) {
	withSlowN3 := func(t *testing.T) (*clustertest.World, *cluster.Client) {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.Machine("n3").Stop("corosync")
		w.Settle()
		return w, &cluster.Client{Connector: hurriedAtFirst(w, "n3", new(atomic.Int32))}
	}

	clustertest.InBubble(t, "it gets the change", func(t *testing.T) {
		w, c := withSlowN3(t)
		_, err := c.ChangeConf(t.Context(), fromN1, clustertest.SetPath(t, "totem.token", "5000"))
		if err != nil || w.Machine("n3").File(node.ConfPath) != w.Machine("n1").File(node.ConfPath) {
			t.Errorf("got %v, or n3 has another file", err)
		}
	})
	clustertest.InBubble(t, "it is not removed as dead", func(t *testing.T) {
		w, c := withSlowN3(t)
		before := w.State()
		_, err := c.Delete(t.Context(), fromN1, planner.DeleteSpec{Nodes: []string{"n3"}, Offline: true})
		if !problem.ProblemsOf(err).HasCode(problem.CodeOnline, "n3") || !maps.Equal(before, w.State()) {
			t.Errorf("got %v, want a refusal and no change", err)
		}
	})
}

func TestASlowNodeIsNotRemovedAsOffline(t *testing.T) {
	for name, run := range map[string]func(*testing.T, *cluster.Client) (*cluster.Removal, error){
		"delnode": func(t *testing.T, c *cluster.Client) (*cluster.Removal, error) {
			return c.Delete(t.Context(), fromN1, planner.DeleteSpec{Nodes: []string{"n3"}, Offline: true})
		},
		"destroy": func(t *testing.T, c *cluster.Client) (*cluster.Removal, error) {
			return c.Destroy(t.Context(), fromN1, planner.DestroySpec{Name: "prod", Offline: true})
		},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			w.Lose("n3")
			before := w.State()
			dial := func(ctx context.Context, n node.PlanNode) (node.Node, error) {
				if n.Name == "n3" {
					return nil, &problem.NodeError{Node: "n3", Code: problem.CodeUnreachable, Err: node.MachineUpError{Err: ssh.ErrTimeout}}
				}
				return w.Admin.Connect(ctx, n)
			}

			_, err := run(t, &cluster.Client{Connector: &connect.Connector{Connect: dial}})
			if !problem.ProblemsOf(err).HasCode(problem.CodeOnline, "n3") || !maps.Equal(before, w.State()) {
				t.Errorf("got %v, want a refusal and no change", err)
			}
		})
	}
}
