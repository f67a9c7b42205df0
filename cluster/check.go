package cluster

import (
	"context"
	"fmt"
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
func (c *Client) beginCheck(ctx context.Context, seeds []node.PlanNode, s netcheck.Spec) (*netcheck.Check, map[string]node.Node, error) {
	if len(s.Nodes) > 0 {
		check, nodes, err := CheckNodes(ctx, c.Connector, s)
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

// CheckNodes begins a check of nodes that are to form a cluster. It fails if none of them
// answers. The caller closes the nodes.
func CheckNodes(ctx context.Context, conn *connect.Connector, s netcheck.Spec) (*netcheck.Check, map[string]node.Node, error) {
	conn.NameLocalMachine(s.Nodes)
	answers, nodes, err := readCandidates(ctx, conn, s)

	answered := s
	answered.Nodes = nil
	var facts []*node.Facts
	var problems problem.Problems
	for i, a := range answers {
		problems = append(problems, a.problems...)
		if a.facts != nil {
			answered.Nodes = append(answered.Nodes, s.Nodes[i])
			facts = append(facts, a.facts)
		}
	}
	if len(facts) == 0 {
		return nil, nodes, err
	}

	if slices.ContainsFunc(answered.Nodes, machine.IsUnnamed) {
		problems = append(problems, machine.OwnNames(answered.Nodes, facts, nodes, nil)...)
	}
	return netcheck.OfNodes(answered, facts, planner.Founding(answered, facts), problems), nodes, nil
}

// candidateAnswer has the facts of a machine that is checked, or the reasons why there are none.
type candidateAnswer struct {
	facts    *node.Facts
	problems problem.Problems
}

// readCandidates reads all machines of a check at once. The answers are in the order of s.Nodes.
func readCandidates(ctx context.Context, conn *connect.Connector, s netcheck.Spec) ([]candidateAnswer, map[string]node.Node, error) {
	hosts := planner.CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names()
	targets := machine.Targets(s.Nodes)
	index := map[string]int{}
	for i, t := range targets {
		index[t.Name] = i
	}

	answers := make([]candidateAnswer, len(s.Nodes))
	nodes := map[string]node.Node{}
	var mu sync.Mutex
	err := node.Each(targets, func(t node.PlanNode) error {
		answer := &answers[index[t.Name]]
		n, err := conn.Node(ctx, t)
		if err != nil {
			answer.problems = problem.ProblemsOf(err)
			return err
		}

		mu.Lock()
		nodes[t.Name] = n
		mu.Unlock()

		facts, err := connect.AllFacts(ctx, map[string]node.Node{t.Name: n}, []string{t.Name}, hosts)
		if err != nil {
			answer.problems = problem.ProblemsOf(err)
			return err
		}
		answer.facts = facts[0]
		return nil
	})
	return answers, nodes, err
}
