package watch

import (
	"context"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
)

// Interrupted is an operation that has stopped midway. It says what a resume must repeat or skip for the sake of the workloads.
type Interrupted struct {
	Plan  *node.Plan
	Logs  map[string][]node.Note
	Last  int // the index of the last step that was begun, or -1
	Found FoundState
}

// FoundState is what currently runs on the nodes of an open operation. The journals alone do not reveal
// a reboot.
type FoundState struct {
	runsCorosync    map[string]bool // by node
	runsHA          bool
	isTryingNetwork bool
}

// FoundStateOf returns what runs on these nodes.
func FoundStateOf(facts []*node.Facts) FoundState {
	found := FoundState{runsCorosync: map[string]bool{}}
	for _, f := range facts {
		found.runsCorosync[f.Node] = f.Runtime != nil
		found.runsHA = found.runsHA || f.Units["pve-ha-crm"].Running()
		found.isTryingNetwork = found.isTryingNetwork || slices.ContainsFunc(f.Ops, node.Entry.IsTryingNetwork)
	}
	return found
}

// ReadFoundState asks the nodes again, because the confirmation and the wait for the locks may have taken
// long. Only plans that protect guests or power machines off need it.
func ReadFoundState(ctx context.Context, s *session.Session) (FoundState, error) {
	if !slices.ContainsFunc(s.Entry.Plan.Steps, func(s node.Step) bool { return GuardsNextStep(s) || powersOff(s) }) {
		return FoundState{}, nil
	}
	names := s.Names()
	facts := make([]*node.Facts, len(names))
	err := node.Each(names, func(name string) (err error) {
		facts[slices.Index(names, name)], err = s.Connection(name).Facts(ctx, nil)
		return node.WrapError(name, err)
	})
	if err != nil {
		return FoundState{}, err
	}
	return FoundStateOf(facts), nil
}

// CanceledDrain returns the index of the first step of a drain that was canceled and has to be
// repeated, or -1.
func (o Interrupted) CanceledDrain() int {
	drains := openDrains(o.Plan, o.Last)
	cancelsOpenDrain := func(n node.Note) bool {
		return slices.ContainsFunc(drains, func(i int) bool { return n.Step == o.Plan.Steps[i].ID+cancelDrainSuffix })
	}

	for _, log := range o.Logs {
		if slices.ContainsFunc(log, cancelsOpenDrain) {
			return drains[0]
		}
	}
	return -1
}

// CountStaleGuards returns how many extra steps a resume repeats before the last step that was begun, or
// before its network trial. These steps protect Proxmox VE's guests. Since they ran, a migration may have
// begun, or a reboot may have started HA and the guests.
func (o Interrupted) CountStaleGuards() int {
	steps, last := o.Plan.Steps, o.Last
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
	case o.Found.isTryingNetwork: // a wait would use up the time for the confirmation
		return 0
	case checksGuests(step), keepsHAOff(step), slices.ContainsFunc(step.Do.Ops, op.Op.BeginsTrial):
		return countAtEnd(before, GuardsNextStep)
	case (stopsUnit || op.Means(op.InstallsUpdates, step.Do.Ops...)) && o.mayHaveRunningNode(step):
		return countAtEnd(before, GuardsNextStep)
	case stopsUnit: // tasks may hang on a node whose corosync has stopped
		return countAtEnd(before, keepsHAOff)
	}
	return 0
}

// mustShutGuestsDownAgain reports whether a power-off of the whole cluster has to start over.
func (o Interrupted) mustShutGuestsDownAgain(last int) bool {
	begun := o.Plan.Steps[:last+1]
	awaitsPowerOff := slices.ContainsFunc(begun, stopsAllGuests) && !slices.ContainsFunc(begun, powersOff)
	return awaitsPowerOff && o.mayHaveRunningNode(begun[last])
}

// SkipsStep reports whether a power-off that starts over skips a step that it has already completed. While
// HA is off everywhere, a wait for its queued commands would fail.
func (o Interrupted) SkipsStep(step node.Step) bool {
	if o.Found.runsHA || !step.Do.HasOp(op.KindAwaitHASettled) {
		return false
	}
	isCompleted := slices.ContainsFunc(o.Plan.Steps[:max(o.Last, 0)], func(s node.Step) bool { return s.ID == step.ID })
	return isCompleted && o.mustShutGuestsDownAgain(o.Last)
}

// IsPartlyPoweredOff reports whether a cluster runs again whose power-off is unfinished. If that were resumed,
// the machines that were off would stay on, and lose quorum.
func (o Interrupted) IsPartlyPoweredOff() bool {
	begun := o.Plan.Steps[:o.Last+1]
	keepsCorosync := o.Plan.WasQuorate() && !slices.ContainsFunc(begun, stopsCorosync)
	if len(begun) == 0 || keepsCorosync {
		return false
	}
	step := begun[len(begun)-1]
	if !powersOff(step) || len(step.Do.Nodes) < len(o.Plan.Nodes) {
		return false
	}
	isDue := func(name string) bool {
		_, isRead := o.Logs[name]
		return isRead && !o.hasDone(name, step)
	}
	runs := func(name string) bool { return o.Found.runsCorosync[name] }
	return slices.ContainsFunc(step.Do.Nodes, isDue) && slices.ContainsFunc(step.Do.Nodes, runs)
}

func stopsAllGuests(s node.Step) bool {
	return s.Do.HasOp(op.KindStopAllGuests) || s.Do.HasOp(op.KindStopFrozenGuests)
}

func stopsCorosync(s node.Step) bool {
	return slices.ContainsFunc(s.Do.Ops, func(o op.Op) bool { return o.Kind == op.KindStopUnit && o.Unit == "corosync" })
}

func powersOff(s node.Step) bool { return s.Do.HasOp(op.KindPowerOff) }

func (o Interrupted) hasDone(name string, step node.Step) bool {
	return slices.Contains(o.Logs[name], node.Note{Phase: node.Did, Step: step.ID})
}

// mayHaveRunningNode reports whether a node of a step runs corosync, or has not run the step.
func (o Interrupted) mayHaveRunningNode(step node.Step) bool {
	return slices.ContainsFunc(step.Do.Nodes, func(name string) bool {
		return o.Found.runsCorosync[name] || !o.hasDone(name, step)
	})
}

func countAtEnd(steps []node.Step, is func(node.Step) bool) (count int) {
	for count < len(steps) && is(steps[len(steps)-1-count]) {
		count++
	}
	return count
}

// GuardsNextStep reports whether a step makes sure that Proxmox VE's guests are safe during the next one.
func GuardsNextStep(s node.Step) bool {
	return s.Do.HasOp(op.KindAwaitTasks) || checksGuests(s) || keepsHAOff(s)
}

func checksGuests(s node.Step) bool {
	return s.Do.HasOp(op.KindCheckNoOtherGuests) || s.Do.HasOp(op.KindCheckNoNewGuests)
}

// keepsHAOff reports whether a step ends with the check of the watchdog, and so leaves the stop to the next step.
func keepsHAOff(s node.Step) bool {
	return len(s.Do.Ops) > 0 && s.Do.Ops[len(s.Do.Ops)-1].Kind == op.KindCheckWatchdogReleased
}
