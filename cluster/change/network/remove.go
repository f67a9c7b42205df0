package network

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/format/ifupdown"
	"clusterctl/internal/howto"
)

// removeInterface takes an interface out of the file. If the request has a network, only the address
// in that network goes.
func (c *nodeChange) removeInterface(s Change) error {
	file := c.read(c.file)
	old := file.Interface(s.Name)
	if s.Network.IsValid() && old != nil {
		return c.removeAddress(old, s.Network)
	}
	if len(s.Ports) > 0 && old != nil {
		if err := c.replacePort(file, s.Name, s.Ports); err != nil {
			return err
		}
	}
	c.file.Remove(s.Name)
	for _, user := range c.read(c.file).Interfaces() {
		if isBuiltOn(user, s.Name) {
			return c.refuse(c.adviseFreeing(s.Name, old, user), "%s is used by %s", s.Name, user.Name)
		}
	}
	return nil
}

func (c *nodeChange) removeAddress(old *ifupdown.Interface, network netip.Prefix) error {
	addresses := ofFamily(old.Addresses, network.Addr())
	isMeant := func(p netip.Prefix) bool {
		return p == network || network == network.Masked() && network.Contains(p.Addr())
	}
	switch {
	case !slices.ContainsFunc(addresses, isMeant):
		return nil
	case len(addresses) > 1:
		return c.refuseEdit("cannot edit %s because it has multiple addresses", old.Name)
	}
	return c.applyEdits(old.Name, withoutAddress(old.Name, addresses[0]))
}

// replacePort gives the bridge or bond that has a port other ones in its place.
func (c *nodeChange) replacePort(file *reading, name string, others []string) error {
	for _, master := range file.Interfaces() {
		at := slices.Index(master.Ports, name)
		if at < 0 {
			continue
		}
		s := Change{Action: SetInterface, Name: master.Name, Ports: others, MTU: master.MTU()}
		edits, err := c.portEdits(s, file)
		if err != nil {
			return err
		}
		if s.MTU > 0 {
			edits = append(edits, mtuEdits(s, file)...)
		}
		s.Ports = slices.Replace(slices.Clone(master.Ports), at, at+1, others...)
		edit := ifupdown.Edit{Name: master.Name, Family: familyOf(&master), Set: kindOptions(s, master.Kind, &master)}
		// Its MAC address may be that of the old port.
		if d := c.FindDevice(master.Name); d != nil && d.MAC != "" && master.Value("hwaddress") == "" {
			edit.Set = append(edit.Set, ifupdown.Option{Name: "hwaddress", Value: d.MAC})
		}
		return c.applyEdits(master.Name, append(edits, edit)...)
	}
	return c.refuse(howto.Step("Omit --port"), "cannot replace %s because it is not a bridge or bond port", name)
}

// isBuiltOn reports whether an interface needs another one: as a port, or for a VLAN.
func isBuiltOn(i ifupdown.Interface, name string) bool {
	isIt := func(port string) bool { return port == name || strings.HasPrefix(port, name+".") }
	return i.Parent == name || slices.ContainsFunc(i.Ports, isIt)
}

// adviseFreeing says how to remove an interface that user is built on. old is nil if it has no stanza.
func (c *nodeChange) adviseFreeing(name string, old *ifupdown.Interface, user ifupdown.Interface) howto.Remedy {
	command := func(words ...string) howto.Command { return howto.Tool(append(words, "--node", c.Node)...) }
	removeUser := howto.Step("Remove "+user.Name+" first", command("net", "remove", user.Name))
	switch {
	case !slices.Contains(user.Ports, name):
		return removeUser
	case old != nil && old.Kind == ifupdown.Bond && len(old.Ports) > 0:
		return howto.Join(
			howto.Step("Replace the bond with one of its NICs", command("net", "remove", name, "--port", old.Ports[0])),
			howto.Or("Alternatively, remove "+user.Name+" first", command("net", "remove", user.Name)))
	case len(user.Ports) == 1:
		return removeUser
	}
	words := []string{"net", "set", user.Name}
	for _, port := range user.Ports {
		if port != name {
			words = append(words, "--port", port)
		}
	}
	return howto.Step(fmt.Sprintf("Remove %s from %s first", name, user.Name), command(words...))
}

// settleUnused takes care of interfaces without an auto line that came up only with one that no
// longer uses them. A bare VLAN goes, since net add has written it for that one. Any other gets
// an auto line, and comes up as before.
func (c *nodeChange) settleUnused(before *reading) error {
	for {
		unused := findUnused(before, c.read(c.file))
		if unused == nil {
			return nil
		}
		hasSetting := func(o ifupdown.Option) bool { return o.Name != "mtu" }
		keepUp := ifupdown.Edit{Name: unused.Name, Family: familyOf(unused), Auto: ifupdown.AutoBoot}
		if unused.Kind == ifupdown.VLAN && !slices.ContainsFunc(unused.Options, hasSetting) {
			c.file.Remove(unused.Name)
		} else if err := c.applyEdits(unused.Name, keepUp); err != nil {
			return err
		}
		if i := c.read(c.file).Interface(unused.Name); i != nil && !i.Auto {
			return c.refuseEdit("%s would no longer come up at boot", unused.Name)
		}
	}
}

// findUnused returns a bond, bridge or VLAN without an auto line that has lost its last user; nil if there is none.
func findUnused(before, after *reading) *ifupdown.Interface {
	was, is := before.Interfaces(), after.Interfaces()
	for _, i := range is {
		isUser := func(other ifupdown.Interface) bool { return isBuiltOn(other, i.Name) }
		if !i.Auto && i.Kind != ifupdown.NIC && slices.ContainsFunc(was, isUser) && !slices.ContainsFunc(is, isUser) {
			return &i
		}
	}
	return nil
}
