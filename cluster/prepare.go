package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/preflight"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/prepare"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/workload/pacemaker"
)

// PrepareSpec is everything that prepare was asked for.
type PrepareSpec struct {
	Nodes []machine.NodeSpec
	Links []machine.LinkSpec // the networks in which a firewall has to let corosync's packets through
}

// Prepare makes machines fit to be nodes: corosync is installed, and its ports are open in
// the firewall that is active. What is there already is left as it is.
func (c *Client) Prepare(ctx context.Context, s PrepareSpec) (*Task, error) {
	c.Connector.NameLocalMachine(s.Nodes)
	typed := slices.Clone(s.Nodes)
	q := queueSpec{seeds: machine.Targets(typed), place: c.newPlace(c.readEachMachine), mode: waitOnly}
	return c.queued(ctx, q, func(t *Task, _ map[string]node.Node) error {
		copy(s.Nodes, typed) // an earlier attempt may have renamed them
		return c.prepareAlone(ctx, t, s)
	})
}

func (c *Client) prepareAlone(ctx context.Context, t *Task, s PrepareSpec) error {
	hosts := planner.CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names()
	nodes, err := c.connectToMachines(ctx, t, s.Nodes, hosts)
	defer connect.CloseAll(nodes)
	if err != nil {
		return err
	}
	if err := c.useOwnNames(t, s.Nodes, nodes); err != nil {
		return err
	}

	machines := prepare.ForCorosync(t.Facts, nodes)
	if err := c.readEquipment(ctx, machines); err != nil {
		return err
	}
	p, err := machines.PlanAlone(s.Nodes, s.Links)
	if err != nil {
		return err
	}
	t.Plan = p.ShowIn(&node.Plan{})

	isApproved, err := c.approve(ctx, t)
	if err != nil {
		return err
	}
	if !isApproved || !p.IsNeeded() {
		return nil
	}

	err = c.runChange(func() error { return p.Run(ctx, c.executor(), cmp.Or(t.Plan.Command, "clusterctl prepare")) })
	t.Done = err == nil
	return err
}

// AddDevice gives the cluster of the seeds a quorum device. With PrepareFirst, its programs
// are installed on the nodes and on the arbiter, and the arbiter's port is opened.
func (c *Client) AddDevice(ctx context.Context, seeds []node.PlanNode, s planner.DeviceSpec) (*Task, error) {
	if !c.PrepareFirst {
		return c.Change(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
			return c.planDevice(ctx, s, v, nodes)
		})
	}
	return c.queued(ctx, queueSpec{seeds: seeds}, func(t *Task, nodes map[string]node.Node) error {
		return c.prepareAndAddDevice(ctx, t, s, nodes)
	})
}

func (c *Client) prepareAndAddDevice(ctx context.Context, t *Task, s planner.DeviceSpec, nodes map[string]node.Node) error {
	host, arbiter, err := c.Connector.OpenArbiter(ctx, s.Host)
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }()

	v := t.View
	machines := prepare.ForDevice(v, nodes, arbiter.Facts, host)
	if err := c.readEquipment(ctx, machines); err != nil {
		return err
	}

	members := connect.ReadDeviceMembers(ctx, v, nodes, s.Address, planner.QnetdPort(v))
	p, err := machines.PlanDevice(v, arbiter, members)
	if err != nil {
		return err
	}
	if t.Plan, err = planner.AddDevice(s, v, arbiter, members); err != nil {
		return err
	}

	r := &taskRun{client: c, task: t, nodes: nodes}
	r.usePreparation(p, func(ctx context.Context) (err error) {
		t.Plan, err = c.planDevice(ctx, s, t.View, nodes)
		return err
	})
	return runPhases(ctx, r.check, r.approve, r.execute)
}

// readEquipment reads which packages and firewalls the machines have.
func (c *Client) readEquipment(ctx context.Context, machines prepare.Machines) error {
	end := c.start("check packages and firewalls")
	err := machines.Read(ctx)
	end(err)
	return err
}

// planWithPreparation plans the preparation of the machines, and forecasts the plan that follows it.
func (r *taskRun) planWithPreparation(
	ctx context.Context, machines prepare.Machines, hosts []string, makePlan nodePlanner,
) error {
	if err := r.client.readEquipment(ctx, machines); err != nil {
		return err
	}

	p, forecast, err := machines.PlanBefore(makePlan)
	r.task.Plan = forecast
	if err != nil {
		return err
	}

	r.usePreparation(p, func(ctx context.Context) error { return r.replanNewNodes(ctx, hosts, makePlan) })
	return nil
}

// usePreparation makes the later phases run p, and then replan. If p has nothing to do, only its warnings are kept.
func (r *taskRun) usePreparation(p *prepare.Preparation, replan phase) {
	if !p.IsNeeded() {
		r.task.Plan = p.ShowIn(r.task.Plan)
		return
	}
	r.preparation = p
	r.replan = replan
}

// checkForecast runs the checks that work before the machines are prepared, and adds the preparation to the plan
// that is shown.
func (r *taskRun) checkForecast(ctx context.Context) error {
	t := r.task
	if err := t.Preflight(ctx, r.nodes); err != nil {
		return err
	}

	pacemaker.DropSettledWarnings(ctx, t.View, t.Plan, r.nodes)
	if t.View != nil { // replan checks whether the resources can start there
		t.Plan.Resources = pacemaker.ForecastArrival(ctx, t.View, t.Plan, t.Facts, r.nodes).Moves
	}

	t.Plan = r.preparation.ShowIn(t.Plan)
	return nil
}

// prepareAndExecute prepares the machines, and then makes and runs the real plan. If that fails, it closes the ports
// again, unless the operation is still open for op resume or op undo.
func (r *taskRun) prepareAndExecute(ctx context.Context) error {
	c, t, p := r.client, r.task, r.preparation
	if p.Installs() { // that takes long, so the next run goes ahead
		t.place.Leave()
	}

	command := t.Plan.Command
	err := c.runChange(func() error { return p.Run(ctx, c.executor(), command+" (preparation only)") })
	if err != nil {
		return err
	}
	t.attempt.Prepared = p.Nodes()

	err = r.replanAndExecute(ctx, command)
	_, isOpen := errors.AsType[*operation.UnfinishedOpError](err)
	if err == nil || isOpen {
		return err
	}

	t.attempt.Cause = err
	return c.runChange(func() error { return p.RollBack(ctx, *c.executor(), command+" (closing the firewall ports)", err) })
}

func (r *taskRun) replanAndExecute(ctx context.Context, command string) error {
	t := r.task
	accepted := slices.Concat(r.client.Accept, t.Plan.Accepted)
	if err := r.replan(ctx); err != nil {
		t.attempt.IsPlanned = t.View == nil // without a cluster, no other run can have caused the error
		return err
	}

	t.Plan.Command = command
	t.Plan.Notes = slices.Concat(r.preparation.Undone(), t.Plan.Notes)
	t.Plan.Accept(accepted...)
	if err := r.client.checkConsent(t.Plan); err != nil {
		return err
	}
	return r.client.executeTask(ctx, t, r.nodes)
}

// replanNewNodes replaces the forecast by the plan for the machines as they are now.
func (r *taskRun) replanNewNodes(ctx context.Context, hosts []string, makePlan nodePlanner) (err error) {
	c, t := r.client, r.task
	if t.Facts, err = connect.AllFacts(ctx, r.nodes, node.NamesOf(t.Facts), hosts); err != nil {
		return err
	}
	for _, f := range t.Facts {
		f.Holder = nil // the preparation has taken the lock; the Executor refuses a machine that someone else holds
	}

	if t.Plan, err = makePlan(t.Facts); err != nil {
		return err
	}
	notesShown := len(t.Plan.Notes)
	if err := preflight.CheckPlugins(t.Plan, t.View, t.Facts).Err(); err != nil {
		return err
	}

	err = c.testReach(ctx, t, r.nodes)
	if err == nil { // only now do the machines have their packages
		t.forecastArrival(ctx, r.nodes)
	}
	for _, note := range t.Plan.Notes[notesShown:] {
		c.warn(note)
	}
	return err
}
