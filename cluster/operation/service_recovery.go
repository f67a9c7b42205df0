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
	"clusterctl/ssh"
)

// If a step fails while a service is down, the drained nodes get their work back before the run pauses or rolls back.
// All of it follows from the steps of package outofservice, so it works for every command, and for older journals.

// cancelDrainSuffix follows the id of a drain's step in the journal, when that drain is ended early.
const cancelDrainSuffix = "/back"

func cancelsDrain(n node.Note) bool { return strings.HasSuffix(n.Step, cancelDrainSuffix) }

// openDrains returns the indexes of the steps that have moved work away from nodes which are still as they were: nothing
// was stopped or switched since. last is the index of the last step that was begun.
func openDrains(plan *node.Plan, last int) (drains []int) {
	for i, s := range plan.Steps[:last+1] {
		// Whether the last step has stopped Pacemaker shows in its state.
		isHarmless := s.Class == node.ClassPrepare || s.Do.HasOp(op.KindStopGuests) || i == last && actHas(s.Do, op.StopsPacemaker)
		switch {
		case s.Do.HasOp(op.KindDrain), s.Do.HasOp(op.KindAdoptGuests), s.Do.HasOp(op.KindNoteGuests):
			drains = append(drains, i)
		case !isHarmless:
			drains = nil
		}
	}
	return drains
}

// canceledDrain returns the index of the first step of a drain that was ended early, and has to be repeated; or -1.
func (o *Operation) canceledDrain() int {
	drains := openDrains(o.entry.Plan, o.lastBegun())
	for _, log := range o.logs {
		if slices.ContainsFunc(log, func(n node.Note) bool { return cancelsDrain(n) && slices.Contains(drains, o.stepIndex(n.Step)) }) {
			return drains[0]
		}
	}
	return -1
}

// recovery is the attempt to bring the services back after a failure.
type recovery struct {
	*run
	limit    time.Duration    // for each wait
	affected []string         // the services that were seen down since the failure
	findings problem.Problems // for the end of the message
	lost     problem.Problems // for its beginning: what stays down, and is not watched
	isUnsafe bool             // a node must stay drained, so there must be no rollback either
	tried    []node.Op
}

func (r *run) newRecovery(ctx context.Context) *recovery {
	r.services.isAwaitingMove = false
	c := &recovery{run: r, limit: startLimit, affected: r.services.stillDown()}
	if ctx.Err() != nil { // the admin wants it to end
		c.limit = r.grace()
	}
	return c
}

// restoreServices ends the drains if a service is down, and waits until it runs. failed is the index of the step that has failed.
func (c *recovery) restoreServices(ctx context.Context, failed int, cause error) {
	plan := c.entry.Plan
	drains := openDrains(plan, failed)
	if len(drains) > 0 && ctx.Err() == nil && !node.MayWorkLater(cause) && c.isGuestDown(ctx, drains[0], failed) {
		c.returnGuests(ctx, drains[0], failed)
	}
	// A rollback starts what was stopped, and waits then. A failed move to a new node must not wait for it.
	leavesItToRollback := !c.pausesAt(failed) && !c.services.isArriving()
	if len(drains) == 0 && leavesItToRollback {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*c.limit)
	defer cancel()
	snap, ok := c.readAndTrack(ctx, serviceSnapshot{})
	if !ok || len(snap.down) == 0 {
		return
	}
	var home string
	for _, i := range drains {
		if step := plan.Steps[i]; step.Do.HasOp(op.KindDrain) && c.mayTakeWork(ctx, step.Do.Nodes[0], snap) {
			name := step.Do.Nodes[0]
			if c.send(ctx, step.ID, "give "+name+" its work back", node.ActOn(step.Do.Nodes, op.Undrain(op.ByThisOperation))) {
				home = name
			}
		}
	}
	if c.isUnsafe || home == "" && leavesItToRollback {
		return
	}
	c.awaitServices(ctx, home, func(act node.Act, what string) {
		c.send(ctx, plan.Steps[append(drains, failed)[0]].ID, what, act)
	})
}

// readAndTrack is readServices that remembers what it has found down.
func (c *recovery) readAndTrack(ctx context.Context, last serviceSnapshot) (serviceSnapshot, bool) {
	snap, ok := c.readServices(ctx, last)
	c.affected = append(c.affected, lists.Without(snap.down, c.affected)...)
	return snap, ok
}

// send carries out an act that ends the drain with this id. It tries twice, and reports whether it has worked.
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

// isGuestDown reports whether a guest outside HA has moved, and does not start. If another guest has failed to migrate,
// the step that would tell has not run yet.
func (c *recovery) isGuestDown(ctx context.Context, drain, failed int) bool {
	steps := c.entry.Plan.Steps[failed:]
	if !steps[0].Do.HasOp(op.KindMigrateGuests) || len(steps) == 1 || !steps[1].Do.HasOp(op.KindRunGuests) {
		return steps[0].Do.HasOp(op.KindRunGuests)
	}
	check := steps[1]
	check.ID = c.entry.Plan.Steps[drain].ID + "/check"
	err := c.sendStep(ctx, check)
	if err == nil || node.MayWorkLater(err) {
		return false
	}
	c.findings = append(c.findings, problem.ProblemsOf(err)...)
	return true
}

// returnGuests migrates the guests outside HA back, because one of them does not start on its target. It takes the acts
// from the undo of their drain.
func (c *recovery) returnGuests(ctx context.Context, drain, failed int) {
	steps := c.entry.Plan.Steps
	c.unreturnedGuests = nil // those of earlier turns belong to other nodes
	revives := func(a node.Act) bool { return a.HasOp(op.KindRunNotedGuests) }
	for _, step := range slices.Backward(steps[:failed]) {
		i := slices.IndexFunc(step.Undo, revives)
		if i < 0 {
			continue
		}
		home, isBack := problem.AndList(step.Undo[i].Nodes), true
		for _, act := range step.Undo {
			switch on := problem.AndList(act.Nodes); {
			case revives(act):
				isBack = c.send(ctx, steps[drain].ID, "start the guests on "+home, act) && isBack
			case act.HasOp(op.KindMigrateGuests) && on != home:
				isBack = c.send(ctx, steps[drain].ID, "migrate the guests from "+on+" back to "+home, act) && isBack
			}
		}
		switch {
		case !isBack:
			c.lost.Add(problem.CodeGuests, "", "start it with qm start or pct start, or migrate it by hand",
				"a guest of %s is down, and could not be brought back", home)
		case len(c.unreturnedGuests) > 0:
			c.findings.Warn(problem.CodeGuests, "", "", "the guests run on %s again, except for %s", home, problem.AndList(c.unreturnedGuests))
		default:
			c.findings.Warn(problem.CodeGuests, "", "", "the guests run again on %s, %s after they began to leave it",
				home, time.Since(c.migratedAt).Round(time.Second))
		}
		return
	}
}

// mayTakeWork reports whether the drain of a node may end.
func (c *recovery) mayTakeWork(ctx context.Context, name string, snap serviceSnapshot) bool {
	if snap.pacemaker == nil {
		return true
	}
	member := c.memberIn(snap.pacemaker, name)
	if !member.Online || member.Unclean || member.Shutdown || c.isFenced(name) {
		return false
	}
	refusal := c.awaitCurrentScores(ctx, name, snap)
	c.findings, c.isUnsafe = append(c.findings, refusal...), c.isUnsafe || len(refusal) > 0
	return len(refusal) == 0
}

// memberIn returns a node of the plan as Pacemaker has it, or the zero Node.
func (r *run) memberIn(s *crm.State, name string) crm.Node {
	if was := r.entry.Plan.Seen[name].Baseline; was != nil {
		return s.Member(was.ID)
	}
	return crm.Node{}
}

// awaitCurrentScores waits until the agents have lowered the scores of the outdated copies on a drained node. If they do
// not, it refuses while a service is down: Pacemaker then has a reason to move the promoted role.
func (c *recovery) awaitCurrentScores(ctx context.Context, name string, snap serviceSnapshot) (refusal problem.Problems) {
	explain := c.explainChanges()
	for began := time.Now(); ; {
		member := c.memberIn(snap.pacemaker, name)
		stale := c.services.staleCopiesOn(member.Name, snap.pacemaker)
		if len(stale) == 0 || !member.Standby {
			return nil
		}
		explain("until the outdated copy of " + stale[0] + " on " + name + " cannot be promoted")
		if time.Since(began) > min(promotionLimit, c.limit) || !pauseFor(ctx, time.Second) {
			if len(snap.down) > 0 {
				refusal.Add(problem.CodeResource, name,
					"repair the service on the other nodes; if you know that this copy has all data, end the standby by hand: "+
						ssh.Quote("crm_standby", "--node", member.Name, "--delete"),
					"it stays in standby: its copy of %s may lack later writes, and its old score could get it promoted", problem.AndList(stale))
			}
			return refusal
		}
		if next, ok := c.readAndTrack(ctx, snap); ok {
			snap = next
		}
	}
}

// staleCopiesOn returns the resources that Pacemaker could promote on a drained node, although another node may have
// accepted writes since. That is not so if the node was the last primary, or if the primary has stayed where it was.
func (w *serviceWatch) staleCopiesOn(name string, s *crm.State) (stale []string) {
	serving := w.before.ServingNodes(s)
	for _, stopped := range s.StoppedCandidates {
		id := stopped.Resource
		if stopped.Node != name || !stopped.IsPromotable() || !slices.Contains(w.before.Promoted, id) {
			continue
		}
		mayHaveServed := slices.ContainsFunc(w.before.NewFailures(s), func(f crm.Failure) bool {
			return f.Resource == id && f.Node != name && f.Action != "start" && (f.Action != "promote" || f.HasTimedOut())
		})
		isPromoting := slices.ContainsFunc(s.Resources, func(r crm.Resource) bool { return r.ID == id && r.Pending == "Promoting" })
		wasLast := slices.Equal(w.lastOn[id], []string{name}) && !mayHaveServed && !isPromoting
		hasStayed := len(lists.Without(serving[id], w.ranOn[id])) < len(serving[id])
		if !wasLast && !hasStayed {
			stale = append(stale, id)
		}
	}
	return stale
}

// awaitServices waits until nothing is down, or the cluster manager has given up. It removes the obstacles that this run
// has caused, with send. home is a node that has just got its work back, or "".
func (c *recovery) awaitServices(ctx context.Context, home string, send func(act node.Act, what string)) {
	first, ok := c.readAndTrack(ctx, serviceSnapshot{})
	if !ok || len(first.down) == 0 {
		return
	}
	ended := c.report("wait for " + problem.AndList(first.down) + " to run again")
	defer func() { ended(c.downProblems().Err()) }()
	began, busyAt := time.Now(), time.Now()
	for snap := first; !ok || len(snap.down) > 0; snap, ok = c.readAndTrack(ctx, snap) {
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
		if time.Since(busyAt) > patience || time.Since(began) > c.limit || !pauseFor(ctx, pacemakerPoll+min(time.Since(began)/40, time.Second)) {
			return
		}
	}
}

// repairsFor returns what has to be done before the cluster manager starts the services again, each only once.
func (c *recovery) repairsFor(first, snap serviceSnapshot, home string) (repairs []node.Step) {
	add := func(on string, o node.Op, what string) {
		step := node.Step{ID: "repair", What: what, Do: node.ActOn([]string{on}, o)}
		check := node.Plan{Nodes: c.entry.Plan.Nodes, Steps: []node.Step{step}} // the names come from a node
		if !slices.Contains(c.tried, o) && check.Check() == nil {
			c.tried, repairs = append(c.tried, o), append(repairs, step)
		}
	}
	if home != "" {
		for _, id := range snap.inError {
			add(home, op.ReclaimGuest(id), "bring "+id+" back to "+home)
		}
	}
	for _, f := range c.services.blockingStarts(first, snap) {
		add(snap.from, op.ConfineFailure(f.Resource, f.Node),
			fmt.Sprintf("keep %s off %s only, where it does not start", f.Resource, f.Node))
	}
	return repairs
}

// blockingStarts returns the failed starts that this run has caused by moving a resource, and that keep it from the nodes
// which can run it. Either the agent calls the failure fatal, or Pacemaker tries the same node again and again.
func (w *serviceWatch) blockingStarts(first, now serviceSnapshot) []crm.Failure {
	if now.pacemaker == nil || !w.hasMoved {
		return nil
	}
	return slices.DeleteFunc(w.before.FirstFailures(now.pacemaker), func(f crm.Failure) bool {
		isRepeated := slices.ContainsFunc(first.pacemaker.Failures, func(earlier crm.Failure) bool {
			return earlier.Resource == f.Resource && earlier.Node == f.Node && earlier.Action == f.Action && earlier.Call != f.Call
		})
		mayStillRun := slices.ContainsFunc(now.pacemaker.Resources, func(r crm.Resource) bool {
			return r.ID == f.Resource && (r.Blocked || !r.Managed || r.IsActive() && !isRepeated)
		})
		wasMoved := slices.Contains(now.down, f.Resource) && w.hasMovedTo(f.Resource, f.Node)
		return f.Action != "start" || !wasMoved || mayStillRun || !f.IsFatal() && !isRepeated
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
	verb := "is"
	if len(down) > 1 {
		verb = "are"
	}
	ps.Add(c.outageCode(), "", problem.ToolCommand("doctor")+" looks for the cause", "%s %s down, for %s so far, and could not be brought back",
		problem.AndList(down), verb, time.Since(since).Round(time.Second))
	return ps
}

func (c *recovery) outageCode() problem.Code {
	if len(c.services.guests) > 0 {
		return problem.CodeHAGuest
	}
	return problem.CodeResource
}

// endedOutages says how long the services were down that run again. Those with the same story are named together.
func (c *recovery) endedOutages() (ps problem.Problems) {
	byOutcome := map[string][]string{}
	for _, id := range c.affected {
		wasDown := !slices.Contains(c.services.guests, id) || slices.Contains(c.services.seenDown, id)
		if o := c.services.outages[id]; wasDown && len(o.runsOn) > 0 {
			outcome := fmt.Sprintf("again on %s, after an outage of %s",
				problem.NamesOrCount(o.runsOn), max(time.Second, o.ended.Sub(o.began).Round(time.Second)))
			byOutcome[outcome] = append(byOutcome[outcome], id)
		}
	}
	for _, outcome := range slices.Sorted(maps.Keys(byOutcome)) {
		ps.Warn(c.outageCode(), "", "", "%s %s %s", problem.AndList(byOutcome[outcome]), runOrRuns(byOutcome[outcome]), outcome)
	}
	return ps
}

// explain adds to the cause of the failure what has become of the services. What is still down comes first.
func (c *recovery) explain(cause error) error {
	first, last := append(c.downProblems(), c.lost...), append(c.endedOutages(), c.findings...)
	if len(first) > 0 {
		cause = node.JoinErrors(&risk.DownError{What: first[0].Message, Err: first}, cause)
	}
	if len(last) > 0 {
		cause = node.JoinErrors(cause, last)
	}
	return cause
}

// awaitServices ends a rollback: the nodes that it has brought back may still be starting their work.
func (rb *rollback) awaitServices(ctx context.Context, steps []node.Step) {
	if len(steps) == 0 || rb.isLate() {
		return
	}
	rb.run.recovery.awaitServices(context.WithoutCancel(ctx), "", func(act node.Act, what string) {
		repair := node.Step{ID: steps[len(steps)-1].ID + cancelDrainSuffix, What: what, Do: act}
		rb.run.warnOf("warning: ", rb.run.runAct(ctx, backward{rollback: rb}, repair))
	})
}

// findServicesDown finds what the operation has moved and the rollback has not brought back, also without a failed action.
func (rb *rollback) findServicesDown(ctx context.Context) (ps problem.Problems) {
	w := rb.run.services
	if len(w.stillDown()) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	rb.run.recovery.readAndTrack(ctx, serviceSnapshot{}) // it may have returned during the comparison
	if down := w.stillDown(); len(down) > 0 && w.hasMoved && !rb.plan.Pauses {
		ps.Add(problem.CodeNotRestored, "", problem.ToolCommand("doctor")+" looks for the cause",
			"%s ran before, and no longer %s", problem.AndList(down), runOrRuns(down))
	}
	return ps
}
