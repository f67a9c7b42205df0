// Package packetfilter parses the rules that nft and iptables list, and traces packets through them.
package packetfilter

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Chain is a chain of nftables or iptables.
type Chain struct {
	Program             string // iptables-legacy or ip6tables-legacy; "": nft or iptables
	Family, Table, Name string // for iptables only Name is set
	Hook, Policy        string // in lower case; set only for a chain at a hook
	Rules               []string

	precedesTracking bool // its priority is so high that packets have no connection state yet
}

var (
	chainHook      = regexp.MustCompile(`type filter hook (\w+) .*?(?:policy (\w+);)?\s*$`)
	earlyPriority  = regexp.MustCompile(`hook (?:prerouting|output) priority (?:raw\b|-(?:[2-9]\d\d|\d{4,}))`)
	anonymousChain = regexp.MustCompile(`\b(?:jump|goto) \{$`)
	handle         = regexp.MustCompile(` # handle \d+$`)

	// Parts of a rule that do not decide which packets it matches: comments, log prefixes,
	// and the answer with which it rejects.
	remarks = regexp.MustCompile(`(?:-m comment )?(?:--)?\b(?:log-)?(?:comment|prefix) (?:"(?:[^"\\]|\\.)*"|\S+)|\bwith icmp.*|--reject-with \S+|^-A \S+ `)
	verdict = regexp.MustCompile(`(?:^| )(accept|drop|reject|return)(?:$|[ ,;])|\b(?:jump|goto) ([^\s,}]+)|-[jg] (\S+)`)
	vmap    = regexp.MustCompile(`^(.*?) vmap \{ (.*) \}`)
)

// Parse reads `nft -a list ruleset`, or `iptables -S` if there is no nft. The rules of the legacy iptables may follow,
// after a line "# rules of PROGRAM".
func Parse(out string) []*Chain {
	var all []*Chain
	for part := range strings.SplitSeq("\n"+out, "\n# rules of ") {
		program, rules, _ := strings.Cut(part, "\n")
		parse := parseNft
		if strings.HasPrefix(strings.TrimSpace(rules), "-") {
			parse = parseIptables
		}
		for _, c := range parse(rules) {
			c.Program = program
			all = append(all, c)
		}
	}
	return all
}

func parseNft(out string) []*Chain {
	var all []*Chain
	var at *Chain
	var outer []*Chain // the chains around at, if that is anonymous
	family, table, isDormant := "", "", false
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		fields := strings.Fields(line)
		switch {
		case len(fields) >= 3 && fields[0] == "table":
			family, table, isDormant = fields[1], fields[2], false
		case isDormant, strings.HasPrefix(line, "flags dormant"): // the table sees no packets
			isDormant = true
		case len(fields) >= 2 && fields[0] == "chain":
			at = &Chain{Family: family, Table: table, Name: fields[1]}
			all = append(all, at)
		case strings.HasPrefix(line, "}") && len(outer) > 0:
			at, outer = outer[len(outer)-1], outer[:len(outer)-1]
		case line == "}":
			at = nil
		case at == nil:
		case anonymousChain.MatchString(WithoutHandle(line)):
			name := at.Name + "/anonymous-" + strconv.Itoa(len(at.Rules)+1)
			at.Rules = append(at.Rules, strings.TrimSuffix(WithoutHandle(line), "{")+name)
			outer = append(outer, at)
			at = &Chain{Family: family, Table: table, Name: name}
			all = append(all, at)
		case chainHook.MatchString(line):
			m := chainHook.FindStringSubmatch(line)
			at.Hook, at.Policy = m[1], m[2]
			at.precedesTracking = earlyPriority.MatchString(line)
		default:
			at.Rules = append(at.Rules, line)
		}
	}
	return all
}

func parseIptables(out string) []*Chain {
	var all []*Chain
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		i := slices.IndexFunc(all, func(c *Chain) bool { return c.Name == fields[1] })
		if i < 0 {
			c := &Chain{Name: fields[1]}
			if c.Name == "INPUT" || c.Name == "OUTPUT" {
				c.Hook = strings.ToLower(c.Name)
			}
			i, all = len(all), append(all, c)
		}
		switch {
		case fields[0] == "-P" && len(fields) == 3:
			all[i].Policy = strings.ToLower(fields[2])
		case fields[0] == "-A":
			all[i].Rules = append(all[i].Rules, line)
		}
	}
	return all
}

// Verdict returns what a rule does with packets that match, or the chain that it sends
// them to.
func Verdict(rule string) (does, to string) {
	switch m := verdict.FindStringSubmatch(rule); {
	case m == nil:
		return "", ""
	case slices.Contains([]string{"ACCEPT", "DROP", "REJECT", "RETURN"}, m[3]):
		return strings.ToLower(m[3]), ""
	default:
		return m[1], m[2] + m[3]
	}
}

// Expand returns the rules that a line stands for: one for each element of a
// verdict map, or else the line itself. Comments and the like are removed.
func Expand(line string) []string {
	line = strings.TrimSpace(remarks.ReplaceAllString(WithoutHandle(line), ""))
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

// Elements returns the elements of a set, or a single value as one element.
func Elements(set string) []string {
	return strings.FieldsFunc(set, func(r rune) bool { return strings.ContainsRune("{}, ", r) })
}

// WithoutHandle returns a rule without the handle that nft appends.
func WithoutHandle(rule string) string { return handle.ReplaceAllString(rule, "") }

// HasPort reports whether an element, such as 80, 79-81 or 79:81, includes a port.
func HasPort(element string, port int) bool {
	from, to, isRange := strings.Cut(strings.ReplaceAll(element, ":", "-"), "-")
	first, err := strconv.Atoi(from)
	last := first
	if isRange {
		last, _ = strconv.Atoi(to)
	}
	return err == nil && first <= port && port <= last
}
