package advice

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// HowToRejoin returns the remedy for the nodes of OutdatedApart, or "" if there are none.
func HowToRejoin(v *view.View) howto.Remedy {
	parts := view.Partitions(v)
	names := view.NamesOf(view.OutdatedApart(parts))
	if len(names) == 0 {
		return howto.None
	}

	if outdated := view.NamesOf(v.Outdated()); len(lists.Without(names, outdated)) == 0 {
		return HowToUpdate(outdated...)
	}

	sync := howto.Tool("conf", "sync")
	hasOtherFile := func(n *view.Node) bool { return view.FileID(n.Facts) != view.FileID(parts[0].Seen[0].Facts) }
	if !slices.ContainsFunc(view.OutdatedApart(parts), hasOtherFile) { // they have only missed the reload
		sync = howto.NoCommand
	}
	stop := howto.Step("Stop corosync on "+problem.AndList(names), howto.Tool(append([]string{"stop"}, names...)...))
	switch {
	case v.SyncSource() != nil: // the members need a reload, which has obstacles of its own
		return howto.Join(stop, howto.Step("The members disagree on the configuration too. To see how to continue, run", howto.Tool("doctor")))
	case len(v.NodesIn(view.Unreadable)) > 0: // a start beside them may be refused
		return howto.Join(stop, askDoctorAgain())
	}
	return howto.Join(
		howto.Step("Stop corosync on "+problem.AndList(names)+", update its configuration, and start it again",
			howto.Tool(append([]string{"stop"}, names...)...),
			sync,
			howto.Tool(append([]string{"start"}, names...)...)),
		howto.If("If the cluster is still split, check the network between the partitions"))
}

// HowToEndSplit returns the remedy for a command that a split cluster refuses.
func HowToEndSplit(v *view.View) howto.Remedy {
	if added, _ := v.HalfAdded(); len(added) > 0 {
		return howto.Step("Finish the addition of "+problem.AndList(view.NamesOf(added))+" first. To see how, run", howto.Tool("doctor"))
	}
	if remedy := HowToRejoin(v); remedy != howto.None {
		return remedy
	}
	return WithStopOfDiverged(v, howto.Join(howto.Step("Fix the network between the partitions first"),
		howto.Step("To see which nodes are in each partition, run", howto.Tool("status"))))
}

// WithStopOfDiverged adds to the repair of a split what to do if the partitions run different configurations.
// They may be unable to merge even over a sound network.
func WithStopOfDiverged(v *view.View, repair howto.Remedy) howto.Remedy {
	staying, diverged := findDiverged(v)
	if len(diverged) == 0 {
		return repair
	}
	stop := fmt.Sprintf("If the network is working, stop corosync on %s, where the configuration differs from that of %s",
		problem.NamesOrCount(view.NamesOf(diverged)), staying.Seen[0].Name)
	return cmp.Or(HowToStopAhead(v), howto.Join(repair, howto.OrIf(stop, stopCommands(v, diverged)...), askDoctorAgain()))
}

// HowToStopAhead returns what must come before any repair of a split, or howto.None. A corosync that has been alone since
// its start exits when it meets a higher config_version, even if it has quorum.
func HowToStopAhead(v *view.View) howto.Remedy {
	staying, diverged := findDiverged(v)
	isAhead := func(n *view.Node) bool { return runningVersion(n) > runningVersion(staying.Seen[0]) }
	if !slices.ContainsFunc(diverged, isAhead) || !staying.IsQuorate() || len(staying.IDs) > 1 {
		return howto.None
	}
	stop := fmt.Sprintf("Stop corosync on %s before you fix the network, or its higher config_version may make corosync exit on %s",
		problem.NamesOrCount(view.NamesOf(diverged)), staying.Seen[0].Name)
	return howto.Join(howto.Step(stop, stopCommands(v, diverged)...), askDoctorAgain())
}

// findDiverged returns the partition with quorum, or else the newest, and the nodes outside it that have another configuration.
func findDiverged(v *view.View) (staying *view.Partition, diverged []*view.Node) {
	parts := view.Partitions(v)
	if len(parts) < 2 || v.QuorumState() == view.SplitBrain {
		return nil, nil
	}

	staying = parts[0]
	if !staying.IsQuorate() {
		staying = slices.MaxFunc(parts, func(a, b *view.Partition) int {
			return cmp.Compare(runningVersion(a.Seen[0]), runningVersion(b.Seen[0]))
		})
	}
	member := staying.Seen[0]
	return staying, lists.Filter(v.NodesIn(view.Member, view.Apart), func(n *view.Node) bool {
		return n.IsRead() && !staying.Has(n) && (view.FileID(n.Facts) != view.FileID(member.Facts) || runningVersion(n) != runningVersion(member))
	})
}

func runningVersion(n *view.Node) uint64 { return n.Facts.SeenState().Version }

// stopCommands returns the commands that stop corosync on nodes. An interrupted operation makes clusterctl refuse, and a split
// may keep that operation from ending. systemctl checks nothing, so it is offered only for nodes without a workload.
func stopCommands(v *view.View, nodes []*view.Node) []howto.Command {
	isBusy := func(n *view.Node) bool {
		return n.Facts.Holder != nil || n.Facts.Units["pacemaker"].Running() || n.Facts.Units["dlm"].Running()
	}
	if len(v.Operations()) == 0 || v.IsPVE() || slices.ContainsFunc(nodes, isBusy) {
		return []howto.Command{howto.Tool(append([]string{"stop"}, view.NamesOf(nodes)...)...)}
	}

	return view.CommandOnNodes(nodes, "systemctl stop corosync")
}

func askDoctorAgain() howto.Remedy {
	return howto.Step("Then, to see how to continue, run", howto.Tool("doctor"))
}
