package cluster

import (
	"context"
	"slices"
	"sync"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/netcheck"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// CheckNodes begins a check of nodes that are to form a cluster. It fails if none of them
// answers. The caller closes the nodes.
func CheckNodes(ctx context.Context, conn *Connector, s CheckSpec) (*Check, map[string]node.Node, error) {
	hosts := CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names()
	facts := make([]*node.Facts, len(s.Nodes))
	found := make([]problem.Problems, len(s.Nodes))
	nodes := map[string]node.Node{}
	var mu sync.Mutex
	targets := machine.Targets(s.Nodes)
	index := map[string]int{}
	for i, t := range targets {
		index[t.Name] = i
	}
	err := node.Each(targets, func(t node.PlanNode) error {
		n, err := conn.Node(ctx, t)
		if err == nil {
			mu.Lock()
			nodes[t.Name] = n
			mu.Unlock()
			var one []*node.Facts
			if one, err = AllFacts(ctx, map[string]node.Node{t.Name: n}, []string{t.Name}, hosts); err == nil {
				facts[index[t.Name]] = one[0]
			}
		}
		if err != nil {
			found[index[t.Name]] = problem.ProblemsOf(err)
		}
		return err
	})
	answered := s
	answered.Nodes = nil
	var all problem.Problems
	for i, f := range facts {
		if all = append(all, found[i]...); f != nil {
			answered.Nodes = append(answered.Nodes, s.Nodes[i])
		}
	}
	if facts = slices.DeleteFunc(facts, func(f *node.Facts) bool { return f == nil }); len(facts) == 0 {
		return nil, nodes, err
	}
	return netcheck.OfNodes(answered, facts, all), nodes, nil
}
