package view

import (
	"cmp"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// This file says which corosync.conf and authkey are current, and which nodes have missed a change of them. It goes by
// versions and by the nodes' records. The number of nodes that have a file says nothing: most of them may have been off.

// CurrentNode returns a node that has the current corosync.conf and authkey, or nil if only the admin can tell which those are.
//
// They are the files that the quorate partition runs. Without quorum, they are the file with the highest config_version, and
// the key of the latest rotation that a node with this file has recorded.
func (v *View) CurrentNode() *Node {
	holders := v.holdersOfCurrentFile()
	if len(holders) == 0 {
		return nil
	}
	if !v.NeedsKeyFile(v.Conf) {
		return holders[0]
	}

	byRotation := func(a, b *Node) int { return cmp.Compare(a.Facts.KeySince.Version, b.Facts.KeySince.Version) }
	latest := slices.MaxFunc(holders, byRotation)
	hasRecordedKey := latest.Facts.KeySince.Hash == latest.Facts.Key.Hash
	for _, n := range holders {
		hasMissedRotation := hasRecordedKey && byRotation(n, latest) < 0 && !v.IsQuorate()
		if !n.Facts.Key.Exists || n.Facts.Key.Hash != latest.Facts.Key.Hash && !hasMissedRotation {
			return nil
		}
	}
	return latest
}

// holdersOfCurrentFile returns the nodes that have the current corosync.conf. There are none if its version stands for two files.
func (v *View) holdersOfCurrentFile() []*Node {
	files := v.NewFileJudge()
	nodes := lists.Filter(v.NodesIn(Member, Apart, Stopped), (*Node).IsRead)
	switch v.QuorumState() {
	case OneQuorum:
		nodes = lists.Filter(Partitions(v)[0].Seen, func(n *Node) bool {
			return n.Conf != nil && IsRunningOwnFile(n.Facts) && !n.Facts.KeyUnloaded
		})
	case SplitBrain:
		return nil
	case NoQuorum, UnknownQuorum:
	}

	hasRivalFile := func(n *Node) bool {
		return files.Verdict(n.Facts) == FileDiffers && n.Facts.Conf.File.ConfigVersion() >= files.Version
	}
	if slices.ContainsFunc(nodes, hasRivalFile) {
		return nil
	}
	return lists.Filter(nodes, func(n *Node) bool { return files.Verdict(n.Facts) == fileInSync && n.Facts.Knows(node.PartKey) })
}

// Outdated returns the nodes that have missed a change, and therefore cannot join. start gives them the files of CurrentNode.
// A node with quorum is not among them, because its files may be the ones to keep.
func (v *View) Outdated() []*Node {
	if v.areNodesAlike() {
		return nil
	}
	current := v.CurrentNode()
	if current == nil {
		return nil
	}

	files, parts, isQuorate := v.NewFileJudge(), Partitions(v), v.IsQuorate()
	return lists.Filter(v.NodesIn(Member, Apart, Stopped), func(n *Node) bool {
		if !n.IsRead() || !n.Facts.Knows(node.PartKey) || n.Facts.SeenState().Quorate || n.Facts.NoAnswer() != nil {
			return false
		}
		if hasOpenOperation(n.Facts) && v.MissedRollback(n) == "" { // it is that operation which has to bring the files
			return false
		}
		if p := partitionOf(parts, n); p != nil && p.Has(current) {
			return false
		}

		hasOldFile := files.Verdict(n.Facts) == FileDiffers && n.Facts.Conf.File.ConfigVersion() < files.Version
		runsOldFile := files.Verdict(n.Facts) == FilePending && n.Facts.SeenState().Version < files.Version
		if hasOldFile || runsOldFile {
			// Without quorum, the higher version may be somebody's edit that has never run.
			return isQuorate || v.hasMissedOperation(n, current) || v.hasMissedRotation(n, current)
		}
		return files.Verdict(n.Facts) == fileInSync && v.hasMissedRotation(n, current)
	})
}

// areNodesAlike reports whether all nodes that were read have the same files, and run no other.
func (v *View) areNodesAlike() bool {
	all := v.ReachedFacts()
	return !slices.ContainsFunc(all, func(f *node.Facts) bool {
		runsOtherFile := f.Runtime != nil && !IsRunningOwnFile(f)
		return runsOtherFile || f.Conf.Hash != all[0].Conf.Hash || f.Key.Hash != all[0].Key.Hash
	})
}

// hasMissedOperation reports whether the records show that clusterctl has installed the current file without a node.
func (v *View) hasMissedOperation(n, current *Node) bool {
	version := v.Conf.ConfigVersion()
	return version <= current.Facts.IDs.Version && (n.Facts.IDs.Version < version || v.MissedRollback(n) != "")
}

// hasMissedRotation reports whether the records show that clusterctl has installed the current key without a node.
func (v *View) hasMissedRotation(n, current *Node) bool {
	rotation := current.Facts.KeySince
	return v.usesKeyOf(rotation, current) && n.Facts.Key.Hash != rotation.Hash && n.Facts.KeySince.Version < rotation.Version
}

func (v *View) usesKeyOf(rotation node.KeyVersion, current *Node) bool {
	return rotation.Hash == current.Facts.Key.Hash && v.NeedsKeyFile(v.Conf) && v.Conf.Config().Totem.KeyFile == node.KeyPath
}

// LocksOut reports whether the cluster's key is newer than a config_version.
func (v *View) LocksOut(version uint64) bool {
	current := v.CurrentNode()
	return current != nil && v.usesKeyOf(current.Facts.KeySince, current) && version < current.Facts.KeySince.Version
}

// AsIfUpdated returns the view in which the outdated nodes have the cluster's files, and run no corosync.
func (v *View) AsIfUpdated() *View {
	outdated := v.Outdated()
	if len(outdated) == 0 {
		return v
	}

	source, after := v.CurrentNode(), AfterStop(v, &node.Plan{})
	for _, n := range outdated {
		f := after.Node(n.Name).Facts
		f.Conf, f.Key = source.Facts.Conf, source.Facts.Key
		f.Runtime, f.Pacemaker, f.KeyUnloaded = nil, nil, false
		forecastUnit(f, op.StopUnit("corosync"))
		forecastUnit(f, op.StopUnit("pacemaker"))
	}
	return after
}

// MissedRollback returns the id of an operation that the cluster has rolled back, but that is still open on an outdated
// node. It returns "" if there is none. start and conf sync finish that rollback first.
func (v *View) MissedRollback(n *Node) string {
	for _, e := range n.Facts.Ops {
		isUndoneEntry := func(other node.Entry) bool { return other.ID == e.ID && other.Ended() == node.Undone }
		hasUndone := func(f *node.Facts) bool {
			return f.Ended[e.ID] == node.Undone || slices.ContainsFunc(f.Ops, isUndoneEntry)
		}
		if e.Ended() == "" && slices.ContainsFunc(v.ReachedFacts(), hasUndone) {
			return e.ID
		}
	}
	return ""
}

// AfterMissedRollbacks returns the view in which the outdated nodes have finished the rollbacks that they missed.
func (v *View) AfterMissedRollbacks() *View {
	missed := lists.Without(lists.Map(v.Outdated(), v.MissedRollback), []string{""})
	if len(missed) == 0 {
		return v
	}

	after := &View{Conf: v.Conf, Nodes: slices.Clone(v.Nodes), Parked: v.Parked}
	for i, n := range after.Nodes {
		if n.IsRead() {
			f := *n.Facts
			f.Ops = lists.Filter(f.Ops, func(e node.Entry) bool { return !slices.Contains(missed, e.ID) })
			after.Nodes[i].Facts = &f
		}
	}
	return after
}
