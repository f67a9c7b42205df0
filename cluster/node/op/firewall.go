package op

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The kinds of Op for firewalls.
const (
	KindOpenPorts  Kind = "open"
	KindClosePorts Kind = "close"
)

var firewallKinds = table{
	KindOpenPorts:  {file: "prepare.sh", checkName: checkFirewallRule, flags: PreparesMachine},
	KindClosePorts: {file: "prepare.sh", checkName: checkFirewallRule, isIrreversible: true},
}

// Firewall says where a rule goes.
type Firewall string

// The firewalls, each with the Place that its rules have.
const (
	InFirewalld          Firewall = "firewalld"           // ZONE [BeforeOtherRules]
	InFirewalldPermanent Firewall = "firewalld-permanent" // ZONE [BeforeOtherRules]
	InUFW                Firewall = "ufw"                 // [BeforeOtherRules]
	InNft                Firewall = "nft"                 // FAMILY TABLE CHAIN
	InNftFile            Firewall = "nft-file"            // FAMILY TABLE CHAIN FILE
)

// BeforeOtherRules ends the Place of a rule that must come before the admin's own. Old releases of ufw and firewalld cannot do that.
const BeforeOtherRules = "first"

// The files that nftables.service loads.
const (
	DebianNftFile = "/etc/nftables.conf"
	RedHatNftFile = "/etc/sysconfig/nftables.conf"
)

// QnetdPort is the usual TCP port of an arbiter.
const QnetdPort = 5403

// PacemakerPorts returns the TCP ports of pcsd, Pacemaker Remote and dlm.
func PacemakerPorts() []int { return []int{2224, 3121, 21064} }

// Rule lets packets through a firewall.
type Rule struct {
	Firewall Firewall
	Source   string // an address or a network
	Protocol string // udp or tcp
	Ports    string // PORT or FROM-TO
	Place    []string
}

// Args returns the arguments for open_ports and close_ports in prepare.sh.
func (r Rule) Args() []string {
	return append([]string{string(r.Firewall), r.Source, r.Protocol, r.Ports}, r.Place...)
}

// OpenPorts adds a rule.
func OpenPorts(r Rule) Op { return Op{Kind: KindOpenPorts, Name: join(r.Args())} }

// ClosePorts removes the rule that an Op of OpenPorts adds.
func ClosePorts(open Op) Op { return Op{Kind: KindClosePorts, Name: open.Name, Node: open.Node} }

// checkFirewallRule refuses a rule that clusterctl would not make for corosync or an arbiter.
func checkFirewallRule(rule string) error {
	words := strings.Split(rule, " ")
	if len(words) < 4 || !isSource(words[1]) || !areCorosyncPorts(words[2], words[3]) || !isRulePlace(Firewall(words[0]), words[4:]) {
		return fmt.Errorf("invalid firewall rule for corosync: %q", rule)
	}
	return nil
}

func isSource(word string) bool {
	if addr, err := netip.ParseAddr(word); err == nil {
		return addr.Zone() == ""
	}
	_, err := netip.ParsePrefix(word)
	return err == nil
}

// areCorosyncPorts accepts any short range of UDP ports, because corosync.conf can move them.
func areCorosyncPorts(protocol, ports string) bool {
	if protocol == "tcp" {
		return slices.ContainsFunc(append(PacemakerPorts(), QnetdPort), func(port int) bool { return ports == strconv.Itoa(port) })
	}
	const widest = 5412 - 5404
	first, last, _ := strings.Cut(ports, "-")
	from, fromErr := strconv.ParseUint(first, 10, 16)
	to, toErr := strconv.ParseUint(last, 10, 16)
	return protocol == "udp" && fromErr == nil && toErr == nil && from < to && to-from <= widest
}

// firewallName matches a zone, a table or a chain. nft would take other characters as more commands.
var firewallName = regexp.MustCompile(`^\w[\w./+-]*$`)

func isRulePlace(firewall Firewall, place []string) bool {
	areNames := func(words []string) bool {
		return !slices.ContainsFunc(words, func(word string) bool { return !firewallName.MatchString(word) })
	}
	switch firewall {
	case InFirewalld, InFirewalldPermanent:
		return (len(place) == 1 || len(place) == 2 && place[1] == BeforeOtherRules) && areNames(place)
	case InUFW:
		return len(place) == 0 || slices.Equal(place, []string{BeforeOtherRules})
	case InNft:
		return len(place) == 3 && areNames(place)
	case InNftFile:
		return len(place) == 4 && areNames(place[:3]) && (place[3] == DebianNftFile || place[3] == RedHatNftFile)
	}
	return false
}
