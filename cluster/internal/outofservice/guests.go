package outofservice

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/downtime"
	"clusterctl/internal/op"
)

// This file has the steps for Proxmox VE's guests outside HA. Each builder in it is for one node.

// tendsGuests reports whether guests outside HA may be moved or shut down.
func (b builder) tendsGuests() bool {
	return b.Drains() && (!b.SparesMachine || b.Migrate) && b.v.IsQuorate() && pve.HasGuests(b.v)
}

func (b builder) guestsWhere(is func(downtime.Guest) bool) []downtime.Guest {
	return slices.DeleteFunc(slices.Clone(b.Guests), func(g downtime.Guest) bool { return g.From != b.Nodes[0] || !is(g) })
}

func isShutDown(g downtime.Guest) bool { return g.Effect == downtime.ShutDown }

func guestIDs(guests []downtime.Guest) []string {
	var ids []string
	for _, g := range guests {
		ids = append(ids, g.ID)
	}
	return ids
}

// awaitTasks takes all members, because only the source of a migration knows of it.
func (b builder) awaitTasks(name string) node.Step {
	step := b.step(name, node.ClassPrepare, "wait for backups and migrations that involve %s",
		op.AwaitTasks(b.Nodes[0]))
	step.Do.Nodes = node.MemberNames(b.v.RunningMembers(nil))
	return step
}

// noteGuests comes before anything moves. Its undo brings the guests back.
func (b builder) noteGuests() []node.Step {
	if !b.tendsGuests() {
		return nil
	}
	visitors := b.guestsWhere(func(g downtime.Guest) bool { return g.IsMigrated() && pve.IsDisplacedFromOther(b.v, g.From, g.ID) })
	note := b.guarded(b.step("guests", node.ClassPrepare, "note which guests run on %s", op.NoteGuests(guestIDs(visitors))))
	note.Undo = b.ownUndo(append([]node.Act{b.reviveAct()}, b.returnActs()...)...)
	return view.InPhase(note.What, b.awaitTasks("tasks"), note)
}

// migrateAway moves the guests, and checks that they run on their targets.
func (b builder) migrateAway() []node.Step {
	guests := b.guestsWhere(downtime.Guest.IsMigrated)
	if len(guests) == 0 {
		return nil
	}
	m := op.Migration{Parallel: b.Parallel, WithDisks: b.WithLocalDisks}
	for _, g := range guests {
		m.Moves = append(m.Moves, op.Move{Guest: g.ID, To: g.To})
	}
	away := b.step("migrate", node.ClassPrepare, "migrate "+problem.CountOf(len(guests), "guest")+" away from %s", op.MigrateGuests(m))
	away.Undo = b.ownUndo(b.haltActs()...)
	arrived := b.step("arrived", node.ClassPrepare, "check that the guests of %s run on their targets",
		op.RunGuests(guestIDs(b.guestsWhere(func(g downtime.Guest) bool { return g.IsMigrated() && !g.IsPaused }))))
	arrived.Do.Nodes = b.targets()
	return view.InPhase(away.What, away, arrived)
}

func (b builder) targets() []string { return slices.Sorted(maps.Keys(b.migratedByTarget())) }

// shutDownGuests is for a drain after which the machine keeps running. Otherwise its own shutdown does that.
func (b builder) shutDownGuests() []node.Step {
	guests := b.guestsWhere(isShutDown)
	if len(guests) == 0 || b.Purpose == downtime.Maintain || b.Purpose == downtime.PowerOff {
		return nil
	}
	return []node.Step{b.step("shutdown", node.ClassStop, "shut down "+problem.CountOf(len(guests), "guest")+" on %s",
		op.StopGuests(guestIDs(guests)))}
}

// checkGuestsGone ends a drain by hand. Otherwise it comes directly before the machine goes down, which may be much later.
func (b builder) checkGuestsGone() []node.Step {
	if !b.tendsGuests() || b.SparesMachine {
		return nil
	}
	only := b.step("only", node.ClassPrepare, "check that no other guests than planned run on %s",
		op.CheckNoOtherGuests(guestIDs(b.guestsWhere(isShutDown))))
	return view.InPhase(only.What, b.awaitTasks("last-tasks"), only)
}

// migrateBack starts the guests that the reboot has shut down, and moves the others back from their targets.
func (b builder) migrateBack() []node.Step {
	if !b.tendsGuests() {
		return nil
	}
	stayed := guestIDs(b.guestsWhere(func(g downtime.Guest) bool { return isShutDown(g) && !g.IsPaused }))
	return b.returnSteps(stayed, b.migratedByTarget(), op.RunNotedGuests(), true)
}

// returnSteps start the guests that have stayed on the node, migrate the others back, and check that all of them run.
// One node sends at a time, so that Parallel holds.
func (b builder) returnSteps(stayed []string, away map[string][]string, revive node.Op, alsoStopped bool) []node.Step {
	last := b.step("revive", node.ClassStart, "make sure that the guests of %s run again", revive)
	if len(away) == 0 {
		return []node.Step{last}
	}
	var steps []node.Step
	count := 0
	for _, source := range slices.Sorted(maps.Keys(away)) {
		what := "migrate " + problem.CountOf(len(away[source]), "guest") + " from " + source + " back to %s"
		step := b.step("return-"+strconv.Itoa(len(steps)+1), node.ClassStart, what, b.returnOp(away[source], alsoStopped))
		step.Do.Nodes = []string{source}
		steps, count = append(steps, step), count+len(away[source])
	}
	steps = view.InPhase("migrate "+problem.CountOf(count, "guest")+" back to "+b.Nodes[0], append(steps, last)...)
	if len(stayed) == 0 {
		return steps
	}
	return append([]node.Step{b.step("stayed", node.ClassStart, "start the guests that have stayed on %s", op.RunGuests(stayed))}, steps...)
}

func (b builder) returnOp(ids []string, alsoStopped bool) node.Op {
	back := op.Migration{Parallel: b.Parallel, WithDisks: true, AlsoStopped: alsoStopped}
	for _, id := range ids {
		back.Moves = append(back.Moves, op.Move{Guest: id, To: b.Nodes[0]})
	}
	return op.MigrateGuests(back)
}

func (b builder) migratedByTarget() map[string][]string {
	ids := map[string][]string{}
	for _, g := range b.guestsWhere(downtime.Guest.IsMigrated) {
		ids[g.To] = append(ids[g.To], g.ID)
	}
	return ids
}

// haltActs let the migrations end that have begun, and begin no others.
func (b builder) haltActs() []node.Act {
	if len(b.targets()) == 0 {
		return nil
	}
	return []node.Act{node.ActOn(b.Nodes, op.MigrateGuests(op.Migration{Parallel: b.Parallel}))}
}

// returnActs are migrateBack for a rollback, after haltActs. They go on if a guest cannot return: undrain can try again.
func (b builder) returnActs() []node.Act {
	if !b.tendsGuests() {
		return nil
	}
	var acts []node.Act
	away := b.migratedByTarget()
	for _, source := range b.targets() {
		back := b.returnOp(away[source], true)
		acts = append(acts, node.Act{Nodes: []string{source}, Ops: []node.Op{back}, Soft: true})
	}
	return append(acts, b.memberAct(op.RunNotedGuests()))
}

// returnDisplaced brings back the guests that an earlier operation has moved away or shut down. One that the admin has
// shut down on its new node stays there. One on a node that does not answer waits for the next undrain.
func (b builder) returnDisplaced() []node.Step {
	n := b.v.Node(b.Nodes[0])
	if n.Facts.PVE == nil || len(n.Facts.PVE.Displaced) == 0 {
		return nil
	}
	away, stayed, later := pve.Displaced(b.v, n), n.Facts.PVE.Displaced, []string{}
	for _, name := range slices.Sorted(maps.Keys(away)) {
		stayed = view.Without(stayed, away[name])
		if b.v.FindNode(name) < 0 || b.v.Node(name).Facts == nil {
			later = append(later, away[name]...)
			delete(away, name)
		}
	}
	b.Parallel = cmp.Or(b.Parallel, pve.NewSite(b.v, nil).MaxWorkers())
	steps := b.returnSteps(stayed, away, op.RunDisplacedGuests(later), false)
	if len(away) == 0 {
		return steps
	}
	return append([]node.Step{b.step("writable", node.ClassStart, "wait for /etc/pve on %s", op.AwaitWritable())}, steps...)
}
