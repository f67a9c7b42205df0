package operation

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// nodeEntry is what the journal of one node says about an operation.
type nodeEntry struct {
	node string
	node.Entry
}

// agreedEntry returns the entry of an operation if all nodes have the same plan. Otherwise it also
// returns a problem that names the nodes to inspect. A plan runs on all nodes, so no single node may
// decide what it contains.
//
// A damaged entry is ignored, as long as another node has an intact one.
func agreedEntry(entries []nodeEntry) (node.Entry, *problem.Problem) {
	id := entries[0].ID
	for _, e := range entries {
		if e.Schema > op.JournalSchema {
			return e.Entry, journalProblem([]string{e.node},
				howto.Step(fmt.Sprintf("Upgrade clusterctl, or resume or undo the operation with the version that %s@%s used", e.User, e.Host)),
				"operation %s was started by a newer version of clusterctl", id)
		}
	}

	plans := groupByPlan(entries)
	if len(plans) == 0 {
		damaged := nodesWith(entries)
		return node.Entry{ID: id}, journalProblem(damaged, howToSetAside(id, damaged),
			"the journal of operation %s is corrupt", id)
	}

	entry := plans[0][0].Entry
	majority := nodesWith(plans[0])
	if len(plans) > 1 {
		others := nodesWith(slices.Concat(plans[1:]...))
		remedy := howto.Join(howto.Step("Find out who modified the journal"), howToSetAside(id, others))
		return entry, journalProblem(others, remedy,
			"the recorded plan for operation %s differs from the plan on %s", id, problem.AndList(majority))
	}
	if err := entry.Plan.Check(); err != nil {
		remedy := howto.Join(howto.Step("Find out who wrote this journal entry"), howToSetAside(id, majority))
		return entry, journalProblem(majority, remedy,
			"the plan for operation %s was not created by clusterctl: %v", id, err)
	}
	return entry, nil
}

// groupByPlan groups the intact entries by their plan, with the largest group first.
func groupByPlan(entries []nodeEntry) [][]nodeEntry {
	var groups [][]nodeEntry
	for _, e := range entries {
		if e.Plan == nil {
			continue
		}

		i := slices.IndexFunc(groups, func(group []nodeEntry) bool { return reflect.DeepEqual(group[0].Plan, e.Plan) })
		if i < 0 {
			groups = append(groups, []nodeEntry{e})
		} else {
			groups[i] = append(groups[i], e)
		}
	}

	slices.SortStableFunc(groups, func(a, b []nodeEntry) int { return len(b) - len(a) })
	return groups
}

func journalProblem(nodes []string, remedy howto.Remedy, format string, args ...any) *problem.Problem {
	p := problem.New(problem.CodeJournal, "", remedy, format, args...)
	if len(nodes) == 1 {
		p.Node = nodes[0]
	} else {
		p.Message = problem.AndList(nodes) + ": " + p.Message
	}
	return &p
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
func howToSetAside(id string, nodes []string) howto.Remedy {
	move := fmt.Sprintf("mv %s/op/%s %s/%s.aside", node.JournalDir, id, node.JournalDir, id)
	return howto.Join(
		howto.If("To abandon the operation, move its journal out of the way on "+problem.AndList(nodes), howto.OnEach(nodes, move)...),
		howto.Step("Then check what still needs to be fixed", howto.Tool("doctor")))
}

// Readable returns the nodes in a form that Resume and Undo can use, even if the
// operation's entry is damaged on some of them. The plan is known from the other
// nodes. The log beside the entry shows how far each node got.
func (o *Operation) Readable(nodes map[string]node.Node) map[string]node.Node {
	all := maps.Clone(nodes)
	for _, name := range o.damaged {
		if n := all[name]; n != nil {
			all[name] = damagedJournal{n}
		}
	}
	return all
}

// damagedJournal is a node on which the entry of the operation is damaged.
type damagedJournal struct{ node.Node }

// Journal returns the entry. If the entry cannot be read, Journal returns its id
// and its log.
func (n damagedJournal) Journal(ctx context.Context, op string) (*node.Entry, error) {
	e, err := n.Node.Journal(ctx, op)
	if err == nil {
		return e, nil
	}
	f, ferr := n.Preconditions(ctx)
	if ferr != nil {
		return nil, err
	}
	if i := slices.IndexFunc(f.Ops, func(e node.Entry) bool { return e.ID == op }); i >= 0 {
		return &f.Ops[i], nil
	}
	return nil, err
}
