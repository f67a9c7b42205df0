package packetfilter_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/packetfilter"
)

// nft returns a table whose first chain is at a hook. Semicolons separate lines.
func nft(hook, policy, rules string) string {
	return "table inet fw {\nchain c {\ntype filter hook " + hook + " priority filter; policy " + policy + ";\n" +
		strings.ReplaceAll(rules, ";", "\n") + "\n}\n}\n"
}

func TestAPacketCountsAsDroppedOnlyIfThatIsCertain(t *testing.T) {
	open := func(rules string) string { return nft("input", "accept", rules) }
	closed := func(rules string) string { return nft("input", "drop", rules) }
	packet := packetfilter.Packet{
		From: netip.MustParseAddr("10.0.0.1"), To: netip.MustParseAddr("10.0.0.3"), Port: 5405, Device: "eth0", State: "new",
	}
	for _, tt := range []struct {
		rules     string
		isDropped bool
	}{
		{open("udp dport 5405 ip saddr != 10.0.0.3 drop # handle 3"), true},
		{open("meta l4proto udp udp dport { 53, 5400-5410 } counter packets 1 bytes 9 reject with icmp port-unreachable"), true},
		{open(`iifname "eth*" ip saddr 10.0.0.1-10.0.0.2 log prefix "no: " drop`), true},
		{open("ip saddr 192.0.2.0/24 drop"), false},
		{open("ip6 saddr != fd00::1 drop"), false},
		{open("ip saddr @banned drop;ip saddr != @friends drop"), false},
		{open("udp length 0-8 drop;udp sport 53 drop;limit rate over 9/second drop"), false},
		{open("tcp dport 5405 drop;ct state invalid drop"), false},
		{open(`iifname "wan" jump d;};chain d {;drop`), false},
		{open(`iifname "eth0" jump d;};chain d {;drop`), true},
		{open("goto d;drop;};chain d {"), false},
		{open("jump d;drop;};chain d {;return;accept"), true},
		{open("jump d;};chain d {;fib daddr type local return;drop"), false},
		{closed(`iif "lo" accept;ct state established,related accept;tcp dport 22 accept;icmp type echo-request accept`), true},
		{closed("ct status dnat accept;ip saddr 10.0.0.2 udp dport 5405 accept"), true},
		{closed("ip saddr 10.0.0.0/24 udp dport 5405 accept"), false},
		{closed("ip saddr @friends accept"), false},
		{closed("ip saddr . udp dport { 10.0.0.1 . 5405 } accept"), false},
		{closed("meta mark . iifname { 0x1 . \"eth0\" } accept"), false},
		{closed("ip saddr & 255.0.0.0 == 10.0.0.0 accept"), false},
		{closed("udp dport > 1024 accept"), false},
		{closed("iifname vmap @zones"), false},
		{open("tcp dport 22 jump {;ip saddr 192.0.2.1 accept;drop;} # handle 4"), false},
		{closed("tcp dport 22 jump {;drop;};udp dport 5405 accept"), false},
		{open("udp dport 5405 goto { # handle 2;ip saddr 10.0.0.2 jump {;accept;} # handle 3;drop;}"), true},
		{closed("ct state ! invalid accept"), false},
		{closed("ct state ! new,invalid accept"), true},
		{closed("ct original ip saddr 10.0.0.3 accept"), false},
		{closed("ct reply ip daddr 10.0.0.1 accept"), false},
		{closed("add @seen { ip saddr } accept"), false},
		{closed("fib saddr oif exists accept"), false},
		{closed("ip saddr @never-drop accept"), false},
		{open("ct state new drop;};chain raw {;udp dport 5405 notrack"), false},
		{open("ct state new drop;};chain raw {;udp dport 53 notrack"), true},
		{strings.Replace(nft("prerouting", "accept", "ct state new drop"), "priority filter", "priority raw", 1), false},
		{open("meta nfproto ipv4 udp dport 5405 drop"), true},
		{open("meta nfproto ipv6 udp dport 5405 drop"), false},
		{open(`udp dport 5405 log prefix "no" level warn drop`), true},
		{closed("queue to 0"), false},
		{closed("jump c"), false},
		{nft("forward", "drop", ""), false},
		{nft("output", "drop", ""), false},
		{strings.Replace(closed(""), "inet", "ip6", 1), false},
		{strings.Replace(closed(""), "{", "{\nflags dormant", 1), false},
		{"-A INPUT ! -s 10.0.0.3/32 -i eth+ -p udp -m udp --dport 5404:5406 -j DROP", true},
		{"-A INPUT ! -s 10.0.0.0/24 -p udp -m udp --dport 5405 -j DROP", false},
		{"-A INPUT -m set --match-set banned src -j DROP", false},
		{"-P INPUT DROP\n-A INPUT -p tcp -j ACCEPT\n-A INPUT -j LOG", true},
		{"-P INPUT DROP\n-A INPUT -p udp -m multiport --dports 53,5405 -j ACCEPT", false},
		{"-P INPUT DROP\n-A INPUT -j NFQUEUE --queue-num 0", false},
		{"# rules of ip6tables-legacy\n-P INPUT DROP", false},
	} {
		chains := packetfilter.Parse(tt.rules)
		drops := func(c *packetfilter.Chain) bool { return packet.Trace(packetfilter.NewEntry(c, chains)) != nil }
		if got := slices.ContainsFunc(chains, drops); got != tt.isDropped {
			t.Errorf("dropped is %v in\n%s", got, tt.rules)
		}
	}
}

func TestTheZoneIsChosenBySourceOrInterface(t *testing.T) {
	for version, format := range map[string]string{
		"filter_INPUT_ZONES":    "%s goto filter_IN_%s # handle 7\n",
		"filter_INPUT_POLICIES": "%[1]s jump filter_IN_policy_allow-host-ipv6\n%[1]s jump filter_IN_%s\n%[1]s reject\n",
	} {
		chains := packetfilter.Parse("table inet firewalld {\nchain " + version + " {\n" + fmt.Sprintf(format, "ip saddr 10.0.1.0/24", "work") +
			fmt.Sprintf(format, `iifname "eth1"`, "internal") + fmt.Sprintf(format, "", "public") + "}\n}\n")
		for _, c := range []struct{ from, device, zone string }{
			{"10.0.1.1", "eth1", "work"},
			{"10.0.0.1", "eth1", "internal"},
			{"10.0.0.1", "eth0", "public"},
		} {
			packet := packetfilter.Packet{From: netip.MustParseAddr(c.from), Device: c.device}
			if zone := packet.Zone(packetfilter.NewEntry(chains[0], chains)); zone != c.zone {
				t.Errorf("%s, %+v: got %q", version, c, zone)
			}
		}
	}
}

func TestARuleForLargePacketsNeedsTheirSize(t *testing.T) {
	for _, rules := range []string{nft("input", "accept", "udp length > 1000 drop"), "-A INPUT -p udp -m length --length 1001:65535 -j DROP"} {
		chains := packetfilter.Parse(rules)
		for mtu, want := range map[int]bool{0: false, 900: false, 1500: true} {
			if got := (packetfilter.Packet{Port: 5405, MTU: mtu}).Trace(packetfilter.NewEntry(chains[0], chains)); (got != nil) != want {
				t.Errorf("MTU %d: got %v for\n%s", mtu, got, rules)
			}
		}
	}
}

func TestOnlyARuleThatIsUnderstoodIsASuspect(t *testing.T) {
	for rule, want := range map[string]bool{
		"ip saddr 10.0.0.1 drop":    true,
		"ip saddr != 10.0.0.1 drop": true,
		`iifname "eth1" drop`:       true,
		"ip saddr 127.0.0.0/8 drop": false,
		"ip ttl 1 drop":             false,
		"ip dscp cs1 drop":          false,
		"tcp dport 5405 drop":       false,
	} {
		drop := packetfilter.Drop{Chain: "c", Rule: rule}
		if got := (packetfilter.Packet{Port: 5405}).MayBeDroppedBy(packetfilter.SingleRule("inet", "input", drop), drop); got != want {
			t.Errorf("%s: got %v", rule, got)
		}
	}
}
