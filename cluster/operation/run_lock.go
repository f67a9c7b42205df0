package operation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// lock takes the lock of every node. It locks the first node by name before the
// others. So if two runs try at the same time, one of them succeeds.
//
// If clusterctl dies, the shell on the node ends within about 30 s (ssh.Shell). The
// lock ends with it. If a command is still running, the lock lasts until it has ended.
func (r *run) lock(ctx context.Context) error {
	names := r.names()
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	take := func(name string) error {
		if r.nodes[name] == nil {
			return nil
		}
		return r.lockNode(ctx, r.nodes[name])
	}
	if err := node.Each(names[:1], take); err != nil {
		return err
	}
	return node.Each(names[1:], take)
}

// lockAfter takes the locks as soon as the interrupted run has released them. The last command of
// that run may still be working, and a node that was cut off needs a while to notice that its client
// is gone.
func (r *run) lockAfter(ctx context.Context, o *Operation) error {
	deadline := time.Now().Add(cmp.Or(r.Patience, 45*time.Second))
	ended := func(error) {}
	for attempt := 0; ; attempt++ {
		err := r.lock(ctx)
		held, isHeld := errors.AsType[*node.HeldError](err)
		isHeldByInterruptedRun := isHeld && held.Holder.Command == o.Command
		if !isHeldByInterruptedRun || time.Now().After(deadline) {
			ended(err)
			return err
		}

		if attempt == 0 {
			ended = r.report("wait for the interrupted command to release its locks")
		}
		if !pauseFor(ctx, 500*time.Millisecond) {
			ended(ctx.Err())
			return context.Cause(ctx)
		}
	}
}

func (r *run) lockNode(ctx context.Context, n node.Node) error {
	err := n.Lock(ctx, node.Holder{Command: r.entry.Plan.Command, User: r.User, Host: r.Host})
	if held, ok := errors.AsType[*node.HeldError](err); ok {
		return &problem.NodeError{Node: n.Name(), Code: problem.CodeHeld, Err: held,
			Remedy: "Wait for the other command to finish, then try again."}
	}
	return node.WrapError(n.Name(), err)
}

// checkUnchanged reads every node once more, now that no other clusterctl can change it.
// It refuses if anything that the plan was made from has changed.
func (r *run) checkUnchanged(ctx context.Context) error {
	if r.entry.Plan.Seen == nil {
		return nil
	}

	var mu sync.Mutex
	facts := map[string]*node.Facts{}
	states := map[string]node.Seen{}
	err := node.Each(r.names(), func(name string) error {
		f, err := r.nodes[name].Relied(ctx)
		if err != nil {
			return node.WrapError(name, err)
		}
		silence := f.NoAnswer()
		if silence != nil && r.entry.Plan.Seen[name].Active {
			return (&problem.NodeError{Node: name, Code: silence.Code, Err: f.Runtime.Err}).With(silence.HowTo())
		}

		mu.Lock()
		defer mu.Unlock()
		facts[name] = f
		states[name] = f.SeenState()
		if f.Runtime != nil {
			r.noteTimeouts(f.Runtime)
		}
		f.Runtime = nil // it is large, and no longer needed
		return nil
	})
	if err != nil {
		return err
	}

	var ps problem.Problems
	var all []*node.Facts
	for _, name := range r.names() {
		all = append(all, facts[name])
		was := r.entry.Plan.Seen[name]
		if what := was.WhatChanged(states[name]); what != "" {
			ps.Add(problem.CodeChanged, name, "Run the command again.", "%s changed after the plan was made", what)
		}
	}

	r.ended = node.EndedOperations(all)
	return ps.Err()
}
