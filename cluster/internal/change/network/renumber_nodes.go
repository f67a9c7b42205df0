package network

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/interfaces"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
)

// addressMove is one address of a node, and the one that replaces it.
type addressMove struct {
	device              string
	old, new            netip.Prefix
	gateway, newGateway netip.Addr // of the device; equal if it stays, and the zero Addr if there is none
}

// renumberedNode is a node that gets new addresses. The file of its nodeChange has only the new ones.
type renumberedNode struct {
	*nodeChange
	moves  []addressMove
	both   []byte // the interfaces file with the new and the old addresses
	byHand error  // why clusterctl cannot edit its network; nil: it can
}

// findRenumberedNodes returns the nodes with an address that a rule matches. This machine and the seeds come first,
// because the others may be reached through them.
func findRenumberedNodes(v *view.View, ps *problem.Problems, rules []addressRule, networks []Host) []*renumberedNode {
	var local, seeds, others []*renumberedNode
	unmatched := slices.Clone(rules)
	for i := range networks {
		n := &renumberedNode{nodeChange: &nodeChange{Host: &networks[i], view: v.Node(networks[i].Node)}}
		if n.view.Conf == nil {
			continue
		}
		if n.view.Facts == nil || n.Err != nil {
			n.checkUnread(v, ps, rules)
			continue
		}
		for _, rule := range rules {
			if n.findMoves(ps, rule) {
				unmatched = slices.DeleteFunc(unmatched, func(r addressRule) bool { return r == rule })
			}
		}
		switch {
		case len(n.moves) == 0:
		case n.view.Local:
			local = append(local, n)
		case n.view.Asked:
			seeds = append(seeds, n)
		default:
			others = append(others, n)
		}
	}
	for _, rule := range unmatched {
		ps.Add(problem.CodeAddress, "", problem.ToolCommand("net", "list")+" shows the addresses; if they have changed already, use "+
			problem.ToolCommand("link", "set"), "no node that answers has a fixed address that matches %s", rule)
	}
	return slices.Concat(local, seeds, others)
}

// checkUnread refuses a node whose network is not known, unless it is offline and none of its links is concerned.
func (n *renumberedNode) checkUnread(v *view.View, ps *problem.Problems, rules []addressRule) {
	if n.view.Facts != nil {
		*ps = append(*ps, n.asProblem(n.Err))
		return
	}
	for _, ring := range slices.Sorted(maps.Values(n.view.Conf.Addrs)) {
		a, _ := view.ResolveOn(v.ReachedFacts()[0], ring)
		if isMatched(rules, a) {
			remedy := "bring it back first, or remove it: " + problem.ToolCommand("delnode", "--offline", n.Node)
			ps.Add(problem.CodeUnreachable, n.Node, remedy, "it does not answer, and would keep its address %s", a)
			return
		}
	}
	ps.Warn(problem.CodeLeftToDo, n.Node, "correct it when the node is back",
		"its /etc/hosts keeps the old addresses, and its files are not searched")
}

func isMatched(rules []addressRule, a netip.Addr) bool {
	return slices.ContainsFunc(rules, func(r addressRule) bool { return r.old.Contains(a) })
}

// findMoves notes the addresses that a rule replaces, and reports whether it matches any.
func (n *renumberedNode) findMoves(ps *problem.Problems, rule addressRule) (isFound bool) {
	for _, d := range n.Devices {
		matches := lists.Filter(d.Addresses, func(p netip.Prefix) bool { return rule.old.Contains(p.Addr()) })
		for i, old := range matches {
			isFirst := i == 0 && slices.IndexFunc(d.Addresses, func(p netip.Prefix) bool { return p.Contains(old.Addr()) }) ==
				slices.Index(d.Addresses, old)
			if !n.isOwnAddress(old.Addr(), isFirst) {
				continue
			}
			isFound = true
			next, err := rule.replace(old)
			if err != nil {
				ps.Add(problem.CodeAddress, n.Node, "give each node's address by itself: "+old.Addr().String()+"=ADDRESS/LENGTH", "%v", err)
				continue
			}
			gateway := gatewayFor(&interfaces.Interface{Gateways: d.Gateways}, old)
			n.moves = append(n.moves, addressMove{d.Name, old, next, gateway, gateway})
		}
	}
	return isFound
}

// isOwnAddress reports whether an address belongs to the node, and not to a service that moves between nodes. Where the
// interfaces file does not settle that, the first address in a network counts as the node's own.
func (n *renumberedNode) isOwnAddress(a netip.Addr, isFirst bool) bool {
	for link := range n.view.Conf.Addrs {
		if n.isLinkAddress(link, a) {
			return true
		}
	}
	if n.survey.Boot.IsStatic(a) {
		return true
	}
	configured := n.configuredAddresses()
	return configured[a] || isFirst && (n.CheckSupported() != nil || len(configured) == 0 || a == n.loginAddress())
}

// chooseGateways gives the moves their new gateways.
func chooseGateways(ps *problem.Problems, nodes []*renumberedNode, given netip.Addr) {
	isUsed := false
	for _, n := range nodes {
		for i := range n.moves {
			m := &n.moves[i]
			isNeighbour := m.old.Contains(m.gateway)
			switch {
			case m.gateway.IsValid() && m.gateway.BitLen() == given.BitLen() && (m.new.Contains(given) || !isNeighbour):
				m.newGateway, isUsed = given, true
			case isNeighbour && !m.new.Contains(m.gateway):
				ps.Add(problem.CodeNetwork, n.Node, fmt.Sprintf("name the router of %s with --gateway", m.new.Masked()),
					"its default gateway %s is not in the new network", m.gateway)
			}
		}
	}
	if given.IsValid() && !isUsed && ps.Err() == nil {
		ps.Add(problem.CodeNetwork, "", "leave --gateway out; "+problem.ToolCommand("net", "set")+" gives an interface its first gateway",
			"--gateway %s: no interface that is renumbered has a default gateway that it could replace", given)
	}
}

// checkOwners refuses new addresses that another node has or gets.
func checkOwners(ps *problem.Problems, nodes []*renumberedNode, networks []Host) {
	taken := map[netip.Addr]string{}
	for _, n := range nodes {
		for _, m := range n.moves {
			for _, other := range networks {
				if other.hasAddress(m.new.Addr()) && other.Node != n.Node {
					taken[m.new.Addr()] = other.Node
				}
			}
			if owner := taken[m.new.Addr()]; owner != "" {
				ps.Add(problem.CodeAddress, n.Node, "choose a free address; to swap two, go by way of a third",
					"it would get %s, which is an address of %s", m.new.Addr(), owner)
			}
			taken[m.new.Addr()] = n.Node
		}
	}
}

// checkParked refuses the addresses of parked nodes, which may be switched off. It warns of those that stay behind.
func (r *renumbering) checkParked() {
	for _, parked := range view.ParkedIn(r.v.Conf) {
		r.ps.Warn(problem.CodeLeftToDo, parked.Label(), "correct it when the node is back",
			"its /etc/hosts keeps the old addresses, and its files are not searched")
		for _, ring := range slices.Sorted(maps.Values(parked.Addrs)) {
			a, _ := view.ResolveOn(r.v.ReachedFacts()[0], ring)
			if isMatched(r.rules, a) {
				remedy := "change it by hand before it returns; or first: " + problem.ToolCommand("start", parked.Label())
				r.ps.Warn(problem.CodeParked, parked.Label(), remedy, "it is parked, and keeps its address %s", a)
			}
			for _, n := range r.nodes {
				if slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.new.Addr() == a }) {
					r.ps.Add(problem.CodeAddress, n.Node, "choose a free address",
						"it would get %s, which the parked node %s has", a, parked.Label())
				}
			}
		}
	}
}

func (n *Host) hasAddress(a netip.Addr) bool {
	return slices.ContainsFunc(n.Devices, func(d Device) bool {
		return slices.ContainsFunc(d.Addresses, func(p netip.Prefix) bool { return p.Addr() == a })
	})
}

// prepare makes the node's files, and adds to ps what is wrong with its moves.
func (n *renumberedNode) prepare(ps *problem.Problems, accepted *risk.Accepted) {
	n.byHand = n.makeFiles()
	for _, m := range n.moves {
		n.gained = append(n.gained, deviceAddress{m.new, m.device})
		if m.old.Addr() == n.loginAddress() && !n.view.Local {
			n.movesTo = m.new.Addr()
		}
	}
	if n.byHand != nil {
		n.checkAddedByHand(ps, accepted)
		return
	}
	for _, m := range n.moves {
		if err := n.checkMove(m); err != nil {
			*ps = append(*ps, n.asProblem(err))
		}
	}
	*ps = append(*ps, n.checkFaults(task{}, false)...)
}

// describeGateway formats the new gateway; "" if it stays.
func (m addressMove) describeGateway(format string) string {
	if m.newGateway == m.gateway {
		return ""
	}
	return fmt.Sprintf(format, m.newGateway)
}

// makeFiles edits the node's interfaces file. It returns why that is not possible.
func (n *renumberedNode) makeFiles() error {
	var old strings.Builder
	err := n.makeFile(func(c *nodeChange) error {
		for _, m := range n.moves {
			name, err := n.findStanza(m)
			if err != nil {
				return err
			}
			change := Change{Name: name}
			if m.newGateway != m.gateway {
				change.Gateway = m.newGateway
			}
			edit := addressEdit(change, m.new)
			if err := c.applyEdits(name, edit); err != nil {
				return err
			}
			// ifupdown would ignore a second address line, but all programs take a second stanza.
			fmt.Fprintf(&old, "\n# The old address, until clusterctl renumber has finished.\niface %s %s static\n\taddress %s\n",
				name, edit.Family, m.old)
		}
		return nil
	})
	if err == nil {
		n.both = append(n.file.Bytes(), old.String()...)
	}
	return err
}

// findStanza returns the name under which the file gives the device its old address.
func (n *renumberedNode) findStanza(m addressMove) (string, error) {
	file := n.read(n.File)
	i := file.Interface(n.nameInFile(file, m.device))
	switch {
	case i == nil || !slices.Contains(i.Addresses, m.old) || interfaces.CheckName(m.device) != nil:
		return "", fmt.Errorf("%s does not give %s the address %s", InterfacesPath, m.device, m.old)
	case len(ofFamily(i.Addresses, m.old.Addr())) > 1:
		return "", fmt.Errorf("%s has several addresses in %s", i.Name, InterfacesPath)
	case i.Value("pointopoint") != "" || i.Value("vrf") != "":
		return "", fmt.Errorf("%s has a peer or a VRF", i.Name)
	case gatewayFor(i, m.old) != m.gateway && (m.newGateway != m.gateway || gatewayFor(i, m.old).IsValid()):
		return "", fmt.Errorf("the default route of %s is not as %s says", i.Name, InterfacesPath)
	}
	return i.Name, n.checkNotSourced([]string{i.Name})
}

// checkMove refuses a move that would harm what runs on the node.
func (n *renumberedNode) checkMove(m addressMove) error {
	old := m.old.Addr()
	switch {
	case n.Pending != nil:
		return n.refuseForPending()
	case n.hasAddress(m.new.Addr()):
		return n.refuse("choose a free address, or remove that one first", "it has the address %s already", m.new.Addr())
	case n.view.Local && old == n.loginAddress():
		return n.refuse("run this on another machine or at the console", "you are logged in at its address %s", old)
	}
	for _, p := range n.FindDevice(m.device).Addresses {
		if old.Is4() && p != m.old && p.Masked() == m.old.Masked() && p.Masked() == m.new.Masked() {
			return n.refuse("move that address to another node first",
				"%s also has %s, which Linux would make its primary address in place of %s", m.device, p.Addr(), old)
		}
	}
	return nil
}
