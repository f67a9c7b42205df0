package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
	"clusterctl/internal/poll"
)

// Operations lists the open operations that the seeds and the nodes of their clusters know of.
func (c *Client) Operations(ctx context.Context, seeds []node.PlanNode) ([]*operation.Operation, error) {
	found, err := c.findOperations(ctx, seeds, 0)
	connect.CloseAll(found.Nodes)
	return found.Operations, err
}

// Operation returns the open operation with that id. If id is "", it returns the only open one,
// or nil if there is none.
func (c *Client) Operation(ctx context.Context, seeds []node.PlanNode, id string) (*operation.Operation, error) {
	ops, err := c.Operations(ctx, seeds)
	if err != nil {
		return nil, err
	}
	return pickOperation(ops, id)
}

// Resume finishes an open operation, if Approve agrees to the steps that are left. id is as for Operation.
func (c *Client) Resume(ctx context.Context, seeds []node.PlanNode, id string) (*Task, error) {
	t := &Task{}
	return t, c.findAndEnd(ctx, t, seeds, id)
}

// Undo rolls an open operation back, if Approve agrees to the steps. id is as for Operation.
func (c *Client) Undo(ctx context.Context, seeds []node.PlanNode, id string) (*Task, error) {
	t := &Task{Undoes: true}
	return t, c.findAndEnd(ctx, t, seeds, id)
}

func (c *Client) findAndEnd(ctx context.Context, t *Task, seeds []node.PlanNode, id string) error {
	patience := view.JoinTime
	if t.Undoes {
		patience = 0
	}
	found, err := c.findOperations(ctx, seeds, patience)
	if err != nil {
		return err
	}
	defer connect.CloseAll(found.Nodes)
	if isPastDeadline(ctx) { // a node that has not answered yet may have an open operation
		return errLatePlan
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	t.asked = found.Asked
	t.Operation, err = pickOperation(found.Operations, id)
	if t.Operation == nil { // none is open, or err says why none was picked
		return err
	}
	if err := t.Operation.Check(); err != nil {
		return err
	}
	err = c.endOperation(ctx, t, found.View, found.Nodes)
	blameRefusedLogin(err, t.Operation.ID, found.Warnings)
	c.listImpact(ctx, t, found.View)
	return err
}

// blameRefusedLogin corrects an error that calls a node unreachable which is up, and has refused the login.
func blameRefusedLogin(err error, id string, warnings problem.Problems) {
	missing, _ := errors.AsType[*problem.NodeError](err)
	differences, _ := errors.AsType[problem.Problems](err)
	for _, w := range warnings {
		if w.Code != problem.CodeAuth {
			continue
		}

		if missing != nil && missing.Node == w.Node && missing.Code == problem.CodeUnreachable {
			missing.With(w.Remedy).Code = w.Code
		}
		for i, p := range differences {
			if p.Node == w.Node && p.Code == problem.CodeNotRestored {
				differences[i].Message = "the node has refused the login, and was not rolled back"
				differences[i].SetRemedy(howto.Join(w.Remedy, howto.If("Once the login works, finish the rollback", howto.Tool("op", "undo", id))))
			}
		}
	}
}

// endOperation resumes or undoes the operation of a task, if that is approved. v is the cluster as it is now, or nil.
func (c *Client) endOperation(ctx context.Context, t *Task, v *view.View, nodes map[string]node.Node) error {
	o := t.Operation
	if !t.Undoes {
		if err := o.CheckResume(); err != nil {
			return err
		}
	}

	t.Plan = o.Left(t.Undoes)
	t.attempt.Reopens = true
	if v != nil {
		if err := verdict.CheckOpenOperation(ctx, v, o, t.Undoes, t.Plan, nodes); err != nil {
			return err
		}
	}

	isApproved, err := c.approve(ctx, t)
	if err != nil || !isApproved {
		return err
	}

	if pve.RisksDatabase(t.Plan) {
		err := pve.CopyDatabases(ctx, v, t.Plan, o.ID, nodes)
		if err != nil && !t.Undoes {
			return err
		}
		for _, p := range problem.ProblemsOf(err) { // a rollback must remain possible
			t.Plan.Notes.AddHarm(problem.LostData, problem.CodeDiverged, []string{p.Node}, p.Node, p.Remedy,
				"the rollback may replace the node's /etc/pve, and no copy could be saved: %s", p.Message)
		}
		if err != nil {
			if isApproved, err := c.approve(ctx, t); err != nil || !isApproved {
				return err
			}
		}
	}

	x := c.executor()
	x.Accept = slices.Concat(c.Accept, t.Plan.Accepted)
	x.Recheck = (&verdict.Rechecker{Accept: x.Accept, Warn: c.warn}).Recheck
	finish := x.Resume
	if t.Undoes {
		finish = x.Undo
	}
	err = c.runChange(func() error { return finish(ctx, o, o.Readable(nodes)) })
	t.Done = err == nil

	if hasRolledBack := t.Undoes && t.Done || isRolledBack(err); hasRolledBack && !t.precedesReturn {
		c.warnOfLeftBehind(ctx, o.Plan())
	}

	hasResumedSteps := t.Done && !t.Undoes && len(t.Plan.Steps) > 0
	if hasResumedSteps {
		c.listLeftovers(ctx, node.Entry{ID: o.ID, Plan: o.Plan()}, nodes)
		c.reportUndone(o.Plan().Notes)
	}
	return err
}

// findOperations is Connector.FindOperations with progress and warnings. The caller closes the nodes.
// A node that an operation has just started gets some time to join, because until then the cluster looks split.
func (c *Client) findOperations(ctx context.Context, seeds []node.PlanNode, patience time.Duration) (connect.FoundOperations, error) {
	end := c.start("check for open operations")
	deadline := time.Now().Add(patience)
	found, err := c.Connector.FindOperations(ctx, seeds)
	for err == nil && isAwaitingJoin(found) && time.Now().Before(deadline) && poll.Sleep(ctx, time.Second) {
		connect.CloseAll(found.Nodes)
		found, err = c.Connector.FindOperations(ctx, seeds)
	}
	end(err)

	if found.View != nil {
		found.View.EachReached(c.noteReached)
	}
	c.warnOfSplitBrain(found.View)
	for _, o := range found.Operations {
		o.CompleteCommands(c.Complete)
	}
	for _, w := range found.Warnings {
		c.warn(w)
	}
	return found, err
}

// isAwaitingJoin reports whether an operation was interrupted in a start of corosync, and the nodes have not met yet.
func isAwaitingJoin(found connect.FoundOperations) bool {
	if found.View == nil || len(found.View.NodesIn(view.Apart)) == 0 {
		return false
	}
	return slices.ContainsFunc(found.Operations, func(o *operation.Operation) bool {
		left := o.Left(false).Steps
		return len(left) > 0 && left[0].ID == o.Step && op.HasEffect(left[0].Do.Ops, op.BeginsCorosync)
	})
}

// pickOperation chooses among the open operations: see Client.Operation.
func pickOperation(ops []*operation.Operation, id string) (*operation.Operation, error) {
	var ids []string
	for _, o := range ops {
		isOnlyChoice := id == "" && len(ops) == 1
		if o.ID == id || isOnlyChoice {
			return o, nil
		}
		ids = append(ids, o.ID)
	}

	if id != "" {
		return nil, fmt.Errorf("operation %s is not open on any reachable node", id)
	}
	if len(ops) > 1 {
		return nil, problem.Refusal(problem.CodeUsage, "", howto.Step("Specify one of them by its id"),
			"multiple operations are open: %s", strings.Join(ids, ", "))
	}
	return nil, nil
}
