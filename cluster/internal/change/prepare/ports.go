package prepare

import (
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// ringPorts returns the ports that the other nodes must reach on a machine. The network of a
// link may have more nodes one day, and a link may be added. So the whole network may reach
// the ports of all links.
func ringPorts(conf corosyncconf.Config, f *node.Facts) []node.Ports {
	var all []node.Ports
	add := func(network netip.Prefix, link int) {
		from, to := node.PortsToOpen(node.LinkPort(conf, link))
		p := node.Ports{Network: network, Protocol: "udp", From: from - 1, To: to} // udp also uses the port below
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	i := slices.IndexFunc(conf.Nodes, func(n corosyncconf.Node) bool { return n.Name == f.Node })
	if i < 0 {
		return nil
	}
	for _, link := range slices.Sorted(maps.Keys(conf.Nodes[i].Addrs)) {
		var own netip.Prefix
		for _, p := range f.Addrs {
			if f.IsRingAddress(conf.Nodes[i].Addrs[link], p.Addr()) && !p.IsSingleIP() {
				own = p.Masked()
				add(own, link)
			}
		}
		for _, n := range conf.Nodes { // those in networks of their own
			if a, err := netip.ParseAddr(n.Addrs[link]); err == nil && n.Name != f.Node && !own.Contains(a) {
				add(netip.PrefixFrom(a, a.BitLen()), link)
			}
		}
	}
	return all
}

// arbiterPorts returns the port that the nodes must reach on the arbiter. They come from the
// networks that it shares with them, or else from any of their own.
func arbiterPorts(members []*node.Facts, arbiter *node.Facts) []node.Ports {
	var shared, all []netip.Prefix
	for _, f := range members {
		for _, p := range f.Addrs {
			network := p.Masked()
			if p.Addr().IsLoopback() || p.Addr().IsLinkLocalUnicast() || slices.Contains(all, network) {
				continue
			}
			all = append(all, network)
			if len(machine.InNetwork(arbiter, network)) > 0 {
				shared = append(shared, network)
			}
		}
	}
	if len(shared) > 0 {
		all = shared
	}
	var ports []node.Ports
	for _, network := range all {
		ports = append(ports, node.Ports{Network: network, Protocol: "tcp", From: node.QnetdPort, To: node.QnetdPort})
	}
	return ports
}
