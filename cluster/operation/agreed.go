package operation

import (
	"fmt"
	"reflect"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// nodeEntry is what the journal of one node says about an operation.
type nodeEntry struct {
	node string
	node.Entry
}

// agreedEntry returns the entry of an operation if all nodes have the same plan. If
// they do not, it returns a problem that names the nodes to look at. A plan is
// carried out on all nodes, so no single node may decide what it is.
//
// A damaged entry does not count, as long as another node has the entry.
func agreedEntry(entries []nodeEntry) (node.Entry, *problem.Problem) {
	id := entries[0].ID
	disagree := func(nodes []string, remedy, format string, args ...any) *problem.Problem {
		p := problem.New(problem.Error, problem.CodeJournal, "", remedy, format, args...)
		if len(nodes) == 1 {
			p.Node = nodes[0]
		} else {
			p.Message = problem.AndList(nodes) + ": " + p.Message
		}
		return &p
	}

	var plans [][]nodeEntry // the entries, grouped by plan
	var damaged []string
	for _, e := range entries {
		if e.Schema > op.JournalSchema {
			return e.Entry, disagree([]string{e.node},
				fmt.Sprintf("resume or undo it with the clusterctl of %s@%s, or a newer one than this", e.User, e.Host),
				"operation %s was begun by a newer clusterctl", id)
		}
		if e.Plan == nil {
			damaged = append(damaged, e.node)
			continue
		}
		same := slices.IndexFunc(plans, func(like []nodeEntry) bool { return reflect.DeepEqual(like[0].Plan, e.Plan) })
		if same < 0 {
			plans = append(plans, nil)
			same = len(plans) - 1
		}
		plans[same] = append(plans[same], e)
	}
	if len(plans) == 0 {
		return node.Entry{ID: id}, disagree(damaged, howToSetAside(id, damaged), "the journal of operation %s is damaged", id)
	}
	slices.SortStableFunc(plans, func(a, b []nodeEntry) int { return len(b) - len(a) })
	entry := plans[0][0].Entry
	if len(plans) > 1 {
		var others []string
		for _, like := range plans[1:] {
			others = append(others, nodesWith(like)...)
		}
		return entry, disagree(others, "find out who changed it there; "+howToSetAside(id, others),
			"the journal has another plan of operation %s than that of %s", id, problem.AndList(nodesWith(plans[0])))
	}
	if err := entry.Plan.Check(); err != nil {
		nodes := nodesWith(plans[0])
		return entry, disagree(nodes, "find out who wrote it; "+howToSetAside(id, nodes),
			"the plan of operation %s is not one of clusterctl: %v", id, err)
	}
	return entry, nil
}

func nodesWith(entries []nodeEntry) []string {
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.node
	}
	return names
}

// howToSetAside returns a remedy that moves an entry out of the open operations. The files
// that the entry has saved stay in it.
func howToSetAside(id string, nodes []string) string {
	return fmt.Sprintf("on %s: mv %s/op/%s %s/%s.aside; then %s shows what is left to fix",
		problem.AndList(nodes), node.JournalDir, id, node.JournalDir, id, problem.ToolCommand("doctor"))
}
