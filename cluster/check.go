package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/internal/assess/netcheck"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Check tests whether nodes and their network are fit for a cluster. If s names no nodes, it tests
// the cluster of the seeds. p is copied to the nodes to measure there.
func (c *Client) Check(ctx context.Context, seeds []node.PlanNode, s CheckSpec, p *Program) (*Fitness, error) {
	end := c.start("connect to the nodes")
	check, nodes, err := c.beginCheck(ctx, seeds, s)
	defer CloseAll(nodes)
	end(err)
	if err != nil {
		return nil, err
	}
	end = c.startReading(fmt.Sprintf("measure the network for about %s", check.Time().Round(time.Second)+time.Second))
	err = check.Measure(ctx, nodes, p)
	end(err)
	if err != nil {
		return nil, err
	}
	fitness := check.Result()
	fitness.Findings = c.withCommands(fitness.Findings)
	return fitness, nil
}

// beginCheck connects to the nodes that are to be checked. The caller closes them.
func (c *Client) beginCheck(ctx context.Context, seeds []node.PlanNode, s CheckSpec) (*Check, map[string]node.Node, error) {
	if len(s.Nodes) > 0 {
		check, nodes, err := CheckNodes(ctx, c.Connector, s)
		c.noteNewNames(nodes)
		return check, nodes, err
	}
	v, nodes, err := c.Connector.Look(ctx, seeds)
	if err != nil {
		return nil, nil, err
	}
	v.inner().EachReached(c.noteReached)
	return netcheck.OfCluster(s, v.inner()), nodes, nil
}

// CheckNodes begins a check of nodes that are to form a cluster. It fails if none of them
// answers. The caller closes the nodes.
func CheckNodes(ctx context.Context, conn *Connector, s CheckSpec) (*Check, map[string]node.Node, error) {
	conn.inner().NameLocalMachine(s.Nodes)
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
	if slices.ContainsFunc(answered.Nodes, machine.IsUnnamed) {
		all = append(all, machine.OwnNames(answered.Nodes, facts, nodes, nil)...)
	}
	return netcheck.OfNodes(answered, facts, planner.Founding(answered, facts), all), nodes, nil
}
