package pve

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// After delnode, separate or destroy, each side has a copy of the whole /etc/pve, and sets aside what is the other's.

// Sides are the parts into which a cluster falls. The zero value, for a cluster without Proxmox VE, plans nothing.
type Sides struct {
	v     *view.View
	sides []side

	isDestroyed bool // no cluster remains
	isRemoval   bool // the cluster keeps what it has of the nodes
}

// side is a standalone node, or the cluster that remains.
type side struct {
	on        *view.Node // the node whose /etc/pve stands for the side
	homes     []string   // its directories in /etc/pve/nodes
	isCluster bool
}

// SidesOfDestroy returns a side for each of the nodes.
func SidesOfDestroy(v *view.View, names []string) Sides {
	s := Sides{v: v, isDestroyed: true}
	for _, name := range names {
		s.sides = append(s.sides, standaloneSide(v.Node(name))...)
	}
	return s
}

// SidesOfSeparation returns the node and the rest of its cluster.
func SidesOfSeparation(v *view.View, n *view.Node) Sides {
	return Sides{v: v, sides: standaloneSide(n)}.withCluster([]string{n.Name})
}

// SidesOfRemoval returns each of the nodes that has a copy of the cluster's /etc/pve, and the rest of the cluster.
func SidesOfRemoval(v *view.View, leaving []*view.Node) Sides {
	s := Sides{v: v, isRemoval: true}
	for _, n := range leaving {
		s.sides = append(s.sides, lists.Filter(standaloneSide(n), s.hasClusterCopy)...)
	}
	return s.withCluster(view.NamesOf(leaving))
}

// withCluster adds the side of the nodes that stay.
func (s Sides) withCluster(leaving []string) Sides {
	members := lists.Without(s.v.WritableMembers(), leaving)
	if len(s.sides) == 0 || len(members) == 0 {
		return s
	}

	var theirs side
	for _, own := range s.sides {
		theirs.homes = append(theirs.homes, own.homes...)
	}
	s.sides = append(s.sides, side{on: s.v.Node(members[0]), homes: s.otherHomes(theirs), isCluster: true})
	return s
}

// hasClusterCopy reports whether a standalone side takes along an /etc/pve that it has shared with other nodes. A node whose
// join has failed still has its own storage and secrets.
func (s Sides) hasClusterCopy(own side) bool {
	if own.isCluster || len(s.otherHomes(own)) == 0 {
		return false
	}
	p, member := own.on.Facts.PVE, s.v.PVEMember()
	return !p.Mounted || p.Conf.Exists || member != nil && p.CA == member.PVE.CA
}

// lostStorage returns the shared storage that a side has to give up.
func (s Sides) lostStorage(own side) []string {
	if !s.hasClusterCopy(own) {
		return nil
	}
	return sharedStorage(own.on)
}

// standaloneSide returns the side of one node, or none without Proxmox VE. Its two names differ after half a rename.
func standaloneSide(n *view.Node) []side {
	if !n.IsRead() || n.Facts.PVE == nil {
		return nil
	}
	return []side{{on: n, homes: lists.SortedSet([]string{hosts.FirstLabel(n.Name), hosts.FirstLabel(n.Facts.Hostname)})}}
}

func (s Sides) otherHomes(own side) []string {
	homes := lists.Map(view.NamesWithParked(s.v), hosts.FirstLabel)
	return lists.Without(lists.SortedSet(homes), own.homes)
}

// guestsIn returns the files of the guests that the side has in some directories.
func (own side) guestsIn(homes ...string) (files []string) {
	for _, home := range homes {
		files = append(files, guest.FilesOn(own.on.Facts.PVE, home)...)
	}
	return files
}

// owners returns, by the file of each guest, the sides that have it as their own.
func (s Sides) owners() map[string][]string {
	owners := map[string][]string{}
	for _, own := range s.sides {
		for _, file := range own.guestsIn(own.homes...) {
			owners[file] = append(owners[file], own.on.Name)
		}
	}
	return owners
}

// orphanedHomes returns the directories that a side has to keep, because no side is known to have one of their guests.
// Their node is dead, or has missed changes.
func (s Sides) orphanedHomes(own side) []string {
	owners := s.owners()
	return lists.Filter(s.otherHomes(own), func(home string) bool {
		return slices.ContainsFunc(own.guestsIn(home), func(file string) bool { return len(owners[file]) == 0 })
	})
}

// setAsideAct returns the act of either the cluster or the standalone nodes.
func (s Sides) setAsideAct(isCluster bool) node.Act {
	var act node.Act
	for _, own := range s.sides {
		homes := lists.Without(s.otherHomes(own), s.orphanedHomes(own))
		if own.isCluster == isCluster && (len(homes) > 0 || own.hasResourcesToIgnore() || s.hasClusterCopy(own)) {
			act.Nodes = append(act.Nodes, own.on.Name)
			if s.hasClusterCopy(own) { // first, while the storage still lists the other nodes
				act.Ops = append(act.Ops, op.DisableSharedStorage(pveconf.ShareableTypes).On(own.on.Name))
			}
			act.Ops = append(act.Ops, op.SetAsideNodes(homes).On(own.on.Name))
		}
	}
	return act
}

// hasResourcesToIgnore reports whether the side loses HA, and has guests that Proxmox VE would leave to HA all the same.
// That includes those whose state is disabled.
func (own side) hasResourcesToIgnore() bool {
	isManaged := func(e pveconf.Entry) bool {
		isIt := func(file string) bool { return pveconf.GuestNumber(file) == e.ID }
		return e.Text("state") != "ignored" && slices.ContainsFunc(own.guestsIn(own.homes...), isIt)
	}
	return !own.isCluster && slices.ContainsFunc(pveconf.ParseEntries(own.on.Facts.PVE.Files[pveconf.HAResourcesFile]), isManaged)
}

// StandaloneSteps follow the step with LockOutOps on the same nodes. They need no undo, because that of LockOutOps restores
// the whole database.
func (s Sides) StandaloneSteps(id string, nodes []string) []node.Step {
	act := s.setAsideAct(false)
	act.Nodes = lists.Filter(act.Nodes, func(name string) bool { return slices.Contains(nodes, name) })
	act.Ops = lists.Filter(act.Ops, func(o op.Op) bool { return slices.Contains(nodes, o.Node) })
	if len(act.Ops) == 0 {
		return nil
	}

	var parts, storage []string
	for _, own := range s.sides {
		if slices.Contains(nodes, own.on.Name) {
			storage = lists.AppendNew(storage, s.lostStorage(own)...)
		}
	}
	if len(storage) > 0 {
		parts = append(parts, "disable the shared storage "+problem.AndList(storage))
	}
	if slices.ContainsFunc(s.sides, func(own side) bool { return len(s.otherHomes(own)) > 0 }) {
		parts = append(parts, "move the other nodes' guests, jobs and settings from /etc/pve to "+op.SeparatedDir)
	}
	if slices.ContainsFunc(s.sides, side.hasResourcesToIgnore) {
		parts = append(parts, "set the HA resources to ignored")
	}
	what := fmt.Sprintf("on %s, %s", problem.NamesOrCount(act.Nodes), strings.Join(parts, ", and "))
	return []node.Step{{ID: id, What: what, Class: node.ClassSwitch, Do: act}}
}

// ClusterSteps must follow the commit point of the removal. If a rollback brought the node back without the member
// that has the copies, the node's guests would lose their configurations.
func (s Sides) ClusterSteps() []node.Step {
	act := s.setAsideAct(true)
	if len(act.Ops) == 0 || s.isRemoval || !s.v.IsQuorate() {
		return nil
	}
	act.Soft = true
	return []node.Step{{
		ID: "separated-guests", Class: node.ClassPrepare, Do: act,
		What: fmt.Sprintf("move the guests, jobs and settings of %s from the cluster's /etc/pve to %s on %s",
			s.sides[0].on.Name, op.SeparatedDir, act.Nodes[0]),
	}}
}

// WarnOfDuplicates warns of guests that several sides take for their own, because a node has missed a move.
func (s Sides) WarnOfDuplicates(ps *problem.Problems) {
	owners := s.owners()
	for _, file := range slices.Sorted(maps.Keys(owners)) {
		if len(owners[file]) > 1 {
			ps.AddHarm(problem.RunsTwice, problem.CodeGuests, []string{pveconf.GuestIDOf(file)}, "",
				howto.Step("If it is the same guest, run it on one side only, and move the other side's file out of /etc/pve"),
				"%s will remain on more than one side, because the copies of /etc/pve on %s disagree about its node",
				pveconf.GuestIDOf(file), problem.AndList(owners[file]))
		}
	}
}

// leftToDo lists the decisions about guests that remain for the admin.
func (s Sides) leftToDo() []howto.Remedy {
	var left []howto.Remedy
	var replicated []string
	for _, own := range s.sides {
		name, p := own.on.Name, own.on.Facts.PVE
		if orphaned := s.orphanedHomes(own); len(orphaned) > 0 {
			left = append(left, howto.Step(fmt.Sprintf("On %s, /etc/pve/nodes still has the guests of %s. Decide where each of them will run, "+
				"and remove its configuration and HA resource everywhere else", name, problem.AndList(orphaned))))
		} else if !own.isCluster && len(ha.RequestedOn(p, name)) > 0 {
			left = append(left, howToResumeHA(p, name))
		}
		if guests := own.guestsIn(own.homes...); len(guests) > 0 && len(s.lostStorage(own)) > 0 {
			left = append(left, howto.Step(fmt.Sprintf("The IDs of the guests on %s are now free on the other nodes. "+
				"Before you reuse one, move or protect its disks and backups on %s", name, problem.AndList(sharedStorage(own.on)))))
		}
		replicated = append(replicated, own.replicatedElsewhere()...)
	}
	if len(replicated) > 0 {
		left = append(left, howto.Step("Replication has ended, so delete these replicas when you no longer need them: "+problem.AndList(replicated)))
	}
	return left
}

// howToResumeHA gives the guests of a standalone node the states back that they had in the cluster.
func howToResumeHA(p *node.PVE, name string) howto.Remedy {
	commands := []howto.Command{howto.On(name, ha.EnableCommand)}
	for _, id := range ha.RequestedOn(p, name) {
		commands = append(commands, howto.On(name, ssh.Quote("ha-manager", "set", id, "--state", ha.RequestedState(p, id))))
	}
	return howto.If("If HA should manage the guests of "+name+" again, enable it there and restore their states", commands...)
}

// replicatedElsewhere names the replicas that the side's guests have on other sides.
func (own side) replicatedElsewhere() (replicas []string) {
	guests := own.guestsIn(own.homes...)
	for _, job := range pveconf.ParseEntries(own.on.Facts.PVE.Files["replication.cfg"]) {
		number, _, _ := strings.Cut(job.ID, "-")
		if target := job.Text("target"); replicates(job, guests) && !slices.Contains(own.homes, target) {
			replicas = append(replicas, "guest "+number+" on "+target)
		}
	}
	return replicas
}

// sharedStorage lists the storages of Proxmox VE that the node shares with
// other nodes.
func sharedStorage(n *view.Node) []string {
	if n.Facts == nil || n.Facts.PVE == nil {
		return nil
	}
	var shared []string
	for _, e := range pveconf.ParseEntries(n.Facts.PVE.Files["storage.cfg"]) {
		says := e.Text("shared")
		only := pveconf.SplitList(e.Text("nodes"))
		if (says == "1" || says == "" && slices.Contains(pveconf.ShareableTypes, e.Kind)) && e.Text("disable") != "1" &&
			(len(only) == 0 || slices.Contains(only, n.Name) && len(only) > 1) {
			shared = append(shared, e.ID)
		}
	}
	return shared
}

// howToEnableStorage returns the step that enables storage again, or none. where says on which machines its commands run.
func howToEnableStorage(ids []string, condition string, where func(string) howto.Command) []howto.Remedy {
	var commands []howto.Command
	for _, id := range ids {
		commands = append(commands, where(ssh.Quote("pvesm", "set", id, "--disable", "0")))
	}
	if len(commands) == 0 {
		return nil
	}
	return []howto.Remedy{howto.If(condition, commands...)}
}

// LeftAfterSeparation lists what only the admin can decide. That includes the cluster's SSH keys, with which the admin may log in.
func LeftAfterSeparation(n *view.Node, v *view.View) []howto.Remedy {
	s := SidesOfSeparation(v, n)
	condition := "The shared storage is disabled on " + n.Name + ". If the cluster no longer uses it, enable it there again"
	if files := s.lostCredentials(); len(files) > 0 {
		condition = fmt.Sprintf("The shared storage is disabled on %s, and needs its credentials back. Before you remove it from the cluster, "+
			"copy %s from a member to %[1]s. Once the cluster no longer uses the storage, enable it on %[1]s", n.Name, problem.AndList(files))
	}
	storage := howToEnableStorage(s.allLostStorage(), condition, func(line string) howto.Command { return howto.On(n.Name, line) })

	keys := howto.If(fmt.Sprintf("To revoke the cluster's SSH access to %s, remove its keys from /etc/pve/%s on %[1]s", n.Name, node.PVEAuthorizedKeys))
	return slices.Concat(storage, s.leftToDo(), []howto.Remedy{keys})
}

// lostCredentials returns the files with which the sides log in to the storage that they give up. secrets.sh deletes them.
func (s Sides) lostCredentials() (files []string) {
	for _, own := range s.sides {
		lost := s.lostStorage(own)
		for _, e := range pveconf.ParseEntries(own.on.Facts.PVE.Files[pveconf.StorageFile]) {
			if file := loginFileOf(e); file != "" && slices.Contains(lost, e.ID) {
				files = lists.AppendNew(files, text.PrintableLine("/etc/pve/"+file))
			}
		}
	}
	return files
}

// loginFileOf returns the file below /etc/pve with the password or key of a storage, or "" if its type has none.
func loginFileOf(e pveconf.Entry) string {
	switch e.Kind {
	case "pbs", "cifs", "esxi":
		return "priv/storage/" + e.ID + ".pw"
	case "rbd":
		return pveconf.CephKeyringOf(e.ID)
	case "cephfs":
		return "priv/ceph/" + e.ID + ".secret"
	case "zfs":
		return "priv/zfs/" + e.Text("portal") + "_id_rsa"
	}
	return ""
}

// allLostStorage returns the storage that any of the sides has to give up.
func (s Sides) allLostStorage() (ids []string) {
	for _, own := range s.sides {
		ids = append(ids, s.lostStorage(own)...)
	}
	return lists.SortedSet(ids)
}

// LockOutOps returns the operations that take a node out of Proxmox VE's cluster, and their undo. They follow the
// removal of its corosync.conf.
//
// HA is disabled: alone, the node would soon become its master, take all others for lost, and start their guests.
// pmxcfs runs outside the cluster: it has corosync.conf too, and its unit starts corosync if it finds that file.
func LockOutOps(v *view.View) (off, undo []op.Op) {
	if !v.IsPVE() {
		return nil, nil
	}
	return []op.Op{op.DisableUnit(ha.LrmUnit), op.DisableUnit(ha.CrmUnit), op.SwitchPmxcfs(op.PmxcfsAlone)},
		[]op.Op{op.ResetBoot(ha.LrmUnit), op.ResetBoot(ha.CrmUnit), op.SwitchPmxcfs(op.PmxcfsAsBefore)}
}
