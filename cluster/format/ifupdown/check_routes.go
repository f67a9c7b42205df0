package ifupdown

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
	{CodeRulePiles, Warning, "a firewall rule is duplicated every time the network is reloaded"},
	{CodeNoForwarding, Warning, "guests use routing or NAT, but IP forwarding is not enabled"},
	{CodeNATInterface, Warning, "a NAT rule uses an outgoing interface that has no gateway"},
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
		message := "this firewall rule is duplicated every time the network is reloaded"
		if len(rules) > 1 {
			message = fmt.Sprintf("%d firewall rules are duplicated every time the network is reloaded", len(rules))
		}
		c.report(CodeRulePiles, rules[0].Line, `Add each rule only if it is missing, as in "iptables ... -C RULE || iptables ... -A RULE".`,
			"%s: %s", e.Name, message).about(e.Name, "")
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
				c.report(CodeNATInterface, o.Line, "Set -o to the interface that has the gateway.",
					"%s: the NAT rule uses the outgoing interface %s, which has no gateway", e.Name, out.Name).about(e.Name, out.Name)
			}
		}
	}
	if routed.Line > 0 && !forwards {
		c.report(CodeNoForwarding, routed.Line,
			`Add the line "post-up echo 1 > /proc/sys/net/ipv4/ip_forward", unless forwarding is enabled in /etc/sysctl.d.`,
			"guest traffic is routed through this machine, but the file does not enable IP forwarding")
	}
}
