// Package nic finds the NICs below a network interface of Linux, through bridges, bonds and VLANs. It does no I/O.
package nic

import (
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// Stack has the interfaces right below each interface: the ports of a bridge or a bond, or the parent of a VLAN.
type Stack map[string][]string

// Parts returns an interface and all interfaces below it.
func (s Stack) Parts(name string) []string {
	all := []string{name}
	for i := 0; i < len(all); i++ {
		for _, lower := range s[all[i]] {
			all = lists.AppendNew(all, lower)
		}
	}
	return all
}

// NICs returns the lowest interfaces below an interface, which carry its packets to other machines. Those of guests
// do not, and neither does lo: routing decides which NIC serves an address there.
func (s Stack) NICs(name string) []string {
	return slices.DeleteFunc(s.Parts(name), func(part string) bool { return len(s[part]) > 0 || part == "lo" || IsOfGuest(part) })
}

// Common returns the NICs that are in both lists.
func Common(a, b []string) []string {
	return lists.Filter(a, func(name string) bool { return slices.Contains(b, name) })
}

// IsOfGuest reports whether an interface belongs to a virtual machine or container.
func IsOfGuest(name string) bool {
	prefixes := []string{"tap", "veth", "vnet", "fwpr", "fwln", "vif"}
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// namePattern requires a letter before the first dot, so that a mistyped address is not taken for an interface.
var namePattern = regexp.MustCompile(`^[0-9_]*[A-Za-z][A-Za-z0-9_.-]*$`)

// IsName reports whether text looks like the name of a network interface. Linux allows 15 bytes (IFNAMSIZ).
func IsName(text string) bool { return len(text) <= 15 && namePattern.MatchString(text) }
