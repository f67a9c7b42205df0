package operation

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// failedUndoError reports that Undo has stopped. If it needs members that may never return, the
// error names a last resort, because the open operation would keep delnode from removing them.
func (r *run) failedUndoError(ctx context.Context, err error, commitPoint string) error {
	unread := r.unreadNodes()
	if isCausedByAbsence(unread, err) {
		present := lists.Without(r.names(), unread)
		seen := r.askNodes(ctx, present)
		if gone := seen.goneMembers(r.entry.Plan, unread); len(gone) > 0 {
			err = node.JoinErrors(err, howToGiveUp(r.entry.ID, gone, lists.Without(present, r.op.missing)))
		}
	}

	cause := r.recovery.explain(errors.New("the operation was interrupted"))
	return r.unfinishedError(cause, err, commitPoint)
}

// isCausedByAbsence reports whether the absence of these nodes explains every problem in err.
func isCausedByAbsence(absent []string, err error) bool {
	for _, p := range problem.ProblemsOf(err) {
		isExplained := p.Code == problem.CodeQuorum || slices.Contains(absent, p.Node)
		if !isExplained || p.Code == problem.CodeNotRestored {
			return false
		}
	}
	return len(absent) > 0
}

// goneMembers returns the members of a plan among the absent nodes. The result is empty if
// another node still sees one of them, or does not answer.
func (s snapshot) goneMembers(plan *node.Plan, absent []string) []string {
	var names []string
	var ids []node.ID
	for _, m := range plan.AwaitedMembers() {
		if slices.Contains(absent, m.Name) && !slices.Contains(names, m.Name) {
			names = append(names, m.Name)
			ids = append(ids, m.ID)
		}
	}
	if s.seesMember(ids) || len(s.silentNodes()) > 0 {
		return nil
	}
	return names
}

// howToGiveUp returns a warning that says how to end an operation by hand.
func howToGiveUp(id string, gone, present []string) problem.Problems {
	names := problem.AndList(gone)
	remedy := howto.Join(
		howto.Step("First power off "+names+" permanently. Otherwise, a split brain can destroy data"),
		howto.Step("Then save the details of the operation", howto.Tool("op", "show")),
		howToSetAside(id, present))
	return problem.Problems{problem.NewWith(problem.Warning, problem.CodeUnfinished, "", remedy,
		"if %s cannot be recovered, you can abandon the incomplete operation as a last resort; "+
			"stopped services will stay stopped, and on nodes where corosync was restarted, "+
			"its current settings will stay in effect until the next restart",
		names)}
}
