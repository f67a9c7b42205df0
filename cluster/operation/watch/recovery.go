package watch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/poll"
	"clusterctl/internal/text"
)

// If a step fails while a service is down, the open drains are canceled before the run pauses or rolls
// back. The recovery is derived from the steps of package outofservice, so it works for every command
// and for older journals. Its acts go forward, because an operation cannot be resumed once its journal shows a rollback.

// cancelDrainSuffix follows the ID of a drain's step in the journal when that drain is canceled.
const cancelDrainSuffix = "/back"

func cancelsDrain(n node.Note) bool { return strings.HasSuffix(n.Step, cancelDrainSuffix) }

// recovery is the attempt to bring the services back after a failure.
type recovery struct {
	*Watch
	limit            time.Duration    // for each wait
	affected         []string         // the services that were seen down since the failure
	findings         problem.Problems // for the end of the message
	lost             problem.Problems // for its beginning: what stays down, and is not a watched service
	keepsNodeDrained bool             // a node must stay drained, which also rules out a rollback
	tried            []op.Op          // the repairs that were already sent
}

func (w *Watch) newRecovery(ctx context.Context) *recovery {
	w.move.isAwaitingMove = false
	c := &recovery{Watch: w, limit: startLimit, affected: w.move.stillDown()}
	if ctx.Err() != nil { // the admin wants it to end
		c.limit = w.Grace()
	}
	return c
}

// restoreServices cancels the open drains if a service is down, and waits until it runs again. failed
// is the index of the step that has failed.
func (c *recovery) restoreServices(ctx context.Context, failed int, cause error, pauses bool) {
	plan := c.Entry.Plan
	drains := openDrains(plan, failed)

	isStepFailure := ctx.Err() == nil && !node.MayWorkLater(cause)
	if len(drains) > 0 && isStepFailure {
		isDown := c.pve.checkMovedGuests(ctx, drains[0], failed)
		if isDown {
			c.pve.returnGuests(ctx, drains[0], failed)
		}
	}

	// A rollback starts what was stopped, and then waits for it. A failed move to a new node cannot
	// wait that long.
	leavesItToRollback := !pauses && !c.pacemaker.services.isArriving()
	if len(drains) == 0 && leavesItToRollback {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*c.limit)
	defer cancel()
	isMoving := len(drains) > 0 || c.pacemaker.services.isArriving()
	snap := c.readFirst(ctx, isMoving)
	if snap.state() == stateUnknown && isMoving && c.manager.isWatching() {
		c.findings.Add(c.manager.outageCode(), "", session.HowToFindCause(),
			"could not verify that the services are running: no node reports their status")
	}
	if snap.state() != stateDown {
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
func (c *recovery) cancelDrains(ctx context.Context, drains []int, snap status) (home string) {
	for _, i := range drains {
		step := c.Entry.Plan.Steps[i]
		if !step.Do.HasOp(op.KindDrain) {
			continue
		}

		name := step.Do.Nodes[0]
		isSafe := c.pacemaker.awaitSafeUndrain(ctx, name, snap)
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

// readFirst is readAndTrack for a read that decides whether there is anything to recover. It retries if
// services are moving, or were last seen down.
func (c *recovery) readFirst(ctx context.Context, isMoving bool) status {
	mayBeDown := isMoving && c.manager.isWatching() || len(c.move.stillDown()) > 0
	if !mayBeDown {
		return c.readAndTrack(ctx, status{})
	}
	return c.awaitRunning(ctx, c.usualWait(), func(status) bool { return true })
}

// send runs an act that cancels the drain with this id. It tries twice, and reports whether it succeeded.
func (c *recovery) send(ctx context.Context, id, what string, act node.Act) bool {
	step := node.Step{ID: id + cancelDrainSuffix, What: what, Class: node.ClassStart, Do: act}
	ended := c.ReportStep(step, true)
	err := c.sendStep(ctx, step)
	if err != nil {
		c.DropLost(err)
		err = c.sendStep(ctx, step)
	}
	ended(err)
	c.findings = append(c.findings, problem.ProblemsOf(err)...)
	return err == nil
}

// awaitServices waits until no service is down, or the cluster manager has given up. It uses send to
// remove the obstacles that this run has caused. home is a node that has just been undrained, or "".
func (c *recovery) awaitServices(ctx context.Context, home string, send func(act node.Act, what string)) {
	first := c.readFirst(ctx, false)
	if first.state() != stateDown {
		return
	}

	ended := c.Report("wait for " + problem.AndList(first.down) + " to recover")
	defer func() { ended(c.downProblems().Err()) }()

	busyAt := time.Now()
	sendRepairs := func(now status) {
		for _, repair := range c.manager.repairs(first, now, home) {
			if c.claimRepair(repair.Do) {
				send(repair.Do, repair.What)
				busyAt = time.Now()
			}
		}
	}
	sendRepairs(first) // there may be no second answer

	patience := c.manager.patience()
	wait := poll.Wait{Limit: c.limit, Silence: max(patience, c.Grace()), Pause: managerPause}
	c.awaitRunning(ctx, wait, func(now status) (givesUp bool) {
		sendRepairs(now)
		if now.isBusy {
			busyAt = time.Now()
		}
		return now.isIdle && time.Since(busyAt) > patience || time.Since(busyAt) > wait.Silence
	})
}

// claimRepair reports whether a repair may be sent. It records the repair, so that each is sent only once.
func (c *recovery) claimRepair(repair node.Act) bool {
	check := node.Plan{Nodes: c.Entry.Plan.Nodes, Steps: []node.Step{{ID: "repair", Do: repair}}} // the names come from a node
	if slices.Contains(c.tried, repair.Ops[0]) || check.Check() != nil {
		return false
	}
	c.tried = append(c.tried, repair.Ops[0])
	return true
}

// downProblems says which services are still down.
func (c *recovery) downProblems() (ps problem.Problems) {
	down := c.move.stillDown()
	if len(down) == 0 {
		return nil
	}
	since := time.Now()
	for _, id := range down {
		if began := c.move.outages[id].began; began.Before(since) {
			since = began
		}
	}
	format := text.SingularOrPlural(len(down),
		"%s is down and could not be recovered (downtime so far: %s)", "%s are down and could not be recovered (downtime so far: %s)")
	ps.Add(c.manager.outageCode(), "", session.HowToFindCause(), format, problem.AndList(down), time.Since(since).Round(time.Second))
	return ps
}

// endedOutages reports how long the services that run again were down. Services with the same outcome
// are listed together.
func (c *recovery) endedOutages() (ps problem.Problems) {
	byOutcome := map[string][]string{}
	for _, id := range c.affected {
		wasDown := !slices.Contains(c.pve.guests, id) || slices.Contains(c.pve.seenDown, id)
		if o := c.move.outages[id]; wasDown && len(o.runsOn) > 0 {
			outcome := fmt.Sprintf("recovered on %s after %s of downtime",
				problem.NamesOrCount(o.runsOn), max(time.Second, o.ended.Sub(o.began).Round(time.Second)))
			byOutcome[outcome] = append(byOutcome[outcome], id)
		}
	}
	for _, outcome := range slices.Sorted(maps.Keys(byOutcome)) {
		ps.AddNote(problem.Harmless("it is a part of the error message, and says that the outage is over"),
			c.manager.outageCode(), "", howto.None, "%s %s", problem.AndList(byOutcome[outcome]), outcome)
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
