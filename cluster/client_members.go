package cluster

import (
	"context"
	"errors"

	"clusterctl/cluster/internal/access/local"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// Removal is the result of Delete, Separate and Destroy.
type Removal struct {
	*Task
	Nodes      []string // the names of the nodes in the nodelist
	KeyChanged bool     // the remaining nodes have a new authkey
	// Warnings say why the key is still the old one, if a step after the removal failed and was undone.
	Warnings problem.Problems
	// LeftToDo lists what only the admin can do after Separate or Destroy.
	LeftToDo []string
}

// Delete removes nodes from a running cluster. The remaining nodes then get a new authkey,
// unless s.KeepKey is set. It is no error if only the change of the key fails: the nodes stay
// out, and the result has Warnings.
func (c *Client) Delete(ctx context.Context, seeds []node.PlanNode, s DeleteSpec) (*Removal, error) {
	return c.remove(ctx, seeds, s.Nodes, func(v *view.View) (_ *node.Plan, err error) {
		if s.KeepKey {
			s.NewKey = nil
		} else if s.NewKey, err = local.KeyOrNew(s.NewKey); err != nil {
			return nil, err
		}
		return planner.Delete(s, v)
	})
}

// Separate removes a node as Delete does, and sets aside what it remembers of the cluster.
func (c *Client) Separate(ctx context.Context, seeds []node.PlanNode, name string) (*Removal, error) {
	return c.SeparateWith(ctx, seeds, SeparateSpec{Node: name})
}

// SeparateSpec is what separate was asked for.
type SeparateSpec = planner.SeparateSpec

// SeparateWith is Separate with options.
func (c *Client) SeparateWith(ctx context.Context, seeds []node.PlanNode, s SeparateSpec) (*Removal, error) {
	r, err := c.remove(ctx, seeds, []string{s.Node}, func(v *view.View) (*node.Plan, error) {
		key, err := NewKey(node.KeySize)
		if err != nil {
			return nil, err
		}
		return planner.Separate(s, key, v)
	})
	if r.Done || r.Committed {
		r.LeftToDo = planner.LeftToDoBy(r.Nodes[0], r.View.inner(), s.Purge && r.Done, c.complete)
	}
	return r, err
}

// remove carries out a plan by which nodes leave.
func (c *Client) remove(ctx context.Context, seeds []node.PlanNode, names []string, makePlan viewPlanner) (*Removal, error) {
	t, err := c.Change(ctx, seeds, func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error) {
		c.includeParked(ctx, v.inner(), names, nodes)
		return makePlan(v.inner())
	})
	r := &Removal{Task: t, KeyChanged: t.Done && t.Plan.Rekeys()}
	if t.Plan != nil {
		r.Nodes = t.View.Named(names)
	}
	if r.Warnings = failedKeyChange(ctx, t.Plan, err); r.Warnings != nil {
		return r, nil
	}
	return r, err
}

// failedKeyChange returns err as warnings if it says that nodes have left, and that the steps
// after that, up to the change of the key, were undone. It returns nil for any other failure, and for an interrupt.
func failedKeyChange(ctx context.Context, p *node.Plan, err error) problem.Problems {
	undone, isUndone := errors.AsType[*operation.UndoneError](err)
	isInterrupted := errors.Is(ctx.Err(), context.Canceled) && errors.Is(err, context.Cause(ctx))
	if !isUndone || undone.Stood == "" || !p.Rekeys() || isInterrupted {
		return nil
	}
	ps := asWarnings(undone.Cause)
	ps.Warn(problem.CodeKeyOwed, "", "when the cause is fixed: "+problem.ToolCommand("key", "rotate"),
		"%s, but the key is still the old one: a later step failed and was undone", undone.Stood)
	return ps
}

// Expected tells the partition of the seeds how many votes to expect.
func (c *Client) Expected(ctx context.Context, seeds []node.PlanNode, votes int) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Expected(votes, v) })
}

// Start starts corosync on nodes, and waits until they are members. With s.All it is an error if a node is left out or
// the cluster has no quorum; what has started keeps running. A parked node returns only if it is named.
func (c *Client) Start(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.whenFree(ctx, seeds, func(t *Task, nodes map[string]node.Node) (err error) {
		if parked := parkedToStart(t.View.inner(), s); len(parked) > 0 {
			return c.unpark(ctx, t, s, parked, nodes)
		}
		if t.Plan, err = planner.Start(s, t.View.inner()); err != nil {
			return err
		}
		if err := c.checkPlan(ctx, t, nodes); err != nil {
			return err
		}
		if isApproved, err := c.approve(ctx, t); err != nil || !isApproved {
			return err
		}
		if err := c.execute(ctx, t, nodes); err != nil || !s.All {
			return err
		}
		if err = planner.NotStarted(t.View.inner()).Err(); err != nil {
			t.Done, t.Committed = false, t.Done
		}
		return err
	})
}

// Stop stops corosync on nodes. Unless s.All is set, the others must keep quorum.
func (c *Client) Stop(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Stop(s, v) })
}

// Restart restarts corosync on one node after the other.
func (c *Client) Restart(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Restart(s, v) })
}

// Enable makes corosync start at boot.
func (c *Client) Enable(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Enable(s, v, true) })
}

// Disable keeps corosync from starting at boot.
func (c *Client) Disable(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Enable(s, v, false) })
}

// RemoveDevice removes the quorum device. With hostGone its host is dead for good, and the
// cluster need not have quorum.
func (c *Client) RemoveDevice(ctx context.Context, seeds []node.PlanNode, hostGone bool) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.RemoveDevice(hostGone, v) })
}
