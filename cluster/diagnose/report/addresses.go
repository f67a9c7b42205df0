package report

import (
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// addressMap gives pseudonyms to IP and MAC addresses. Its zero value is ready for use.
//
// Two IP addresses have as many leading bits in common as their pseudonyms have. So they are in one network
// if and only if their pseudonyms are, whatever the prefix length. Only that and the last byte remain of an address.
type addressMap struct {
	blocks   map[netip.Prefix]int  // the number of each /8 of IPv4 and each /16 of IPv6
	firstBit map[netip.Prefix]byte // the bit that followed a prefix in the first address that had the prefix; it becomes 0
	macs     map[string]int        // the number of each MAC address
}

var (
	ipv4Form = regexp.MustCompile(`^\d{1,3}(\.\d{1,3}){3}`)
	macForm  = regexp.MustCompile(`^([0-9a-f]{2}(?:[:-][0-9a-f]{2}){5,}|(?:enx|wlx)[0-9a-f]{12})` + wordEnd)
	lenForm  = regexp.MustCompile(`^/(\d{1,3})\b`)
)

// longestIPv6 is the length of the longest way to write an IPv6 address.
const longestIPv6 = 45

// replaceAt returns the pseudonym and the length of the address that begins at text[at], or 0. The text is in lower case.
func (m *addressMap) replaceAt(text string, at int) (pseudonym string, size int) {
	rest := text[at:]
	if !isInsideWord(text, at) {
		if addr, size := leadingIPv6(rest); size > 0 {
			return m.ipBefore(addr, rest[size:]), size
		}
		if mac := macForm.FindStringSubmatch(rest); mac != nil {
			return m.mac(mac[1]), len(mac[1])
		}
	}
	if !isDigit(rest[0]) || at > 0 && isDigit(text[at-1]) {
		return "", 0
	}
	found := ipv4Form.FindString(rest)
	if addr, err := netip.ParseAddr(found); err == nil {
		return m.ipBefore(addr, rest[len(found):]), len(found)
	}
	return "", 0
}

// leadingIPv6 returns the longest IPv6 address with which text begins. A port or a colon may follow it.
func leadingIPv6(text string) (addr netip.Addr, size int) {
	head := text[:min(len(text), longestIPv6)]
	size = len(head) - len(strings.TrimLeft(head, "0123456789abcdef:."))
	for ; strings.Count(text[:size], ":") >= 2; size-- {
		if addr, err := netip.ParseAddr(text[:size]); err == nil && !addr.IsUnspecified() && !isInsideWord(text, size) {
			return addr, size
		}
	}
	return netip.Addr{}, 0
}

// ipBefore returns the pseudonym of an address that is followed by a text. A network stays a network.
func (m *addressMap) ipBefore(addr netip.Addr, following string) string {
	pseudonym := m.ip(addr)
	if length := lenForm.FindStringSubmatch(following); length != nil {
		bits, _ := strconv.Atoi(length[1])
		if netip.PrefixFrom(addr, bits).Masked().Addr() == addr {
			pseudonym = netip.PrefixFrom(pseudonym, bits).Masked().Addr()
		}
	}
	return pseudonym.String()
}

func (m *addressMap) ip(addr netip.Addr) netip.Addr {
	if addr.Is4In6() {
		return netip.AddrFrom16(m.ip(addr.Unmap()).As16())
	}
	original := addr.AsSlice()
	if isNetmask := addr.Is4() && original[0] == 255; isNetmask || addr.IsLoopback() || addr.IsUnspecified() {
		return addr
	}
	if m.blocks == nil {
		m.blocks, m.firstBit = map[netip.Prefix]int{}, map[netip.Prefix]byte{}
	}
	fake := make([]byte, len(original))
	last := len(original) - 1
	for bit := 8 * copy(fake, m.block(addr)); bit < 8*last; bit++ {
		prefix, value := netip.PrefixFrom(addr, bit).Masked(), original[bit/8]&(0x80>>(bit%8))
		if _, isSeen := m.firstBit[prefix]; !isSeen {
			m.firstBit[prefix] = value
		}
		fake[bit/8] |= value ^ m.firstBit[prefix]
	}
	fake[last] = original[last]
	pseudonym, _ := netip.AddrFromSlice(fake)
	return pseudonym
}

// block returns the first byte of an IPv4 pseudonym, or the first two of an IPv6 one. They count up from the reserved
// 240.0.0.0/4 and down from 3fff::/16, which no real node has. Multicast and link-local IPv6 addresses keep theirs.
func (m *addressMap) block(addr netip.Addr) []byte {
	size := 2
	if addr.Is4() {
		size = 1
	}
	if addr.IsMulticast() || addr.Is6() && addr.IsLinkLocalUnicast() {
		return addr.AsSlice()[:size]
	}
	prefix := netip.PrefixFrom(addr, 8*size).Masked()
	number, isSeen := m.blocks[prefix]
	if !isSeen {
		for other := range m.blocks {
			if other.Bits() == prefix.Bits() {
				number++
			}
		}
		m.blocks[prefix] = number
	}
	if addr.Is4() {
		return []byte{byte(240 + number)}
	}
	return []byte{byte((0x3fff - number) >> 8), byte(0x3fff - number)}
}

// mac returns the pseudonym of a MAC address, or of the name of an interface that contains one.
func (m *addressMap) mac(text string) string {
	digits := strings.NewReplacer(":", "", "-", "", "enx", "", "wlx", "").Replace(text)
	if strings.Trim(digits, "0") == "" || strings.Trim(digits, "f") == "" { // no address, or the broadcast address
		return text
	}
	if m.macs == nil {
		m.macs = map[string]int{}
	}
	if m.macs[digits] == 0 {
		m.macs[digits] = len(m.macs) + 1
	}
	number := m.macs[digits]
	if text[2] == 'x' {
		return fmt.Sprintf("%s02000000%04x", text[:3], number)
	}
	return fmt.Sprintf("02:00:00:00:%02x:%02x", byte(number>>8), byte(number))
}
