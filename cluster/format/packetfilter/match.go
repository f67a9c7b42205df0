package packetfilter

import (
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// answer says whether a packet meets a condition. With this order, min means "and", and max means "or".
type answer int

const (
	no      answer = iota
	maybe          // the condition is not modelled
	forSome        // it depends on an address or an interface that the Packet leaves open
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
	condition = regexp.MustCompile(`(?:^| )(! )?(ip6? [sd]addr|(?:udp|tcp|th) [sd]port|[io]if(?:name)?|ip protocol|ip6 nexthdr|meta (?:l4|nf)proto|` +
		`ct state|-[sdiop]|--[sd]ports?|--(?:ct)?state) (!=? )?(\{[^}]*\}|\S+)`)

	otherTraffic = regexp.MustCompile(`(?:^| )(?:(?:sctp|dccp) [sd]port|(?:esp|ah) spi|icmp(?:v6)? (?:type|code)|ct status dnat) |` +
		`type "?(?i:broadcast|multicast|anycast)\b`)
	header       = regexp.MustCompile(`(?:^| )(tcp|udp) (?:[sd]port|flags|option|length) `)
	minLength    = regexp.MustCompile(`\b(?:udp|meta) length >=? (\d+)|-m length --length (\d+):65535`)
	operator     = regexp.MustCompile(` (?:[.&|^<>/]|[<>=]=|set|v?map|original|reply) |(?:^| )(?:fib |(?:add|update|delete) @|meter )`)
	noCondition  = regexp.MustCompile(`\bcounter(?: packets \d+ bytes \d+)?|\blog\b(?: +level \w+)?|-m (?:udp|tcp|multiport|conntrack|state)\b`)
	numericPorts = regexp.MustCompile(`^\d+(?:[-:]\d+)?$`)
)

// matches judges a rule that Expand has returned. Whatever is not modelled may or may not match.
func (p Packet) matches(rule string) answer {
	if m := header.FindStringSubmatch(rule); m != nil && p.IsTCP != (m[1] == "tcp") {
		return no
	}
	if otherTraffic.MatchString(rule) && !strings.Contains(rule, "! --") {
		return no
	}
	rule = p.withoutMetLength(rule)
	if operator.MatchString(rule) {
		return maybe
	}

	result := yes
	for _, m := range condition.FindAllStringSubmatch(rule, -1) {
		field, isNegated := m[2], m[1]+m[3] != ""
		if family, _, _ := strings.Cut(field, " "); (family == "ip" || family == "ip6") && p.hasFamily(family) == no {
			return no
		}
		met := no
		for _, value := range Elements(m[4]) {
			met = max(met, p.hasValue(field, strings.Trim(value, `"`)))
		}
		if isNegated && (met == yes || met == no) {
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
	case "udp sport", "tcp sport", "th sport", "--sport", "--sports":
		return matchPort(value, p.SourcePort)
	case "udp dport", "tcp dport", "th dport", "--dport", "--dports":
		return matchPort(value, p.Port)
	case "iif", "iifname", "-i":
		return min(answerOf(!p.IsOutgoing), matchDevice(value, p.Device))
	case "oif", "oifname", "-o":
		return min(answerOf(p.IsOutgoing), matchDevice(value, p.Device))
	case "ip protocol", "ip6 nexthdr", "meta l4proto", "-p":
		return answerOf(p.IsTCP && (value == "tcp" || value == "6") || !p.IsTCP && (value == "udp" || value == "17"))
	case "meta nfproto":
		return p.hasFamily(map[string]string{"ipv4": "ip", "ipv6": "ip6"}[value])
	case "ct state", "--ctstate", "--state":
		if p.State != "" && !strings.EqualFold(value, "untracked") { // that depends on other chains
			return answerOf(strings.EqualFold(value, p.State))
		}
	}
	return maybe
}

// withoutMetLength removes a condition for large packets from a rule, if the packet is certain to meet it.
func (p Packet) withoutMetLength(rule string) string {
	const mostHeaders = 150
	if m := minLength.FindStringSubmatch(rule); m != nil {
		if least, err := strconv.Atoi(m[1] + m[2]); err == nil && least < p.MTU-mostHeaders {
			return strings.Replace(rule, m[0], "", 1)
		}
	}
	return rule
}

// specialAddress matches what no node has: loopback and multicast addresses, and those that firewalld shuts out (RFC 3964).
var specialAddress = regexp.MustCompile(`^(?:127\.|22[4-9]\.|23\d\.|255\.|ff[0-9a-f]{2}:|2002:|::(?:[^/]|/96))`)

// matchAddress compares an address with an address, a network or a range.
func matchAddress(value string, a netip.Addr) answer {
	if !a.IsValid() {
		return min(forSome, answerOf(!specialAddress.MatchString(value)))
	}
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
		return forSome
	}
	if prefix := strings.TrimRight(value, "*+"); prefix != value {
		return answerOf(strings.HasPrefix(device, prefix))
	}
	return answerOf(value == device)
}
