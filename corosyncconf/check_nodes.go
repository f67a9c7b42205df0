package corosyncconf

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Codes of nodes whose names or addresses are wrong, and of too many nodes.
const (
	CodeDuplicateName Code = "duplicate-name"
	CodeSimilarName   Code = "similar-name"
	CodeDuplicateAddr Code = "duplicate-address"
	CodeSharedAddr    Code = "shared-address"
	CodeLoopback      Code = "loopback"
	CodeAddress       Code = "address"
	CodeNoAddress     Code = "no-address"
	CodeLinkLocal     Code = "link-local"
	CodeBadName       Code = "bad-name"
	CodeManyNodes     Code = "many-nodes"
	CodeTooManyNodes  Code = "too-many-nodes"
)

var nodeCodes = []CodeInfo{
	{CodeDuplicateName, Bad, "two nodes have the same name, so both machines identify as the same node"},
	{CodeSimilarName, Warning, "two node names differ only in case; corosync treats them as different, but DNS does not"},
	{CodeDuplicateAddr, Bad, "two nodes have the same address"},
	{CodeSharedAddr, Warning, "a node uses the same address on two links, so both links fail together"},
	{CodeLoopback, Bad, "a node has a loopback address, which other nodes cannot reach"},
	{CodeAddress, Bad, "an address is not a valid unicast address"},
	{CodeNoAddress, Bad, "a node has no address, so it can never join, but it still counts towards the expected votes"},
	{CodeLinkLocal, Warning, "a node has an IPv6 link-local address, which corosync can use only on the machine's second interface"},
	{CodeBadName, Warning, "a node name is not a valid host name"},
	{CodeManyNodes, Warning, fmt.Sprintf("the cluster has more than %d nodes, the most that Red Hat and SUSE support", supportedNodes)},
	{CodeTooManyNodes, Bad, fmt.Sprintf("the cluster has more than %d nodes, the most that corosync can handle", maxNodes)},
}

const (
	maxNodes       = 384 // PROCESSOR_COUNT_MAX: with more nodes, corosync overwrites other memory
	supportedNodes = 32  // Red Hat and SUSE support no more
	maxHostname    = 64  // bytes in a host name of Linux
)

// checkNodes reports too many nodes, and faults in their names and addresses.
func (c *checker) checkNodes() {
	nodes := c.conf.Nodes
	switch n := len(nodes); {
	case n > maxNodes:
		c.report(CodeTooManyNodes, Accepted, c.nodeLine(nodes[maxNodes], ""),
			fmt.Sprintf("the nodelist has %d nodes, but the limit is %d; corosync will corrupt its memory and may crash", n, maxNodes),
			"Split the nodes into several clusters.")
	case n > supportedNodes:
		c.report(CodeManyNodes, Accepted, c.nodeLine(nodes[supportedNodes], ""),
			fmt.Sprintf("the nodelist has %d nodes, but Linux distributions support at most %d per cluster", n, supportedNodes),
			"Split the nodes into several clusters, or test this cluster thoroughly.")
	}
	c.checkNodeNames()
	c.checkNodeAddresses()
}

// checkNodeNames reports names that two nodes have, and names that are no host names.
// corosync finds its own node by the host name first (totemconfig.c:find_local_node).
func (c *checker) checkNodeNames() {
	seen := map[string]*line{}
	for _, n := range c.conf.Nodes {
		at := c.nodeLine(n, "name")
		if at.kind != option {
			continue
		}
		if n.Name == "" || len(n.Name) > maxHostname || strings.ContainsFunc(n.Name, isInvalidInHostname) {
			c.report(CodeBadName, Accepted, at, fmt.Sprintf("node name %q is not a valid host name", n.Name),
				"Use the node's host name, as shown by uname -n.")
		}
		name := strings.ToLower(n.Name)
		if first := seen[name]; first != nil && first.valueText() != n.Name {
			c.report(CodeSimilarName, Accepted, at,
				fmt.Sprintf("node name %s differs only in case from %s on line %d", n.Name, first.valueText(), first.num),
				"Use each node's own host name, as shown by uname -n.")
			continue
		} else if first != nil {
			c.report(CodeDuplicateName, Accepted, at,
				fmt.Sprintf("node name %s is already used on line %d, so both machines will identify as the same node", n.Name, first.num),
				"Use each node's own host name, as shown by uname -n.")
			continue
		}
		seen[name] = at
	}
}

// isInvalidInHostname reports whether a host name cannot have the character. Underscores
// are allowed, because Linux and name services accept them.
func isInvalidInHostname(r rune) bool {
	return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_", r)
}

// checkNodeAddresses reports addresses that two nodes have, and those that no node can
// use.
func (c *checker) checkNodeAddresses() {
	type owner struct {
		node Node
		link int
		at   *line
	}
	seen := map[string]owner{}
	for _, n := range c.conf.Nodes {
		if len(n.Addrs) == 0 && !c.hasAddress(n) && c.target.Release > V24 && len(c.conf.Nodes) > 1 {
			c.report(CodeNoAddress, Accepted, c.nodeLine(n, "name"),
				fmt.Sprintf("%s has no address, so it can never join, but it still counts towards the expected votes",
					cmp.Or(n.Label(), "a node")),
				"Set ring0_addr and nodeid for the node, or remove it from the nodelist.")
		}
		for _, link := range slices.Sorted(maps.Keys(n.Addrs)) {
			at, text := c.nodeLine(n, linkKey(link)), n.Addrs[link]
			if text == "" {
				continue
			}
			ip := c.resolveAddress(text, c.ipVersion).ip.Unmap()
			if !ip.IsValid() {
				ip, _ = netip.ParseAddr(text) // an address with the name of an interface
			}
			unique, shown := normalAddress(text), text
			if ip.IsValid() {
				if unique != ip.String() {
					shown = fmt.Sprintf("%s (%s)", text, ip)
				}
				unique = ip.String()
			}
			if !c.checkUsableAddress(at, text, shown, ip) {
				continue
			}
			switch first, isTaken := seen[unique]; {
			case !isTaken:
				seen[unique] = owner{n, link, at}
			case first.node.Index == n.Index:
				c.report(CodeSharedAddr, Accepted, at,
					fmt.Sprintf("%s uses %s on both link %d and link %d, so the two links will fail together", n.Label(), shown, first.link,
						link),
					"Use a separate network for each link, or remove the extra link from all nodes.")
			default:
				c.report(CodeDuplicateAddr, Accepted, at,
					fmt.Sprintf("%s %s is already used by another node on line %d", at.keyText(), shown, first.at.num),
					"Give each node a unique address.")
			}
		}
	}
}

// checkUsableAddress reports an address at which other nodes cannot reach a node, and
// returns whether the node can use it. shown is the address for the message.
func (c *checker) checkUsableAddress(at *line, text, shown string, ip netip.Addr) bool {
	switch {
	case (ip.IsLoopback() || isLoopbackName(text)) && len(c.conf.Nodes) > 1:
		c.report(CodeLoopback, Accepted, at, fmt.Sprintf("%s is a loopback address, which other nodes cannot reach", shown),
			"Use the node's address on the link's network.")
		return false
	case ip.IsUnspecified() || ip.IsMulticast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		c.report(CodeAddress, Accepted, at, fmt.Sprintf("%s is not a valid unicast address", shown),
			"Use the node's address on the link's network.")
		return false
	case ip.Is6() && ip.IsLinkLocalUnicast() && c.target.Release > V24: // totemip.c:totemip_totemip_to_sockaddr_convert
		c.report(CodeLinkLocal, Accepted, at,
			fmt.Sprintf("%s is a link-local address; corosync always assumes that it is on the machine's second network interface", shown),
			"Use an address that is not link-local.")
	}
	return true
}

// hasAddress reports whether corosync finds an address of the node. It also reads keys
// such as ring00_addr.
func (c *checker) hasAddress(n Node) bool {
	for _, part := range c.nodeSections(n) {
		for l := range part.optionLines() {
			if _, ok := ringKey(l.keyText()); ok {
				return true
			}
		}
	}
	return false
}

// normalAddress returns the common spelling of an address or a name, which is the same for
// all spellings with one meaning.
func normalAddress(addr string) string {
	if a, err := netip.ParseAddr(addr); err == nil {
		return a.Unmap().String()
	}
	return strings.TrimSuffix(strings.ToLower(addr), ".")
}

// isLoopbackName reports whether every machine has the name for itself.
func isLoopbackName(name string) bool {
	return slices.Contains([]string{"localhost", "localhost.localdomain", "localhost4", "localhost6", "ip6-localhost", "ip6-loopback"}, normalAddress(name))
}

// nodeLine returns the effective line for a key of a node. Without one, it returns the
// line that opens the node.
func (c *checker) nodeLine(n Node, key string) *line {
	parts := c.nodeSections(n)
	if l := lastEffectiveLine(parts, key); l != nil {
		return l
	}
	return parts[len(parts)-1].open
}

// nodeSections returns the sections that a node is made of.
func (c *checker) nodeSections(n Node) []*Section {
	if c.nodeParts == nil {
		c.nodeParts = c.file.nodeSections()
	}
	return c.nodeParts[n.Index]
}
