package companion

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

// LeftAfterDestroy lists what only the admin can do for the companions once these nodes are on their own.
func LeftAfterDestroy(v *view.View, names []string) []string {
	var left []string
	if len(v.Names()) > 1 {
		left = append(left, "storage that the nodes shared must be used by one of them only: unmount and disable it on the others")
		for _, id := range pve.AllSharedStorage(v) {
			left = append(left, "on all nodes but one: "+ssh.Quote("pvesm", "set", id, "--disable", "1"))
		}
	}
	if v.IsPVE() {
		left = append(left, pve.LeftAfterDestroy(v, names)...)
	}
	if slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.CIB }) {
		left = append(left, "Pacemaker runs no services any more: enable with systemctl what a node is to run by itself; "+
			"Pacemaker's configuration is in "+node.CIBPath+".bak")
	}
	if v.HasDevice() {
		left = append(left, "corosync-qnetd on "+v.Conf.Config().Quorum.Device.Host+" was left alone: stop it if no other cluster uses it")
	}
	return left
}

// LeaveOps returns the operations on nodes that leave the cluster: those of stop come before corosync
// is stopped, and those of off after its files were set aside. undo is the rollback of off.
func LeaveOps(v *view.View) (stop, off, undo []node.Op) {
	for _, lockOut := range []func(*view.View) (off, undo []node.Op){pve.LockOutOps, pacemaker.LockOutOps, deviceLockOutOps} {
		do, back := lockOut(v)
		off, undo = append(off, do...), append(undo, back...)
	}
	return pve.ReleaseWatchdogOps(v), off, undo
}
