package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// A rollback may unlist a new node before it stops it. If the network splits at that reload, only some members drop the node.
// They cannot meet the others again while it runs, and no reload is safe until they have. So op undo stops such a stray first.

// strays are the running nodes that an operation has added, and that a member has dropped from its nodelist.
type strays struct {
	nodes      []string
	dependents []string // the other nodes whose quorum may rest on their votes
}

func findStrays(plan *node.Plan, facts []*node.Facts) strays {
	if plan == nil {
		return strays{}
	}

	var added, members []*node.Facts
	for _, f := range facts {
		switch {
		case !f.SeenState().Active || f.RunsDefault() || !slices.Contains(plan.NodeNames(), f.Node):
		case plan.IsNew(f.Node):
			added = append(added, f)
		default:
			members = append(members, f)
		}
	}

	var found strays
	for _, f := range added {
		id := f.Runtime.Quorum.NodeID
		if !slices.ContainsFunc(members, func(m *node.Facts) bool { return !m.Runtime.ListsNode(id) }) {
			continue
		}

		found.nodes = append(found.nodes, f.Node)
		for _, m := range members {
			if slices.Contains(m.SeenState().Members, id) {
				found.dependents = lists.AppendNew(found.dependents, m.Node)
			}
		}
	}
	return found
}

// withStopFirst returns the steps to undo, after one that stops the strays in the way that a later act would.
func (s strays) withStopFirst(steps []node.Step) []node.Step {
	for _, step := range steps {
		for _, act := range step.Undo {
			stopped := lists.Filter(s.nodes, func(name string) bool { return slices.Contains(act.Nodes, name) })
			if len(stopped) > 0 && op.HasEffect(act.Ops, op.EndsCorosync) {
				stop := node.Step{
					ID: "strays", What: "start corosync on " + problem.AndList(stopped), Undo: []node.Act{node.ActOn(stopped, act.Ops...)},
				}
				return slices.Insert(steps, 0, stop)
			}
		}
	}
	return steps
}

// acceptedWords returns the consent that the stop needs. A rollback may remove the votes that its operation added.
func (s strays) acceptedWords() []string {
	return lists.Map(s.dependents, func(name string) string { return problem.AcceptWord(problem.CodeQuorum, name) })
}
