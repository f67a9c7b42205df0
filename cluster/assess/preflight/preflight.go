// Package preflight asks the nodes whether they could carry out a plan.
package preflight

import (
	"context"
	"slices"
	"sync"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Check refuses a plan that its nodes could not carry out: a file cannot be replaced, a knet plugin is missing, or
// corosync or pmxcfs would be stopped and could not start again. It changes nothing. newcomers are the machines
// that become nodes. v is nil for a new cluster. Warnings become notes of the plan.
func Check(ctx context.Context, p *node.Plan, v *view.View, newcomers []*node.Facts, nodes map[string]node.Node) error {
	machines := reachedMachines(p, v, newcomers)
	found := make([]problem.Problems, len(machines))
	var wg sync.WaitGroup
	for i, n := range machines {
		onNode := func(script string) howto.Command { return view.CommandOnNode(&n, script) }
		found[i] = p.CheckWritable(n.Facts, onNode)
		wg.Go(func() {
			found[i] = append(found[i], checkPmxcfsRestart(ctx, p, nodes[n.Name], n.Facts)...)
			if i >= len(newcomers) { // a machine that joins is no member yet, so a stop of its corosync costs nothing
				found[i] = append(found[i], p.CheckRestart(ctx, nodes[n.Name], n.Facts, onNode)...)
			}
		})
	}
	wg.Wait()
	found = append(found, CheckPlugins(p, v, newcomers))
	if v != nil && len(newcomers) > 0 {
		found = append(found, checkCsync2(p, v, machines[:len(newcomers)]))
	}
	if ps := slices.Concat(found...); len(ps) > 0 {
		return ps
	}
	machine.WarnOfUnsavedAddresses(ctx, p, machines, nodes)
	return nil
}

// reachedMachines returns the newcomers, followed by the other nodes that were reached.
func reachedMachines(p *node.Plan, v *view.View, newcomers []*node.Facts) []view.Node {
	var machines []view.Node
	for _, f := range newcomers {
		machines = append(machines, view.Node{Name: f.Node, Facts: f})
		if i := slices.IndexFunc(p.Nodes, func(n node.PlanNode) bool { return n.Name == f.Node }); i >= 0 {
			machines[len(machines)-1].Reach = p.Nodes[i]
		}
	}
	if v != nil {
		for _, n := range v.Nodes {
			if n.Facts != nil && !slices.ContainsFunc(newcomers, func(f *node.Facts) bool { return f.Node == n.Name }) {
				machines = append(machines, n)
			}
		}
	}
	return machines
}
