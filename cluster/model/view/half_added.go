package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// Other tools add a node by editing corosync.conf on one member, and leave it to the admin to copy the file.

// LongerNodelist is a corosync.conf that only some running nodes have, and that lists more nodes than that of the others.
type LongerNodelist struct {
	Holder *node.Facts // a node that is in both nodelists, and has the longer one
	Extra  []corosyncconf.Node
}

// FindLongerNodelist returns nil if the running nodes agree on the nodelist, or if the longer one is older.
// On Proxmox VE, pmxcfs decides which file counts.
func FindLongerNodelist(facts []*node.Facts) *LongerNodelist {
	running := lists.Filter(facts, func(f *node.Facts) bool {
		return f.PVE == nil && f.Runtime != nil && f.Runtime.Err == nil && f.Conf.IsOfCluster() && f.Conf.Err == nil
	})
	byFile := lists.GroupBy(running, FileID)
	if len(byFile) != 2 || slices.ContainsFunc(facts, isInOperation) {
		return nil
	}

	for i, holders := range byFile {
		for _, holder := range holders {
			if extra := findExtraNodes(holder, byFile[1-i]); len(extra) > 0 {
				return &LongerNodelist{holder, extra}
			}
		}
	}
	return nil
}

// findExtraNodes returns the nodes that only holder lists, and that the others have never met. A former member is rather
// being removed.
func findExtraNodes(holder *node.Facts, others []*node.Facts) []corosyncconf.Node {
	other := others[0]
	longer, shorter := holder.Conf.ParsedConfig(), other.Conf.ParsedConfig()
	id, members := holder.Runtime.Quorum.NodeID, other.SeenState().Members
	isCurrent := longer.Totem.ConfigVersion >= shorter.Totem.ConfigVersion
	if !slices.Contains(members, id) { // if the holder is ahead, the other node has only missed a change
		isOutvoted := other.Runtime.Quorum.Quorate && !holder.Runtime.Quorum.Quorate
		isCurrent = isOutvoted && longer.Totem.ConfigVersion == shorter.Totem.ConfigVersion
	}
	if !isCurrent || len(longer.Nodes) <= len(shorter.Nodes) || !HasNodeID(shorter.Nodes, id) {
		return nil
	}

	extra := lists.Filter(longer.Nodes, func(n corosyncconf.Node) bool {
		hasMet := func(f *node.Facts) bool { return HasMet(f, n.ID) }
		return n.ID != 0 && !HasNodeID(shorter.Nodes, n.ID) && !slices.Contains(members, n.ID) && !slices.ContainsFunc(others, hasMet)
	})
	if len(shorter.Nodes)+len(extra) != len(longer.Nodes) {
		return nil
	}
	return extra
}

// IsPrepared reports whether a machine has been given the file and the key. f may be nil.
func (l *LongerNodelist) IsPrepared(f *node.Facts) bool {
	return f != nil && f.Conf.Hash == l.Holder.Conf.Hash && f.Key.Hash == l.Holder.Key.Hash
}

// HalfAdded returns the new nodes that have the cluster's files, although some members do not list them. source is a member that does.
func (v *View) HalfAdded() (added []*Node, source *Node) {
	longer := FindLongerNodelist(v.ReachedFacts())
	if longer == nil {
		return nil, nil
	}

	for _, entry := range longer.Extra {
		n := v.ByID(entry.ID)
		if n == nil || !longer.IsPrepared(n.Facts) {
			return nil, nil
		}
		added = append(added, n)
	}
	return added, v.Node(longer.Holder.Node)
}

// HasLoadedNode reports whether corosync runs on a node with a nodelist that has an id.
func HasLoadedNode(n *Node, id node.ID) bool {
	return IsActive(n) && n.Facts.Runtime.ListsNode(id)
}
