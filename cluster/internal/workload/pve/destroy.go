package pve

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// CheckDestroy refuses to take a cluster apart if HA cannot stop for good, and warns of what
// becomes of guests and shared storage.
func CheckDestroy(v *view.View, ps *problem.Problems) {
	if !v.IsPVE() {
		return
	}
	ha := ReadHA(v)
	var guests []string
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil || n.Facts.PVE == nil {
			continue
		}
		guests = append(guests, requestedOn(n.Facts.PVE, n.Name)...)
		if ha.ignoresGuestsOf(n.Name) && n.Facts.Units[LrmUnit].Running() {
			ps.AddWith(problem.CodeHADisarmed, n.Name, howto.Step("Arm HA first", view.CommandOnNode(&n, "ha-manager crm-command arm-ha")),
				"pve-ha-lrm cannot be stopped because HA is disarmed and has not frozen the guests on this node")
		}
	}
	if len(guests) > 0 {
		ps.Warn(problem.CodeUnmanaged, "", "Set onboot for the guests that should start when their node boots.",
			"HA will be disabled; these guests will stay on their nodes without HA protection: %s", problem.AndList(guests))
	}
	if shared := allSharedStorage(v); len(shared) > 0 {
		ps.Warn(problem.CodeSharedStore, "", "First set up separate storage for each node, and move its guests' disks to that storage.",
			"the nodes would share %s without cluster-wide locking; guests with the same ID would destroy each other's disks and backups",
			problem.AndList(shared))
	}
}

// allSharedStorage lists the storages of Proxmox VE that several nodes use.
func allSharedStorage(v *view.View) []string {
	var shared []string
	for _, n := range v.Nodes {
		if n.Facts != nil && n.Facts.PVE != nil && len(v.Conf.Config().Nodes) > 1 {
			shared = append(shared, sharedStorage(&n)...)
		}
	}
	slices.Sort(shared)
	return slices.Compact(shared)
}

// LeftAfterDestroy is LeftAfterSeparation for all nodes at once.
func LeftAfterDestroy(v *view.View, names []string) []howto.Remedy {
	left := howToEndSharing(allSharedStorage(v),
		"Only one node may use shared storage from now on. Unmount and disable it on all other nodes", howto.Manual)
	left = append(left, SidesOfDestroy(v, names).leftToDo()...)
	if len(v.Names()) > 1 {
		left = append(left, howto.If("To revoke the nodes' SSH access to each other, remove the others' keys from /etc/pve/priv/authorized_keys on each node"))
	}
	return left
}
