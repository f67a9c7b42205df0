package node

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/format/nic"
)

// IsRingAddress reports whether a ring address stands for the node's address a.
// The ring address may be an IP address or a name.
func (f *Facts) IsRingAddress(ring string, a netip.Addr) bool {
	return hosts.Key(ring) == a.String() || slices.Contains(f.Resolved[ring], a)
}

// usedAddress is the address that corosync on a machine uses for a member on a link.
func (r *Runtime) usedAddress(member ID, link int) (netip.Addr, bool) {
	if r == nil || r.Err != nil {
		return netip.Addr{}, false
	}
	for _, place := range []string{"runtime.members", "runtime.totem.pg.mrp.srp.members"} { // the second is that of corosync 2.4
		text, _ := r.CmapValue(fmt.Sprintf("%s.%d.ip", place, member))
		for _, m := range usedIP.FindAllStringSubmatch(text.Text, -1) {
			if a, err := netip.ParseAddr(m[2]); err == nil && m[1] == fmt.Sprint(link) {
				return a.Unmap(), true
			}
		}
	}
	return netip.Addr{}, false
}

// usedIP matches one address in the value of such a key, which reads
// r(0) ip(10.0.0.1) r(1) ip(...).
var usedIP = regexp.MustCompile(`r\((\d+)\) ip\(([^)]+)\)`)

// OldAddress is the address that corosync on a machine uses for a member on a link, if the
// name in corosync.conf resolves to other addresses there by now.
func (f *Facts) OldAddress(member ID, link int, name string) (netip.Addr, bool) {
	used, known := f.Runtime.usedAddress(member, link)
	now := f.Resolved[name]
	return used, known && len(now) > 0 && !slices.ContainsFunc(now, func(a netip.Addr) bool { return a.Unmap() == used })
}

// HasAddress reports whether the machine has the address.
func HasAddress(f *Facts, a netip.Addr) bool {
	return slices.ContainsFunc(f.Addrs, func(p netip.Prefix) bool { return p.Addr() == a })
}

// parseDevices returns the addresses of each interface in `ip -o addr show up` that other machines can reach.
func parseDevices(addrs string) map[string][]netip.Addr {
	var found map[string][]netip.Addr
	for line := range strings.Lines(addrs) {
		prefixes := ParseAddrs(line)
		if len(prefixes) == 0 || prefixes[0].Addr().IsLoopback() {
			continue
		}
		if found == nil {
			found = map[string][]netip.Addr{}
		}
		device := strings.Fields(line)[1]
		found[device] = append(found[device], prefixes[0].Addr())
	}
	return found
}

// parseMTUs returns the MTU for each address in `ip -o addr show up`. mtus has lines of the form
// DEVICE=MTU. The MTU of lo says nothing about the path to an address on it.
func parseMTUs(addrs, mtus string) map[netip.Addr]int {
	var found map[netip.Addr]int
	byDevice := parseSettings(mtus)
	for line := range strings.Lines(addrs) {
		fields, prefixes := strings.Fields(line), ParseAddrs(line)
		if len(prefixes) == 0 || fields[1] == "lo" {
			continue
		}
		if mtu, err := strconv.Atoi(byDevice[fields[1]]); err == nil {
			if found == nil {
				found = map[netip.Addr]int{}
			}
			found[prefixes[0].Addr()] = mtu
		}
	}
	return found
}

// parseNICs returns the NICs for each address in `ip -o addr show up`. links has the paths /sys/class/net/UPPER/lower_LOWER.
func parseNICs(addrs, links string) map[netip.Addr][]string {
	stack := nic.Stack{}
	for link := range strings.FieldsSeq(links) {
		if upper, lower, ok := strings.Cut(link, "/lower_"); ok {
			stack[path.Base(upper)] = append(stack[path.Base(upper)], lower)
		}
	}
	var found map[netip.Addr][]string
	for line := range strings.Lines(addrs) {
		prefixes := ParseAddrs(line)
		if len(prefixes) == 0 || found[prefixes[0].Addr()] != nil { // a NIC comes before a bridge for guests that has its address too
			continue
		}
		if nics := stack.NICs(strings.Fields(line)[1]); len(nics) > 0 {
			if found == nil {
				found = map[netip.Addr][]string{}
			}
			found[prefixes[0].Addr()] = nics
		}
	}
	return found
}

// lastAddress returns the highest address of a network.
func lastAddress(network netip.Prefix) netip.Addr {
	octets := network.Addr().AsSlice()
	for bit := max(0, network.Bits()); bit < 8*len(octets); bit++ {
		octets[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(octets)
	return last
}
