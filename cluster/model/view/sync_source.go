package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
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
	if shareRunningFile(members) && !v.haveDifferentKeys(members) {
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

// shareRunningFile reports whether exactly one of the members' files has the config_version that runs.
func shareRunningFile(members []*Node) bool {
	running := lists.Filter(WithoutUnversioned(members), func(n *Node) bool { return IsRunningOwnFile(n.Facts) })
	return len(lists.GroupBy(running, func(n *Node) string { return FileID(n.Facts) })) == 1
}

func (v *View) haveDifferentKeys(nodes []*Node) bool {
	read := lists.Filter(nodes, func(n *Node) bool { return n.Facts.Knows(node.PartKey) })
	return len(lists.GroupBy(read, func(n *Node) string { return n.Facts.Key.Hash })) > 1 && v.NeedsKeyFile(v.Conf)
}

// SyncCommand returns the form of conf sync that a quorate cluster accepts.
func (v *View) SyncCommand() howto.Command { return syncFrom(v.SyncSource()) }

func syncFrom(source *Node) howto.Command {
	if source == nil {
		return howto.Tool("conf", "sync")
	}
	return howto.Tool("conf", "sync", "--from", source.Name)
}

// HowToSync returns the remedy that gives all nodes of a quorate cluster the same files.
// what names those that differ, such as "authkey".
func (v *View) HowToSync(what string) howto.Remedy {
	members, source := Partitions(v)[0].Seen, v.SyncSource()
	sentence, keyHolder := "Copy the cluster's "+what+" to all nodes", members[0]
	if source != nil {
		sentence = "Copy the files of " + source.Name + " to all nodes, or name another node if it has the correct " + what
		keyHolder = source
	}

	// Members run with the right key, whatever their file has. It matters only if the sync has to reload them.
	reloads := !shareRunningFile(members) || source != nil && !IsRunningOwnFile(source.Facts)
	toRestart := lists.Filter(v.runningWithOtherKey(keyHolder), func(n *Node) bool { return reloads || !slices.Contains(members, n) })
	return v.whileStopped(toRestart, howto.Step(sentence, syncFrom(source)))
}

// runningWithOtherKey returns the nodes that run corosync, and whose key file differs from that of holder.
func (v *View) runningWithOtherKey(holder *Node) []*Node {
	return lists.Filter(v.NodesIn(Member, Apart), func(n *Node) bool {
		return IsActive(n) && n.Facts.Key.Hash != holder.Facts.Key.Hash && v.haveDifferentKeys([]*Node{n, holder})
	})
}

// whileStopped puts a remedy between the stop and the start of nodes with a wrong key. In a split brain it does not,
// because the admin has to choose the side that stops.
func (v *View) whileStopped(nodes []*Node, remedy howto.Remedy) howto.Remedy {
	if len(nodes) == 0 || v.QuorumState() == SplitBrain {
		return remedy
	}
	names := NamesOf(nodes)
	return howto.Join(
		howto.Step("Stop corosync on the nodes that have the wrong authkey", howto.Tool(append([]string{"stop"}, names...)...)),
		remedy,
		howto.Step("Then start corosync again", howto.Tool(append([]string{"start"}, names...)...)))
}
