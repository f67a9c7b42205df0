package cluster

import (
	"context"
	"errors"

	"clusterctl/cluster/access/local"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/internal/howto"
)

// Removal is the result of Delete, Separate and Destroy.
type Removal struct {
	*Task
	Nodes      []string // the names of the nodes in the nodelist
	KeyChanged bool     // the remaining nodes have a new authkey
	// Warnings say why the key is still the old one, if a step after the removal failed and was undone.
	Warnings problem.Problems
	// LeftToDo lists what only the admin can do after Separate or Destroy.
	LeftToDo []howto.Remedy
}

// Delete removes nodes from a running cluster. The remaining nodes then get a new authkey,
// unless s.KeepKey is set. It is no error if only the change of the key fails: the nodes stay
// out, the result has Warnings, and LeftUndone is called.
func (c *Client) Delete(ctx context.Context, seeds []node.PlanNode, s planner.DeleteSpec) (*Removal, error) {
	return c.remove(ctx, seeds, removeRun{spec: s})
}

// Separate removes a node as Delete does, and sets aside what it remembers of the cluster.
func (c *Client) Separate(ctx context.Context, seeds []node.PlanNode, s planner.DeleteSpec) (*Removal, error) {
	r, err := c.remove(ctx, seeds, removeRun{spec: s, separates: true})
	if r.Done || r.Committed {
		r.LeftToDo = planner.LeftToDo(r.Nodes[0], r.View, c.Complete)
	}
	return r, err
}

// remove runs a plan by which nodes leave, and describes its outcome.
func (c *Client) remove(ctx context.Context, seeds []node.PlanNode, request removeRun) (*Removal, error) {
	request.spec.MayRiskQuorum = true
	request.spec.NewKey = local.KeyOrNew(request.spec.NewKey)
	if request.spec.KeepKey {
		request.spec.NewKey = nil
	}
	t, err := c.queued(ctx, queueSpec{seeds: seeds}, func(t *Task, nodes map[string]node.Node) error {
		r := request
		r.taskRun = taskRun{client: c, task: t, nodes: nodes}
		return r.run(ctx)
	})

	removal := &Removal{Task: t, KeyChanged: t.Done && t.Plan.Rekeys()}
	if t.Plan != nil {
		removal.Nodes = t.View.Named(request.spec.Nodes)
	}

	removal.Warnings = failedKeyChange(ctx, t, err)
	if removal.Warnings != nil {
		c.reportUndone(removal.Warnings)
		return removal, nil
	}
	return removal, err
}

// removeRun is one attempt to remove nodes.
type removeRun struct {
	taskRun
	spec      planner.DeleteSpec
	separates bool // the one node keeps its guests
}

func (r *removeRun) run(ctx context.Context) error {
	return runPhases(ctx,
		r.includeParked,
		r.plan,
		r.check,
		r.approve,
		r.execute, // rolls back to the last commit point if a step fails
	)
}

// includeParked connects to those of the leaving nodes that are parked, and adds them to the view without votes.
func (r *removeRun) includeParked(ctx context.Context) error {
	v := r.task.View
	parked := v.ParkedNodes(r.spec.Nodes)
	r.client.readParked(ctx, v, parked, r.nodes)
	for _, n := range parked {
		v.Nodes = append(v.Nodes, *n)
	}
	return nil
}

func (r *removeRun) plan(ctx context.Context) (err error) {
	v := r.task.View
	makePlan := planner.Delete
	if r.separates {
		makePlan = planner.Separate
	}
	if r.task.Plan, err = makePlan(r.spec, v); err != nil {
		return err
	}
	if r.spec.Offline {
		r.task.Plan.Accepted = append(r.task.Plan.Accepted, declaredOff(r.task.View.Named(r.spec.Nodes))...)
	}
	if r.separates {
		companion.WarnOfSeparation(ctx, &r.task.Plan.Notes, v, r.nodes, r.spec.Nodes[0])
	} else {
		companion.WarnOfRemoval(ctx, &r.task.Plan.Notes, v, r.nodes, r.spec.Nodes)
	}
	return nil
}

// failedKeyChange returns err as warnings if the nodes have left, and only the later steps that change the key were
// rolled back. It returns nil for any other failure, and for an interrupt.
func failedKeyChange(ctx context.Context, t *Task, err error) problem.Problems {
	undone, isUndone := errors.AsType[*operation.UndoneError](err)
	haveNodesLeft := isUndone && undone.CommitPoint != ""
	if !haveNodesLeft || !t.Plan.Rekeys() {
		return nil
	}

	isInterrupted := errors.Is(ctx.Err(), context.Canceled) && errors.Is(err, context.Cause(ctx))
	if isInterrupted {
		return nil
	}

	ps := asNotes(undone.Cause, problem.Harmless("the step was rolled back, and the next problem names what is left"))
	ps.AddUndone(problem.CodeKeyOwed, "", howto.Step("Fix the error, then rotate the key", howto.Tool("key", "rotate")),
		"a step failed and was rolled back, so the authkey was not rotated even though %s", undone.CommitPoint)
	return ps
}
