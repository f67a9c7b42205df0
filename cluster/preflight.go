package cluster

import (
	"context"
	"slices"
	"sync"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Preflight refuses a plan that its nodes could not carry out: a file cannot be replaced, or
// corosync would be stopped and could not start again. It changes nothing. A Client calls it
// before Approve.
func (t *Task) Preflight(ctx context.Context, nodes map[string]node.Node) error {
	var machines []ViewNode
	for _, f := range t.Facts {
		machines = append(machines, ViewNode{Name: f.Node, Facts: f})
		if i := slices.IndexFunc(t.Plan.Nodes, func(n node.PlanNode) bool { return n.Name == f.Node }); i >= 0 {
			machines[len(machines)-1].Reach = t.Plan.Nodes[i]
		}
	}
	joining := len(machines)
	if t.View != nil {
		for _, n := range t.View.Nodes {
			if n.Facts != nil && !slices.ContainsFunc(t.Facts, func(f *node.Facts) bool { return f.Node == n.Name }) {
				machines = append(machines, n)
			}
		}
	}
	found := make([]problem.Problems, len(machines))
	var wg sync.WaitGroup
	for i, n := range machines {
		onNode := func(script string) string { return view.CommandOnNode(&n, script) }
		found[i] = t.Plan.CheckWritable(n.Facts, onNode)
		if i >= joining { // a machine that joins is no member yet, so its stop costs nothing
			wg.Go(func() {
				found[i] = append(found[i], t.Plan.CheckRestart(ctx, nodes[n.Name], n.Facts, onNode)...)
			})
		}
	}
	wg.Wait()
	return asError(slices.Concat(found...))
}
