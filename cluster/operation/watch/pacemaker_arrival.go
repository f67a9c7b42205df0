package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Services also move when a node comes into service, and may fail to start there. These moves are
// watched after every step that admits work, so no planner has to ask for that.

// isArriving reports whether services may be moving to a node that has come into service.
func (w *resources) isArriving() bool { return w.cameFrom != nil }

func (p *pacemaker) beforeArrival(ctx context.Context, step node.Step) {
	w := p.services
	isResumed := p.IsReopened() // then the forecast may be hours old
	if p.Entry.Plan.MovesNothing && !isResumed {
		return
	}

	_, snap := p.askPacemaker(ctx, "")
	if s := snap.State; s != nil {
		isFirstMove := !w.hasMoved && !p.hasEarlierRunMoved(step)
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

// awaitMoves waits for the moves that the step with this index has allowed, unless a later step waits
// for them. It fails only if a service was interrupted: the plan does not promise that Pacemaker becomes
// idle.
func (p *pacemaker) awaitMoves(ctx context.Context, i int) error {
	steps := p.Entry.Plan.Steps
	if !op.Means(op.AdmitsWork, steps[i].Do.Ops...) || !p.services.isArriving() || isAwaitedIn(steps[i+1:]) {
		return nil
	}

	for _, name := range steps[i].Do.Nodes {
		err := p.awaitJoinedAndIdle(ctx, name)
		if isOutage(err) || ctx.Err() != nil {
			return err
		}
		if node.LostConnection(err) {
			p.DropNode(name)
		}
		p.WarnOf("warning: could not verify that the resources have moved: ", node.WrapError(name, err))
	}
	for _, f := range p.services.harmlessFailures {
		p.Warn("warning: " + f.String())
	}
	return p.checkAfterArrival(ctx, steps[i].Do.Nodes[0])
}

func isOutage(err error) bool {
	failed, hasFailed := errors.AsType[*problem.NodeError](err)
	return hasFailed && failed.Code == problem.CodeResource
}

// checkAfterArrival finds damage that was not caused by a failed start on the new node. For example, a
// resource may have failed to stop, so that it is blocked or its old node was fenced.
func (p *pacemaker) checkAfterArrival(ctx context.Context, name string) error {
	w := p.services

	// Only answers count against the patience: Pacemaker starts nothing while it has no DC.
	answersLeft := int(p.patience()/time.Second) + 1
	last := p.awaitRunning(ctx, p.usualWait(), func(now status) (givesUp bool) {
		answersLeft--
		return answersLeft < 0 || len(w.downSinceArrival()) == 0 || len(w.fencingsSinceArrival(now.pacemaker)) > 0
	})

	if last.state() == stateUnknown {
		return p.judgeUnknownArrival(ctx, name)
	}
	if fencings := w.fencingsSinceArrival(last.pacemaker); len(fencings) > 0 {
		return p.incidentError(name, fencings)
	}
	if down := w.downSinceArrival(); len(down) > 0 {
		return cmp.Or(ctx.Err(), p.checkOutages(name, crm.Wait{}, last.pacemaker), strandedError(name, down))
	}
	return nil
}

// judgeUnknownArrival fails if a service was down when Pacemaker last answered, and otherwise leaves the check undone.
func (p *pacemaker) judgeUnknownArrival(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if down := p.services.downSinceArrival(); len(down) > 0 {
		return (&problem.NodeError{Node: name, Code: problem.CodeResource, Err: fmt.Errorf("cannot tell whether %s recovered: Pacemaker has stopped reporting its status", problem.AndList(down))}).With(session.HowToFindCause())
	}
	p.leaveUndone(problem.Refusal(problem.CodePacemaker, "", session.HowToFindCause(),
		"could not verify that the resources are running: Pacemaker is not reporting its status"))
	return nil
}

// downSinceArrival returns the services that were down in the last status, except those known to be down before the arrival.
func (w *resources) downSinceArrival() []string {
	if w.beforeArrival == nil {
		return w.stillDown()
	}
	return lists.Without(w.stillDown(), w.before.DownIn(w.beforeArrival))
}

// fencingsSinceArrival compares with the baseline if the state before the arrival is not known.
func (w *resources) fencingsSinceArrival(s *crm.State) (fencings []crm.Incident) {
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
		case op.Means(op.AwaitsIdle, s.Do.Ops...), op.Means(op.AdmitsWork, s.Do.Ops...):
			return true
		case op.Means(op.MovesWork, s.Do.Ops...), s.Do.AwaitsSteadyRing():
			return false
		}
	}
	return false
}

func (p *pacemaker) awaitJoinedAndIdle(ctx context.Context, name string) error {
	runtime, err := p.ReadRuntime(ctx, name)
	if err != nil {
		return err
	}
	n, err := p.Node(ctx, name)
	if err != nil {
		return err
	}

	wait := crm.Wait{Nodes: []node.ID{runtime.Quorum.NodeID}, IgnoresIncidents: true, IfRunning: true}
	return p.awaitIdle(ctx, name, n, wait, op.TimeLimit(op.AwaitIdle(wait)))
}

// checkArrival returns an error if a service was interrupted because it has failed on a node that came into service.
// down has the services that are down in the state.
func (w *resources) checkArrival(s *crm.State, down []string) error {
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
