package cluster

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/interfaces"
)

// nodeChange is the change of one node's network.
type nodeChange struct {
	*NodeNetwork
	view    *ViewNode
	file    *interfaces.File // the new one
	changed []string         // interfaces that are new, differ, or go
	touched []string         // those among them that are in use now
	isGone  bool             // one of them goes
	gained  []deviceAddress  // new addresses by which the node reaches other machines
	movesTo netip.Addr       // where SSH reaches the node afterwards; the zero Addr: where it does now
}

// prepare makes the new file of a node, and checks it. change edits it.
func (c *nodeChange) prepare(change func(*nodeChange) error) error {
	if err := c.CheckSupported(); err != nil {
		return err
	}
	if c.File == nil {
		return fmt.Errorf("there is no %s: write one that says how its interfaces are now", InterfacesPath)
	}
	if c.file == nil {
		c.file = c.File.Clone()
	}
	if err := change(c); err != nil {
		return err
	}
	if err := c.checkFaults(); err != nil {
		return err
	}
	c.findChanged()
	c.findGained()
	if err := c.checkKnownKinds(); err != nil {
		return err
	}
	if err := c.checkLosses(); err != nil || c.Programs[0] != interfaces.Ifupdown {
		return err
	}
	return c.checkIfupdown()
}

// refuse returns an error with a remedy that may contain commands.
func (c *nodeChange) refuse(remedy, format string, args ...any) error {
	return (&NodeError{Node: c.Node, Code: CodeNetwork, Err: fmt.Errorf(format, args...)}).Advise(remedy)
}

// asProblem returns why the node's network cannot be changed.
func (c *nodeChange) asProblem(err error) Problem {
	refused, ok := errors.AsType[*NodeError](err)
	if !ok {
		refused = &NodeError{Node: c.Node, Code: CodeNetwork, Err: err}
	}
	return NodeProblem(c.Node, refused)
}

// refuseEdit refuses a change that the admin has to write into the file.
func (c *nodeChange) refuseEdit(format string, args ...any) error {
	return c.refuse("write the file yourself, and use it: "+problem.ToolCommand("net", "apply", "FILE", "--node", c.Node), format, args...)
}

func (c *nodeChange) refuseForPending() error {
	return c.refuse("use them: "+problem.ToolCommand("net", "apply")+", or remove that file", "changes wait in %s", PendingPath)
}

// checkFaults refuses a new file with errors that the old one does not have.
func (c *nodeChange) checkFaults() error {
	target := interfaces.Target{Programs: c.Programs}
	known := c.File.Check(target)
	for _, f := range c.file.Check(target) {
		isKnown := slices.ContainsFunc(known, func(k interfaces.Finding) bool { return k.Code == f.Code && k.Message == f.Message })
		if f.Severity == interfaces.Bad && !isKnown {
			return fmt.Errorf("%s: %s", f.Message, f.Remedy)
		}
	}
	return nil
}

// findChanged finds the interfaces that differ between the old and the new file, and those
// among them that are in use.
func (c *nodeChange) findChanged() {
	was, is := c.File.Read(c.Programs[0]), c.file.Read(c.Programs[0])
	noteUse := func(name string) {
		if slices.ContainsFunc(c.devicesOn(name), c.isInUse) && !slices.Contains(c.touched, name) {
			c.touched = append(c.touched, name)
		}
	}
	for _, i := range is.Interfaces() {
		old := was.Interface(i.Name)
		if old != nil && old.Equal(&i) {
			continue
		}
		c.changed = append(c.changed, i.Name)
		if old == nil || !old.EqualBut(&i, "post-up", "post-down") {
			noteUse(i.Name)
		}
		for _, port := range i.Ports {
			if old == nil || !slices.Contains(old.Ports, port) {
				noteUse(port)
			}
		}
	}
	for _, i := range was.Interfaces() {
		if is.Interface(i.Name) == nil {
			c.changed = append(c.changed, i.Name)
			c.isGone = true
			noteUse(i.Name)
		}
	}
}

func (c *nodeChange) isInUse(d *Device) bool {
	return len(d.Addresses) > 0 || d.Master != "" || len(c.guestsOn(d.Name)) > 0
}

// guestsOn returns the interfaces of guests that are ports of a bridge.
func (c *nodeChange) guestsOn(bridge string) []string {
	var names []string
	for _, d := range c.Devices {
		if d.Master == bridge && d.IsOfGuest() {
			names = append(names, d.Name)
		}
	}
	return names
}

// devicesOn returns a device, and those that are built on it: the bridge or bond that it is a
// port of, and VLANs.
func (c *nodeChange) devicesOn(name string) []*Device {
	d := c.FindDevice(name)
	if d == nil {
		return nil
	}
	all := []*Device{d}
	for i := 0; i < len(all); i++ {
		for k := range c.Devices {
			if o := &c.Devices[k]; (o.Name == all[i].Master || o.Parent == all[i].Name) && !slices.Contains(all, o) {
				all = append(all, o)
			}
		}
	}
	return all
}

// carriesLink reports whether a link of corosync goes over an interface.
func (c *nodeChange) carriesLink(name string, link int) bool {
	return slices.ContainsFunc(c.devicesOn(name), func(d *Device) bool {
		return slices.ContainsFunc(d.Addresses, func(p netip.Prefix) bool { return c.isLinkAddress(link, p.Addr()) })
	})
}

// interrupts reports whether a link of corosync goes over an interface that the change touches.
func (c *nodeChange) interrupts(link int) bool {
	return slices.ContainsFunc(c.touched, func(name string) bool { return c.carriesLink(name, link) })
}

// linksThatStay returns those links of corosync that the change does not interrupt.
func (c *nodeChange) linksThatStay(links []int) []int {
	return slices.DeleteFunc(slices.Clone(links), c.interrupts)
}

// checkLosses refuses a new file without something that is in use: an address, the default
// gateway, or a bridge with guests.
func (c *nodeChange) checkLosses() error {
	was, is := c.File.Read(c.Programs[0]), c.file.Read(c.Programs[0])
	kept := map[netip.Addr]bool{}
	gateways := map[bool]bool{} // by whether it is IPv6
	for _, i := range is.Interfaces() {
		for _, p := range i.Addresses {
			kept[p.Addr()] = true
		}
		for _, g := range i.Gateways {
			gateways[g.Is6()] = true
		}
	}
	for _, name := range c.changed {
		d, now := c.FindDevice(name), is.Interface(name)
		if d == nil {
			continue
		}
		isDynamic := func(a netip.Addr) bool { return now != nil && now.IsDynamic(a.Is6()) }
		for _, p := range d.Addresses {
			if !kept[p.Addr()] && !isDynamic(p.Addr()) {
				if err := c.noteLoss(name, p.Addr()); err != nil {
					return err
				}
			}
		}
		var had []netip.Addr // gateways that the network itself has announced stay
		if old := was.Interface(name); old != nil {
			had = old.Gateways
		}
		if now == nil {
			had = slices.Concat(had, d.Gateways)
		}
		if slices.ContainsFunc(had, func(g netip.Addr) bool { return !gateways[g.Is6()] && !isDynamic(g) }) {
			return fmt.Errorf("%s has the default gateway, and no other interface gets one", name)
		}
		if guests := c.guestsOn(name); len(guests) > 0 && (now == nil || now.Kind != interfaces.Bridge) {
			return fmt.Errorf("guests use %s: %s", name, problem.NamesOrCount(guests))
		}
	}
	return nil
}

// checkKnownKinds refuses to touch what clusterctl cannot check or return from.
func (c *nodeChange) checkKnownKinds() error {
	for _, name := range slices.Concat(c.changed, c.touched) {
		for _, d := range c.devicesOn(name) {
			if kind := map[string]string{"openvswitch": "Open vSwitch", "wireguard": "WireGuard", "ipoib": "InfiniBand"}[d.Kind]; kind != "" {
				return c.refuse("change it by hand", "%s belongs to %s, which clusterctl does not change", name, kind)
			}
		}
	}
	return nil
}

// checkNotSourced refuses interfaces with a stanza in another file, which an edit would not see.
func (c *nodeChange) checkNotSourced(names []string) error {
	if c.survey.withSources == nil {
		return nil
	}
	main := c.File.Read(interfaces.Ifupdown2)
	for _, name := range names {
		if all, own := c.survey.withSources.Interface(name), main.Interface(name); all != nil && (own == nil || len(all.Methods) > len(own.Methods)) {
			return c.refuse("move its lines into "+InterfacesPath+" first", "%s is configured in a file that is read by a source line", name)
		}
	}
	return nil
}

// warnOfEffects warns of what the admin has to know about a change that is accepted.
func (c *nodeChange) warnOfEffects(ps *Problems) {
	if c.movesTo.IsValid() {
		ps.Warn(CodeAddress, c.Node, "afterwards, correct DNS, /etc/hosts and your ssh_config", "SSH will reach it at %s, and no longer at %s", c.movesTo, c.loginAddress())
	}
	for _, bond := range c.file.Read(c.Programs[0]).Interfaces() {
		mode := interfaces.BondMode(bond.Value("bond-mode"))
		if bond.Kind != interfaces.Bond || mode == "active-backup" || !slices.Contains(c.changed, bond.Name) {
			continue
		}
		for link := range MaxLink + 1 {
			if slices.ContainsFunc(bond.Ports, func(port string) bool { return c.carriesLink(port, link) }) {
				ps.Warn(CodeBond, c.Node, bondRemedy, "link %d will go over the bond %s in mode %s", link, bond.Name, mode)
			}
		}
	}
}

// checkNotBuiltOn refuses to remove an interface that another one is built on.
func (c *nodeChange) checkNotBuiltOn(name string) error {
	for _, i := range c.file.Read(c.Programs[0]).Interfaces() {
		if slices.Contains(i.Ports, name) || i.Parent == name {
			return fmt.Errorf("%s is used by %s", name, i.Name)
		}
	}
	return nil
}

// checkCards refuses a new file with network cards and ports that the node does not have.
func (c *nodeChange) checkCards() error {
	was, is := c.File.Read(c.Programs[0]), c.file.Read(c.Programs[0])
	for _, i := range is.Interfaces() {
		isMissing := func(name string) bool {
			return c.FindDevice(name) == nil && was.Interface(name) == nil && (is.Interface(name) == nil || is.Interface(name).Kind == interfaces.NIC)
		}
		missing := slices.DeleteFunc(slices.Clone(i.Ports), func(port string) bool { return !isMissing(port) })
		if len(i.Ports) > 0 && slices.Contains([]string{"regex", "glob", "all"}, i.Ports[0]) {
			missing = nil
		}
		if i.Kind == interfaces.NIC && isMissing(i.Name) {
			missing = append(missing, i.Name)
		}
		if len(missing) > 0 {
			return fmt.Errorf("there is no network card %s; if it gets this name when the node starts, restart the node instead", missing[0])
		}
	}
	return nil
}
