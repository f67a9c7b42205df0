package view

import (
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// RingAddresses returns the IP addresses that a node's address on a link stands for. For a name,
// that is the one that corosync uses, or else those that the machines resolve it to.
func RingAddresses(n corosyncconf.Node, link int, machines []*node.Facts) []netip.Addr {
	ring := n.Addrs[link]
	if ring == "" {
		return nil
	}
	if a, err := netip.ParseAddr(ring); err == nil {
		return []netip.Addr{a.Unmap().WithZone("")}
	}
	var found []netip.Addr
	for _, f := range machines {
		if used, _ := f.OldAddress(n.ID, link, ring); used.IsValid() && !used.IsLoopback() {
			return []netip.Addr{used}
		}
		for _, a := range f.Resolved[ring] {
			if a = a.Unmap(); !a.IsLoopback() && !slices.Contains(found, a) {
				found = append(found, a)
			}
		}
	}
	return found
}

// isLinkAddress reports whether text is a link address of n: as corosync.conf has it, or the IP address behind a name there.
func isLinkAddress(text string, n corosyncconf.Node, members []*node.Facts) bool {
	addr, err := netip.ParseAddr(strings.Trim(text, "[]"))
	for link, ring := range n.Addrs {
		if ring != "" && strings.EqualFold(ring, text) {
			return true
		}
		if err == nil && slices.Contains(RingAddresses(n, link, members), addr.Unmap()) {
			return true
		}
	}
	return false
}

// nodesWithAddress returns the indexes of the listed nodes that have a link address. A valid nodelist has at most one.
func (v *View) nodesWithAddress(address string) []int {
	var found []int
	members := v.ReachedFacts()
	for i, n := range v.Nodes {
		if n.Conf != nil && isLinkAddress(address, *n.Conf, members) {
			found = append(found, i)
		}
	}
	return found
}

// HasLinkAddress reports whether a machine has one of the link addresses of n.
func (v *View) HasLinkAddress(f *node.Facts, n corosyncconf.Node) bool {
	members := v.ReachedFacts()
	return slices.ContainsFunc(AddressTexts(f), func(address string) bool { return isLinkAddress(address, n, members) })
}
