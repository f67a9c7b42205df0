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
		t.reportRefusal(CodeLinkMode, s.line, fmt.Sprintf("invalid link_mode %q; expected passive, active or rr", s.text),
			`Set "link_mode: passive", or remove the line.`)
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
			t.reportRefusal(CodeLinkNumber, t.values[p].line, fmt.Sprintf("invalid link number %s; expected 0 to %d", text, maxLinks-1),
				"Use a valid linknumber.")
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
		t.reportRefusal(CodeLocalNode, nil, "the nodelist is missing; corosync 3 requires one",
			"Add a nodelist section that lists all nodes.")
	case !isSearched:
		t.local = localNode{certain: true}
		bindnet, _ := t.textAt("totem.interface.0.bindnetaddr")
		t.reportRefusal(CodeLocalNode, bindnet.line,
			"corosync cannot identify the local node because bindnetaddr is set and the first node has no name or ring0_addr",
			"Remove bindnetaddr, and set name and ring0_addr for every node.")
	case t.local.found || !t.local.certain:
	case t.hasIdentifiableNode():
		t.reportRefusal(CodeLocalNode, nil,
			fmt.Sprintf("this machine (%s) is not in the nodelist; no entry matches its host name or addresses", t.ownHostname()),
			"Set the node's name to the output of uname -n, or set its ring0_addr to one of the machine's addresses.")
	default:
		t.reportRefusal(CodeLocalNode, nil, "no node has a name or a ring0_addr, so corosync cannot identify the local node",
			"Add a nodelist section that lists all nodes.")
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
		return "host name unknown"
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
		t.reportRefusal(CodeKnetTransport, s.line, fmt.Sprintf("invalid knet_transport %q", s.text),
			`Set "knet_transport: udp", or remove the line.`)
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
		why := "it is neither an IP address nor a host name that this machine can resolve"
		if ip, ok := parseAddr(s.text); ok && ip.Is4() {
			why = fmt.Sprintf("IPv4 addresses are not allowed when ip_version is %s", t.ipVersion)
		} else if ok {
			why = fmt.Sprintf("IPv6 addresses are not allowed when ip_version is %s", t.ipVersion)
		} else if s.text == "" {
			why = "the value is empty"
		}
		t.reportRefusal(CodeUnresolvable, s.line, fmt.Sprintf("cannot use address %q: %s", s.text, why), remedyAddress(s.text))
	}
	return a
}

// checkAddressText reports a setting that cannot be an address, as far as its text shows.
// Only the machine itself could tell whether corosync refuses it.
func (t *totemChecker) checkAddressText(s setting) {
	if !isAddress(s.text) && !t.failed[s.line] {
		t.failed[s.line] = true
		t.report(CodeUnresolvable, Accepted, t.sourceLine(s.line), fmt.Sprintf("%q is not a valid IP address or host name", s.text),
			remedyAddress(s.text))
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
			t.reportRefusal(CodeNoLinks, nil, "no node has an address", "Set ring0_addr for every node.")
		}
		return
	}
	for _, n := range inUse {
		t.checkLink(n)
	}
	if t.usedTransport != "knet" && len(inUse) > 1 {
		t.reportRefusal(CodeManyLinks, t.links[inUse[1]].line,
			fmt.Sprintf("%d links are configured, but the %s transport supports only one; multiple links require knet", len(inUse),
				t.usedTransport),
			`Set "transport: knet", or remove all links except link 0.`)
	}
	if len(inUse) < 2 {
		return
	}
	first := len(t.links[inUse[0]].members)
	for i := range first {
		if _, ok := t.textAt(fmt.Sprintf("nodelist.node.%d.name", i)); !ok {
			t.reportRefusal(CodeNodeName, t.nodeLine(uint32(i)),
				fmt.Sprintf("nodelist entry %d has no name; names are required when there are multiple links", i+1),
				"Set name to the node's host name, as shown by uname -n.")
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
				t.reportMissingAddress(by, pos, n, fmt.Sprintf("%s has no address on link %d, but other nodes do", t.nodeName(pos), n))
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
			t.reportRefusal(CodeUnevenLinks, t.links[n].line,
				fmt.Sprintf("this section configures link %d, but no node has an address on that link", n),
				fmt.Sprintf("Remove the section, or set ring%d_addr for every node.", n))
		case count != first && !said:
			t.reportRefusal(CodeUnevenLinks, t.links[n].line,
				fmt.Sprintf("link %d and link %d have different numbers of nodes (%d and %d); all nodes must have the same links",
					n, inUse[0], count, first),
				fmt.Sprintf("Set ring%d_addr for every node, or remove the link from all nodes.", n))
		}
	}
}

// reportMissingAddress reports that a node has no address on a link.
func (t *totemChecker) reportMissingAddress(by Refusal, pos uint32, link int, message string) {
	key := linkKey(link)
	t.addFinding(t.sourceLine(t.nodeLine(pos)),
		Finding{Code: CodeUnevenLinks, Message: message,
			Remedy: fmt.Sprintf("Set %s for the node, or remove the link from all nodes.", key), RefusedBy: by, missing: key})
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
	return fmt.Sprintf("nodelist entry %d", pos+1)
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
			t.reportMissingAddress(ByTest, t.local.pos, n,
				fmt.Sprintf("this node (%s) has no address on link %d, but other nodes do", t.nodeName(t.local.pos), n))
		}
		return
	}
	if t.usedTransport == "udp" && !link.mcastSet {
		t.reportRefusal(CodeMulticast, link.line,
			fmt.Sprintf("link %d has no multicast address, and corosync cannot generate one without a cluster_name", n),
			"Set cluster_name in the totem section.")
	}
	if link.port == 0 {
		t.reportRefusal(CodePort, link.line, fmt.Sprintf("link %d has no port", n),
			"Remove mcastport, or give this node an address on the link.")
	}
	if t.usedTransport != "udp" && link.ttl != 1 {
		t.reportRefusal(CodeLinkOption, t.optionLine(n, "ttl", link),
			fmt.Sprintf("ttl is set on link %d, but only the udp transport supports it", n), "Remove the ttl setting.")
	}
	if t.usedTransport != "knet" && link.priority != 1 {
		t.reportRefusal(CodeLinkOption, t.optionLine(n, "knet_link_priority", link),
			fmt.Sprintf("knet_link_priority is set on link %d, but only the knet transport supports it", n),
			"Remove the knet_link_priority setting.")
	}
	if link.mcast.ipFamily() == 6 && t.local.id == 0 && t.local.idKnown {
		t.reportRefusal(CodeNodeID, link.line, fmt.Sprintf("link %d uses IPv6, which requires a nodeid, but this node has none", n),
			"Set a nodeid for every node.")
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
			t.reportRefusal(CodeMixedFamilies, m.line, fmt.Sprintf("link %d mixes IPv4 and IPv6 addresses: %s and %s", n, first.ip, m.ip),
				"Use the same IP version for all addresses on a link.")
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
		t.reportRefusal(CodeMulticast, cmp.Or(link.mcastLine, link.line),
			fmt.Sprintf("link %d: the multicast address and the node's address use different IP versions", n),
			"Use a mcastaddr with the same IP version as the node's address, or remove mcastaddr.")
	}
	if m == 4 && link.mcast.ip.As4()[0]>>4 != 0xE {
		t.reportRefusal(CodeMulticast, cmp.Or(link.mcastLine, link.line),
			fmt.Sprintf("link %d: %s is not a multicast address", n, link.mcast.ip), "Use an address in 239.0.0.0/8, or remove mcastaddr.")
	}
}
