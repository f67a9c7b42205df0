package node

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
}

const policyDrop = "policy drop"

var (
	chainHook = regexp.MustCompile(`type filter hook (\w+) .*?(?:policy (\w+);)?\s*$`)
	handle    = regexp.MustCompile(` # handle \d+$`)

	// Parts of a rule that do not decide which packets it matches: comments, log prefixes,
	// and the answer with which it rejects.
	remarks = regexp.MustCompile(`(?:-m comment )?(?:--)?\b(?:log-)?(?:comment|prefix) (?:"(?:[^"\\]|\\.)*"|\S+)|\bwith icmp.*|--reject-with \S+|^-A \S+ `)
	verdict = regexp.MustCompile(`\b(accept|drop|reject|return)\b|\b(?:jump|goto) ([^\s,}]+)|-[jg] (\S+)`)
	vmap    = regexp.MustCompile(`^(.*?) vmap \{ (.*) \}`)

	ports    = regexp.MustCompile(`(! )?(?:--|\b)[ds]?ports? (!= )?(\{[^}]*\}|\S+)`)
	protocol = regexp.MustCompile(`(! )?(?:\bip protocol|\bl4proto|\bnexthdr|-p) (!= )?(\{[^}]*\}|\S+)`)
	states   = regexp.MustCompile(`(! )?(?:\bct state|--ctstate|--state) (!= )?(\{[^}]*\}|\S+)`)
	headers  = regexp.MustCompile(`\b(?:tcp|sctp|dccp) (?:[ds]port|flags|option)\b|\bicmp(?:v6)? (?:type|code)\b|\b(?:esp|ah) spi\b`)

	// Matches that no packet from node to node has: traffic of the machine itself,
	// broadcast and multicast, redirected flows, and addresses that firewalld shuts out
	// (RFC 3964).
	foreign = regexp.MustCompile(`(?:name|if) "?lo\b|(?:^|[^!] )-[io] lo |addr 127\.|-[sd] 127\.|addr ::1 |` +
		`type "?(?i:broadcast|multicast|anycast)\b|\bct status\b|--ctstatus|\b2002::/24`)

	// Matches that cannot be judged from the rules alone.
	uncertain = regexp.MustCompile(`@\w|\bxt[ _]|\b(?:mark|limit|hashlimit|connlimit|recent|meter|count|fib|rpfilter|addrtype|pkttype|set|owner|socket)\b`)
)

type filterChain struct {
	family, table, name string
	hook, policy        string // set only for a chain at a hook
	rules               []string
}

// ParseFilter reads `nft -a list ruleset`, or `iptables -S` if there is no nft. The rules of the
// legacy iptables may follow, after a line "# rules of PROGRAM". It returns what drops or rejects
// packets in chains at a hook, and in those that they jump to.
func ParseFilter(out string) []Filter {
	parts := strings.Split("\n"+out, "\n# rules of ")
	all := parseRuleset(strings.TrimSpace(parts[0]))
	for _, part := range parts[1:] {
		program, rules, _ := strings.Cut(part, "\n")
		for _, f := range parseRuleset(rules) {
			f.program = program
			all = append(all, f)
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

// parseRuleset is ParseFilter for the output of one program.
func parseRuleset(out string) []Filter {
	read := parseNft
	if strings.HasPrefix(out, "-") {
		read = parseIptables
	}
	chains := read(out)
	var all []Filter
	for _, c := range chains {
		if c.hook == "" || c.family == "arp" { // no UDP packet passes a table for ARP
			continue
		}
		w := &filterWalk{chains: chains, base: c, left: 20000}
		accepts := w.walkChain(c, nil, nil)
		if c.policy == "drop" {
			w.addRule(c, policyDrop, nil, accepts)
		}
		if w.left > 0 { // otherwise it is unknown which packets are accepted
			all = append(all, w.found...)
		}
	}
	return all
}

func parseNft(out string) []*filterChain {
	var all []*filterChain
	var at *filterChain
	family, table := "", ""
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		fields := strings.Fields(line)
		switch {
		case len(fields) >= 3 && fields[0] == "table":
			family, table = fields[1], fields[2]
		case len(fields) >= 2 && fields[0] == "chain":
			at = &filterChain{family: family, table: table, name: fields[1]}
			all = append(all, at)
		case line == "}":
			at = nil
		case at == nil:
		case chainHook.MatchString(line):
			m := chainHook.FindStringSubmatch(line)
			at.hook, at.policy = m[1], m[2]
		default:
			at.rules = append(at.rules, line)
		}
	}
	return all
}

func parseIptables(out string) []*filterChain {
	var all []*filterChain
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		i := slices.IndexFunc(all, func(c *filterChain) bool { return c.name == fields[1] })
		if i < 0 {
			c := &filterChain{name: fields[1]}
			if c.name == "INPUT" || c.name == "OUTPUT" {
				c.hook = strings.ToLower(c.name)
			}
			i, all = len(all), append(all, c)
		}
		switch {
		case fields[0] == "-P" && len(fields) == 3:
			all[i].policy = strings.ToLower(fields[2])
		case fields[0] == "-A":
			all[i].rules = append(all[i].rules, line)
		}
	}
	return all
}

// filterWalk follows the rules from the chain at a hook.
type filterWalk struct {
	chains []*filterChain
	base   *filterChain
	found  []Filter
	left   int // how many more rules to look at; a limit for chains that jump to each other many times
}

// deepest is how many jumps may follow each other. The kernel allows 16 with nftables
// (NFT_JUMP_STACK_SIZE).
const deepest = 64

// walkChain goes through the rules of a chain and adds what drops packets to found. via has
// the rules that lead to the chain, accepts those by which packets were accepted earlier.
// It returns accepts with the chain's own accepting rules added.
func (w *filterWalk) walkChain(c *filterChain, via []string, accepts [][]string) [][]string {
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
	for _, line := range c.rules {
		if w.left--; w.left <= 0 {
			break
		}
		for _, r := range expandVerdictMap(line) {
			way := append(slices.Clip(via), r)
			switch does, to := ruleVerdict(r); does {
			case "accept":
				accepts = append(accepts, way)
			case "return":
				returns = append(returns, way)
			case "drop", "reject":
				w.addRule(c, line, way, before())
			default:
				for _, next := range w.chains {
					if next.name == to && next.family == c.family && next.table == c.table {
						so := before()
						accepts = append(accepts, w.walkChain(next, way, so)[len(so):]...)
					}
				}
			}
		}
	}
	return accepts
}

// ruleVerdict returns what a rule does with packets that match, or the chain that it sends
// them to.
func ruleVerdict(rule string) (does, to string) {
	switch m := verdict.FindStringSubmatch(rule); {
	case m == nil:
		return "", ""
	case slices.Contains([]string{"ACCEPT", "DROP", "REJECT", "RETURN"}, m[3]):
		return strings.ToLower(m[3]), ""
	default:
		return m[1], m[2] + m[3]
	}
}

func (w *filterWalk) addRule(c *filterChain, rule string, way []string, accepts [][]string) {
	w.found = append(w.found, Filter{
		Family: c.family, Table: c.table, Chain: c.name, Hook: w.base.hook, Rule: rule, base: w.base.name, way: way, accepts: accepts,
	})
}

// expandVerdictMap returns the rules that a line stands for: one for each element of a
// verdict map, or else the line itself. Comments and the like are removed.
func expandVerdictMap(line string) []string {
	line = strings.TrimSpace(remarks.ReplaceAllString(handle.ReplaceAllString(line, ""), ""))
	m := vmap.FindStringSubmatch(line)
	if m == nil {
		return []string{line}
	}
	var all []string
	for element := range strings.SplitSeq(m[2], ", ") {
		if key, does, ok := strings.Cut(element, " : "); ok {
			all = append(all, m[1]+" "+key+" "+does)
		}
	}
	return all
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
		way = expandVerdictMap(f.Rule)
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
			if !strings.HasPrefix(m[3], "@") && slices.ContainsFunc(setElements(m[3]), ours) == not {
				return false
			}
		}
		return true
	}
	return matches(protocol, func(p string) bool { return slices.Contains([]string{"udp", "17", "all", "0"}, p) }) &&
		matches(states, func(s string) bool { return slices.Contains([]string{"new", "untracked"}, strings.ToLower(s)) }) &&
		matches(ports, func(p string) bool {
			from, to, isRange := strings.Cut(strings.ReplaceAll(p, ":", "-"), "-")
			lo, err := strconv.Atoi(from)
			hi := lo
			if isRange {
				hi, _ = strconv.Atoi(to)
			}
			return err == nil && lo <= port && port <= hi
		})
}

// setElements returns the elements of a set, or a single value as one element.
func setElements(set string) []string {
	return strings.FieldsFunc(set, func(r rune) bool { return strings.ContainsRune("{}, ", r) })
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
	return handle.ReplaceAllString(f.Rule, "")
}
