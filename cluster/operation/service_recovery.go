package operation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
	"clusterctl/internal/text"
)

// If a step fails while a service is down, the open drains are canceled before the run pauses or rolls
// back. The recovery is derived from the steps of package outofservice, so it works for every command
// and for older journals.

// cancelDrainSuffix follows the ID of a drain's step in the journal when that drain is canceled.
const cancelDrainSuffix = "/back"

func cancelsDrain(n node.Note) bool { return strings.HasSuffix(n.Step, cancelDrainSuffix) }

// openDrains returns the indexes of the steps that have drained nodes, as long as nothing was stopped
// or switched afterwards. last is the index of the last step that was begun.
func openDrains(plan *node.Plan, last int) (drains []int) {
	for i, s := range plan.Steps[:last+1] {
		// Pacemaker's own state shows whether the last step has really stopped it.
		isStoppingPacemaker := i == last && actHas(s.Do, op.StopsPacemaker)
		isHarmless := s.Class == node.ClassPrepare || s.Do.HasOp(op.KindStopGuests) || isStoppingPacemaker
		switch {
		case s.Do.HasOp(op.KindDrain), s.Do.HasOp(op.KindAdoptGuests), s.Do.HasOp(op.KindNoteGuests):
			drains = append(drains, i)
		case !isHarmless:
			drains = nil
		}
	}
	return drains
}

// canceledDrain returns the index of the first step of a drain that was canceled and has to be
// repeated, or -1.
func (o *Operation) canceledDrain() int {
	drains := openDrains(o.entry.Plan, o.lastBegun())
	cancelsOpenDrain := func(n node.Note) bool {
		return cancelsDrain(n) && slices.Contains(drains, o.stepIndex(n.Step))
	}

	for _, log := range o.logs {
		if slices.ContainsFunc(log, cancelsOpenDrain) {
			return drains[0]
		}
	}
	return -1
}

// recovery is the attempt to bring the services back after a failure.
type recovery struct {
	*run
	limit            time.Duration    // for each wait
	affected         []string         // the services that were seen down since the failure
	findings         problem.Problems // for the end of the message
	lost             problem.Problems // for its beginning: what stays down, and is not a watched service
	keepsNodeDrained bool             // a node must stay drained, which also rules out a rollback
	tried            []node.Op        // the repairs that were already sent
}

func (r *run) newRecovery(ctx context.Context) *recovery {
	r.services.isAwaitingMove = false
	c := &recovery{run: r, limit: startLimit, affected: r.services.stillDown()}
	if ctx.Err() != nil { // the admin wants it to end
		c.limit = r.grace()
	}
	return c
}

// restoreServices cancels the open drains if a service is down, and waits until it runs again. failed
// is the index of the step that has failed.
func (c *recovery) restoreServices(ctx context.Context, failed int, cause error) {
	plan := c.entry.Plan
	drains := openDrains(plan, failed)

	isStepFailure := ctx.Err() == nil && !node.MayWorkLater(cause)
	if len(drains) > 0 && isStepFailure {
		isDown := c.checkMovedGuests(ctx, drains[0], failed)
		if isDown {
			c.returnGuests(ctx, drains[0], failed)
		}
	}

	// A rollback starts what was stopped, and then waits for it. A failed move to a new node cannot
	// wait that long.
	leavesItToRollback := !c.pausesAt(failed) && !c.services.isArriving()
	if len(drains) == 0 && leavesItToRollback {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*c.limit)
	defer cancel()
	isMoving := len(drains) > 0 || c.services.isArriving()
	snap, ok := c.readFirst(ctx, isMoving)
	if !ok && isMoving && c.services.isWatching() {
		c.findings.WarnWith(c.outageCode(), "", howToFindCause(),
			"could not verify that the services are running: no node reports their status")
	}
	if !ok || len(snap.down) == 0 {
		return
	}

	home := c.cancelDrains(ctx, drains, snap)
	if c.keepsNodeDrained {
		return
	}
	if home == "" && leavesItToRollback {
		return
	}

	recordedStep := failed
	if len(drains) > 0 {
		recordedStep = drains[0]
	}
	c.awaitServices(ctx, home, func(act node.Act, what string) {
		c.send(ctx, plan.Steps[recordedStep].ID, what, act)
	})
}

// cancelDrains undrains the nodes of these steps where that is safe. It returns the last node that it
// has undrained, or "".
func (c *recovery) cancelDrains(ctx context.Context, drains []int, snap serviceSnapshot) (home string) {
	for _, i := range drains {
		step := c.entry.Plan.Steps[i]
		if !step.Do.HasOp(op.KindDrain) {
			continue
		}

		name := step.Do.Nodes[0]
		isSafe := c.awaitSafeUndrain(ctx, name, snap)
		if !isSafe {
			continue
		}

		undrain := node.ActOn(step.Do.Nodes, op.Undrain(op.ByThisOperation))
		isUndrained := c.send(ctx, step.ID, "cancel the drain of "+name, undrain)
		if isUndrained {
			home = name
		}
	}
	return home
}

// readAndTrack is like readServices, and also records the services that it finds down.
func (c *recovery) readAndTrack(ctx context.Context, last serviceSnapshot) (serviceSnapshot, bool) {
	snap, ok := c.readServices(ctx, last)
	c.affected = append(c.affected, lists.Without(snap.down, c.affected)...)
	return snap, ok
}

// readFirst is readAndTrack for a read that decides whether there is anything to recover. It retries if
// services are moving, or were last seen down.
func (c *recovery) readFirst(ctx context.Context, isMoving bool) (snap serviceSnapshot, ok bool) {
	mayBeDown := isMoving && c.services.isWatching() || len(c.services.stillDown()) > 0
	c.retryRead(ctx, func() bool {
		snap, ok = c.readAndTrack(ctx, serviceSnapshot{})
		return ok || !mayBeDown
	})
	return snap, ok
}

// send runs an act that cancels the drain with this id. It tries twice, and reports whether it succeeded.
func (c *recovery) send(ctx context.Context, id, what string, act node.Act) bool {
	step := node.Step{ID: id + cancelDrainSuffix, What: what, Class: node.ClassStart, Do: act}
	ended := c.reportStep(step, true)
	err := c.sendStep(ctx, step)
	if err != nil {
		for _, name := range node.LostNodes(err) {
			c.dropNode(name)
		}
		err = c.sendStep(ctx, step)
	}
	ended(err)
	c.findings = append(c.findings, problem.ProblemsOf(err)...)
	return err == nil
}

// awaitServices waits until no service is down, or the cluster manager has given up. It uses send to
// remove the obstacles that this run has caused. home is a node that has just been undrained, or "".
func (c *recovery) awaitServices(ctx context.Context, home string, send func(act node.Act, what string)) {
	first, ok := c.readFirst(ctx, false)
	if !ok || len(first.down) == 0 {
		return
	}

	ended := c.report("wait for " + problem.AndList(first.down) + " to recover")
	defer func() { ended(c.downProblems().Err()) }()

	began := time.Now()
	busyAt := time.Now()
	snap := first
	for {
		for _, repair := range c.repairsFor(first, snap, home) {
			send(repair.Do, repair.What)
			snap.isBusy = true
		}

		patience := c.services.patience()
		if snap.isBusy {
			busyAt = time.Now()
		} else if !snap.isIdle {
			patience = max(patience, c.grace())
		}
		if time.Since(busyAt) > patience || time.Since(began) > c.limit {
			return
		}
		if !pauseFor(ctx, pacemakerPause(began)) {
			return
		}

		snap, ok = c.readAndTrack(ctx, snap)
		if ok && len(snap.down) == 0 {
			return
		}
	}
}

// repairsFor returns the repairs that the cluster manager needs before it starts the services again.
// It records them, so that each is returned only once.
func (c *recovery) repairsFor(first, snap serviceSnapshot, home string) (repairs []node.Step) {
	add := func(on string, o node.Op, what string) {
		step := node.Step{ID: "repair", What: what, Do: node.ActOn([]string{on}, o)}
		check := node.Plan{Nodes: c.entry.Plan.Nodes, Steps: []node.Step{step}} // the names come from a node
		if !slices.Contains(c.tried, o) && check.Check() == nil {
			c.tried = append(c.tried, o)
			repairs = append(repairs, step)
		}
	}
	if home != "" {
		for _, id := range snap.inError {
			add(home, op.ReclaimGuest(id), "move "+id+" back to "+home)
		}
	}
	for _, f := range c.services.blockingStarts(first, snap) {
		add(snap.from, op.ConfineFailure(f.Resource, f.Node),
			fmt.Sprintf("allow %s to start on any node except %s, where it failed", f.Resource, f.Node))
	}
	return repairs
}

// blockingStarts returns the failed starts that this run has caused by moving a resource, and that keep
// it off the nodes that could run it. Either the agent calls the failure fatal, or Pacemaker keeps
// retrying the same node.
func (w *serviceWatch) blockingStarts(first, now serviceSnapshot) []crm.Failure {
	if now.pacemaker == nil || !w.hasMoved {
		return nil
	}

	return lists.Filter(w.before.FirstFailures(now.pacemaker), func(f crm.Failure) bool {
		wasMoved := slices.Contains(now.down, f.Resource) && w.hasMovedTo(f.Resource, f.Node)
		if f.Action != "start" || !wasMoved {
			return false
		}

		isRepeated := slices.ContainsFunc(first.pacemaker.Failures, func(earlier crm.Failure) bool {
			isSameAction := earlier.Resource == f.Resource && earlier.Node == f.Node && earlier.Action == f.Action
			return isSameAction && earlier.Call != f.Call
		})
		mayStillRun := slices.ContainsFunc(now.pacemaker.Resources, func(r crm.Resource) bool {
			isOutOfControl := r.Blocked || !r.Managed
			mayBeStarting := r.IsActive() && !isRepeated
			return r.ID == f.Resource && (isOutOfControl || mayBeStarting)
		})
		return !mayStillRun && (f.IsFatal() || isRepeated)
	})
}

// hasMovedTo reports whether a resource served somewhere else before the latest move.
func (w *serviceWatch) hasMovedTo(id, name string) bool {
	from := w.ranOn[id]
	if w.isArriving() {
		from = w.cameFrom[id]
	}
	return len(from) > 0 && !slices.Contains(from, name)
}

// downProblems says which services are still down.
func (c *recovery) downProblems() (ps problem.Problems) {
	down := c.services.stillDown()
	if len(down) == 0 {
		return nil
	}
	since := time.Now()
	for _, id := range down {
		if began := c.services.outages[id].began; began.Before(since) {
			since = began
		}
	}
	format := text.SingularOrPlural(len(down),
		"%s is down and could not be recovered (downtime so far: %s)", "%s are down and could not be recovered (downtime so far: %s)")
	ps.AddWith(c.outageCode(), "", howToFindCause(), format, problem.AndList(down), time.Since(since).Round(time.Second))
	return ps
}

func (c *recovery) outageCode() problem.Code {
	if len(c.services.guests) > 0 {
		return problem.CodeHAGuest
	}
	return problem.CodeResource
}

// endedOutages reports how long the services that run again were down. Services with the same outcome
// are listed together.
func (c *recovery) endedOutages() (ps problem.Problems) {
	byOutcome := map[string][]string{}
	for _, id := range c.affected {
		wasDown := !slices.Contains(c.services.guests, id) || slices.Contains(c.services.seenDown, id)
		if o := c.services.outages[id]; wasDown && len(o.runsOn) > 0 {
			outcome := fmt.Sprintf("recovered on %s after %s of downtime",
				problem.NamesOrCount(o.runsOn), max(time.Second, o.ended.Sub(o.began).Round(time.Second)))
			byOutcome[outcome] = append(byOutcome[outcome], id)
		}
	}
	for _, outcome := range slices.Sorted(maps.Keys(byOutcome)) {
		ps.Warn(c.outageCode(), "", "", "%s %s", problem.AndList(byOutcome[outcome]), outcome)
	}
	return ps
}

// explain adds the state of the services to the cause of a failure. Those that are still down come first.
func (c *recovery) explain(cause error) error {
	first := append(c.downProblems(), c.lost...)
	last := append(c.endedOutages(), c.findings...)

	if len(first) > 0 {
		cause = node.JoinErrors(&risk.DownError{What: first[0].Message, Err: first}, cause)
	}
	if len(last) > 0 {
		cause = node.JoinErrors(cause, last)
	}
	return cause
}

// awaitServices waits at the end of a rollback, because the nodes that it has brought back may still be
// starting their services.
func (rb *rollback) awaitServices(ctx context.Context, steps []node.Step) {
	if len(steps) == 0 || rb.isLate() {
		return
	}
	rb.run.recovery.awaitServices(context.WithoutCancel(ctx), "", func(act node.Act, what string) {
		repair := node.Step{ID: steps[len(steps)-1].ID + cancelDrainSuffix, What: what, Do: act}
		err := rb.run.runAct(ctx, backward{rollback: rb}, repair)
		rb.run.warnOf("warning: ", err)
	})
}
