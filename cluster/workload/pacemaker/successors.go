package pacemaker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// PromotedOn returns the ids of the resources that are promoted on a node. The node itself need not have answered.
func PromotedOn(v *view.View, n *view.Node) []string { return promotedOn(clusterState(v), n) }

// clusterState returns the state that counts for the cluster. It is empty if Pacemaker answers on no node.
func clusterState(v *view.View) *crm.State {
	if on := Contact(v); on != nil {
		return on.Facts.Pacemaker
	}
	return &crm.State{}
}

func promotedOn(s *crm.State, n *view.Node) []string {
	name := nameIn(s, n)
	return s.IDsWhere(func(r crm.Resource) bool { return r.Role == crm.Promoted && r.RunsOn(name) })
}

// nameIn returns the name that a state has for a node, or "".
func nameIn(s *crm.State, n *view.Node) string {
	if n.Conf == nil {
		return ""
	}
	return s.Member(n.Conf.ID).Name
}

// InRollingOrder returns the nodes in the order for a rolling run. A node with a promoted resource comes after its successor,
// so that the role switches once. Otherwise the order is kept, except that the DC comes late, so that there are few elections,
// and after it the node for which isLast returns true. isLast may be nil.
func InRollingOrder(v *view.View, nodes []*view.Node, isLast func(*view.Node) bool) []*view.Node {
	s, waiting := clusterState(v), moveToEnd(moveToEnd(slices.Clone(nodes), isDC), isLast)
	promoted := map[*view.Node][]string{}
	for _, n := range nodes {
		promoted[n] = promotedOn(s, n)
	}
	// Of several nodes that cause the same number of extra switches, one without a promoted resource goes first.
	cost := func(n *view.Node) []int {
		return []int{countExtraSwitches(s, promoted[n], waiting), min(len(promoted[n]), 1)}
	}
	var order []*view.Node
	for len(waiting) > 0 {
		next := slices.MinFunc(waiting, func(a, b *view.Node) int { return slices.Compare(cost(a), cost(b)) })
		order, waiting = append(order, next), slices.DeleteFunc(waiting, func(n *view.Node) bool { return n == next })
	}
	return order
}

func moveToEnd(nodes []*view.Node, is func(*view.Node) bool) []*view.Node {
	if is == nil {
		return nodes
	}
	if i := slices.IndexFunc(nodes, is); i >= 0 {
		return slices.Concat(nodes[:i], nodes[i+1:], nodes[i:i+1])
	}
	return nodes
}

// countExtraSwitches returns how many of a node's promoted resources may go to a node that still waits for its turn.
// It goes by the promotion scores. The plan has the scheduler's own forecast.
func countExtraSwitches(s *crm.State, promoted []string, waiting []*view.Node) int {
	count := 0
	for _, id := range promoted {
		candidates := lists.Filter(s.Candidates, func(c crm.Candidate) bool {
			return c.Resource == id && c.IsPromotable()
		})
		if len(candidates) == 0 {
			continue
		}
		best := slices.MaxFunc(candidates, func(a, b crm.Candidate) int { return cmp.Compare(a.Rank(), b.Rank()) })
		isSuccessor := func(other *view.Node) bool {
			c := s.Candidate(id, nameIn(s, other))
			return c.IsPromotable() && c.Rank() == best.Rank()
		}
		if slices.ContainsFunc(waiting, isSuccessor) {
			count++
		}
	}
	return count
}

// findUnconfirmed returns the successors in a forecast whose scores may be outdated.
func findUnconfirmed(now *crm.State, moves []crm.Move) []crm.Candidate {
	var found []crm.Candidate
	for _, m := range moves {
		for _, name := range m.To {
			if c := now.Candidate(m.Resource, name); m.Role == crm.Promoted && c.UnconfirmedFor > 0 {
				found = append(found, c)
			}
		}
	}
	return found
}

// FindLagging returns the instances that could be promoted before a rolling run, and have not caught up since their turn.
// It leaves out the resources that do not run on the nodes which are about to stop, and those that have as many
// successors as before: some agents give a good score to only one standby.
func FindLagging(v *view.View, before *crm.Baseline, stopping []string) []crm.Candidate {
	if before == nil {
		return nil
	}
	s := clusterState(v)
	var names []string
	for _, name := range stopping {
		names = append(names, nameIn(s, v.Node(name)))
	}
	affected := s.IDsWhere(func(r crm.Resource) bool { return slices.ContainsFunc(names, r.RunsOn) })
	isReady := func(c crm.Candidate) bool { return c.IsPromotable() && c.UnconfirmedFor == 0 }
	ready := map[string]int{}
	for _, r := range s.Resources {
		if r.IsActive() && (r.Role == crm.Promoted || isReady(s.Candidate(r.ID, r.Nodes[0]))) {
			ready[r.ID]++
		}
	}
	var lagging []crm.Candidate
	for _, c := range s.Candidates {
		wasPromotable := before.Promotable[c.Resource]
		isMissed := slices.Contains(wasPromotable, c.Node) && ready[c.Resource] < len(wasPromotable)
		if isMissed && !isReady(c) && slices.Contains(affected, c.Resource) && !slices.Contains(names, c.Node) {
			lagging = append(lagging, c)
		}
	}
	return lagging
}

// DescribeWait says what a candidate is waited for, as the end of "waiting until".
func DescribeWait(c crm.Candidate) string {
	if c.IsPromotable() {
		return fmt.Sprintf("a monitor operation confirms that %s can be promoted on %s", c.Resource, c)
	}
	return c.Resource + " can be promoted on " + c.String()
}

// HowToCatchUp is the remedy for an instance that cannot be promoted.
var HowToCatchUp = howto.Join(howto.Step("Wait for the unpromoted instance to catch up, or fix replication"),
	howto.Step("To see the promotion scores, run this on any node", howto.OnAny("crm_mon -1 -A")))

// findLostRoles asks the scheduler about each node that has a promoted resource, and returns the roles that no other node would take.
func findLostRoles(ctx context.Context, v *view.View, members []*view.Node, nodes map[string]node.Node) []Stranded {
	var lost []Stranded
	for _, n := range members {
		if len(PromotedOn(v, n)) == 0 || len(v.Names()) == 1 {
			continue
		}
		stop := risk.Stop{Purpose: risk.PowerOff, Nodes: []string{n.Name}}
		stranded := forecastStops(ctx, v, []risk.Stop{stop}, nodes, nil)[0].Stranded
		lost = append(lost, slices.DeleteFunc(stranded, func(s Stranded) bool { return !s.LacksSuccessor })...)
	}
	return lost
}

func (e Examination) diagnoseSuccessors(ps *problem.Findings) {
	for _, s := range e.lostRoles {
		ps.Warn(problem.CodeNoSuccessor, "", s.Remedy,
			"%s is promoted on %s, and no other node could take over: %s", s.Resource, problem.AndList(s.From), s.Reason)
	}
}
