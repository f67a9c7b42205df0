package pve

import (
	"maps"
	"path"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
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
			ps.Add(problem.CodeGuests, f.Node,
				"if that was its name, move the files into its own directory, and use create, add or join with --keep-guests; "+
					"if they belong to another machine, move the directory out of /etc/pve",
				"it has %s (%s) in /etc/pve/nodes/%s, whose configuration would be lost: "+
					"/etc/pve of a node that joins is replaced by that of the cluster",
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
				remedy += "; or, if it stays on a machine that has left, set this copy aside: " + view.CommandOnNode(v.Node(l.on), aside)
			}
			remedy += "; or, to take that machine back, run on " + name + ": " + JoinCommand(v)
			ps.Warn(problem.CodeLeftover, "", remedy, "guest %s is configured in /etc/pve/nodes/%s, which belongs to no node of the cluster%s",
				guestNumber(file), name, inHA)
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
			ps.Warn(problem.CodeGuests, name, "to keep them in the cluster, first run "+problem.ToolCommand("drain", name, "--stopped"),
				"this strands %s: the cluster can no longer start, stop or migrate the guests there", problem.AndList(ids))
		}
	}
}
