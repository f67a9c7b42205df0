package node

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"clusterctl/cluster/format/packetfilter"
)

// Filter is a rule of a packet filter that drops or rejects packets. It may also be a chain
// whose policy drops what no rule accepts.
type Filter struct {
	Family, Table, Chain string // for iptables only Chain is set
	Hook                 string // input, output, prerouting, ...
	Rule                 string // with its handle in nftables; for a chain its policy

	program string                // iptables-legacy or ip6tables-legacy; "": nft or iptables
	base    string                // the chain at the hook, from which jumps lead to Chain; "": Chain itself
	chains  []*packetfilter.Chain // those that base leads to

	Entry  *packetfilter.Entry `json:"-"` // the chain at the hook; nil if the rule stands alone
	Peers  []netip.Addr        `json:"-"` // those that the rule blocks, if it blocks only some
	Sample netip.Addr          `json:"-"` // one of the blocked peers, even if all are blocked
}

const policyDrop = packetfilter.PolicyDrop

// ParseFilter reads `nft -a list ruleset`, or `iptables -S` if there is no nft. The rules of the
// legacy iptables may follow, after a line "# rules of PROGRAM". It returns what drops or rejects
// packets in chains at a hook, and in those that they jump to.
func ParseFilter(out string) []Filter {
	chains := packetfilter.Parse(out)
	var all []Filter
	for _, c := range chains {
		if c.Hook == "" || c.Family == "arp" { // no UDP packet passes a table for ARP
			continue
		}
		entry := packetfilter.NewEntry(c, chains)
		reachable := packetfilter.Reachable(entry)
		for _, drop := range packetfilter.Drops(entry) {
			all = append(all, Filter{
				Family: c.Family, Table: c.Table, Chain: drop.Chain, Hook: c.Hook, Rule: drop.Rule,
				program: c.Program, base: c.Name, chains: reachable, Entry: entry,
			})
		}
	}
	return all
}

// AppliesTo reports whether the filter sees packets of the address's IP version.
func (f Filter) AppliesTo(a netip.Addr) bool {
	switch {
	case f.Family == "ip6", strings.HasPrefix(f.program, "ip6"):
		return a.Is6()
	case f.Family == "ip", f.Family == "":
		return a.Is4()
	}
	return true
}

// iptablesProgram returns the program that has the rule, if that is not nft.
func (f Filter) iptablesProgram() string { return cmp.Or(f.program, "iptables") }

// Blocks reports whether the filter blocks UDP packets to a port. It looks at protocol and
// port. If a rule has other conditions, such as an address, Blocks assumes that some
// packets meet them. If a condition cannot be judged, it assumes that packets pass.
func (f Filter) Blocks(port int) bool {
	return f.mayDrop(packetfilter.Packet{SourcePort: port, Port: port, IsOutgoing: packetfilter.IsOutgoing(f.Hook), State: "new"})
}

func (f Filter) mayDrop(p packetfilter.Packet) bool {
	entry, rule := f.Entry, packetfilter.Drop{Chain: f.Chain, Rule: f.Rule}
	if entry == nil {
		entry = packetfilter.SingleRule(f.Family, f.Hook, rule)
	}
	return p.MayBeDroppedBy(entry, rule)
}

// String is the filter as it is shown in evidence.
func (f Filter) String() string {
	if f.Family == "" {
		return fmt.Sprintf("%s: chain %s: %s", f.iptablesProgram(), f.Chain, f.Rule)
	}
	return fmt.Sprintf("nft: table %s %s, chain %s: %s", f.Family, f.Table, f.Chain, f.Rule)
}

// RuleText is the rule without its table and chain.
func (f Filter) RuleText() string {
	if f.Rule == policyDrop {
		return "default policy is drop"
	}
	return packetfilter.WithoutHandle(f.Rule)
}
