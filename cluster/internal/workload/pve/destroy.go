package pve

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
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
			ps.Add(problem.CodeHADisarmed, n.Name, "arm HA first: "+view.CommandOnNode(&n, "ha-manager crm-command arm-ha"),
				"HA is disarmed and has not frozen its guests, so pve-ha-lrm cannot stop there")
		}
	}
	if len(guests) > 0 {
		ps.Warn(problem.CodeUnmanaged, "", "", "HA ends, and its guests stay where they are without it: %s", problem.AndList(guests))
	}
	if shared := AllSharedStorage(v); len(shared) > 0 {
		ps.Warn(problem.CodeSharedStore, "", "first give each node storage of its own, and move the disks of its guests there",
			"the nodes would use %s without a common lock: the same guest ids on two nodes, and so the same names of disks, destroy data",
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
func LeftAfterDestroy(v *view.View, names []string) []string {
	left := []string{"HA is off; on each node, empty /etc/pve/ha/resources.cfg before pve-ha-lrm and pve-ha-crm " +
		"are started again, or it starts guests of the other nodes"}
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
		left = append(left, name+" has the configuration of the other nodes' guests, and must not start them; "+
			"on it, after a look at what is in there: "+ssh.Quote(remove...))
	}
	return append(left,
		"replication and backup jobs of the cluster continue on each node: remove them from /etc/pve/replication.cfg and /etc/pve/jobs.cfg",
		"the nodes can still log in to each other: remove their keys from /etc/pve/priv/authorized_keys on each node")
}
