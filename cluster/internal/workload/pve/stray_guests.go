package pve

import (
	"maps"
	"path"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// A guest belongs to the node in whose directory its configuration is. After a change of the host name, or the removal of
// a node, a directory may belong to no machine. qm list does not show its guests, but their disks are still there.

// guestFiles returns the configurations of guests in the directory of a node.
func guestFiles(p *node.PVE, name string) []string {
	return lists.Filter(p.Homes[name], func(file string) bool { return guestConf.MatchString(path.Base(file)) })
}

// checkNoStrayGuests refuses a joining node that has guests in another directory than its own, as pvecm add does.
// Guests that another /etc/pve has too are not lost: that of source, or that of the cluster which the node has left.
func checkNoStrayGuests(ps *problem.Problems, f, source *node.Facts) {
	for _, name := range slices.Sorted(maps.Keys(f.PVE.Homes)) {
		if node.IsHostname(f.Hostname, name) || isFormerPeer(f, name) {
			continue
		}
		var ids []string
		for _, file := range guestFiles(f.PVE, name) {
			if !isCopyFrom(source, f, name, file) {
				ids = append(ids, guestNumber(file))
			}
		}
		if len(ids) > 0 {
			ps.AddWith(problem.CodeGuests, f.Node,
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
	if source == nil || source.PVE == nil || source.PVE.CA != f.PVE.CA {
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
	var ps problem.Problems
	for _, name := range slices.Sorted(maps.Keys(l.pve.Homes)) {
		isOwned := slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return ownsName(n, name) }) || v.FindParked(name) != nil
		if isOwned || nodeOnceCalled(v, l.pve, name) != "" { // FindFormerNames reports the second case
			continue
		}
		for _, file := range guestFiles(l.pve, name) {
			remedy, inHA := l.howToRecover(name, file)
			if inHA == "" {
				aside := ssh.Quote("mv", "--backup=numbered", "/etc/pve/nodes/"+name+"/"+file, "/root/")
				renamed := howto.OrIf("If "+name+" is a former host name of "+l.on+", move the configuration to its directory",
					view.CommandOnNode(v.Node(l.on), moveGuestCommand(file, name, l.on)))
				remedy = howto.Join(remedy, renamed, howto.OrIf(
					"If the guest will stay on the removed node, move its configuration out of /etc/pve instead",
					view.CommandOnNode(v.Node(l.on), aside)))
			}
			ps.WarnWith(problem.CodeLeftover, "", remedy,
				"guest %s is configured in /etc/pve/nodes/%s, which does not belong to any cluster node%s",
				guestNumber(file), name, text.OrNothing("; ", inHA))
		}
	}
	return ps
}

// WarnOfStranded names the guests that no member could reach once the nodes have left. It is silent about a node that
// cannot be drained any more: WarnOfRemains says how its guests are recovered.
func (l *Leftovers) WarnOfStranded(ps *problem.Problems, v *view.View) {
	for _, name := range l.names {
		if l.pve == nil || !slices.Contains(v.WritableMembers(), name) {
			continue
		}
		var ids []string
		for _, file := range guestFiles(l.pve, name) {
			id := guestIDOf(file)
			if i := l.ha.findGuest(id); i < 0 || !l.ha.Guests[i].isActive() {
				ids = append(ids, id)
			}
		}
		if len(ids) > 0 {
			slices.SortFunc(ids, compareGuestIDs)
			ps.WarnWith(problem.CodeGuests, name,
				howto.If("To keep the guests in the cluster, drain the node first", howto.Tool("drain", name, "--stopped")),
				"the cluster will no longer be able to start, stop or migrate the guests left on this node: %s", problem.AndList(ids))
		}
	}
}
