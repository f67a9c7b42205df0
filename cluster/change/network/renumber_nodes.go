package network

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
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
		remedy := howto.Join(howto.Step("Check the current addresses", howto.Tool("net", "list")),
			howto.OrIf("If the addresses have already changed, update the corosync links instead",
				howto.Tool("link", "set", "N", "CIDR")))
		ps.Add(problem.CodeAddress, "", remedy, "no reachable node has a static address that matches %s", rule)
	}
	return slices.Concat(local, seeds, others)
}

// checkUnread refuses a node whose network is not known, unless it is offline and none of its links is concerned.
func (n *renumberedNode) checkUnread(v *view.View, ps *problem.Problems, rules []addressRule) {
	if n.view.IsRead() {
		*ps = append(*ps, n.asProblem(n.Err))
		return
	}
	for _, ring := range slices.Sorted(maps.Values(n.view.Conf.Addrs)) {
		a, _ := view.ResolveOn(v.ReachedFacts()[0], ring)
		if isMatched(rules, a) {
			remedy := howto.Join(howto.Step("Bring the node back online first"),
				howto.OrIf("Alternatively, remove it from the cluster", howto.Tool("delnode", "--offline", n.Node)))
			ps.Add(problem.CodeUnreachable, n.Node, advice.HowToReach(v, n.view, remedy),
				"the node is unreachable and would keep its old address %s", a)
			return
		}
	}
	ps.AddUndone(problem.CodeLeftToDo, n.Node, howto.Step("When the node is back online, update its /etc/hosts and check its other files"),
		"/etc/hosts will not be updated on this node, and its files were not searched for the old addresses")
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
				ps.Add(problem.CodeAddress, n.Node,
					howto.Say(fmt.Sprintf("Specify each node's new address separately, as in %s=ADDRESS/LENGTH.", old.Addr())), "%v", err)
				continue
			}
			gateway := gatewayFor(&ifupdown.Interface{Gateways: d.Gateways}, old)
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
				ps.Add(problem.CodeNetwork, n.Node, howto.Say(fmt.Sprintf("Use --gateway to specify the router for %s.", m.new.Masked())),
					"the default gateway %s is not in the new network", m.gateway)
			}
		}
	}
	if given.IsValid() && !isUsed && ps.Err() == nil {
		remedy := howto.Join(howto.Step("Omit --gateway"),
			howto.Or("To add a gateway to an interface that has none, use this command instead",
				howto.Tool("net", "set", "INTERFACE", "--gateway", given.String(), "--node", "NODE")))
		ps.Add(problem.CodeNetwork, "", remedy,
			"cannot use --gateway %s: the renumbered interfaces have no matching default gateway to replace", given)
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
				ps.Add(problem.CodeAddress, n.Node, howto.Step("Choose an unused address. To swap two addresses, use a temporary third one"),
					"the new address %s is already assigned to %s", m.new.Addr(), owner)
			}
			taken[m.new.Addr()] = n.Node
		}
	}
}

// checkParked refuses the addresses of parked nodes, which may be switched off. It warns of those that stay behind.
func (r *renumbering) checkParked() {
	for _, parked := range view.ParkedIn(r.v.Conf) {
		r.ps.AddUndone(problem.CodeLeftToDo, parked.Label(), howto.Step("When the node is back online, update its /etc/hosts and check its other files"),
			"/etc/hosts will not be updated on this node, and its files were not searched for the old addresses")
		for _, ring := range slices.Sorted(maps.Values(parked.Addrs)) {
			a, _ := view.ResolveOn(r.v.ReachedFacts()[0], ring)
			if isMatched(r.rules, a) {
				remedy := howto.Join(howto.Step("Change the address manually before the node rejoins the cluster"),
					howto.Or("Alternatively, start the node before you renumber", howto.Tool("start", parked.Label())))
				r.ps.AddUndone(problem.CodeParked, parked.Label(), remedy, "the node is parked and will keep its old address %s", a)
			}
			for _, n := range r.nodes {
				if slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.new.Addr() == a }) {
					r.ps.Add(problem.CodeAddress, n.Node, howto.Step("Choose an unused address"),
						"the new address %s is already assigned to the parked node %s", a, parked.Label())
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
func (n *renumberedNode) prepare(ps *problem.Problems) {
	n.byHand = n.makeFiles()
	for _, m := range n.moves {
		n.gained = append(n.gained, deviceAddress{m.new, m.device})
		if m.old.Addr() == n.loginAddress() && !n.view.Local {
			n.movesTo = m.new.Addr()
		}
	}
	if n.byHand != nil {
		n.checkAddedByHand(ps)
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
	case i == nil || !slices.Contains(i.Addresses, m.old) || ifupdown.CheckName(m.device) != nil:
		return "", fmt.Errorf("the address %s is not configured for %s in %s", m.old, m.device, node.InterfacesPath)
	case len(ofFamily(i.Addresses, m.old.Addr())) > 1:
		return "", fmt.Errorf("%s has multiple addresses in %s", i.Name, node.InterfacesPath)
	case i.Value("pointopoint") != "" || i.Value("vrf") != "":
		return "", fmt.Errorf("%s is a point-to-point interface or belongs to a VRF", i.Name)
	case gatewayFor(i, m.old) != m.gateway && (m.newGateway != m.gateway || gatewayFor(i, m.old).IsValid()):
		return "", fmt.Errorf("the current default route on %s does not match %s", i.Name, node.InterfacesPath)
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
		return n.refuse(howto.Step("Choose an unused address, or remove this address from the node first"),
			"the node already has the address %s", m.new.Addr())
	case n.view.Local && old == n.loginAddress():
		return n.refuse(howto.Step("Run clusterctl on another machine or from the console"),
			"the change would remove the address %s, which your SSH session is using", old)
	}
	for _, p := range n.FindDevice(m.device).Addresses {
		if old.Is4() && p != m.old && p.Masked() == m.old.Masked() && p.Masked() == m.new.Masked() {
			return n.refuse(howto.Step("Move the additional address to another node first"),
				"%s also has the address %s, which would become its primary address once %s is removed", m.device, p.Addr(), old)
		}
	}
	return nil
}
