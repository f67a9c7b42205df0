package operation

import (
	"cmp"
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// foundState is what currently runs on the nodes of an open operation. The journals alone do not reveal
// a reboot.
type foundState struct {
	runsCorosync    map[string]bool // by node
	runsHA          bool
	isTryingNetwork bool
}

func foundStateOf(facts []*node.Facts) foundState {
	found := foundState{runsCorosync: map[string]bool{}}
	for _, f := range facts {
		found.runsCorosync[f.Node] = f.Runtime != nil
		found.runsHA = found.runsHA || f.Units["pve-ha-crm"].Running()
		found.isTryingNetwork = found.isTryingNetwork || slices.ContainsFunc(f.Ops, node.Entry.IsTryingNetwork)
	}
	return found
}

// readFoundState asks the nodes again, because the confirmation and the wait for the locks may have taken
// long. Only plans that protect guests or power machines off need it.
func (r *run) readFoundState(ctx context.Context) (foundState, error) {
	if !slices.ContainsFunc(r.entry.Plan.Steps, func(s node.Step) bool { return protectsGuests(s) || powersOff(s) }) {
		return foundState{}, nil
	}
	names := r.names()
	facts := make([]*node.Facts, len(names))
	err := node.Each(names, func(name string) (err error) {
		facts[slices.Index(names, name)], err = r.nodes[name].Facts(ctx, nil)
		return node.WrapError(name, err)
	})
	if err != nil {
		return foundState{}, err
	}
	return foundStateOf(facts), nil
}

// countStaleGuards returns how many extra steps a resume repeats before the last step that was begun, or
// before its network trial. These steps protect Proxmox VE's guests. Since they ran, a migration may have
// begun, or a reboot may have started HA and the guests.
func (o *Operation) countStaleGuards() int {
	steps, last := o.entry.Plan.Steps, o.lastBegun()
	if last < 0 {
		return 0
	}
	if last > 0 && steps[last].Do.HasOp(op.KindKeepNetwork) {
		last--
	}

	step := steps[last]
	before := steps[:last]
	stopsUnit := step.Do.HasOp(op.KindStopUnit)
	switch {
	case o.mustShutGuestsDownAgain(last):
		return len(before)
	case o.found.isTryingNetwork: // a wait would use up the time for the confirmation
		return 0
	case checksGuests(step), keepsHAOff(step), slices.ContainsFunc(step.Do.Ops, node.Op.BeginsTrial):
		return countAtEnd(before, protectsGuests)
	case (stopsUnit || actHas(step.Do, op.InstallsUpdates)) && o.mayHaveRunningNode(step):
		return countAtEnd(before, protectsGuests)
	case stopsUnit: // tasks may hang on a node whose corosync has stopped
		return countAtEnd(before, keepsHAOff)
	}
	return 0
}

// mustShutGuestsDownAgain reports whether a power-off of the whole cluster has to start over.
func (o *Operation) mustShutGuestsDownAgain(last int) bool {
	begun := o.entry.Plan.Steps[:last+1]
	awaitsPowerOff := slices.ContainsFunc(begun, stopsAllGuests) && !slices.ContainsFunc(begun, powersOff)
	return awaitsPowerOff && o.mayHaveRunningNode(begun[last])
}

// skipsStep reports whether a power-off that starts over skips a step that it has already completed. While
// HA is off everywhere, a wait for its queued commands would fail.
func (o *Operation) skipsStep(step node.Step) bool {
	if o.found.runsHA || !step.Do.HasOp(op.KindAwaitHASettled) {
		return false
	}
	last := o.lastBegun()
	return o.stepIndex(step.ID) < last && o.mustShutGuestsDownAgain(last)
}

// CheckResume returns the reason why the operation can only be undone, or nil.
func (o *Operation) CheckResume() error {
	return cmp.Or(o.checkFailedDrain(), o.checkPartialPowerOff())
}

// checkFailedDrain refuses to repeat a drain that has taken a service down. Only a plan that pauses checks again
// whether the other nodes can run the services.
func (o *Operation) checkFailedDrain() error {
	if o.entry.Plan.Pauses || o.State != StateInterrupted || o.canceledDrain() < 0 {
		return nil
	}
	return o.refuseResume("cannot resume: the drain was canceled because a service failed while being moved")
}

func (o *Operation) refuseResume(reason string) error {
	return problem.Problems{problem.NewWith(problem.Error, problem.CodeChanged, "", howToStartOver(o.ID), "%s", reason)}
}

// checkPartialPowerOff refuses to finish the power-off of a cluster that runs again: the machines that were off would
// stay on, and lose quorum.
func (o *Operation) checkPartialPowerOff() error {
	begun := o.entry.Plan.Steps[:o.lastBegun()+1]
	keepsCorosync := o.entry.Plan.WasQuorate() && !slices.ContainsFunc(begun, stopsCorosync)
	if o.State == StateDone || len(begun) == 0 || keepsCorosync {
		return nil
	}
	step := begun[len(begun)-1]
	if !powersOff(step) || len(step.Do.Nodes) < len(o.entry.Plan.Nodes) {
		return nil
	}
	isDue := func(name string) bool {
		_, isRead := o.logs[name]
		return isRead && !o.hasDone(name, step)
	}
	runs := func(name string) bool { return o.found.runsCorosync[name] }
	if !slices.ContainsFunc(step.Do.Nodes, isDue) || !slices.ContainsFunc(step.Do.Nodes, runs) {
		return nil
	}
	return o.refuseResume("cannot resume: not all nodes were powered off, and corosync has since been restarted")
}

func stopsAllGuests(s node.Step) bool {
	return s.Do.HasOp(op.KindStopAllGuests) || s.Do.HasOp(op.KindStopFrozenGuests)
}

func stopsCorosync(s node.Step) bool {
	return slices.ContainsFunc(s.Do.Ops, func(o node.Op) bool { return o.Kind == op.KindStopUnit && o.Unit == "corosync" })
}

func powersOff(s node.Step) bool { return s.Do.HasOp(op.KindPowerOff) }

func (o *Operation) hasDone(name string, step node.Step) bool {
	return slices.Contains(o.logs[name], node.Note{Phase: node.Did, Step: step.ID})
}

// mayHaveRunningNode reports whether a node of a step runs corosync, or has not run the step.
func (o *Operation) mayHaveRunningNode(step node.Step) bool {
	return slices.ContainsFunc(step.Do.Nodes, func(name string) bool {
		return o.found.runsCorosync[name] || !o.hasDone(name, step)
	})
}

func countAtEnd(steps []node.Step, is func(node.Step) bool) (count int) {
	for count < len(steps) && is(steps[len(steps)-1-count]) {
		count++
	}
	return count
}

// protectsGuests reports whether a step makes sure that Proxmox VE's guests are safe during the next one.
func protectsGuests(s node.Step) bool {
	return s.Do.HasOp(op.KindAwaitTasks) || checksGuests(s) || keepsHAOff(s)
}

func checksGuests(s node.Step) bool {
	return s.Do.HasOp(op.KindCheckNoOtherGuests) || s.Do.HasOp(op.KindCheckNoNewGuests)
}

// keepsHAOff reports whether a step ends with the check of the watchdog, and so leaves the stop to the next step.
func keepsHAOff(s node.Step) bool {
	return len(s.Do.Ops) > 0 && s.Do.Ops[len(s.Do.Ops)-1].Kind == op.KindCheckWatchdogReleased
}
