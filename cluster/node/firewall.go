package node

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/internal/howto"
	"clusterctl/internal/packetfilter"
)

// Opening says how to let UDP packets to some ports through a packet filter.
type Opening struct {
	Commands []string // for the node's shell, in order
	ByHand   string   // a remedy with what the admin must do as well, for example to keep the ports open after a boot; "": nothing

	byHand howto.Remedy
}

// OpeningFor returns how to let UDP packets to the ports from..to through the filter.
// device is the interface by which they arrive or leave; "" stands for any.
func (f Filter) OpeningFor(from, to int, device string) Opening {
	switch {
	case f.Table == "firewalld" && packetfilter.IsOutgoing(f.Hook): // zones only filter incoming packets
		return openingWith(howto.Step(fmt.Sprintf("Allow %s/udp in the firewalld policy whose ingress zone is HOST", portRange(from, "-", to))))
	case f.Table == "firewalld": // firewalld may not let other programs change its table
		return openFirewalld(from, to, f.zoneOf(device))
	case f.hasChainNamed("ufw-"):
		verb := "allow"
		if strings.HasPrefix(f.Chain, "ufw-user-") { // the new rule must come before the admin's own
			verb = "prepend allow"
		}
		return Opening{Commands: []string{fmt.Sprintf("ufw %s %s%s to any port %s proto udp",
			verb, f.ufwDirection(), onDevice(device), portRange(from, ":", to))}}
	case f.hasChainNamed("PVEFW-"): // pve-firewall writes its chains anew every few seconds
		rule := fmt.Sprintf("%s ACCEPT -p udp -dport %s", strings.ToUpper(f.ufwDirection()), portRange(from, ":", to))
		return openingWith(howto.Step(fmt.Sprintf("Add the line %q under [RULES] in /etc/pve/firewall/cluster.fw", rule)))
	case f.Family == "":
		return openingWith(howto.Join(
			howto.If("To make the new firewall rule persistent on Debian, run this on the node",
				howto.Shell("netfilter-persistent save")),
			howto.If("On Red Hat, run this instead", howto.Shell("service iptables save"))),
			fmt.Sprintf("%s -I %s -p udp --dport %s -j ACCEPT",
				f.iptablesProgram(), cmp.Or(f.base, f.Chain), portRange(from, ":", to)))
	}
	rule := fmt.Sprintf("udp dport %s accept", portRange(from, "-", to))
	table, chain := f.Family+" "+f.Table, cmp.Or(f.base, f.Chain)
	persist := fmt.Sprintf("If table %s is loaded at boot, also add %q at the top of chain %s in the file that defines it", table, rule, chain)
	return openingWith(howto.If(persist), fmt.Sprintf("nft insert rule %s %s %s", table, chain, rule))
}

func openingWith(byHand howto.Remedy, commands ...string) Opening {
	return Opening{Commands: commands, ByHand: byHand.String(), byHand: byHand}
}

// String is the opening as a remedy.
func (o Opening) String() string { return o.HowTo().String() }

// HowTo is String as a value.
func (o Opening) HowTo() howto.Remedy {
	byHand := o.byHand
	if byHand.String() != o.ByHand { // a user of this package has set it
		byHand = howto.Parse(o.ByHand)
	}
	if len(o.Commands) == 0 {
		return byHand
	}
	return howto.Join(howto.Step("Open the ports in the firewall on the node", howto.Each(howto.Shell, o.Commands...)...), byHand)
}

// openFirewalld opens ports at once, and a second time with --permanent. Otherwise
// firewalld forgets them at the next boot. Its service high-availability has the ports 5404
// to 5412.
func openFirewalld(from, to int, zone string) Opening {
	what := fmt.Sprintf("--add-port=%s/udp", portRange(from, "-", to))
	if from >= 5404 && to <= 5412 {
		what = "--add-service=high-availability"
	}
	if zone != "" {
		what = "--zone=" + zone + " " + what
	}
	return Opening{Commands: []string{"firewall-cmd " + what, "firewall-cmd --permanent " + what}}
}

// zoneRule matches the rule by which firewalld sends packets to the chain of a zone.
var zoneRule = regexp.MustCompile(`^(?:iifname "([^"]+)" )?goto filter_IN_([A-Za-z0-9_-]+)$`)

// zoneOf is the firewalld zone of an interface; "" stands for the default zone. The zone is
// part of the rules that accept packets.
func (f Filter) zoneOf(device string) string {
	rest := ""
	for _, way := range f.accepts {
		for _, rule := range way {
			m := zoneRule.FindStringSubmatch(rule)
			switch {
			case m == nil || strings.HasPrefix(m[2], "policy_"):
			case device != "" && m[1] == device:
				return m[2]
			case m[1] == "":
				rest = m[2]
			}
		}
	}
	return rest
}

// hasChainNamed reports whether the name of a chain contains part. It looks at the filter's
// own chain, and at those that its rules and the accepting rules before it jump to.
func (f Filter) hasChainNamed(part string) bool {
	has := func(way []string) bool {
		return slices.ContainsFunc(way, func(rule string) bool { return strings.Contains(rule, part) })
	}
	return strings.Contains(f.Chain, part) || has(f.way) || slices.ContainsFunc(f.accepts, has)
}

// ufwDirection is the direction of the packets, in ufw's words.
func (f Filter) ufwDirection() string {
	if packetfilter.IsOutgoing(f.Hook) {
		return "out"
	}
	return "in"
}

func onDevice(device string) string {
	if device == "" {
		return ""
	}
	return " on " + device
}

// portRange is a port range as a rule has it, with "-" or ":" between the ports.
func portRange(from int, between string, to int) string {
	if from == to {
		return strconv.Itoa(from)
	}
	return strconv.Itoa(from) + between + strconv.Itoa(to)
}

// PortsToOpen returns the ports that a firewall should let through. For a port that
// corosync uses by default that is the whole default range, for any other port only that
// one.
func PortsToOpen(port int) (from, to int) {
	if port >= 5405 && port <= 5412 {
		return 5405, 5412
	}
	return port, port
}
