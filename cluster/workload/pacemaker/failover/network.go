package failover

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"clusterctl/internal/howto"
)

func (c *comparison) checkInterface(n need) {
	name, _, _ := strings.Cut(n.name, ":") // a label may follow
	own, _, _ := strings.Cut(c.counterpart(n).name, ":")
	wasUp, isHere := c.here.isUp[own]
	switch isUp, isThere := c.there.isUp[name]; {
	case !isHere || c.follows(networkAgents):
	case !isThere:
		c.addMissing(n, "interface "+name)
	case wasUp && !isUp:
		c.addLinkDown(name)
	}
}

func (c *comparison) addLinkDown(name string) {
	c.add(mayFail, howto.Step("Bring up "+name+" on "+c.there.name+" and check the cable"), "interface %s has no link", name)
}

func (c *comparison) checkHost(n need) {
	here, there := c.here.resolve(c.counterpart(n).name), c.there.resolve(n.name)
	switch {
	case len(here) == 0 || c.floating[here[0]] != "":
	case len(there) == 0:
		c.add(mayFail, howto.Step("Add "+n.name+" to DNS or to /etc/hosts on "+c.there.name), "cannot resolve host name %s", n.name)
	case slices.ContainsFunc(here, c.here.hasRoute) && !slices.ContainsFunc(there, c.there.hasRoute) && there[0].IsGlobalUnicast():
		if !c.follows(networkAgents) && !c.bringsNetwork(there[0]) {
			c.addMissing(need{}, "the route to "+n.name)
		}
	}
}

func (m *machine) hasRoute(a netip.Addr) bool {
	return slices.ContainsFunc(m.routes, func(r route) bool { return !r.to.IsValid() || r.to.Contains(a) })
}

// bringsNetwork reports whether the network of an address comes with an earlier floating address.
func (c *comparison) bringsNetwork(a netip.Addr) bool {
	return slices.ContainsFunc(c.earlier, func(r *resource) bool {
		network, err := netip.ParsePrefix(c.floatingAddress(r, c.there.name) + "/" + c.layout.Parameters(r.Primitive, c.there.name)["cidr_netmask"])
		return err == nil && network.Contains(a)
	})
}

// checkFloatingAddress follows findif.sh of resource-agents: unless the agent is given both the interface and the prefix
// length, it takes them from a direct route to the address in the main table.
func (c *comparison) checkFloatingAddress() {
	a := parseAddress(c.floatingAddress(c.r, c.there.name))
	if !a.IsValid() || a.IsLoopback() || c.follows(networkAgents) || c.bringsNetwork(a) {
		return
	}
	parameters := c.layout.Parameters(c.r.Primitive, c.there.name)
	nic, _, _ := strings.Cut(parameters["nic"], ":")
	bits, err := strconv.Atoi(parameters["cidr_netmask"])
	if err != nil {
		bits = a.BitLen()
	}
	isPinned := nic != "" && parameters["cidr_netmask"] != ""
	i := slices.IndexFunc(c.there.routes, func(r route) bool {
		isUsable := isPinned || r.isMain && r.to.Bits() <= bits
		return isUsable && r.isDirect && r.to.Contains(a) && (nic == "" || r.device == nic)
	})
	isPolicyRoute := func(r route) bool { return !r.isMain && r.isDirect && r.to.Contains(a) }
	const noNetwork = "no interface has an address in the same subnet as %s"
	remedy := fmt.Sprintf("Give %s an address in that subnet, or change the ip, nic and cidr_netmask parameters of %s.", c.there.name, c.r.ID)
	switch {
	case c.there.addresses[a] != "" && !c.r.IsCloned:
		c.add(mayFail, howto.Step(fmt.Sprintf("Remove %s from the network configuration on %s", a, c.there.name)),
			"address %s is already assigned to %s", a, c.there.addresses[a])
	case i >= 0:
		if device := c.there.routes[i].device; !c.there.isUp[device] && c.here.isUp[c.here.addresses[a]] {
			c.addLinkDown(device)
		}
	case !isPinned && slices.ContainsFunc(c.there.routes, isPolicyRoute):
		effect := fails
		if nic == "" && c.r.Type == "IPaddr2" {
			effect = failsAtOnce
		}
		c.add(effect, howto.Step("Set the nic and cidr_netmask parameters of "+c.r.ID),
			"the route to %s is not in the main routing table", a)
	case nic == "" && c.r.Type == "IPaddr2":
		c.add(failsAtOnce, howto.Say(remedy), noNetwork, a)
	case nic == "":
		c.add(fails, howto.Say(remedy), noNetwork, a)
	case !isPinned:
		c.add(fails, howto.Say(remedy), "interface %s has no address in the same subnet as %s", nic, a)
	case c.hasOwnAddressBeside(a):
		c.add(mayFail, howto.Say(remedy), "interface %s has no address in the same subnet as %s", nic, a)
	}
}

// hasOwnAddressBeside reports whether the present node has a fixed address in the network of a floating one, on its interface.
func (c *comparison) hasOwnAddressBeside(a netip.Addr) bool {
	for own, device := range c.here.addresses {
		joins := func(r route) bool { return r.isDirect && r.to.Contains(a) && r.to.Contains(own) }
		if device == c.here.addresses[a] && c.floating[own] == "" && slices.ContainsFunc(c.here.routes, joins) {
			return true
		}
	}
	return false
}

// claimListeners finds the ports of a resource. A daemon may have overwritten the environment that its agent gave it.
func (s *Site) claimListeners(r *resource) {
	for name, m := range s.machines {
		unit, runs := m.units[r.unitName()].get("Id"), slices.Contains(r.nodes, name)
		if r.Class == "lsb" {
			unit = r.Type + ".service"
		}
		for i, l := range m.listeners {
			isOrphan := runs && l.resource == "" && slices.Contains(l.units, "pacemaker.service")
			if slices.Contains(l.units, unit) || isOrphan && s.namesListener(r, name, l) {
				m.listeners[i].resource = r.ID
			}
		}
	}
	for _, l := range s.home(r).listeners {
		if l.resource == r.ID && !slices.Contains(l.units, "init.scope") { // systemd holds the port of a socket unit on each node
			s.ports[r.ID] = append(s.ports[r.ID], l)
		}
	}
}

func (s *Site) namesListener(r *resource, node string, l listener) bool {
	for name, value := range s.layout.Parameters(r.Primitive, node) {
		if strings.HasSuffix(name, "port") && value == l.port {
			return true
		}
	}
	return slices.ContainsFunc(s.needs[placed{r.ID, node}], func(n need) bool { return path.Base(n.name) == l.program })
}

// checkPorts leaves out the ports of other resources, which may move away.
func (c *comparison) checkPorts() {
	for _, own := range c.ports[c.r.ID] {
		for _, l := range c.there.listeners {
			if !own.clashesWith(l) || c.isHarmless(l) {
				continue
			}
			e, holder := fails, cmp.Or(l.program, "the kernel")
			if own.protocol == "udp" || l.program == own.program && c.r.Class != "systemd" { // an agent may adopt the daemon
				e = mayFail
			}
			c.add(e, howto.Step(fmt.Sprintf("Stop and disable the service that is listening on port %s on %s", l.port, c.there.name)),
				"%s port %s is already in use by %s", l.protocol, l.port, holder)
		}
		c.checkFirewall(own)
		if own.address.IsGlobalUnicast() && c.there.addresses[own.address] == "" {
			c.checkBinding(own.address)
		}
	}
}

// isHarmless reports whether a listener belongs to a resource, or shares the port on the present node too.
func (c *comparison) isHarmless(l listener) bool {
	sharesPort := func(twin listener) bool {
		return twin.resource == "" && twin.program == l.program && twin.clashesWith(l)
	}
	if l.resource == c.r.ID || slices.ContainsFunc(c.here.listeners, sharesPort) {
		return true
	}
	return c.byID[l.resource] != nil && slices.Contains(c.byID[l.resource].nodes, c.there.name)
}

// checkBinding checks an address on which the resource listens here, and which the other node does not have.
func (c *comparison) checkBinding(a netip.Addr) {
	names := func(is func(netip.Addr) bool) bool {
		return slices.ContainsFunc(c.needs[placed{c.r.ID, c.there.name}], func(n need) bool { return n.kind == aHost && is(parseAddress(n.name)) })
	}
	provider := c.byID[c.floating[a]]
	switch {
	case provider == nil && c.here.addresses[a] != "":
		if names(func(b netip.Addr) bool { return b == a }) && !names(func(b netip.Addr) bool { return c.there.addresses[b] != "" }) {
			c.add(mayNotStart, howto.Step("Configure the service to listen on a floating IP address or on all addresses"),
				"the service listens on %s, which belongs to %s", a, c.here.name)
		}
	case c.here.bindsNonlocal && !c.there.bindsNonlocal && !slices.Contains(c.earlier, provider):
		c.add(mayNotStart, howto.Step(fmt.Sprintf("Enable net.ipv4.ip_nonlocal_bind on %s to match %s", c.there.name, c.here.name)),
			"the service may be unable to listen on %s because ip_nonlocal_bind is disabled", a)
	}
}
