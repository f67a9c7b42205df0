package network

import (
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// ifupdown has no reload. To change an interface, the node takes it down with the old file and
// brings it up with the new one. Whatever uses the interface would be cut off.

// checkIfupdown refuses a change of a node with ifupdown that needs ifupdown2, or a package that
// is not there.
func (c *nodeChange) checkIfupdown() error {
	if c.Programs[0] != ifupdown.Ifupdown {
		return nil
	}
	was, is := c.read(c.File), c.read(c.file)
	for _, name := range slices.Concat(c.changed, c.touched) {
		isPort := !slices.Contains(c.changed, name) // it is in use, and becomes one
		if isPort || c.isNeeded(was, name) {
			return c.refuse(howto.Step("Install ifupdown2 on the node"), "ifupdown cannot change %s while it is in use", name)
		}
		i := is.Interface(name)
		if i == nil {
			continue
		}
		for _, needs := range []struct {
			kind          ifupdown.Kind
			hook, program string
		}{{ifupdown.Bridge, "bridge", "bridge-utils"}, {ifupdown.Bond, "ifenslave", "ifenslave"}} {
			if i.Kind == needs.kind && !slices.Contains(c.Hooks, needs.hook) {
				return c.refuse(howto.Step("Install "+needs.program+" on the node"),
					"ifupdown requires the %s package to set up %s %s", needs.program, i.Kind, name)
			}
		}
	}
	return nil
}

// isNeeded reports whether something would notice that an interface goes down for a moment. An
// address alone does not count, if the node sets it at each start.
func (c *nodeChange) isNeeded(was *reading, name string) bool {
	card, _, isAlias := strings.Cut(name, ":")
	old := was.Interface(c.nameInFile(was, name))
	returns := old != nil && old.Auto && !isAlias && !hasAlias(was, name)
	return name == "lo" || slices.ContainsFunc(c.devicesOn(card), func(d *Device) bool {
		isOther := d.Name != c.deviceName(card) && !slices.Contains(c.changed, d.Name)
		return isOther || len(d.Gateways) > 0 || len(c.guestsOn(d.Name)) > 0 || len(d.Addresses) > 0 && !returns ||
			slices.ContainsFunc(d.Addresses, func(p netip.Prefix) bool { return c.checkAddressUnused(p.Addr()) != nil })
	})
}

// switchedInterfaces returns those changed interfaces that come up when the node starts, before
// or after the change. Others are ports, which come up with their bridge.
func (c *nodeChange) switchedInterfaces() []string {
	was, is := c.read(c.File), c.read(c.file)
	return lists.Filter(c.changed, func(name string) bool {
		return slices.Contains(was.Auto, name) || slices.Contains(is.Auto, name)
	})
}
