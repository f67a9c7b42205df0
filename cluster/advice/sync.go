package advice

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// SyncCommand returns the form of conf sync that a quorate cluster accepts.
func SyncCommand(v *view.View) howto.Command { return syncFrom(v.SyncSource()) }

func syncFrom(source *view.Node) howto.Command {
	if source == nil {
		return howto.Tool("conf", "sync")
	}
	return howto.Tool("conf", "sync", "--from", source.Name)
}

// HowToSync returns the remedy that gives all nodes of a quorate cluster the same files.
// what names those that differ, such as "authkey".
func HowToSync(v *view.View, what string) howto.Remedy {
	members, source := view.Partitions(v)[0].Seen, v.SyncSource()
	sentence, keyHolder := "Copy the cluster's "+what+" to all nodes", members[0]
	if source != nil {
		sentence = "Copy the files of " + source.Name + " to all nodes, or name another node if it has the correct " + what
		keyHolder = source
	}

	// Members run with the right key, whatever their file has. It matters only if the sync has to reload them.
	reloads := !view.ShareRunningFile(members) || source != nil && !view.IsRunningOwnFile(source.Facts)
	toRestart := lists.Filter(runningWithOtherKey(v, keyHolder), func(n *view.Node) bool { return reloads || !slices.Contains(members, n) })
	return whileStopped(v, toRestart, howto.Step(sentence, syncFrom(source)))
}

// runningWithOtherKey returns the nodes that run corosync, and whose key file differs from that of holder.
func runningWithOtherKey(v *view.View, holder *view.Node) []*view.Node {
	return lists.Filter(v.NodesIn(view.Member, view.Apart), func(n *view.Node) bool {
		return view.IsActive(n) && n.Facts.Key.Hash != holder.Facts.Key.Hash && v.HaveDifferentKeys([]*view.Node{n, holder})
	})
}

// whileStopped puts a remedy between the stop and the start of nodes with a wrong key. In a split brain it does not,
// because the admin has to choose the side that stops.
func whileStopped(v *view.View, nodes []*view.Node, remedy howto.Remedy) howto.Remedy {
	if len(nodes) == 0 || v.QuorumState() == view.SplitBrain {
		return remedy
	}
	names := view.NamesOf(nodes)
	return howto.Join(
		howto.Step("Stop corosync on the nodes that have the wrong authkey", howto.Tool(append([]string{"stop"}, names...)...)),
		remedy,
		howto.Step("Then start corosync again", howto.Tool(append([]string{"start"}, names...)...)))
}
