package planner

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/op"
)

// needsFirstKey reports whether a change switches encryption on in a cluster that has no
// authkey yet. All nodes must answer: one that stays without the key could not come back.
func needsFirstKey(v *view.View, wanted corosyncconf.Config) bool {
	if v.Conf.Config().Totem.Encrypted() || !wanted.Totem.Encrypted() || wanted.Totem.KeyFile != node.KeyPath || v.HasKeyInConf() {
		return false
	}
	return !slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return n.Facts == nil || n.Facts.Key.Exists })
}

// planFirstKey plans that all nodes get a key.
func planFirstKey(p *node.Plan, key []byte) {
	p.Steps = append(p.Steps, node.Step{
		ID: "key", What: "install a new authkey on all nodes", Class: node.ClassSwitch,
		Do:   node.ActOn(p.NodeNames(), p.KeyFile(key).Put()),
		Undo: []node.Act{node.ActOn(p.NodeNames(), op.RestoreFile(node.KeyPath))},
	})
}
