package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// A node that misses a change is locked out: the others get a new authkey, and note the config_version that came with it.

// KeySource returns a node that has the cluster's file, and the key with which nodes were locked out. It returns nil if
// the cluster's key has locked nobody out.
func (v *View) KeySource() *Node {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		hasNotedKey := n.Conf != nil && n.IsRead() && n.Facts.Key.Exists && n.Facts.KeySince.Hash == n.Facts.Key.Hash
		if hasNotedKey && v.HasClusterFile(n.Facts) && v.NeedsKeyFile(v.Conf) && v.Conf.Config().Totem.KeyFile == node.KeyPath {
			return n
		}
	}
	return nil
}

// LocksOut reports whether the cluster's key is newer than a config_version.
func (v *View) LocksOut(version uint64) bool {
	source := v.KeySource()
	return source != nil && version < source.Facts.KeySince.Version
}

// LockedOut returns the nodes that were read, and still have a corosync.conf and a key from before they were locked out.
// A node with quorum is not among them, because its files may be the ones to keep.
func (v *View) LockedOut() []*Node {
	source := v.KeySource()
	if source == nil {
		return nil
	}

	files := v.NewFileJudge()
	return lists.Filter(v.NodesIn(Member, Apart, Stopped), func(n *Node) bool {
		if !n.IsRead() || !n.Facts.Knows(node.PartKey) || n.Facts.SeenState().Quorate {
			return false
		}
		hasOldFile := files.Verdict(n.Facts) == FileDiffers && n.Facts.Conf.File.ConfigVersion() < source.Facts.KeySince.Version
		if !hasOldFile || n.Facts.Key.Hash == source.Facts.Key.Hash {
			return false
		}
		partition := v.PartitionOf(n)
		return partition == nil || !partition.Has(source)
	})
}

// AsIfLetIn returns the view in which the nodes of LockedOut have the cluster's files, and run no corosync.
func (v *View) AsIfLetIn() *View {
	source, lockedOut := v.KeySource(), v.LockedOut()
	after := AfterStop(v, &node.Plan{})
	for _, n := range lockedOut {
		f := after.Node(n.Name).Facts
		f.Conf, f.Key = source.Facts.Conf, source.Facts.Key
		f.Runtime, f.Pacemaker, f.KeyUnloaded = nil, nil, false
		forecastUnit(f, op.StopUnit("corosync"))
		forecastUnit(f, op.StopUnit("pacemaker"))
	}
	return after
}

// MissedRollback returns the id of an operation that the cluster has rolled back, but that is still open on a node of
// LockedOut. It returns "" if there is none. start and conf sync finish that rollback first.
func (v *View) MissedRollback(n *Node) string {
	for _, e := range n.Facts.Ops {
		if slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.Ended[e.ID] == node.Undone }) {
			return e.ID
		}
	}
	return ""
}

// AfterMissedRollbacks returns the view in which the nodes of LockedOut have finished the rollbacks that they missed.
func (v *View) AfterMissedRollbacks() *View {
	lockedOut := v.LockedOut()
	if len(lockedOut) == 0 {
		return v
	}

	after := &View{Conf: v.Conf, Nodes: slices.Clone(v.Nodes), Parked: v.Parked}
	for _, n := range lockedOut {
		f, id := *n.Facts, v.MissedRollback(n)
		f.Ops = lists.Filter(f.Ops, func(e node.Entry) bool { return e.ID != id })
		after.Node(n.Name).Facts = &f
	}
	return after
}
