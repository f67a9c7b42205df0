package view

import (
	"cmp"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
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
		if n.Facts == nil || n.Facts.Runtime == nil || n.Facts.Runtime.Err != nil || n.Facts.RunsDefault() {
			continue
		}
		var ids []node.ID
		for _, m := range n.Facts.Runtime.Quorum.Members {
			ids = append(ids, m.NodeID)
		}
		slices.Sort(ids)
		at := slices.IndexFunc(parts, func(p *Partition) bool { return slices.Equal(p.IDs, ids) })
		if at < 0 {
			parts = append(parts, &Partition{IDs: ids})
			at = len(parts) - 1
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

// QuorumStatus returns what corosync-quorumtool reports in the partition.
func (p *Partition) QuorumStatus() quorum.Status { return p.Seen[0].Facts.Runtime.Quorum }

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

// HowToRejoin returns the remedy for the nodes of OutdatedApart, or "" if there are none.
func HowToRejoin(parts []*Partition) string {
	names := NamesOf(OutdatedApart(parts))
	if len(names) == 0 {
		return ""
	}
	return howto.Join(
		howto.Step("Stop corosync on "+problem.AndList(names)+", update its configuration, and start it again",
			problem.ToolCommand(append([]string{"stop"}, names...)...),
			problem.ToolCommand("conf", "sync"),
			problem.ToolCommand(append([]string{"start"}, names...)...)),
		"If the cluster is still split, check the network between the partitions.")
}

// HowToEndSplit returns the remedy for a command that a split cluster refuses.
func HowToEndSplit(parts []*Partition) string {
	if remedy := HowToRejoin(parts); remedy != "" {
		return remedy
	}
	return howto.Join("Fix the network between the partitions first.",
		howto.Step("To see which nodes are in each partition, run", problem.ToolCommand("status")))
}
