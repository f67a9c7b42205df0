package corosyncconf

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// localNode says which node of the list is this machine.
type localNode struct {
	pos     uint32
	found   bool
	certain bool
	id      uint32
	idKnown bool
}

// linkState is the state of one link or ring.
type linkState struct {
	configured bool
	read       bool  // an interface section or an address of this node sets it up
	line       *line // the line that sets it up
	bindnet    address
	mcast      address
	mcastSet   bool
	mcastLine  *line
	port       uint64
	ttl        uint64
	priority   uint64
	members    []member
	// vague marks a link that only some nodes have, if it is unknown which of them is this
	// machine.
	vague bool
}

type member struct {
	address
	line *line
}

// checkLinkMode checks the value of link_mode.
func (t *totemChecker) checkLinkMode() {
	s, ok := t.textAt("totem.link_mode")
	if ok && !slices.Contains([]string{"passive", "active", "rr"}, s.text) {
		t.reportRefusal(CodeLinkMode, s.line, fmt.Sprintf("there is no link_mode %q: there are passive, active and rr", s.text), "write passive, or remove the line")
	}
}

// checkLinksAndNodes reads interface sections and nodes as totem_config_read does, and
// checks them as totem_config_validate does.
func (t *totemChecker) checkLinksAndNodes() {
	t.ipVersion = "ipv6-4"
	if t.usedTransport == "udp" {
		t.ipVersion = "ipv4"
	}
	if s, ok := t.textAt("totem.ip_version"); ok && slices.Contains([]string{"ipv4", "ipv6", "ipv6-4", "ipv4-6"}, s.text) {
		t.ipVersion = s.text
	}
	_, isBound := t.textAt("totem.interface.0.bindnetaddr")
	_, hasRing0 := t.textAt("nodelist.node.0.ring0_addr")
	_, hasName := t.textAt("nodelist.node.0.name")
	// Only then corosync looks for this machine in the nodelist, and binds to the
	// addresses there.
	usesNodelist := !isBound || hasRing0
	t.checkLocalNode(usesNodelist || hasName)
	common := t.commonLinks()
	if usesNodelist {
		t.bindLocal(common)
	}

	seen := map[uint32]bool{}
	for p := range t.keysUnder("totem.interface.") {
		text, key, _ := strings.Cut(strings.TrimPrefix(p, "totem.interface."), ".")
		if text == "" || key == "" || t.usedTransport == "udp" && key != "bindnetaddr" {
			continue
		}
		link := leadingNumber(text)
		if seen[link] {
			continue
		}
		seen[link] = true
		if link >= maxLinks {
			t.reportRefusal(CodeLinkNumber, t.values[p].line, fmt.Sprintf("there is no link %s: links are numbered 0 to %d", text, maxLinks-1), "use another linknumber")
			continue
		}
		t.readLink(int(link), t.values[p].line)
	}
	if t.broadcast {
		t.links[0].mcast, t.links[0].mcastSet = address{ip: netip.MustParseAddr("255.255.255.255")}, true
	}

	if hasName || hasRing0 {
		t.findLocalID()
		t.readNodes()
		if !t.version.isBefore(version{3, 1, 0}) {
			t.localDefaults(common)
		}
	}
	t.checkLinks()
}

// checkLocalNode finds the node of this machine in the nodelist, and reports if there is
// none. isSearched is false if corosync itself does not look for it.
func (t *totemChecker) checkLocalNode(isSearched bool) {
	t.local.pos, t.local.found, t.local.certain = t.findLocal()
	t.local.idKnown = t.local.found
	switch {
	case len(t.conf.Nodes) == 0:
		t.local = localNode{certain: true}
		t.reportRefusal(CodeLocalNode, nil, "there is no nodelist, and corosync 3 needs one", "write a nodelist with all nodes")
	case !isSearched:
		t.local = localNode{certain: true}
		bindnet, _ := t.textAt("totem.interface.0.bindnetaddr")
		t.reportRefusal(CodeLocalNode, bindnet.line, "bindnetaddr, and a nodelist whose first node has neither a name nor a ring0_addr: corosync does not look for this machine in it",
			"remove bindnetaddr, and give every node a name and a ring0_addr")
	case t.local.found || !t.local.certain:
	case t.hasIdentifiableNode():
		t.reportRefusal(CodeLocalNode, nil, fmt.Sprintf("no node of the nodelist is this machine, %s: none has its name or an address of it", t.ownHostname()),
			"give the node the name that uname -n prints, or its ring0_addr an address of the machine")
	default:
		t.reportRefusal(CodeLocalNode, nil, "there is no node with a name or a ring0_addr, so corosync cannot know which one it is", "write a nodelist with all nodes")
	}
}

// hasIdentifiableNode reports whether a node has a name or a ring0_addr.
func (t *totemChecker) hasIdentifiableNode() bool {
	for p := range t.keysUnder("nodelist.node.") {
		if _, key, ok := nodeKey(p); ok && (key == "name" || key == "ring0_addr") {
			return true
		}
	}
	return false
}

func (t *totemChecker) ownHostname() string {
	if t.target.Here == nil {
		return "or another one"
	}
	return t.target.Here.Hostname
}

// leadingNumber returns the number at the beginning of s, as C does; 0 if there is none.
func leadingNumber(s string) uint32 {
	n, _, _ := scanUint(s)
	return n
}

// commonLinks returns the links on which this machine certainly has an address. These are
// the links of its node. If it is unknown which node it is, they are the links that all
// nodes have.
func (t *totemChecker) commonLinks() map[uint32]setting {
	of := map[uint32]map[uint32]setting{}
	for p := range t.keysUnder("nodelist.node.") {
		pos, key, ok := nodeKey(p)
		if !ok {
			continue
		}
		if of[pos] == nil {
			of[pos] = map[uint32]setting{}
		}
		s, isText := t.textAt(p)
		if link, ok := ringKey(key); ok && isText {
			of[pos][link] = s
		}
	}
	switch {
	case t.local.found:
		return of[t.local.pos]
	case t.local.certain:
		return nil
	}
	var common map[uint32]setting
	for _, pos := range slices.Sorted(maps.Keys(of)) {
		links := of[pos]
		if common == nil {
			common = maps.Clone(links)
		}
		maps.DeleteFunc(common, func(link uint32, _ setting) bool { _, ok := links[link]; return !ok })
	}
	for link, s := range common {
		s.vague = true
		common[link] = s
	}
	return common
}

// bindLocal sets bindnetaddr as config_convert_nodelist_to_interface does.
func (t *totemChecker) bindLocal(local map[uint32]setting) {
	for link, s := range local {
		t.setValue(fmt.Sprintf("totem.interface.%d.bindnetaddr", link), s)
	}
}

// readLink reads one link as get_interface_params does. l is the line that makes corosync
// read it.
func (t *totemChecker) readLink(n int, l *line) {
	link := &t.links[n]
	prefix := fmt.Sprintf("totem.interface.%d.", n)
	link.configured, link.read, link.line = true, true, l
	if s, ok := t.textAt(prefix + "bindnetaddr"); ok {
		link.bindnet = t.resolveSetting(s)
	}
	if s, ok := t.textAt(prefix + "mcastaddr"); ok {
		link.mcast, link.mcastSet, link.mcastLine = t.resolveSetting(s), true, s.line
	} else if _, named := t.textAt("totem.cluster_name"); named && t.usedTransport == "udp" {
		link.mcast, link.mcastSet = generatedMulticast(t.links[0]), true
	}
	if s, ok := t.textAt(prefix + "broadcast"); ok && s.text == "yes" {
		t.broadcast = true
	}
	link.port = t.numberOr(prefix+"mcastport", 5405)
	link.ttl = t.numberOr(prefix+"ttl", 1)
	link.priority = t.numberOr(prefix+"knet_link_priority", 1)
	if s, ok := t.textAt(prefix + "knet_transport"); ok && s.text != "udp" && s.text != "sctp" {
		t.reportRefusal(CodeKnetTransport, s.line, fmt.Sprintf("there is no knet_transport %q", s.text), "write udp, or remove the line")
	}
	for p := range t.keysUnder(prefix + "member.") {
		if _, ring0 := t.textAt("nodelist.node.0.ring0_addr"); ring0 {
			break
		}
		if s, ok := t.textAt(p); ok {
			link.members = append(link.members, member{t.resolveSetting(s), s.line})
		}
	}
}

func (t *totemChecker) numberOr(key string, unset uint64) uint64 {
	if s, ok := t.numberAt(key); ok {
		return s.n
	}
	return unset
}

// generatedMulticast returns a multicast address of the family that corosync generates
// for rings like r.
func generatedMulticast(r linkState) address {
	switch {
	case r.configured && r.bindnet.canWork() && r.bindnet.ipFamily() == 0:
		return address{}
	case r.bindnet.ipFamily() == 6:
		return address{ip: netip.MustParseAddr("ff15::1")}
	}
	return address{ip: netip.MustParseAddr("239.192.0.1")}
}

// resolveSetting resolves the value of a setting, and reports it if that fails.
func (t *totemChecker) resolveSetting(s setting) address {
	if s.vague {
		return address{}
	}
	a := t.resolveAddress(s.text, t.ipVersion)
	if !a.isKnown() {
		t.checkAddressText(s)
	}
	if a.failed && !t.failed[s.line] {
		t.failed[s.line] = true
		why := "it is no address, and this machine knows no such name"
		if ip, ok := parseAddr(s.text); ok {
			why = fmt.Sprintf("ip_version %s does not take it", t.ipVersion)
			if ip.Is4() {
				why = "it is of IPv4, and " + why
			} else {
				why = "it is of IPv6, and " + why
			}
		} else if s.text == "" {
			why = "it is empty"
		}
		t.reportRefusal(CodeUnresolvable, s.line, fmt.Sprintf("%q is no address to use: %s", s.text, why), remedyAddress(s.text))
	}
	return a
}

// checkAddressText reports a setting that cannot be an address, as far as its text shows.
// Only the machine itself could tell whether corosync refuses it.
func (t *totemChecker) checkAddressText(s setting) {
	if !isAddress(s.text) && !t.failed[s.line] {
		t.failed[s.line] = true
		t.report(CodeUnresolvable, Accepted, t.sourceLine(s.line), fmt.Sprintf("%q is neither an IP address nor a name that a machine can have", s.text), remedyAddress(s.text))
	}
}

// localDefaults does what configure_link_params does. A link on which the node has an
// address gets a priority and a port, even if the file sets them to 0.
func (t *totemChecker) localDefaults(local map[uint32]setting) {
	for n := range t.links {
		link := &t.links[n]
		if _, ok := local[uint32(n)]; ok {
			if link.priority == 0 {
				link.priority = 1
			}
			if link.port == 0 {
				link.port = 5405
			}
		} else if !t.local.certain && !t.local.found {
			link.vague = true
		}
	}
}

// checkLinks checks links as totem_config_validate and totem_volatile_config_validate do.
func (t *totemChecker) checkLinks() {
	var inUse []int
	for n, link := range t.links {
		if link.configured {
			inUse = append(inUse, n)
		}
	}
	if len(inUse) == 0 {
		if t.local.found || !t.local.certain {
			t.reportRefusal(CodeNoLinks, nil, "no node has an address", "give every node a ring0_addr")
		}
		return
	}
	for _, n := range inUse {
		t.checkLink(n)
	}
	if t.usedTransport != "knet" && len(inUse) > 1 {
		t.reportRefusal(CodeManyLinks, t.links[inUse[1]].line, fmt.Sprintf("%d links, and transport %s has one: only knet has several", len(inUse), t.usedTransport),
			"write transport: knet, or take all but ring0_addr and interface 0 out")
	}
	if len(inUse) < 2 {
		return
	}
	first := len(t.links[inUse[0]].members)
	for i := range first {
		if _, ok := t.textAt(fmt.Sprintf("nodelist.node.%d.name", i)); !ok {
			t.reportRefusal(CodeNodeName, t.nodeLine(uint32(i)), fmt.Sprintf("node %d of the nodelist has no name, which each needs where there are several links", i+1),
				"give the node the name that uname -n prints on it")
		}
	}
	t.checkUnevenLinks(inUse)
}

// checkUnevenLinks reports nodes that lack links of the others. corosync itself only
// compares how many nodes each link has.
func (t *totemChecker) checkUnevenLinks(inUse []int) {
	first := len(t.links[inUse[0]].members)
	by, said := Accepted, false
	if slices.ContainsFunc(inUse, func(n int) bool { return len(t.links[n].members) != first }) {
		by = ByTest
	}
	for _, pos := range t.nodePositions() {
		if _, any := t.firstAddress(pos); !any {
			continue // a node without any address is reported elsewhere
		}
		for _, n := range inUse {
			link := t.links[n]
			_, has := t.textAt(fmt.Sprintf("nodelist.node.%d.ring%d_addr", pos, n))
			switch {
			case has || len(link.members) == 0:
			case t.isLocalNode(pos) && !link.read && !link.vague: // checkLink has reported it
				said = true
			default:
				t.reportMissingAddress(by, pos, n, fmt.Sprintf("%s has no address on link %d, which other nodes have", t.nodeName(pos), n))
				said = true
			}
		}
	}
	if by == Accepted {
		return
	}
	for _, n := range inUse {
		switch count := len(t.links[n].members); {
		case count == 0:
			t.reportRefusal(CodeUnevenLinks, t.links[n].line, fmt.Sprintf("no node has an address on link %d, which this section is about", n),
				fmt.Sprintf("remove the section, or give every node a ring%d_addr", n))
		case count != first && !said:
			t.reportRefusal(CodeUnevenLinks, t.links[n].line, fmt.Sprintf("link %d has addresses of %d nodes, and link %d of %d: all nodes must have the same links", n, count, inUse[0], first),
				fmt.Sprintf("give every node a ring%d_addr, or take the link out everywhere", n))
		}
	}
}

// reportMissingAddress reports that a node has no address on a link.
func (t *totemChecker) reportMissingAddress(by Refusal, pos uint32, link int, message string) {
	key := linkKey(link)
	t.addFinding(t.sourceLine(t.nodeLine(pos)), Finding{Code: CodeUnevenLinks, Message: message, Remedy: fmt.Sprintf("give the node a %s, or take the link out everywhere", key), RefusedBy: by, missing: key})
}

func (t *totemChecker) isLocalNode(pos uint32) bool { return t.local.found && t.local.pos == pos }

// nodeName returns a name for the node at that place of the list.
func (t *totemChecker) nodeName(pos uint32) string {
	prefix := fmt.Sprintf("nodelist.node.%d.", pos)
	if s, ok := t.textAt(prefix + "name"); ok && s.text != "" {
		return s.text
	}
	if s, ok := t.firstAddress(pos); ok {
		return s.text
	}
	return fmt.Sprintf("node %d of the nodelist", pos+1)
}

// checkLink checks link n by itself.
func (t *totemChecker) checkLink(n int) {
	link := t.links[n]
	t.checkMixedFamilies(n)
	if link.vague {
		return
	}
	if !link.read {
		if t.local.found {
			t.reportMissingAddress(ByTest, t.local.pos, n, fmt.Sprintf("this node, %s, has no address on link %d, which other nodes have", t.nodeName(t.local.pos), n))
		}
		return
	}
	if t.usedTransport == "udp" && !link.mcastSet {
		t.reportRefusal(CodeMulticast, link.line, fmt.Sprintf("link %d has no multicast address, and without a cluster_name none can be made", n), "write a cluster_name in the totem section")
	}
	if link.port == 0 {
		t.reportRefusal(CodePort, link.line, fmt.Sprintf("link %d has no port", n), "remove mcastport, or give this node an address on the link")
	}
	if t.usedTransport != "udp" && link.ttl != 1 {
		t.reportRefusal(CodeLinkOption, t.optionLine(n, "ttl", link), fmt.Sprintf("link %d has a ttl, which is for transport udp only", n), "remove ttl")
	}
	if t.usedTransport != "knet" && link.priority != 1 {
		t.reportRefusal(CodeLinkOption, t.optionLine(n, "knet_link_priority", link), fmt.Sprintf("link %d has a knet_link_priority, which is for transport knet only", n), "remove knet_link_priority")
	}
	if link.mcast.ipFamily() == 6 && t.local.id == 0 && t.local.idKnown {
		t.reportRefusal(CodeNodeID, link.line, fmt.Sprintf("link %d is of IPv6, and this node has no nodeid", n), "give every node a nodeid")
	}
	if t.usedTransport == "udp" && !t.broadcast && link.mcastSet && link.mcast.canWork() && link.bindnet.canWork() {
		t.checkMulticast(n, link)
	}
}

// checkMixedFamilies reports IPv4 and IPv6 on one link.
func (t *totemChecker) checkMixedFamilies(n int) {
	var first member
	for _, m := range t.links[n].members {
		switch {
		case first.ipFamily() == 0:
			first = m
		case m.ipFamily() != 0 && m.ipFamily() != first.ipFamily():
			t.reportRefusal(CodeMixedFamilies, m.line, fmt.Sprintf("link %d has addresses of IPv4 and IPv6: %s and %s", n, first.ip, m.ip), "use addresses of one family on a link")
		}
	}
}

func (t *totemChecker) optionLine(n int, key string, link linkState) *line {
	if s, ok := t.values[fmt.Sprintf("totem.interface.%d.%s", n, key)]; ok {
		return s.line
	}
	return link.line
}

func (t *totemChecker) checkMulticast(n int, link linkState) {
	m := link.mcast.ipFamily()
	_, bound := t.textAt(fmt.Sprintf("totem.interface.%d.bindnetaddr", n))
	if m != 0 && (link.bindnet.isKnown() || !bound) && m != link.bindnet.ipFamily() {
		t.reportRefusal(CodeMulticast, cmp.Or(link.mcastLine, link.line), fmt.Sprintf("link %d: the multicast address is not of the family of the node's address", n), "write a mcastaddr of the same family, or none")
	}
	if m == 4 && link.mcast.ip.As4()[0]>>4 != 0xE {
		t.reportRefusal(CodeMulticast, cmp.Or(link.mcastLine, link.line), fmt.Sprintf("link %d: %s is no multicast address", n, link.mcast.ip), "write a mcastaddr from 239.0.0.0/8, or none")
	}
}
