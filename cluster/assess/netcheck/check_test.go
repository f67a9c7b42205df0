package netcheck_test

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/change/network"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/probe"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

// looks is what machine i says when it is looked around on, changed by the
// edits. Every machine knows n1, n2 and n3 by their addresses on link 0.
func looks(i int, edits ...func(map[string]string)) string {
	sec := map[string]string{
		"devices": "lo 65536 -\neth0 1500 -\neth1 1500 -\n",
		"addrs": fmt.Sprintf("1: lo    inet 127.0.0.1/8 scope host lo\n2: eth0    inet 10.0.0.%[1]d/24 scope global eth0\n"+
			"3: eth1@if7    inet 10.0.1.%[1]d/24 scope global eth1\n", i),
		"packages": "libqb100 2.0.6-2 installed\nlibqb-dev 9 installed\nlibknet1t64 1.25-1 installed\nlibknet1 1.20-1 config-files\n",
		"meminfo":  "MemTotal: 4000000 kB\nMemAvailable: 3000000 kB\n",
	}
	for n := 1; n <= 3; n++ {
		sec[fmt.Sprintf("resolve:n%d", n)] = fmt.Sprintf("10.0.0.%d STREAM n%d\n", n, n)
	}
	for _, edit := range edits {
		edit(sec)
	}
	var b strings.Builder
	for name, text := range sec {
		fmt.Fprintf(&b, "%s 0 %d\n%s\n", name, len(text), text)
	}
	return b.String() + "end 0 0\n\n"
}

// looking changes a section of what a machine says.
func looking(section, text string) func(map[string]string) {
	return func(sec map[string]string) { sec[section] = text }
}

func value(v float64) *float64 { return &v }

// clean are good paths between three nodes on two links.
func clean() []netcheck.Path {
	var all []netcheck.Path
	for link := range 2 {
		for _, from := range []string{"n1", "n2", "n3"} {
			for _, to := range []string{"n1", "n2", "n3"} {
				if from != to {
					all = append(all, netcheck.Path{Link: link, From: from, To: to, Port: 5405 + link, RTTAvg: value(.2), RTTP99: value(.4), RTTMax: value(9),
						Jitter: value(.1), MTU: 1500, PortOpen: true})
				}
			}
		}
	}
	return all
}

// on changes paths, each named as from-to, of a link.
func on(link int, change func(*netcheck.Path), pairs ...string) func([]netcheck.Path) {
	return func(paths []netcheck.Path) {
		for i := range paths {
			if p := &paths[i]; p.Link == link && slices.Contains(pairs, p.From+"-"+p.To) {
				change(p)
			}
		}
	}
}

func blocked(p *netcheck.Path) {
	*p = netcheck.Path{Link: p.Link, From: p.From, To: p.To, Port: p.Port, Loss: 100}
}

func TestWhatACheckFinds(t *testing.T) {
	type edits = map[int][]func(map[string]string)
	tests := []struct {
		name  string
		facts func(f []*node.Facts)
		says  edits // by machine
		paths func([]netcheck.Path)
		udp   bool
		args  []string // nodes, with other arguments than their names
		want  []string // severity code node: a part of the message
	}{
		{name: "nothing, where all is well"},
		{name: "a lossy cable", paths: func(p []netcheck.Path) {
			for i, pair := range []string{"n1-n2", "n2-n1", "n2-n3", "n3-n2"} {
				on(1, func(p *netcheck.Path) { p.Loss = 4.5 + float64(i)/2 }, pair)(p)
			}
		}, want: []string{"error packet-loss n2: link 1: 4.5 to 6 % packet loss in both directions between n2 and nodes n1 and n3"}},
		{name: "loss in one direction", paths: on(0, func(p *netcheck.Path) { p.Loss = 3 }, "n3-n1"),
			want: []string{"error packet-loss n1: link 0: 3 % packet loss from n3 to n1"}},
		{name: "a little loss", paths: on(0, func(p *netcheck.Path) { p.Loss = .01 }, "n1-n3"),
			want: []string{"warning packet-loss n3: link 0: 0.01 % packet loss from n1 to n3"}},
		{name: "a port that is blocked, and the rule", paths: on(0, blocked, "n1-n2", "n3-n2"),
			says: edits{2: {looking("filter", "table inet filter {\n\tchain input {\n\t\ttype filter hook input priority filter; policy accept;\n\t\tudp dport 5400-5410 drop\n\t}\n}\n")}},
			want: []string{"error port-blocked n2: no UDP packets get through from n1 and n3 to n2 " +
				"(the node's firewall: udp dport 5400-5410 drop)"}},
		{name: "a rule for the other IP version", paths: on(0, blocked, "n1-n2", "n3-n2"),
			says: edits{2: {looking("filter", "# rules of ip6tables-legacy\n-A INPUT -p udp -j DROP\n"+
				"# rules of iptables-legacy\n-A INPUT -p udp --dport 5405 -j REJECT\n")}},
			want: []string{"error port-blocked n2: the node's firewall: -A INPUT -p udp --dport 5405 -j REJECT"}},
		{name: "a rule that blocks nothing", says: edits{2: {looking("filter", "-A INPUT -p udp -m udp --dport 5405 -j DROP\n")}}},
		{name: "an outgoing rule that probes to a spare port miss", paths: on(0, func(p *netcheck.Path) { p.Port = 5412 }, "n3-n1", "n3-n2"),
			says: edits{3: {looking("filter", "-A OUTPUT -o eth0 -p udp --dport 5405 -j DROP\n")}},
			want: []string{"error firewall n3: -A OUTPUT"}},
		{name: "an outgoing rule for other networks", paths: on(0, func(p *netcheck.Path) { p.Port = 5412 }, "n3-n1", "n3-n2"),
			says: edits{3: {looking("filter", "-A OUTPUT ! -d 10.0.0.0/16 -j DROP\n")}}},
		{name: "a peer is missing from an allowlist", paths: on(0, func(p *netcheck.Path) { p.Port = 5412 }, "n3-n1", "n3-n2"),
			says: edits{3: {looking("filter", "-P INPUT DROP\n-A INPUT -s 10.0.0.2/32 -j ACCEPT\n")}},
			want: []string{"error firewall n3: from n1"}},
		{name: "rules in both directions", paths: on(0, blocked, "n1-n3", "n2-n3"),
			says: edits{3: {looking("filter", "-A INPUT -p udp --dport 5405 -j DROP\n-A OUTPUT -p udp --dport 5405 -j DROP\n")}},
			want: []string{"error port-blocked n3: -A INPUT", "error firewall n3: -A OUTPUT"}},
		{name: "a far network", paths: on(1, func(p *netcheck.Path) { p.RTTAvg = value(7.123) }, "n1-n2", "n2-n1"),
			want: []string{"error latency n2: link 1: round-trip time is 7.12 ms between n2 and n1 in both directions (the limit is 5 ms)"}},
		{name: "a slow network", paths: on(1, func(p *netcheck.Path) { p.RTTAvg = value(3) }, "n1-n2"),
			want: []string{"warning latency n2: link 1: round-trip time is 3 ms from n1 to n2"}},
		{name: "a network that is slow at times", paths: on(1, func(p *netcheck.Path) { p.RTTP99 = value(6) }, "n1-n2"),
			want: []string{"warning latency n2: 99th percentile of the round-trip time is 6 ms from n1 to n2"}},
		{name: "a switch that takes smaller packets", paths: on(0, func(p *netcheck.Path) { p.MTU = 1400 }, "n1-n3", "n3-n1"),
			want: []string{"warning mtu n3: link 0: packets larger than 1400 bytes are dropped between n3 and n1 in both directions"}},
		{name: "the same with udp, which does not find out", udp: true, paths: on(0, func(p *netcheck.Path) { p.MTU = 1400 }, "n1-n3"),
			want: []string{"error mtu n3: link 0: packets larger than 1400 bytes are dropped from n1 to n3"}},
		{name: "another MTU on one interface", says: edits{2: {looking("devices", "eth0 1400 -\neth1 1500 -\n")}}, paths: on(0, func(p *netcheck.Path) { p.MTU = 1400 }, "n1-n2", "n2-n1"),
			want: []string{"warning mtu n2: link 0: the MTU is 1400 on this node, but 1500 on n1 and n3"}},
		{name: "another MTU on one interface with udp", udp: true, says: edits{2: {looking("devices", "eth0 1400 -\neth1 1500 -\n")}}, paths: on(0, func(p *netcheck.Path) { p.MTU = 1400 }, "n1-n2", "n2-n1"),
			want: []string{"error mtu n2: link 0: the MTU is 1400 on this node, but 1500 on n1 and n3"}},
		{name: "another MTU on one interface, and a switch that takes smaller packets", udp: true, says: edits{2: {looking("devices", "eth0 9000 -\neth1 1500 -\n")}},
			paths: on(0, func(p *netcheck.Path) { p.MTU = 1400 }, "n1-n3", "n3-n1"),
			want: []string{"error mtu n2: link 0: the MTU is 9000 on this node, but 1500 on n1 and n3",
				"error mtu n3: link 0: packets larger than 1400 bytes are dropped between n3 and n1 in both directions"}},
		{name: "multicast that stops", udp: true, paths: on(0, func(p *netcheck.Path) { p.SetMulticastLoss(60) }, "n1-n2", "n3-n2"),
			want: []string{"error multicast n2: link 0: 60 % multicast packet loss from n1 and n3 to n2"}},
		{name: "a name that is 127.0.1.1 on the node", says: edits{3: {looking("resolve:n3", "127.0.1.1 STREAM n3\n")}},
			want: []string{"warning loopback n3: the node name resolves to the loopback address 127.0.1.1 locally"}},
		{name: "a name that is not the same everywhere", says: edits{1: {looking("resolve:n2", "10.0.1.2 STREAM n2\n")}},
			want: []string{"warning resolve n2: 10.0.0.2 on n2 and n3 and 10.0.1.2 on n1"}},
		{name: "a name that leads to another node", says: edits{1: {looking("resolve:n2", "10.0.0.3 STREAM n2\n")}, 2: {looking("resolve:n2", "10.0.0.3 STREAM n2\n")}, 3: {looking("resolve:n2", "10.0.0.3 STREAM n2\n")}},
			want: []string{"warning address n2: the node name resolves to 10.0.0.3 on n1, " +
				"but the node does not have this address, which is assigned to n3"}},
		{name: "an address of another node", args: []string{"n1,link0=10.0.0.1", "n2,link0=10.0.0.3", "n3,link0=10.0.0.9"}, paths: func(p []netcheck.Path) {},
			want: []string{"error address n2: the node does not have the address 10.0.0.3, which is assigned to n3",
				"error address n3: does not have the address 10.0.0.9"}},
		{name: "an address that two nodes have", facts: func(f []*node.Facts) { f[2].Addrs = append(f[2].Addrs, netip.MustParsePrefix("10.0.0.1/32")) }, args: []string{"n1,link0=10.0.0.1", "n2,link0=10.0.0.2", "n3,link0=10.0.0.3"},
			want: []string{"error address n1: link 0: duplicate address: this node also has 10.0.0.1, which is assigned to n3"}},
		{name: "a clock a minute ahead", facts: func(f []*node.Facts) { f[1].Skew = 60e9 },
			want: []string{"error clock n2: the system clock is 1m0s ahead of the clock on n1"}},
		{name: "libraries that differ", says: edits{3: {looking("packages", "libqb100 2.0.8-2 installed\nlibknet1t64 1.25-1 installed\n")}},
			want: []string{"warning version-mix : libqb versions differ: 2.0.6-2 on n1 and n2 and 2.0.8-2 on n3"}},
		{name: "a bond below a VLAN below a bridge, with guests", says: edits{1: {
			looking("devices", "vmbr0 1500 - bond0.5 tap100i0 fwpr101p0\nbond0.5 1500 - bond0\nbond0 1500 balance-rr eno1 eno2\neth1 1500 -\n"),
			looking("addrs", "2: vmbr0    inet 10.0.0.1/24 scope global vmbr0\n3: eth1    inet 10.0.1.1/24 scope global eth1\n")}},
			want: []string{"warning bond-mode n1: link 0 uses bond bond0 in balance-rr mode",
				"warning shared-interface n1: link 0: vmbr0 also carries guest traffic (tap100i0, fwpr101p0)"}},
		{name: "a bond that is active-backup until the next boot", says: edits{1: {
			looking("devices", "bond0 1500 active-backup eno1 eno2\neth1 1500 -\n"), looking("interfaces", "auto bond0\niface bond0 inet static\n\tbond-mode 4\n"),
			looking("addrs", "2: bond0    inet 10.0.0.1/24 scope global bond0\n3: eth1    inet 10.0.1.1/24 scope global eth1\n")}},
			want: []string{"warning bond-mode n1: link 0 uses bond bond0 in 802.3ad mode"}},
		{name: "a bridge that was renamed, but not for the next boot", says: edits{1: {
			looking("devices", "br0 1500 - eth0\neth0 1500 -\neth1 1500 -\n"), looking("interfaces", "auto vmbr0\niface vmbr0 inet static\n\taddress 10.0.0.1/24\n\tbridge-ports eth0\n"),
			looking("addrs", "2: br0    inet 10.0.0.1/24 scope global br0\n3: eth1    inet 10.0.1.1/24 scope global eth1\n")}},
			want: []string{"warning address n1: link 0: 10.0.0.1 is currently on br0, " +
				"but /etc/network/interfaces will assign it to vmbr0 at the next boot"}},
		{name: "an IPv6 address that changes every day", args: []string{"n1,link0=fd00::1", "n2,link0=fd00::2", "n3,link0=fd00::3"}, says: edits{1: {
			looking("addrs", "2: eth0    inet6 fd00::1/64 scope global temporary dynamic \n3: eth1    inet 10.0.1.1/24 scope global eth1\n")}},
			paths: func(p []netcheck.Path) {},
			want:  []string{"error address n1: link 0: fd00::1 is a temporary IPv6 address that changes every day"}},
		{name: "two links on one cable", says: edits{1: {looking("devices", "eth0 1500 -\neth0.7 1500 - eth0\n"),
			looking("addrs", "2: eth0    inet 10.0.0.1/24 scope global eth0\n3: eth0.7@eth0    inet 10.0.1.1/24 scope global eth0.7\n")}},
			want: []string{"warning shared-interface n1: links 0 and 1 share eth0"}},
		{name: "storage on a VLAN of the same cable", says: edits{1: {looking("devices", "eth0 1500 -\neth1 1500 -\neth0.9 1500 - eth0\n"), looking("storage", "0 0 10.0.9.1:900 10.0.9.100:2049\n"),
			looking("addrs", "2: eth0    inet 10.0.0.1/24 scope global eth0\n3: eth1    inet 10.0.1.1/24 scope global eth1\n4: eth0.9@eth0    inet 10.0.9.1/24 scope global eth0.9\n")}},
			want: []string{"warning shared-interface n1: link 0: eth0 also carries storage traffic (connections from 10.0.9.1)"}},
		{name: "migrations on a link", says: edits{1: {looking("datacenter", "keyboard: de\nmigration: secure,network=10.0.1.0/24\n")}},
			want: []string{"warning shared-interface n1: link 1: eth1 also carries migration traffic (network 10.0.1.0/24)"}},
		{name: "little memory", says: edits{2: {looking("meminfo", "MemAvailable: 100000 kB\n")}},
			want: []string{"warning memory n2: only 97 MiB of memory is available"}},
		{name: "leftovers of another cluster", facts: func(f []*node.Facts) { clustertest.Carrying(clustertest.OtherConf)(f[0]) },
			want: []string{"error other-cluster n1: belongs to another cluster (other)"}},
		{name: "no leftovers in a distribution's default", facts: func(f []*node.Facts) { clustertest.Carrying(clustertest.DebianDefault)(f[0]) }},
		{name: "a node that create refuses", facts: func(f []*node.Facts) { f[2].Systemd, f[1].FreeKB["/etc"] = false, 10 },
			want: []string{"error disk-full n2: not enough disk space in /etc (10 KiB free)", "error no-systemd n3: not running systemd"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			facts := clustertest.ThreeMachines()
			if tt.facts != nil {
				tt.facts(facts)
			}
			spec := netcheck.Spec{}
			if tt.args == nil {
				tt.args = []string{"n1", "n2", "n3"}
				spec.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24", "10.0.1.0/24"})
			}
			if tt.udp {
				spec.Transport = "udp"
				spec.Links = spec.Links[:1]
			}
			spec.Nodes, _ = machine.ParseNodes(tt.args)
			surveys := map[string]string{}
			for i := 1; i <= 3; i++ {
				surveys[fmt.Sprintf("n%d", i)] = looks(i, tt.says[i]...)
			}
			paths := clean()
			if tt.paths != nil {
				tt.paths(paths)
			}
			f := measuredCheck(spec, facts, surveys, paths).Result()
			var got []string
			fit := true
			for _, p := range f.Findings {
				got = append(got, fmt.Sprintf("%s %s %s: %s", p.Severity(), p.Code, p.Node, p.Message))
				fit = fit && p.Severity() == problem.Warning
				if p.Remedy.String() == "" {
					t.Errorf("%s: no remedy", p)
				}
			}
			if f.Fit != fit {
				t.Errorf("fit is %v", f.Fit)
			}
			ok := len(got) == len(tt.want)
			for i := 0; ok && i < len(got); i++ {
				head, text, _ := strings.Cut(tt.want[i], ": ")
				ok = strings.HasPrefix(got[i], head+": ") && strings.Contains(got[i], text)
			}
			if !ok {
				t.Errorf("found\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(tt.want, "\n"))
			}
		})
	}
}

// How long the program takes to a node is no time of the measurement's.
func TestASlowCopyTakesNothingFromTheMeasurement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		spec := netcheck.Spec{Quick: true}
		spec.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24", "10.0.1.0/24"})
		spec.Nodes, _ = machine.ParseNodes([]string{"n1", "n2", "n3"})
		nodes := map[string]node.Node{}
		for i := range 3 {
			nodes[fmt.Sprintf("n%d", i+1)] = &measuredNode{Start: func() (io.Reader, io.WriteCloser) {
				time.Sleep(time.Duration(i) * 2 * time.Minute)
				return idleAgent(10 * time.Second)
			}}
		}
		c := measuredCheck(spec, clustertest.ThreeMachines(), nil, nil)
		if err := c.Measure(t.Context(), nodes, startAgent); err != nil {
			t.Fatal(err)
		}
		for _, p := range c.Result().Findings {
			if p.Code == problem.CodeUnmeasured {
				t.Error(p)
			}
		}
	})
}

// A node that has nobody to measure to is looked at all the same.
func TestASingleNodeIsLookedAt(t *testing.T) {
	spec := netcheck.Spec{Quick: true}
	spec.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24"})
	spec.Nodes, _ = machine.ParseNodes([]string{"n1"})
	c := measuredCheck(spec, clustertest.ThreeMachines()[:1], nil, nil)
	n1 := &measuredNode{Says: looks(1, looking("meminfo", "MemAvailable: 100000 kB\n"))}
	if err := c.Measure(t.Context(), map[string]node.Node{"n1": n1}, startAgent); err != nil {
		t.Fatal(err)
	}
	if ps := c.Result().Findings; len(ps) != 1 || ps[0].Code != problem.CodeMemory {
		t.Errorf("found %v, want that memory is short", ps)
	}
}

// A node that reports what cannot be is named, and the others are measured.
func TestABrokenNodeIsNamedByACheck(t *testing.T) {
	for name, broken := range map[string]string{
		"nodes that there are not": `{"Sent":[{"Link":0,"Node":-1},{"Link":0,"Node":99}],"Got":[{"Link":0,"Node":-7}]}`,
		"counts below zero":        `{"Sent":[{"Link":0,"Node":0,"Sent":-5},{"Link":0,"Node":2}]}`,
		"counts too large":         `{"Sent":[{"Link":0,"Node":0},{"Link":0,"Node":2}],"Got":[{"Link":0,"Node":0,"Probes":9223372036854775807}]}`,
		"a size that is none":      `{"Sent":[{"Link":0,"Node":0,"MTU":-1},{"Link":0,"Node":2}]}`,
		"text":                     `"hello"`,
		"no end":                   `"` + strings.Repeat("x", 9<<20) + `"`,
	} {
		t.Run(name, func(t *testing.T) {
			spec := netcheck.Spec{Quick: true}
			spec.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24"})
			spec.Nodes, _ = machine.ParseNodes([]string{"n1", "n2", "n3"})
			nodes := map[string]node.Node{}
			for i, report := range []string{
				`{"Sent":[{"Link":0,"Node":1},{"Link":0,"Node":2,"Sent":9,"Echoed":9}],"Got":[{"Link":0,"Node":2,"Probes":9}]}`, broken,
				`{"Sent":[{"Link":0,"Node":1},{"Link":0,"Node":0,"Sent":9,"Echoed":9}],"Got":[{"Link":0,"Node":0,"Probes":9}]}`,
			} {
				nodes[fmt.Sprintf("n%d", i+1)] = &measuredNode{Start: func() (io.Reader, io.WriteCloser) { return scriptedAgent(0, `[{"Link":0,"Port":5405}]`, report) }}
			}
			c := measuredCheck(spec, clustertest.ThreeMachines(), nil, nil)
			if err := c.Measure(t.Context(), nodes, startAgent); err != nil {
				t.Fatal(err)
			}
			f := c.Result()
			for _, p := range f.Paths {
				if p.From == "n2" || p.To == "n2" || !p.PortOpen || p.Loss > 0 {
					t.Errorf("%+v", p)
				}
			}
			named := slices.ContainsFunc(f.Findings, func(p problem.Problem) bool { return p.Code == problem.CodeUnmeasured && p.Node == "n2" })
			if len(f.Paths) != 2 || !named {
				t.Errorf("%d paths, and found %v", len(f.Paths), f.Findings)
			}
		})
	}
}

// idleAgent is an agent that takes its time to send nothing.
func idleAgent(takes time.Duration) (io.Reader, io.WriteCloser) {
	return scriptedAgent(takes, `[]`, `{}`)
}

// scriptedAgent is an agent that says what it listens on, takes its time, and reports.
func scriptedAgent(takes time.Duration, bound, report string) (io.Reader, io.WriteCloser) {
	orders, in := io.Pipe()
	out, answers := io.Pipe()
	go func() {
		defer answers.Close()
		for lines := bufio.NewScanner(orders); lines.Scan(); {
			switch text := lines.Text(); {
			case strings.Contains(text, `"Task"`):
				fmt.Fprintln(answers, `{"Bound":`+bound+`}`)
			case strings.Contains(text, `"Run"`):
				time.Sleep(takes)
				fmt.Fprintln(answers, `{"Done":true}`)
			case strings.Contains(text, `"Report"`):
				fmt.Fprintln(answers, `{"Report":`+report+`}`)
			}
		}
	}()
	return out, in
}

// sendingNode is a Node that sends test packets. It notes them in sent, as
// from-to:link:port. said has the answers by from-to:link; the others arrive.
type sendingNode struct {
	node.Node
	said map[string]string
	mu   *sync.Mutex
	sent *[]string
}

func (n sendingNode) SendTestPackets(_ context.Context, packets []node.TestPacket) (map[string]string, error) {
	answers := map[string]string{}
	for _, packet := range packets {
		path := fmt.Sprintf("%s-%s:%d", packet.From, packet.To, packet.Link)
		answers[packet.AnswerKey()] = cmp.Or(n.said[path], "there")
		n.mu.Lock()
		*n.sent = append(*n.sent, fmt.Sprintf("%s:%d", path, packet.Port))
		n.mu.Unlock()
	}
	return answers, nil
}

// sendWith lets the nodes of a plan send their test packets.
func sendWith(t *testing.T, p *node.Plan, facts []*node.Facts, said map[string]string) (sent []string, found problem.Problems) {
	nodes, mu := map[string]node.Node{}, &sync.Mutex{}
	for _, f := range facts {
		nodes[f.Node] = sendingNode{said: said, mu: mu, sent: &sent}
	}
	found = p.CheckConnectivity(t.Context(), facts, nodes)
	return sent, found
}

func TestACreateKnocksOnEveryPathItsCorosyncsWillUse(t *testing.T) {
	p := clustertest.PlanOf(t, clustertest.Request("n1", "n2", "n3"), clustertest.ThreeMachines())
	got, _ := sendWith(t, p, clustertest.ThreeMachines(), nil)
	slices.Sort(got)
	want := []string{"n1-n2:0:5405", "n1-n2:1:5406", "n1-n3:0:5405", "n1-n3:1:5406", "n2-n1:0:5405", "n2-n1:1:5406",
		"n2-n3:0:5405", "n2-n3:1:5406", "n3-n1:0:5405", "n3-n1:1:5406", "n3-n2:0:5405", "n3-n2:1:5406"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAMemberIsKnockedAtBesideItsCorosync(t *testing.T) {
	facts := clustertest.ThreeMachines()
	p := clustertest.PlanOf(t, clustertest.Request("n1", "n2", "n3"), facts)
	conf := clustertest.NewConf(t, p)
	for _, f := range facts[:2] {
		clustertest.Carrying(string(conf.Bytes()))(f)
		f.Units["corosync"] = node.Unit{Loaded: true, Active: "active"}
	}
	sent, _ := sendWith(t, p, facts, nil)
	for _, k := range sent {
		toNew, members := strings.Contains(k, "-n3:"), strings.HasPrefix(k, "n1-n2") || strings.HasPrefix(k, "n2-n1")
		if members || strings.HasSuffix(k, ":5412") == toNew {
			t.Error(k)
		}
	}
}

func TestWhatKnockingTells(t *testing.T) {
	tests := []struct {
		name string
		said map[string]string
		want string // severity node: a part of the message; "" is nothing
	}{
		{"all is there", nil, ""},
		{"nobody answers for an address", map[string]string{"n1-n2:1": "no neighbour", "n3-n2:1": "no neighbour"},
			"error n2: link 1: no connectivity from n1 and n3 to n2: host unreachable (no reply to ARP or neighbor discovery)"},
		{"a firewall says no", map[string]string{"n1-n3:0": "no route"}, "error n3: link 0: no connectivity from n1 to n3: no route"},
		{"the own firewall says no", map[string]string{"n1-n3:0": "no firewall"},
			"error n3: link 0: the sender's firewall is blocking packets from n1 to n3"},
		{"a port alone is blocked", map[string]string{"n2-n1:0": "no port", "n3-n1:0": "no port"},
			"error n1: link 0: the corosync UDP port is blocked from n2 and n3 to n1"},
		{"silence can mean anything", map[string]string{"n2-n1:0": "silent"},
			"warning n1: link 0: could not confirm connectivity from n2 to n1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, got := sendWith(t, clustertest.PlanOf(t, clustertest.Request("n1", "n2", "n3"), clustertest.ThreeMachines()), clustertest.ThreeMachines(), tt.said)
			var texts []string
			for _, p := range got {
				texts = append(texts, fmt.Sprintf("%s %s: %s", p.Severity(), p.Node, p.Message))
			}
			text := strings.Join(texts, "\n")
			if len(got) > 1 || (tt.want == "") != (text == "") || !strings.HasPrefix(text, tt.want) {
				t.Errorf("got %q, want %q", text, tt.want)
			}
		})
	}
}

// Each node measures its way to the host of the quorum device.
func TestACheckMeasuresTheWayToTheArbiter(t *testing.T) {
	const near, far = `"Made":10,"RTT":{"Avg":2000000,"Max":3000000}`, `"Made":10,"RTT":{"Avg":300000000,"Max":400000000}`
	for _, tt := range []struct{ name, n1, n2, want string }{
		{"near", near, near, ""},
		{"a node that does not reach it", near, `"Made":0`,
			"error port-blocked q1: quorum device: cannot connect from n2 to q1 on TCP port 5403"},
		{"far away", far, far, "warning latency q1: quorum device: round-trip time is 300 ms from n1 and n2 to q1, " +
			"which delays the cluster whenever a node joins or leaves"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 2, 2, nil)
			if err := w.Device("ffsplit", "n1", "n2"); err != nil {
				t.Fatal(err)
			}
			nodes := map[string]node.Node{}
			for i, connects := range []string{tt.n1, tt.n2} {
				report := fmt.Sprintf(`{"Sent":[{"Link":0,"Node":%[1]d,"Sent":9,"Echoed":9,"MTU":1500},{"Link":1,"Node":%[1]d,"Sent":9,"Echoed":9,"MTU":1500}],
					"Got":[{"Link":0,"Node":%[1]d,"Probes":9},{"Link":1,"Node":%[1]d,"Probes":9}],"Connects":{"Tried":10,%[2]s}}`, 1-i, connects)
				nodes[fmt.Sprintf("n%d", i+1)] = &measuredNode{Says: looks(i + 1), Start: func() (io.Reader, io.WriteCloser) {
					return scriptedAgent(0, `[{"Link":0,"Port":5412},{"Link":1,"Port":5411}]`, strings.ReplaceAll(report, "\n", ""))
				}}
			}
			c := netcheck.OfCluster(netcheck.Spec{Quick: true}, w.View(t))
			if err := c.Measure(t.Context(), nodes, startAgent); err != nil {
				t.Fatal(err)
			}
			f := c.Result()
			var found []string
			for _, p := range f.Findings {
				if strings.Contains(p.Message, "quorum device") {
					found = append(found, fmt.Sprintf("%s %s %s: %s", p.Severity(), p.Code, p.Node, p.Message))
				}
			}
			if got := strings.Join(found, "\n"); got != tt.want || len(f.Arbiter) != 2 || f.Arbiter[0].To != "q1" || f.Arbiter[0].Port != 5403 {
				t.Errorf("found %q, want %q; %+v", got, tt.want, f.Arbiter)
			}
		})
	}
}

func TestEachCheckReportsADegradedBond(t *testing.T) {
	const bond, want = "Slave Interface: eno3\nMII Status: down\n\nSlave Interface: eno4\nMII Status: up\n",
		"bond bond1 has no link on eno3"
	w := clustertest.Running(t, 2, 2, nil)
	found := network.Check(w.View(t), clustertest.FirstNetwork(t, "bond:bond1", bond))
	if len(found) != 1 || string(found[0].Code) != string(problem.CodeBondDegraded) || !strings.Contains(found[0].Message,
		want) {
		t.Errorf("net check: %v", found)
	}
	v := w.ExaminedView(t)
	check := measuredCheck(netcheck.Spec{Nodes: []machine.NodeSpec{{Name: "n1"}}}, []*node.Facts{v.Nodes[0].Facts},
		map[string]string{"n1": string(clustertest.NetworkAnswer("bond:bond1", bond))}, nil)
	if ps := check.Result().Findings; !ps.HasCode(problem.CodeBondDegraded, "n1") {
		t.Errorf("check: %v", ps)
	}
	v.Nodes[0].Facts.Symptoms.BondFaults = node.FindBondFaults(map[string]node.Section{"bond:bond1": {Out: []byte(bond)}})
	if causes := clustertest.Diagnose(v); len(causes) != 1 || causes[0].Code != problem.CodeBondDegraded || causes[0].Node != "n1" {
		t.Errorf("doctor:\n%s", clustertest.Describe(causes))
	}
}

var nothingFound = nodetest.EmptySections(nodetest.SurveySections + " end")

// measuredNode is a Node that a check can measure on: Start returns what the agent
// there prints and reads, when it runs. Says is what survey.sh prints there.
type measuredNode struct {
	node.Node
	Start func() (io.Reader, io.WriteCloser)
	Says  string
}

func (n *measuredNode) RunScript(context.Context, ssh.Command) ([]byte, error) {
	return []byte(nothingFound + n.Says), nil
}

func startAgent(_ context.Context, n node.Node) (*netcheck.Agent, error) {
	out, in := n.(*measuredNode).Start()
	return &netcheck.Agent{Agent: probe.NewAgent(out, in), Session: in}, nil
}

// measuredCheck is a check of machines that are to become a cluster, with what they would have said and measured.
func measuredCheck(spec netcheck.Spec, facts []*node.Facts, surveys map[string]string, paths []netcheck.Path) *netcheck.Check {
	c := netcheck.OfNodes(spec, facts, planner.Founding(spec, facts), nil)
	for name, out := range surveys {
		sec, err := node.ParseSections([]byte(nothingFound + out))
		if err != nil {
			panic(err)
		}
		c.AddSurvey(name, netcheck.ParseSurvey(sec))
	}
	c.AddPaths(paths...)
	return c
}
