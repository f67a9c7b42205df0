package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// generator makes configurations. Some are as an admin would write them, with a mistake
// here and there. Others are as nobody would.
type generator struct {
	*rand.Rand
	samples [][]byte // real ones, to change
	wrong   float64  // how often something is wrong
	indent  string
	colon   string
	eol     string
	b       *strings.Builder
}

// question is a configuration, and the name of the machine on which it is tested.
type question struct {
	Conf     []byte
	Hostname string
}

// generateQuestion returns the n-th question of a seed.
func generateQuestion(seed uint64, n int, samples [][]byte) question {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(n))), samples: samples}
	q := question{Hostname: "n1"}
	if g.isChosen(0.4) {
		q.Hostname = pickOne(g, hostnames...)
	}
	switch {
	case g.isChosen(0.5):
		q.Conf = g.makeConf()
	case g.isChosen(0.6):
		q.Conf = g.mutateConf(pickOne(g, g.samples...))
		if g.isChosen(0.7) { // the name of a machine for which the sample is right
			q.Hostname = pickOne(g, "n1", "pve1", "left", "tall", "node1", "other")
		}
	default:
		q.Conf = g.mutateConf(g.makeConf())
	}
	return q
}

// isChosen returns true with probability p.
func (g *generator) isChosen(p float64) bool { return g.Float64() < p }

func pickOne[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

// rightOrWrong returns right, or sometimes wrong.
func (g *generator) rightOrWrong(right, wrong string) string {
	if g.isChosen(g.wrong) {
		return wrong
	}
	return right
}

// Values that keys may be given.
var (
	numbers = []string{"0", "1", "2", "5", "13", "14", "15", "28", "29", "30", "31", "42", "49", "50", "51", "60", "99", "100", "101", "126",
		"127", "128", "149", "150", "151", "200", "255", "256", "1000", "1500", "3000", "5000", "10000", "65535", "65536", "100000",
		"1789569706", "1789569707", "2147483647", "2147483648", "3579139412", "4294967295"}
	badNumbers = []string{"", "-1", "+5", "0x10", "010", "1e3", "1 000", "5ms", "one", "4294967296", "18446744073709551615",
		"18446744073709551616", "-9223372036854775809", "\v7", "7\v", "٣", "3.0"}
	words   = []string{"", "yes", "no", "on", "off", "none", "maybe", "YES", "true", "a b", "x:y", "#", "# c", "}", "a}b", "\xa0", "é", "0", "n1"}
	longish = []string{strings.Repeat("a", 63), strings.Repeat("a", 64), strings.Repeat("b", 200), strings.Repeat("c", 254)}
)

func (g *generator) anyNumber() string {
	if g.isChosen(g.wrong) {
		return pickOne(g, badNumbers...)
	}
	if g.isChosen(0.3) {
		return strconv.Itoa(g.IntN(300))
	}
	return pickOne(g, numbers...)
}

// oneOrWrong returns one of the values, or sometimes something wrong.
func (g *generator) oneOrWrong(values ...string) string {
	return g.rightOrWrong(pickOne(g, values...), pickOne(g, words...))
}

func (g *generator) writeLine(depth int, text string) {
	if g.isChosen(g.wrong / 4) {
		text = pickOne(g, text+" # comment", text+" ", "\t"+text, " "+text+"\t", text+"\xa0", "\xa0"+text, text+";", strings.ToUpper(text))
	}
	g.b.WriteString(strings.Repeat(g.indent, depth))
	g.b.WriteString(text)
	g.b.WriteString(g.eol)
	if g.isChosen(0.02) {
		g.b.WriteString(pickOne(g, "", "# a comment", "   # { }", "#", "\t"))
		g.b.WriteString(g.eol)
	}
}

func (g *generator) writeKey(depth int, name, value string) {
	if g.isChosen(g.wrong / 8) {
		name = pickOne(g, name+"s", strings.ToUpper(name), name+" x", "x."+name, name+":", "", ".", "a@"+name, name+strings.Repeat("y", g.IntN(300)))
	}
	if g.isChosen(g.wrong / 16) {
		value = pickOne(g, longish...)
	}
	g.writeLine(depth, name+g.colon+value)
	if g.isChosen(0.01) {
		g.writeLine(depth, name+g.colon+value)
	}
}

// maybeWriteKey writes the key with probability p.
func (g *generator) maybeWriteKey(p float64, depth int, name string, value func() string) {
	if g.isChosen(p) {
		g.writeKey(depth, name, value())
	}
}

func (g *generator) writeSection(depth int, name string, inner func(depth int)) {
	if g.isChosen(g.wrong / 16) {
		g.writeLine(depth, pickOne(g, name, "{", name+" { }", name+" { x", name+"{{", name+" : {", "}", "b@d {", strings.Repeat("s", 260)+" {"))
	}
	g.writeLine(depth, name+pickOne(g, " {", " {", " {", "{", "  { ", ":{"))
	inner(depth + 1)
	if g.isChosen(g.wrong / 16) {
		g.writeLine(depth, pickOne(g, "}}", "} x", "x }", "", "} # end", "};"))
	}
	g.writeLine(depth, "}")
}

// makeConf makes a configuration from the grammar.
func (g *generator) makeConf() []byte {
	g.b = &strings.Builder{}
	g.wrong = pickOne(g, 0, 0, 0, 0.01, 0.03, 0.1)
	g.indent = pickOne(g, "\t", "    ", "  ", "")
	g.colon = pickOne(g, ": ", ": ", ":", " : ", ":\t")
	g.eol = pickOne(g, "\n", "\n", "\n", "\n", "\r\n")
	c := g.makeDesign()
	parts := []func(){func() { g.writeTotem(c) }, func() { g.writeNodelist(c) }}
	for _, other := range []struct {
		p    float64
		part func()
	}{{0.8, g.writeQuorum}, {0.7, g.writeLogging}, {0.15, g.writeSystem}, {0.1, g.writeUidgid}, {0.1, g.writeResources}, {0.1, g.writeOddity}} {
		if g.isChosen(other.p) {
			parts = append(parts, other.part)
		}
	}
	if c.slip == "state_dir" {
		parts = append(parts, func() {
			g.writeSection(0, "system", func(d int) { g.writeKey(d, "state_dir", pickOne(g, "/nosuch", "", "/etc/hosts", "/var/lib/corosyn")) })
		})
	}
	if g.isChosen(0.5) {
		g.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	}
	if g.isChosen(g.wrong) {
		parts = slices.Delete(parts, 0, 1)
	}
	for _, part := range parts {
		part()
		if g.isChosen(0.5) {
			g.b.WriteString(g.eol)
		}
	}
	text := g.b.String()
	if g.isChosen(0.05) {
		text = strings.TrimSuffix(text, g.eol)
	}
	return []byte(text)
}

// design is what the parts of a configuration must agree on.
type design struct {
	transport string
	nodes     int
	links     []int
	family    int // 4 or 6
	mixed     bool
	byName    bool // nodes are listed by host name
	names     bool // nodes have names
	ids       bool
	slip      string // one thing that is wrong where all else is right
}

// slips are what design.slip can be.
var slips = []string{"hash", "crypto", "links", "knet_transport", "keyfile", "no key", "link_mode", "addresses", "address", "version", "id", "same id", "big id", "name",
	"link", "link 8", "mcast", "ttl", "priority", "transport", "family", "no cluster_name", "state_dir"}

func (g *generator) makeDesign() design {
	c := design{transport: pickOne(g, "", "", "knet", "knet", "udpu", "udp"), nodes: 1 + g.IntN(4), links: []int{0}, family: 4}
	if g.isChosen(0.05) {
		c.nodes = 5 + g.IntN(20)
	}
	knet := c.transport == "" || c.transport == "knet"
	if knet && g.isChosen(0.4) || g.isChosen(g.wrong) {
		c.links = g.Perm(8)[:1+g.IntN(3)]
		slices.Sort(c.links)
	}
	if g.isChosen(0.2) && c.transport != "udp" {
		c.family = 6
	}
	c.byName = g.isChosen(0.2)
	c.names = len(c.links) > 1 || g.isChosen(0.7)
	c.ids = knet || g.isChosen(0.6) || c.family == 6
	c.mixed = g.isChosen(g.wrong)
	if g.wrong == 0 && g.isChosen(0.3) {
		c.slip = pickOne(g, slips...)
	}
	switch c.slip {
	case "links":
		c.transport, c.links, c.names = pickOne(g, "udp", "udpu"), []int{0, 1}, true
	case "name", "link":
		c.transport, c.links, c.names, c.nodes, c.ids = "knet", []int{0, 1}, true, 2, true
	case "mcast", "no cluster_name":
		c.transport = "udp"
	case "same id":
		c.nodes, c.ids = 2+g.IntN(25), true
	case "ttl":
		c.transport = pickOne(g, "knet", "udpu")
	case "priority", "crypto":
		c.transport = pickOne(g, "udp", "udpu")
	}
	return c
}

var totemTimers = []string{"token", "token_coefficient", "token_warning", "token_retransmit", "token_retransmits_before_loss_const", "hold", "join",
	"send_join", "consensus", "merge", "downcheck", "max_network_delay", "fail_recv_const", "seqno_unchanged_const", "heartbeat_failures_allowed",
	"window_size", "max_messages", "miss_count_const", "knet_pmtud_interval", "knet_mtu", "netmtu", "threads", "knet_compression_threshold",
	"knet_compression_level", "rrp_problem_count_timeout", "rrp_problem_count_threshold", "rrp_token_expired_timeout"}

// times that are right, mostly.
func (g *generator) anyTime() string {
	if g.isChosen(0.7 - g.wrong) {
		return strconv.Itoa(100 + g.IntN(20000))
	}
	return g.anyNumber()
}

func (g *generator) writeTotem(c design) {
	g.writeSection(0, "totem", func(d int) {
		switch {
		case c.slip == "version":
			g.maybeWriteKey(0.5, d, "version", g.anyNumber)
		case !g.isChosen(g.wrong / 2):
			g.writeKey(d, "version", g.rightOrWrong("2", g.anyNumber()))
		}
		if c.slip != "no cluster_name" {
			g.maybeWriteKey(0.8, d, "cluster_name", func() string { return g.oneOrWrong("prod", "a", "my cluster", "x.y") })
		}
		g.maybeWriteKey(0.5, d, "config_version", g.anyNumber)
		if c.transport != "" {
			g.writeKey(d, "transport", g.rightOrWrong(c.transport, pickOne(g, "iba", "tcp", "", "Knet", "udp")))
		}
		g.maybeWriteKey(0.15, d, "ip_version", func() string { return g.oneOrWrong("ipv4", "ipv6", "ipv4-6", "ipv6-4") })
		switch c.slip {
		case "transport":
			g.writeKey(d, "transport", pickOne(g, "iba", "tcp", "", "KNET"))
		case "link_mode":
			g.writeKey(d, "link_mode", pickOne(g, "", "Active", "none", strings.Repeat("a", 64)))
		}
		g.writeCrypto(d, c)
		g.maybeWriteKey(0.1, d, "link_mode", func() string { return g.oneOrWrong("passive", "active", "rr") })
		g.maybeWriteKey(0.05, d, "rrp_mode", func() string { return g.oneOrWrong("none", "passive", "active") })
		g.maybeWriteKey(0.05, d, "nodeid", g.anyNumber)
		g.maybeWriteKey(0.05, d, "clear_node_high_bit", func() string { return g.oneOrWrong("yes", "no") })
		g.maybeWriteKey(0.05, d, "ip_dscp", func() string { return g.oneOrWrong("cs0", "af11", "ef", "46", "0x2e", "056", "64", "-1", "ef1") })
		g.maybeWriteKey(0.05, d, "block_unlisted_ips", func() string { return g.oneOrWrong("yes", "no") })
		g.maybeWriteKey(0.05, d, "knet_compression_model", func() string {
			return g.oneOrWrong("zlib", "lz4", "lz4hc", "lzo2", "lzma", "bzip2", "zstd", "none", "gzip")
		})
		for range g.IntN(4) {
			g.writeKey(d, pickOne(g, totemTimers...), g.anyTime())
		}
		if g.isChosen(0.3) || c.transport == "udp" && g.isChosen(0.5) || slices.Contains([]string{"mcast", "ttl", "priority", "knet_transport"}, c.slip) {
			for range 1 + g.IntN(2) {
				g.writeInterface(d, c)
			}
		}
	})
}

func (g *generator) writeCrypto(d int, c design) {
	switch c.slip {
	case "hash":
		g.writeKey(d, "crypto_cipher", "aes256")
		g.maybeWriteKey(0.5, d, "crypto_hash", func() string { return "none" })
		return
	case "crypto":
		g.writeKey(d, "crypto_hash", "sha256")
		g.maybeWriteKey(0.5, d, "crypto_cipher", func() string { return pickOne(g, "none", "aes128") })
		return
	case "keyfile":
		g.writeKey(d, "secauth", "on")
		g.writeKey(d, "keyfile", pickOne(g, "/etc/corosync/key127", "/etc/corosync/key0", "/etc/corosync/none", "", "/etc/corosync", "authkeys"))
		return
	case "no key":
		g.writeKey(d, "secauth", "on")
		g.writeKey(d, "key", strings.Repeat("k", 120+g.IntN(10)))
		return
	}
	p := 0.4
	if c.transport == "udp" || c.transport == "udpu" {
		p = g.wrong
	}
	if g.isChosen(p) {
		switch g.IntN(4) {
		case 0:
			g.writeKey(d, "secauth", g.oneOrWrong("on", "off"))
		case 1:
			g.writeKey(d, "crypto_hash", g.oneOrWrong("sha1", "sha256", "sha384", "sha512", "md5", "none"))
		default:
			g.writeKey(d, "crypto_cipher", g.oneOrWrong("aes256", "aes192", "aes128", "none"))
			g.writeKey(d, "crypto_hash", g.rightOrWrong(pickOne(g, "sha1", "sha256", "sha384", "sha512", "md5"), pickOne(g, "none", "sha3")))
		}
		g.maybeWriteKey(0.2, d, "crypto_model", func() string { return g.oneOrWrong("nss", "openssl", "gcrypt") })
	}
	g.maybeWriteKey(0.15, d, "keyfile", func() string {
		return g.oneOrWrong("/etc/corosync/key128", "/etc/corosync/key127", "/etc/corosync/key4096", "/etc/corosync/key5000", "/etc/corosync/key0", "/etc/corosync/none",
			"authkey", "../corosync/authkey", "/etc/corosync", "/etc/corosync/../corosync/authkey", "//etc/corosync/authkey")
	})
	g.maybeWriteKey(0.05, d, "key", func() string { return strings.Repeat("k", pickOne(g, 1, 126, 127, 128, 129, 400)) })
}

func (g *generator) writeInterface(d int, c design) {
	g.writeSection(d, "interface", func(d int) {
		link := pickOne(g, c.links...)
		if link > 0 || g.isChosen(0.5) {
			g.writeKey(d, pickOne(g, "linknumber", "linknumber", "linknumber", "ringnumber"), g.rightOrWrong(strconv.Itoa(link), pickOne(g, "7", "8", "255", "256", "x")))
		}
		g.maybeWriteKey(0.3, d, "bindnetaddr", func() string {
			return g.rightOrWrong(pickOne(g, "10.0.0.0", "10.0.0.1", "fd00::", "n1"), g.nodeAddress(c, 0, 0))
		})
		switch c.slip {
		case "mcast":
			g.writeKey(d, "mcastaddr", pickOne(g, "10.1.1.1", "255.255.255.255", "ff15::1", "x", ""))
		case "ttl":
			g.writeKey(d, "ttl", pickOne(g, "0", "2"))
		case "priority":
			g.writeKey(d, "knet_link_priority", pickOne(g, "0", "2"))
		case "knet_transport":
			g.writeKey(d, "knet_transport", pickOne(g, "tcp", "", "UDP"))
		}
		g.maybeWriteKey(0.3, d, "mcastaddr", func() string {
			return g.rightOrWrong(pickOne(g, "239.255.1.1", "226.94.1.1", "ff15::1"), pickOne(g, "10.1.1.1", "255.255.255.255", "x", "", "n1", "1"))
		})
		g.maybeWriteKey(0.5, d, "mcastport", func() string {
			return g.rightOrWrong(pickOne(g, "5405", "5406", "0", "65535"), pickOne(g, "65536", "-1", "http"))
		})
		g.maybeWriteKey(0.1, d, "ttl", func() string { return g.rightOrWrong(pickOne(g, "0", "1", "2", "255"), g.anyNumber()) })
		g.maybeWriteKey(0.05, d, "broadcast", func() string { return g.oneOrWrong("yes", "no") })
		g.maybeWriteKey(0.2, d, "knet_link_priority", func() string { return g.rightOrWrong(pickOne(g, "0", "1", "5", "255"), g.anyNumber()) })
		g.maybeWriteKey(0.2, d, "knet_transport", func() string { return g.oneOrWrong("udp", "sctp") })
		for _, key := range []string{"knet_ping_interval", "knet_ping_timeout", "knet_ping_precision", "knet_pong_count"} {
			g.maybeWriteKey(0.1, d, key, g.anyNumber)
		}
		if g.isChosen(0.05) {
			for i := range 1 + g.IntN(2) {
				g.writeSection(d, "member", func(d int) { g.writeKey(d, g.rightOrWrong("memberaddr", "ring0_addr"), g.nodeAddress(c, i, 0)) })
			}
		}
	})
}

// nodeAddress returns an address of the i-th node on a link, or sometimes something wrong.
func (g *generator) nodeAddress(c design, i, link int) string {
	if g.isChosen(g.wrong) || c.slip == "address" && g.isChosen(0.3) {
		return pickOne(g, "", "nosuch", "nosuch.example.com", "10.0.0", "10.0.0.256", "010.0.0.1", "0x0a.0.0.1", "167772161", "10.1", "1.2.3.4.5", "fd00::g", ":::",
			"::ffff:10.0.0.1", "fe80::1%lo", "fd00::1%lo", "fe80::1%1", "*", "n1 ", "N1", "n1.", "ip6-localhost", "localhost", "both", "n1-six", "0.0.0.0", "::", "255.255.255.255",
			"10.0.0.1 # x", "-1", "10.0.0.-1", "1.2.3.", ".", "08.0.0.1", "10.0.0.1/24", "[fd00::1]", "e\xcc\x81", "0x", "0b1", "1_0")
	}
	family := c.family
	if (c.mixed || c.slip == "family") && g.isChosen(0.5) {
		family = 10 - family
	}
	if c.byName && i < 3 && link == 0 {
		if family == 6 {
			return []string{"n1-six", "n2-six", "n3-six"}[i]
		}
		return []string{"n1", "n2", "n3"}[i]
	}
	if family == 6 {
		return fmt.Sprintf("fd00:%x::%x", link, i+1)
	}
	return fmt.Sprintf("10.%d.0.%d", link, i+1)
}

func (g *generator) writeNodelist(c design) {
	g.writeSection(0, "nodelist", func(d int) {
		for i := range c.nodes {
			if g.isChosen(g.wrong / 8) { // a second list begins
				g.writeLine(0, "}")
				g.writeLine(0, "nodelist {")
			}
			g.writeSection(d, "node", func(d int) { g.writeNode(d, c, i) })
		}
	})
}

// addressKey returns the key for the address of a node on a link, or something similar. It
// is certainly wrong if isWrong is true.
func (g *generator) addressKey(link int, isWrong bool) string {
	name := fmt.Sprintf("ring%d_addr", link)
	if g.isChosen(g.wrong / 8) {
		name = pickOne(g, "ring8_addr", "ring00_addr", "ring-1_addr", "ring01_addr", "ring_addr", "ring0_addrs", "ring4294967296_addr", "ring1_addr", "ring7_addr")
	}
	if isWrong {
		name = pickOne(g, "ring8_addr", "ring-1_addr", "ring99999999999_addr")
	}
	return name
}

// nodeName returns a name for the i-th node.
func (g *generator) nodeName(i int) string {
	name := fmt.Sprintf("n%d", i+1)
	if i == 0 && g.isChosen(0.1) {
		name = pickOne(g, "n1.example.com", "n1-alias", "store1", "three", "localhost", "10", "127", "n1.other.org", "10.0.1.1", "fd00:20::1", "one", "one.two", "loop", "both", "n1-six")
	}
	return name
}

// nodeID returns a nodeid for the i-th node.
func (g *generator) nodeID(c design, i int) string {
	switch c.slip {
	case "same id": // only some nodes get the same
		return strconv.Itoa(1 + g.IntN(3+c.nodes*c.nodes/2))
	case "big id":
		return strconv.Itoa(65534 + i)
	}
	return g.rightOrWrong(strconv.Itoa(i+1), pickOne(g, "0", "1", "2", "65535", "65536", "4294967295", "167772161", "-1", "x"))
}

func (g *generator) writeNode(d int, c design, i int) {
	var lines []func()
	for _, link := range c.links {
		if g.isChosen(g.wrong/4) || c.slip == "addresses" || c.slip == "link" && link == 1 && i == 1 {
			continue
		}
		name := g.addressKey(link, c.slip == "link 8" && i == 0)
		lines = append(lines, func() { g.writeKey(d, name, g.nodeAddress(c, i, link)) })
	}
	if c.names && !g.isChosen(g.wrong/4) && (c.slip != "name" || i > 0 || g.isChosen(0.5)) {
		name := g.nodeName(i)
		lines = append(lines, func() { g.writeKey(d, "name", g.rightOrWrong(name, pickOne(g, "nosuch", "", "n1", "n2", "a b"))) })
	}
	if c.ids && !g.isChosen(g.wrong/4) && (c.slip != "id" || g.isChosen(0.5)) {
		lines = append(lines, func() { g.writeKey(d, "nodeid", g.nodeID(c, i)) })
	}
	if g.isChosen(0.3) {
		lines = append(lines, func() { g.writeKey(d, "quorum_votes", g.anyNumber()) })
	}
	if g.isChosen(g.wrong / 4) {
		lines = append(lines, func() {
			g.writeSection(d, pickOne(g, "inner", "node", "b@d"), func(d int) { g.writeKey(d, pickOne(g, "nodeid", "x", "ring1_addr"), g.anyNumber()) })
		})
	}
	if g.isChosen(0.3) {
		g.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	}
	for _, line := range lines {
		line()
	}
}

func (g *generator) writeQuorum() {
	g.writeSection(0, "quorum", func(d int) {
		g.maybeWriteKey(0.9, d, "provider", func() string { return g.oneOrWrong("corosync_votequorum", "foo") })
		for _, key := range []string{"expected_votes", "two_node", "wait_for_all", "last_man_standing", "auto_tie_breaker", "votes", "last_man_standing_window", "leaving_timeout"} {
			g.maybeWriteKey(0.1, d, key, func() string { return g.rightOrWrong(pickOne(g, "0", "1", "2", "255"), g.anyNumber()) })
		}
		if g.isChosen(0.1) {
			g.writeSection(d, "device", func(d int) {
				g.writeKey(d, "model", "net")
				g.maybeWriteKey(0.5, d, "votes", g.anyNumber)
				g.maybeWriteKey(0.2, d, "master_wins", func() string { return g.rightOrWrong("1", g.anyNumber()) })
				g.writeSection(d, "net", func(d int) { g.writeKey(d, "host", "q") })
			})
		}
	})
}

func (g *generator) writeLogKeys(d int) {
	for range g.IntN(4) {
		switch g.IntN(5) {
		case 0, 1:
			g.writeKey(d, pickOne(g, "to_stderr", "to_syslog", "to_logfile", "to_file"), g.oneOrWrong("yes", "no", "on", "off"))
		case 2:
			g.writeKey(d, pickOne(g, "syslog_priority", "logfile_priority", "syslog_level"), g.oneOrWrong("alert", "crit", "debug", "emerg", "err", "error", "info", "notice", "warning", "WARNING", "trace"))
		case 3:
			g.writeKey(d, "debug", g.oneOrWrong("on", "off", "trace"))
		default:
			g.writeKey(d, "syslog_facility", g.oneOrWrong("daemon", "local0", "local7", "kern", "user", "auth", "uucp", "DAEMON", "local8"))
		}
	}
	g.maybeWriteKey(0.3, d, "logfile", func() string {
		return g.rightOrWrong(pickOne(g, "/var/log/corosync/corosync.log", "/var/log/corosync/b.log", "/tmp/c.log", "corosync.log"),
			pickOne(g, "/var/log/none/x.log", "/var/log/corosync", "/var/log/corosync/", "", "/etc/hosts/x", "/var/log/corosync/"+strings.Repeat("x", 256)))
	})
}

func (g *generator) writeLogging() {
	g.writeSection(0, "logging", func(d int) {
		g.writeLogKeys(d)
		g.maybeWriteKey(0.3, d, "timestamp", func() string { return g.oneOrWrong("on", "off", "hires") })
		g.maybeWriteKey(0.1, d, "fileline", func() string { return g.oneOrWrong("on", "off") })
		g.maybeWriteKey(0.1, d, "function_name", func() string { return g.oneOrWrong("on", "off") })
		g.maybeWriteKey(0.1, d, "blackbox", func() string { return g.oneOrWrong("on", "off") })
		for range pickOne(g, 0, 0, 1, 2) {
			g.writeSection(d, "logger_subsys", func(d int) {
				if !g.isChosen(g.wrong / 2) {
					g.writeKey(d, "subsys", g.rightOrWrong(pickOne(g, "QUORUM", "TOTEM", "CMAP", "X"), pickOne(g, "", "a b", "a.b", strings.Repeat("S", 63), strings.Repeat("S", 64), "a.subsys")))
				}
				g.writeLogKeys(d)
			})
		}
		if g.isChosen(0.05) {
			g.writeSection(d, "logging_daemon", func(d int) {
				g.maybeWriteKey(0.9, d, "name", func() string { return g.rightOrWrong(pickOne(g, "corosync", "qdevice"), pickOne(g, "", "a b")) })
				g.maybeWriteKey(0.5, d, "subsys", func() string { return g.rightOrWrong("TOTEM", pickOne(g, "", "a b", strings.Repeat("S", 64))) })
				g.writeLogKeys(d)
			})
		}
		if g.isChosen(0.01) {
			for i := range 10 + g.IntN(20) {
				g.writeSection(d, "logger_subsys", func(d int) {
					g.writeKey(d, "subsys", fmt.Sprintf("S%d", i))
					g.maybeWriteKey(0.2, d, "logfile", func() string { return fmt.Sprintf("/tmp/%d.log", i) })
				})
			}
		}
	})
}

func (g *generator) writeSystem() {
	g.writeSection(0, "system", func(d int) {
		g.maybeWriteKey(0.3, d, "qb_ipc_type", func() string { return g.oneOrWrong("native", "shm", "socket") })
		g.maybeWriteKey(0.3, d, "sched_rr", func() string { return g.oneOrWrong("yes", "no") })
		g.maybeWriteKey(0.3, d, "move_to_root_cgroup", func() string { return g.oneOrWrong("yes", "no", "auto") })
		g.maybeWriteKey(0.3, d, "allow_knet_handle_fallback", func() string { return g.oneOrWrong("yes", "no") })
		g.maybeWriteKey(0.3, d, "priority", func() string { return g.oneOrWrong("max", "min", "5", "x") })
		g.maybeWriteKey(0.3, d, "state_dir", func() string {
			return g.rightOrWrong(pickOne(g, "/var/lib/corosync", "/tmp", "/var/lib/corosync/", "/etc"), pickOne(g, "/nosuch", "", "var/lib", "/etc/hosts", "."))
		})
	})
}

func (g *generator) writeUidgid() {
	g.writeSection(0, "uidgid", func(d int) {
		g.maybeWriteKey(0.8, d, "uid", func() string {
			return g.rightOrWrong(pickOne(g, "root", "0", "1000", "nobody"), pickOne(g, "nosuchuser", "-1", "4294967294", "4294967295", "4294967296", "", "root "))
		})
		g.maybeWriteKey(0.8, d, "gid", func() string {
			return g.rightOrWrong(pickOne(g, "root", "0", "adm"), pickOne(g, "nosuchgroup", "-1", "1x"))
		})
		g.maybeWriteKey(g.wrong, d, "pid", func() string { return "1" })
		if g.isChosen(g.wrong) {
			g.writeSection(d, "x", func(d int) { g.maybeWriteKey(0.5, d, "uid", func() string { return "0" }) })
		}
	})
}

func (g *generator) writeResources() {
	g.writeSection(0, "resources", func(d int) {
		g.maybeWriteKey(0.5, d, "watchdog_timeout", g.anyNumber)
		g.maybeWriteKey(0.5, d, "watchdog_device", func() string { return g.oneOrWrong("off", "/dev/watchdog") })
		g.writeSection(d, pickOne(g, "system", "process", "other"), func(d int) {
			g.maybeWriteKey(0.5, d, "poll_period", g.anyNumber)
			g.writeSection(d, pickOne(g, "memory_used", "load_15min"), func(d int) {
				g.maybeWriteKey(0.8, d, "poll_period", g.anyNumber)
				g.maybeWriteKey(0.5, d, "watchdog_timeout", g.anyNumber)
				g.writeKey(d, "max", "80")
			})
		})
	})
}

// writeOddity writes something unusual that corosync accepts.
func (g *generator) writeOddity() {
	switch g.IntN(6) {
	case 0: // keys by their whole name
		g.writeKey(0, pickOne(g, "totem.version", "totem.token", "totem.transport", "totem.secauth", "totem.crypto_cipher", "totem.interface.1.mcastport", "totem.interface.9.x",
			"totem.interface.x.y", "nodelist.node.0.ring1_addr", "nodelist.node.7.ring0_addr", "nodelist.node.0.name", "logging.debug", "logging.logger_subsys.A.subsys",
			"nodelist.node.1.nodeid", "system.state_dir", "totem.interface.0.bindnetaddr"), pickOne(g, "2", "on", "udp", "aes256", "10.0.0.1", "n1", "/tmp", "x"))
	case 1:
		g.writeSection(0, pickOne(g, "nozzle", "pload", "qb", "service", "amf"), func(d int) { g.writeKey(d, pickOne(g, "name", "count", "ipc_type"), pickOne(g, words...)) })
	case 2:
		g.writeSection(0, "totem.interface", func(d int) { g.writeKey(d, "mcastport", g.anyNumber()) })
	case 3:
		g.writeSection(0, "nodelist.node", func(d int) { g.writeKey(d, "ring0_addr", "10.0.0.1"); g.writeKey(d, "nodeid", "77") })
	case 4:
		g.writeSection(0, "logging.logger_subsys", func(d int) { g.writeKey(d, "subsys", "A"); g.writeKey(d, "debug", g.oneOrWrong("on", "off")) })
	default:
		g.writeSection(0, "totem", func(d int) { g.writeKey(d, pickOne(g, totemTimers...), g.anyNumber()) })
	}
}
