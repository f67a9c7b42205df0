package ifupdown

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// stanzaAddresses returns the addresses that a program sets because of the stanzas of one
// interface. What is no address is left out, and so are 0.0.0.0 and ::, which mean none.
func stanzaAddresses(p Program, stanzas []Stanza) []netip.Prefix {
	var found []netip.Prefix
	for _, s := range stanzas {
		switch p {
		case Ifupdown:
			if s.Method == "static" {
				found = append(found, firstAddress(s)...)
			}
		case Ifupdown2:
			if s.Method != "dhcp" && s.Method != "ppp" {
				found = append(found, everyAddress(s)...)
			}
		}
	}
	if p == ProxmoxVE {
		found = lastAddresses(stanzas)
	}
	return slices.DeleteFunc(found, func(p netip.Prefix) bool { return p.Addr().IsUnspecified() })
}

// firstAddress returns the address that ifupdown sets. Its netmask counts before the
// length in the address. Without both, IPv4 has the length of its class, and IPv6 has 128.
// A second address is ignored if the first one has a length. If not, ifupdown runs a
// command that fails.
func firstAddress(s Stanza) []netip.Prefix {
	addresses, masks := optionValues(s, "address"), optionValues(s, "netmask")
	if len(addresses) == 0 || len(addresses) > 1 && !strings.Contains(addresses[0], "/") || len(masks) > 1 {
		return nil
	}
	text, length, _ := strings.Cut(addresses[0], "/")
	if len(masks) > 0 {
		length = masks[0]
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return nil
	}
	if length == "" && a.Is4() {
		length = classLength(a)
	}
	return onePrefix(a, length)
}

// classLength returns the length of the network class of an IPv4 address.
func classLength(a netip.Addr) string {
	switch first := a.As4()[0]; {
	case first < 128:
		return "8"
	case first < 192:
		return "16"
	case first < 224:
		return "24"
	}
	return "32"
}

// everyAddress returns the addresses that ifupdown2 sets. A netmask belongs to the address
// before it, and counts only if that has no length.
func everyAddress(s Stanza) []netip.Prefix {
	var texts, masks []string
	for _, o := range s.Options {
		switch {
		case o.Name == "address":
			texts, masks = append(texts, o.Value), append(masks, "")
		case o.Name == "netmask" && len(texts) > 0:
			masks[len(masks)-1] = o.Value
		}
	}
	var found []netip.Prefix
	for i, text := range texts {
		found = append(found, addressWithMask(text, masks[i])...)
	}
	return found
}

// lastAddresses returns the addresses that Proxmox VE sees: the last one of each family.
func lastAddresses(stanzas []Stanza) []netip.Prefix {
	var found []netip.Prefix
	for _, family := range []string{"inet", "inet6"} {
		address, mask := "", ""
		for _, s := range stanzas {
			for _, o := range s.Options {
				isOf := s.Family == family || s.Family == "" && strings.Contains(o.Value, ":") == (family == "inet6")
				switch {
				case isOf && o.Name == "address":
					address = o.Value
				case isOf && o.Name == "netmask":
					mask = o.Value
				}
			}
		}
		found = append(found, addressWithMask(address, mask)...)
	}
	return found
}

// addressWithMask returns an address. Its own length counts before the netmask. Without
// both, it is a network of its own.
func addressWithMask(text, mask string) []netip.Prefix {
	text, length, ok := strings.Cut(text, "/")
	if !ok {
		length = mask
	}
	a, err := netip.ParseAddr(text)
	if err != nil {
		return nil
	}
	return onePrefix(a, length)
}

// onePrefix returns an address with a length, which is a number or an IPv4 netmask. An
// empty length means all bits.
func onePrefix(a netip.Addr, length string) []netip.Prefix {
	n, ok := a.BitLen(), true
	if length != "" {
		n, ok = maskLength(length)
	}
	if p := netip.PrefixFrom(a, n); ok && p.IsValid() {
		return []netip.Prefix{p}
	}
	return nil
}

// maskLength reads a netmask: 24 or 255.255.255.0.
func maskLength(text string) (int, bool) {
	if n, err := strconv.Atoi(text); err == nil {
		return n, n >= 0
	}
	mask, err := netip.ParseAddr(text)
	if err != nil || !mask.Is4() {
		return 0, false
	}
	value := binary.BigEndian.Uint32(mask.AsSlice())
	n := bits.LeadingZeros32(^value)
	return n, value<<n == 0
}

// optionValues returns the values of an option, in order.
func optionValues(s Stanza, name string) []string {
	var values []string
	for _, o := range s.Options {
		if o.Name == name {
			values = append(values, o.Value)
		}
	}
	return values
}
