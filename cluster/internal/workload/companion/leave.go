package companion

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
)

// LeftAfterDestroy lists what only the admin can do for the companions once these nodes are on their own.
func LeftAfterDestroy(v *view.View, names []string) []howto.Remedy {
	var left []howto.Remedy
	if v.IsPVE() {
		left = pve.LeftAfterDestroy(v, names)
	} else if len(v.Names()) > 1 {
		left = append(left, howto.Step("Only one node may use shared storage from now on. Unmount and disable it on all other nodes"))
	}
	if slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.CIB }) {
		left = append(left,
			howto.Step("Pacemaker no longer runs any services. Use systemctl to enable the services that each node still needs"),
			howto.Step("The old Pacemaker configuration is saved in "+node.CIBPath+".bak"))
	}
	if v.HasDevice() {
		left = append(left,
			howto.If(fmt.Sprintf("If no other cluster uses corosync-qnetd on %s, stop it", v.Conf.Config().Quorum.Device.Host)))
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
