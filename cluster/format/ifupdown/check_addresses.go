package ifupdown

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"unique"

	"clusterctl/internal/lists"
)

// Codes of faults in addresses and routes.
const (
	CodeAddressTwice   Code = "address-twice"
	CodeOverlap        Code = "networks-overlap"
	CodeNetworkAddress Code = "network-address"
	CodeGatewayTwice   Code = "gateway-twice"
	CodeGatewayOutside Code = "gateway-outside"
)

var addressCodes = []CodeInfo{
	{CodeAddressTwice, Bad, "two interfaces have the same address, and no route determines which one to use"},
	{CodeOverlap, Bad,
		"two interfaces are in the same network, so packets are sent through the wrong one (only a warning for nested networks)"},
	{CodeNetworkAddress, Warning, "an interface is configured with the network or broadcast address"},
	{CodeGatewayTwice, Bad, "two default gateways of the same address family have the same metric"},
	{CodeGatewayOutside, Warning, "the gateway is outside the interface's network"},
}

// isProfile reports whether the interface is one of several alternatives, which are never up
// together.
func (c *checker) isProfile(e *entry) bool { return c.outline.hasProfiles && !e.comesUp }

// entriesByBoot returns the interfaces that come up at boot, and then the others. So a conflict
// between two of the first kind is not hidden by one of the second.
func (c *checker) entriesByBoot() []*entry {
	var up, down []*entry
	for _, e := range c.entries {
		if e.comesUp {
			up = append(up, e)
		} else if !c.isProfile(e) {
			down = append(down, e)
		}
	}
	return append(up, down...)
}

// addressLines returns the line of each address.
func (e *entry) addressLines() map[netip.Addr]int {
	lines := map[netip.Addr]int{}
	for _, o := range e.Options {
		if o.Name == "address" {
			text, _, _ := strings.Cut(o.Value, "/")
			if a, err := netip.ParseAddr(text); err == nil {
				lines[a.WithZone("")] = o.Line
			}
		}
	}
	return lines
}

// routedPrefix is an address or a network in one VRF.
type routedPrefix struct {
	vrf    unique.Handle[string]
	prefix netip.Prefix
}

// ownedNetwork is a network, and the first interface in it.
type ownedNetwork struct {
	routedPrefix
	owner *entry
	line  int
}

// checkAddresses reports addresses and networks that two interfaces have. Each is compared with
// the first interface that has it. A single address (/32, /128) adds no route, and a link-local
// one belongs to its interface, so these may be anywhere.
func (c *checker) checkAddresses() {
	routings := c.routings()
	owners := map[routedPrefix]*entry{}
	var networks []ownedNetwork
	for _, e := range c.entriesByBoot() {
		r := routings[e.device]
		lines := e.addressLines()
		for _, p := range e.Addresses {
			if p.IsSingleIP() || p.Addr().IsLinkLocalUnicast() || r.family(p.Addr()).choosesDeviceIn(p) {
				continue
			}
			line := lines[p.Addr()]
			// A device with routes to other networks may only be there for those.
			isNeeded := func(other *entry) bool {
				return e.comesUp && !r.family(p.Addr()).hasRoutes() && !routings[other.device].family(p.Addr()).hasRoutes()
			}
			address, network := routedPrefix{r.vrf, netip.PrefixFrom(p.Addr(), p.Addr().BitLen())}, routedPrefix{r.vrf, p.Masked()}
			if other := owners[address]; other != nil {
				c.report(CodeAddressTwice, line, "Assign a different address to one of the interfaces.",
					"%s: the address %s is also assigned to %s", e.Name, p.Addr(), other.Name).
					about(e.Name, other.Name).errorIf(isNeeded(other) && other.device != e.device)
				continue
			}
			owners[address] = e
			if other := owners[network]; other == nil {
				owners[network] = e
				networks = append(networks, ownedNetwork{network, e, line})
			} else if other.device != e.device {
				c.reportOverlap(ownedNetwork{network, e, line}, network.prefix, other).errorIf(isNeeded(other) && !canShareNetwork(e, other))
			}
		}
	}
	c.checkNested(networks, owners)
}

// canShareNetwork reports whether two interfaces work in one network: a metric chooses between
// them, or they have the same gateway, and so are on one link. Wi-Fi beside a cable is often
// used in place of it.
func canShareNetwork(a, b *entry) bool {
	hasSameGateway := len(a.Gateways) > 0 && len(b.Gateways) > 0 && a.Gateways[0] == b.Gateways[0]
	isWireless := strings.HasPrefix(a.Name, "wl") || strings.HasPrefix(b.Name, "wl")
	return hasSameGateway || isWireless || a.has("metric") || b.has("metric")
}

// checkNested warns of a network inside that of another interface. It works, because the longest
// prefix wins. For the guests behind a bridge without ports it is the usual way.
func (c *checker) checkNested(networks []ownedNetwork, owners map[routedPrefix]*entry) {
	isForGuests := func(e *entry) bool { return e.device.Kind == Bridge && len(e.device.Ports) == 0 }
	var hasLength [129]bool
	for _, n := range networks {
		hasLength[n.prefix.Bits()] = true
	}
	for _, n := range networks {
		for bits := n.prefix.Bits() - 1; bits >= 0 && !isForGuests(n.owner); bits-- {
			if !hasLength[bits] {
				continue
			}
			outer := netip.PrefixFrom(n.prefix.Addr(), bits).Masked()
			if other := owners[routedPrefix{n.vrf, outer}]; other != nil && other.device != n.owner.device && !isForGuests(other) {
				c.reportOverlap(n, outer, other).errorIf(false)
				break
			}
		}
	}
}

func (c *checker) reportOverlap(n ownedNetwork, theirs netip.Prefix, other *entry) *Finding {
	return c.report(CodeOverlap, n.line, "Use networks that do not overlap, or move the address to the other interface.",
		"%s: network %s overlaps with %s on %s", n.owner.Name, n.prefix, theirs, other.Name).
		about(n.owner.Name, other.Name)
}

// checkHostParts reports the first and the last address of an IPv4 network. Linux sets them, but
// other machines may not reach them.
func (c *checker) checkHostParts() {
	for _, e := range c.entries {
		lines := e.addressLines()
		for _, p := range e.Addresses {
			if !p.Addr().Is4() || p.Bits() >= 31 {
				continue
			}
			last := ^uint32(0) >> p.Bits()
			if host := binary.BigEndian.Uint32(p.Addr().AsSlice()) & last; host == 0 || host == last {
				what := "network"
				if host == last {
					what = "broadcast"
				}
				c.report(CodeNetworkAddress, lines[p.Addr()], "Use a host address in that network, or correct the prefix length.",
					"%s: %s is the %s address of %s", e.Name, p.Addr(), what, p.Masked()).about(e.Name, "")
			}
		}
	}
}

// defaultRoute is the route that a gateway line adds.
type defaultRoute struct {
	gateway netip.Addr
	metric  string
	line    int
	owner   *entry
}

// defaultRoutes returns the routes that the program adds for the gateway lines.
func (e *entry) defaultRoutes() []defaultRoute {
	var all []defaultRoute
	for _, s := range e.stanzas {
		if s.Method == "dhcp" || e.program == Ifupdown && s.Method == "manual" {
			continue
		}
		metrics := append(optionValues(s, "metric"), "")
		metric, _ := cutComment(metrics[0])
		for _, o := range s.Options {
			if o.Name != "gateway" {
				continue
			}
			if gateway, err := netip.ParseAddr(o.Value); err == nil && !gateway.IsUnspecified() {
				usual := "0"
				if gateway.Is6() {
					usual = "1024"
				}
				all = append(all, defaultRoute{gateway, cmp.Or(shorten(metric), usual), o.Line, e})
			}
		}
	}
	return all
}

// checkGateways reports a second gateway with the same family, VRF and metric, and a gateway
// outside of its interface's network.
func (c *checker) checkGateways() {
	type slot struct {
		vrf    unique.Handle[string]
		isIPv6 bool
		metric string
	}
	routings := c.routings()
	first := map[slot]defaultRoute{}
	for _, e := range c.entriesByBoot() {
		var isChecked []bool // the families
		for _, r := range e.defaultRoutes() {
			s := slot{routings[e.device].vrf, r.gateway.Is6(), r.metric}
			if other, isTaken := first[s]; isTaken {
				c.report(CodeGatewayTwice, r.line,
					`Remove one gateway, or give them different metrics. To reach other networks, use "post-up ip route replace".`,
					"%s and %s both have a default gateway", e.Name, other.owner.Name).
					about(e.Name, other.owner.Name).errorIf(e.comesUp && r.gateway != other.gateway)
				continue
			}
			first[s] = r
			if !slices.Contains(isChecked, s.isIPv6) {
				isChecked = append(isChecked, s.isIPv6)
				c.checkGatewayIsNear(r)
			}
		}
	}
}

// checkGatewayIsNear warns of a gateway outside of the network. It may be a slip, but both
// programs add the route with onlink, so it works if the gateway is on the link.
func (c *checker) checkGatewayIsNear(r defaultRoute) {
	e := r.owner
	sameFamily := lists.Filter(e.Addresses,
		func(p netip.Prefix) bool { return p.Addr().Is6() == r.gateway.Is6() })
	isNear := func(p netip.Prefix) bool { return p.Contains(r.gateway) || p.IsSingleIP() }
	isPeer := slices.ContainsFunc(e.Options,
		func(o Option) bool { return o.Name == "pointopoint" && o.Value == r.gateway.String() })
	if len(sameFamily) > 0 && !isPeer && !r.gateway.IsLinkLocalUnicast() && !slices.ContainsFunc(sameFamily, isNear) {
		c.report(CodeGatewayOutside, r.line, "Correct the gateway or the prefix length, unless your provider requires these values.",
			"%s: the gateway %s is outside the network %s", e.Name, r.gateway, sameFamily[0].Masked()).about(e.Name, "")
	}
}
