package cluster

import (
	"cmp"
	"context"
	"errors"

	"clusterctl/cluster/internal/access/connect"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/change/prepare"
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/risk"
)

// PrepareSpec is everything that prepare was asked for.
type PrepareSpec struct {
	Nodes []NodeSpec
	Links []LinkSpec // the networks in which a firewall has to let corosync's packets through
}

// Prepare makes machines fit to be nodes: corosync is installed, and its ports are open in
// the firewall that is active. What is there already is left as it is.
func (c *Client) Prepare(ctx context.Context, s PrepareSpec) (*Task, error) {
	return c.whenFreeByName(ctx, s.Nodes, func(t *Task) error { return c.prepareAlone(ctx, t, s) })
}

func (c *Client) prepareAlone(ctx context.Context, t *Task, s PrepareSpec) error {
	end := c.start("connect to " + problem.NamesOrCount(machine.NodeNames(s.Nodes)))
	m, err := c.lookAtMachines(ctx, s.Nodes, CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names())
	defer func() { CloseAll(m.Nodes) }()
	end(err)
	if err != nil {
		return err
	}
	t.Facts = m.Facts
	if ps := OwnNames(s.Nodes, m.Facts, m.Nodes, nil); len(ps) > 0 {
		return ps
	}
	c.noteNewNames(m.Nodes)
	bare := prepare.ForCorosync(m.Facts, m.Nodes)
	if err := c.lookAtEquipment(ctx, bare); err != nil {
		return err
	}
	p, err := bare.PlanAlone(s.Nodes, s.Links)
	if err != nil {
		return err
	}
	t.Plan = p.ShowIn(&node.Plan{})
	if isApproved, err := c.approve(ctx, t); err != nil || !isApproved || !p.IsNeeded() {
		return err
	}
	err = c.runChange(func() error { return p.Run(ctx, c.executor(), cmp.Or(t.Plan.Command, "clusterctl prepare")) })
	t.Done = err == nil
	return err
}

// AddDevice gives the cluster of the seeds a quorum device. With PrepareFirst, its programs
// are installed on the nodes and on the arbiter, and the arbiter's port is opened.
func (c *Client) AddDevice(ctx context.Context, seeds []node.PlanNode, s DeviceSpec) (*Task, error) {
	if !c.PrepareFirst {
		return c.Change(ctx, seeds, func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error) {
			return c.Connector.PlanDevice(ctx, s, v, nodes)
		})
	}
	return c.whenFree(ctx, seeds, func(t *Task, nodes map[string]node.Node) error { return c.prepareAndAddDevice(ctx, t, s, nodes) })
}

func (c *Client) prepareAndAddDevice(ctx context.Context, t *Task, s DeviceSpec, nodes map[string]node.Node) error {
	host, arbiter, err := c.Connector.inner().OpenArbiter(ctx, s.Host)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }()
	v := t.View.inner()
	bare := prepare.ForDevice(v, nodes, arbiter.Facts, host)
	if err := c.lookAtEquipment(ctx, bare); err != nil {
		return err
	}
	members := connect.LookAtMembers(ctx, v, nodes, s.Address, planner.QnetdPort(v))
	p, err := bare.PlanDevice(v, arbiter, members)
	if err != nil {
		return err
	}
	if t.Plan, err = planner.AddDevice(s, v, arbiter, members); err != nil {
		return err
	}
	if !p.IsNeeded() {
		t.Plan = p.ShowIn(t.Plan) // with its warnings
		return c.carryOut(ctx, t, nodes)
	}
	return c.carryOutPrepared(ctx, t, p, nodes, func() (err error) {
		t.Plan, err = c.Connector.PlanDevice(ctx, s, t.View, nodes)
		return err
	})
}

func (c *Client) lookAtEquipment(ctx context.Context, bare prepare.Machines) error {
	end := c.start("look at packages and firewalls")
	err := bare.Look(ctx)
	end(err)
	return err
}

// carryOutOn makes the plan by which machines become nodes, and carries it out. With
// PrepareFirst, the machines are prepared before that. The plan that is approved is then a
// forecast. It is made again when the machines are ready.
func (c *Client) carryOutOn(
	ctx context.Context, t *Task, hosts []string, nodes map[string]node.Node, makePlan func([]*node.Facts) (*node.Plan, error),
) error {
	bare := prepare.ForCorosync(t.Facts, nodes)
	if c.PrepareFirst {
		if err := bare.FollowMembers(ctx, t.View.inner(), nodes); err != nil {
			return err
		}
	}
	return c.carryOutOnBare(ctx, t, bare, hosts, nodes, makePlan)
}

// carryOutOnBare is carryOutOn for machines whose needs are known.
func (c *Client) carryOutOnBare(
	ctx context.Context, t *Task, bare prepare.Machines, hosts []string, nodes map[string]node.Node,
	makePlan func([]*node.Facts) (*node.Plan, error),
) (err error) {
	if c.PrepareFirst {
		if err := c.lookAtEquipment(ctx, bare); err != nil {
			return err
		}
		var p *prepare.Preparation
		if p, t.Plan, err = bare.PlanBefore(makePlan); err != nil {
			return err
		}
		if p.IsNeeded() {
			return c.carryOutPrepared(ctx, t, p, nodes, func() error { return c.planAgain(ctx, t, hosts, nodes, makePlan) })
		}
		t.Plan = p.ShowIn(t.Plan) // with its warnings
	} else if t.Plan, err = makePlan(t.Facts); err != nil {
		return err
	}
	if err := c.testReach(ctx, t, nodes); err != nil {
		return err
	}
	return c.carryOut(ctx, t, nodes)
}

// planAgain replaces a forecast by the plan for the machines as they are now.
func (c *Client) planAgain(
	ctx context.Context, t *Task, hosts []string, nodes map[string]node.Node, makePlan func([]*node.Facts) (*node.Plan, error),
) (err error) {
	names := make([]string, len(t.Facts))
	for i, f := range t.Facts {
		names[i] = f.Node
	}
	if t.Facts, err = AllFacts(ctx, nodes, names, hosts); err != nil {
		return err
	}
	for _, f := range t.Facts {
		f.Holder = nil // the preparation has taken the lock; the Executor refuses a machine that someone else holds
	}
	if t.Plan, err = makePlan(t.Facts); err != nil {
		return err
	}
	known := len(t.Plan.Notes)
	if err := machine.CheckPlugins(t.Plan, t.View.inner(), t.Facts).Err(); err != nil {
		return err
	}
	if err = c.testReach(ctx, t, nodes); err == nil {
		err = t.forecastArrival(ctx, nodes, risk.NewAccepted(c.Accept...)) // only now does the machine have its packages
	}
	for _, note := range t.Plan.Notes[known:] {
		c.warn(note)
	}
	return err
}

// carryOutPrepared prepares the machines if the forecast in t is approved. Then it calls planAgain, and
// carries that plan out. If the plan fails, the ports are closed again, unless someone still has to finish or undo it.
func (c *Client) carryOutPrepared(
	ctx context.Context, t *Task, p *prepare.Preparation, nodes map[string]node.Node, planAgain func() error,
) error {
	if err := t.Preflight(ctx, nodes); err != nil {
		return err
	}
	pacemaker.DropSettledWarnings(ctx, t.View.inner(), t.Plan, nodes)
	if t.View != nil { // planAgain checks whether the resources can start there
		t.Plan.Resources = pacemaker.ForecastArrival(ctx, t.View.inner(), t.Plan, t.Facts, nodes).Moves
	}
	t.Plan = p.ShowIn(t.Plan)
	if isApproved, err := c.approve(ctx, t); err != nil || !isApproved {
		return err
	}
	if p.Installs() {
		t.place.Leave()
	}
	command := t.Plan.Command
	if err := c.runChange(func() error { return p.Run(ctx, c.executor(), command+" (preparation only)") }); err != nil {
		return err
	}
	t.attempt.Prepared = p.Nodes()
	err := planAgain()
	if err != nil {
		t.attempt.IsPlanned = t.View == nil // without members, only this run has been at work
	} else {
		t.Plan.Command = command
		err = c.execute(ctx, t, nodes)
	}
	if _, isOpen := errors.AsType[*operation.UnfinishedOpError](err); err == nil || isOpen {
		return err
	}
	t.attempt.Cause = err
	return c.runChange(func() error { return p.RollBack(ctx, *c.executor(), command+" (closing its ports)", err) })
}
