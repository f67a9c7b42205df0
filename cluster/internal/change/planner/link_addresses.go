package planner

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// pickAddresses picks the new address of each node, by node id.
func (l *linkPlan) pickAddresses(ps *problem.Problems, s LinkChange) map[node.ID]string {
	given := map[string]string{}
	for name, addr := range s.Addrs {
		i := l.v.FindNode(name)
		if i < 0 {
			l.v.RefuseUnknownNode(ps, name)
			continue
		}
		if _, isRepeated := given[l.v.Nodes[i].Name]; isRepeated {
			ps.Add(problem.CodeDuplicate, l.v.Nodes[i].Name, "give one --address for each node", "given twice")
		}
		given[l.v.Nodes[i].Name] = addr
		if _, err := netip.ParseAddr(addr); err != nil {
			ps.Add(problem.CodeAddress, l.v.Nodes[i].Name, "give the address that it stands for", "link %d: %s is no IP address", l.Number, addr)
			given[l.v.Nodes[i].Name] = ""
		}
	}
	addrs := map[node.ID]string{}
	nodes := slices.Clone(l.conf.Nodes)
	for i, n := range nodes {
		v := l.v.Nodes[l.v.FindNode(n.Label())]
		addr, ok := given[v.Name]
		switch {
		case ok && addr == "": // the address was refused above
		case v.Facts == nil && !ok && !s.picksAddresses() && l.presentAddresses()[n.ID] != "":
			addrs[n.ID] = l.presentAddresses()[n.ID]
		case v.Facts == nil && !ok:
			p := view.NodeProblem(v.Name, v.Err)
			p.Message = "it cannot be asked for its address: " + p.Message
			p.SetRemedy(strings.TrimPrefix(p.Advice()+"; or give "+addressFlag(v.Name), "; or "))
			*ps = append(*ps, p)
		case v.Facts == nil:
			addrs[n.ID] = addr
		case ok:
			if a, fits := l.checkGiven(ps, v, addr); fits {
				addrs[n.ID] = a
			}
		case s.picksAddresses():
			if a, found := l.inNetwork(ps, v); found {
				addrs[n.ID] = a
			}
		case l.presentAddresses()[n.ID] != "":
			addrs[n.ID] = l.presentAddresses()[n.ID]
		default:
			ps.Add(problem.CodeUnevenLinks, v.Name, "give "+addressFlag(v.Name)+", or a network for all", "it has no address for link %d", s.Number)
		}
		nodes[i].Addrs = maps.Clone(n.Addrs)
		delete(nodes[i].Addrs, s.Number)
		if a := addrs[n.ID]; a != "" {
			nodes[i].Addrs[s.Number] = a
		}
	}
	if ps.Err() == nil {
		machine.CheckEvenLinks(ps, nodes)
		l.warnOfOtherNetworks(ps, addrs)
	}
	return addrs
}

// warnOfOtherNetworks warns of a given address that is in no network of the other nodes.
// Such a link needs a route between the networks, which clusterctl cannot see.
func (l *linkPlan) warnOfOtherNetworks(ps *problem.Problems, addrs map[node.ID]string) {
	for _, name := range slices.Sorted(maps.Keys(l.Addrs)) {
		n := l.v.Nodes[l.v.FindNode(name)]
		if n.Facts == nil {
			continue
		}
		i := slices.IndexFunc(n.Facts.Addrs, func(p netip.Prefix) bool { return p.Addr().String() == addrs[n.Conf.ID] })
		if i < 0 {
			continue
		}
		network := n.Facts.Addrs[i].Masked()
		shared, all := false, true // whether another node's address is in the network, and whether every other node has one address there
		for _, other := range l.v.Nodes {
			if other.Conf == nil || other.Name == n.Name {
				continue
			}
			a, err := netip.ParseAddr(addrs[other.Conf.ID])
			shared = shared || err != nil || network.Contains(a)
			all = all && other.Facts != nil && len(machine.InNetwork(other.Facts, network)) == 1
		}
		remedy := "check that there is a route between them"
		if all {
			remedy += ", or move all nodes there: " + problem.ToolCommand("link", "set", strconv.Itoa(l.Number), "--network", network.String())
		}
		if !shared && len(addrs) > 1 {
			ps.Warn(problem.CodeAddress, n.Name, remedy, "link %d: no other node's address is in its network %s", l.Number, network)
		}
	}
}

// checkGiven returns the address that was given for a node, if the node has it.
func (l *linkPlan) checkGiven(ps *problem.Problems, n view.Node, text string) (string, bool) {
	spec := machine.NodeSpec{Name: n.Name, Links: map[int]string{l.Number: text}}
	a, found := machine.PickAddresses(spec, ps, nil, n.Facts, l.v.ReachedFacts())[l.Number]
	return a, found
}

// inNetwork picks a node's address in the requested network or on the interface. That is the link's present
// address if it is among them, or else the node's only address there.
func (l *linkPlan) inNetwork(ps *problem.Problems, n view.Node) (string, bool) {
	present := l.presentAddresses()[n.Conf.ID]
	if slices.ContainsFunc(machine.OnLink(n.Facts, l.linkSpec()), func(a netip.Addr) bool { return a.String() == present }) {
		return present, true
	}
	spec := machine.NodeSpec{Name: n.Name, AddressOption: addressFlag(n.Name)}
	a, found := machine.PickAddresses(spec, ps, []machine.LinkSpec{l.linkSpec()}, n.Facts, nil)[l.Number]
	return a, found
}

// addressFlag is the flag that gives link add and link set a node's address.
func addressFlag(node string) string { return "--address " + ssh.Quote(node+"=ADDR") }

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

// networksOfLinks returns the network of each link. It is read from the
// addresses that the listed nodes have on their interfaces.
func networksOfLinks(v *view.View) map[int]netip.Prefix {
	found := map[int]netip.Prefix{}
	for _, n := range v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		for link, addr := range n.Conf.Addrs {
			for _, p := range n.Facts.Addrs {
				if n.Facts.IsRingAddress(addr, p.Addr()) && !p.IsSingleIP() && !p.Addr().IsLoopback() {
					found[link] = p.Masked()
				}
			}
		}
	}
	return found
}
