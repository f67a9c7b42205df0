package operation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/pveha"
	"clusterctl/internal/risk"
)

// No forecast is complete, so the executor watches what becomes of the services: Pacemaker's
// resources, and the HA guests of a drained node. This file finds the outages that the plan has not
// announced. service_recovery.go ends them.

const (
	idleLimit      = 10 * time.Second // an idle Pacemaker may still wait for an attribute that an agent has just set
	promotionLimit = time.Minute      // agents set promotion scores in their monitors
	startLimit     = 10 * time.Minute // for a service that is known to be starting
)

// outage is a time in which a service has run nowhere.
type outage struct {
	began, ended time.Time // ended is zero while it lasts
	runsOn       []string  // afterwards
}

// serviceWatch tracks the services since a run last began to move them. Several nodes may report to it
// at once.
type serviceWatch struct {
	plan   *node.Plan
	before *crm.Baseline       // nil without Pacemaker
	ranOn  map[string][]string // where the resources served then
	guests []string            // the HA guests that ran on the drained nodes

	seenDown []string // the guests that were down for certain

	hasMoved bool // the operation has begun a move

	isAwaitingMove bool // the current step waits for the effect of the move

	cameFrom         map[string][]string // where the resources served when a node came into service; nil until then
	beforeArrival    *crm.State          // the state before that; nil if it is not known
	harmlessFailures []crm.Failure       // the actions that have failed since, without an outage

	mu      sync.Mutex
	outages map[string]outage
	lastOn  map[string][]string // where each service was last seen to serve
}

func newServiceWatch(plan *node.Plan) *serviceWatch {
	w := &serviceWatch{plan: plan, outages: map[string]outage{}, lastOn: map[string][]string{}}
	if keepsQuorum(plan) && plan.Pacemaker != nil {
		w.compareWith(plan.Pacemaker)
	}
	return w
}

// keepsQuorum is false for a plan that says that everything stops, such as that of the UPS hook.
func keepsQuorum(plan *node.Plan) bool {
	return !plan.StopsAll() && plan.Quorum.Lowest.Votes >= plan.Quorum.Lowest.Quorum
}

// serviceSnapshot is the state of the services at one moment.
type serviceSnapshot struct {
	from      string     // the node that has answered
	down      []string   // without the outages that the plan has announced
	isBusy    bool       // something is being started, stopped or fenced
	isIdle    bool       // the cluster manager has nothing left to try
	pacemaker *crm.State // nil on Proxmox VE
	inError   []string   // the guests that HA has given up
}

// note records which services are down, and returns those whose outage the plan has not announced. A
// failed action never counts as announced.
func (w *serviceWatch) note(down, failed []string, serving map[string][]string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.plan.Outages != nil {
		down = lists.Without(down, lists.Without(w.plan.Outages.Names, failed))
	}
	for id, o := range w.outages {
		if o.ended.IsZero() && !slices.Contains(down, id) {
			w.outages[id] = outage{o.began, time.Now(), serving[id]}
		}
	}
	for _, id := range down {
		if o, isKnown := w.outages[id]; !isKnown || !o.ended.IsZero() {
			w.outages[id] = outage{began: time.Now()}
		}
	}
	for id, nodes := range serving {
		if len(nodes) > 0 {
			w.lastOn[id] = nodes
		}
	}
	return down
}

// noteResources is note for a state of Pacemaker.
func (w *serviceWatch) noteResources(s *crm.State) []string {
	if w.before == nil || s.DC == "" {
		return nil
	}
	var failed []string
	for _, f := range w.before.NewFailures(s) {
		failed = append(failed, f.Resource)
	}
	return w.note(w.before.DownIn(s), failed, w.before.ServingNodes(s))
}

// compareWith makes a baseline the state before the move.
func (w *serviceWatch) compareWith(b *crm.Baseline) {
	w.before = b
	w.ranOn = map[string][]string{}
	for _, id := range b.Promoted { // older journals record nothing more
		w.ranOn[id] = b.Promotable[id][:min(1, len(b.Promotable[id]))]
	}
	maps.Copy(w.ranOn, b.ServedOn)
	w.lastOn = maps.Clone(w.ranOn)
}

// stillDown returns the services that were down in the last snapshot, sorted.
func (w *serviceWatch) stillDown() []string {
	ids := slices.Sorted(maps.Keys(w.outages))
	return lists.Filter(ids, func(id string) bool { return w.outages[id].ended.IsZero() })
}

// hasForecast reports whether the plan says which resources stay down.
func (w *serviceWatch) hasForecast() bool {
	return w.plan.Outages != nil && !slices.Contains(w.plan.Outages.Names, risk.UnknownResources)
}

// patience returns how long services may stay down while the cluster manager is idle. They may depend on a promotion.
func (w *serviceWatch) patience() time.Duration {
	if w.before != nil && len(w.before.Promoted) > 0 {
		return promotionLimit
	}
	return idleLimit
}

func movesServices(s node.Step) bool {
	return s.Do.HasOp(op.KindDrain) || actHas(s.Do, op.StopsPacemaker)
}

// watchBefore records what runs, if the step with this index moves services. Other people may have
// changed that since the plan was made. It fails if a drain would move guests that it cannot watch.
func (r *run) watchBefore(ctx context.Context, i int) error {
	plan := r.entry.Plan
	step := plan.Steps[i]

	followsMove := i > 0 && movesServices(plan.Steps[i-1])
	r.services.isAwaitingMove = followsMove && r.services.hasForecast()
	if step.Do.HasOp(op.KindMigrateGuests) {
		r.migratedAt = time.Now()
	}

	if !keepsQuorum(plan) {
		return nil
	}
	if admitsWork(step) {
		r.watchArrival(ctx, step)
		return nil
	}

	drained := drainedNodes(plan, i)
	isDrain := step.Do.HasOp(op.KindDrain)
	isResumedDrain := len(drained) > 0 && !r.services.hasMoved
	isFirstDrain := isDrain && len(drained) == 1
	isMoveWithoutDrain := movesServices(step) && len(drained) == 0
	if isFirstDrain || isMoveWithoutDrain {
		r.restartWatch(ctx, step)
	}

	if isResumedDrain || movesServices(step) {
		r.services.hasMoved = true
	}
	switch {
	case r.services.before != nil:
	case isDrain:
		return r.watchGuestsOf(ctx, drained)
	case isResumedDrain: // the guests are moving already, and this step may be what restores quorum
		r.warnOf("warning: ", r.watchGuestsOf(ctx, drained))
	}
	return nil
}

// drainedNodes returns the nodes of the drains that are open at the step with index last.
func drainedNodes(plan *node.Plan, last int) []string {
	var drained []string
	for _, i := range openDrains(plan, last) {
		if act := plan.Steps[i].Do; act.HasOp(op.KindDrain) {
			drained = append(drained, act.Nodes...)
		}
	}
	return drained
}

// restartWatch begins a new serviceWatch for the move that begins with step. Its baseline is the
// current state if Pacemaker is at rest, and otherwise that of the plan.
func (r *run) restartWatch(ctx context.Context, step node.Step) {
	r.services = newServiceWatch(r.entry.Plan)
	if r.services.before == nil || r.hasEarlierRunMoved(step) {
		return
	}

	_, snap := r.askPacemaker(ctx, "")
	if snap.State != nil && snap.State.Activity() == "" {
		r.services.compareWith(snap.State.Baseline())
	}
}

// watchGuestsOf starts watching the HA guests that run on nodes, or have left them for maintenance.
func (r *run) watchGuestsOf(ctx context.Context, nodes []string) error {
	var status pveha.ManagerStatus
	isKnown := r.retryRead(ctx, func() bool {
		from, answer, isUnused := r.askHA(ctx)
		status = answer
		return from != "" || isUnused || !r.involvesHA()
	})
	if !isKnown {
		return cmp.Or[error](ctx.Err(), problem.Problems{problem.NewWith(problem.Error, problem.CodeHAGuest, "", howToSeeGuests(),
			"cannot tell which HA guests belong on %s: no quorate node reports the HA status", problem.AndList(nodes))})
	}

	w := r.services
	for id, g := range status.Services {
		runsThere := slices.Contains(nodes, g.Node) && g.Running == "1"
		if runsThere || slices.Contains(nodes, g.MaintenanceNode) {
			w.guests = append(w.guests, id)
		}
	}
	slices.Sort(w.guests)
	w.guests = slices.Compact(w.guests)
	return nil
}

func howToSeeGuests() howto.Remedy {
	return howto.Step("Check the state of the guests on any node", howto.OnAny("ha-manager status"))
}

// hasEarlierRunMoved reports whether an interrupted run has begun the step, and has not canceled its drain.
func (r *run) hasEarlierRunMoved(step node.Step) bool {
	return slices.ContainsFunc(step.Do.Nodes, func(name string) bool {
		log := r.logs[name]
		return slices.Contains(log, node.Note{Phase: node.Doing, Step: step.ID}) && !cancelsDrain(log[len(log)-1])
	})
}

// retryRead calls read until it succeeds, and reports whether it has within the grace period. A cluster manager
// has no answer during an election, or while the membership changes.
func (r *run) retryRead(ctx context.Context, read func() bool) bool {
	for began := time.Now(); !read(); {
		if time.Since(began) > r.grace() || !pauseFor(ctx, time.Second) {
			return false
		}
	}
	return true
}

// isWatching reports whether there are services to ask about.
func (w *serviceWatch) isWatching() bool { return w.before != nil || len(w.guests) > 0 }

// awaitServiceState is readServices with retries.
func (r *run) awaitServiceState(ctx context.Context) (snap serviceSnapshot, ok bool) {
	r.retryRead(ctx, func() bool {
		snap, ok = r.readServices(ctx, serviceSnapshot{})
		return ok || !r.services.isWatching()
	})
	return snap, ok
}

// readServices asks the cluster manager. last is the previous snapshot, which names the DC. ok is false
// if no node can answer.
func (r *run) readServices(ctx context.Context, last serviceSnapshot) (snap serviceSnapshot, ok bool) {
	if len(r.services.guests) > 0 {
		return r.readGuests(ctx)
	}
	if r.services.before == nil {
		return serviceSnapshot{}, false
	}

	dc := ""
	if last.pacemaker != nil {
		dc = last.pacemaker.DC
	}
	from, answer := r.askPacemaker(ctx, dc)
	if answer.State == nil {
		return serviceSnapshot{}, false
	}

	down := r.services.noteResources(answer.State)
	return serviceSnapshot{
		from:      from,
		down:      down,
		isBusy:    answer.State.Activity() != "",
		isIdle:    answer.IsIdle,
		pacemaker: answer.State,
	}, true
}

// askPacemaker returns the answer of the node that sees the most nodes online. It stops at the first one
// that sees a majority.
func (r *run) askPacemaker(ctx context.Context, dc string) (from string, best node.PacemakerLook) {
	mostOnline := 0
	for _, name := range r.connectedFirst() {
		was := r.entry.Plan.Seen[name].Baseline
		if was == nil || !was.IsInCluster {
			continue
		}
		if mostOnline > 0 && !r.isConnected(name) { // a better answer is not worth a reconnect
			continue
		}

		n, err := r.node(ctx, name)
		reader, canAsk := n.(node.PacemakerReader)
		if err != nil || !canAsk {
			continue
		}
		snap, err := reader.LookAtPacemaker(ctx, dc)
		if node.LostConnection(err) {
			r.dropNode(name)
		}
		if snap.State == nil || snap.State.DC == "" {
			continue
		}

		online := lists.Filter(snap.State.Nodes, func(n crm.Node) bool { return n.Online })
		if len(online) > mostOnline {
			from, best = name, snap
			mostOnline = len(online)
		}
		if 2*mostOnline > len(snap.State.Nodes) {
			break
		}
	}
	return from, best
}

// askHA reads HA's status from a node with quorum. from is "" if none has it. isUnused is set if that is
// because HA has never written a status.
func (r *run) askHA(ctx context.Context) (from string, status pveha.ManagerStatus, isUnused bool) {
	for _, name := range r.connectedFirst() {
		n, err := r.node(ctx, name)
		if err != nil {
			continue
		}
		f, err := n.Facts(ctx, nil)
		if node.LostConnection(err) {
			r.dropNode(name)
		}

		hasQuorum := err == nil && f.PVE != nil && f.PVE.Writable
		if !hasQuorum {
			continue
		}
		text := f.PVE.Files[pveha.StatusFile]
		if err := json.Unmarshal([]byte(text), &status); err == nil {
			return name, status, false
		}
		isUnused = isUnused || text == "" && f.Knows(node.PartPmxcfs)
	}
	return "", status, isUnused
}

// readGuests returns the state of the watched guests, as their nodes have reported it to HA. A guest
// that its owner has stopped or removed does not count as down.
func (r *run) readGuests(ctx context.Context) (snap serviceSnapshot, ok bool) {
	from, status, _ := r.askHA(ctx)
	if from == "" {
		return serviceSnapshot{}, false
	}

	w := r.services
	var starting, inError, unconfirmed []string
	serving := map[string][]string{}
	for _, id := range w.guests {
		g := status.Services[id]
		isMigratingLive := g.State == "migrate" && !slices.Contains(w.stillDown(), id)
		isRunning := g.State == "started" && g.Running == "1"
		isBeingReclaimed := g.State == "stopped" && r.recovery != nil && slices.Contains(r.recovery.tried, op.ReclaimGuest(id))
		isOffOnPurpose := slices.Contains([]string{"", "stopped", "request_stop", "freeze"}, g.State)

		switch {
		case g.State == "error", isBeingReclaimed:
			inError = append(inError, id)
		case isMigratingLive, isRunning:
			serving[id] = []string{g.Node}
		case !isOffOnPurpose:
			starting = append(starting, id)

			// After a migration, even a failed one, HA needs a round to confirm that a VM runs.
			mayBeRunning := g.State == "started" && len(g.FailedNodes) == 0
			if mayBeRunning && strings.HasPrefix(id, "vm:") {
				unconfirmed = append(unconfirmed, id)
			}
		}
	}

	down := w.note(slices.Concat(starting, inError), inError, serving)
	w.seenDown = lists.AppendNew(w.seenDown, lists.Without(down, unconfirmed)...)

	isBusy := len(starting) > 0
	return serviceSnapshot{from: from, down: down, isBusy: isBusy, isIdle: !isBusy, inError: inError}, true
}

// awaitGuests waits until the HA guests of a drained node run. HA reports a guest as moved before it has
// tried to start it.
func (r *run) awaitGuests(ctx context.Context, step node.Step) error {
	if len(r.services.guests) == 0 || !step.Do.HasOp(op.KindAwaitHASettled) {
		return nil
	}
	explain := r.explainChanges()
	for began := time.Now(); ; {
		snap, ok := r.readGuests(ctx)
		var err error
		switch {
		case ok && len(snap.down) == 0:
			return nil
		case !ok && time.Since(began) > r.grace():
			err = errors.New("cannot tell whether the HA guests are running: no quorate node reports the HA status")
		case len(snap.inError) > 0:
			err = fmt.Errorf("HA failed to start %s on the new node", problem.AndList(snap.inError))
		case time.Since(began) > startLimit:
			err = fmt.Errorf("timed out after %s waiting for HA to start %s", op.ShortDuration(startLimit), problem.AndList(snap.down))
		}
		if err != nil {
			remedy := howto.Join(howToSeeGuests(),
				howto.Step("To see why a guest failed to start, check the log on the other nodes",
					howto.Manual("journalctl -u pve-ha-lrm")))
			return problem.Problems{problem.NewWith(problem.Error, problem.CodeHAGuest, "", remedy, "%v", err)}
		}
		explain("for the HA guests to start")
		if !pauseFor(ctx, 2*time.Second) {
			return ctx.Err()
		}
	}
}
