package watch

import (
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// A node, or a guest's replication, may change while the guest is away. So each guest is checked just
// before it returns. Guests outside HA also return if one of them does not start after a drain.

// send checks the guests that an act would bring back. If they must stay away, or could not be checked, a rollback leaves them
// where they run. The undrain command brings them back later.
func (v *pve) send(ctx context.Context, step node.Step, next Sender) error {
	if step.Do.HasOp(op.KindCheckNodeDown) {
		return v.checkNodesDown(ctx, step, next)
	}

	act, refusal := v.withSafeReturns(ctx, step.Do)
	switch {
	case refusal == nil:
		return next.Send(ctx, withAct(step, act))
	case !next.Undoes:
		return refusal
	case act.HasOp(op.KindUndrain):
		for _, name := range act.Nodes {
			v.heldInMaintenance[name] = refusal
		}
	default:
		v.WarnOf("warning: not migrating the guests back because they could not be checked: ", refusal)
	}
	return nil
}

// withSafeReturns removes the guests that must stay where they are from an act that migrates guests back.
// HA has no such exceptions, so an act that ends its maintenance mode is refused instead.
func (v *pve) withSafeReturns(ctx context.Context, act node.Act) (node.Act, error) {
	switch {
	case v.judge == nil || len(act.Nodes) == 0:
		return act, nil
	case act.HasOp(op.KindUndrain) && v.involvesHA():
		return act, v.recheckReturns(ctx, act, v.Names()...)
	case !act.HasOp(op.KindMigrateGuests):
		return act, nil
	}
	back := op.MigrationOf(act.Ops[0])
	if back.Way != op.Back || len(back.Moves) == 0 {
		return act, nil
	}
	err := v.recheckReturns(ctx, act, act.Nodes[0], back.Moves[0].To)
	unsafe, isUnsafe := errors.AsType[*risk.UnsafeReturnError](err)
	if !isUnsafe {
		return act, err
	}
	v.leaveUndone(problem.ProblemsOf(unsafe.Err))

	v.unreturnedGuests = append(v.unreturnedGuests, lists.Without(unsafe.Guests, v.unreturnedGuests)...)
	back.Moves = slices.DeleteFunc(back.Moves, func(m op.Move) bool { return slices.Contains(unsafe.Guests, m.Guest) })
	act.Ops = []op.Op{op.MigrateGuests(back)}
	return act, nil
}

// recheckReturns asks Executor.Recheck whether the guests may return. It retries once after a lost
// connection.
func (v *pve) recheckReturns(ctx context.Context, act node.Act, names ...string) (err error) {
	for range 2 {
		err = v.judge(ctx, v.Entry.Plan, node.Step{Do: act}, v.ConnectedNodes(ctx, names...))
		if len(node.LostNodes(err)) == 0 {
			break
		}
		v.DropLost(err)
	}
	return err
}

func (v *pve) noteMigration(step node.Step) {
	if step.Do.HasOp(op.KindMigrateGuests) {
		v.migratedAt = time.Now()
	}
}

// checkMovedGuests reports whether a guest outside HA has moved, and does not start. If another guest
// has failed to migrate, the step that checks this has not run yet, so it runs now.
func (v *pve) checkMovedGuests(ctx context.Context, drain, failed int) (isDown bool) {
	steps := v.Entry.Plan.Steps[failed:]
	isCheckNext := len(steps) > 1 && steps[1].Do.HasOp(op.KindRunGuests)
	if !steps[0].Do.HasOp(op.KindMigrateGuests) || !isCheckNext {
		return steps[0].Do.HasOp(op.KindRunGuests)
	}

	check := steps[1]
	check.ID = v.Entry.Plan.Steps[drain].ID + "/check"
	err := v.sendStep(ctx, check)
	if err == nil || node.MayWorkLater(err) {
		return false
	}

	v.recovery.findings = append(v.recovery.findings, problem.ProblemsOf(err)...)
	return true
}

// returnGuests migrates the guests outside HA back, because one of them does not start on its target.
// It uses the undo acts of their drain.
func (v *pve) returnGuests(ctx context.Context, drain, failed int) {
	steps := v.Entry.Plan.Steps
	v.unreturnedGuests = nil // those of earlier turns belong to other nodes

	for _, step := range slices.Backward(steps[:failed]) {
		if i := slices.IndexFunc(step.Undo, startsNotedGuests); i >= 0 {
			home := problem.AndList(step.Undo[i].Nodes)
			areBack := v.sendGuestsHome(ctx, steps[drain].ID, home, step.Undo)
			v.noteGuestReturn(home, areBack)
			return
		}
	}
}

func startsNotedGuests(a node.Act) bool { return a.HasOp(op.KindRunNotedGuests) }

// sendGuestsHome runs those of the acts that migrate guests to home or start them there. It tries them
// all, and reports whether all have succeeded.
func (v *pve) sendGuestsHome(ctx context.Context, drainID, home string, acts []node.Act) (areBack bool) {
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

		isDone := v.recovery.send(ctx, drainID, what, act)
		areBack = areBack && isDone
	}
	return areBack
}

// noteGuestReturn records the outcome of returnGuests for the error message.
func (v *pve) noteGuestReturn(home string, areBack bool) {
	switch {
	case !areBack:
		v.recovery.lost.Add(problem.CodeGuests, "", howto.Step("Start the guest with qm start or pct start, or migrate it manually"),
			"a guest from %s is down and could not be recovered", home)
	case len(v.unreturnedGuests) > 0:
		v.recovery.findings.AddNote(problem.Harmless("it is a part of the error message, and the other guests run where they have moved"),
			problem.CodeGuests, "", howto.None, "the guests are running on %s again, except for %s",
			home, problem.AndList(v.unreturnedGuests))
	default:
		v.recovery.findings.AddNote(problem.Harmless("it is a part of the error message, and says that the outage is over"),
			problem.CodeGuests, "", howto.None, "the guests are running on %s again, %s after the migration started",
			home, time.Since(v.migratedAt).Round(time.Second))
	}
}
