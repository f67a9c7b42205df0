package planner

import (
	"slices"

	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// lockOutOps returns the operations after which a node cannot return to the cluster on its own.
// They stop corosync again, because the node may have rebooted since it was stopped.
func lockOutOps(v *view.View) []node.Op {
	stop, off, _ := companion.LeaveOps(v)
	return slices.Concat(
		companion.OnUnits(v, op.DisableUnit), []node.Op{op.DisableUnit("corosync")},
		stop, outofservice.StopUnitsOps(v),
		[]node.Op{op.MoveAside(node.ConfPath), op.MoveAside(node.KeyPath)}, off)
}

// undoLockOutOps undoes lockOutOps, but does not start corosync. confBack gives the node its corosync.conf.
func undoLockOutOps(v *view.View, confBack node.Op) []node.Op {
	_, _, undo := companion.LeaveOps(v)
	return slices.Concat(
		[]node.Op{op.ResetBoot("corosync")}, companion.OnUnits(v, op.ResetBoot),
		[]node.Op{op.RestoreFile(node.KeyPath), confBack}, undo)
}
