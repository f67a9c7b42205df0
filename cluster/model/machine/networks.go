package machine

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/format/nic"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// LinkNetwork is where the members of a cluster are on one link.
type LinkNetwork struct {
	rings     []netip.Addr   // the members' addresses on the link
	subnets   []netip.Prefix // the subnets that those are in, as far as the members were reached
	elsewhere []netip.Addr   // the members' addresses in other networks
}

// MemberNetworks returns where the members are on each link.
func MemberNetworks(v *view.View) map[int]LinkNetwork {
	conf, members := v.Conf.Config(), v.ReachedFacts()
	networks := map[int]LinkNetwork{}
	var allRings []netip.Addr
	for _, link := range conf.Links() {
		var w LinkNetwork
		for _, n := range conf.Nodes {
			w.rings = append(w.rings, view.RingAddresses(n, link, members)...)
		}
		for _, f := range members {
			for _, p := range f.Addrs {
				if slices.Contains(w.rings, p.Addr()) && !slices.Contains(w.subnets, p.Masked()) {
					w.subnets = append(w.subnets, p.Masked())
				}
			}
		}
		networks[link], allRings = w, append(allRings, w.rings...)
	}
	for link, w := range networks {
		for _, f := range members {
			for _, p := range f.Addrs {
				if a := p.Addr(); !slices.Contains(w.rings, a) && (!w.hasInSubnet(a) || slices.Contains(allRings, a)) {
					w.elsewhere = append(w.elsewhere, a)
				}
			}
		}
		networks[link] = w
	}
	return networks
}

func (w LinkNetwork) hasInSubnet(a netip.Addr) bool {
	return slices.ContainsFunc(w.subnets, func(p netip.Prefix) bool { return p.Contains(a) })
}

// MayHave reports whether an address can be that of another member on the link.
func (w LinkNetwork) MayHave(a netip.Addr) bool {
	return w.hasInSubnet(a) || w.isRouted() && !w.isNearerElsewhere(a)
}

// isRouted reports whether a new member need not be in a subnet of the others: they are in
// several, or in one that has no room, as with the /32 addresses of a routed mesh.
func (w LinkNetwork) isRouted() bool {
	return len(w.subnets) != 1 || w.subnets[0].Bits() >= w.subnets[0].Addr().BitLen()-2
}

// candidates returns those of a machine's addresses that may be its address on the link. named
// are the addresses that its name resolves to. They only choose among several that fit.
func (w LinkNetwork) candidates(own, named []netip.Addr) []netip.Addr {
	isNamed := func(a netip.Addr) bool { return slices.Contains(named, a) }
	found := lists.Filter(own, w.hasInSubnet)
	if len(found) == 0 && w.isRouted() {
		found = lists.Filter(own, func(a netip.Addr) bool { return !w.isNearerElsewhere(a) && w.isInRange(a, isNamed(a)) })
	}
	for _, isBetter := range []func(netip.Addr) bool{func(a netip.Addr) bool { return !w.isNearerElsewhere(a) }, isNamed} {
		if better := lists.Filter(found, isBetter); len(better) > 0 {
			found = better
		}
	}
	return found
}

// prefixLengths returns the usual prefix lengths of a subnet and of a site, in the family of a.
func prefixLengths(a netip.Addr) (subnet, site int) {
	if a.Is4() {
		return 24, 8
	}
	return 64, 32
}

// isInRange reports whether a is in the range from which the members of a routed link have their
// addresses. If those are far apart, as public addresses are, the machine's name decides.
func (w LinkNetwork) isInRange(a netip.Addr, isNamed bool) bool {
	shared := mostSharedBits(a, w.rings)
	if shared < 0 {
		return false
	}
	subnet, site := prefixLengths(a)
	areClose := !slices.ContainsFunc(w.rings, func(ring netip.Addr) bool { return sharedBits(ring, w.rings[0]) < subnet })
	if areClose {
		return shared >= subnet
	}
	return shared >= site || isNamed
}

// isNearerElsewhere reports whether a is more like the members' addresses in another network than
// like those on the link.
func (w LinkNetwork) isNearerElsewhere(a netip.Addr) bool {
	_, site := prefixLengths(a)
	shared := mostSharedBits(a, w.elsewhere)
	return shared >= site && shared > mostSharedBits(a, w.rings)
}

// mostSharedBits returns the highest sharedBits of a and one of others; -1 if there is none.
func mostSharedBits(a netip.Addr, others []netip.Addr) int {
	most := -1
	for _, other := range others {
		most = max(most, sharedBits(a, other))
	}
	return most
}

// sharedBits returns the length of the longest prefix that has both addresses; -1 if their
// families differ.
func sharedBits(a, b netip.Addr) int {
	bits := a.BitLen()
	for bits >= 0 && !netip.PrefixFrom(a, bits).Contains(b) {
		bits--
	}
	return bits
}

// describe names the network in a message.
func (w LinkNetwork) describe() string {
	if !w.isRouted() {
		return w.subnets[0].String()
	}
	if len(w.rings) == 0 {
		return "the members' addresses could not be resolved"
	}
	return "the members use " + JoinAddrs(w.rings[:min(len(w.rings), 3)])
}

// AddressesBeside picks the node's address in the members' network on each of links. f has the
// facts of the node, and all those of every machine.
func AddressesBeside(n NodeSpec, ps *problem.Problems, links []int, networks map[int]LinkNetwork, f *node.Facts, all []*node.Facts) map[int]string {
	var own, named []netip.Addr
	for _, p := range f.Addrs {
		isShared := slices.ContainsFunc(all, func(other *node.Facts) bool {
			return !view.IsSameMachine(other, f) && node.HasAddress(other, p.Addr())
		})
		if !p.Addr().IsLoopback() && !isShared && !slices.Contains(own, p.Addr()) {
			own = append(own, p.Addr())
		}
	}
	for _, other := range all {
		named = append(named, other.Resolved[TypedHost(n)]...)
	}
	if a, isIP := TypedIP(n); isIP {
		named = append(named, a)
	}
	addrs := map[int]string{}
	for _, link := range links {
		w := networks[link]
		remedy := func(sentence string) howto.Remedy {
			advice := howto.Join(n.addressRemedy(sentence, link, false), howto.Say(listAddresses(f)))
			if len(networks) > 1 {
				return howto.Join(advice, howto.If("If you specify an address for one link, you must specify one for every link"))
			}
			return advice
		}
		switch found := w.candidates(own, named); len(found) {
		case 1:
			addrs[link] = found[0].String()
			own = lists.Filter(own, func(a netip.Addr) bool { return a != found[0] })
		case 0:
			ps.Add(problem.CodeAddress, n.Name, remedy("Configure an address in that network, or specify another address"),
				"the node has no address in the cluster network for link %d (%s)", link, w.describe())
		default:
			ps.Add(problem.CodeAddress, n.Name, remedy("Select one of the addresses"),
				"the node has multiple addresses in the cluster network for link %d: %s", link, JoinAddrs(found))
		}
	}
	return addrs
}

// CheckMTUs warns of new nodes whose MTU on a link differs from that of the others. facts are
// those of the nodes and of the members, who have the entries in listed.
func CheckMTUs(ps *problem.Problems, nodes, listed []corosyncconf.Node, facts []*node.Facts) {
	for link := range view.MaxLink + 1 {
		if !slices.ContainsFunc(nodes, func(n corosyncconf.Node) bool { return n.Addrs[link] != "" }) {
			continue
		}
		mtuOf := func(n corosyncconf.Node) int {
			i := slices.IndexFunc(facts, func(f *node.Facts) bool { return f.Node == n.Label() })
			if i < 0 {
				return 0
			}
			for _, a := range view.RingAddresses(n, link, facts) {
				if mtu := facts[i].MTUs[a]; mtu > 0 {
					return mtu
				}
			}
			return 0
		}
		models := listed
		if len(listed) == 0 {
			models = nodes
		}
		usual, names := 0, map[int][]string{}
		for _, n := range models {
			if mtu := mtuOf(n); mtu > 0 {
				names[mtu] = append(names[mtu], n.Label())
				if more := len(names[mtu]) - len(names[usual]); more > 0 || more == 0 && mtu > usual {
					usual = mtu
				}
			}
		}
		for _, n := range nodes {
			if mtu := mtuOf(n); mtu > 0 && usual > 0 && mtu != usual {
				remedy := howto.Join(howto.Step("Set the same MTU on all interfaces and switches that the link uses"),
					howto.Step("To measure the path MTU, run", howto.Tool("check")))
				ps.AddNote(problem.Harmless("no MTU is changed, and a plan is rolled back unless the nodes form one membership"),
					problem.CodeMTU, n.Label(), remedy,
					"link %d: MTU mismatch (%d on this node, %d on %s); large packets may be dropped",
					link, mtu, usual, problem.NamesOrCount(names[usual]))
			}
		}
	}
}

// OnLink returns the machine's addresses in the network of a link, or on its interface.
func OnLink(f *node.Facts, l LinkSpec) []netip.Addr {
	if l.Interface != "" {
		return f.Devices[l.Interface]
	}
	return InNetwork(f, l.Network)
}

// refuseInterface explains why the interface of a link does not identify one address of the node.
func (n NodeSpec) refuseInterface(ps *problem.Problems, f *node.Facts, l LinkSpec) {
	remedy := n.addressRemedy("Specify a network instead of an interface, or set the address", l.Number, true)
	if found := f.Devices[l.Interface]; len(found) > 1 {
		ps.Add(problem.CodeAddress, n.Name, remedy,
			"link %d is ambiguous: interface %s has multiple addresses: %s", l.Number, l.Interface, JoinAddrs(found))
		return
	}

	var usable []string
	for _, name := range slices.Sorted(maps.Keys(f.Devices)) {
		usable = append(usable, fmt.Sprintf("%s (%s)", name, JoinAddrs(f.Devices[name])))
	}
	if len(usable) > 0 {
		remedy = howto.Join(howto.Step("Choose an available interface: "+problem.OrList(usable)), remedy)
	}
	ps.Add(problem.CodeAddress, n.Name, remedy,
		"link %d: interface %s is missing, down or has no usable address", l.Number, l.Interface)
}

// WarnOfSharedNICs warns of links that share a NIC on the node n, whose facts are f.
func WarnOfSharedNICs(ps *problem.Problems, n corosyncconf.Node, f *node.Facts) {
	byLink := map[int][]string{}
	for link := range n.Addrs {
		for _, a := range view.RingAddresses(n, link, []*node.Facts{f}) {
			if nics := f.NICs[a]; nics != nil {
				byLink[link] = nics
			}
		}
	}
	CompareLinkNICs(ps, f.Node, byLink)
}

// CompareLinkNICs warns of each pair of a node's links that has a NIC in common. byLink has the NICs of each link.
func CompareLinkNICs(ps *problem.Problems, name string, byLink map[int][]string) {
	links := slices.Sorted(maps.Keys(byLink))
	for i, first := range links {
		for _, second := range links[i+1:] {
			if shared := nic.Common(byLink[first], byLink[second]); len(shared) > 0 {
				ps.AddNote(problem.Harmless("two links on one NIC are no less reliable than a single link"),
					problem.CodeShared, name, howto.Step("Move one of the links to a different interface"),
					"links %d and %d share %s, so a single NIC failure can take down both", first, second, problem.AndList(shared))
			}
		}
	}
}
