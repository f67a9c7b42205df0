package machine

import (
	"context"
	"slices"
	"sync"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Preflight refuses a plan that its nodes could not carry out: a file cannot be replaced, or
// corosync would be stopped and could not start again. It changes nothing. newcomers are the machines
// that become nodes. v is nil for a new cluster. Warnings become notes of the plan.
func Preflight(ctx context.Context, p *node.Plan, v *view.View, newcomers []*node.Facts, nodes map[string]node.Node) error {
	var machines []view.Node
	for _, f := range newcomers {
		machines = append(machines, view.Node{Name: f.Node, Facts: f})
		if i := slices.IndexFunc(p.Nodes, func(n node.PlanNode) bool { return n.Name == f.Node }); i >= 0 {
			machines[len(machines)-1].Reach = p.Nodes[i]
		}
	}
	joining := len(machines)
	if v != nil {
		for _, n := range v.Nodes {
			if n.Facts != nil && !slices.ContainsFunc(newcomers, func(f *node.Facts) bool { return f.Node == n.Name }) {
				machines = append(machines, n)
			}
		}
	}
	found := make([]problem.Problems, len(machines))
	var wg sync.WaitGroup
	for i, n := range machines {
		onNode := func(script string) string { return view.CommandOnNode(&n, script) }
		found[i] = p.CheckWritable(n.Facts, onNode)
		if i >= joining { // a machine that joins is no member yet, so its stop costs nothing
			wg.Go(func() {
				found[i] = append(found[i], p.CheckRestart(ctx, nodes[n.Name], n.Facts, onNode)...)
			})
		}
	}
	wg.Wait()
	if ps := slices.Concat(found...); len(ps) > 0 {
		return ps
	}
	warnOfUnsavedAddresses(ctx, p, machines, nodes)
	return nil
}
