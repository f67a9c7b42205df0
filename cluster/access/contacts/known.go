package contacts

import (
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// Known is the cluster that a name stands for in this account: see Folder. It is
// compared with another cluster, which is about to take the name or has it already.
type Known struct {
	Name   string
	Nodes  []string      // its nodes, except those that share an address with a node of the other cluster
	Facts  []*node.Facts // the facts of those Nodes that answer
	Shared bool          // some of its nodes share an address with a node of the other cluster
}

// OtherThan returns the reason why the known cluster is not the cluster of the
// machines in facts. It returns "" if it is the same cluster, or if the known one
// no longer exists.
//
// With isNew, the machines are about to become a new cluster. It may take the name
// only if no other machine is still in the known cluster.
func (k Known) OtherThan(facts []*node.Facts, isNew bool) string {
	still := k.Survivors(facts)
	shared := k.Shared || slices.ContainsFunc(k.Facts, func(f *node.Facts) bool { return isAmong(facts, f) })
	switch {
	case shared && !isNew:
		return ""
	case len(still) > 0:
		return fmt.Sprintf(text.SingularOrPlural(len(still), "%s still belongs to that cluster", "%s still belong to that cluster"),
			problem.AndList(still))
	case shared || len(k.Facts) == len(k.Nodes):
		return ""
	}
	silent := lists.Filter(k.Nodes, func(name string) bool {
		return !slices.ContainsFunc(k.Facts, func(f *node.Facts) bool { return f.Node == name })
	})
	return fmt.Sprintf(text.SingularOrPlural(len(silent), "%s is unreachable", "%s are unreachable"), problem.AndList(silent))
}

// Survivors returns the nodes that answer and are still in the known cluster, apart from the machines in facts.
func (k Known) Survivors(facts []*node.Facts) (names []string) {
	for _, f := range k.Facts {
		if !isAmong(facts, f) && f.Conf.IsOfCluster() && f.Conf.ParsedConfig().Totem.ClusterName == k.Name {
			names = append(names, f.Node)
		}
	}
	return names
}

func isAmong(facts []*node.Facts, f *node.Facts) bool {
	return slices.ContainsFunc(facts, func(g *node.Facts) bool { return view.IsSameMachine(g, f) })
}
