package view

import (
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// IsDetached reports whether pmxcfs runs on its own, whatever corosync does. It was started with -l then, or its
// database has no corosync.conf. On a listed node, that is left from a join or a separation by hand.
func IsDetached(f *node.Facts) bool {
	return f != nil && f.PVE != nil && f.Knows(node.PartPmxcfs) && f.PVE.Writable && len(f.PVE.Peers) == 0
}

// CanRejoin reports whether a machine is the listed node n, and needs the cluster's /etc/pve to be a full member.
func (v *View) CanRejoin(n corosyncconf.Node, f *node.Facts) bool {
	return IsDetached(f) && (v.RunsAsMember(n.ID, f) || v.HasOwnFile(f) && !v.WithoutMachines(f).CountsMember(n.ID))
}

// RunsAsMember reports whether a machine is the node with this id, and other nodes count it as a member.
func (v *View) RunsAsMember(id node.ID, f *node.Facts) bool {
	n := v.ByID(id)
	return n != nil && IsActive(n) && IsSameMachine(n.Facts, f) && v.WithoutMachines(f).CountsMember(id)
}
