package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Check tests whether nodes and their network are fit for a cluster. If s names no nodes, it tests
// the cluster of the seeds. p is copied to the nodes to measure there.
func (c *Client) Check(ctx context.Context, seeds []node.PlanNode, s netcheck.Spec, p *netcheck.Program) (*netcheck.Result, error) {
	end := c.start("connect to the nodes")
	check, nodes, err := c.beginCheck(ctx, seeds, s)
	defer connect.CloseAll(nodes)
	end(err)
	if err != nil {
		return nil, err
	}

	end = c.reporter().Reading(fmt.Sprintf("measure the network for about %s", check.Time().Round(time.Second)+time.Second))
	err = check.Measure(ctx, nodes, p.StartAgent)
	end(err)
	if err != nil {
		return nil, err
	}

	fitness := check.Result()
	fitness.Findings = fitness.Findings.WithCommands(c.Complete)
	return fitness, nil
}

// beginCheck connects to the nodes that are to be checked. The caller closes them.
func (c *Client) beginCheck(ctx context.Context, seeds []node.PlanNode, s netcheck.Spec) (*netcheck.Check, map[string]node.Node, error) {
	if len(s.Nodes) > 0 {
		check, nodes, err := beginCheckOfNodes(ctx, c.Connector, s)
		c.noteNewNames(nodes)
		return check, nodes, err
	}

	v, nodes, err := c.Connector.ReadCluster(ctx, seeds)
	if err != nil {
		return nil, nil, err
	}
	v.EachReached(c.noteReached)
	return netcheck.OfCluster(s, v), nodes, nil
}

// beginCheckOfNodes begins a check of nodes that are to form a cluster. It fails if none of them
// answers. The caller closes the nodes.
func beginCheckOfNodes(ctx context.Context, conn *connect.Connector, s netcheck.Spec) (*netcheck.Check, map[string]node.Node, error) {
	conn.NameLocalMachine(s.Nodes)
	hosts := planner.CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names()
	answers := make([]connect.Machines, len(s.Nodes))
	errs := make([]error, len(s.Nodes))
	var wg sync.WaitGroup
	for i, target := range machine.Targets(s.Nodes) { // separately, so that one that fails does not hide the others
		wg.Go(func() {
			answers[i], errs[i] = conn.ReadMachines(ctx, []node.PlanNode{target}, hosts, func(string, string) {})
		})
	}
	wg.Wait()

	answered := s
	answered.Nodes = nil
	nodes := map[string]node.Node{}
	var facts []*node.Facts
	var problems problem.Problems
	for i, a := range answers {
		maps.Copy(nodes, a.Nodes)
		problems = append(problems, problem.ProblemsOf(errs[i])...)
		if errs[i] == nil {
			answered.Nodes = append(answered.Nodes, s.Nodes[i])
			facts = append(facts, a.Facts...)
		}
	}
	if len(facts) == 0 {
		return nil, nodes, node.JoinErrors(errs...)
	}

	if slices.ContainsFunc(answered.Nodes, machine.IsUnnamed) {
		problems = append(problems, machine.OwnNames(answered.Nodes, facts, nodes, nil)...)
	}
	return netcheck.OfNodes(answered, facts, planner.Founding(answered, facts), problems), nodes, nil
}
