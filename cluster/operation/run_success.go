package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// An operation that has reported success is never rolled back. Two rules ensure that together. Success is reported only
// when more than half of the journals record it. And a rollback does not begin without the journals of more than half of the
// nodes, unless the others show that the operation cannot have completed.

// isMostOf reports whether count nodes are more than half of those in the plan.
func isMostOf(plan *node.Plan, count int) bool { return 2*count > len(plan.Nodes) }

// recordSuccess closes the journal of an operation whose steps have all succeeded.
func (r *run) recordSuccess(ctx context.Context) error {
	missed := r.recordEnd(ctx, node.Done, nil)
	recorded := 0
	for _, name := range r.Names() {
		hadRecorded := slices.ContainsFunc(r.Logs[name], func(n node.Note) bool { return n.Phase == node.Done })
		if hadRecorded || !slices.Contains(node.NamedNodes(missed), name) {
			recorded++
		}
	}
	if isMostOf(r.Entry.Plan, recorded) || isDrill(r.Entry.Plan) { // a drill takes nodes down, and leaves nothing to roll back
		r.warnOfMissedEnd(missed)
		return nil
	}

	var ps problem.Problems
	ps.Add(problem.CodeUnfinished, "",
		howto.Join(howto.Step("Bring the other nodes back online before you resume the operation. Until then, do not roll it back"),
			howto.OrIf("If a node has failed permanently, remove it instead", howto.Tool("delnode", "--offline", "NODE"))),
		"the change is in effect, but only %d of %d nodes have recorded that", recorded, len(r.Names()))
	open := r.unfinishedError(node.JoinErrors(ps, missed), nil, "")
	if reached := lists.Without(r.Names(), node.NamedNodes(missed)); len(reached) > 0 {
		open.Node = reached[0]
	}
	return open
}

// checkNotReportedDone refuses a rollback if the nodes whose journals were not read may have recorded the operation's success.
func (r *run) checkNotReportedDone(o *Operation) error {
	unread := r.unreadNodes()
	if !isMostOf(o.entry.Plan, len(unread)) || isDrill(o.entry.Plan) || !o.mayHaveCompleted() {
		return nil
	}
	err := &problem.NodeError{Node: unread[0], Code: problem.CodeUnreachable,
		Err: errors.New("this node's journal is needed to determine whether the operation has already completed")}
	return err.With(howto.Join(howto.Step(fmt.Sprintf("Bring %s back online", problem.AndList(unread))), session.ThenUndo()))
}

// mayHaveCompleted reports whether every node whose journal was read has done all of its steps, and has not rolled any back.
func (o *Operation) mayHaveCompleted() bool {
	if o.State == StateUndoing || len(o.missing) > 0 {
		return false
	}
	for _, step := range o.entry.Plan.Steps {
		isOptional := step.Do.One || step.Do.Soft || op.Means(op.MayBeSkipped, step.Do.Ops...)
		for name := range o.logs {
			if !isOptional && slices.Contains(step.Do.Nodes, name) && !o.hasDone(name, step) {
				return false
			}
		}
	}
	return true
}
