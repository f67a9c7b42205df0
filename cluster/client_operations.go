package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/internal/access/connect"
	"clusterctl/cluster/internal/assess/splitbrain"
	"clusterctl/cluster/internal/assess/verdict"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// Operations lists the open operations that the seeds and the nodes of their clusters know of.
func (c *Client) Operations(ctx context.Context, seeds []node.PlanNode) ([]*operation.Operation, error) {
	found, err := c.findOperations(ctx, seeds)
	CloseAll(found.Nodes)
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
	found, err := c.findOperations(ctx, seeds)
	if err != nil {
		return err
	}
	defer CloseAll(found.Nodes)
	if isPastDeadline(ctx) { // a node that has not answered yet may have an open operation
		return errLatePlan
	}

	t.Operation, err = pickOperation(found.Operations, id)
	if t.Operation == nil { // none is open, or err says why none was picked
		return err
	}
	if err := t.Operation.Check(); err != nil {
		return err
	}
	return c.endOperation(ctx, t, found.View, found.Nodes)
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
		if err := checkOpenOperation(ctx, t, v, nodes); err != nil {
			return err
		}
	}

	isApproved, err := c.approve(ctx, t)
	if err != nil || !isApproved {
		return err
	}

	finish := c.executor().Resume
	if t.Undoes {
		finish = c.executor().Undo
	}
	err = c.runChange(func() error { return finish(ctx, o, o.Readable(nodes)) })
	t.Done = err == nil

	hasResumedSteps := t.Done && !t.Undoes && len(t.Plan.Steps) > 0
	if hasResumedSteps {
		c.listLeftovers(ctx, o.Plan(), nodes)
	}
	return err
}

// checkOpenOperation refuses to end an operation if that could cause a split brain, now that the cluster has changed.
// It adds warnings of the risks that remain.
func checkOpenOperation(ctx context.Context, t *Task, v *view.View, nodes map[string]node.Node) error {
	o := t.Operation
	rollback, err := loadPlans(ctx, t, nodes)
	if err != nil {
		return err
	}

	undoActs := view.UndoActs(rollback)
	acts := undoActs
	found := splitbrain.CheckPlan(ctx, v, rollback, undoActs, nodes)
	if !t.Undoes {
		acts = append(view.StepActs(t.Plan), undoActs...)
		found = slices.Concat(splitbrain.CheckReturnedNodes(v, t.Plan, o.ID), found.Errors(),
			splitbrain.CheckPlan(ctx, v, t.Plan, view.StepActs(t.Plan), nodes))
	}
	found = append(found, splitbrain.CheckOpenActs(v, rollback, acts)...)
	if err := found.Err(); err != nil {
		return err
	}

	t.Plan.Notes = append(t.Plan.Notes, found...)
	splitbrain.WarnOfRepair(v, t.Plan, undoActs)
	v.WarnOfRollbackReload(&t.Plan.Notes, rollback)
	verdict.WarnOfOpenOperation(&t.Plan.Notes, v, o, t.Undoes)
	return nil
}

// loadPlans reads the files of the task's plan from the journals. It returns a plan with the steps that may have to be undone.
func loadPlans(ctx context.Context, t *Task, nodes map[string]node.Node) (rollback *node.Plan, err error) {
	rollback = t.Operation.Left(true)
	if rollback.Blobs, err = t.Operation.Blobs(ctx, nodes); err != nil || t.Undoes {
		return rollback, err
	}

	t.Plan.Blobs = rollback.Blobs
	rollback.Steps = slices.Concat(t.Plan.Steps, rollback.Steps) // any of the remaining steps may fail
	if t.Plan.Pauses || len(t.Plan.Steps) == 0 {
		rollback.Steps = nil
	}
	return rollback, nil
}

// findOperations is Connector.FindOperations with progress and warnings. The caller closes the nodes.
func (c *Client) findOperations(ctx context.Context, seeds []node.PlanNode) (connect.FoundOperations, error) {
	end := c.start("check for open operations")
	found, err := c.Connector.inner().FindOperations(ctx, seeds)
	end(err)

	c.warnOfSplitBrain(found.View)
	for _, o := range found.Operations {
		o.CompleteCommands(c.complete)
	}
	for _, w := range found.Warnings {
		c.warn(w)
	}
	return found, err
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
	var ps problem.Problems
	if len(ops) > 1 {
		ps.Add(problem.CodeUsage, "", "Specify one of them by its id.", "multiple operations are open: %s", strings.Join(ids, ", "))
	}
	return nil, asError(ps)
}
