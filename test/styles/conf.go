package styles

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
)

// How the other names of a machine are made from its host name.
const (
	Domain      = ".example.org"
	AliasPrefix = "member-"
)

// Host is a machine. Its name resolves to its address, with and without Domain.
type Host struct {
	Number  uint32 // from 1
	Name    string
	Address netip.Addr // IPv4
}

// NodeName returns the name by which Pacemaker knows the machine.
func (s Style) NodeName(h Host) string {
	switch {
	case s.Has(QualifiedNames):
		return h.Name + Domain
	case s.Has(Aliases):
		return AliasPrefix + h.Name
	}
	return h.Name
}

// NodeID returns the id that corosync uses for the machine.
func (s Style) NodeID(h Host) uint32 {
	switch {
	case s.Has(NoIDs):
		return binary.BigEndian.Uint32(h.Address.AsSlice())
	case s.Has(LargeIDs) && s.Has(Knet):
		return 1000 + h.Number
	case s.Has(LargeIDs): // someone has written down the ids that were derived from earlier addresses
		return 1084752128 + h.Number
	}
	return h.Number
}

// HasKeyFile reports whether the nodes have /etc/corosync/authkey.
func (s Style) HasKeyFile() bool { return s.Has(UnusedKey, KeyFile) }

// Conf returns the corosync.conf of one member of the cluster "prod".
func (s Style) Conf(own Host, members []Host) string {
	var header string
	if s.Has(OwnFiles) {
		header = "# Generated for " + own.Name + "\n"
	}

	var nodes []string
	for _, h := range members {
		nodes = append(nodes, section("node", s.nodeOptions(h)...))
	}

	quorum := []string{"provider: corosync_votequorum"}
	if s.Has(ExpectedVotes) {
		quorum = append(quorum, fmt.Sprint("expected_votes: ", len(members)), "two_node: 0")
	}

	return header + strings.Join([]string{
		section("totem", s.totemOptions(own, members[0])...),
		section("nodelist", nodes...),
		section("quorum", quorum...),
		section("logging", "to_syslog: yes"),
	}, "\n\n") + "\n"
}

func (s Style) totemOptions(own, first Host) []string {
	options := []string{"version: 2", "cluster_name: prod"}
	for _, transport := range []Trait{Knet, Unicast, Multicast} {
		if s.Has(transport) {
			options = append(options, "transport: "+string(transport))
		}
	}
	if s.Has(Version) {
		options = append(options, "config_version: 7")
	}

	switch {
	case s.Has(NoKey):
		options = append(options, "secauth: off")
	case s.Has(UnusedKey):
		options = append(options, "crypto_cipher: none", "crypto_hash: none")
	default:
		options = append(options, "crypto_cipher: aes256", "crypto_hash: sha256")
	}
	if s.Has(InlineKey) {
		options = append(options, "key: "+strings.Repeat("0123456789abcdef", 8))
	}

	if s.Has(Knet) {
		return options
	}

	bound := netip.PrefixFrom(own.Address, 24).Masked().Addr()
	if s.Has(OwnFiles) {
		bound = own.Address
	}
	ring := []string{"ringnumber: 0", "bindnetaddr: " + bound.String(), "mcastport: 5405"}
	if s.Has(Multicast) { // several clusters can share a network
		ring = append(ring, fmt.Sprint("mcastaddr: 239.255.1.", first.Address.As4()[3]), "ttl: 1")
	}
	return append(options, section("interface", ring...))
}

func (s Style) nodeOptions(h Host) []string {
	ring := h.Address.String()
	if s.Has(RingNames) {
		ring = strings.TrimPrefix(s.NodeName(h), AliasPrefix)
	}

	options := []string{"ring0_addr: " + ring}
	if !s.Has(NoNames) {
		options = append(options, "name: "+s.NodeName(h))
	}
	if !s.Has(NoIDs) {
		options = append(options, fmt.Sprint("nodeid: ", s.NodeID(h)))
	}
	return options
}

func section(name string, items ...string) string {
	return name + " {\n\t" + strings.ReplaceAll(strings.Join(items, "\n"), "\n", "\n\t") + "\n}"
}
