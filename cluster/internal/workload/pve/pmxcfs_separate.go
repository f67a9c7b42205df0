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
			"the node and the cluster would both use %s; guests with the same ID would destroy each other's disks and prune each other's backups",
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

// howToEndSharing returns the step that disables shared storage, or none. where says on which machines its commands run.
func howToEndSharing(ids []string, sentence string, where func(string) howto.Command) []howto.Remedy {
	var commands []howto.Command
	for _, id := range ids {
		commands = append(commands, where(ssh.Quote("pvesm", "set", id, "--disable", "1")))
	}
	if len(commands) == 0 {
		return nil
	}
	return []howto.Remedy{howto.Step(sentence, commands...)}
}

// LeftAfterSeparation lists what only the admin can decide. That includes the SSH keys, with which the admin may log in.
func LeftAfterSeparation(n *view.Node, v *view.View, isPurged bool) []howto.Remedy {
	onNode := func(line string) howto.Command { return howto.On(n.Name, line) }
	storage := howToEndSharing(sharedStorage(n),
		"The node and the cluster must not both use the same shared storage. Give the node's guests their own storage. "+
			"On "+n.Name+", disable the shared storage", onNode)

	keys := howto.If(fmt.Sprintf("To revoke the cluster's SSH access to %s, remove its keys from /etc/pve/%s on %[1]s", n.Name, node.PVEAuthorizedKeys))
	if !isPurged {
		keys = howto.Join(keys, howto.If("To revoke the node's SSH access to the cluster, run", howto.Tool("delnode", "--purge", n.Name)))
	}
	return slices.Concat(storage, SidesOfSeparation(v, n).leftToDo(), []howto.Remedy{keys})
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
