package guest

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// AnyWantedBack reports whether a node lists guests that clusterctl has moved away or shut down.
func AnyWantedBack(n *view.Node) bool {
	return n.Facts != nil && n.Facts.PVE != nil && len(n.Facts.PVE.Displaced) > 0
}

// WantedBack returns the guests that undrain gives back to a node, including those recovered while it was down. f may be nil.
func WantedBack(f *node.Facts) []string {
	if f == nil || f.PVE == nil {
		return nil
	}
	return lists.AppendNew(slices.Clone(f.PVE.Displaced), f.PVE.Recovered...)
}

// RecoveredFrom returns the guests that were recovered while a node was down. It also asks a member, because the node's own
// /etc/pve is out of date until the node has rejoined.
func RecoveredFrom(v *view.View, name string) []string {
	n := v.Node(name)
	if n == nil {
		return nil
	}

	var ids []string
	if n.Facts != nil && n.Facts.PVE != nil {
		ids = slices.Clone(n.Facts.PVE.Recovered)
	}
	if member := v.PVEMember(); member != nil && n.Conf != nil {
		ids = lists.AppendNew(ids, member.PVE.RecoveredByNode[n.Conf.ID]...)
	}
	return ids
}

// DiagnoseRecovered finds the members that are back after their guests were recovered elsewhere, and still wait for undrain.
func DiagnoseRecovered(ps *problem.Findings, v *view.View) {
	for _, n := range v.NodesIn(view.Member) {
		if ids := RecoveredFrom(v, n.Name); len(ids) > 0 && n.IsRead() && n.Facts.Holder == nil {
			ps.Warn(problem.CodeDrained, n.Name,
				howto.Step("Move the guests back, which also enables their replication again", howto.Tool("undrain", n.Name)),
				"the node is back, but the recovery of %s on other nodes is not finished", problem.AndList(ids))
		}
	}
}

// ForgetReceipts returns the step in which a member drops the receipts of nodes that have left, or nil if they have none.
// A node that does not answer may have some.
func ForgetReceipts(v *view.View, gone []*view.Node, member string) []node.Step {
	mayHaveReceipts := func(n *view.Node) bool { return n.Facts == nil || len(WantedBack(n.Facts)) > 0 }
	if !v.IsPVE() || !slices.ContainsFunc(gone, mayHaveReceipts) {
		return nil
	}
	ids := view.IDsOf(gone)
	var stillListed []string
	for _, f := range v.ReachedFacts() {
		if !view.IsAmong(gone, f.Node) {
			stillListed = append(stillListed, WantedBack(f)...)
		}
	}
	return []node.Step{{
		ID: "forget-guests", Class: node.ClassPrepare,
		What: "cancel any pending guest migrations back to " + problem.AndList(view.NamesOf(gone)),
		Do:   node.Act{Nodes: []string{member}, Ops: []op.Op{op.ForgetHomes(ids, stillListed)}, Soft: true},
	}}
}
