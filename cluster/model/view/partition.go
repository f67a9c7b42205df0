package view

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// Partition is one membership that active nodes report.
type Partition struct {
	IDs  []node.ID // sorted
	Seen []*Node   // the nodes that report it
}

// Partitions returns the memberships that the active nodes report. Quorate ones come first,
// and larger ones before smaller ones.
func Partitions(v *View) []*Partition {
	var parts []*Partition
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if !IsActive(n) || n.Facts.Runtime.Err != nil {
			continue
		}
		members := n.Facts.Runtime.Quorum.Members
		isID := func(id node.ID, m quorum.Member) bool { return id == m.NodeID }
		at := slices.IndexFunc(parts, func(p *Partition) bool { return slices.EqualFunc(p.IDs, members, isID) })
		if at < 0 { // a new membership, or one that is not listed in order
			ids := n.Facts.SeenState().Members
			if at = slices.IndexFunc(parts, func(p *Partition) bool { return slices.Equal(p.IDs, ids) }); at < 0 {
				parts = append(parts, &Partition{IDs: ids})
				at = len(parts) - 1
			}
		}
		parts[at].Seen = append(parts[at].Seen, n)
	}
	slices.SortStableFunc(parts, func(a, b *Partition) int {
		if a.IsQuorate() != b.IsQuorate() {
			if a.IsQuorate() {
				return -1
			}
			return 1
		}
		return cmp.Compare(len(b.IDs), len(a.IDs))
	})
	return parts
}

// HasOverlappingPartitions reports whether a node is listed in two memberships. Usually the membership has changed while
// the nodes were read.
func (v *View) HasOverlappingPartitions() bool {
	var ids []node.ID
	for _, p := range Partitions(v) {
		ids = append(ids, p.IDs...)
	}
	return len(lists.SortedSet(ids)) < len(ids)
}

// QuorumStatus returns what corosync-quorumtool reports in the partition. Members that have joined with different expected
// votes can disagree. A member with quorum then speaks for all, because it acts for the cluster.
func (p *Partition) QuorumStatus() quorum.Status {
	i := slices.IndexFunc(p.Seen, func(n *Node) bool { return n.Facts.Runtime.Quorum.Quorate })
	return p.Seen[max(i, 0)].Facts.Runtime.Quorum
}

// StrictestRuntime returns the runtime of the quorate member that requires the most votes, and so is the first to lose quorum.
// After partitions have merged, their members may disagree on that.
func (p *Partition) StrictestRuntime() *node.Runtime {
	strictest := p.Seen[0].Facts.Runtime
	for _, n := range p.Seen {
		if rt := n.Facts.Runtime; rt.Quorum.Quorate && (!strictest.Quorum.Quorate || rt.Quorum.Quorum > strictest.Quorum.Quorum) {
			strictest = rt
		}
	}
	return strictest
}

// HighestExpected returns the most votes that any member expects.
func (p *Partition) HighestExpected() int {
	highest := 0
	for _, n := range p.Seen {
		highest = max(highest, n.Facts.Runtime.Quorum.Expected, n.Facts.Runtime.Quorum.Highest)
	}
	return highest
}

// IsQuorate reports whether the partition has quorum.
func (p *Partition) IsQuorate() bool { return p.QuorumStatus().Quorate }

// IsQuorate reports whether any partition has quorum.
func (v *View) IsQuorate() bool {
	parts := Partitions(v)
	return len(parts) > 0 && parts[0].IsQuorate()
}

// CountsMember reports whether any partition counts the node id as a member.
func (v *View) CountsMember(id node.ID) bool {
	return slices.ContainsFunc(Partitions(v), func(p *Partition) bool { return slices.Contains(p.IDs, id) })
}

// PartitionOf returns the partition that a node reports, or else the first one that counts it. It is nil if there is none.
func (v *View) PartitionOf(n *Node) *Partition { return partitionOf(Partitions(v), n) }

func partitionOf(parts []*Partition, n *Node) *Partition {
	for _, p := range parts {
		if p.isReportedBy(n) {
			return p
		}
	}
	for _, p := range parts {
		if p.Has(n) {
			return p
		}
	}
	return nil
}

// Has reports whether the partition counts a node of the nodelist as a member.
func (p *Partition) Has(n *Node) bool { return n.Conf != nil && slices.Contains(p.IDs, n.Conf.ID) }

func (p *Partition) isReportedBy(n *Node) bool {
	return slices.ContainsFunc(p.Seen, func(seen *Node) bool { return seen.Name == n.Name })
}

// NamesIn returns the names of a partition's nodes, including those that were not read or are not in the nodelist.
func (v *View) NamesIn(p *Partition) []string {
	var names []string
	for i := range v.Nodes {
		if n := &v.Nodes[i]; p.Has(n) || p.isReportedBy(n) {
			names = append(names, n.Name)
		}
	}
	return names
}

// RemainingPartition returns the partition that carries on if these nodes stop: the main one, unless they end a split brain by
// stopping all of it. It is nil if there is no partition.
func (v *View) RemainingPartition(stopping []string) *Partition {
	parts := Partitions(v)
	for _, p := range QuoratePartitions(parts) {
		if len(lists.Without(v.NamesIn(p), stopping)) > 0 {
			return p
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return parts[0]
}

// RunningBeside is RunningMembers without the nodes that are in another partition than p. A step can wait for these to
// see each other. p may be nil if there is no partition.
func (v *View) RunningBeside(p *Partition, but []string) []node.Member {
	for _, other := range Partitions(v) {
		if !slices.Equal(other.IDs, p.IDs) {
			but = slices.Concat(but, NamesOf(other.Seen), lists.Without(v.NamesIn(other), v.NamesIn(p)))
		}
	}
	return v.RunningMembers(but)
}

// OutdatedApart returns the nodes outside the quorate partition if all of them run an older
// config_version. Corosync ends itself there only when it has joined the others. It may never
// get so far, because it does not know new nodes, keys or addresses.
func OutdatedApart(parts []*Partition) []*Node {
	if len(parts) < 2 || !parts[0].IsQuorate() {
		return nil
	}
	current := parts[0].Seen[0].Facts.SeenState().Version
	var nodes []*Node
	for _, p := range parts[1:] {
		for _, n := range p.Seen {
			if p.IsQuorate() || n.Conf == nil || n.Facts.SeenState().Version >= current {
				return nil
			}
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// HasMet reports whether a node id has been a member at any time since corosync started on a machine. corosync must be running.
func HasMet(f *node.Facts, id node.ID) bool {
	_, isKnown := f.Runtime.CmapValue(fmt.Sprintf("runtime.members.%d.status", id))
	_, isKnownTo24 := f.Runtime.CmapValue(fmt.Sprintf("runtime.totem.pg.mrp.srp.members.%d.status", id))
	return isKnown || isKnownTo24
}

// LeftOutBy returns the listed nodes that run corosync, but are missing from the nodelist that a partition has loaded.
// They cannot join it, however sound the network is.
func (v *View) LeftOutBy(p *Partition) []*Node {
	member := p.Seen[0]
	if !HasLoadedNode(member, member.Facts.Runtime.Quorum.NodeID) { // multicast needs no nodelist
		return nil
	}
	return lists.Filter(v.NodesIn(Member, Apart), func(n *Node) bool { return !p.Has(n) && !HasLoadedNode(member, n.Conf.ID) })
}
