package view

import (
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// LinkSection returns the settings of a link. It has only its number if the file has no section for it.
func LinkSection(conf corosyncconf.Config, number int) corosyncconf.Interface {
	for _, i := range conf.Interfaces {
		if i.Number == number {
			return i
		}
	}
	return corosyncconf.Interface{Number: number}
}

// LinkPriority returns the priority of a knet link.
func LinkPriority(conf corosyncconf.Config, number int) int {
	return max(1, LinkSection(conf, number).Priority)
}

// MonitoredLinks returns the links whose state corosync reports. With knet
// these are all links. In corosync 2 they are the two rings. For a single ring
// the membership says enough.
func MonitoredLinks(c corosyncconf.Config) []int {
	links := c.Links()
	if c.Totem.Transport != "knet" && len(links) < 2 {
		return nil
	}
	return links
}

// ConnectedLinks returns the links on which corosync reports all members as
// connected to each other. A change must not disconnect them.
func (v *View) ConnectedLinks(members []node.Member) []int {
	var links []int
	for _, link := range MonitoredLinks(v.EffectiveConfig()) {
		if !slices.ContainsFunc(members, func(m node.Member) bool {
			n := v.Nodes[v.FindNode(m.Name)]
			return node.Postcondition{Members: members, Links: []int{link}}.MissingLinks(m, n.Facts.Runtime) != ""
		}) {
			links = append(links, link)
		}
	}
	return links
}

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

// NodesWithAddress returns the indexes of the listed nodes that have a link address. A valid nodelist has at most one.
func (v *View) NodesWithAddress(address string) []int {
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
