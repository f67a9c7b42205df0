package interfaces

import (
	"cmp"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
)

var portCodes = []CodeInfo{
	{CodePortTwice, Bad, "an interface is a port of two bridges or bonds"},
	{CodePortAddress, Bad, "a port of a bridge or a bond has an address or uses DHCP, which does not work there"},
	{CodeBondNoWatch, Warning, "a bond does not notice that a port is dead"},
	{CodeBondPrimary, Bad, "the primary port of a bond is none of its ports"},
	{CodeSTPDelay, Warning, "a bridge with STP has a forward delay below 2 s"},
	{CodeNotAuto, Bad, "a bridge, bond or VLAN does not come up at boot; a warning if that can be on purpose"},
	{CodeVLANPlace, Warning, "a VLAN is on a bridge that does not know VLANs"},
	{CodeVLANBlocked, Warning, "the node's own VLAN is not in bridge-vids, so it does not reach the ports of the bridge"},
	{CodeMTU, Bad, "a port or parent has a smaller MTU than what uses it"},
	{CodeName, Bad, "a name that is too long, or that Proxmox VE does not take for what it is"},
}

// checkPorts reports ports with two masters, or with an address.
func (c *checker) checkPorts() {
	masters := map[string]*entry{}
	for _, e := range c.entriesByBoot() {
		for _, name := range e.ports {
			if other := masters[name]; other != nil {
				c.report(CodePortTwice, e.portLine(), "take it out of one of them",
					"%s is a port of %s, and of %s", name, e.Name, other.Name).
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
		c.report(CodePortAddress, port.lineOf("address"), "move the address to "+shorten(master.Name),
			"%s has an address, and is a port of %s", port.Name, master.Name).about(port.Name, master.Name).errorIf(isInEffect)
	case port.usesDHCP:
		c.report(CodePortAddress, port.Line, "change dhcp to manual; if DHCP is needed, use it on "+shorten(master.Name),
			"%s gets an address by DHCP, and is a port of %s", port.Name, master.Name).about(port.Name, master.Name).
			errorIf(isInEffect && !master.usesDHCP) // if the master asks too, the machine gets its address there
	}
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
			f := c.report(CodeRefused, e.portLine(), "name each port",
				"%s: Proxmox VE takes %s for a port, so its GUI cannot save the network", e.Name, e.Ports[k])
			f.about(e.Name, "ports").RefusedBy = []Program{ProxmoxVE}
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
			c.report(CodeNotAuto, e.Line, "write auto "+shorten(e.Name)+" above its iface line",
				"%s does not come up when the machine starts", e.Name).
				about(e.Name, "").errorIf(isMeant[e.Name] || isNeeded)
		}
	}
}

func (c *checker) checkNames() {
	for _, e := range c.entries {
		isNoDevice := c.Program == Ifupdown && !e.comesUp && e.Kind == NIC // a profile, or there for inherits
		if len(e.Name) > 15 && !isNoDevice && !strings.ContainsAny(e.Name, "$[") {
			f := c.report(CodeName, e.Line, "use at most 15 characters", "the name %s is too long for Linux", quote(e.Name)).
				about(e.Name, "length")
			if e.Kind == NIC && c.target.isPlainFile() {
				f.Severity, f.Message = Warning, f.Message+", unless it is an alternative name of a NIC"
			}
		}
		if e.Kind == Bond && !bondName.MatchString(e.Name) && c.target.has(ProxmoxVE) {
			c.report(CodeName, e.Line, "call it bond0, bond1 or so",
				"Proxmox VE does not take %s for a bond, and loses its ports when the GUI changes the network", e.Name).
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
			c.report(CodeBondNoWatch, e.Line, "add the line: bond-miimon 100",
				"%s does not notice that a port has no carrier", e.Name).about(e.Name, "")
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
			c.report(CodeBondPrimary, e.lineOf("bond-primary"), "name one of its ports",
				"%s: the primary port %s is none of its ports", e.Name, quote(primary)).
				about(e.Name, "")
		}
	}
}

func (c *checker) checkBridges() {
	for _, e := range c.entries {
		delay, err := strconv.ParseFloat(e.Value("bridge-fd"), 64)
		if stp := e.Value("bridge-stp"); (stp == "on" || stp == "yes") && err == nil && delay < 2 {
			c.report(CodeSTPDelay, e.lineOf("bridge-fd"), "set bridge-fd to 2 or more, or bridge-stp to off",
				"%s has STP on, and Linux refuses a forward delay below 2 s with it", e.Name).about(e.Name, "")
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
				c.report(CodeMTU, e.lineOf("mtu"), "set the MTU of "+shorten(lower.Name)+" first",
					"%s has an MTU of %d, and %s below it only %d",
					e.Name, e.mtu, lower.Name, mtu).about(e.Name, lower.Name).errorIf(!isRaised)
			}
		}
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
