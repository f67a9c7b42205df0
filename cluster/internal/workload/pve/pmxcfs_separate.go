package pve

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/op"
	"clusterctl/ssh"
)

// WarnOfSharedStorage warns of the storage that a node would share with the cluster once it is on its own.
func WarnOfSharedStorage(ps *problem.Problems, n *view.Node) {
	if shared := sharedStorage(n); len(shared) > 0 {
		ps.Warn(problem.CodeSharedStore, n.Name, "First set up separate storage for the node, and move its guests' disks to that storage.",
			"the node and the cluster would both use %s; guests with the same ID would use the same disk names and destroy each other's data",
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

// HowToDisableShared returns the remedy that disables the shared storages on the node, or "" if it has none.
func HowToDisableShared(n *view.Node) howto.Remedy {
	var commands []string
	for _, id := range sharedStorage(n) {
		commands = append(commands, ssh.Quote("pvesm", "set", id, "--disable", "1"))
	}
	if len(commands) == 0 {
		return howto.None
	}
	return howto.Step("On "+n.Name+", disable the shared storage", howto.Each(howto.Shell, commands...)...).For(n.Name)
}

// LeftAfterSeparation lists what is left to do on Proxmox VE. The node's /etc/pve is a
// copy of the cluster's, with everything that belongs to the other nodes.
func LeftAfterSeparation(n *view.Node, v *view.View, isPurged bool) []howto.Remedy {
	if n.Facts == nil || n.Facts.PVE == nil {
		return nil
	}
	var dirs []string
	for _, name := range v.Names() {
		if name != n.Name {
			dirs = append(dirs, "/etc/pve/nodes/"+name)
		}
	}
	var left []howto.Remedy
	if guests := n.Facts.PVE.Guests; len(guests) > 0 {
		left = append(left,
			howto.Step(fmt.Sprintf("Both %s and the cluster now have the configuration of these guests: %s. "+
				"Run each guest on one side only, and never let both sides use the same disks", n.Name, problem.AndList(guests))),
			howto.Step(fmt.Sprintf("In the cluster's /etc/pve/nodes/%s, delete the configuration files of the guests that stay on %[1]s", n.Name)))
	}
	left = append(left,
		howto.Step(fmt.Sprintf("On %s, review the other nodes' directories and then delete them", n.Name),
			howto.On(n.Name, ssh.Quote(append([]string{"rm", "-r"}, dirs...)...))),
		howto.Step(fmt.Sprintf("On %s, remove the cluster's jobs from /etc/pve/replication.cfg and /etc/pve/jobs.cfg, or they will keep running", n.Name)),
		howto.Step(fmt.Sprintf("On %s, HA is now disabled. Empty /etc/pve/ha/resources.cfg before you start pve-ha-lrm and pve-ha-crm again. "+
			"Otherwise, HA will start guests that belong to other nodes", n.Name)),
		howto.Step(fmt.Sprintf("On %s, remove the cluster's SSH keys from /etc/pve/priv/authorized_keys and /etc/pve/priv/known_hosts", n.Name)),
	)
	if !isPurged {
		left = append(left, howto.Step("Remove the SSH keys of "+n.Name+" from the cluster", howto.Tool("delnode", "--purge", n.Name)))
	}
	return left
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
