package cluster

import (
	"context"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/howto"
)

// Expected tells the partition of the seeds how many votes to expect.
func (c *Client) Expected(ctx context.Context, seeds []node.PlanNode, votes int) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) {
		p, err := planner.Expected(votes, v)
		if err == nil { // the command exists to go on without the nodes that do not answer
			p.Accepted = declaredOff(view.NamesOf(v.NodesIn(view.Unreachable)))
		}
		return p, err
	})
}

// Start starts corosync on nodes, and waits until they are members. With s.All, the nodes that cannot be started are left
// undone. A parked node returns only if it is named.
func (c *Client) Start(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	return c.withLateRollback(ctx, seeds, func() (*Task, error) { return c.startNodes(ctx, seeds, s) })
}

func (c *Client) startNodes(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	return c.queued(ctx, queueSpec{seeds: seeds}, func(t *Task, nodes map[string]node.Node) (err error) {
		if parked := parkedToStart(t.View, s); len(parked) > 0 {
			return c.unpark(ctx, t, s, parked, nodes)
		}

		if t.Plan, err = planner.StartConnected(ctx, s, t.View, nodes); err != nil {
			return err
		}
		return c.checkAndExecute(ctx, t, nodes)
	})
}

// Stop stops corosync on nodes. Unless s.All is set, the others must keep quorum.
func (c *Client) Stop(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	return c.changeDespiteSplitBrain(ctx, seeds, byView(func(v *view.View) (*node.Plan, error) { return planner.Stop(s, v) }))
}

// Restart restarts corosync on one node after the other.
func (c *Client) Restart(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Restart(s, v) })
}

// Enable makes corosync start at boot.
func (c *Client) Enable(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	return c.changeDespiteSplitBrain(ctx, seeds, byView(func(v *view.View) (*node.Plan, error) { return planner.Enable(s, v, true) }))
}

// Disable keeps corosync from starting at boot.
func (c *Client) Disable(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	return c.changeDespiteSplitBrain(ctx, seeds, byView(func(v *view.View) (*node.Plan, error) { return planner.Enable(s, v, false) }))
}

// RemoveDevice removes the quorum device. With hostGone its host is dead for good, and the
// cluster need not have quorum.
func (c *Client) RemoveDevice(ctx context.Context, seeds []node.PlanNode, hostGone bool) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.RemoveDevice(hostGone, v) })
}

// Drain moves resources and guests away from nodes, until Undrain. The nodes stay members. Guests that cannot move are shut down.
//
// With s.Offline, it recovers the guests of failed Proxmox VE nodes instead. It refuses if such a node responds, but only the caller
// can make sure that the node is powered off.
func (c *Client) Drain(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	if s.Offline {
		return c.drainOffline(ctx, seeds, s)
	}
	return c.Change(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		guests, err := guest.ReadInventory(ctx, v, nodes)
		if err != nil {
			return nil, err
		}
		return planner.Drain(s, v, guests)
	})
}

func (c *Client) drainOffline(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	dial := func(ctx context.Context, target node.PlanNode) error {
		n, err := c.Connector.Node(ctx, target)
		if err == nil {
			n.HangUp()
		}
		return err
	}

	return c.queued(ctx, queueSpec{seeds: seeds}, func(t *Task, nodes map[string]node.Node) error {
		lost, err := planner.ReadLostNodes(ctx, s, t.View, nodes, dial)
		if err != nil {
			return err
		}
		if t.Plan, err = planner.DrainOffline(s, t.View, lost); err != nil {
			return err
		}

		err = c.checkAndExecute(ctx, t, nodes)
		if t.Done {
			c.confirmRecoveries(ctx, t, nodes)
		}
		return err
	})
}

// confirmRecoveries replaces the forecast in the plan with what has become of the guests.
func (c *Client) confirmRecoveries(ctx context.Context, t *Task, nodes map[string]node.Node) {
	member := t.View.PVEMember().Node
	f, err := nodes[member].Facts(ctx, nil)
	if err != nil || f.PVE == nil || f.PVE.Homes == nil {
		c.warn(problem.New(problem.CodeNotKnown, member, howto.Step("Check the cluster", howto.Tool("doctor")),
			"cannot read /etc/pve to confirm that the guests have moved").
			AsNote(problem.Harmless("the steps that move and start the guests have succeeded")))
		return
	}

	planned := t.Plan.Recoveries
	t.Plan.Recoveries = guest.ConfirmRecoveries(planned, f.PVE)
	for i, g := range t.Plan.Recoveries {
		if g.Way != planned[i].Way {
			t.Plan.Notes.AddUndone(problem.CodeGuests, g.From, howto.None, "%s was not recovered: %s", g.ID, g.Reason)
		}
	}
}

// Undrain ends the standby or the maintenance mode of nodes, whoever has begun it, and brings their guests back.
func (c *Client) Undrain(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Undrain(s, v) })
}
