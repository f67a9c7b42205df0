package network

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// checkLosses refuses a new file without something that is in use: an address, the default
// gateway, or a bridge with guests.
func (c *nodeChange) checkLosses() error {
	was, is := c.read(c.File), c.read(c.file)
	type table struct {
		vrf    string
		isIPv6 bool
	}
	hasGateway := map[table]bool{}
	for _, i := range is.Interfaces() {
		for _, g := range i.Gateways {
			hasGateway[table{i.Value("vrf"), g.Is6()}] = true
		}
	}
	for _, name := range c.changed {
		d, now := c.FindDevice(name), is.Interface(c.nameInFile(is, name))
		if d == nil {
			continue
		}
		isDynamic := func(a netip.Addr) bool { return now != nil && now.IsDynamic(a.Is6()) }
		for _, a := range c.lostAddresses(d) {
			check := c.checkAddressUnused
			if c.movesTo.IsValid() { // clusterctl follows the node
				check = c.checkNoService
			}
			if err := check(a); err != nil {
				return err
			}
		}
		var had []netip.Addr // gateways that the network itself has announced stay
		vrf := ""
		if old := was.Interface(name); old != nil {
			had, vrf = old.Gateways, old.Value("vrf")
		}
		if now == nil && !strings.Contains(name, ":") { // an alias leaves its NIC behind
			had = slices.Concat(had, d.Gateways)
		}
		if slices.ContainsFunc(had, func(g netip.Addr) bool { return !hasGateway[table{vrf, g.Is6()}] && !isDynamic(g) }) {
			return fmt.Errorf("the change would remove the default gateway from %s and leave the node without one", name)
		}
		if guests := c.guestsOn(name); len(guests) > 0 && (now == nil || now.Kind != ifupdown.Bridge) {
			return fmt.Errorf("%s is in use by guests: %s", name, problem.NamesOrCount(guests))
		}
	}
	return nil
}

// checkKnownKinds refuses to touch what clusterctl cannot check or return from.
func (c *nodeChange) checkKnownKinds() error {
	was := c.read(c.File)
	for _, name := range slices.Concat(c.changed, c.touched) {
		if old := was.Interface(name); old != nil && old.Value("ovs-type") != "" { // Linux may have no device for it
			return c.refuse(howto.Step("Change the interface manually"), "%s uses Open vSwitch, which clusterctl does not support", name)
		}
		for _, d := range c.devicesOn(name) {
			if kind := map[string]string{"openvswitch": "Open vSwitch", "wireguard": "WireGuard", "ipoib": "InfiniBand"}[d.Kind]; kind != "" {
				return c.refuse(howto.Step("Change the interface manually"), "%s uses %s, which clusterctl does not support", name, kind)
			}
		}
	}
	return nil
}

// checkNotSourced refuses interfaces with a stanza in another file, which an edit would not see.
func (c *nodeChange) checkNotSourced(names []string) error {
	if c.survey.WithSources == nil {
		return nil
	}
	main := c.File.Read(ifupdown.Ifupdown2)
	for _, name := range names {
		if all, own := c.survey.WithSources.Interface(name), main.Interface(name); all != nil && (own == nil || len(all.Methods) > len(own.Methods)) {
			return c.refuse(howto.Step("Move the interface's configuration into "+node.InterfacesPath+" first"),
				"cannot edit %s because it is configured in a sourced file", name)
		}
	}
	return nil
}

// checkNICs refuses a new file with NICs and ports that the node does not have.
func (c *nodeChange) checkNICs() error {
	was, is := c.read(c.File), c.read(c.file)
	for _, i := range is.Interfaces() {
		isMissing := func(name string) bool {
			name, _, _ = strings.Cut(name, ".") // a VLAN is made when it is needed
			return c.FindDevice(name) == nil && was.Interface(name) == nil &&
				(is.Interface(name) == nil || isNIC(is.Interface(name)))
		}
		missing := lists.Filter(i.NamedPorts(), isMissing)
		if isNIC(&i) && isMissing(i.Name) {
			missing = append(missing, i.Name)
		}
		if len(missing) > 0 {
			return c.refuse(howto.If("If the NIC will be renamed at the next boot, reboot the node instead"),
				"NIC %s does not exist", missing[0])
		}
	}
	return nil
}

// isNIC reports whether an interface is hardware. Package interfaces calls everything a NIC that is
// no bridge, bond or VLAN.
func isNIC(i *ifupdown.Interface) bool {
	makesDevice := func(o ifupdown.Option) bool {
		return slices.Contains([]string{"vrf-table", "vxlan-id", "link-type", "ovs-type", "tunnel-mode"}, o.Name)
	}
	return i.Kind == ifupdown.NIC && !slices.ContainsFunc(i.Options, makesDevice)
}

// checkRunsAsWritten refuses if an interface that corosync or clusterctl needs is not as the file
// says. Each reload would change it, even the one by which the node returns.
func (c *nodeChange) checkRunsAsWritten() error {
	if c.Programs[0] == ifupdown.Ifupdown {
		return nil // it has no reload
	}
	isNeeded := func(d *Device) bool {
		return slices.ContainsFunc(d.Addresses, func(p netip.Prefix) bool { return c.checkAddressUnused(p.Addr()) != nil })
	}
	for _, i := range c.read(c.File).Interfaces() {
		if !i.Auto || !slices.ContainsFunc(c.devicesOn(i.Name), isNeeded) {
			continue
		}
		if difference := c.findDrift(i); difference != "" {
			return c.refuse(howto.Step("Update the file to match the running configuration first, because a rollback reapplies that file"),
				"the current state of %s does not match %s: %s", i.Name, node.InterfacesPath, difference)
		}
	}
	return nil
}

// findDrift returns how an interface that exists differs from the file, or "".
func (c *nodeChange) findDrift(i ifupdown.Interface) string {
	d := c.FindDevice(i.Name)
	for _, p := range globalAddresses(&i) {
		if !slices.ContainsFunc(d.Addresses, func(has netip.Prefix) bool { return has.Addr() == p.Addr() }) {
			return fmt.Sprintf("address %s is missing", p)
		}
	}
	for _, name := range i.Ports {
		if port := c.FindDevice(name); port != nil && port.Master != d.Name {
			return fmt.Sprintf("port %s is missing", name)
		}
	}
	mtu := i.MTU()
	isByCommand := slices.ContainsFunc(i.Options, func(o ifupdown.Option) bool { return strings.Contains(o.Value, "mtu") })
	if isNIC(&i) && len(globalAddresses(&i)) > 0 { // others get their MTU from somewhere
		mtu = cmp.Or(mtu, 1500)
	}
	if mtu > 0 && d.MTU > 0 && d.MTU != mtu && !isByCommand {
		return fmt.Sprintf("the MTU is %d instead of %d", d.MTU, mtu)
	}
	return ""
}

// checkTrialShowsAll refuses changes whose effect clusterctl cannot see, and the next boot would.
func (c *nodeChange) checkTrialShowsAll() error {
	was, is := c.read(c.File), c.read(c.file)
	for _, name := range c.changed {
		i := is.Interface(name)
		if i != nil && !i.Auto && (len(globalAddresses(i)) > 0 || i.IsDynamic(false) || i.IsDynamic(true)) {
			return c.refuse(howto.Step(fmt.Sprintf("Add %q above the iface line", "auto "+name)),
				"cannot test the change because %s has no auto line", name)
		}
	}
	if c.survey.WithSources == nil || len(c.survey.WithSources.Stanzas) <= len(was.Stanzas) {
		return nil
	}
	for _, source := range was.Sources {
		if !slices.ContainsFunc(is.Sources, func(o ifupdown.Option) bool { return o.Value == source.Value }) {
			return c.refuse(howto.Step("Keep the source line in the new file"),
				"the new file no longer includes %s, which may define interfaces that are in use", source.Value)
		}
	}
	return nil
}

// checkGuestVLANs refuses if a reload would take guests out of their VLANs. Debian's ifupdown2
// unplugs all guests. The node plugs them in again, but does not know their VLANs.
func (c *nodeChange) checkGuestVLANs() error {
	if c.Programs[0] != ifupdown.Ifupdown2 || strings.Contains(c.Version, "pmx") || strings.Contains(c.Version, "pve") {
		return nil
	}
	was, is := c.read(c.File), c.read(c.file)
	for _, i := range slices.Concat(was.Interfaces(), is.Interfaces()) { // a return reloads the old file
		old := was.Interface(i.Name)
		if old != nil && old.Value("bridge-vlan-aware") == "yes" && i.Value("bridge-ports-condone-regex") == "" && len(c.guestsOn(i.Name)) > 0 {
			return c.refuse(howto.Say(`Add the line "bridge-ports-condone-regex ^(tap|veth|vnet|fwpr)" to the bridge's stanza.`),
				"reloading the network would remove the guests on %s from their VLANs", i.Name)
		}
	}
	return nil
}

// checkOtherAddresses refuses to take away an IPv4 address that a service or an admin has added.
func (c *nodeChange) checkOtherAddresses() error {
	was := c.read(c.File)
	for _, name := range c.changed {
		d, old := c.FindDevice(name), was.Interface(name)
		if d == nil || old == nil || old.IsDynamic(false) || len(d.Addresses) <= len(old.Addresses) {
			continue
		}
		for _, a := range c.lostAddresses(d) {
			if a.Is4() && !givesAddress(was, a) {
				return c.refuse(howto.Step("Move the address to another node first, or remove it"),
					"%s would lose the address %s, which is not in the interfaces file and may belong to a service", name, a)
			}
		}
	}
	return nil
}
