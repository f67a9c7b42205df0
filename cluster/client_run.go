package cluster

import (
	"context"
	"errors"
	"os"
	"os/user"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/prepare"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/operation/progress"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/migration"
)

// A phase is one part of a task, such as connecting or planning.
type phase func(context.Context) error

// errEndOfTask lets a phase end its task without a failure: there is nothing to do, or the plan was not approved.
var errEndOfTask = errors.New("the task ended early")

// runPhases runs the phases in order, until one fails or ends the task.
func runPhases(ctx context.Context, phases ...phase) error {
	for _, run := range phases {
		err := run(ctx)
		if errors.Is(err, errEndOfTask) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// taskRun is one attempt at a task. Its methods are the phases that most tasks share.
type taskRun struct {
	client *Client
	task   *Task
	nodes  map[string]node.Node

	// preparation is nil unless machines need packages or open ports first. The task's plan is then only a forecast,
	// and replan replaces it once the machines are ready. See prepare.go.
	preparation *prepare.Preparation
	replan      phase
}

// Change carries out the plan that makePlan makes for the cluster of the seeds. The
// nodes are connected while makePlan runs. A cluster with a split brain is refused.
func (c *Client) Change(ctx context.Context, seeds []node.PlanNode, makePlan nodesPlanner) (*Task, error) {
	return c.change(ctx, queueSpec{seeds: seeds}, makePlan)
}

// nodesPlanner makes a plan while the nodes are connected.
type nodesPlanner func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error)

func (c *Client) change(ctx context.Context, q queueSpec, makePlan nodesPlanner) (*Task, error) {
	return c.queued(ctx, q, func(t *Task, nodes map[string]node.Node) (err error) {
		if t.Plan, err = makePlan(ctx, t.View, nodes); err != nil {
			return err
		}
		return c.checkAndExecute(ctx, t, nodes)
	})
}

// changeDespiteSplitBrain is Change for what stops nodes, or repairs their way to each other.
func (c *Client) changeDespiteSplitBrain(ctx context.Context, seeds []node.PlanNode, makePlan nodesPlanner) (*Task, error) {
	return c.change(ctx, queueSpec{seeds: seeds, worksInSplitBrain: true}, makePlan)
}

func byView(makePlan viewPlanner) nodesPlanner {
	return func(_ context.Context, v *view.View, _ map[string]node.Node) (*node.Plan, error) {
		return makePlan(v)
	}
}

// viewPlanner makes a plan from the facts of the nodes alone.
type viewPlanner func(*view.View) (*node.Plan, error)

// changeBy is Change for a viewPlanner.
func (c *Client) changeBy(ctx context.Context, seeds []node.PlanNode, makePlan viewPlanner) (*Task, error) {
	return c.Change(ctx, seeds, byView(makePlan))
}

// checkAndExecute runs the phases that follow planning.
func (c *Client) checkAndExecute(ctx context.Context, t *Task, nodes map[string]node.Node) error {
	r := &taskRun{client: c, task: t, nodes: nodes}
	return runPhases(ctx, r.check, r.approve, r.execute)
}

// nodePlanner makes the plan that turns machines into nodes, from the facts of those machines.
type nodePlanner func([]*node.Facts) (*node.Plan, error)

// planNewNodes makes the plan for machines that become nodes. hosts are the names that the machines must resolve.
func (r *taskRun) planNewNodes(
	ctx context.Context, machines prepare.Machines, hosts []string, makePlan nodePlanner,
) (err error) {
	if r.client.PrepareFirst {
		return r.planWithPreparation(ctx, machines, hosts, makePlan)
	}
	r.task.Plan, err = makePlan(r.task.Facts)
	return err
}

// checkSSHPorts warns if the nodes of Proxmox VE will not reach each other's sshd.
func (r *taskRun) checkSSHPorts(ctx context.Context) error {
	migration.WarnOfSSHPorts(ctx, &r.task.Plan.Notes, r.task.View, r.task.Facts, r.nodes)
	return nil
}

// testReach tests the links between the nodes. For machines that are not prepared yet, replan does that later.
func (r *taskRun) testReach(ctx context.Context) error {
	if r.preparation != nil {
		return nil
	}
	return r.client.testReach(ctx, r.task, r.nodes)
}

// check refuses a plan that the nodes cannot carry out, or that would harm their workloads.
func (r *taskRun) check(ctx context.Context) error {
	if r.preparation != nil {
		return r.checkForecast(ctx)
	}
	return r.client.checkPlan(ctx, r.task, r.nodes)
}

// approve ends the task unless Client.Approve accepts the plan. Nothing has changed up to here.
func (r *taskRun) approve(ctx context.Context) error {
	isApproved, err := r.client.approve(ctx, r.task)
	if err != nil {
		return err
	}
	if !isApproved {
		return errEndOfTask
	}
	return nil
}

// execute changes the nodes. If a step fails, the executor has tried the rollback by the time this returns.
func (r *taskRun) execute(ctx context.Context) (err error) {
	if r.preparation != nil {
		err = r.prepareAndExecute(ctx)
	} else {
		err = r.client.executeTask(ctx, r.task, r.nodes)
	}
	r.client.listImpact(ctx, r.task, r.task.View)
	return err
}

// forecastLifetime is how long the executor may rely on a forecast that nothing moves. Other admins keep working while
// a question is open.
const forecastLifetime = 5 * time.Second

// errLatePlan replaces a plan that was made after the deadline. Such a plan might treat nodes as offline only because
// they had not answered yet.
var errLatePlan = deadlineError{errors.New("planning did not finish in time")}

// approve passes the task to Client.Approve, unless the deadline has passed. Every plan comes this way, and is refused
// if it has a harm that neither Client.Accept nor Approve has accepted.
func (c *Client) approve(ctx context.Context, t *Task) (isApproved bool, err error) {
	if isPastDeadline(ctx) {
		return false, errLatePlan
	}

	t.attempt.IsPlanned = true
	t.Plan.Accept(c.Accept...)
	began := time.Now()
	t.place.Briefly(func() { err = c.confirmAbsent(ctx, t) })
	if err != nil {
		return false, err
	}

	if c.Approve != nil {
		t.place.Briefly(func() { isApproved, err = c.Approve(ctx, t) })
		if !isApproved || err != nil {
			return false, err
		}
	}

	err = c.checkConsent(t.Plan)
	if err == nil && time.Since(began) > forecastLifetime {
		t.Plan.MovesNothing = false
		err = c.checkStillAbsent(ctx, t)
	}
	return err == nil, err
}

// checkStillAbsent refuses a plan that has warned of unread nodes, if one of them has started while the admin was thinking.
func (c *Client) checkStillAbsent(ctx context.Context, t *Task) error {
	if t.View == nil || !t.Plan.Notes.HasCode(problem.CodeSecondQuorum, "") {
		return nil
	}

	unread := t.View.QuorumModel().Unread()
	if len(unread) == 0 {
		return nil
	}
	return splitbrain.CheckStillAbsent(unread, c.executor().LookAround(ctx, t.Plan))
}

// executeTask runs the plan of a task, and records the outcome in the task.
func (c *Client) executeTask(ctx context.Context, t *Task, nodes map[string]node.Node) error {
	if len(t.Plan.Steps) == 0 {
		return nil
	}

	err := c.runPlan(ctx, t.Plan, nodes)
	t.Done = err == nil
	t.Committed = operation.CommitPointOf(err) != ""
	if t.Done {
		c.listLeftovers(ctx, node.Entry{ID: t.Plan.OperationID, Plan: t.Plan}, nodes)
	} else if mayLeaveNodesBehind(t, err) {
		c.warnOfLeftBehind(ctx, t.Plan)
	}
	return err
}

// runPlan hands a plan to operation.Executor.Run, or to Client.Execute if that is set.
func (c *Client) runPlan(ctx context.Context, p *node.Plan, nodes map[string]node.Node) error {
	if c.Execute != nil {
		return c.Execute(ctx, p, nodes)
	}
	return c.runChange(func() error { return c.executor().Run(ctx, p, nodes) })
}

// runChange runs f within Client.Changing, which calls it once. clusterctl only handles signals there.
func (c *Client) runChange(f func() error) error {
	if c.Changing == nil {
		return f()
	}
	return c.Changing(f)
}

func (c *Client) executor() *operation.Executor {
	x := NewExecutor(c.Connector, c.Report)
	x.Complete = c.Complete
	x.Hook = c.Hook
	x.LeftUndone = c.LeftUndone
	x.Overwrite = c.Overwrite
	x.Accept = risk.NewAccepted(c.Accept...).Named()
	x.Recheck = (&verdict.Rechecker{Warn: c.warn}).Recheck
	return x
}

// lookTime is how long an operation waits for nodes that could not be reached when its plan was made.
const lookTime = 5 * time.Second

// NewExecutor returns an Executor for the person and the machine that run this program.
func NewExecutor(c *connect.Connector, report progress.Reporter) *operation.Executor {
	x := &operation.Executor{Connect: c.Node, Report: report, User: "unknown"}
	x.Recheck = (&verdict.Rechecker{Warn: func(problem.Problem) {}}).Recheck
	x.LookAround = func(ctx context.Context, p *node.Plan) []*node.Facts {
		v, nodes, _ := c.ReadClusterWithin(ctx, p.Nodes, lookTime) // without a view, the nodes stay unread
		connect.CloseAll(nodes)
		return v.ReachedFacts()
	}
	x.Host, _ = os.Hostname()
	if u, err := user.Current(); err == nil {
		x.User = u.Username
	}
	return x
}
