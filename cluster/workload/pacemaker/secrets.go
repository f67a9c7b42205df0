package pacemaker

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// SecretsSteps delete the secrets with which nodes that have left could still control other machines: the key for Pacemaker
// Remote, and the tokens for pcsd. They must follow the commit point.
func SecretsSteps(left []*view.Node) []node.Step {
	names := view.NamesOf(lists.Filter(left, func(n *view.Node) bool { return n.Facts != nil && n.Facts.Units["pacemaker"].Loaded }))
	if len(names) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "pacemaker-secrets", Class: node.ClassPrepare,
		What: "delete Pacemaker's authkey and pcsd's tokens on " + problem.NamesOrCount(names) + " (cannot be undone)",
		Do:   node.Act{Nodes: names, Ops: []op.Op{op.DeletePacemakerSecrets()}, Soft: true},
	}}
}
