package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/upgrade"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// PowerOff moves the work away from nodes, stops them, and switches them off when the call
// returns. Start ends the standby again.
//
// With s.All it stops the whole cluster. If that is refused or fails, the reasons become warnings, and the nodes
// stop their workloads and switch off by themselves. With s.Within they are off after that time, which does not
// count the time that Approve takes. Nothing cancels that after Approve, not even the end of ctx.
func (c *Client) PowerOff(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	var ps problem.Problems
	switch {
	case s.Within < 0:
		ps.Add(problem.CodeBadOption, "", "give a time such as 5m, or 0 for no limit", "--within cannot be %s", s.Within)
	case s.All && s.NoOutage:
		ps.Add(problem.CodeBadOption, "", "give one or the other", "--all and --no-outage exclude each other")
	case s.All:
		return c.powerOffAll(ctx, seeds, s)
	case s.Within > 0:
		ps.Add(problem.CodeBadOption, "", "", "--within needs --all")
	default:
		return c.Change(ctx, seeds, func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error) {
			return planPowerOff(ctx, v.inner(), nodes, s)
		})
	}
	return &Task{}, ps
}

func planPowerOff(ctx context.Context, v *view.View, nodes map[string]node.Node, s ServiceSpec) (*node.Plan, error) {
	chosen, surveys, err := surveyForStop(ctx, v, nodes, s, "stop")
	if err != nil {
		return nil, err
	}
	return upgrade.PowerOff(s, v, chosen, surveys)
}

var errOutOfTime = errors.New("the planned shutdown has used up its share of --within")

func (c *Client) powerOffAll(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	t, start := &Task{}, time.Now()
	nodes, err := c.lookAtCluster(ctx, t, seeds)
	if err != nil {
		return t, err
	}
	defer CloseAll(nodes)
	var ps problem.Problems
	chosen := planner.ChooseNodes(s, &ps, t.View.inner(), "stop")
	if err := ps.Err(); err != nil { // it is not clear which machines are meant
		return t, err
	}
	if !slices.ContainsFunc(chosen, func(n *view.Node) bool { return n.Facts != nil }) {
		return t, problem.Problems{view.NodeProblem(chosen[0].Name, chosen[0].Err)}
	}
	refusal := t.planInTime(ctx, nodes, s)
	if ctx.Err() != nil {
		return t, ctx.Err()
	}
	if refusal != nil {
		t.Plan = upgrade.LastResort(t.View.inner(), chosen, refusal)
	}
	asked := time.Now()
	if isApproved, err := c.approve(ctx, t); err != nil || !isApproved {
		return t, err
	}
	off := &powerOffTimers{
		start: start.Add(time.Since(asked)), within: s.Within, nodes: nodes,
		names: t.Plan.Steps[len(t.Plan.Steps)-1].Do.Nodes,
	}
	if refusal != nil {
		err = off.handOver(ctx)
	} else {
		err = c.tryPlannedPowerOff(ctx, t, off)
	}
	t.Done = err == nil
	return t, err
}

// planInTime makes and checks the plan of a task. No timer runs yet, so a node that hangs must not hold that up.
func (t *Task) planInTime(ctx context.Context, nodes map[string]node.Node, s ServiceSpec) (err error) {
	if s.Within > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.Within/4)
		defer cancel()
	}
	if t.Plan, err = planPowerOff(ctx, t.View.inner(), nodes, s); err == nil {
		err = t.checkPlan(ctx, nodes)
	}
	if ctx.Err() != nil {
		return errOutOfTime
	}
	return err
}

// tryPlannedPowerOff carries out the plan of a task, and hands over to the nodes if that fails.
func (c *Client) tryPlannedPowerOff(ctx context.Context, t *Task, off *powerOffTimers) error {
	handOver := sync.OnceValue(func() error { return off.handOver(ctx) })
	planCtx, stopWatching := ctx, func() bool { return true }
	if off.within > 0 {
		deadline := upgrade.NewDeadline(off.start, off.within)
		for _, p := range asWarnings(off.arm(ctx, deadline)) {
			c.warn(p)
		}
		t.Plan.Pauses = true // a rollback would start again what is about to be switched off
		var cancel context.CancelFunc
		planCtx, cancel = context.WithDeadlineCause(ctx, deadline.TakeOver.Add(-time.Second), errOutOfTime) // timers round down
		defer cancel()
		stopWatching = context.AfterFunc(planCtx, func() { _ = handOver() }) // the executor may take a while to return
	}
	err := c.execute(planCtx, t, off.nodes)
	stopWatching()
	if err == nil || off.within == 0 && ctx.Err() != nil {
		return err
	}
	if planCtx.Err() != nil {
		err = context.Cause(planCtx)
	}
	for _, p := range upgrade.WhyNodesTakeOver(err) {
		c.warn(p)
	}
	return handOver()
}

// powerOffTimers are the timers with which nodes switch themselves off.
type powerOffTimers struct {
	start  time.Time
	within time.Duration
	names  []string
	nodes  map[string]node.Node
	armed  sync.Map // has the names of the nodes on which a timer runs
}

// arm starts a timer on each node. It fails for the nodes that are left without any.
func (p *powerOffTimers) arm(ctx context.Context, d upgrade.Deadline) error {
	return node.Each(p.names, func(name string) error {
		err := d.Arm(context.WithoutCancel(ctx), p.nodes[name])
		if err == nil {
			p.armed.Store(name, true)
		}
		if _, isArmed := p.armed.Load(name); isArmed {
			return nil
		}
		return node.WrapError(name, err)
	})
}

// handOver makes the nodes take over now.
func (p *powerOffTimers) handOver(ctx context.Context) error {
	d := upgrade.NewDeadline(p.start, p.within)
	d.TakeOver = time.Now()
	return p.arm(ctx, d)
}
