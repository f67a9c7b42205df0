package corosyncconf

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// checkRings reads interface sections and nodes as corosync 2.4 does.
func (t *totemChecker) checkRings() {
	t.ipVersion = "ipv4"
	if s, ok := t.textAt("totem.ip_version"); ok && s.text == "ipv6" {
		t.ipVersion = s.text
	}
	_, bound := t.textAt("totem.interface.0.bindnetaddr")
	_, ring0 := t.textAt("nodelist.node.0.ring0_addr")
	if !bound || ring0 {
		t.local = t.findLocal24()
		t.bindLocal(t.commonLinks())
	}
	count := 0
	for p := range t.keysUnder("totem.interface.") {
		text, key, _ := strings.Cut(strings.TrimPrefix(p, "totem.interface."), ".")
		if text == "" || key != "bindnetaddr" {
			continue
		}
		ring := leadingNumber(text)
		if ring >= maxRings {
			t.reportRefusal(CodeLinkNumber, t.values[p].line,
				fmt.Sprintf("invalid ring number %s; corosync 2 supports only rings 0 and 1", text), "Set ringnumber to 0 or 1.")
			continue
		}
		count++
		t.readRing(int(ring), t.values[p])
	}
	if count > maxRings {
		t.reportRefusal(CodeCrash, t.links[0].line,
			fmt.Sprintf("bindnetaddr is set %d times, but corosync 2 supports only %d rings and does not check this limit", count,
				maxRings), "Use exactly one interface section per ring.")
		count = maxRings
	}
	if t.broadcast {
		for i := range count {
			t.links[i].mcast, t.links[i].mcastSet = address{ip: netip.MustParseAddr("255.255.255.255")}, true
		}
	}
	if s, ok := t.numberAt("totem.nodeid"); ok {
		t.local.id = uint32(s.n)
	}
	t.local.idKnown = !ring0 || !t.hasNodeID()
	if ring0 {
		t.readNodes24()
	}
	t.checkRingSettings(count)
}

// hasNodeID reports whether a node of the list has a nodeid.
func (t *totemChecker) hasNodeID() bool {
	return slices.ContainsFunc(t.nodePositions(), func(pos uint32) bool {
		_, ok := t.numberAt(fmt.Sprintf("nodelist.node.%d.nodeid", pos))
		return ok
	})
}

// findLocal24 finds the node whose ring0_addr this machine has.
func (t *totemChecker) findLocal24() (local localNode) {
	here := t.target.Here
	if here == nil || here.Addrs == nil {
		return localNode{certain: !t.hasIdentifiableNode()}
	}
	for _, pos := range t.nodePositions() {
		s, ok := t.textAt(fmt.Sprintf("nodelist.node.%d.ring0_addr", pos))
		if !ok {
			continue
		}
		a := t.resolveAddress(s.text, t.ipVersion)
		if a.canWork() && slices.ContainsFunc(here.Addrs, func(own netip.Prefix) bool { return own.Addr() == a.ip }) {
			return localNode{pos: pos, found: true, certain: true}
		}
	}
	return localNode{certain: true}
}

// readRing reads the settings of one ring. 2.4 treats an address that it cannot resolve as
// missing.
func (t *totemChecker) readRing(n int, bindnet setting) {
	prefix := fmt.Sprintf("totem.interface.%d.", n)
	ring := &t.links[n]
	ring.configured, ring.line = true, bindnet.line
	if !bindnet.vague {
		ring.bindnet = t.resolveAddress(bindnet.text, t.ipVersion)
	}
	if s, ok := t.textAt(prefix + "mcastaddr"); ok {
		ring.mcast, ring.mcastLine = t.resolveAddress(s.text, t.ipVersion), s.line
		ring.mcastSet = ring.mcast.canWork()
	} else if _, named := t.textAt("totem.cluster_name"); named {
		ring.mcastSet, ring.mcast = true, address{ip: netip.MustParseAddr("239.192.0.1")}
		if t.ipVersion == "ipv6" {
			ring.mcast = address{ip: netip.MustParseAddr("ff15::1")}
		}
	}
	if s, ok := t.textAt(prefix + "broadcast"); ok && s.text == "yes" {
		t.broadcast = true
	}
	ring.port = t.numberOr(prefix+"mcastport", 5405)
	if _, ok := t.numberAt(prefix + "mcastport"); !ok && t.broadcast {
		ring.port += 2 * uint64(n)
	}
	ring.ttl = t.numberOr(prefix+"ttl", 1)
	if _, ring0 := t.textAt("nodelist.node.0.ring0_addr"); !ring0 {
		for p := range t.keysUnder(prefix + "member.") {
			ring.members = append(ring.members, member{line: t.values[p].line})
		}
	}
}

// readNodes24 reads the nodelist as corosync 2.4 does.
func (t *totemChecker) readNodes24() {
	for n := range t.links {
		t.links[n].members = nil
	}
	own, known := t.ring0Address()
	t.local.idKnown = t.local.idKnown || known
	for _, pos := range t.nodePositions() {
		prefix := fmt.Sprintf("nodelist.node.%d.", pos)
		s, ok := t.textAt(prefix + "ring0_addr")
		if !ok {
			continue
		}
		a := t.resolveAddress(s.text, t.ipVersion)
		t.checkAddressText(s)
		if a.canWork() {
			t.links[0].members = append(t.links[0].members, member{a, s.line})
		}
		if id, ok := t.numberAt(prefix + "nodeid"); ok && a.canWork() && own.IsValid() && own == a.ip {
			t.local.id = uint32(id.n)
		}
		for p := range t.keysUnder(prefix) {
			_, key, _ := nodeKey(p)
			ring, ok := ringKey(key)
			if s, isText := t.textAt(p); ok && isText {
				t.checkAddressText(s)
			}
			if ok && ring >= maxRings {
				t.reportRefusal(CodeCrash, t.values[p].line,
					fmt.Sprintf("invalid ring number %d; corosync 2 supports only rings 0 and 1 and does not check this limit",
						int32(ring)), "Remove the line.")
			}
		}
	}
}

// ring0Address returns the address that ring 0 gets (totemip.c:totemip_iface_check). That
// is bindnetaddr itself if the machine has that address, or else its first address in
// that network. own is the zero Addr if there is none.
func (t *totemChecker) ring0Address() (own netip.Addr, known bool) {
	here, bindnet := t.target.Here, t.links[0].bindnet
	if here == nil || here.Addrs == nil || bindnet.failed || !bindnet.isKnown() {
		return own, bindnet.failed
	}
	for _, p := range here.Addrs {
		switch {
		case p.Addr() == bindnet.ip:
			return p.Addr(), true
		case !own.IsValid() && p.Contains(bindnet.ip):
			own = p.Addr()
		}
	}
	return own, true
}

func (t *totemChecker) checkRingSettings(count int) {
	if s, ok := t.textAt("totem.rrp_mode"); ok && !slices.Contains([]string{"none", "active", "passive"}, s.text) {
		t.reportRefusal(CodeLinkMode, s.line, fmt.Sprintf("invalid rrp_mode %q; expected none, passive or active", s.text),
			`Set "rrp_mode: passive" if there are two rings; otherwise, remove the line.`)
	} else if count > 1 && (!ok || s.text == "none") {
		t.reportRefusal(CodeManyLinks, cmp.Or(s.line, t.links[1].line), "two rings are configured, but rrp_mode is none",
			`Set "rrp_mode: passive" in the totem section.`)
	}
	if count == 0 {
		if t.local.certain {
			t.reportRefusal(CodeNoLinks, nil,
				"no interface section has a bindnetaddr, and no node in the nodelist has one of this machine's addresses",
				"Set bindnetaddr in an interface section, or add a nodelist that lists all nodes.")
		}
		return
	}
	for n, ring := range t.links[:count] {
		if ring.configured {
			t.checkRing(n, ring)
		} else {
			t.reportRefusal(CodeNoLinks, t.links[1-n].line, fmt.Sprintf("ring %d is configured, but ring %d is not", 1-n, n),
				"Number the rings starting from 0.")
		}
	}
	if count > 1 && t.usedTransport == "udp" {
		t.checkRingPorts(t.links[0], t.links[1])
	}
}

// checkRing checks the settings of one ring.
func (t *totemChecker) checkRing(n int, ring linkState) {
	if t.usedTransport == "udp" && !ring.mcastSet {
		t.reportRefusal(CodeMulticast, ring.line,
			fmt.Sprintf("ring %d has no multicast address, and corosync cannot generate one without a cluster_name", n),
			"Set either mcastaddr or cluster_name.")
	}
	if ring.port == 0 {
		t.reportRefusal(CodePort, t.optionLine(n, "mcastport", ring), fmt.Sprintf("ring %d has no port", n),
			"Remove mcastport to use the default port.")
	}
	if t.usedTransport != "udp" && ring.ttl != 1 {
		t.reportRefusal(CodeLinkOption, t.optionLine(n, "ttl", ring),
			fmt.Sprintf("ttl is set on ring %d, but only the udp transport supports it", n), "Remove the ttl setting.")
	}
	if ring.mcast.ipFamily() == 6 && t.local.id == 0 && t.local.idKnown {
		t.reportRefusal(CodeNodeID, ring.line, fmt.Sprintf("ring %d uses IPv6, which requires a nodeid", n), "Set a nodeid for every node.")
	}
	if t.usedTransport == "udp" && !t.broadcast && ring.mcastSet {
		t.checkMulticast(n, ring)
	}
	if first := t.links[0].bindnet; n > 0 && first.isKnown() && ring.bindnet.isKnown() && first.ipFamily() != ring.bindnet.ipFamily() {
		t.reportRefusal(CodeMixedFamilies, ring.line, "the rings mix IPv4 and IPv6 addresses", "Use the same IP version on both rings.")
	}
}

// checkRingPorts reports rings that share a multicast address and a port. udp uses two
// ports: mcastport, and the one below it.
func (t *totemChecker) checkRingPorts(a, b linkState) {
	hasSameAddress := a.mcastLine != nil && b.mcastLine != nil && a.mcast.ip == b.mcast.ip && a.mcast.ip.IsValid()
	if hasSameAddress && max(a.port, b.port)-min(a.port, b.port) <= 1 {
		t.reportRefusal(CodePort, cmp.Or(t.values["totem.interface.1.mcastport"].line, b.line),
			fmt.Sprintf("the rings share the address %s and their ports (%d and %d) overlap; each ring uses mcastport and the port below it",
				a.mcast.ip, a.port, b.port),
			"Choose ports that are at least 2 apart, or use a different multicast address for each ring.")
	}
}
