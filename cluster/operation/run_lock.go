package operation

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/poll"
)

// lock takes the lock of every node. It locks the first node by name before the
// others. So if two runs try at the same time, one of them succeeds.
//
// If clusterctl dies, the shell on the node ends within about 30 s (ssh.Shell). The
// lock ends with it. If a command is still running, the lock lasts until it has ended.
func (r *run) lock(ctx context.Context) error {
	names := r.Names()
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	take := func(name string) error {
		if r.Connection(name) == nil {
			return nil
		}
		return r.LockNode(ctx, r.Connection(name))
	}
	if err := node.Each(names[:1], take); err != nil {
		return err
	}
	return node.Each(names[1:], take)
}

// lockPatience is longer than a shell waits for its client.
const lockPatience = 45 * time.Second

// lockAfter takes the locks as soon as the interrupted run has released them. The last command of
// that run may still be working, and a node that was cut off needs a while to notice that its client
// is gone.
func (r *run) lockAfter(ctx context.Context, o *Operation) error {
	var err error
	ended := func(error) {}
	for attempt := range poll.Attempts(ctx, lockPatience, poll.Every(retryPause)) {
		err = r.lock(ctx)
		held, isHeld := errors.AsType[*node.HeldError](err)
		isHeldByInterruptedRun := isHeld && held.Holder.Command == o.Command
		if !isHeldByInterruptedRun {
			ended(err)
			return err
		}
		if attempt == 0 {
			ended = r.Report("wait for the interrupted command to release its locks")
		}
	}

	ended(cmp.Or(ctx.Err(), err))
	return cmp.Or(context.Cause(ctx), err)
}

// checkUnchanged reads every node once more, now that no other clusterctl can change it.
// It refuses if anything that the plan was made from has changed.
func (r *run) checkUnchanged(ctx context.Context) error {
	if r.Entry.Plan.Seen == nil {
		return nil
	}

	var mu sync.Mutex
	facts := map[string]*node.Facts{}
	states := map[string]node.Seen{}
	err := node.Each(r.Names(), func(name string) error {
		f, err := r.Connection(name).Preconditions(ctx)
		if err != nil {
			return node.WrapError(name, err)
		}
		silence := f.NoAnswer()
		if silence != nil && r.Entry.Plan.Seen[name].Active {
			return (&problem.NodeError{Node: name, Code: silence.Code, Err: f.Runtime.Err}).With(silence.Remedy)
		}

		mu.Lock()
		defer mu.Unlock()
		facts[name] = f
		states[name] = f.SeenState()
		if f.Runtime != nil {
			r.NoteTimeouts(f.Runtime)
		}
		f.Runtime = nil // it is large, and no longer needed
		return nil
	})
	if err != nil {
		return err
	}

	var ps problem.Problems
	var all []*node.Facts
	for _, name := range r.Names() {
		all = append(all, facts[name])
		was := r.Entry.Plan.Seen[name]
		if what := was.WhatChanged(states[name]); what != "" {
			ps.Add(problem.CodeChanged, name, howto.Step("Run the command again"), "%s changed after the plan was made", what)
		}
	}

	if err := ps.Err(); err != nil {
		return err
	}

	r.ended = node.EndedOperations(all)
	return checkNoneUnfinished(facts)
}

// checkNoneUnfinished refuses if another operation was interrupted on any node. That node would refuse to begin, too. But by then,
// the nodes that the interrupted operation has not changed yet would have discarded their journal entries.
func checkNoneUnfinished(facts map[string]*node.Facts) error {
	return node.Each(slices.Sorted(maps.Keys(facts)), func(name string) error {
		for _, e := range facts[name].Ops {
			if e.Touched() && e.Ended() == "" {
				return blockedByUnfinished(name, &node.UnfinishedError{ID: e.ID})
			}
		}
		return nil
	})
}

func blockedByUnfinished(name string, err *node.UnfinishedError) error {
	return (&problem.NodeError{Node: name, Code: problem.CodeUnfinished, Err: err}).With(RemedyToEnd(name, err.ID))
}
