package operation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// begin writes the journal on every node. If that fails on a node, nothing was
// changed anywhere.
func (r *run) begin(ctx context.Context) error {
	if err := r.Entry.Encode(); err != nil {
		return fmt.Errorf("failed to encode the journal entry: %w", err)
	}
	return node.Each(r.Names(), func(name string) error {
		n, err := r.Node(ctx, name)
		if err != nil {
			return node.WrapError(name, err)
		}
		paths, units := r.Entry.Plan.TouchedBy(name)
		err = n.Begin(ctx, r.Entry, r.Entry.Plan.BlobsFor(name), paths, units, r.ended)
		if u, ok := errors.AsType[*node.UnfinishedError](err); ok {
			return blockedByUnfinished(name, u)
		}
		return node.WrapError(name, err)
	})
}

// retireEntries closes the journal entries of an operation that did nothing. An
// entry that stays open does no harm, because its log shows that nothing was done.
func (r *run) retireEntries(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	_ = node.Each(r.Names(), func(name string) error {
		if r.Connection(name) == nil {
			return nil
		}
		return r.Connection(name).Retire(ctx, r.Entry.ID)
	})
}

// loadBlobs reads the new file contents from the journals. That is needed if the
// plan was itself read from a journal, since a plan there does not contain them. A
// single journal may lack some of the contents.
func (r *run) loadBlobs(ctx context.Context) error {
	blobs, err := readBlobs(ctx, r.Entry, r.Connection)
	if err == nil {
		r.Entry.Plan.Blobs = blobs
	}
	return err
}

// Blobs reads the new file contents of the operation from the journals of its nodes, by hash.
func (o *Operation) Blobs(ctx context.Context, nodes map[string]node.Node) (map[string][]byte, error) {
	return readBlobs(ctx, o.entry, func(name string) node.Node { return nodes[name] })
}

// readBlobs returns the contents that the entry's plan needs. It asks the nodes only if the plan lacks them.
func readBlobs(ctx context.Context, entry node.Entry, connection func(name string) node.Node) (map[string][]byte, error) {
	if p := entry.Plan; len(p.Blobs) > 0 || !p.NeedsBlobs() {
		return p.Blobs, nil
	}
	all := map[string][]byte{}
	var last error
	for _, name := range entry.Plan.NodeNames() {
		if connection(name) == nil {
			continue
		}
		blobs, err := connection(name).Blobs(ctx, entry.ID)
		if err != nil {
			last = node.WrapError(name, err)
			continue
		}
		maps.Copy(all, blobs)
	}
	if len(all) == 0 {
		return nil, last
	}
	return all, nil
}

// newEntry returns the journal entry of an operation that starts now.
func (x *Executor) newEntry(plan *node.Plan) node.Entry {
	started := time.Now().UTC().Truncate(time.Second)
	return node.Entry{
		Schema:  op.JournalSchema,
		ID:      newID(started),
		User:    x.User,
		Host:    x.Host,
		Started: started,
		Plan:    plan,
	}
}

// newID returns the id of a new operation. Ids sort by time, and two ids from the
// same second differ.
func newID(t time.Time) string {
	return fmt.Sprintf("%s-%04x", t.Format("20060102T150405"), uint16(time.Now().UnixNano()>>10))
}

// noteWaitAfterCommit records the step with this index in the journals if it waits for Pacemaker
// right after a commit point. Other waits are recorded only when they are over, so op undo would not
// know that the commit point was passed.
func (r *run) noteWaitAfterCommit(ctx context.Context, i int) {
	steps := r.Entry.Plan.Steps
	followsCommitPoint := i > 0 && steps[i-1].CommitPoint != ""
	if !followsCommitPoint || !op.Means(op.AwaitsIdle, steps[i].Do.Ops...) {
		return
	}

	_ = node.Each(steps[i].Do.Nodes, func(name string) error { // the step itself reports a node that fails
		n, err := r.Node(ctx, name)
		if err != nil {
			return err
		}
		return n.Do(ctx, r.Entry.ID, node.Note{Phase: node.Doing, Step: steps[i].ID}, nil, stepTimeout)
	})
}

// endJournal is recordEnd with a warning for each node that has missed the end.
func (r *run) endJournal(ctx context.Context, phase node.Phase, without map[string]bool) {
	r.warnOfMissedEnd(r.recordEnd(ctx, phase, without))
}

// recordEnd closes the journal in two phases. First every node records that the operation is over.
// Then every node removes it from its open operations. The error names the nodes that have missed the first phase.
//
// If any node has missed the first phase, the second one is skipped, so that this node can find out
// later how the operation ended. without are the nodes on which the operation is not over.
func (r *run) recordEnd(ctx context.Context, phase node.Phase, without map[string]bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()

	missed := node.Each(r.Names(), func(name string) error {
		if without[name] {
			return nil
		}

		n, err := r.Node(ctx, name)
		if err == nil {
			err = n.End(ctx, r.Entry.ID, phase)
		}
		return node.WrapError(name, err)
	})
	if missed != nil || len(without) > 0 {
		return missed
	}

	err := node.Each(r.Names(), func(name string) error {
		return node.WrapError(name, r.Connection(name).Retire(ctx, r.Entry.ID))
	})
	r.WarnOf("", err)
	return nil
}

func (r *run) warnOfMissedEnd(missed error) {
	for _, p := range problem.ProblemsOf(missed) {
		r.WarnWithRemedy(fmt.Sprintf("%s: could not record the end of the operation: %s", p.Node, p.Message),
			howto.Step("Update the node's journal later", howto.Tool("-H", p.Node, "op", "resume", r.Entry.ID)))
	}
}
