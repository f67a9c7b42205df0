package network

import (
	"net"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/hosts"
)

// reference is a word that stands for one address, or for many.
type reference struct {
	word   string
	host   netip.Addr // the zero Addr for a network, a range or a pattern
	covers func(netip.Addr) bool
}

type references []reference

func (refs references) cover(a netip.Addr) bool {
	return slices.ContainsFunc(refs, func(ref reference) bool { return ref.covers(a) })
}

const dottedQuad = `\d+\.\d+\.\d+\.\d+`

var referenceText = regexp.MustCompile(`(?i)` +
	dottedQuad + `(/|\s+)255\.\d+\.\d+\.\d+|` + dottedQuad + `-` + dottedQuad + `|\d+(\.[\d*?%]+)+(/\d+\b|\.)?|\b\d+\.(\*|%)|` +
	`\b[0-9a-f]{4}:[0-9a-f]{0,4}:[0-9a-f:]*(\]?/\d+\b)?`)

// referencesIn finds addresses, networks with a prefix length or a netmask, ranges, and the patterns of sshd (10.0.0.*),
// MySQL (10.0.0.%) and hosts.allow (10.0.0.).
func referencesIn(text string) (refs references) {
	for _, word := range referenceText.FindAllString(text, -1) {
		if ref := parseReference(word); ref.covers != nil {
			refs = append(refs, ref)
		}
	}
	return refs
}

func parseReference(word string) reference {
	parts := strings.FieldsFunc(word, func(c rune) bool { return strings.ContainsRune("/-] \t\r\n\f", c) })
	first, err := netip.ParseAddr(parts[0])
	if err != nil {
		first, err = netip.ParseAddr(strings.TrimRight(parts[0], ".:"))
	}
	switch {
	case err != nil && (strings.ContainsAny(word, "*?%") || strings.HasSuffix(word, ".")):
		pattern := strings.ReplaceAll(word, "%", "*")
		return reference{word: word, covers: func(a netip.Addr) bool {
			isMatch, _ := path.Match(pattern, a.String()) // it has no brackets
			return isMatch || strings.HasPrefix(a.String(), word)
		}}
	case err != nil:
		return reference{}
	case len(parts) == 1:
		return hostReference(first.String(), first)
	}
	network, _ := netip.ParsePrefix(parts[0] + "/" + parts[1])
	second, _ := netip.ParseAddr(parts[1])
	if strings.Contains(word, "-") {
		return reference{word: word, covers: func(a netip.Addr) bool { return !a.Less(first) && !second.Less(a) }}
	}
	if bits, _ := net.IPMask(second.AsSlice()).Size(); bits > 0 {
		network = netip.PrefixFrom(first, bits)
	}
	switch {
	case !network.IsValid():
		return hostReference(first.String(), first)
	case isNetwork(network):
		return reference{word: network.String(), covers: network.Contains}
	}
	return reference{first.String(), first, network.Contains}
}

func hostReference(word string, host netip.Addr) reference {
	return reference{word, host, func(a netip.Addr) bool { return a == host }}
}

// hostText matches a word that could be a host name, and is no part of a path.
var hostText = regexp.MustCompile(`(?:^|[\s=,;@"']|//)([A-Za-z][\w.-]*)`)

// namesIn finds the host names that a node's /etc/hosts resolves. The names of the moved nodes follow their addresses.
func (r *renumbering) namesIn(name, text string) (refs references) {
	entries := hosts.Entries(r.HostsFiles[name])
	for _, m := range hostText.FindAllStringSubmatch(text, -1) {
		i := slices.IndexFunc(entries, func(e hosts.Entry) bool { return e.HasName(m[1]) })
		if i >= 0 && !r.moves[entries[i].Address].IsValid() {
			refs = append(refs, hostReference(m[1]+" ("+entries[i].Address.String()+")", entries[i].Address))
		}
	}
	return refs
}

// leaves returns the move with which the node gives up its last address in the network of a.
func (n *renumberedNode) leaves(a netip.Addr) (addressMove, bool) {
	i := slices.IndexFunc(n.moves, func(m addressMove) bool { return m.old.Contains(a) })
	if i < 0 || slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.new.Contains(a) }) {
		return addressMove{}, false
	}
	for _, d := range n.Devices {
		for _, p := range d.Addresses {
			stays := !slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.old == p })
			if stays && p.Contains(a) && n.isOwnAddress(p.Addr(), false) {
				return addressMove{}, false
			}
		}
	}
	return n.moves[i], true
}

// leaving is leaves for any node, by its name.
func (r *renumbering) leaving(name string, a netip.Addr) (addressMove, bool) {
	for _, n := range r.nodes {
		if n.Node == name {
			return n.leaves(a)
		}
	}
	return addressMove{}, false
}

// isLost reports whether an address goes away, or is in a network that a node gives up.
func (r *renumbering) isLost(name string, a netip.Addr) bool {
	_, isLeft := r.leaving(name, a)
	return isLeft || r.moves[a].IsValid()
}

// missingBeside returns what a list of allowed addresses needs besides ref, so that it still allows the same nodes.
func (r *renumbering) missingBeside(ref reference, list references) (missing []string) {
	for _, n := range r.nodes {
		for _, m := range n.moves {
			switch {
			case !ref.covers(m.old.Addr()) || list.cover(m.new.Addr()):
			case ref.host == m.old.Addr() || m.old.Contains(m.new.Addr()):
				missing = append(missing, m.new.Addr().String())
			default:
				missing = append(missing, m.new.Masked().String())
			}
		}
	}
	return missing
}

// describeChange says what has to become of an address that a node loses.
func (r *renumbering) describeChange(name string, ref reference) string {
	if next := r.moves[ref.host]; next.IsValid() {
		return ref.word + " to " + next.String()
	}
	m, _ := r.leaving(name, ref.host)
	return ref.word + " to an address reachable from " + m.new.Masked().String()
}
