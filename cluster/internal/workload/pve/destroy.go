package pve

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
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
		ps.Warn(problem.CodeUnmanaged, "", "", "HA will be disabled; these guests will stay on their nodes without HA protection: %s",
			problem.AndList(guests))
	}
	if shared := AllSharedStorage(v); len(shared) > 0 {
		ps.Warn(problem.CodeSharedStore, "", "First set up separate storage for each node, and move its guests' disks to that storage.",
			"the nodes would share %s without cluster-wide locking; guests with the same ID would use the same disk names and destroy data",
			problem.AndList(shared))
	}
}

// AllSharedStorage lists the storages of Proxmox VE that several nodes use.
func AllSharedStorage(v *view.View) []string {
	var shared []string
	for _, n := range v.Nodes {
		if n.Facts != nil && n.Facts.PVE != nil && len(v.Conf.Config().Nodes) > 1 {
			shared = append(shared, sharedStorage(&n)...)
		}
	}
	slices.Sort(shared)
	return slices.Compact(shared)
}

// LeftAfterDestroy is LeftAfterSeparation for all nodes at once. Each has its own copy of the cluster's /etc/pve.
func LeftAfterDestroy(v *view.View, names []string) []howto.Remedy {
	left := []howto.Remedy{howto.Step("HA is now disabled. On each node, empty /etc/pve/ha/resources.cfg before you start pve-ha-lrm and pve-ha-crm again. " +
		"Otherwise, HA will start guests that belong to other nodes")}
	if len(v.Names()) == 1 {
		return left
	}
	for _, name := range names {
		remove := []string{"rm", "-r"}
		for _, other := range v.Names() {
			if other != name {
				remove = append(remove, "/etc/pve/nodes/"+other)
			}
		}
		left = append(left, howto.Join(
			howto.Step(fmt.Sprintf("Node %s still has the configuration files of the other nodes' guests. Never start those guests on it", name)),
			howto.Step(fmt.Sprintf("On %s, review the other nodes' directories and then delete them", name),
				howto.On(name, ssh.Quote(remove...)))))
	}
	return append(left,
		howto.Step("On each node, remove the cluster's jobs from /etc/pve/replication.cfg and /etc/pve/jobs.cfg, or they will keep running"),
		howto.Step("On each node, remove the other nodes' keys from /etc/pve/priv/authorized_keys to revoke their SSH access"))
}
