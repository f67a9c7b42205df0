package planner

import (
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// installsFirstKey reports whether a change switches encryption on in a cluster whose nodes have no common
// authkey yet. Keys that only some of them have are unused, and are replaced. All nodes must answer: one
// that stays without the key could not come back.
func (s ConfSpec) installsFirstKey(v *view.View, wanted *corosyncconf.File) bool {
	beginsToUseKey := !v.Conf.Config().Totem.Encrypted() && v.NeedsKeyFile(wanted) && wanted.Config().Totem.KeyFile == node.KeyPath
	isUnread := func(n view.Node) bool { return n.Conf != nil && n.Facts == nil }
	if s.FirstKey == nil || !beginsToUseKey || slices.ContainsFunc(v.Nodes, isUnread) {
		return false
	}
	keys := v.NamesByKey()
	return len(keys) > 1 || len(keys[node.Absent]) > 0
}

// movesInlineKey reports whether a change removes the totem.key that is in use. The same key then becomes the authkey, so
// that the reload separates nobody.
func movesInlineKey(v *view.View, wanted *corosyncconf.File) bool {
	isInUse := view.UsesInlineKey(v.Conf) && v.EffectiveConfig().Totem.Encrypted()
	return isInUse && v.NeedsKeyFile(wanted) && wanted.Config().Totem.KeyFile == node.KeyPath
}

// checkKey checks that all nodes will have the same key after the change.
func (s ConfSpec) checkKey(v *view.View, ps *problem.Problems, wanted *corosyncconf.File) {
	if movesInlineKey(v, wanted) {
		return
	}
	if !s.installsFirstKey(v, wanted) {
		advice.CheckSameKey(ps, v.AsIfUpdated(), wanted)
		return
	}
	if owners := lists.Filter(v.Names(), func(name string) bool { return v.Node(name).Facts.Key.Exists }); len(owners) > 0 {
		ps.AddNote(problem.Harmless("no node uses that key, and it is kept as .bak"),
			problem.CodeKeyExists, "", howto.If("To use that key instead, copy it to all nodes first"),
			"the unused authkey on %s will be replaced, because the nodes do not all have the same key", problem.NamesOrCount(owners))
	}
}

// planKeyFile plans that all nodes get a key.
func planKeyFile(p *node.Plan, what string, key []byte) {
	p.Steps = append(p.Steps, node.Step{
		ID: "key", What: what, Class: node.ClassSwitch,
		Do:   node.ActOn(p.NodeNames(), p.KeyFile(key).Put()),
		Undo: []node.Act{node.ActOn(p.NodeNames(), op.RestoreFile(node.KeyPath))},
	})
}
