package network

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// deviceAddress is an address, and the interface that has it.
type deviceAddress struct {
	netip.Prefix
	device string
}

// findGained finds the addresses that the node gets. Those on a bridge without ports do not count.
func (c *nodeChange) findGained() {
	for _, i := range c.read(c.file).Interfaces() {
		if isInnerInterface(&i) || !i.Auto || !slices.Contains(c.changed, i.Name) {
			continue
		}
		for _, p := range globalAddresses(&i) {
			if !slices.ContainsFunc(c.Devices, func(d Device) bool { return slices.Contains(d.Addresses, p) }) {
				c.gained = append(c.gained, deviceAddress{p, c.deviceName(i.Name)})
			}
		}
	}
}

// isInnerInterface reports whether an interface reaches no other machine.
func isInnerInterface(i *ifupdown.Interface) bool {
	hasPorts := strings.TrimSpace(strings.ReplaceAll(i.Value("bridge-ports"), "none", "")) != "" // a pattern may name them
	return i.Kind == ifupdown.Loopback || i.Kind == ifupdown.Bridge && !hasPorts
}

// checkNewAddresses refuses addresses that another node has, or gets too. The trial finds other
// machines that have them.
func checkNewAddresses(ps *problem.Problems, changes []*nodeChange, networks []Host) {
	owners := map[netip.Addr]string{}
	for k := range networks {
		for _, p := range networks[k].outerAddresses() {
			owners[p.Addr()] = networks[k].Node
		}
	}
	for _, c := range changes {
		for _, a := range c.gained {
			if other := owners[a.Addr()]; other != "" && other != c.Node {
				ps.Add(problem.CodeNetwork, c.Node, howto.Step("Use --address to assign a unique address to each node"),
					"%s would get the address %s, which is already assigned to node %s", a.device, a.Addr(), other)
			}
			owners[a.Addr()] = c.Node
		}
	}
}

// lostAddresses returns the addresses of a device that the node does not have with the new file.
// ifupdown2 leaves one that neither file has, unless the interface goes or no longer has addresses.
func (c *nodeChange) lostAddresses(d *Device) []netip.Addr {
	was, is := c.read(c.File), c.read(c.file)
	old, now := was.Interface(c.nameInFile(was, d.Name)), is.Interface(c.nameInFile(is, d.Name))
	var lost []netip.Addr
	for _, p := range d.Addresses {
		a := p.Addr()
		isTakenOff := givesAddress(was, a) || old == nil || old.IsDynamic(a.Is6()) || c.Programs[0] == ifupdown.Ifupdown
		stays := now != nil && (now.IsDynamic(a.Is6()) || !isTakenOff && len(now.Addresses) > 0)
		if !stays && !givesAddress(is, a) {
			lost = append(lost, a)
		}
	}
	return lost
}

// givesAddress reports whether a file gives an address to some interface.
func givesAddress(file *reading, a netip.Addr) bool {
	return slices.ContainsFunc(file.Interfaces(), func(i ifupdown.Interface) bool {
		return slices.ContainsFunc(i.Addresses, func(p netip.Prefix) bool { return p.Addr() == a })
	})
}

// findMove finds the address that replaces the one at which clusterctl logs in.
func (c *nodeChange) findMove() {
	login := c.loginAddress()
	for _, g := range slices.Backward(c.gained) {
		if d := c.FindDevice(g.device); d != nil && !c.view.Local && g.Addr().Is6() == login.Is6() && slices.Contains(c.lostAddresses(d), login) {
			c.movesTo = g.Addr()
		}
	}
}

// checkAddressUnused refuses to take an address from the node that a service or clusterctl uses.
func (c *nodeChange) checkAddressUnused(a netip.Addr) error {
	switch err := c.checkNoService(a); {
	case err != nil || a != c.loginAddress():
		return err
	case c.view.Local:
		return c.refuse(howto.Step("Run clusterctl on another machine, or log in through a different address"),
			"the change would remove the address %s, which your SSH session is using", a)
	}
	return c.refuse(howto.Step("Use -H to connect to the node through a different address"),
		"the change would remove the address %s, which clusterctl uses to connect to the node", a)
}

// checkNoService refuses to take an address from the node that corosync, storage or migrations use.
func (c *nodeChange) checkNoService(a netip.Addr) error {
	for link := range view.MaxLink + 1 {
		if c.isLinkAddress(link, a) {
			number := strconv.Itoa(link)
			remedy := howto.Join(
				howto.Step("Move the link to another network first", howto.Tool("link", "set", number, "--network", "CIDR")),
				howto.Or("Alternatively, remove the link", howto.Tool("link", "remove", number)))
			return c.refuse(remedy, "the address %s is in use by corosync link %d", a, link)
		}
	}
	if c.survey.Storage[a] {
		return c.refuse(howto.Step("Move the storage traffic to another network first"),
			"the address %s is in use by storage connections", a)
	}
	if network := c.survey.Migration; network.Contains(a) &&
		!slices.ContainsFunc(c.gained, func(g deviceAddress) bool { return network.Contains(g.Addr()) }) {
		command := howto.Tool("pve", "migration", "set", "--network", "CIDR")
		return c.refuse(howto.Step("Choose a different migration network first", command), "the address %s is used for migrations", a)
	}
	return nil
}

// isLinkAddress reports whether corosync uses an address on a link. corosync.conf may have a name
// for it, which may even stand for another address by now.
func (c *nodeChange) isLinkAddress(link int, a netip.Addr) bool {
	ring := c.view.Conf.Addrs[link]
	used, _ := c.view.Facts.OldAddress(c.view.Conf.ID, link, ring)
	return used == a || c.view.Facts.IsRingAddress(ring, a)
}

// loginAddress returns the node's end of the SSH connection; the zero Addr if it is not known.
func (c *nodeChange) loginAddress() netip.Addr {
	if c.Login.IsValid() || len(c.view.Reach.Addresses) == 0 {
		return c.Login
	}
	dialled, _ := netip.ParseAddr(node.HostOf(c.view.Reach.Addresses[0]))
	return dialled
}
