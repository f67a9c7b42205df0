package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
	"clusterctl/ssh"
)

const (
	joinLimit  = 3 * time.Minute  // the first election takes dc-deadtime, 20 s by default
	fenceLimit = 30 * time.Second // for the other nodes to report the fencing of a node that is lost

	membersCheckDelay = 5 * time.Second // most nodes have joined by then, and need no check
)

// awaitIdle waits until the nodes of w have joined and Pacemaker is idle. It asks the DC only after it
// has seen them join, because the DC is also idle before that.
func (p *pacemaker) awaitIdle(
	ctx context.Context, name string, reader node.Node, w crm.Wait, limit time.Duration,
) error {
	began := time.Now()
	wait := &idleWait{pacemaker: p, name: name, wait: w, busyAt: time.Now()}
	explain := p.ExplainChanges()

	checkMembers := sync.OnceValue(func() error { return p.checkCanJoin(ctx, name, w) })
	haveJustJoined := false
	pause := func(waited time.Duration) time.Duration {
		if haveJustJoined { // then the DC is asked at once
			return 0
		}
		return managerPause(waited)
	}

	var awaited string
	var err error
	loop := poll.Wait{Limit: limit, Silence: joinLimit + p.MoreTime(), Pause: pause}
	last := loop.Until(ctx, func() poll.Answer {
		askedDC := wait.dc
		var look node.PacemakerLook
		if look, err = reader.LookAtPacemaker(ctx, askedDC); err == nil {
			awaited, err = wait.judgePoll(look)
		}
		if err == nil && awaited != "" && wait.dc == "" && time.Since(began) > membersCheckDelay {
			err = checkMembers()
		}
		if err != nil || awaited == "" {
			return poll.Final
		}

		haveJustJoined = askedDC == "" && wait.dc != ""
		if !haveJustJoined {
			explain("for " + awaited)
		}
		if wait.dc == "" {
			return poll.Unknown
		}
		return poll.Pending
	})

	if last == poll.Final {
		return err
	}
	return cmp.Or(ctx.Err(),
		pacemakerError(name, waitRemedy(w), "timed out after %s waiting for %s", time.Since(began).Round(time.Second), awaited))
}

// checkCanJoin returns an error if an awaited node is no member of corosync, because its Pacemaker cannot join then.
// A rollback keeps waiting, since it has no other way.
func (p *pacemaker) checkCanJoin(ctx context.Context, name string, w crm.Wait) error {
	if p.recovery != nil || w.IgnoresIncidents || len(w.Nodes) == 0 {
		return nil
	}

	if rt, err := p.ReadRuntime(ctx, name); err == nil && rt.Err == nil {
		if absent := lists.Filter(w.Nodes, func(id node.ID) bool { return !session.HasMember(rt.Quorum, id) }); len(absent) > 0 {
			return pacemakerError(name, session.HowToFindCause(), "node id %d cannot join Pacemaker, because it is not a corosync member", absent[0])
		}
	}
	return nil
}

// idleWait is the state of one call of awaitIdle.
type idleWait struct {
	pacemaker *pacemaker
	name      string // the node that is polled
	wait      crm.Wait

	dc     string    // the DC to ask in the next poll; "" until the nodes have joined
	busyAt time.Time // when Pacemaker was last seen busy, or else when the wait began

	hasAnswered bool // the node has crm_mon, so an empty answer is a failed read
}

// judgePoll returns what is still awaited after a poll, or "" if the wait is over. It also chooses the DC that
// the next poll asks.
func (w *idleWait) judgePoll(snap node.PacemakerLook) (awaited string, err error) {
	askedDC := w.dc
	w.dc = ""

	// 1. Pacemaker must run and answer.
	w.hasAnswered = w.hasAnswered || snap.Unit.Active != ""
	switch {
	case snap.Unit.Active == "" && w.hasAnswered:
		return "Pacemaker to respond on " + w.name, nil
	case snap.Unit.Active == "", w.wait.IfRunning && !snap.Unit.Running():
		return "", nil
	case !snap.Unit.Running():
		return "", pacemakerError(w.name, howto.Step("Start Pacemaker on the node", howto.Tool("start", w.name)),
			"Pacemaker is not running (%s); last log lines:\n%s", snap.Unit.Active, snap.Log)
	case snap.State == nil:
		return "Pacemaker to respond on " + w.name, nil
	}

	// 2. Nothing may have failed, and the nodes must have joined.
	state := snap.State
	down := w.pacemaker.services.noteResources(state)
	if err := w.pacemaker.checkIncidents(w.name, w.wait, state, down); err != nil {
		return "", err
	}
	if w.wait.IfMaintenance && !state.Maintenance {
		return "", nil
	}
	if missing := w.wait.Missing(state); missing != "" {
		return missing, nil
	}

	// 3. The DC must be idle. Its answer counts only if it is still the DC.
	if snap.IsIdle && state.DC == askedDC {
		isOver, err := w.judgeIdleState(state, down)
		if err != nil || isOver {
			return "", err
		}
	} else {
		w.busyAt = time.Now()
	}

	w.dc = state.DC
	return cmp.Or(state.Activity(), "Pacemaker to become idle"), nil
}

// judgeIdleState reports whether the wait is over, now that Pacemaker is idle. If services that should move are
// still down, Pacemaker gets some time to start them elsewhere.
func (w *idleWait) judgeIdleState(state *crm.State, down []string) (isOver bool, err error) {
	if err := w.pacemaker.checkOutages(w.name, w.wait, state); err != nil {
		return false, err
	}

	services := w.pacemaker.services
	if len(down) == 0 || !services.isAwaitingMove {
		return true, nil
	}
	if time.Since(w.busyAt) > w.pacemaker.patience() {
		return false, strandedError(w.name, down)
	}
	return false, nil
}

// awaitPacemakerFor does the waiting for ops that begin with op.AwaitIdle. The Op is sent afterwards,
// so its note in the journal means that Pacemaker was idle.
func (p *pacemaker) awaitPacemakerFor(ctx context.Context, n node.Node, ops []op.Op, limit time.Duration) error {
	beginsWithWait := len(ops) > 0 && op.Means(op.AwaitsIdle, ops[0])
	if !beginsWithWait {
		return nil
	}

	wait, err := op.WaitOf(ops[0])
	if err != nil {
		return err
	}
	return p.awaitIdle(ctx, n.Name(), n, wait, limit)
}

// checkIncidents returns an error for the incidents that end a wait at once. down lists the services
// that are down in s.
func (p *pacemaker) checkIncidents(name string, w crm.Wait, s *crm.State, down []string) error {
	incidents := w.NewIncidents(s)
	isGoingForward := p.recovery == nil
	if isGoingForward && !hasFencing(incidents) {
		if err := p.services.checkArrival(s, down); err != nil {
			return err
		}
	}

	if len(incidents) > 0 {
		return p.incidentError(name, incidents)
	}
	return nil
}

func hasFencing(incidents []crm.Incident) bool {
	return slices.ContainsFunc(incidents, func(i crm.Incident) bool { return i.Fenced != "" })
}

// checkOutages refuses an idle state in which a resource is down that ran before. A wait accepts
// an action that had failed before and fails again, but only if the resource recovers.
func (p *pacemaker) checkOutages(name string, w crm.Wait, s *crm.State) error {
	before := p.Entry.Plan.Pacemaker
	if before == nil || w.IgnoresIncidents {
		return nil
	}
	var incidents []crm.Incident
	for _, o := range before.DamageIn(s).Outages {
		if len(o.RunsOn) == 0 { // a clone lacks the instance of a node that is stopped now
			incidents = append(incidents, crm.Incident{Text: describeOutage(o)})
		}
	}
	if len(incidents) == 0 {
		return nil
	}
	return p.incidentError(name, incidents)
}

func strandedError(name string, down []string) error {
	return (&problem.NodeError{Node: name, Code: problem.CodeResource,
		Err: fmt.Errorf("contrary to the plan, Pacemaker did not start %s on any other node", problem.AndList(down))}).With(howto.Step("Check the placement scores of the resources on any member", howto.OnAny("crm_simulate --live-check --show-scores")))
}

func waitRemedy(w crm.Wait) howto.Remedy {
	if w.IfMaintenance {
		return howto.Join(howto.Step("Bring all nodes back into the cluster"),
			howto.OrIf("If a node is permanently powered off, turn off maintenance mode manually on another node",
				howto.OnAny("crm_attribute -n maintenance-mode -D")),
			session.ThenUndo())
	}
	return howto.Step("Check the state of Pacemaker", howto.Tool("status"))
}

func pacemakerError(name string, remedy howto.Remedy, format string, args ...any) error {
	return (&problem.NodeError{Node: name, Code: problem.CodePacemaker, Err: fmt.Errorf(format, args...)}).With(remedy)
}

// incidentError describes new incidents that a node has reported, and remembers the nodes that were fenced.
func (p *pacemaker) incidentError(name string, incidents []crm.Incident) error {
	var texts []string
	code := problem.CodeResource
	remedy := howToCleanUp()

	for i, incident := range incidents {
		hasLaterStage := slices.ContainsFunc(incidents[i+1:], func(later crm.Incident) bool {
			return later.Fenced != "" && later.Fenced == incident.Fenced
		})
		if !hasLaterStage {
			texts = lists.AppendNew(texts, incident.Text)
		}

		if incident.Fenced != "" {
			p.fenced.Store(incident.Fenced, true)
			code = problem.CodeFenced
			remedy = p.fencingRemedy(incident.Fenced)
		}
	}

	return (&problem.NodeError{Node: name, Code: code, Err: errors.New(strings.Join(texts, "; "))}).With(remedy)
}

func (p *pacemaker) fencingRemedy(name string) howto.Remedy {
	remedy := howto.Join(
		howto.Step("The usual cause is a resource that failed to stop. Check the log on the DC", howto.Manual("journalctl -u pacemaker")),
		howToStartRepaired(name))

	// The waits of the plan stop at every fencing that is newer than the plan.
	if mayBeResumed := p.Entry.Plan.Pauses || p.IsReopened(); mayBeResumed {
		remedy = howto.Join(remedy, howto.Step("Before resuming, clear the fencing history on any member",
			howto.OnAny(ssh.Quote("stonith_admin", "--cleanup", "--history", name))))
	}
	return remedy
}

// isFenced reports whether pacemaker has fenced the node during this run. A rollback starts nothing there.
func (p *pacemaker) isFenced(name string) bool {
	_, isFenced := p.fenced.Load(name)
	return isFenced
}

// watchStop polls Pacemaker on another node while a step stops it, and reports which resource the stop
// is waiting for. Pass the step's error to end, which replaces it if a node was fenced.
func (p *pacemaker) watchStop(ctx context.Context, step node.Step) (end func(error) error) {
	if !op.Means(op.StopsPacemaker, step.Do.Ops...) {
		return func(err error) error { return err }
	}
	witness, wait := p.findWitness(ctx, step)
	if witness == nil {
		return suspectFencing
	}

	watch := &stopWatcher{pacemaker: p, witness: witness, wait: wait, explain: p.ExplainChanges()}
	stepCtx, stepEnded := context.WithCancel(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for range poll.Retries(stepCtx, poll.NoLimit, poll.Every(time.Second)) {
			watch.poll(ctx)
		}
	}()

	return func(err error) error {
		stepEnded()
		<-watched

		if len(node.LostNodes(err)) > 0 {
			watch.awaitFencing(ctx)
		}
		if hasFencing(watch.incidents) {
			return p.incidentError(step.Do.Nodes[0], watch.incidents)
		}
		return err
	}
}

// stopWatcher is the state of one call of watchStop.
type stopWatcher struct {
	pacemaker *pacemaker
	witness   node.Node
	wait      crm.Wait
	explain   func(awaited string)

	incidents []crm.Incident // of all polls, because Pacemaker forgets a failed stop once it has fenced the node
}

func (w *stopWatcher) poll(ctx context.Context) {
	snap, err := w.witness.LookAtPacemaker(ctx, "")
	if err != nil || snap.State == nil {
		return
	}

	w.pacemaker.services.noteResources(snap.State)
	if activity := snap.State.Activity(); activity != "" {
		w.explain("for " + activity)
	}

	for _, incident := range w.wait.NewIncidents(snap.State) {
		if !slices.Contains(w.incidents, incident) {
			w.incidents = append(w.incidents, incident)
			w.pacemaker.Warn("warning: " + incident.Text)
		}
	}
}

// awaitFencing gives the witness time to report that a lost node was fenced.
func (w *stopWatcher) awaitFencing(ctx context.Context) {
	if hasFencing(w.incidents) {
		return
	}
	for range poll.Retries(ctx, fenceLimit, poll.Every(time.Second)) {
		if w.poll(ctx); hasFencing(w.incidents) {
			return
		}
	}
}

// findWitness returns a node on which pacemaker keeps running during a step, and the wait that
// follows the step there. The node is nil if the plan has no such wait.
func (p *pacemaker) findWitness(ctx context.Context, step node.Step) (node.Node, crm.Wait) {
	steps := p.Entry.Plan.Steps
	next := slices.IndexFunc(steps, func(s node.Step) bool { return s.ID == step.ID }) + 1
	if next == len(steps) || !op.Means(op.AwaitsIdle, steps[next].Do.Ops...) {
		return nil, crm.Wait{}
	}
	wait, _ := op.WaitOf(steps[next].Do.Ops[0]) // the next step reports an error
	for _, name := range lists.Without(steps[next].Do.Nodes, step.Do.Nodes) {
		if n, err := p.Node(ctx, name); err == nil {
			return n, wait
		}
	}
	return nil, wait
}

// suspectFencing adds the likely cause to the error of nodes that were lost while pacemaker stopped there.
func suspectFencing(err error) error {
	errs := []error{err}
	for _, name := range node.LostNodes(err) {
		errs = append(errs, pacemakerError(name, howto.Step("Check the log on the DC", howto.Manual("journalctl -u pacemaker")),
			"the node may have been fenced: if fencing is enabled, Pacemaker fences any node where a resource fails to stop"))
	}
	if len(errs) == 1 {
		return err
	}
	return node.JoinErrors(errs...)
}
