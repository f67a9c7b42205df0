package pve

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
	"clusterctl/ssh"
)

// WarnOfSharedStorage warns of the storage that a node would share with the cluster once it is on its own.
func WarnOfSharedStorage(ps *problem.Problems, n *view.Node) {
	if shared := sharedStorage(n); len(shared) > 0 {
		ps.Warn(problem.CodeSharedStore, n.Name, "first give it storage of its own, and move the disks of its guests there",
			"it and the cluster would both use %s: the same guest ids on both sides, and so the same names of disks, destroy data",
			problem.AndList(shared))
	}
}

// shareable are the types of storage that several machines can use, even if
// their entry does not say so.
var shareable = []string{"nfs", "cifs", "glusterfs", "cephfs", "rbd", "iscsi", "iscsidirect", "zfs", "drbd", "pbs", "esxi"}

// sharedStorage lists the storages of Proxmox VE that the node shares with
// other nodes.
func sharedStorage(n *view.Node) []string {
	if n.Facts == nil || n.Facts.PVE == nil {
		return nil
	}
	var shared []string
	for _, e := range parseEntries(n.Facts.PVE.Files["storage.cfg"]) {
		_, says := e.value("shared")
		_, off := e.value("disable")
		_, nodes := e.value("nodes")
		only := splitNodeList(nodes)
		if (says == "1" || says == "" && slices.Contains(shareable, e.kind)) && off != "1" &&
			(len(only) == 0 || slices.Contains(only, n.Name) && len(only) > 1) {
			shared = append(shared, e.id)
		}
	}
	return shared
}

// HowToDisableShared returns the commands that disable the shared storages on the
// node, as the end of a sentence.
func HowToDisableShared(n *view.Node) string {
	text := ""
	for _, id := range sharedStorage(n) {
		text += "; on it: " + ssh.Quote("pvesm", "set", id, "--disable", "1")
	}
	return text
}

// LeftAfterSeparation lists what is left to do on Proxmox VE. The node's /etc/pve is a
// copy of the cluster's, with everything that belongs to the other nodes.
func LeftAfterSeparation(n *view.Node, v *view.View, isPurged bool) []string {
	if n.Facts == nil || n.Facts.PVE == nil {
		return nil
	}
	var dirs []string
	for _, name := range v.Names() {
		if name != n.Name {
			dirs = append(dirs, "/etc/pve/nodes/"+name)
		}
	}
	var left []string
	if guests := n.Facts.PVE.Guests; len(guests) > 0 {
		left = append(left,
			fmt.Sprintf("its guests (%s) are known on both sides, and may run on one only: "+
				"what stays on it, remove in the cluster from /etc/pve/nodes/%s, and never give both the same disks",
				problem.AndList(guests), n.Name))
	}
	keys := "keys by which each side logs in to the other: /etc/pve/priv/authorized_keys and /etc/pve/priv/known_hosts on it"
	if !isPurged {
		keys += "; in the cluster: " + problem.ToolCommand("delnode", "--purge", n.Name)
	}
	return append(left,
		"on it, after a look at what is in there: "+ssh.Quote(append([]string{"rm", "-r"}, dirs...)...),
		"on it: replication and backup jobs of the cluster (/etc/pve/replication.cfg, /etc/pve/jobs.cfg) go on there: remove them",
		"on it: HA is off; empty /etc/pve/ha/resources.cfg before pve-ha-lrm and pve-ha-crm are started again, or it starts guests of the other nodes",
		keys,
	)
}

// LockOutOps returns the operations that take a node out of Proxmox VE's cluster, and their undo. They follow the
// removal of its corosync.conf.
//
// HA is disabled: alone, the node would soon become its master, take all others for lost, and start their guests.
// pmxcfs runs outside the cluster: it has corosync.conf too, and its unit starts corosync if it finds that file.
func LockOutOps(v *view.View) (off, undo []node.Op) {
	if !v.IsPVE() {
		return nil, nil
	}
	return []node.Op{op.DisableUnit(LrmUnit), op.DisableUnit(CrmUnit), op.SwitchPmxcfs(op.PmxcfsAlone)},
		[]node.Op{op.ResetBoot(LrmUnit), op.ResetBoot(CrmUnit), op.SwitchPmxcfs(op.PmxcfsAsBefore)}
}
