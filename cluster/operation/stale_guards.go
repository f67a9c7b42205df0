package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// countStaleGuards returns how many steps a resume repeats before the last one that was begun. These steps protect
// Proxmox VE's guests from it. Since they ran, a migration may have begun, or a reboot may have started HA.
func (o *Operation) countStaleGuards() int {
	steps, last := o.entry.Plan.Steps, o.lastBegun()
	if last < 0 {
		return 0
	}
	step := steps[last]
	isDue := func(name string) bool {
		return !slices.Contains(o.logs[name], node.Note{Phase: node.Did, Step: step.ID})
	}
	stopsUnit := step.Do.HasOp(op.KindStopUnit)
	switch {
	case checksGuests(step), keepsHAOff(step), (stopsUnit || actHas(step.Do, op.InstallsUpdates)) && slices.ContainsFunc(step.Do.Nodes, isDue):
		return countAtEnd(steps[:last], isGuard)
	case stopsUnit: // tasks may hang on a node whose corosync has stopped
		return countAtEnd(steps[:last], keepsHAOff)
	}
	return 0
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
