package companion

import (
	"slices"

	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// CorosyncStop is a stop of corosync on some nodes, and the start that follows it.
type CorosyncStop struct {
	Nodes   []string
	ID      string // ends the ids of the steps; "" if corosync stops only once and stays off
	Quorate bool   // the cluster has quorum after the start
}

// CorosyncStart is a start of corosync on some nodes.
type CorosyncStart struct {
	Nodes   []string // corosync runs on them afterwards
	Started []string // those of them on which it did not run before
	Quorate bool     // the cluster has quorum after the start
	Stands  string   // if it is set, each start is a commit point with this text, and its failure is only a warning
}

// unitStep returns the step that starts a companion's unit.
func (s CorosyncStart) unitStep(id, unit string, nodes []string) node.Step {
	step := view.UnitStep(id, node.OpStart, unit, nodes)
	step.Do.Soft, step.Stands = s.Stands != "", s.Stands
	return step
}

// OnUnits returns the same operation for each of Units.
func OnUnits(v *view.View, op func(unit string) node.Op) []node.Op {
	var ops []node.Op
	for _, unit := range Units(v) {
		ops = append(ops, op(unit))
	}
	return ops
}

// CheckBeforeStop makes a step that stops corosync fail on nodes that would be fenced.
func CheckBeforeStop(v *view.View, s *node.Step) {
	_, check := pve.HAStopOps(v, s.Do.Nodes)
	s.Do.Ops = append(check, s.Do.Ops...)
}

// StopBefore makes companions stop on all nodes before the acts of an undo stop corosync on
// any of them: some cannot stop without the quorum of the others. The first act stops them
// once more, in case a node restarts after that.
func StopBefore(v *view.View, acts []node.Act) []node.Act {
	quiet, check := pve.HAStopOps(v, acts[0].Nodes)
	acts[0].Ops = slices.Concat(quiet, check, acts[0].Ops)
	if len(pacemaker.RunningOn(v, acts[0].Nodes)) > 0 {
		quiet = append(slices.Clone(quiet), node.StopUnit("pacemaker"))
	}
	if len(quiet) == 0 {
		return acts
	}
	return append([]node.Act{node.ActOn(acts[0].Nodes, quiet...)}, acts...)
}

// Units returns the units that stop before corosync and start after it.
func Units(v *view.View) []string {
	if v.HasDevice() {
		return []string{QdeviceUnit, "pacemaker"}
	}
	return []string{"pacemaker"}
}

// CheckFencingAtStop refuses to stop corosync if something would then fence the node, even
// though all companions are stopped first.
func CheckFencingAtStop(v *view.View, ps *problem.Problems, n *view.Node) {
	pacemaker.CheckDisklessSBD(ps, v, n)
	CheckFencingAtFullStop(v, ps, n)
}

// CheckFencingAtFullStop is CheckFencingAtStop for a stop of all nodes at once.
func CheckFencingAtFullStop(v *view.View, ps *problem.Problems, n *view.Node) {
	pve.CheckHAStop(v, ps, n)
	pacemaker.CheckCorosyncStop(ps, n)
	pacemaker.CheckStop(ps, n)
}

// CheckFencingWithoutQuorum refuses to let a node lose quorum if something could then fence it.
func CheckFencingWithoutQuorum(n *view.Node, ps *problem.Problems) {
	pve.CheckHAWatchdog(ps, n.Facts, n.Name)
	pacemaker.CheckQuorumLoss(ps, n)
}

// AroundStop returns the steps of all companions around one stop of corosync.
func AroundStop(v *view.View, s CorosyncStop) (before, after []node.Step) {
	_, device := restartDevice(v, s)
	before, after = pacemaker.AroundStop(v, s.Nodes, s.ID)
	if s.Quorate {
		after = append(after, pve.AwaitWritable(v, "pmxcfs-"+s.ID, s.Nodes)...)
	}
	return before, append(device, after...)
}

// AfterStart returns the steps of all companions after nodes were started. A failure of
// those in soft is only a warning.
func AfterStart(v *view.View, s CorosyncStart) (steps, soft []node.Step) {
	steps, _ = startDevice(v, s)
	if nodes := pacemaker.NodesToStart(v, s.Nodes); len(nodes) > 0 {
		steps = append(steps, s.unitStep("pacemaker", "pacemaker", nodes))
	}
	if s.Quorate {
		soft = pve.AwaitWritable(v, "pmxcfs", s.Started)
	}
	return steps, append(soft, pve.StartHAWhereOff(v, s.Nodes)...)
}
