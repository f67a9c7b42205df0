package cluster

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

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
type linkPlanner func(s LinkChange, v *View) (*Plan, error)

// planReunion calls plan for a change of addresses. Nodes that are cut off because of their
// old addresses get extra steps, which bring them back.
func planReunion(s LinkChange, v *View, plan linkPlanner) (*Plan, error) {
	separatedNodes := v.separatedBy(s)
	if len(separatedNodes) == 0 {
		return plan(s, v)
	}
	p, err := plan(s, v.withStopped(separatedNodes))
	if err != nil {
		return nil, err
	}
	var ps Problems
	for _, name := range separatedNodes {
		v.checkFencingAtStop(&ps, v.node(name))
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = append(p.Notes, ps...)
	p.RelyOn(v.ReachedFacts()...)

	stop := unitStep("stop-apart", OpStop, "corosync", separatedNodes)
	stop.What += fmt.Sprintf(", %s apart from the others", singularOrPlural(len(separatedNodes), "which is", "which are"))
	v.checkBeforeStop(&stop)
	start := unitStep("start-apart", OpStart, "corosync", separatedNodes)
	start.Undo = []Act{node.ActOn(separatedNodes, append(v.onCompanions(node.StopUnit), node.StopUnit("corosync"))...)} // undoing the step stop-apart starts corosync again
	conf := v.effectiveConfig()
	start.Do.Want = &Want{Members: v.runningMembers(nil), Quorate: true, Deadline: formTime(len(conf.Nodes))}
	before, after := v.aroundStop(serviceStop{nodes: separatedNodes, id: "apart", quorate: true})
	first := 1 + lastStanding(p.Steps) // a rollback ends at a step that stands, and would leave these nodes stopped
	p.Steps = slices.Concat(p.Steps[:first], before, []Step{stop}, p.Steps[first:], []Step{start}, after)
	return p, nil
}

// lastStanding is the index of the last step that is never rolled back; -1 if there is
// none.
func lastStanding(steps []Step) int {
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
func (v *View) separatedBy(s LinkChange) []string {
	stays := v.quorateBefore(s)
	if len(stays) != 1 {
		return nil
	}
	var separatedNodes []string
	for _, p := range partitions(v) {
		if slices.Equal(p.ids, stays[0].ids) {
			continue
		}
		if !v.isMoveOfAll(s, p) {
			return nil
		}
		for _, n := range p.seen {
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
func (v *View) quorateBefore(s LinkChange) []*partition {
	all := slices.DeleteFunc(partitions(v), func(p *partition) bool { return !p.isQuorate() })
	stay := slices.DeleteFunc(slices.Clone(all), func(p *partition) bool { return v.isMoveOfAll(s, p) })
	if len(all) > 1 && len(stay) > 0 {
		return stay
	}
	return all[:min(1, len(all))]
}

// isMoveOfAll tells whether s gives every node of a partition another address.
func (v *View) isMoveOfAll(s LinkChange, p *partition) bool {
	return !slices.ContainsFunc(p.seen, func(n *ViewNode) bool { return !v.getsOtherAddress(s, n) })
}

// getsOtherAddress tells whether s gives a node another address.
func (v *View) getsOtherAddress(s LinkChange, n *ViewNode) bool {
	if n.Conf == nil {
		return false
	}
	old := n.Conf.Addrs[s.Number]
	for name, addr := range s.Addrs {
		if i := v.findNode(name); i >= 0 && &v.Nodes[i] == n {
			return addr != old
		}
	}
	if !s.Network.IsValid() || n.Facts == nil {
		return false
	}
	return !slices.ContainsFunc(inNetwork(n.Facts, s.Network), func(a netip.Addr) bool { return a.String() == old })
}

// lostAddresses finds nodes that no longer have their address on a link. The remedy is the
// command that writes their present addresses into the link.
func (v *View) lostAddresses() Problems {
	var ps Problems
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		for _, link := range slices.Sorted(maps.Keys(n.Conf.Addrs)) {
			if !n.hasLost(link) {
				continue
			}
			remedy := v.followCommand(link)
			if _, known := v.newAddress(&n, link); !known {
				remedy = problem.ToolCommand("link", "set", strconv.Itoa(link), "--address", n.Name+"=ADDR") + "; it has " + usableAddresses(n.Facts)
			}
			ps.Add(CodeAddress, n.Name, remedy, "link %d: it does not have the address %s any more", link, n.Conf.Addrs[link])
		}
	}
	return ps
}

// hasLost reports whether a node no longer has its address on a link.
func (n *ViewNode) hasLost(link int) bool {
	if n.Conf == nil || n.Facts == nil {
		return false
	}
	_, known := n.addressOnLink(link)
	return known && !slices.ContainsFunc(n.Facts.Addrs, func(p netip.Prefix) bool { return n.Facts.IsRingAddress(n.Conf.Addrs[link], p.Addr()) })
}

// newAddress returns the address that a node has in the network of a link, if there is only
// one. Its addresses on other links do not count.
func (v *View) newAddress(n *ViewNode, link int) (netip.Addr, bool) {
	network, known := v.networksOfLinks()[link]
	if !known {
		return netip.Addr{}, false
	}
	found := slices.DeleteFunc(inNetwork(n.Facts, network), func(a netip.Addr) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(n.Conf.Addrs)), func(ring string) bool { return n.Facts.IsRingAddress(ring, a) })
	})
	if len(found) != 1 {
		return netip.Addr{}, false
	}
	return found[0], true
}

// followCommand is the command that writes the new addresses of all nodes that have lost
// theirs into a link. Two nodes that have swapped their addresses cannot change one by one.
func (v *View) followCommand(link int) string {
	args := []string{"link", "set", strconv.Itoa(link)}
	for _, n := range v.Nodes {
		if !n.hasLost(link) {
			continue
		}
		if a, known := v.newAddress(&n, link); known {
			args = append(args, "--address", n.Name+"="+a.String())
		}
	}
	return problem.ToolCommand(args...)
}

// spareNetwork returns a network that no link uses, and in which each node that was reached
// has one address, of the same family as old. It looks at the last interface first, because
// people usually log in by the first one.
func (v *View) spareNetwork(old netip.Addr) (netip.Prefix, bool) {
	facts := v.ReachedFacts()
	used := slices.Collect(maps.Values(v.networksOfLinks()))
	for _, p := range slices.Backward(factsAddrs(facts[0])) {
		network := p.Masked()
		isShared := !slices.ContainsFunc(facts, func(f *Facts) bool { return len(inNetwork(f, network)) != 1 })
		if isShared && p.Addr().Is4() == old.Is4() && !p.IsSingleIP() && !slices.Contains(used, network) {
			return network, true
		}
	}
	return netip.Prefix{}, false
}

// withStopped returns the View as it will be once corosync is stopped on the named nodes.
func (v *View) withStopped(names []string) *View {
	return v.withFacts(names, func(f *Facts) {
		f.Runtime = nil
		f.Units["corosync"] = Unit{Loaded: true, Enabled: f.Units["corosync"].Enabled, Active: "inactive"}
	})
}

// withFacts returns a copy of the View in which change was applied to the Facts of the
// named nodes.
func (v *View) withFacts(names []string, change func(*Facts)) *View {
	changed := &View{Conf: v.Conf, Nodes: slices.Clone(v.Nodes)}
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
	r.view, r.members = found.withAllRunning(conf.Config())
	if err := r.planFullRestart(what, conf); err != nil {
		return err
	}
	r.lastStep("stop").Undo = r.lastStep("stop").Undo[:1]
	r.lastStep("stop").Undo[0].Want = nil   // after a rollback the nodes are apart again, as they were
	r.lastStep("start").Do.Want.Soft = true // other links may be down
	names := node.MemberNames(r.members)
	companions, last := found.afterStart(names, names, true)
	r.plan.Steps = slices.Concat(r.plan.Steps, companions, last)
	return nil
}

// withAllRunning returns the View as if corosync ran on every node that was reached, and
// lists these nodes. If they alone have quorum when they start with conf, the View leaves
// out the nodes that were not reached.
func (v *View) withAllRunning(conf corosyncconf.Config) (*View, []Member) {
	var members []Member
	var stopped []string
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		members = append(members, Member{Name: n.Name, ID: n.Conf.ID})
		if !n.isActive() {
			stopped = append(stopped, n.Name)
		}
	}
	running := v.withFacts(stopped, func(f *Facts) { f.Runtime = &Runtime{} })
	if !conf.Quorum.WaitForAll && votesAfter(conf, members).Tally().Quorate {
		running.Nodes = slices.DeleteFunc(running.Nodes, func(n ViewNode) bool { return n.Facts == nil })
	}
	return running, members
}
