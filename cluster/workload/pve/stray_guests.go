package pve

import (
	"maps"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// A guest belongs to the node in whose directory its configuration is. After a change of the host name, or the removal of
// a node, a directory may belong to no machine. qm list does not show its guests, but their disks are still there.

// checkNoStrayGuests refuses a joining node that has guests in another directory than its own, as pvecm add does.
// Guests that another /etc/pve has too are not lost: that of source, or that of the cluster which the node has left.
func checkNoStrayGuests(ps *problem.Problems, f, source *node.Facts) {
	for _, name := range slices.Sorted(maps.Keys(f.PVE.Homes)) {
		if node.IsHostname(f.Hostname, name) || isFormerPeer(f, name) {
			continue
		}
		var ids []string
		for _, file := range guest.FilesOn(f.PVE, name) {
			if !isCopyFrom(source, f, name, file) {
				ids = append(ids, pveconf.GuestNumber(file))
			}
		}
		if len(ids) > 0 {
			ps.Add(problem.CodeGuests, f.Node,
				howto.Join(
					howto.If("If the node was renamed, move the files to the directory for its new name, and use --keep-guests with create, add or join"),
					howto.If("If the guests belong to another machine, move the directory out of /etc/pve")),
				"the configuration of %s (%s) in /etc/pve/nodes/%s would be lost, because joining replaces the node's /etc/pve with the cluster's",
				problem.CountOf(len(ids), "guest"), problem.AndList(ids), name)
		}
	}
}

// isFormerPeer reports whether a machine still has the corosync.conf of a cluster in which name is another node.
func isFormerPeer(f *node.Facts, name string) bool {
	if !f.PVE.Conf.Exists || f.Conf.File == nil {
		return false
	}
	nodes := f.Conf.ParsedConfig().Nodes
	isItself := func(n corosyncconf.Node) bool { return node.IsHostname(f.Hostname, n.Label()) }
	isPeer := func(n corosyncconf.Node) bool { return n.Label() == name }
	return slices.ContainsFunc(nodes, isItself) && slices.ContainsFunc(nodes, isPeer) // under a new name, any of them may be itself
}

// isCopyFrom reports whether a guest's file in the directory name is left from a time when f shared /etc/pve with source.
// Names and numbers alone do not show that: many machines were installed as pve, and have a guest 100.
func isCopyFrom(source, f *node.Facts, name, file string) bool {
	if source == nil || source.PVE == nil || source.PVE.CA != f.PVE.CA && !f.PVE.HasHadCA(source.PVE.CA) {
		return false
	}
	for _, files := range source.PVE.Homes {
		if slices.Contains(files, file) {
			return true
		}
	}
	return slices.ContainsFunc(source.PVE.Peers, func(p node.PVEPeer) bool { return p.Name == name })
}

// FindStrayGuests returns a warning for each guest in a directory that belongs to no node of the cluster.
func FindStrayGuests(v *view.View) problem.Problems {
	l := FindLeftovers(v, nil)
	if l == nil || l.pve == nil {
		return nil
	}
	var ps problem.Findings
	for _, name := range slices.Sorted(maps.Keys(l.pve.Homes)) {
		if isNameInUse(v, name) || nodeOnceCalled(v, l.pve, name) != "" { // FindFormerNames reports the second case
			continue
		}
		for _, file := range guest.FilesOn(l.pve, name) {
			remedy, inHA := l.howToRecover(name, file)
			if inHA == "" {
				aside := ssh.Quote("mv", "--backup=numbered", "/etc/pve/nodes/"+name+"/"+file, "/root/")
				renamed := howto.OrIf("If "+name+" is a former host name of "+l.on+", move the configuration to its directory",
					view.CommandOnNode(v.Node(l.on), ha.MoveGuestCommand(file, name, l.on)))
				remedy = howto.Join(remedy, renamed, howto.OrIf(
					"If the guest will stay on the removed node, move its configuration out of /etc/pve instead",
					view.CommandOnNode(v.Node(l.on), aside)))
			}
			ps.Warn(problem.CodeLeftover, "", remedy,
				"guest %s is configured in /etc/pve/nodes/%s, which does not belong to any cluster node%s",
				pveconf.GuestNumber(file), name, text.OrNothing("; ", inHA))
		}
	}
	return ps.Problems
}

// isStranded reports whether a guest stays on a node that answers, and so could be moved before the node leaves.
func (l *Leftovers) isStranded(name, file string) bool {
	i := l.ha.FindGuest(pveconf.GuestIDOf(file))
	return slices.Contains(l.listed, name) && slices.Contains(l.up, name) && (i < 0 || !l.ha.Guests[i].IsActive())
}

// WarnOfStranded marks the guests that no member could reach once the nodes have left as a harm. It is silent about a dead
// node, whose guests are down already: WarnOfRemains says how they are recovered.
func (l *Leftovers) WarnOfStranded(ps *problem.Problems, v *view.View) {
	for _, name := range lists.Filter(l.names, func(name string) bool { return slices.Contains(l.up, name) }) {
		var ids []string
		for _, file := range guest.FilesOn(l.pve, name) {
			if l.isStranded(name, file) {
				ids = append(ids, pveconf.GuestIDOf(file))
			}
		}
		if len(ids) > 0 {
			slices.SortFunc(ids, pveconf.CompareGuestIDs)
			ps.AddHarm(problem.Outage, problem.CodeGuests, ids, name, l.howToVacate(v, name, ids),
				"the cluster will no longer be able to start, stop or migrate the guests left on this node: %s", problem.AndList(ids))
		}
	}
}

// howToVacate says how all guests get off a node that is about to leave.
func (l *Leftovers) howToVacate(v *view.View, name string, ids []string) howto.Remedy {
	var commands []howto.Command
	if !view.IsActive(v.Node(name)) {
		commands = append(commands, howto.Tool("start", name))
	}
	for _, id := range ids {
		if l.ha.FindGuest(id) >= 0 { // drain leaves the stopped guests of HA alone
			commands = append(commands, view.CommandOnNode(v.Node(l.on), ssh.Quote("ha-manager", "migrate", id, l.on)))
		}
	}
	commands = append(commands, howto.Tool("drain", name, "--stopped", "--with-local-disks"))
	return howto.Join(
		howto.Step("Move the guests to other nodes first", commands...),
		howto.OrIf("If they should stay on this machine, make it a standalone host instead", howto.Tool("separate", name)))
}
