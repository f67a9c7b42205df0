package packetfilter

import (
	"net/netip"
	"regexp"
	"strings"
)

// answer says whether a packet meets a condition. With this order, min means "and", and max means "or".
type answer int

const (
	no answer = iota
	maybe
	yes
)

func answerOf(isMet bool) answer {
	if isMet {
		return yes
	}
	return no
}

var (
	// The conditions that are modelled. The groups are the negation of iptables, the field, the negation of nft, and the values.
	condition = regexp.MustCompile(`(?:^| )(! )?(ip6? [sd]addr|(?:udp|th) [sd]port|[io]if(?:name)?|ip protocol|ip6 nexthdr|meta (?:l4|nf)proto|` +
		`ct state|-[sdiop]|--[sd]ports?|--(?:ct)?state) (!=? )?(\{[^}]*\}|\S+)`)

	otherTraffic = regexp.MustCompile(`(?:^| )(?:(?:tcp|sctp|dccp) (?:[sd]port|flags)|icmp(?:v6)? type|ct status dnat) `)
	operator     = regexp.MustCompile(` (?:[.&|^<>/]|[<>=]=|set|v?map|original|reply) |(?:^| )(?:fib |(?:add|update|delete) @|meter )`)
	noCondition  = regexp.MustCompile(`\bcounter(?: packets \d+ bytes \d+)?|\blog\b(?: +level \w+)?|-m (?:udp|multiport|conntrack|state)\b`)
	numericPorts = regexp.MustCompile(`^\d+(?:[-:]\d+)?$`)
)

// matches judges a rule that Expand has returned. Whatever is not modelled may or may not match.
func (p Packet) matches(rule string) answer {
	if otherTraffic.MatchString(rule) {
		return no
	}
	if operator.MatchString(rule) {
		return maybe
	}

	result := yes
	for _, m := range condition.FindAllStringSubmatch(rule, -1) {
		field, isNegated := m[2], m[1]+m[3] != ""
		if family, _, _ := strings.Cut(field, " "); (family == "ip" || family == "ip6") && family != p.family() {
			return no
		}
		met := no
		for _, value := range Elements(m[4]) {
			met = max(met, p.hasValue(field, strings.Trim(value, `"`)))
		}
		if isNegated {
			met = yes - met
		}
		result = min(result, met)
	}

	for _, understood := range []*regexp.Regexp{condition, verdict, noCondition} {
		rule = understood.ReplaceAllString(rule, "")
	}
	if strings.TrimSpace(rule) != "" {
		return min(result, maybe)
	}
	return result
}

func (p Packet) hasValue(field, value string) answer {
	if strings.HasPrefix(value, "@") { // a named set
		return maybe
	}
	switch field {
	case "ip saddr", "ip6 saddr", "-s":
		return matchAddress(value, p.From)
	case "ip daddr", "ip6 daddr", "-d":
		return matchAddress(value, p.To)
	case "udp sport", "th sport", "--sport", "--sports":
		return matchPort(value, p.SourcePort)
	case "udp dport", "th dport", "--dport", "--dports":
		return matchPort(value, p.Port)
	case "iif", "iifname", "-i":
		return min(answerOf(!p.IsOutgoing), matchDevice(value, p.Device))
	case "oif", "oifname", "-o":
		return min(answerOf(p.IsOutgoing), matchDevice(value, p.Device))
	case "ip protocol", "ip6 nexthdr", "meta l4proto", "-p":
		return answerOf(value == "udp" || value == "17")
	case "meta nfproto":
		return answerOf(p.To.Is6() == (value == "ipv6"))
	case "ct state", "--ctstate", "--state":
		if p.State != "" && !strings.EqualFold(value, "untracked") { // that depends on other chains
			return answerOf(strings.EqualFold(value, p.State))
		}
	}
	return maybe
}

// matchAddress compares an address with an address, a network or a range.
func matchAddress(value string, a netip.Addr) answer {
	if network, err := netip.ParsePrefix(value); err == nil {
		return answerOf(network.Contains(a))
	}
	from, to, isRange := strings.Cut(value, "-")
	if !isRange {
		to = from
	}
	first, firstErr := netip.ParseAddr(from)
	last, lastErr := netip.ParseAddr(to)
	if firstErr != nil || lastErr != nil {
		return maybe
	}
	return answerOf(!a.Less(first) && !last.Less(a))
}

func matchPort(value string, port int) answer {
	if port == 0 || !numericPorts.MatchString(value) {
		return maybe
	}
	return answerOf(HasPort(value, port))
}

func matchDevice(value, device string) answer {
	if device == "" && value != "lo" {
		return maybe
	}
	if prefix := strings.TrimRight(value, "*+"); prefix != value {
		return answerOf(strings.HasPrefix(device, prefix))
	}
	return answerOf(value == device)
}
