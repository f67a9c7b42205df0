package outofservice

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/lists"
)

// The units that do not start on a parked node: those that come with corosync, and those that bring work.
var (
	membershipUnits = []string{"corosync", companion.QdeviceUnit, "sbd"}
	workUnits       = []string{pacemaker.Unit, "dlm", ha.CrmUnit, ha.LrmUnit}
)

// HoldOp returns the operation that keeps the cluster's services from starting on nodes.
func HoldOp(v *view.View, names []string) op.Op {
	units := slices.DeleteFunc(slices.Concat(membershipUnits, workUnits), func(unit string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return v.Node(name).Facts.Units[unit].Loaded })
	})
	return op.HoldUnits(units)
}

// ReleaseCorosyncStep returns the step that lets corosync start on parked nodes. Pacemaker and HA still cannot, so they
// give the nodes no work while their return may be rolled back, even after a reboot. Guests with onboot start with quorum.
func ReleaseCorosyncStep(v *view.View, id string, names []string) node.Step {
	return node.Step{
		ID: id, What: "allow corosync to start again on " + problem.AndList(names), Class: node.ClassPrepare,
		Do:   node.ActOn(names, op.ReleaseUnits(membershipUnits)),
		Undo: []node.Act{node.ActOn(names, HoldOp(v, names), op.StopUnit("corosync"))},
	}
}

// ReleaseStep returns the step that lets all services start on nodes. The witnesses only note it in their journals.
func ReleaseStep(names, witnesses []string) node.Step {
	release := node.ActOn(append(lists.Without(witnesses, names), names...))
	for _, name := range names {
		release.Ops = append(release.Ops, op.ReleaseAllUnits().On(name))
	}
	return node.Step{
		ID: "unpark", What: "allow all cluster services to start again on " + problem.AndList(names), Class: node.ClassPrepare, Do: release,
	}
}

// HoldSteps return the step that keeps the cluster's services from starting on those of the listed nodes that have no hold yet.
func HoldSteps(v *view.View, names []string) []node.Step {
	if names = lists.Filter(names, func(name string) bool { return !v.Node(name).Facts.IsParked }); len(names) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "hold", What: "keep the cluster services from starting on " + problem.AndList(names), Class: node.ClassPrepare,
		Do:   node.ActOn(names, HoldOp(v, names)),
		Undo: []node.Act{node.ActOn(names, op.ReleaseAllUnits())},
	}}
}

// ReleaseLeftSteps return ReleaseStep for those of the listed nodes whose services are held, by HoldSteps or by an unfinished
// return from parking. A stopped node that fails to join is held again.
func ReleaseLeftSteps(v *view.View, names []string) []node.Step {
	if names = lists.Filter(names, func(name string) bool { return v.Node(name).Facts.IsParked }); len(names) == 0 {
		return nil
	}

	release := ReleaseStep(names, nil)
	if stopped := lists.Filter(names, func(name string) bool { return !view.IsActive(v.Node(name)) }); len(stopped) > 0 {
		release.Undo = []node.Act{node.ActOn(stopped, HoldOp(v, stopped))}
	}
	return []node.Step{release}
}

// parkOps hold the services first, so that a reboot at any later moment leaves them off. Then they stop all again,
// because the node may have rebooted since its Pacemaker or HA was stopped.
func (b builder) parkOps() []op.Op {
	return slices.Concat([]op.Op{HoldOp(b.v, b.Nodes)}, ha.ReleaseWatchdogOps(b.v), StopUnitsOps(b.v))
}

// unparkActs undo parkOps. revive starts corosync.
func (b builder) unparkActs(revive node.Act) []node.Act {
	return append([]node.Act{node.ActOn(b.Nodes, op.ReleaseAllUnits()), revive}, b.AfterUndo...)
}
