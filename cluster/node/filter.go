package node

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/packetfilter"
)

// Filter is a rule of a packet filter that drops or rejects packets. It may also be a chain
// whose policy drops what no rule accepts.
type Filter struct {
	Family, Table, Chain string // for iptables only Chain is set
	Hook                 string // input, output, prerouting, ...
	Rule                 string // with its handle in nftables; for a chain its policy

	program string     // iptables-legacy or ip6tables-legacy; "": nft or iptables
	base    string     // the chain at the hook, from which jumps lead to Chain; "": Chain itself
	way     []string   // the rules that a packet must match: those that lead to Chain, then Rule; nil: only Rule
	accepts [][]string // like way, for each earlier rule that accepts packets

	filterEntry
	filterScope
}

type (
	filterEntry = packetfilter.Entry
	filterScope = packetfilter.Scope
)

const policyDrop = packetfilter.PolicyDrop

var (
	ports    = regexp.MustCompile(`(! )?(?:--|\b)[ds]?ports? (!= )?(\{[^}]*\}|\S+)`)
	protocol = regexp.MustCompile(`(! )?(?:\bip protocol|\bl4proto|\bnexthdr|-p) (!= )?(\{[^}]*\}|\S+)`)
	states   = regexp.MustCompile(`(! )?(?:\bct state|--ctstate|--state) (!=? )?(\{[^}]*\}|\S+)`)
	headers  = regexp.MustCompile(`\b(?:tcp|sctp|dccp) (?:[ds]port|flags|option)\b|\bicmp(?:v6)? (?:type|code)\b|\b(?:esp|ah) spi\b`)

	// Matches that no packet from node to node has: traffic of the machine itself,
	// broadcast and multicast, redirected flows, and addresses that firewalld shuts out
	// (RFC 3964).
	foreign = regexp.MustCompile(`(?:name|if) "?lo\b|(?:^|[^!] )-[io] lo |addr 127\.|-[sd] 127\.|addr ::1 |` +
		`type "?(?i:broadcast|multicast|anycast)\b|\bct status\b|--ctstatus|\b2002::/24`)

	// Matches that cannot be judged from the rules alone.
	uncertain = regexp.MustCompile(`@\w|\bxt[ _]|\b(?:mark|limit|hashlimit|connlimit|recent|meter|count|fib|rpfilter|addrtype|pkttype|set|owner|socket)\b`)
)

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
		w := &filterWalk{chains: chains, base: c, entry: packetfilter.NewEntry(c, chains), left: 20000}
		accepts := w.walkChain(c, nil, nil)
		if c.Policy == "drop" {
			w.addRule(c, policyDrop, nil, accepts)
		}
		if w.left > 0 { // otherwise it is unknown which packets are accepted
			all = append(all, w.found...)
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

// filterWalk follows the rules from the chain at a hook.
type filterWalk struct {
	chains []*packetfilter.Chain
	base   *packetfilter.Chain
	entry  packetfilter.Entry
	found  []Filter
	left   int // how many more rules to look at; a limit for chains that jump to each other many times
}

// deepest is how many jumps may follow each other. The kernel allows 16 with nftables
// (NFT_JUMP_STACK_SIZE).
const deepest = 64

// walkChain goes through the rules of a chain and adds what drops packets to found. via has
// the rules that lead to the chain, accepts those by which packets were accepted earlier.
// It returns accepts with the chain's own accepting rules added.
func (w *filterWalk) walkChain(c *packetfilter.Chain, via []string, accepts [][]string) [][]string {
	if len(via) > deepest {
		w.left = 0
		return accepts
	}
	var returns [][]string // rules by which packets leave only this chain
	before := func() [][]string {
		if len(returns) == 0 {
			return slices.Clip(accepts)
		}
		return slices.Concat(accepts, returns)
	}
	for _, line := range c.Rules {
		if w.left--; w.left <= 0 {
			break
		}
		for _, r := range packetfilter.Expand(line) {
			way := append(slices.Clip(via), r)
			switch does, to := packetfilter.Verdict(r); does {
			case "accept":
				accepts = append(accepts, way)
			case "return":
				returns = append(returns, way)
			case "drop", "reject":
				w.addRule(c, line, way, before())
			default:
				for _, next := range w.chains {
					isInSameTable := next.Program == c.Program && next.Family == c.Family && next.Table == c.Table
					if isInSameTable && next.Name == to {
						so := before()
						accepts = append(accepts, w.walkChain(next, way, so)[len(so):]...)
					}
				}
			}
		}
	}
	return accepts
}

func (w *filterWalk) addRule(c *packetfilter.Chain, rule string, way []string, accepts [][]string) {
	w.found = append(w.found, Filter{
		Family: c.Family, Table: c.Table, Chain: c.Name, Hook: w.base.Hook, Rule: rule,
		program: c.Program, base: w.base.Name, way: way, accepts: accepts, filterEntry: w.entry,
	})
}

// Blocks reports whether the filter blocks UDP packets to a port. It looks at protocol and
// port. If a rule has other conditions, such as an address, Blocks assumes that some
// packets meet them. If a condition cannot be judged, it assumes that packets pass.
func (f Filter) Blocks(port int) bool {
	if f.Hook != "input" && f.Hook != "output" && f.Hook != "prerouting" && f.Hook != "postrouting" {
		return false
	}
	all := func(way []string) bool {
		return !slices.ContainsFunc(way, func(r string) bool { return !concernsPort(r, port) })
	}
	way := f.way
	if way == nil && f.Rule != policyDrop {
		way = packetfilter.Expand(f.Rule)
	}
	return all(way) && !slices.ContainsFunc(way, uncertain.MatchString) && !slices.ContainsFunc(f.accepts, all)
}

// concernsPort reports whether a rule can match a UDP packet to a port. The packet comes from
// another node, and belongs to no flow that the filter knows.
func concernsPort(rule string, port int) bool {
	if foreign.MatchString(rule) || headers.MatchString(rule) {
		return false
	}
	matches := func(field *regexp.Regexp, ours func(value string) bool) bool {
		for _, m := range field.FindAllStringSubmatch(rule, -1) {
			not := m[1]+m[2] != ""
			if !strings.HasPrefix(m[3], "@") && slices.ContainsFunc(packetfilter.Elements(m[3]), ours) == not {
				return false
			}
		}
		return true
	}
	return matches(protocol, func(p string) bool { return slices.Contains([]string{"udp", "17", "all", "0"}, p) }) &&
		matches(states, func(s string) bool { return slices.Contains([]string{"new", "untracked"}, strings.ToLower(s)) }) &&
		matches(ports, func(p string) bool { return packetfilter.HasPort(p, port) })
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
