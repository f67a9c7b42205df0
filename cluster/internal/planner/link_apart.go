package planner

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// A change of addresses often comes after the network has changed. By then the nodes
// concerned are cut off from the others, and only this change brings them back. There are
// two cases.
//
// The cluster has quorum without these nodes. Then corosync is stopped on them, the members
// change the link as if the nodes were down, and the nodes are started with the new file.
//
// No node has quorum any more. Then there is nothing to keep running: corosync is stopped
// on all nodes, and started on all of them with the new file.

// linkPlanner plans a change of a link in the cluster that a View shows.
type linkPlanner func(s LinkChange, v *view.View) (*node.Plan, error)

// planReunion calls plan for a change of addresses. Nodes that are cut off because of their
// old addresses get extra steps, which bring them back.
func planReunion(s LinkChange, v *view.View, plan linkPlanner) (*node.Plan, error) {
	separatedNodes := separatedBy(v, s)
	if len(separatedNodes) == 0 {
		return plan(s, v)
	}
	p, err := plan(s, withStopped(v, separatedNodes))
	if err != nil {
		return nil, err
	}
	var ps problem.Problems
	for _, name := range separatedNodes {
		companion.CheckFencingAtStop(v, &ps, v.Node(name))
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = append(p.Notes, ps...)
	p.RelyOn(v.ReachedFacts()...)

	stop := view.UnitStep("stop-apart", node.OpStop, "corosync", separatedNodes)
	stop.What += fmt.Sprintf(", %s apart from the others", phrase.SingularOrPlural(len(separatedNodes), "which is", "which are"))
	companion.CheckBeforeStop(v, &stop)
	start := view.UnitStep("start-apart", node.OpStart, "corosync", separatedNodes)
	// undoing the step stop-apart starts corosync again
	start.Undo = []node.Act{node.ActOn(separatedNodes, append(companion.OnUnits(v, node.StopUnit), node.StopUnit("corosync"))...)}
	conf := v.EffectiveConfig()
	start.Do.Want = &node.Want{Members: v.RunningMembers(nil), Quorate: true, Deadline: view.FormTime(len(conf.Nodes))}
	before, after := companion.AroundStop(v, companion.CorosyncStop{Nodes: separatedNodes, ID: "apart", Quorate: true})
	first := 1 + lastStanding(p.Steps) // a rollback ends at a step that stands, and would leave these nodes stopped
	p.Steps = slices.Concat(p.Steps[:first], before, []node.Step{stop}, p.Steps[first:], []node.Step{start}, after)
	return p, nil
}

// lastStanding is the index of the last step that is never rolled back; -1 if there is
// none.
func lastStanding(steps []node.Step) int {
	for i, s := range slices.Backward(steps) {
		if s.Stands != "" {
			return i
		}
	}
	return -1
}

// separatedBy lists the nodes whose corosync runs apart from the cluster and which get
// another address by s. The list is empty unless s gives every separated node a new
// address.
func separatedBy(v *view.View, s LinkChange) []string {
	stays := quorateBefore(v, s)
	if len(stays) != 1 {
		return nil
	}
	var separatedNodes []string
	for _, p := range view.Partitions(v) {
		if slices.Equal(p.Ids, stays[0].Ids) {
			continue
		}
		if !isMoveOfAll(v, s, p) {
			return nil
		}
		for _, n := range p.Seen {
			separatedNodes = append(separatedNodes, n.Name)
		}
	}
	return separatedNodes
}

// quorateBefore returns the partitions that have quorum and keep it while s is carried out.
//
// Usually that is one partition or none. But in a two_node cluster each half has quorum.
// Then the half stays in which some node keeps its address. If both halves have such a
// node, both are returned.
func quorateBefore(v *view.View, s LinkChange) []*view.Partition {
	all := slices.DeleteFunc(view.Partitions(v), func(p *view.Partition) bool { return !p.IsQuorate() })
	stay := slices.DeleteFunc(slices.Clone(all), func(p *view.Partition) bool { return isMoveOfAll(v, s, p) })
	if len(all) > 1 && len(stay) > 0 {
		return stay
	}
	return all[:min(1, len(all))]
}

// isMoveOfAll tells whether s gives every node of a partition another address.
func isMoveOfAll(v *view.View, s LinkChange, p *view.Partition) bool {
	return !slices.ContainsFunc(p.Seen, func(n *view.Node) bool { return !getsOtherAddress(v, s, n) })
}

// getsOtherAddress tells whether s gives a node another address.
func getsOtherAddress(v *view.View, s LinkChange, n *view.Node) bool {
	if n.Conf == nil {
		return false
	}
	old := n.Conf.Addrs[s.Number]
	for name, addr := range s.Addrs {
		if i := v.FindNode(name); i >= 0 && &v.Nodes[i] == n {
			return addr != old
		}
	}
	if !s.Network.IsValid() || n.Facts == nil {
		return false
	}
	return !slices.ContainsFunc(machine.InNetwork(n.Facts, s.Network), func(a netip.Addr) bool { return a.String() == old })
}

// lostAddresses finds nodes that no longer have their address on a link. The remedy is the
// command that writes their present addresses into the link.
func lostAddresses(v *view.View) problem.Problems {
	var ps problem.Problems
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		for _, link := range slices.Sorted(maps.Keys(n.Conf.Addrs)) {
			if !HasLost(&n, link) {
				continue
			}
			remedy := FollowCommand(v, link)
			if _, known := NewAddress(v, &n, link); !known {
				remedy = problem.ToolCommand("link", "set", strconv.Itoa(link), "--address",
					n.Name+"=ADDR") + "; it has " + machine.UsableAddresses(n.Facts)
			}
			ps.Add(problem.CodeAddress, n.Name, remedy, "link %d: it does not have the address %s any more", link, n.Conf.Addrs[link])
		}
	}
	return ps
}

// HasLost reports whether a node no longer has its address on a link.
func HasLost(n *view.Node, link int) bool {
	if n.Conf == nil || n.Facts == nil {
		return false
	}
	_, known := view.AddressOnLink(n, link)
	return known && !slices.ContainsFunc(n.Facts.Addrs, func(p netip.Prefix) bool { return n.Facts.IsRingAddress(n.Conf.Addrs[link], p.Addr()) })
}

// NewAddress returns the address that a node has in the network of a link, if there is only
// one. Its addresses on other links do not count.
func NewAddress(v *view.View, n *view.Node, link int) (netip.Addr, bool) {
	network, known := networksOfLinks(v)[link]
	if !known {
		return netip.Addr{}, false
	}
	found := slices.DeleteFunc(machine.InNetwork(n.Facts, network), func(a netip.Addr) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(n.Conf.Addrs)), func(ring string) bool { return n.Facts.IsRingAddress(ring, a) })
	})
	if len(found) != 1 {
		return netip.Addr{}, false
	}
	return found[0], true
}

// FollowCommand is the command that writes the new addresses of all nodes that have lost
// theirs into a link. Two nodes that have swapped their addresses cannot change one by one.
func FollowCommand(v *view.View, link int) string {
	args := []string{"link", "set", strconv.Itoa(link)}
	for _, n := range v.Nodes {
		if !HasLost(&n, link) {
			continue
		}
		if a, known := NewAddress(v, &n, link); known {
			args = append(args, "--address", n.Name+"="+a.String())
		}
	}
	return problem.ToolCommand(args...)
}

// SpareNetwork returns a network that no link uses, and in which each node that was reached
// has one address, of the same family as old. It looks at the last interface first, because
// people usually log in by the first one.
func SpareNetwork(v *view.View, old netip.Addr) (netip.Prefix, bool) {
	facts := v.ReachedFacts()
	used := slices.Collect(maps.Values(networksOfLinks(v)))
	for _, p := range slices.Backward(factsAddrs(facts[0])) {
		network := p.Masked()
		isShared := !slices.ContainsFunc(facts, func(f *node.Facts) bool { return len(machine.InNetwork(f, network)) != 1 })
		if isShared && p.Addr().Is4() == old.Is4() && !p.IsSingleIP() && !slices.Contains(used, network) {
			return network, true
		}
	}
	return netip.Prefix{}, false
}

// withStopped returns the View as it will be once corosync is stopped on the named nodes.
func withStopped(v *view.View, names []string) *view.View {
	return withFacts(v, names, func(f *node.Facts) {
		f.Runtime = nil
		f.Units["corosync"] = node.Unit{Loaded: true, Enabled: f.Units["corosync"].Enabled, Active: "inactive"}
	})
}

// withFacts returns a copy of the View in which change was applied to the Facts of the
// named nodes.
func withFacts(v *view.View, names []string, change func(*node.Facts)) *view.View {
	changed := &view.View{Conf: v.Conf, Nodes: slices.Clone(v.Nodes)}
	for i := range changed.Nodes {
		n := &changed.Nodes[i]
		if n.Facts == nil || !slices.Contains(names, n.Name) {
			continue
		}
		f := *n.Facts
		f.Units = maps.Clone(f.Units)
		change(&f)
		n.Facts = &f
	}
	return changed
}

// planRebuild plans a new configuration for a cluster without quorum. corosync is stopped
// on the nodes where it runs, and started on all nodes that were reached.
func (r *rollout) planRebuild(what string, conf *corosyncconf.File) error {
	found := r.view
	r.view, r.members = withAllRunning(found, conf.Config())
	if err := r.planFullRestart(what, conf); err != nil {
		return err
	}
	r.lastStep("stop").Undo = r.lastStep("stop").Undo[:1]
	r.lastStep("stop").Undo[0].Want = nil   // after a rollback the nodes are apart again, as they were
	r.lastStep("start").Do.Want.Soft = true // other links may be down
	names := node.MemberNames(r.members)
	companions, last := companion.AfterStart(found, names, names, true)
	r.plan.Steps = slices.Concat(r.plan.Steps, companions, last)
	return nil
}

// withAllRunning returns the View as if corosync ran on every node that was reached, and
// lists these nodes. If they alone have quorum when they start with conf, the View leaves
// out the nodes that were not reached.
func withAllRunning(v *view.View, conf corosyncconf.Config) (*view.View, []node.Member) {
	var members []node.Member
	var stopped []string
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
		if !view.IsActive(&n) {
			stopped = append(stopped, n.Name)
		}
	}
	running := withFacts(v, stopped, func(f *node.Facts) { f.Runtime = &node.Runtime{} })
	if !conf.Quorum.WaitForAll && view.VotesAfter(conf, members).Tally().Quorate {
		running.Nodes = slices.DeleteFunc(running.Nodes, func(n view.Node) bool { return n.Facts == nil })
	}
	return running, members
}
