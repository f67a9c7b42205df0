package cluster

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// PowerOff moves the work away from nodes, stops them, and switches them off when the call
// returns. Start ends the standby again.
//
// With s.All it stops the whole cluster. Ceph gets the flag noout until its OSDs are back. The nodes of its monitors
// go down after the others, and s.Last after all. A node that is not reached is left undone.
//
// With s.Within the machines are off after that time, which does not count the time that Approve takes. If the plan is
// refused or fails, the reasons become warnings, and the nodes stop their workloads and switch off by themselves. Nothing
// cancels that after Approve, not even the end of ctx. If another call has begun such a power-off, this one only adds
// its own time limit to it.
func (c *Client) PowerOff(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	switch {
	case s.Within < 0:
		return &Task{}, problem.Refusal(problem.CodeBadOption, "", howto.Step("Specify a duration such as 5m"),
			"invalid value %s for --within", s.Within)
	case s.All && s.NoOutage:
		return &Task{}, refuseWithAll("--no-outage")
	case s.All && s.Migrate:
		return &Task{}, refuseWithAll("--migrate")
	case s.All && s.Within > 0:
		return c.powerOffInTime(ctx, seeds, s)
	}
	return c.changeDespiteSplitBrain(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		return planPowerOff(ctx, v, nodes, s)
	})
}

func refuseWithAll(flag string) error {
	return problem.Refusal(problem.CodeBadOption, "", howto.Step("Use only one of these options"), "--all and %s are mutually exclusive", flag)
}

// planPowerOff plans a power-off that has no deadline.
func planPowerOff(ctx context.Context, v *view.View, nodes map[string]node.Node, s planner.ServiceSpec) (*node.Plan, error) {
	chosen, err := chooseForPowerOff(s, v)
	if err != nil {
		return nil, err
	}
	surveys, err := upgrade.Read(ctx, chosen, nodes, "stop")
	if err == nil && !s.All {
		err = surveys.AskGuests(ctx, v, nodes)
	}
	if err != nil {
		return nil, err
	}
	return upgrade.PowerOff(s, v, chosen, surveys)
}

var errOutOfTime = errors.New("the orderly shutdown did not finish in time to meet the --within deadline")

// powerOffInTime does not queue behind other runs, and is never refused, because the power may be about to fail.
func (c *Client) powerOffInTime(ctx context.Context, seeds []node.PlanNode, s planner.ServiceSpec) (*Task, error) {
	t := &Task{}
	start := time.Now()
	nodes, err := c.readInto(t, func() (*view.View, map[string]node.Node, error) {
		return c.Connector.ReadClusterOnce(ctx, seeds, upgrade.ConnectLimit(s.Within))
	})
	if err != nil {
		return t, err
	}
	defer connect.CloseAll(nodes)
	c.warnOfSplitBrain(t.View)

	chosen, err := chooseForPowerOff(s, t.View)
	if err != nil {
		return t, err
	}

	surveys, refusal := c.planInTime(ctx, t, nodes, s, chosen)
	if ctx.Err() != nil {
		return t, ctx.Err()
	}

	order := upgrade.NewOrder(s, t.View, chosen, surveys)
	if refusal != nil {
		t.Plan = upgrade.LastResort(t.View, chosen, surveys, order, refusal)
	}
	t.Plan.Notes = append(t.Plan.Notes, upgrade.DeadlineNotes(start, s.Within)...)
	t.Plan.AcceptAll() // the deadline is the consent: a power failure would do more harm

	asked := time.Now()
	isApproved, err := c.approve(ctx, t)
	if err != nil || !isApproved {
		return t, err
	}

	lastStep := t.Plan.Steps[len(t.Plan.Steps)-1]
	off := &powerOffTimers{
		client:  c,
		start:   start.Add(time.Since(asked)), // the time for the question does not count
		within:  s.Within,
		order:   order.Machines(),
		nodes:   maps.Clone(nodes),
		names:   lastStep.Do.Nodes,
		targets: t.Plan.Nodes,
	}
	switch {
	case off.armOrJoin(ctx):
		c.warn(problem.New(problem.CodeRunning, "", howto.None,
			"the cluster is already being powered off; that shutdown continues, and the earlier deadline applies").
			AsNote(problem.Harmless("the other call does the same job")))
		err = off.armRemaining(ctx)
	case refusal != nil:
		err = off.takeOverNow(ctx)
	default:
		err = c.tryPlannedPowerOff(ctx, t, nodes, off)
	}

	if t.Done = err == nil; t.Done {
		c.reportUndone(t.Plan.Notes)
	}
	return t, err
}

// chooseForPowerOff returns the nodes to switch off. It fails if it is unclear which are meant, or if all
// are meant and none answers.
func chooseForPowerOff(s planner.ServiceSpec, v *view.View) ([]*view.Node, error) {
	var ps problem.Problems
	chosen := planner.ChooseNodes(s, &ps, v, "stop")
	upgrade.CheckLast(&ps, s, v)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	isAnyReached := slices.ContainsFunc(chosen, func(n *view.Node) bool { return n.Facts != nil })
	if s.All && !isAnyReached {
		return nil, problem.Problems{problem.OfNode(chosen[0].Name, chosen[0].Err)}
	}
	return chosen, nil
}

// planInTime makes and checks the plan of a task. No timer runs yet, so a node that hangs must not hold that up.
// It returns the surveys of the nodes that have answered, also if the plan is refused.
func (c *Client) planInTime(
	ctx context.Context, t *Task, nodes map[string]node.Node, s planner.ServiceSpec, chosen []*view.Node,
) (upgrade.Surveys, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Within/4)
	defer cancel()

	surveys, err := upgrade.Read(ctx, chosen, nodes, "stop")
	if err == nil {
		t.Plan, err = upgrade.PowerOff(s, t.View, chosen, surveys)
	}
	if err == nil {
		err = c.checkPlan(ctx, t, nodes)
	}
	if ctx.Err() != nil {
		return surveys, errOutOfTime
	}
	return surveys, err
}

// tryPlannedPowerOff carries out the plan of a task, and hands over to the nodes if that fails.
func (c *Client) tryPlannedPowerOff(ctx context.Context, t *Task, nodes map[string]node.Node, off *powerOffTimers) error {
	handOver := sync.OnceValue(func() error { return off.handOver(ctx) })
	t.Plan.Pauses = true // a rollback would start again what is about to be switched off

	planCtx, cancel := context.WithDeadlineCause(ctx, off.deadline().TakeOver.Add(-time.Second), errOutOfTime) // timers round down
	defer cancel()
	stopWatching := context.AfterFunc(planCtx, func() { _ = handOver() }) // the executor may take a while to return

	hurried := *c
	hurried.LeftUndone = nil // the job is to switch the nodes off in time, whichever step fails
	err := hurried.executeTask(planCtx, t, nodes)
	stopWatching()
	if err == nil {
		return nil
	}

	if planCtx.Err() != nil {
		err = context.Cause(planCtx)
	}
	for _, p := range upgrade.WhyNodesTakeOver(err) {
		c.warn(p)
	}
	return handOver()
}

const reconnectLimit = 10 * time.Second

// powerOffTimers are the timers with which nodes switch themselves off.
type powerOffTimers struct {
	client  *Client
	start   time.Time
	within  time.Duration
	order   op.Order
	names   []string
	targets []node.PlanNode
	nodes   map[string]node.Node
	armed   sync.Map // has the names of the nodes on which a timer runs, and whether another call had started one there
}

func (p *powerOffTimers) deadline() upgrade.Deadline {
	d := upgrade.NewDeadline(p.start, p.within)
	d.Order = p.order
	return d
}

// armOrJoin starts the timers. It reports whether another call leads the power-off. Of
// several calls at once, that is the one which was first on the first node.
func (p *powerOffTimers) armOrJoin(ctx context.Context) (hasJoined bool) {
	p.warnOf(p.arm(ctx, p.deadline(), p.names))
	for _, name := range p.names {
		if answer, isArmed := p.armed.Load(name); isArmed {
			return answer.(bool)
		}
	}
	return false
}

// armRemaining tries again on the nodes that have no timer.
func (p *powerOffTimers) armRemaining(ctx context.Context) error {
	return p.arm(ctx, p.deadline(), lists.Filter(p.names, func(name string) bool { return !p.isArmed(name) }))
}

// arm starts a timer on nodes. It fails for those that are left without any, and warns of those that keep an earlier one.
func (p *powerOffTimers) arm(ctx context.Context, d upgrade.Deadline, names []string) error {
	return node.Each(names, func(name string) error {
		hasJoined, err := d.Arm(context.WithoutCancel(ctx), p.nodes[name])
		if err = node.WrapError(name, err); err == nil {
			p.armed.Store(name, hasJoined)
		} else if p.isArmed(name) {
			p.warnOf(err)
			return nil
		}
		return err
	})
}

func (p *powerOffTimers) isArmed(name string) bool {
	_, isArmed := p.armed.Load(name)
	return isArmed
}

func (p *powerOffTimers) warnOf(err error) {
	for _, note := range asNotes(err, problem.Harmless("a node that ends up without any timer fails the command")) {
		p.client.warn(note)
	}
}

// handOver makes the nodes take over now. It connects again first, because a broken connection may be why the plan failed.
//
// If a node that has a timer is not reached, all keep the time of that timer. Otherwise the others would power off
// before it, and its watchdog would reset it for the lack of quorum.
func (p *powerOffTimers) handOver(ctx context.Context) error {
	connectCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reconnectLimit)
	defer cancel()
	reached, err := p.client.Connector.All(connectCtx, p.targets)
	defer connect.CloseAll(reached)
	maps.Copy(p.nodes, reached) // for the others, the old connection may still work

	isArmedButLost := func(name string) bool { return reached[name] == nil && p.isArmed(name) }
	if slices.ContainsFunc(p.names, isArmedButLost) {
		p.warnOf(err)
		p.client.warn(problem.New(problem.CodeUnreachable, "", howto.None,
			"could not reconnect to all nodes; each node will begin shutting itself down in %s, as originally scheduled",
			max(0, time.Until(p.deadline().TakeOver)).Round(time.Second)).
			AsNote(problem.Harmless("the timers on the nodes keep the deadline")))
		return p.armRemaining(ctx)
	}
	return p.takeOverNow(ctx)
}

// takeOverNow starts a timer on each node that makes it take over at once.
func (p *powerOffTimers) takeOverNow(ctx context.Context) error {
	d := p.deadline()
	d.TakeOver = time.Now()
	return p.arm(ctx, d, p.names)
}
