package pve

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// WantsGuestsBack reports whether a node lists guests that clusterctl has moved away or shut down.
func WantsGuestsBack(n *view.Node) bool {
	return n.Facts != nil && n.Facts.PVE != nil && len(n.Facts.PVE.Displaced) > 0
}

// ForgetReceipts returns the step in which a member drops the receipts of nodes that have left, or nil if they have none.
// A node that does not answer may have some.
func ForgetReceipts(v *view.View, gone []*view.Node, member string) []node.Step {
	mayHaveReceipts := func(n *view.Node) bool { return n.Facts == nil || WantsGuestsBack(n) }
	if !v.IsPVE() || !slices.ContainsFunc(gone, mayHaveReceipts) {
		return nil
	}
	var ids []node.ID
	for _, n := range gone {
		ids = append(ids, n.Conf.ID)
	}
	var stillListed []string
	for _, f := range v.ReachedFacts() {
		if f.PVE != nil && !view.IsAmong(gone, f.Node) {
			stillListed = append(stillListed, f.PVE.Displaced...)
		}
	}
	return []node.Step{{
		ID: "forget-guests", Class: node.ClassPrepare,
		What: "cancel any pending guest migrations back to " + problem.AndList(view.NamesOf(gone)),
		Do:   node.Act{Nodes: []string{member}, Ops: []node.Op{op.ForgetHomes(ids, stillListed)}, Soft: true},
	}}
}
