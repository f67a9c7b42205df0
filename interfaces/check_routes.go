package interfaces

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Codes of faults in what the commands do.
const (
	CodeRulePiles    Code = "rule-repeated"
	CodeNoForwarding Code = "no-forwarding"
	CodeNATInterface Code = "nat-interface"
)

var routeCodes = []CodeInfo{
	{CodeRulePiles, Warning, "a firewall rule is added once more at each reload of the network"},
	{CodeNoForwarding, Warning, "guests are routed, or hidden by NAT, but the machine forwards no packets"},
	{CodeNATInterface, Warning, "NAT goes out of an interface without a gateway"},
}

var (
	addsRule   = regexp.MustCompile(`\bip6?tables\b.*\s(-A|-I|--append|--insert)\s`)
	hasRule    = regexp.MustCompile(`\s(-C|--check)\s`)
	masquerade = regexp.MustCompile(`\s-o\s+(\S+)\s.*\b(?:MASQUERADE|SNAT)\b`)
)

// checkCommands reports firewall rules that pile up, once for each interface: ifupdown2 runs
// every post-up again at each reload.
func (c *checker) checkCommands() {
	if c.Program != Ifupdown2 {
		return
	}
	for _, e := range c.entries {
		rules := slices.DeleteFunc(e.commands(), func(o Option) bool {
			return o.Name != "post-up" || !addsRule.MatchString(o.Value) || hasRule.MatchString(o.Value)
		})
		if len(rules) == 0 {
			continue
		}
		what := "this rule"
		if len(rules) > 1 {
			what = fmt.Sprintf("its %d firewall rules", len(rules))
		}
		c.report(CodeRulePiles, rules[0].Line, "ask for the rule first: iptables ... -C RULE || iptables ... -A RULE",
			"%s: each reload of the network adds %s once more", e.Name, what).about(e.Name, "")
	}
}

// checkForwarding reports routed networks and NAT without forwarding, and NAT to where no
// gateway is.
func (c *checker) checkForwarding() {
	forwards, routed := false, Option{}
	for _, e := range c.entries {
		forwards = forwards || e.has("ip-forward") || e.has("ip6-forward")
		for _, o := range e.commands() {
			m := masquerade.FindStringSubmatch(o.Value)
			forwards = forwards || strings.Contains(o.Value, "ip_forward") || strings.Contains(o.Value, "forwarding")
			if routed.Line == 0 && (m != nil || strings.Contains(o.Value, "proxy_arp")) {
				routed = o
			}
			if m == nil {
				continue
			}
			if out := c.byName[m[1]]; out != nil && len(out.Gateways) == 0 && len(out.Addresses) > 0 {
				c.report(CodeNATInterface, o.Line, "name the interface with the gateway after -o",
					"%s: packets are to leave by %s, which has no gateway", e.Name, out.Name).about(e.Name, out.Name)
			}
		}
	}
	if routed.Line > 0 && !forwards {
		c.report(CodeNoForwarding, routed.Line, "add the line: post-up echo 1 > /proc/sys/net/ipv4/ip_forward; not needed if a file in /etc/sysctl.d does it",
			"guests are behind this machine, but nothing in the file turns forwarding on")
	}
}
