package ifupdown

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/internal/lists"
)

// Codes of faults in bridges, bonds and VLANs.
const (
	CodePortTwice   Code = "port-twice"
	CodePortAddress Code = "port-address"
	CodeBondNoWatch Code = "bond-unwatched"
	CodeBondPrimary Code = "bond-primary"
	CodeSTPDelay    Code = "stp-delay"
	CodeNotAuto     Code = "not-auto"
	CodeVLANPlace   Code = "vlan-on-bridge"
	CodeVLANBlocked Code = "vlan-not-allowed"
	CodeMTU         Code = "port-mtu"
	CodeName        Code = "interface-name"

	codeBondMTU Code = "bond-mtu"
)

var portCodes = []CodeInfo{
	{CodePortTwice, Bad, "an interface is a port of two bridges or bonds"},
	{CodePortAddress, Bad, "a bridge or bond port has an address or uses DHCP, neither of which works on a port"},
	{CodeBondNoWatch, Warning, "a bond has no link monitoring, so it cannot detect a failed port"},
	{CodeBondPrimary, Bad, "bond-primary is not one of the bond's ports"},
	{CodeSTPDelay, Warning, "a bridge has STP enabled and a forward delay of less than 2 seconds"},
	{CodeNotAuto, Bad, "a bridge, bond or VLAN does not come up at boot (only a warning if this may be intentional)"},
	{CodeVLANPlace, Warning, "a VLAN is on a bridge that is not VLAN-aware"},
	{CodeVLANBlocked, Warning, "the node's own VLAN is not in bridge-vids, so its traffic does not reach the bridge ports"},
	{CodeMTU, Bad, "an interface has a larger MTU than one of its ports or its parent interface"},
	{codeBondMTU, Warning, "a bond has a smaller MTU than one of its ports, and overrides it"},
	{CodeName, Bad, "an interface name is too long, or Proxmox VE does not recognize it as a bond name"},
}

// checkPorts reports ports with two masters, or with an address.
func (c *checker) checkPorts() {
	masters := map[string]*entry{}
	for _, e := range c.entriesByBoot() {
		for _, name := range e.ports {
			if other := masters[name]; other != nil {
				c.report(CodePortTwice, e.portLine(), "Remove the port from one of the two interfaces.",
					"%s is a port of both %s and %s", name, e.Name, other.Name).
					about(e.Name, name).errorIf(e.comesUp)
				continue
			}
			masters[name] = e
			if port := c.byName[name]; port != nil {
				c.checkPortAddress(port, e)
			}
		}
	}
}

func (c *checker) checkPortAddress(port, master *entry) {
	// ifupdown2 sets up a port with its master. ifupdown does so only if the port has an auto line.
	isInEffect := master.comesUp && (port.atBoot || c.Program != Ifupdown)
	isRouted := func(p netip.Prefix) bool { return !p.Addr().IsLinkLocalUnicast() }
	switch {
	case slices.ContainsFunc(port.Addresses, isRouted):
		remedy := fmt.Sprintf("Move the address to %s, with any netmask and gateway. Use the manual method for %s",
			shorten(master.Name), shorten(port.Name))
		if len(master.Addresses) == 0 && !master.usesDHCP {
			remedy += ", and the static method for " + shorten(master.Name)
		}
		c.report(CodePortAddress, port.lineOf("address"), remedy+".",
			"%s is a port of %s and should not have its own address", port.Name, master.Name).
			about(port.Name, master.Name).errorIf(isInEffect)
		c.propose(func(f *File) { f.moveAddress(port, master) })
	case port.usesDHCP:
		c.report(CodePortAddress, port.Line,
			fmt.Sprintf("Change the method from dhcp to manual. If you need DHCP, enable it on %s instead.", shorten(master.Name)),
			"%s is a port of %s and should not use DHCP", port.Name, master.Name).about(port.Name, master.Name).
			errorIf(isInEffect && !master.usesDHCP) // if the master asks too, the machine gets its address there
		c.proposeText(port.Line, func(text string) string { return strings.Replace(text, "dhcp", "manual", 1) })
	}
}

// moveAddress follows the remedy for a port that has an address.
func (f *File) moveAddress(port, master *entry) {
	var moved []string
	for _, option := range []string{"address", "netmask", "gateway"} {
		if port.has(option) {
			l := &f.lines[port.lineOf(option)-1]
			moved = append(moved, l.text)
			l.text = "#"
		}
	}
	from := &f.lines[port.Line-1]
	from.text = strings.Replace(from.text, "static", "manual", 1)
	if master.Line > 0 && len(master.Addresses) == 0 {
		to := &f.lines[master.Line-1]
		to.text = strings.Replace(to.text, "manual", "static", 1)
	}
	f.insertLines(master.Line, moved...)
}

// portLine returns the line that names the ports.
func (e *entry) portLine() int {
	if e.Kind == Bridge {
		return e.lineOf("bridge-ports")
	}
	return e.lineOf("bond-slaves")
}

// checkPortKeywords reports patterns for ports on Proxmox VE, which takes them for names.
func (c *checker) checkPortKeywords() {
	if !c.target.has(ProxmoxVE) {
		return
	}
	for _, e := range c.entries {
		if k := slices.IndexFunc(e.Ports, func(word string) bool { return slices.Contains(portKeywords, word) }); k >= 0 {
			f := c.report(CodeRefused, e.portLine(), "List each port by name.",
				"%s: Proxmox VE treats the keyword %s as a port name, so its GUI cannot save network changes", e.Name, e.Ports[k])
			f.about(e.Name, "ports").RefusedBy = []Program{ProxmoxVE}
		}
	}
}

// checkPortPatterns reports patterns and lists that are read as the name of one port. On a node,
// package cluster finds them among the missing ports.
func (c *checker) checkPortPatterns() {
	if !c.target.isPlainFile() || c.outline.isTemplate {
		return
	}
	for _, e := range c.entries {
		for _, name := range e.ports {
			if strings.ContainsAny(name, "[*?,") && !strings.Contains(name, "$") {
				c.report(CodePortMissing, e.portLine(), "List each port by name, separated by spaces.",
					"%s: %s is not expanded, but read as the name of a single port", e.Name, quote(name)).
					about(e.Name, name).errorIf(e.comesUp)
			}
		}
	}
}

// checkBoot reports bridges, bonds and VLANs that do not come up at boot. That can be on purpose,
// unless an auto line is in the wrong place, or the machine needs the interface to be reached.
func (c *checker) checkBoot() {
	isMeant := map[string]bool{}
	for _, l := range c.outline.bootLines {
		for name := range strings.FieldsSeq(l.Value) {
			isMeant[name] = true
		}
	}
	hasNetwork, hasGateway := c.outline.hasSources, c.outline.hasSources
	for _, e := range c.entries {
		hasNetwork = hasNetwork || e.comesUp && e.Kind != Loopback
		hasGateway = hasGateway || e.comesUp && (len(e.Gateways) > 0 || e.usesDHCP)
	}
	for _, e := range c.entries {
		isMade := slices.Contains([]Kind{Bridge, Bond, VLAN}, e.Kind) && !e.isOVS()
		if isMade && !e.comesUp && !e.isUsed && !c.isProfile(e) {
			isNeeded := !hasNetwork || len(e.Gateways) > 0 && !hasGateway
			c.report(CodeNotAuto, e.Line, fmt.Sprintf(`Add "auto %s" above the iface line.`, shorten(e.Name)),
				"%s will not come up at boot", e.Name).
				about(e.Name, "").errorIf(isMeant[e.Name] || isNeeded)
			c.proposeLine(e.Line, "auto "+e.Name)
		}
	}
}

func (c *checker) checkNames() {
	for _, e := range c.entries {
		isNoDevice := c.Program == Ifupdown && !e.comesUp && e.Kind == NIC // a profile, or there for inherits
		if len(e.Name) > 15 && !isNoDevice && !strings.ContainsAny(e.Name, "$[") {
			f := c.report(CodeName, e.Line, "Use a name of at most 15 characters.", "the name %s is too long for Linux", quote(e.Name)).
				about(e.Name, "length")
			if e.Kind == NIC && c.target.isPlainFile() {
				f.Severity = Warning
				f.Message = fmt.Sprintf("the name %s is too long for Linux, unless it is a NIC's alternative name (altname)", quote(e.Name))
			}
		}
		if e.Kind == Bond && !bondName.MatchString(e.Name) && c.target.has(ProxmoxVE) {
			c.report(CodeName, e.Line, "Use a name such as bond0 or bond1.",
				"Proxmox VE does not recognize %s as a bond and will drop its ports when the network is edited in the GUI", e.Name).
				about(e.Name, "bond")
		}
	}
}

// selfWatchingModes are the modes in which Linux sets bond-miimon itself (bond_option_mode_set).
var selfWatchingModes = []string{"802.3ad", "balance-tlb", "balance-alb"}

func (c *checker) checkBonds() {
	for _, e := range c.entries {
		if e.Kind != Bond || e.isOVS() {
			continue
		}
		miimon := e.Value("bond-miimon")
		setsWatch := func(name string) bool { // ifenslave also reads the options of a bond in the stanza of a port
			port := c.byName[name]
			return port != nil && port.has("bond-master") && port.has("bond-miimon")
		}
		hasDefault := slices.Contains(selfWatchingModes, BondMode(e.Value("bond-mode"))) || slices.ContainsFunc(e.ports, setsWatch)
		if (miimon == "0" || miimon == "" && !hasDefault) && !e.has("bond-arp-interval") {
			c.report(CodeBondNoWatch, e.Line, `Add the line "bond-miimon 100" to the bond's stanza.`,
				"%s has no link monitoring, so it cannot detect a failed port", e.Name).about(e.Name, "")
		}
		primary, _ := cutComment(e.Value("bond-primary"))
		isPrimary := map[string]bool{primary: true}
		if c.Program == Ifupdown { // ifenslave takes the first one of a list that is a port
			for name := range strings.FieldsSeq(primary) {
				isPrimary[name] = true
			}
		}
		knowsPorts := len(e.ports) > 0 && len(e.ports) == len(e.Ports)
		if primary != "" && knowsPorts && !slices.ContainsFunc(e.ports, func(name string) bool { return isPrimary[name] }) {
			c.report(CodeBondPrimary, e.lineOf("bond-primary"), "Set bond-primary to one of the bond's ports.",
				"%s: bond-primary %s is not a port of this bond", e.Name, quote(primary)).
				about(e.Name, "")
		}
	}
}

func (c *checker) checkBridges() {
	for _, e := range c.entries {
		delay, err := strconv.ParseFloat(e.Value("bridge-fd"), 64)
		if stp := e.Value("bridge-stp"); (stp == "on" || stp == "yes") && err == nil && delay < 2 {
			c.report(CodeSTPDelay, e.lineOf("bridge-fd"), "Set bridge-fd to 2 or more, or set bridge-stp to off.",
				"%s: Linux requires a forward delay of at least 2 seconds when STP is enabled", e.Name).about(e.Name, "")
		}
	}
}

var setsMTU = regexp.MustCompile(`\bmtu\b`)

// checkMTU reports ports and parents with a smaller MTU than what uses them. A bond gives its MTU
// to its ports.
func (c *checker) checkMTU() {
	known := map[*entry]int{}
	for _, e := range c.entries {
		if e.Kind == Bond || e.mtu == 0 || c.effectiveMTU(e, known) == unknownMTU {
			continue
		}
		for _, name := range append([]string{e.Parent}, e.ports...) {
			lower := c.byName[name]
			if lower != nil && lower.mtu == 0 && lower.Kind == VLAN { // its parent is the one to change
				lower = c.byName[shorten(lower.Parent)]
			}
			if lower == nil {
				continue
			}
			if mtu := c.effectiveMTU(lower, known); mtu < e.mtu {
				isRaised := c.Program == Ifupdown && lower.mtu == 0 // by the hooks for bridges and VLANs
				c.report(CodeMTU, e.lineOf("mtu"), fmt.Sprintf("Increase the MTU of %s first.", shorten(lower.Name)),
					"%s has MTU %d, but the underlying interface %s only has MTU %d",
					e.Name, e.mtu, lower.Name, mtu).about(e.Name, lower.Name).errorIf(!isRaised)
			}
		}
	}
}

// checkBondMTU reports bonds that lower the MTU of their ports. It leaves out those that checkMTU has named.
func (c *checker) checkBondMTU() {
	isNamed := map[string]bool{}
	for _, f := range c.findings {
		if f.Code == CodeMTU {
			isNamed[f.Subject] = true
		}
	}
	known := map[*entry]int{}
	for _, e := range c.entries {
		if e.Kind != Bond || e.isOVS() || isNamed[e.Name] {
			continue
		}
		mtu := c.effectiveMTU(e, known)
		ports := lists.Filter(c.below(e), func(port *entry) bool { return port.mtu > mtu })
		if len(ports) == 0 {
			continue
		}
		port := slices.MinFunc(ports, func(a, b *entry) int { return cmp.Compare(a.mtu, b.mtu) })
		c.report(codeBondMTU, e.lineOf("mtu"),
			fmt.Sprintf(`Set "mtu %d" on %s, if the switches and the other nodes use that MTU.`, port.mtu, shorten(e.Name)),
			"%s and its ports run with MTU %d, because the bond overrides the MTU %d of %s",
			e.Name, mtu, port.mtu, port.Name).about(e.Name, "")
	}
}

const (
	usualMTU   = 1500
	unknownMTU = math.MaxInt // large enough for everything that is built on it
)

// effectiveMTU returns the MTU that an interface gets. Without an mtu line, a VLAN has that of its
// parent, and a bridge the smallest one of its ports. known has the results so far.
func (c *checker) effectiveMTU(e *entry, known map[*entry]int) int {
	if mtu, isKnown := known[e]; isKnown {
		return mtu
	}
	known[e] = unknownMTU // also for interfaces that are built on each other
	if e.runs(setsMTU) || e.has("ovs-mtu") {
		return unknownMTU
	}
	mtu := cmp.Or(e.mtu, usualMTU)
	if below := c.below(e); e.mtu == 0 && (e.Kind == VLAN || e.Kind == Bridge) && len(below) > 0 {
		if len(below) >= len(e.ports) { // else a port has no stanza, and so the usual MTU
			mtu = unknownMTU
		}
		for _, lower := range below {
			mtu = min(mtu, c.effectiveMTU(lower, known))
		}
	}
	known[e] = mtu
	return mtu
}
