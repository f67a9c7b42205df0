package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/ssh"
)

// Services also move when a node comes into service, and may fail to start there. The executor
// recognises such a step by its Ops and watches the moves, so no planner has to ask for that.

// admitsWork reports whether a step lets services move to its nodes.
func admitsWork(s node.Step) bool {
	return slices.ContainsFunc(s.Do.Ops, func(o node.Op) bool {
		return o.Kind == op.KindUndrain || startsPacemaker(o) && !opHas(o, op.OnlyIfItRan)
	})
}

// isArriving reports whether services may be moving to a node that has come into service.
func (w *serviceWatch) isArriving() bool { return w.cameFrom != nil }

// watchArrival records where the services run before a step that admits work.
func (r *run) watchArrival(ctx context.Context, step node.Step) {
	w := r.services
	if w.before == nil {
		endsHAMaintenance := step.Do.HasOp(op.KindUndrain) && r.involvesHA()
		if endsHAMaintenance && len(w.guests) == 0 {
			r.warnOf("warning: ", r.watchGuestsOf(ctx, step.Do.Nodes))
		}
		return
	}

	isResumed := r.op != nil // then the forecast may be hours old
	if r.entry.Plan.MovesNothing && !isResumed {
		return
	}

	_, snap := r.askPacemaker(ctx, "")
	if s := snap.State; s != nil {
		isFirstMove := !w.hasMoved && !r.hasEarlierRunMoved(step)
		if isFirstMove && s.Activity() == "" {
			w.compareWith(s.Baseline())
		}
		w.noteResources(s)
		if !w.isArriving() {
			w.beforeArrival = s
		}
	}

	w.hasMoved = true
	w.cameFrom = maps.Clone(w.lastOn)
}

// awaitArrival waits for the moves that the step with this index has allowed, unless a later step waits
// for them. It fails only if a service was interrupted: the plan does not promise that Pacemaker becomes
// idle.
func (r *run) awaitArrival(ctx context.Context, i int) error {
	steps := r.entry.Plan.Steps
	if !admitsWork(steps[i]) || !r.services.isArriving() || isAwaitedIn(steps[i+1:]) {
		return nil
	}

	for _, name := range steps[i].Do.Nodes {
		err := r.awaitJoinedAndIdle(ctx, name)
		if isOutage(err) || ctx.Err() != nil {
			return err
		}
		if node.LostConnection(err) {
			r.dropNode(name)
		}
		r.warnOf("warning: could not verify that the resources have moved: ", node.WrapError(name, err))
	}
	for _, f := range r.services.harmlessFailures {
		r.warn("warning: " + f.String())
	}
	return r.checkAfterArrival(ctx, steps[i].Do.Nodes[0])
}

func isOutage(err error) bool {
	failed, hasFailed := errors.AsType[*problem.NodeError](err)
	return hasFailed && failed.Code == problem.CodeResource
}

// checkAfterArrival finds damage that was not caused by a failed start on the new node. For example, a
// resource may have failed to stop, so that it is blocked or its old node was fenced.
//
// It has its own polling loop, because it waits for resources to run, while awaitIdle waits for
// Pacemaker to become idle.
func (r *run) checkAfterArrival(ctx context.Context, name string) error {
	w := r.services
	if w.before == nil {
		return nil
	}

	// Only answers count against the patience: Pacemaker starts nothing while it has no DC.
	for waited := time.Duration(0); ; waited += time.Second {
		snap, ok := r.awaitServiceState(ctx)
		if !ok {
			return r.judgeUnknownArrival(ctx, name)
		}
		if fencings := w.fencingsSinceArrival(snap.pacemaker); len(fencings) > 0 {
			return r.incidentError(name, fencings)
		}

		down := w.downSinceArrival()
		if len(down) == 0 {
			return nil
		}
		if waited > w.patience() {
			return cmp.Or(r.checkOutages(name, crm.Wait{}, snap.pacemaker), strandedError(name, down))
		}
		if !pauseFor(ctx, time.Second) {
			return ctx.Err()
		}
	}
}

// judgeUnknownArrival fails if a service was down when Pacemaker last answered, and otherwise warns.
func (r *run) judgeUnknownArrival(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if down := r.services.downSinceArrival(); len(down) > 0 {
		return (&problem.NodeError{Node: name, Code: problem.CodeResource, Err: fmt.Errorf("cannot tell whether %s recovered: Pacemaker has stopped reporting its status", problem.AndList(down))}).With(howToFindCause())
	}
	r.warnWithRemedy("warning: could not verify that the resources are running: Pacemaker is not reporting its status", howToFindCause())
	return nil
}

// downSinceArrival returns the services that were down in the last snapshot, except those known to be down before the arrival.
func (w *serviceWatch) downSinceArrival() []string {
	if w.beforeArrival == nil {
		return w.stillDown()
	}
	return lists.Without(w.stillDown(), w.before.DownIn(w.beforeArrival))
}

// fencingsSinceArrival compares with the baseline if the state before the arrival is not known.
func (w *serviceWatch) fencingsSinceArrival(s *crm.State) (fencings []crm.Incident) {
	if w.beforeArrival != nil {
		return s.FencingsSince(w.beforeArrival)
	}
	for _, f := range w.before.DamageIn(s).Fencings {
		fencings = append(fencings, crm.Incident{Text: f.Text, Fenced: f.Node.Name})
	}
	return fencings
}

// isAwaitedIn reports whether one of the following steps waits for Pacemaker soon enough to notice an outage.
func isAwaitedIn(following []node.Step) bool {
	for _, s := range following {
		switch {
		case actHas(s.Do, op.WaitsForPacemaker), admitsWork(s):
			return true
		case movesServices(s), s.Do.Want != nil && s.Do.Want.Steady > 0:
			return false
		}
	}
	return false
}

func (r *run) awaitJoinedAndIdle(ctx context.Context, name string) error {
	runtime, err := r.readRuntime(ctx, name)
	if err != nil {
		return err
	}
	n, err := r.node(ctx, name)
	if err != nil {
		return err
	}
	reader, canAsk := n.(node.PacemakerReader)
	if !canAsk {
		return nil
	}

	wait := crm.Wait{Nodes: []node.ID{runtime.Quorum.NodeID}, IgnoresIncidents: true, IfRunning: true}
	return r.awaitIdle(ctx, name, reader, wait, op.TimeLimit(op.AwaitIdle(wait)))
}

// checkArrival returns an error if a service was interrupted because it has failed on a node that came into service.
// down has the services that are down in the state.
func (w *serviceWatch) checkArrival(s *crm.State, down []string) error {
	if !w.isArriving() || s.DC == "" {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	w.harmlessFailures = nil
	for _, f := range w.before.NewFailures(s) {
		if slices.Contains(w.cameFrom[f.Resource], f.Node) {
			continue
		}
		// Others may move resources between the nodes that were in service already.
		wasInService := w.beforeArrival != nil && slices.Contains(w.beforeArrival.NodesInService(), f.Node)
		if wasInService && !slices.Contains(down, f.Resource) {
			continue
		}
		// A resource with one instance was stopped for the move, even if it returned between two polls.
		hasLeft := f.Action == "start" && len(w.cameFrom[f.Resource]) > 0 && s.IsSingleService(f.Resource)
		if hasLeft || slices.Contains(down, f.Resource) {
			return failedMoveError(s, f)
		}
		w.harmlessFailures = append(w.harmlessFailures, f)
	}
	return nil
}

func failedMoveError(s *crm.State, f crm.Failure) error {
	remedy := howto.Join(
		howto.Step("Check the log on "+f.Node+" for the cause", howto.On(f.Node, "journalctl -u pacemaker")),
		howToCleanUp(),
		howto.Or(fmt.Sprintf("Alternatively, to ban %s from %s, run this on any member", f.Resource, f.Node),
			howto.OnAny(ssh.Quote(s.BanCommand(f.Resource, f.Node)...))))
	return (&problem.NodeError{Node: f.Node, Code: problem.CodeResource, Err: errors.New(f.String())}).With(remedy)
}
