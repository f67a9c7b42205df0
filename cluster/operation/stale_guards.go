package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// foundState is what the nodes of an open operation were doing when it was found. Their journals do not show a reboot.
type foundState struct {
	runsCorosync    map[string]bool // by node
	isTryingNetwork bool
}

func foundStateOf(facts []*node.Facts, entries []nodeEntry) foundState {
	found := foundState{runsCorosync: map[string]bool{}, isTryingNetwork: slices.ContainsFunc(entries, nodeEntry.IsTryingNetwork)}
	for _, f := range facts {
		found.runsCorosync[f.Node] = f.Runtime != nil
	}
	return found
}

// countStaleGuards returns how many steps a resume repeats before the last one that was begun, or before its network trial.
// These steps protect Proxmox VE's guests from it. Since they ran, a migration may have begun, or a reboot may have started
// HA and the guests.
func (o *Operation) countStaleGuards() int {
	steps, last := o.entry.Plan.Steps, o.lastBegun()
	if last < 0 {
		return 0
	}
	if last > 0 && steps[last].Do.HasOp(op.KindKeepNetwork) {
		last--
	}
	step, before := steps[last], steps[:last]
	stopsUnit := step.Do.HasOp(op.KindStopUnit)
	switch {
	case o.mustShutGuestsDownAgain(last):
		return len(before)
	case o.found.isTryingNetwork: // a wait would use up the time for the confirmation
		return 0
	case checksGuests(step), keepsHAOff(step), slices.ContainsFunc(step.Do.Ops, node.Op.BeginsTrial):
		return countAtEnd(before, isGuard)
	case (stopsUnit || actHas(step.Do, op.InstallsUpdates)) && o.mayHaveRunningNode(step):
		return countAtEnd(before, isGuard)
	case stopsUnit: // tasks may hang on a node whose corosync has stopped
		return countAtEnd(before, keepsHAOff)
	}
	return 0
}

// mustShutGuestsDownAgain reports whether a power-off of the whole cluster has to begin anew. Its last step needs no such care:
// it leaves a machine on that has booted since.
func (o *Operation) mustShutGuestsDownAgain(last int) bool {
	begun := o.entry.Plan.Steps[:last+1]
	stopsAllGuests := func(s node.Step) bool { return s.Do.HasOp(op.KindStopAllGuests) || s.Do.HasOp(op.KindStopFrozenGuests) }
	powersOff := func(s node.Step) bool { return s.Do.HasOp(op.KindPowerOff) }
	return slices.ContainsFunc(begun, stopsAllGuests) && !slices.ContainsFunc(begun, powersOff) && o.mayHaveRunningNode(begun[last])
}

// mayHaveRunningNode reports whether a node of a step runs corosync, or has not carried out the step.
func (o *Operation) mayHaveRunningNode(step node.Step) bool {
	return slices.ContainsFunc(step.Do.Nodes, func(name string) bool {
		return o.found.runsCorosync[name] || !slices.Contains(o.logs[name], node.Note{Phase: node.Did, Step: step.ID})
	})
}

func countAtEnd(steps []node.Step, is func(node.Step) bool) (count int) {
	for count < len(steps) && is(steps[len(steps)-1-count]) {
		count++
	}
	return count
}

func isGuard(s node.Step) bool {
	return s.Do.HasOp(op.KindAwaitTasks) || checksGuests(s) || keepsHAOff(s)
}

func checksGuests(s node.Step) bool {
	return s.Do.HasOp(op.KindCheckNoOtherGuests) || s.Do.HasOp(op.KindCheckNoNewGuests)
}

// keepsHAOff reports whether a step ends with the check of the watchdog, and so leaves the stop to the next step.
func keepsHAOff(s node.Step) bool {
	return len(s.Do.Ops) > 0 && s.Do.Ops[len(s.Do.Ops)-1].Kind == op.KindCheckWatchdogReleased
}
