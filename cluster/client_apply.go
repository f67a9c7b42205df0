package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/queue"
	"clusterctl/cluster/change/apply"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// ApplySpec is what apply was asked for.
type ApplySpec struct {
	File      *desired.File
	CheckOnly bool // only compare: make no plans
	desired.Options

	// Review is called with all plans, if there are any, before the first one runs. If it returns false or an error,
	// none of them runs. It is called again if they are made anew: see Client.LockTimeout. It may be nil.
	Review func(ctx context.Context, a *Application) (bool, error)
}

// Application is the result of Apply. After an error, it has what was known until then.
type Application struct {
	Differences []desired.Difference
	Plans       []*AppliedPlan // in the order in which they run
	Diff        string         // of corosync.conf, from before the first plan to after the last
	Warnings    problem.Problems
}

// AppliedPlan is one plan of an Application. Until it runs, its Task is a forecast.
type AppliedPlan struct {
	*Task
	desired.Step

	forecast *apply.Plan
}

// Apply makes a cluster what a file says, by the ordinary plans. It creates a cluster that does
// not exist. Without seeds, the nodes of the file are the seeds.
//
// All plans are first made from forecasts, for s.Review. Each is made again when its turn has
// come, and passed to Approve unless it goes beyond its forecast. If a plan fails, the earlier
// ones stay. The error's CommitPoint names them (see operation.CommitPointOf), and another Apply continues.
func (c *Client) Apply(ctx context.Context, seeds []node.PlanNode, s ApplySpec) (*Application, error) {
	q := queueSpec{place: c.newPlace(c.readClusterOrMachines), mode: waitInAttempt}
	once := *c
	once.LockTimeout = 0 // a single plan does not wait: the others would be out of date then
	run := &applyRun{client: &once, spec: s, seeds: seeds, result: &Application{}}

	_, err := c.queued(ctx, q, func(t *Task, _ map[string]node.Node) error { return run.try(ctx, t) })
	if err != nil {
		err = run.result.stoppedAt(run.done, err)
	} else if !s.CheckOnly && run.done == len(run.result.Plans) {
		c.reportUndone(run.result.Warnings)
	}
	return run.result, err
}

// applyRun is what the attempts of one Apply share.
type applyRun struct {
	client *Client
	spec   ApplySpec
	seeds  []node.PlanNode
	result *Application
	done   int // how many plans of the result were carried out
}

// try makes the plans that are still needed, and carries them out. t records how far the last plan has come.
func (r *applyRun) try(ctx context.Context, t *Task) error {
	if err := r.awaitOthers(ctx, t.place); err != nil {
		return err
	}

	forecast, err := r.client.forecastApply(ctx, r.seeds, r.spec)
	a := newApplication(forecast)
	if r.done == 0 {
		r.result = a
	} else if err == nil { // keep the plans that earlier attempts have finished
		r.result.Plans = slices.Concat(r.result.Plans[:r.done], a.Plans)
		r.result.Warnings = a.Warnings
	}
	if err != nil || len(a.Plans) == 0 {
		return err
	}

	var plans []*node.Plan
	for _, p := range a.Plans {
		p.Plan.Accept(r.client.Accept...)
		plans = append(plans, p.Plan)
	}

	t.attempt.IsPlanned = true
	if r.spec.Review != nil {
		isApproved, err := r.spec.Review(ctx, a)
		if err != nil || !isApproved {
			return err
		}
	}
	if err := r.client.checkConsent(plans...); err != nil { // before the first plan has changed anything
		return err
	}
	return r.runPlans(ctx, t, a.Plans, forecast.File)
}

// runPlans runs the plans in order, until one fails or is declined.
func (r *applyRun) runPlans(ctx context.Context, t *Task, plans []*AppliedPlan, file *desired.File) (err error) {
	for i, p := range plans {
		if i > 0 {
			r.seeds = p.forecast.Seeds // the previous plan may have removed a seed
			t.place.Refresh(ctx, r.seeds)
		}

		t.attempt, err = r.client.runApplied(ctx, p, file)
		if err != nil {
			t.Committed = p.Committed
			return apply.ExplainFlags(err, p.Step)
		}

		wasDeclined := !p.Done && !p.Committed
		if wasDeclined {
			break
		}
		r.done++
	}
	return nil
}

func (r *applyRun) awaitOthers(ctx context.Context, place *queue.Place) error {
	switch {
	case r.spec.CheckOnly:
		return nil
	case len(r.seeds) > 0:
		return place.AwaitOthers(ctx, r.seeds)
	}
	return place.AwaitOthers(ctx, machine.Targets(desired.Specs(r.spec.File.Nodes)))
}

// readClusterOrMachines reads the cluster of the targets, or each machine if there is none yet.
// Another run may be creating it.
func (c *Client) readClusterOrMachines(ctx context.Context, targets []node.PlanNode) (*view.View, map[string]node.Node, error) {
	v, nodes, err := c.Connector.ReadCluster(ctx, targets)
	if !hasCode(err, problem.CodeNoCluster) {
		return v, nodes, err
	}
	connect.CloseAll(nodes)
	return c.readEachMachine(ctx, targets)
}

func (c *Client) forecastApply(ctx context.Context, seeds []node.PlanNode, s ApplySpec) (*apply.Result, error) {
	return apply.Forecast(ctx, seeds, apply.Request{
		File: s.File, Accept: c.Accept, Options: s.Options,
		CheckOnly: s.CheckOnly, PrepareFirst: c.PrepareFirst,
		Connector: c.Connector, Reading: c.reporter().Reading, Reached: c.noteReached,
	})
}

func newApplication(r *apply.Result) *Application {
	a := &Application{Differences: r.Differences, Diff: r.Diff, Warnings: r.Warnings}
	for _, p := range r.Plans {
		task := &Task{Plan: p.Plan, View: p.View, Facts: p.Facts}
		a.Plans = append(a.Plans, &AppliedPlan{Task: task, Step: p.Step, forecast: p})
	}
	return a
}

// runApplied makes a plan again for the real cluster, and carries it out if it is still what was approved.
// The cluster may have changed, because the nodes are not locked between one plan and the next.
func (c *Client) runApplied(ctx context.Context, p *AppliedPlan, file *desired.File) (queue.Attempt, error) {
	if ctx.Err() != nil {
		return queue.Attempt{}, context.Cause(ctx)
	}

	checked := *c
	checked.Accept = slices.Concat(c.Accept, p.Plan.Accepted)
	checked.Approve = func(ctx context.Context, t *Task) (bool, error) {
		deviation := p.forecast.Outline.Deviation(desired.OutlineOf(t.Plan, t.View))
		if deviation != "" {
			t.attempt.IsPlanned = false // nobody was asked
			return false, problem.Refusal(problem.CodeChanged, "", howto.Step("Run apply again to review the updated plans"),
				"the plan to %s has changed since it was shown: %s", p.What, deviation)
		}

		bothHaveDevice := file.Device != nil && t.View.HasDevice()
		if bothHaveDevice && t.Plan.Arbiter.Name == file.Device.Spec().Address {
			t.Plan.Arbiter = file.Device.Spec().Host // the file says how to log in there
		}
		return c.approve(ctx, t)
	}

	t, err := checked.callFor(ctx, p.forecast)
	if t.Plan != nil {
		p.Task = t
	}
	return t.attempt, err
}

// callFor makes the call that the command of a plan would make.
func (c *Client) callFor(ctx context.Context, p *apply.Plan) (*Task, error) {
	switch s := p.Step; s.Kind {
	case desired.Create:
		return c.Create(ctx, p.Create)
	case desired.AddNodes:
		return c.Add(ctx, p.Seeds, p.Add, false)
	case desired.RemoveNodes:
		r, err := c.Delete(ctx, p.Seeds, s.Delete)
		for _, w := range r.Warnings {
			c.warn(w)
		}
		return r.Task, err
	case desired.AddLink:
		return c.AddLink(ctx, p.Seeds, s.Link)
	case desired.SetLink:
		return c.SetLink(ctx, p.Seeds, s.Link)
	case desired.RemoveLink:
		return c.RemoveLink(ctx, p.Seeds, s.Link)
	case desired.AddDevice:
		return c.AddDevice(ctx, p.Seeds, s.Device)
	case desired.RemoveDevice:
		return c.RemoveDevice(ctx, p.Seeds, false)
	}
	return c.ChangeConf(ctx, p.Seeds, p.Step.Conf)
}

// stoppedAt returns the error with which plan i has failed. It says which plans stay.
func (a *Application) stoppedAt(i int, err error) error {
	if i == 0 {
		return err
	}

	var done []string
	for _, p := range a.Plans[:i] {
		done = append(done, p.What)
	}
	committed := fmt.Sprintf("apply stopped at plan %d of %d (%s) and can be run again to continue; completed so far: %s%s",
		i+1, len(a.Plans), a.Plans[i].What, strings.Join(done, ", "), text.OrNothing("; ", operation.CommitPointOf(err)))
	return withCommitted(err, committed)
}
