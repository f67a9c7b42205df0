package cluster

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/user"
	"slices"
	"time"

	"clusterctl/cluster/internal/access/connect"
	"clusterctl/cluster/internal/access/queue"
	"clusterctl/cluster/internal/assess/verdict"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/change/prepare"
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/risk"
)

// Client carries out whole tasks, each with one call. The seeds of a call are any nodes of the
// cluster. Each call connects to the nodes, and closes the connections when it is done.
//
// A task that changes a cluster makes a plan and passes it to Approve. Before that,
// nothing is changed.
type Client struct {
	Connector *Connector // reaches the nodes

	// Approve is called with the finished plan. If it returns false or an error, the
	// task ends without a change. If Approve is nil, every plan is carried out.
	Approve func(ctx context.Context, t *Task) (bool, error)
	// Execute, if set, carries out new plans in place of an Executor. Most programs
	// need only Changing.
	Execute func(ctx context.Context, p *node.Plan, nodes map[string]node.Node) error
	// Report receives the progress. If it is nil, nothing is reported. Steps that only
	// read are reported only if it also has the method Reading(what string) (end func(error)).
	Report operation.Reporter
	// Complete completes the commands in warnings. It may be nil.
	Complete problem.CompleteCommand
	// Reached is called with the address at which a node was reached. It may be nil.
	Reached func(name, address string)

	// Changing, if set, wraps every change of machines that Execute does not carry out.
	// It must call change once.
	Changing func(change func() error) error

	// Hook runs the admin's own check for a node during Upgrade, Reboot and Resume. moment is BeforeEach or
	// AfterEach. An error pauses the run. It may be nil.
	Hook func(ctx context.Context, moment, node string) error

	// PrepareFirst makes Create and Add prepare the machines that become nodes: see Prepare.
	PrepareFirst bool
	// SkipReachTest skips the test whether the nodes reach each other on every link.
	SkipReachTest bool
	// Accept covers the refusals and risks whose remedies offer --accept. A word is a problem code, or CODE:SUBJECT.
	Accept []string
	// SkipFenceTest keeps the fence devices from logging in during WhatIf, Drill, MakeReport and the calls of doctor.
	SkipFenceTest bool
	// Overwrite lets Resume and Undo overwrite the changes of other people that they cannot keep. The nodes keep copies.
	Overwrite bool
	// LockTimeout is how long a change waits for another one that is running. It then reads the cluster and plans again, so
	// Approve may be called more than once. With 0, the change is refused.
	LockTimeout time.Duration
}

// Task is the result of a call that changes a cluster. After an error, it has what was known until then.
type Task struct {
	Plan  *node.Plan    // nil if the nodes are in the cluster already, or if no operation is open
	View  *View         // the cluster before the change; nil if it is a new one, and for Resume and Undo
	Facts []*node.Facts // of the machines that become nodes
	Done  bool          // the plan was carried out, and had at least one step

	// Committed is set if the plan failed after a commit point, so its purpose is achieved: see node.Step.Stands.
	Committed bool
	// Operation is the open operation that the task resumes or undoes. Plan then shows the steps that are left.
	Operation *operation.Operation
	Undoes    bool

	// Forecasts say what Upgrade or Reboot does to each node, in the order of their turns.
	Forecasts []NodeForecast

	place   *queue.Place // nil if the task does not wait for others
	attempt queue.Attempt
}

// Preflight refuses a plan that its nodes could not carry out: a file cannot be replaced, or
// corosync would be stopped and could not start again. It changes nothing. A Client calls it
// before Approve.
func (t *Task) Preflight(ctx context.Context, nodes map[string]node.Node) error {
	return machine.Preflight(ctx, t.Plan, t.View.inner(), t.Facts, nodes)
}

// rootCauses removes from a refusal what may merely follow from state that could not be read: see view.View.RootCauses.
func (t *Task) rootCauses(err error) error {
	refusals, isRefusal := errors.AsType[problem.Problems](err)
	if !isRefusal || t.attempt.IsPlanned {
		return err
	}

	var machines view.View
	if t.View != nil {
		machines.Conf = t.View.Conf
		machines.Nodes = slices.Clone(t.View.Nodes)
	}
	for _, f := range t.Facts {
		if f != nil && len(f.Unread()) > 0 && machines.Node(f.Node) == nil {
			machines.Nodes = append(machines.Nodes, view.Node{Name: f.Node, Facts: f})
		}
	}
	if causes := machines.RootCauses(refusals); !slices.Equal(causes, refusals) {
		return causes
	}
	return err
}

// Create creates a cluster. The nodes of the request get the names that the machines
// have for themselves. An empty LinkMode, TwoNode, CryptoCipher or CryptoHash means
// passive, auto, aes256 or sha256.
func (c *Client) Create(ctx context.Context, s CreateSpec) (*Task, error) {
	s.LinkMode, s.TwoNode = cmp.Or(s.LinkMode, "passive"), cmp.Or(s.TwoNode, "auto")
	s.CryptoCipher, s.CryptoHash = cmp.Or(s.CryptoCipher, "aes256"), cmp.Or(s.CryptoHash, "sha256")
	return c.whenFreeByName(ctx, s.Nodes, func(t *Task) error { return c.create(ctx, t, s) })
}

func (c *Client) create(ctx context.Context, t *Task, s CreateSpec) error {
	end := c.start("connect to " + problem.NamesOrCount(machine.NodeNames(s.Nodes)))
	m, err := c.lookAtMachines(ctx, s.Nodes, s.Names())
	defer func() { CloseAll(m.Nodes) }()
	end(err)
	if err != nil {
		return err
	}
	t.Facts = m.Facts
	targets := machine.Targets(s.Nodes) // by the names that were typed
	if ps := OwnNames(s.Nodes, m.Facts, m.Nodes, nil); len(ps) > 0 {
		return ps
	}
	c.noteNewNames(m.Nodes)
	if s.IfMissing {
		if isPresent, ps := s.Present(m.Facts); isPresent || len(ps) > 0 {
			return asError(ps)
		}
	}
	key, err := NewKey(node.KeySize)
	if err != nil {
		return err
	}
	s = planner.CreateWithDatabases(s, pve.ReadForJoin(ctx, nil, t.Facts, m.Nodes))
	bare := prepare.ForCorosync(t.Facts, m.Nodes)
	if s.Pacemaker {
		bare.NeedPacemaker()
	}
	return c.carryOutOnBare(ctx, t, bare, s.Names(), m.Nodes, func(facts []*node.Facts) (*node.Plan, error) {
		plan, err := planner.Create(s, facts, key)
		if err != nil {
			return nil, err
		}
		for i, n := range s.Nodes {
			targets[i].Name = n.Name
			plan.Nodes = append(plan.Nodes, connect.WithReachedAddress(targets[i], m.Nodes[n.Name]))
		}
		return plan, nil
	})
}

// Change carries out the plan that makePlan makes for the cluster of the seeds. The
// nodes are connected while makePlan runs.
func (c *Client) Change(
	ctx context.Context, seeds []node.PlanNode,
	makePlan func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error),
) (*Task, error) {
	return c.whenFree(ctx, seeds, func(t *Task, nodes map[string]node.Node) (err error) {
		if t.Plan, err = makePlan(ctx, t.View, nodes); err != nil {
			return err
		}
		return c.carryOut(ctx, t, nodes)
	})
}

// carryOut carries out the plan of a task if it is approved.
func (c *Client) carryOut(ctx context.Context, t *Task, nodes map[string]node.Node) error {
	if err := c.checkPlan(ctx, t, nodes); err != nil {
		return err
	}
	if isApproved, err := c.approve(ctx, t); err != nil || !isApproved {
		return err
	}
	return c.execute(ctx, t, nodes)
}

// checkPlan asks the nodes whether they can carry out the plan, and what it does to their workloads.
func (c *Client) checkPlan(ctx context.Context, t *Task, nodes map[string]node.Node) error {
	if err := t.Preflight(ctx, nodes); err != nil {
		return err
	}
	accepted := risk.NewAccepted(c.Accept...)
	accepted.MarkUsed(t.Plan.Accepted)
	if err := t.forecastArrival(ctx, nodes, accepted); err != nil {
		return err
	}
	err := verdict.Enforce(ctx, t.View.inner(), t.Plan, nodes, accepted, c.reporter().Warn)
	if refusals, isRefused := errors.AsType[problem.Problems](err); isRefused && len(accepted.Unused()) > 0 {
		return append(refusals, accepted.Unused()...)
	}
	t.Plan.Notes, t.Plan.Accepted = append(t.Plan.Notes, accepted.Unused()...), accepted.Used()
	return err
}

// forecastArrival adds to the plan what moves to the nodes that it starts. If it stops them first, the verdict does that.
func (t *Task) forecastArrival(ctx context.Context, nodes map[string]node.Node, accepted *risk.Accepted) error {
	if t.View == nil || len(t.Plan.Stops) > 0 {
		return nil
	}
	arrival := pacemaker.ForecastArrival(ctx, t.View.inner(), t.Plan, t.Facts, nodes)
	t.Plan.Resources = append(t.Plan.Resources, arrival.Moves...)
	t.Plan.MovesNothing = arrival.IsKnown && len(arrival.Moves) == 0

	problems := arrival.CheckNewNodes(ctx, t.View.inner(), nodes, accepted)
	if err := problems.Err(); err != nil {
		return err
	}
	t.Plan.Notes = append(t.Plan.Notes, problems...)
	return nil
}

// forecastLifetime is how long the executor may rely on a forecast that nothing moves. Other admins keep working while
// a question is open.
const forecastLifetime = 5 * time.Second

func (c *Client) approve(ctx context.Context, t *Task) (isApproved bool, err error) {
	t.attempt.IsPlanned = true
	if c.Approve == nil {
		return true, nil
	}

	began := time.Now()
	t.place.Briefly(func() { isApproved, err = c.Approve(ctx, t) })
	if t.Plan != nil && time.Since(began) > forecastLifetime {
		t.Plan.MovesNothing = false
	}
	return isApproved, err
}

// execute carries out the plan of a task.
func (c *Client) execute(ctx context.Context, t *Task, nodes map[string]node.Node) error {
	if len(t.Plan.Steps) == 0 {
		return nil
	}
	err := c.runPlan(ctx, t.Plan, nodes)
	t.Done, t.Committed = err == nil, operation.Stood(err) != ""
	if t.Done {
		c.listLeftovers(ctx, t.Plan, nodes)
	}
	return err
}

// runPlan carries out a plan with Execute, or else with an Executor.
func (c *Client) runPlan(ctx context.Context, p *node.Plan, nodes map[string]node.Node) error {
	if c.Execute != nil {
		return c.Execute(ctx, p, nodes)
	}
	return c.runChange(func() error { return c.executor().Run(ctx, p, nodes) })
}

func (c *Client) executor() *operation.Executor {
	x := NewExecutor(c.Connector, c.Report)
	x.Complete, x.Hook, x.Overwrite = c.Complete, c.Hook, c.Overwrite
	x.Recheck = (&verdict.Rechecker{Accept: c.Accept, Warn: c.warn}).Recheck
	return x
}

// NewExecutor returns an Executor for the person and the machine that run this program.
func NewExecutor(c *Connector, report operation.Reporter) *operation.Executor {
	x := &operation.Executor{Connect: c.Node, Report: report, User: "unknown", Recheck: verdict.Recheck}
	x.Host, _ = os.Hostname()
	if u, err := user.Current(); err == nil {
		x.User = u.Username
	}
	return x
}

// lookAtCluster connects to the cluster and reads it into the task.
func (c *Client) lookAtCluster(ctx context.Context, t *Task, seeds []node.PlanNode) (map[string]node.Node, error) {
	return c.lookWithin(ctx, t, seeds, 0)
}

// lookWithin is lookAtCluster with a time limit for each node: see connect.Connector.LookWithin.
func (c *Client) lookWithin(ctx context.Context, t *Task, seeds []node.PlanNode, limit time.Duration) (map[string]node.Node, error) {
	return c.readInto(t, func() (*view.View, map[string]node.Node, error) {
		return c.Connector.inner().LookWithin(ctx, seeds, limit)
	})
}

func (c *Client) readInto(t *Task, look func() (*view.View, map[string]node.Node, error)) (map[string]node.Node, error) {
	end := c.start("connect to the cluster")
	v, nodes, err := look()
	if err == nil {
		t.View = (*View)(v)
		v.EachReached(c.noteReached)
	}
	end(err)
	return nodes, err
}

// lookAtMachines connects to machines that are about to become nodes: see connect.Connector.LookAtMachines.
func (c *Client) lookAtMachines(ctx context.Context, specs []NodeSpec, hosts []string) (connect.Machines, error) {
	return c.Connector.inner().LookAtMachines(ctx, specs, hosts, c.noteReached)
}

// testReach tests whether the nodes reach each other. Doubts become notes of the plan.
func (c *Client) testReach(ctx context.Context, t *Task, nodes map[string]node.Node) error {
	if c.SkipReachTest {
		return nil
	}
	end := c.start("test the connections between the nodes")
	ps := t.Plan.Knock(ctx, t.View.inner(), t.Facts, nodes)
	err := ps.Err()
	end(err)
	if err != nil {
		return ps
	}
	t.Plan.Notes = append(t.Plan.Notes, ps...)
	return nil
}

func (c *Client) start(what string) (end func(error)) { return c.reporter().Start(what) }

func (c *Client) reporter() operation.Reporter {
	if c.Report == nil {
		return silentReporter{}
	}
	return c.Report
}

// warn reports a problem that does not end the task.
func (c *Client) warn(p problem.Problem) {
	operation.Warn(c.reporter(), c.Complete, "warning: "+p.InText())
}

// silentReporter reports nothing.
type silentReporter struct{}

func (silentReporter) Start(string) func(error) { return func(error) {} }
func (silentReporter) Warn(string)              {}

// runChange runs a change of machines within Changing.
func (c *Client) runChange(f func() error) error {
	if c.Changing == nil {
		return f()
	}
	return c.Changing(f)
}

func (c *Client) noteReached(name, address string) {
	if c.Reached != nil && address != "" {
		c.Reached(name, address)
	}
}

// asError returns the problems as an error, or nil if there are none.
func asError(ps problem.Problems) error {
	if len(ps) == 0 {
		return nil
	}
	return ps
}

// viewPlanner makes a plan that needs nothing more from the nodes than their facts.
type viewPlanner func(*view.View) (*node.Plan, error)

// changeBy is Change for a viewPlanner.
func (c *Client) changeBy(ctx context.Context, seeds []node.PlanNode, makePlan viewPlanner) (*Task, error) {
	return c.Change(ctx, seeds, func(_ context.Context, v *View, _ map[string]node.Node) (*node.Plan, error) {
		return makePlan(v.inner())
	})
}

// complete is Complete, or changes nothing if that is nil.
func (c *Client) complete(command problem.Command) problem.Command {
	if c.Complete == nil {
		return command
	}
	return c.Complete(command)
}

// asWarnings returns the problems in err as warnings.
func asWarnings(err error) problem.Problems {
	ps := slices.Clone(problem.ProblemsOf(err))
	for i := range ps {
		ps[i].Severity = problem.Warning
	}
	return ps
}
