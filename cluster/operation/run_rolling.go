package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
)

// This file supports rolling plans, which take one node at a time out of service. They pause
// instead of rolling back (Plan.Pauses), and their steps outlast a connection.

const (
	reconnectLimit = 2 * time.Minute // an update may restart sshd or the network
	retryPause     = 500 * time.Millisecond
)

// pausedError reports that the operation stays open after a step has failed.
func (r *run) pausedError(step node.Step, cause error) error {
	e := &UnfinishedOpError{ID: r.Entry.ID, Node: r.Names()[0], Cause: cause, IsPaused: true}
	if others := lists.Without(r.Names(), slices.Concat(step.Do.Nodes, node.NamedNodes(cause))); len(others) > 0 {
		e.Node = others[0]
	}
	return e
}

// commitPointOfPaused describes what a plan that pauses has committed, such as installed packages, or
// returns "". last is the index of the last step that was begun.
func commitPointOfPaused(plan *node.Plan, last int) string {
	for _, step := range plan.Steps[:last+1] {
		if committed := op.TraitsOf(step.Do.Ops...).Committed; committed != "" {
			return committed
		}
	}
	return ""
}

// followPending continues a step that is still at work on a node. err is the result of the first attempt.
func (r *run) followPending(ctx context.Context, name string, step node.Step, err error) error {
	traits := op.TraitsOf(step.Do.Ops...)
	if traits.PendingLimit > 0 || errors.Is(err, node.ErrPending) {
		err = r.repeatWhilePending(ctx, name, step, cmp.Or(traits.PendingLimit, op.TimeLimit(step.Do.Ops...)), err)
	}
	if err == nil && traits.Has(op.InstallsUpdates) {
		r.warnOfKeptFiles(ctx, name)
	}
	return withRollingRemedy(name, traits, err)
}

// repeatStep sends a step to a node again, and reconnects first if necessary.
func (r *run) repeatStep(ctx context.Context, name string, step node.Step) error {
	n, err := r.Node(ctx, name)
	if err != nil {
		return err
	}
	ops := step.Do.OpsFor(name)
	return r.doOps(ctx, n, node.Note{Phase: node.Doing, Step: step.ID}, ops, op.TimeLimit(ops...)+r.MoreTime())
}

// repeatWhilePending sends a step again until it ends on the node. err is the result of the first attempt.
func (r *run) repeatWhilePending(
	ctx context.Context, name string, step node.Step, limit time.Duration, err error,
) error {
	awaited := awaitedInStep(step, []string{name})
	explain := r.ExplainChanges()

	isRepeated := false
	wait := poll.Wait{Limit: limit, Silence: reconnectLimit, Pause: poll.Every(retryPause)}
	last := wait.Until(ctx, func() poll.Answer {
		if isRepeated {
			err = r.repeatStep(ctx, name, step)
		}
		isRepeated = true

		switch {
		case errors.Is(err, node.ErrPending):
			explain("for " + awaited + ": " + err.Error())
			return poll.Pending
		case node.MayWorkLater(err):
			r.DropNode(name)
			return poll.Unknown
		}
		return poll.Final
	})

	if last == poll.Pending && ctx.Err() == nil {
		awaited = cmp.Or(op.Awaited(step.Do.OpsFor(name), ""), op.AwaitedStep)
		return fmt.Errorf("timed out after %s waiting for %s: %w", op.ShortDuration(limit), awaited, err)
	}
	return err
}

// followReboot waits until a node has booted. The node goes down when its lock is released. It has
// recorded its boot id, so the step succeeds only in the next boot, and can be sent any number of times.
func (r *run) followReboot(ctx context.Context, name string, step node.Step, err error) error {
	if !errors.Is(err, node.ErrPending) && !node.LostConnection(err) {
		return err
	}

	isLocal := r.HangUpForReboot(name)
	if isLocal {
		return (&problem.NodeError{Node: name, Code: problem.CodeUnfinished, Err: errors.New("this machine is about to reboot")}).
			With(howto.Step("After the reboot, resume the operation", howto.Tool("op", "resume")))
	}

	i := slices.IndexFunc(step.Do.Ops, func(o op.Op) bool { return op.Means(op.Reboots, o) })
	limit := time.Duration(step.Do.Ops[i].N) * time.Second
	ended := r.Report("wait for " + name + " to boot")

	for range poll.Retries(ctx, limit, poll.Every(retryPause)) {
		err = r.repeatStep(ctx, name, step)
		if err == nil || errors.Is(err, node.ErrOver) {
			ended(err)
			return err
		}
		r.DropNode(name)
	}

	ended(err)
	return &problem.NodeError{Node: name, Code: problem.CodeUnreachable, Remedy: howto.Step("Check the node's console, and make sure that it boots"),
		Err: fmt.Errorf("timed out after %s waiting for the node to reboot: %s",
			op.ShortDuration(limit), problem.ProblemsOf(err)[0].Message)}
}

func (r *run) warnOfKeptFiles(ctx context.Context, name string) {
	n, err := r.Node(ctx, name)
	var files []string
	if err == nil {
		files, err = node.KeptFiles(ctx, n, r.Entry.ID)
	}
	r.WarnOf("warning: cannot check for modified configuration files after the update: ", node.WrapError(name, err))
	for _, file := range files {
		format := "warning: %s: a locally modified configuration file was kept; compare it with the new version in %s"
		if slices.Contains([]string{".rpmsave", ".rpmorig", ".dpkg-bak"}, path.Ext(file)) {
			format = "warning: %s: a package replaced or removed a locally modified configuration file; your version was saved as %s"
		}
		r.Warn(fmt.Sprintf(format, name, file))
	}
}

// withRollingRemedy adds the remedy of the Ops to the error of a step that has failed on a node.
func withRollingRemedy(name string, traits op.Traits, err error) error {
	if !isPermanent(err) || traits.Remedy == howto.None {
		return err
	}
	if _, hasRemedy := errors.AsType[*problem.NodeError](err); hasRemedy {
		return err
	}

	code := problem.CodeStep
	if traits.Has(op.InstallsUpdates) {
		code = problem.CodePackages
	}
	return (&problem.NodeError{Node: name, Code: code, Err: err}).With(traits.Remedy)
}

// runHook runs the admin's own check of a step, if it has one.
func (r *run) runHook(ctx context.Context, step node.Step) error {
	if step.Hook == "" || r.executor.Hook == nil || len(step.Do.Nodes) == 0 {
		return nil
	}
	name := step.Do.Nodes[0]
	return node.WrapStepError(name, step.What, r.executor.Hook(ctx, step.Hook, name))
}

// awaitSteady waits until the members have seen the state of w for w.Steady without a break.
func (r *run) awaitSteady(ctx context.Context, post node.Postcondition) error {
	deadline := time.Now().Add(post.Steady + post.Deadline + r.MoreTime())
	for {
		broken := r.watchMembers(ctx, post)
		if broken == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return cmp.Or(ctx.Err(), broken)
		}
		if err := r.await(ctx, post); err != nil {
			return err
		}
	}
}

// watchMembers returns the first violation of w within w.Steady. A new ring id reveals one that began
// and ended between two polls.
func (r *run) watchMembers(ctx context.Context, post node.Postcondition) error {
	ring := ""
	pause := func(waited time.Duration) time.Duration { return min(post.Steady-waited+time.Millisecond, time.Second) }
	for range poll.Attempts(ctx, post.Steady, pause) {
		seen := r.AskNodes(ctx, node.MemberNames(post.Members))
		for _, m := range post.Members {
			rt := seen[m.Name].Runtime
			if rt == nil {
				return node.WrapError(m.Name, seen[m.Name].Err)
			}

			ring = cmp.Or(ring, rt.Quorum.RingID)
			missing := cmp.Or(post.WhatIsMissing(rt), post.MissingConnection(m, rt))
			if missing == "" && ring != rt.Quorum.RingID {
				missing = "the membership changed"
			}
			if missing != "" {
				return (&problem.NodeError{Node: m.Name, Code: problem.CodeNotFormed,
					Err: fmt.Errorf("the cluster did not remain stable for %s: %s", post.Steady, missing)}).With(session.HowToReadCorosyncLog())
			}
		}
	}
	return ctx.Err()
}

// checkOthersUp refuses to take a node down unless all other members run and see each other, even
// if quorum could do without two. They must have been asked.
func (r *run) checkOthersUp(others []node.Member, seen session.Snapshot) error {
	for _, m := range others {
		if !slices.Contains(r.Names(), m.Name) { // it takes no part, so it was not asked
			continue
		}
		missing := node.Postcondition{Members: others}.WhatIsMissing(seen[m.Name].Runtime)
		if !seen.IsRunning(m.Name) && !seen.IsStopped(m.Name) {
			missing = "this node is unreachable"
		}
		if missing != "" {
			return &problem.NodeError{Node: m.Name, Code: problem.CodeNotFormed, Remedy: howto.Step("Bring all other members back online first"),
				Err: fmt.Errorf("cannot take a node down unless all other members are up: %s", missing)}
		}
	}
	return nil
}
