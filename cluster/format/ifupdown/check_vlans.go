package ifupdown

import (
	"cmp"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// isVLANAware reports whether the interface is a bridge that filters VLANs.
func (e *entry) isVLANAware() bool {
	value, _ := cutComment(e.Value("bridge-vlan-aware"))
	return e.Kind == Bridge && !slices.Contains([]string{"", "no", "off", "0"}, value)
}

// vlansByParent returns the VLANs of Linux, by the name of the interface that they are on.
func (c *checker) vlansByParent() map[string][]*entry {
	vlans := map[string][]*entry{}
	for _, e := range c.entries {
		if e.Kind == VLAN && !e.isOVS() {
			vlans[e.Parent] = append(vlans[e.Parent], e)
		}
	}
	return vlans
}

// checkVLANs reports VLANs with a number that does not exist, or on a bridge that does not know
// VLANs.
func (c *checker) checkVLANs() {
	vlans := c.vlansByParent()
	for _, e := range c.entries {
		if m := vlanName.FindStringSubmatch(e.Name); m != nil && e.Kind == VLAN && !e.has("vlan-id") && !isBetween(0, 4094)(m[2]) {
			c.report(CodeBadValue, e.Line, "Use a VLAN ID between 1 and 4094.", "%s: invalid VLAN ID %s", e.Name, m[2]).
				about(e.Name, "vlan-id")
		}
		if e.Kind != Bridge || e.isVLANAware() {
			continue
		}
		for _, vlan := range vlans[e.Name] {
			c.report(CodeVLANPlace, vlan.Line,
				`Create the VLAN on a port of the bridge instead, or add "bridge-vlan-aware yes" to the bridge.`,
				"%s is a VLAN on bridge %s, which is not VLAN-aware", vlan.Name, e.Name).about(vlan.Name, "")
		}
	}
}

var (
	vlanNumber = regexp.MustCompile(`(?:\.|^vlan)(\d+)$`)
	addsVLAN   = regexp.MustCompile(`\bbridge\s+vlan\s+add\b`)
)

// checkBridgeVLANs reports VLANs of the node itself that no port of their bridge carries.
// ifupdown2 adds such a VLAN to the bridge, but not to its ports.
func (c *checker) checkBridgeVLANs() {
	if c.Program != Ifupdown2 || slices.ContainsFunc(c.entries, func(e *entry) bool { return e.runs(addsVLAN) }) {
		return
	}
	vlans := c.vlansByParent()
	listed := map[string]*big.Int{}
	for _, e := range c.entries {
		listed[e.Name] = e.listedVLANs()
	}
	for _, bridge := range c.entries {
		if len(vlans[bridge.Name]) == 0 || len(bridge.Ports) == 0 || !bridge.isVLANAware() {
			continue
		}
		carried := new(big.Int).SetBit(listed[bridge.Name], 1, 1) // VLAN 1 is the default
		for _, port := range bridge.ports {
			carried.Or(carried, cmp.Or(listed[port], new(big.Int)))
		}
		for _, vlan := range vlans[bridge.Name] {
			number := vlan.Value("vlan-id")
			if m := vlanNumber.FindStringSubmatch(vlan.Name); number == "" && m != nil {
				number = m[1]
			}
			id, _ := strconv.Atoi(number)
			if id > 0 && id <= 4094 && carried.Bit(id) == 0 && (len(vlan.Addresses) > 0 || vlan.usesDHCP) {
				c.report(CodeVLANBlocked, vlan.Line, fmt.Sprintf("Add %d to bridge-vids on %s.", id, shorten(bridge.Name)),
					"traffic from %s cannot reach the ports of %s because VLAN %d is not listed in bridge-vids",
					vlan.Name, bridge.Name, id).about(vlan.Name, "")
			}
		}
	}
}

// listedVLANs returns the VLANs that the options of a bridge or a port list, as a set of bits.
func (e *entry) listedVLANs() *big.Int {
	set := new(big.Int)
	for _, o := range e.Options {
		if !slices.Contains([]string{"bridge-vids", "bridge-trunk", "bridge-pvid", "bridge-access"}, o.Name) {
			continue
		}
		for word := range strings.FieldsSeq(strings.ReplaceAll(o.Value, ",", " ")) {
			from, to, _ := strings.Cut(word, "-")
			first, _ := strconv.Atoi(from)
			last, _ := strconv.Atoi(cmp.Or(to, from))
			if last = min(last, 4094); first > 0 && first <= last {
				bits := new(big.Int).SetBit(new(big.Int), last-first+1, 1)
				bits.Sub(bits, big.NewInt(1))
				set.Or(set, bits.Lsh(bits, uint(first)))
			}
		}
	}
	return set
}
