package operation

import (
	"context"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// This file brings back Proxmox VE's guests outside HA when one of them does not start after a drain.

// checkMovedGuests reports whether a guest outside HA has moved, and does not start. If another guest
// has failed to migrate, the step that checks this has not run yet, so it runs now.
func (c *recovery) checkMovedGuests(ctx context.Context, drain, failed int) (isDown bool) {
	steps := c.entry.Plan.Steps[failed:]
	isCheckNext := len(steps) > 1 && steps[1].Do.HasOp(op.KindRunGuests)
	if !steps[0].Do.HasOp(op.KindMigrateGuests) || !isCheckNext {
		return steps[0].Do.HasOp(op.KindRunGuests)
	}

	check := steps[1]
	check.ID = c.entry.Plan.Steps[drain].ID + "/check"
	err := c.sendStep(ctx, check)
	if !isPermanent(err) {
		return false
	}

	c.findings = append(c.findings, problem.ProblemsOf(err)...)
	return true
}

// returnGuests migrates the guests outside HA back, because one of them does not start on its target.
// It uses the undo acts of their drain.
func (c *recovery) returnGuests(ctx context.Context, drain, failed int) {
	steps := c.entry.Plan.Steps
	c.unreturnedGuests = nil // those of earlier turns belong to other nodes

	for _, step := range slices.Backward(steps[:failed]) {
		if i := slices.IndexFunc(step.Undo, startsNotedGuests); i >= 0 {
			home := problem.AndList(step.Undo[i].Nodes)
			areBack := c.sendGuestsHome(ctx, steps[drain].ID, home, step.Undo)
			c.noteGuestReturn(home, areBack)
			return
		}
	}
}

func startsNotedGuests(a node.Act) bool { return a.HasOp(op.KindRunNotedGuests) }

// sendGuestsHome runs those of the acts that migrate guests to home or start them there. It tries them
// all, and reports whether all have succeeded.
func (c *recovery) sendGuestsHome(ctx context.Context, drainID, home string, acts []node.Act) (areBack bool) {
	areBack = true
	for _, act := range acts {
		var what string
		switch on := problem.AndList(act.Nodes); {
		case startsNotedGuests(act):
			what = "start the guests on " + home
		case act.HasOp(op.KindMigrateGuests) && on != home:
			what = "migrate the guests from " + on + " back to " + home
		default:
			continue
		}

		isDone := c.send(ctx, drainID, what, act)
		areBack = areBack && isDone
	}
	return areBack
}

// noteGuestReturn records the outcome of returnGuests for the error message.
func (c *recovery) noteGuestReturn(home string, areBack bool) {
	switch {
	case !areBack:
		c.lost.Add(problem.CodeGuests, "", "Start the guest with qm start or pct start, or migrate it manually.",
			"a guest from %s is down and could not be recovered", home)
	case len(c.unreturnedGuests) > 0:
		c.findings.Warn(problem.CodeGuests, "", "", "the guests are running on %s again, except for %s",
			home, problem.AndList(c.unreturnedGuests))
	default:
		c.findings.Warn(problem.CodeGuests, "", "", "the guests are running on %s again, %s after the migration started",
			home, time.Since(c.migratedAt).Round(time.Second))
	}
}
