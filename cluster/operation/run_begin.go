package operation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// checkNotBegunNodes checks the nodes on which the operation has not begun. It
// refuses if such a node has other files than the plan was made from: the cluster
// may have been changed since the interruption.
func (r *run) checkNotBegunNodes(ctx context.Context) error {
	var ps problem.Problems
	for _, name := range r.names() {
		was, relied := r.entry.Plan.Seen[name]
		if len(r.logs[name]) > 0 || !relied {
			continue
		}
		f, err := r.nodes[name].Relied(ctx)
		if err != nil {
			return node.WrapError(name, err)
		}
		was.Active, was.Version, was.Quorate, was.Members = false, 0, false, nil
		if what := was.WhatChanged(node.Seen{Conf: f.Conf.Hash, Key: f.Key.Hash}); what != "" {
			ps.Add(problem.CodeChanged, name, problem.ToolCommand("op", "undo", r.entry.ID), "%s changed since the operation was interrupted", what)
		}
	}
	return ps.Err()
}

// lookAgain reads every node once more, now that no other clusterctl can change it.
// It refuses if anything that the plan was made from has changed.
func (r *run) lookAgain(ctx context.Context) error {
	if r.entry.Plan.Seen == nil {
		return nil
	}
	facts := make(map[string]*node.Facts)
	seen := make(map[string]node.Seen)
	var mu sync.Mutex
	err := node.Each(r.names(), func(name string) error {
		f, err := r.nodes[name].Relied(ctx)
		if err != nil {
			return node.WrapError(name, err)
		}
		if p := f.NoAnswer(); p != nil && r.entry.Plan.Seen[name].Active {
			return &problem.NodeError{Node: name, Code: p.Code, Remedy: p.Remedy, Err: f.Runtime.Err}
		}
		mu.Lock()
		defer mu.Unlock()
		facts[name], seen[name] = f, f.SeenState()
		if f.Runtime != nil {
			r.noteTimeouts(f.Runtime)
		}
		f.Runtime = nil // it takes much memory
		return nil
	})
	if err != nil {
		return err
	}
	var ps problem.Problems
	var all []*node.Facts
	for _, name := range r.names() {
		all = append(all, facts[name])
		was, is := r.entry.Plan.Seen[name], seen[name]
		if what := was.WhatChanged(is); what != "" {
			ps.Add(problem.CodeChanged, name, "run the command again", "%s changed while this began", what)
		}
	}
	r.ended = node.EndedOperations(all)
	return ps.Err()
}

// readAgain takes the locks and reads the journals again. The interrupted run may
// have continued for a while since they were last read.
func (r *run) readAgain(ctx context.Context, op *Operation) (*Operation, error) {
	if err := r.lockAfter(ctx, op); err != nil {
		return nil, err
	}
	now := &Operation{ID: op.ID, Command: op.Command, entry: op.entry, logs: map[string][]node.Note{}}
	var mu sync.Mutex
	err := node.Each(r.names(), func(name string) error {
		n := r.nodes[name]
		if n == nil {
			return nil
		}
		e, err := n.Journal(ctx, op.ID)
		if err != nil {
			return node.WrapError(name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		if now.logs[name] = nil; e != nil {
			now.logs[name] = e.Log
		} else {
			now.missing = append(now.missing, name)
		}
		return nil
	})
	now.State, now.Step = now.judgeState(false)
	r.logs = now.logs
	return now, err
}

// begin writes the journal on every node. If that fails on a node, nothing was
// changed anywhere.
func (r *run) begin(ctx context.Context) error {
	if err := r.entry.Encode(); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	return node.Each(r.names(), func(name string) error {
		n, err := r.node(ctx, name)
		if err != nil {
			return node.WrapError(name, err)
		}
		paths, units := r.entry.Plan.TouchedBy(name)
		err = n.Begin(ctx, r.entry, r.entry.Plan.BlobsFor(name), paths, units, r.ended)
		if u, ok := errors.AsType[*node.UnfinishedError](err); ok {
			return (&problem.NodeError{Node: name, Code: problem.CodeUnfinished, Err: u}).Advise(HowToEndOperation(name, u.ID))
		}
		return node.WrapError(name, err)
	})
}

// retireEntries closes the journal entries of an operation that did nothing. An
// entry that stays open does no harm, because its log shows that nothing was done.
func (r *run) retireEntries(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	_ = node.Each(r.names(), func(name string) error {
		if r.nodes[name] == nil {
			return nil
		}
		return r.nodes[name].Retire(ctx, r.entry.ID)
	})
}

// loadBlobs reads the new file contents from the journals. That is needed if the
// plan was itself read from a journal, since a plan there does not contain them. A
// single journal may lack some of the contents.
func (r *run) loadBlobs(ctx context.Context) error {
	if len(r.entry.Plan.Blobs) > 0 || !r.entry.Plan.NeedsBlobs() {
		return nil
	}
	all := map[string][]byte{}
	var last error
	for _, name := range r.names() {
		if r.nodes[name] == nil {
			continue
		}
		blobs, err := r.nodes[name].Blobs(ctx, r.entry.ID)
		if err != nil {
			last = node.WrapError(name, err)
			continue
		}
		maps.Copy(all, blobs)
	}
	if len(all) == 0 {
		return last
	}
	r.entry.Plan.Blobs = all
	return nil
}
