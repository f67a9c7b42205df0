package operation

import (
	"context"
	"errors"
	"maps"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/foreign"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// keepForeignChanges adapts the rest of the plan to what other people have changed on these nodes. It
// writes only to the journals. It returns the acts that must run before a resumed step.
func (r *run) keepForeignChanges(ctx context.Context, rest foreign.Rest, names []string) ([]node.Act, error) {
	rest.Plan = r.planned
	r.Entry.Plan = r.planned

	files, err := r.readFiles(ctx, rest, names)
	if err != nil || len(rest.Changes(files)) == 0 {
		return nil, err
	}

	names = slices.Sorted(maps.Keys(files))
	facts, err := session.FromEachNode(ctx, r.Session, names, func(_ string, n node.Node) (*node.Facts, error) {
		return n.Facts(ctx, nil)
	})
	if err != nil {
		return nil, err
	}

	result := rest.Reconcile(files, facts)
	mayOverwrite := r.executor.Overwrite && r.op != nil && !result.LowersVersion()
	if len(result.Conflicts) > 0 && !mayOverwrite {
		r.noteStoppedNodes(facts)
		return nil, conflictError{rest.Refusals(r.Entry.ID, result.Conflicts, howToSetAside(r.Entry.ID, r.Names()))}
	}

	if r.planned.Blobs == nil {
		r.planned.Blobs = map[string][]byte{}
	}
	maps.Copy(r.planned.Blobs, result.Blobs)
	result.Plan.Blobs = r.planned.Blobs

	_, err = session.FromEachNode(ctx, r.Session, names, func(name string, n node.Node) (struct{}, error) {
		return struct{}{}, n.Amend(ctx, r.Entry.ID, result.Blobs, result.AcceptedOn(name))
	})
	if err != nil {
		return nil, err
	}

	r.WarnOf("warning: ", result.Notes(r.Entry.ID))
	r.Entry.Plan = result.Plan
	return result.CatchUp, nil
}

// noteStoppedNodes records the members that a refused rollback leaves stopped. The error names them first.
func (r *run) noteStoppedNodes(facts map[string]*node.Facts) {
	stopped := lists.Filter(r.Names(), func(name string) bool {
		wasRunning := r.planned.Seen[name].Version > 0
		isStopped := facts[name] != nil && facts[name].Runtime == nil
		return wasRunning && isStopped
	})
	r.work.NoteStopped(stopped)
}

// readFiles returns the files that the rest would replace, for the nodes that have any.
func (r *run) readFiles(ctx context.Context, rest foreign.Rest, names []string) (map[string]op.JournalFiles, error) {
	names = lists.Filter(names, func(name string) bool { return len(rest.Paths(name)) != 0 })
	files, err := session.FromEachNode(ctx, r.Session, names, func(name string, n node.Node) (op.JournalFiles, error) {
		return n.ReadFiles(ctx, r.Entry.ID, rest.Paths(name))
	})
	maps.DeleteFunc(files, func(_ string, own op.JournalFiles) bool { return own == nil })
	return files, err
}

// resumeWithForeignChanges prepares a resume that begins with the step with index first.
func (r *run) resumeWithForeignChanges(ctx context.Context, first, lastBegun int) error {
	acts, err := r.keepForeignChanges(ctx, foreign.Rest{First: first, Last: lastBegun}, r.Names())
	if err != nil {
		return err
	}
	for _, act := range acts {
		step := node.Step{ID: r.planned.Steps[first].ID + "/merge", What: "increase config_version in corosync.conf", Do: act}
		if err := r.sendStep(ctx, step); err != nil {
			return r.unfinishedError(err, nil, "")
		}
	}
	return nil
}

// keepForeignChanges merges other people's edits into a rollback that ends at the step with index first.
// Like an act, it waits for lost nodes.
func (rb *rollback) keepForeignChanges(ctx context.Context, first int) error {
	rest := foreign.Rest{
		Undoes:        true,
		First:         first,
		Last:          rb.last,
		IsLate:        rb.isLate(),
		HasJustFailed: rb.run.hasJustFailed,
	}

	var err error
	for attempt := range maxLosses + 1 {
		if attempt > 0 {
			rb.takeSnapshot(ctx) // waits for lost nodes, or leaves them out
		}

		names := rb.presentNodes()
		if rest.IsLate {
			names = lists.Filter(names, rb.isLateNode)
		}

		_, err = rb.run.keepForeignChanges(ctx, rest, names)
		_, isConflict := errors.AsType[conflictError](err)
		if err == nil || isConflict {
			break
		}
	}

	rb.plan = rb.run.Entry.Plan
	return err
}

// conflictError refuses to overwrite what other people have changed.
type conflictError struct{ problem.Problems }

func (e conflictError) Unwrap() error { return e.Problems }
