package network

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// warnOfMTUs warns of each interface that gets another MTU than nodes which stay as they are have
// in the same network.
func warnOfMTUs(ps *problem.Problems, changes []*nodeChange, networks []Host) {
	others := lists.Filter(networks, func(n Host) bool {
		return !slices.ContainsFunc(changes, func(c *nodeChange) bool { return c.Node == n.Node })
	})
	for _, c := range changes {
		for _, i := range c.withOtherMTU() {
			c.warnOfMTU(ps, i, others)
		}
	}
}

// withOtherMTU returns the changed interfaces that reach other machines with a new MTU. Of a bridge
// and its ports, only the bridge counts.
func (c *nodeChange) withOtherMTU() []*ifupdown.Interface {
	was, is := c.read(c.File), c.read(c.file)
	var changed []*ifupdown.Interface
	isPort := map[string]bool{}
	for _, name := range c.changed {
		if i := is.Interface(name); i != nil {
			changed = append(changed, i)
			for _, port := range i.Ports {
				isPort[port] = true
			}
		}
	}
	return slices.DeleteFunc(changed, func(i *ifupdown.Interface) bool {
		oldMTU := 0
		if old := was.Interface(i.Name); old != nil {
			oldMTU = old.MTU()
		}
		return i.MTU() == oldMTU || isPort[i.Name] || isInnerInterface(i)
	})
}

func (c *nodeChange) warnOfMTU(ps *problem.Problems, i *ifupdown.Interface, others []Host) {
	mtu := cmp.Or(i.MTU(), 1500)
	differing := map[string][]string{} // nodes, by the name of their interface
	theirs := map[string]int{}
	for k := range others {
		if d := others[k].findCounterpart(i); d != nil && cmp.Or(d.MTU, 1500) != mtu {
			differing[d.Name], theirs[d.Name] = append(differing[d.Name], others[k].Node), cmp.Or(d.MTU, 1500)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(differing)) {
		words := []string{"net", "set", name, "--mtu", strconv.Itoa(mtu)}
		for _, nodeName := range differing[name] {
			words = append(words, "--node", nodeName)
		}
		ps.AddNote(problem.Harmless("the admin has asked for the MTU on this node alone, and TCP and knet adapt to the smaller one"),
			problem.CodeMTU, c.Node, howto.Step("Set the same MTU on the other nodes", howto.Tool(words...)),
			"%s will have MTU %d, but %s on %s has MTU %d, so jumbo frames will not work between them",
			i.Name, mtu, name, problem.NamesOrCount(differing[name]), theirs[name])
	}
}

// findCounterpart returns the device that is in a network of another node's interface. For an
// interface without an address, it is the one with the same name. The result is nil if there is none.
func (n *Host) findCounterpart(i *ifupdown.Interface) *Device {
	if len(i.Addresses) == 0 {
		return n.FindDevice(i.Name)
	}
	for d, address := range n.outerAddresses() {
		if slices.ContainsFunc(i.Addresses, func(p netip.Prefix) bool { return p.Masked() == address.Masked() }) {
			return &d
		}
	}
	return nil
}
