package machine

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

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
		ps.AddWith(problem.CodeAddress, n.Name, remedy,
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
	ps.AddWith(problem.CodeAddress, n.Name, remedy,
		"link %d: interface %s is missing, down or has no usable address", l.Number, l.Interface)
}
