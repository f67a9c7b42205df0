package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// Without --from, conf sync copies the files that the quorate partition runs. It refuses if the members disagree on them.

// SyncSource returns the member that conf sync needs as --from. It returns nil if the members agree, if there is no
// quorum, or if no member has usable files.
func (v *View) SyncSource() *Node {
	if !v.IsQuorate() {
		return nil
	}
	members := Partitions(v)[0].Seen
	if ShareRunningFile(members) && !v.HaveDifferentKeys(members) {
		return nil
	}

	files := v.NewFileJudge()
	sources := lists.Filter(WithoutUnversioned(members), func(n *Node) bool {
		isOwn := slices.Contains([]fileVerdict{fileInSync, FileDiffers, FilePending}, files.Verdict(n.Facts))
		return n.Conf != nil && isOwn && FirstRefusal(n.Facts.Conf.File, n.Facts) == nil
	})
	if len(sources) == 0 {
		return nil
	}

	if v.NeedsKeyFile(v.Conf) {
		sources = preferred(sources, func(n *Node) bool { return n.Facts.Key.Exists })
		sources = preferred(sources, func(n *Node) bool { return !n.Facts.KeyUnloaded })
		sources = withCommonestKey(sources)
	}
	sources = preferred(sources, func(n *Node) bool { return IsRunningOwnFile(n.Facts) })

	isReloadable := map[string]bool{} // by the hash of the file
	sources = preferred(sources, func(n *Node) bool {
		c := n.Facts.Conf
		if _, isKnown := isReloadable[c.Hash]; !isKnown {
			isReloadable[c.Hash] = !slices.ContainsFunc(FindUnloaded(v, members, c.File), func(u Unloaded) bool { return !u.IsReloadable() })
		}
		return isReloadable[c.Hash]
	})
	return preferred(sources, func(n *Node) bool { return v.HasClusterFile(n.Facts) })[0]
}

// WithoutUnversioned leaves out the members that run without a config_version, if others have one. They were offline when the
// cluster got its first version, and corosync has let them rejoin with their old file.
func WithoutUnversioned(members []*Node) []*Node {
	return preferred(members, func(n *Node) bool { return n.Facts.SeenState().Version > 0 })
}

// preferred returns the nodes that have a property, or all of them if none has it.
func preferred(nodes []*Node, has func(*Node) bool) []*Node {
	if found := lists.Filter(nodes, has); len(found) > 0 {
		return found
	}
	return nodes
}

// withCommonestKey returns the largest group of nodes that have the same key. nodes must not be empty.
func withCommonestKey(nodes []*Node) []*Node {
	groups := lists.GroupBy(nodes, func(n *Node) string { return n.Facts.Key.Hash })
	return slices.MaxFunc(groups, func(a, b []*Node) int { return len(a) - len(b) })
}

// ShareRunningFile reports whether exactly one of the members' files has the config_version that runs.
func ShareRunningFile(members []*Node) bool {
	running := lists.Filter(WithoutUnversioned(members), func(n *Node) bool { return IsRunningOwnFile(n.Facts) })
	return len(lists.GroupBy(running, func(n *Node) string { return FileID(n.Facts) })) == 1
}

// HaveDifferentKeys reports whether the nodes have different authkeys, and the cluster uses one.
func (v *View) HaveDifferentKeys(nodes []*Node) bool {
	read := lists.Filter(nodes, func(n *Node) bool { return n.Facts.Knows(node.PartKey) })
	return len(lists.GroupBy(read, func(n *Node) string { return n.Facts.Key.Hash })) > 1 && v.NeedsKeyFile(v.Conf)
}
