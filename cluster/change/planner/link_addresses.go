package planner

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// pickAddresses picks the new address of each node, by node id.
func (l *linkPlan) pickAddresses(ps *problem.Problems, s LinkChange) map[node.ID]string {
	given := l.checkGivenAddresses(ps, s)

	addrs := map[node.ID]string{}
	nodes := slices.Clone(l.conf.Nodes)
	for i, n := range nodes {
		addr, found := l.pickAddress(ps, s, n, given)
		if found {
			addrs[n.ID] = addr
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

// checkGivenAddresses returns the addresses of the request by node name. A refused address is "".
func (l *linkPlan) checkGivenAddresses(ps *problem.Problems, s LinkChange) map[string]string {
	given := map[string]string{}
	for typedName, addr := range s.Addrs {
		i := l.v.FindNode(typedName)
		if i < 0 {
			advice.RefuseUnknownNode(ps, l.v, typedName)
			continue
		}

		name := l.v.Nodes[i].Name
		if _, isRepeated := given[name]; isRepeated {
			ps.Add(problem.CodeDuplicate, name, howto.Step("Specify only one --address per node"),
				"more than one address specified for this node")
		}

		given[name] = addr
		if _, err := netip.ParseAddr(addr); err != nil {
			ps.Add(problem.CodeAddress, name, howto.Step("Specify an IP address, not a host name"),
				"link %d: invalid IP address %q", l.Number, addr)
			given[name] = ""
		}
	}
	return given
}

// pickAddress picks the new address of one node. If there is none, it reports why.
func (l *linkPlan) pickAddress(
	ps *problem.Problems, s LinkChange, entry corosyncconf.Node, given map[string]string,
) (addr string, found bool) {
	n := l.v.Nodes[l.v.FindNode(entry.Label())]
	addr, isGiven := given[n.Name]
	present := l.presentAddresses()[entry.ID]

	switch {
	case isGiven && addr == "": // checkGivenAddresses has refused it
		return "", false
	case isGiven && n.Facts == nil:
		return addr, true
	case isGiven:
		return l.checkGiven(ps, n, addr)
	case !s.picksAddresses() && present != "":
		return present, true
	case n.Facts == nil:
		p := problem.OfNode(n.Name, n.Err)
		p.Message = "cannot determine the node's address: " + p.Message
		p.SetRemedy(howto.Join(p.Remedy,
			howto.If(fmt.Sprintf("To set the address manually, add %s to the command", machine.AddressFlag(n.Name)))))
		*ps = append(*ps, p)
		return "", false
	case s.picksAddresses():
		return l.inNetwork(ps, n)
	default:
		ps.Add(problem.CodeUnevenLinks, n.Name, howto.Say(fmt.Sprintf("Add %s to the command, or specify a network for all nodes.", machine.AddressFlag(n.Name))),
			"no address specified for link %d", s.Number)
		return "", false
	}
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
		isShared := false  // another node's address on the link is in the network
		allCanMove := true // every other node has exactly one address there
		for _, other := range l.v.Nodes {
			if other.Conf == nil || other.Name == n.Name {
				continue
			}
			a, err := netip.ParseAddr(addrs[other.Conf.ID])
			isShared = isShared || err != nil || network.Contains(a)
			allCanMove = allCanMove && other.Facts != nil && len(machine.InNetwork(other.Facts, network)) == 1
		}
		remedy := howto.Step("Make sure that there is a route between the networks")
		if allCanMove {
			remedy = howto.Join(remedy, howto.Or("Alternatively, move all nodes to this network",
				howto.Tool("link", "set", strconv.Itoa(l.Number), "--network", network.String())))
		}
		if !isShared && len(addrs) > 1 {
			ps.AddNote(problem.Harmless("the plan tests the link before corosync relies on it"),
				problem.CodeAddress, n.Name, remedy,
				"link %d: no other node uses an address in this node's network (%s)", l.Number, network)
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
	spec := machine.NodeSpec{Name: n.Name, AddressSource: machine.ByAddressFlag}
	a, found := machine.PickAddresses(spec, ps, []machine.LinkSpec{l.linkSpec()}, n.Facts, nil)[l.Number]
	if len(machine.OnLink(n.Facts, l.linkSpec())) == 0 {
		refusal := &(*ps)[len(*ps)-1]
		refusal.SetRemedy(howto.Join(refusal.Remedy, l.howToAddAddresses()))
	}
	return a, found
}

func (l *linkPlan) howToAddAddresses() howto.Remedy {
	network := "CIDR"
	if l.Network.IsValid() {
		network = l.Network.String()
	}
	return howto.If("To give an unused NIC an address on each node, run", howto.Tool("net", "add", cmp.Or(l.Interface, "INTERFACE"), network))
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
			remedy := howto.Step("Update the link to use the new addresses", FollowCommand(v, link))
			if _, known := NewAddress(v, &n, link); !known {
				remedy = howto.Step(fmt.Sprintf("Update the link to use a current address (the node has %s)", machine.UsableAddresses(n.Facts)),
					howto.Tool("link", "set", strconv.Itoa(link), "--address", n.Name+"=ADDR"))
			}
			ps.Add(problem.CodeAddress, n.Name, remedy,
				"link %d: address %s is no longer assigned to this node", link, n.Conf.Addrs[link])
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
	isRing := func(p netip.Prefix) bool { return n.Facts.IsRingAddress(n.Conf.Addrs[link], p.Addr()) }
	return known && !slices.ContainsFunc(n.Facts.Addrs, isRing)
}

// NewAddress returns the address that a node has in the network of a link, if there is only
// one. Its addresses on other links do not count.
func NewAddress(v *view.View, n *view.Node, link int) (netip.Addr, bool) {
	network, known := networksOfLinks(v)[link]
	if !known {
		return netip.Addr{}, false
	}
	found := slices.DeleteFunc(machine.InNetwork(n.Facts, network), func(a netip.Addr) bool {
		rings := slices.Collect(maps.Values(n.Conf.Addrs))
		return slices.ContainsFunc(rings, func(ring string) bool { return n.Facts.IsRingAddress(ring, a) })
	})
	if len(found) != 1 {
		return netip.Addr{}, false
	}
	return found[0], true
}

// FollowCommand is the command that writes the new addresses of all nodes that have lost
// theirs into a link. Two nodes that have swapped their addresses cannot change one by one.
func FollowCommand(v *view.View, link int) howto.Command {
	args := []string{"link", "set", strconv.Itoa(link)}
	for _, n := range v.Nodes {
		if !HasLost(&n, link) {
			continue
		}
		if a, known := NewAddress(v, &n, link); known {
			args = append(args, "--address", n.Name+"="+a.String())
		}
	}
	return howto.Tool(args...)
}

// MoveCommand is the command that moves a link to a SpareNetwork. It has to name the new address of a node that does not answer
// at its old one, and assumes that the node has kept its host number.
func MoveCommand(v *view.View, link int, network netip.Prefix) howto.Command {
	args := []string{"link", "set", strconv.Itoa(link), "--network", network.String()}
	for _, n := range v.NodesIn(view.Unreachable) {
		address := "ADDR"
		if old, err := netip.ParseAddr(n.Conf.Addrs[link]); err == nil && old.Is4() == network.Addr().Is4() {
			address = withHostNumber(network, old).String()
		}
		args = append(args, "--address", n.Name+"="+address)
	}
	return howto.Tool(args...)
}

// withHostNumber returns the address in a network whose host bits are those of old.
func withHostNumber(network netip.Prefix, old netip.Addr) netip.Addr {
	address, oldNetwork := network.Addr().AsSlice(), netip.PrefixFrom(old, network.Bits()).Masked().Addr().AsSlice()
	for i, b := range old.AsSlice() {
		address[i] |= b ^ oldNetwork[i]
	}
	moved, _ := netip.AddrFromSlice(address)
	return moved
}

// SpareNetwork returns a network that no link uses, and in which each node that was reached
// has one address, of the same family as old. It tries the last interface first, because
// people usually log in by the first one.
func SpareNetwork(v *view.View, old netip.Addr) (netip.Prefix, bool) {
	facts := v.ReachedFacts()
	used := slices.Collect(maps.Values(networksOfLinks(v)))
	for _, p := range slices.Backward(factsAddrs(facts[0])) {
		network := p.Masked()
		isShared := !slices.ContainsFunc(facts, func(f *node.Facts) bool {
			own := machine.InNetwork(f, network)
			return len(own) != 1 || f != facts[0] && own[0] == p.Addr() // a local bridge, such as docker0, has the same on all
		})
		if isShared && p.Addr().Is4() == old.Is4() && !p.IsSingleIP() && !slices.Contains(used, network) {
			return network, true
		}
	}
	return netip.Prefix{}, false
}

// SecondNetwork returns the SpareNetwork for a cluster with one link. It is not valid if there is none.
func SecondNetwork(v *view.View) (spare netip.Prefix) {
	if used := slices.Collect(maps.Values(networksOfLinks(v))); len(used) == 1 {
		spare, _ = SpareNetwork(v, used[0].Addr())
	}
	return spare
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

// planUsedAddresses plans a reload that replaces moved names by the addresses in use. The
// step is never rolled back, because corosync would refuse to return to the names.
func (r *rollout) planUsedAddresses(conf *corosyncconf.File, moved []view.MovedName) error {
	var names []string
	for _, m := range moved {
		names = append(names, fmt.Sprintf("%s -> %s", m.Name, m.Used))
	}
	slices.Sort(names)
	const committed = "corosync.conf contains the addresses that corosync is using"
	r.commitPoint = committed
	if err := r.planReplacement("replace host names with the addresses in use ("+strings.Join(names, ", ")+")", conf); err != nil {
		return err
	}
	r.addCommitPoint(committed)
	r.commitPoint = ""
	return nil
}

// withUsedAddresses returns the View with another configuration: each moved name is
// replaced by the address that corosync uses.
func withUsedAddresses(v *view.View, moved []view.MovedName) (*view.View, error) {
	conf := v.Conf.Clone()
	for _, m := range moved {
		if n := v.ByID(m.Node); n.Conf.Name == "" && m.Link == 0 { // Pacemaker has taken the node's name from here
			if err := setPath(conf, v.ServiceName(n), "nodelist.node[%d].name", m.Node); err != nil {
				return nil, err
			}
		}
		if err := setPath(conf, m.Used.String(), "nodelist.node[%d].ring%d_addr", m.Node, m.Link); err != nil {
			return nil, err
		}
	}
	return &view.View{Conf: conf, Nodes: v.Nodes}, nil
}

// RenumberLinks plans that corosync uses new addresses, on all links that have one of the old ones. moves has the new
// address for each old one, and the nodes of v must have both. The caller has run CheckReadyForChange.
//
// knet's links move one after the other, as in SetLink. With other transports, all nodes stop and start once.
func RenumberLinks(v *view.View, moves map[netip.Addr]netip.Addr) (*node.Plan, error) {
	return planTwice(func(rollouts int) (*rollout, error) {
		l := newLinkPlan(v, &problem.Problems{}, LinkChange{}, rollouts)
		wanted := v.Conf.Clone()
		needsRestart := false
		for _, link := range l.conf.Links() {
			l.Number = link
			addrs := l.movedAddresses(moves)
			if maps.Equal(addrs, l.presentAddresses()) {
				continue
			}
			if !l.hot {
				if err := l.writeLink(wanted, addrs); err != nil {
					return nil, err
				}
				l.r.planReachTest(l.Number, wanted.Config())
				needsRestart = true
				continue
			}
			var ps problem.Problems
			l.checkTemporaryNumber(&ps)
			if ps.Err() != nil {
				return nil, ps
			}
			if err := l.planMove(addrs, true); err != nil {
				return nil, err
			}
			l.base = l.r.conf
		}
		if !needsRestart {
			return l.r, nil
		}

		warnOfFullRestart(&l.r.plan.Notes, v)
		return l.r, l.planFullRestart("switch to the new addresses", wanted, nil)
	})
}

// movedAddresses returns the addresses of the link after the moves, by node id. A name that resolves to an
// old address is replaced too, because corosync refuses to reload once it resolves to another.
func (l *linkPlan) movedAddresses(moves map[netip.Addr]netip.Addr) map[node.ID]string {
	addrs := l.presentAddresses()
	for _, n := range l.v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		if old, _ := view.AddressOnLink(&n, l.Number); moves[old].IsValid() {
			addrs[n.Conf.ID] = moves[old].String()
		}
	}
	return addrs
}

// warnOfFullRestart says that new addresses need a stop of all nodes, which the admin has not asked for.
func warnOfFullRestart(ps *problem.Problems, v *view.View) {
	remedy := howto.Step("Run this command during a maintenance window")
	const why = "only knet supports changing links at runtime"
	if slices.ContainsFunc(v.ReachedFacts(), pacemaker.Runs) {
		ps.AddHarm(problem.Outage, problem.CodeNeedsRestart, nil, "", remedy, "corosync and all resources will be stopped on all nodes: %s", why)
		return
	}
	ps.AddNote(problem.Harmless("no resource or guest stops with corosync, and a stop of all nodes always asks"),
		problem.CodeNeedsRestart, "", remedy, "corosync will be restarted on all nodes at once: %s", why)
}
