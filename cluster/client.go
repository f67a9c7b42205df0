package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/queue"
	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/operation/progress"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Client carries out whole tasks, each with one call. The seeds of a call are any nodes of the
// cluster. Each call connects to the nodes, and closes the connections when it is done.
//
// A task that changes a cluster makes a plan and passes it to Approve. Before that,
// nothing is changed.
type Client struct {
	Connector *connect.Connector // reaches the nodes

	// Approve is called with the finished plan. If it returns false or an error, the
	// task ends without a change. If Approve is nil, every plan is approved. A plan with harms is refused
	// nevertheless, unless Accept covers them or Approve has called Plan.Accept.
	Approve func(ctx context.Context, t *Task) (bool, error)
	// Execute, if set, carries out new plans in place of an Executor.
	Execute func(ctx context.Context, p *node.Plan, nodes map[string]node.Node) error
	// Report receives the progress. If it is nil, nothing is reported.
	Report progress.Reporter
	// Complete completes the commands in warnings. It may be nil.
	Complete howto.CompleteCommand
	// Reached is called with the address at which a node was reached. It may be nil.
	Reached func(name, address string)
	// LeftUndone is called when a call has succeeded, but could do only a part of its job. It gets the warnings
	// that name the rest: see problem.Problem.AsUndone. It may be nil.
	LeftUndone func(problem.Problems)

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
	// Accept has the harms and risks that the admin accepts. A word is a problem code, or CODE:SUBJECT.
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
	View  *view.View    // the cluster before the change; nil if it is a new one, and for Resume and Undo
	Facts []*node.Facts // of the machines that become nodes
	Done  bool          // the plan was carried out, and had at least one step

	// Committed is set if the plan failed after a commit point, so its purpose is achieved: see node.Step.CommitPoint.
	Committed bool
	// Operation is the open operation that the task resumes or undoes. Plan then shows the steps that are left.
	Operation *operation.Operation
	Undoes    bool

	// Forecasts say what Upgrade or Reboot does to each node, in the order of their turns.
	Forecasts []upgrade.Forecast
	// Later is a forecast of the plans with which Fix continues. They are for showing only.
	Later []*node.Plan

	place   *queue.Place // nil if the task does not wait for others
	attempt queue.Attempt

	asked              []view.Node // the nodes that were dialled, if the task has no View
	isAbsenceConfirmed bool        // see confirmAbsent

	precedesReturn bool // it is a late rollback, after which the outdated node is brought back
}

// rootCauses drops the refusals that may only be a consequence of unreadable state.
// See view.View.RootCauses.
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
		isPartlyRead := f != nil && len(f.Unread()) > 0
		if isPartlyRead && machines.Node(f.Node) == nil {
			machines.Nodes = append(machines.Nodes, view.Node{Name: f.Node, Facts: f})
		}
	}
	if causes := advice.RootCauses(&machines, refusals, t.unaffectedMachines()...); !slices.Equal(causes, refusals) {
		return causes
	}
	return err
}

// unaffectedMachines returns the new machines whose checks need nothing that is unreadable. A machine is checked against
// the cluster, and against the name resolution and the /etc/pve of the other new machines.
func (t *Task) unaffectedMachines() []string {
	if t.View != nil && len(advice.WhyUnknown(t.View)) > 0 {
		return nil
	}

	var names []string
	for _, f := range t.Facts {
		switch {
		case f == nil:
		case len(f.Unread()) == 0:
			names = append(names, f.Node)
		case !f.Knows(node.PartNames), f.PVE != nil:
			return nil
		}
	}
	return names
}

// readCluster connects to the cluster and reads it into the task.
func (c *Client) readCluster(ctx context.Context, t *Task, seeds []node.PlanNode) (map[string]node.Node, error) {
	return c.readInto(t, func() (*view.View, map[string]node.Node, error) { return c.Connector.ReadCluster(ctx, seeds) })
}

// readInto calls read as a reported step, and stores the view in the task.
func (c *Client) readInto(t *Task, read func() (*view.View, map[string]node.Node, error)) (map[string]node.Node, error) {
	end := c.start("connect to the cluster")
	v, nodes, err := read()
	if err == nil {
		t.View = v
		v.EachReached(c.noteReached)
	}
	end(err)
	return nodes, err
}

// readMachines connects to machines that are about to become nodes: see connect.Connector.ReadMachines.
func (c *Client) readMachines(ctx context.Context, specs []machine.NodeSpec, hosts []string) (connect.Machines, error) {
	return c.Connector.ReadMachines(ctx, machine.Targets(specs), hosts, c.noteReached)
}

// connectToMachines is readMachines as a reported step, and stores the facts in the task.
// The caller closes the nodes, also after an error.
func (c *Client) connectToMachines(
	ctx context.Context, t *Task, specs []machine.NodeSpec, hosts []string,
) (map[string]node.Node, error) {
	end := c.start("connect to " + problem.NamesOrCount(machine.NodeNames(specs)))
	m, err := c.readMachines(ctx, specs, hosts)
	end(err)
	if err == nil {
		t.Facts = m.Facts
	}
	return m.Nodes, err
}

func (c *Client) start(what string) (end func(error)) { return c.reporter().Start(what) }

func (c *Client) reporter() progress.Reporter { return progress.OrSilent(c.Report) }

func (c *Client) warnText(text string) { c.reporter().Warn(text, howto.None) }

func (c *Client) warnOfError(head string, err error) { c.reporter().WarnOfError("warning: "+head, err) }

// warn reports a problem that does not end the task.
func (c *Client) warn(p problem.Problem) {
	c.reporter().Warn("warning: "+p.Text(), p.Remedy.For(p.Node).Completed(c.Complete))
}

// reportUndone passes the warnings that name an undone part of the job to LeftUndone.
func (c *Client) reportUndone(warnings problem.Problems) {
	if undone := warnings.Undone(); len(undone) > 0 && c.LeftUndone != nil {
		c.LeftUndone(undone)
	}
}

func (c *Client) noteReached(name, address string) {
	if c.Reached != nil && address != "" {
		c.Reached(name, address)
	}
}

// asNotes returns the problems in err as notes.
func asNotes(err error, reason problem.Reason) problem.Problems {
	return lists.Map(problem.ProblemsOf(err), func(p problem.Problem) problem.Problem { return p.AsNote(reason) })
}

// hasCode reports whether err has a problem with this code.
func hasCode(err error, code problem.Code) bool {
	return slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == code })
}

// isPastDeadline reports whether ctx has ended because of its deadline. Nodes may then be missing from a view only
// because there was no time left to read them.
func isPastDeadline(ctx context.Context) bool { return errors.Is(ctx.Err(), context.DeadlineExceeded) }
