//go:build linux && node

package corosync

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Linux repeats a request for a hardware address only after a second. One lost answer must not
// look like a second of lost packets, or like a broken cable.
//
//suite:containers 20s
func TestNodeOneLostARPReplyIsNoFault(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Links: 2})
	s.Try(s.Node("n2").Drop(t.Context(), 1, 100))
	if r := s.Must(cli.ExitFailed, s.Create()...); !strings.Contains(r.Err, "no reply to ARP or neighbor discovery") {
		t.Errorf("with a broken cable: %v", r)
	}
	s.Try(s.Node("n2").Drop(t.Context(), 1, 0))

	const dropFirstReply = `table arp lossy { chain in { type filter hook input priority 0; iifname link1 arp operation reply numgen inc mod 1000 0 counter drop; }; }`
	for _, args := range [][]string{{"check", "n1", "n2", "--link", s.Net(1).String(), "--quick"}, s.Create()} {
		for _, n := range []string{"n1", "n2"} {
			s.On(n, "ip neigh flush dev link1 && nft flush ruleset && nft '"+dropFirstReply+"'")
		}
		r := s.Ctl(args...)
		if r.Code != cli.ExitOK || strings.Contains(r.Out, "% packet loss") || strings.Contains(r.Err, "could not confirm connectivity") {
			t.Error(r)
		}
		if rules := s.On("n1", "nft list ruleset") + s.On("n2", "nft list ruleset"); !strings.Contains(rules, "counter packets 1 ") {
			t.Errorf("%s has lost no reply:\n%s", args[0], rules)
		}
	}
}

// checksMore checks faults of single paths.
func checksMore(s *site.Site, nodes []string) {
	t, n1, n2, n3 := s.T, s.Node("n1"), s.Node("n2"), s.Node("n3")
	// An address of another node, and a name that leads there.
	f := s.Check(cli.ExitBad, "n1,link0="+n1.Addr(0).String(), "n2,link0="+n3.Addr(0).String(), "--quick")
	finds(s, f, "error address n2")

	// A place for programs cannot be found on n3, and n1 and n2 are measured; nor does multicast get to n2.
	s.On("n3", "for d in /tmp /run /var/tmp /root; do mount --bind $d $d && mount -o remount,bind,noexec $d; done")
	s.Try(n2.Firewall(t.Context(), "ip daddr 224.0.0.0/4 drop"))
	f = s.Check(cli.ExitBad, "n1", "n2", "n3", "--link", s.Net(0).String(), "--transport", "udp", "--quick")
	finds(s, f, "error multicast n2", "error unmeasured n3")
	if len(f.Paths) != 2 || *path(s, f, 0, "n1", "n2").Multicast || !*path(s, f, 0, "n2", "n1").Multicast {
		t.Errorf("%+v", f.Paths)
	}
	s.On("n3", "for d in /tmp /run /var/tmp /root; do umount $d; done")
	s.Try(n2.Firewall(t.Context()))

	// What is lost is counted.
	s.Try(n2.Drop(t.Context(), 1, 5))
	f = s.Check(cli.ExitBad, nodes...)
	finds(s, f, "error packet-loss n2")
	for _, p := range f.Paths {
		planted := 0.0
		if p.Link == 1 && (p.From == "n2" || p.To == "n2") {
			planted = 5
		}
		if math.Abs(p.Loss-planted) > 1 {
			t.Errorf("%.2f %% lost of %.0f planted: %+v", p.Loss, planted, p)
		}
	}
	s.Try(n2.Drop(t.Context(), 1, 0))
}

// checksCluster checks a cluster that there is, while a node is off and an address is on another one.
func checksCluster(s *site.Site) {
	t, n2, n3 := s.T, s.Node("n2"), s.Node("n3")
	s.Must(cli.ExitOK, s.Create()...)
	f := s.Check(cli.ExitOK, "-H", "n1", "--quick")
	finds(s, f)
	for _, p := range f.Paths {
		if !p.PortOpen || p.Port == 5405+p.Link {
			t.Errorf("%+v", p)
		}
	}
	s.Try(n3.Kill(t.Context()))
	s.On("n2", fmt.Sprintf("ip addr del %s/24 dev link1 && ip addr add 10.99.11.77/24 dev link1", n2.Addr(1)))
	s.On("n1", fmt.Sprintf("ip addr add %s/32 dev lo", n2.Addr(1)))
	f = s.Check(cli.ExitBad, "-H", "n1", "--quick", "--connect-timeout", "2s")
	finds(s, f, "error unreachable n3", "error address n2")
}

// What is wrong with a network or a node is found where it is, and nothing else.
//
//suite:containers 70s
func TestNodeCheck(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	n1, n2, n3 := s.Node("n1"), s.Node("n2"), s.Node("n3")
	do := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	nodes := []string{"n1", "n2", "n3", "--link", s.Net(0).String(), "--link", s.Net(1).String()}
	quick := append(slices.Clone(nodes), "--quick")

	// All is well.
	before := s.State()
	f := s.Check(cli.ExitOK, quick...)
	finds(s, f)
	if len(f.Paths) != 12 {
		t.Errorf("%d paths", len(f.Paths))
	}
	for _, p := range f.Paths {
		if !p.PortOpen || p.Loss > 0 || p.MTU != 1500 || p.Port != 5405+p.Link || p.RTTAvg == nil || p.Multicast != nil {
			t.Errorf("%+v", p)
		}
	}

	// Faults of many kinds at once.
	do(n2.Firewall(t.Context(), "ip saddr "+n1.Addr(0).String()+" udp dport 5405 drop"), n3.Clock(t.Context(), time.Minute))
	s.On("n3", "ip link set link1 mtu 1400")
	s.On("n1", "cp /etc/hosts /root/hosts && sed -i 's/^.* n1$/127.0.1.1 n1/' /etc/hosts")
	f = s.Check(cli.ExitBad, quick...)
	finds(s, f, "error port-blocked n2", "error clock n3", "warning mtu n3", "warning loopback n1")
	for _, p := range f.Paths {
		if blocked := p.From == "n1" && p.To == "n2" && p.Link == 0; p.PortOpen == blocked {
			t.Errorf("%+v", p)
		}
		// A veth takes 4 bytes more than it should, for a VLAN's tag.
		if narrow := p.Link == 1 && (p.From == "n3" || p.To == "n3"); p.PortOpen && p.RTTAvg != nil && narrow != (1400 <= p.MTU && p.MTU <= 1404) {
			t.Errorf("MTU: %+v", p)
		}
	}
	r := s.Must(cli.ExitBad, append([]string{"check"}, quick...)...)
	for line := range strings.Lines(r.Out[:strings.Index(r.Out, "Findings")]) {
		if len(line) > 81 {
			t.Errorf("a line of %d columns: %s", len(line)-1, line)
		}
	}
	if !strings.Contains(r.Out, "the node's firewall: ip saddr") || !strings.Contains(r.Out, "blocked") {
		t.Error(r)
	}
	// Create finds the port too, and leaves all as it is.
	if r := s.Must(cli.ExitFailed, s.Create()...); !strings.Contains(r.Err, "system clock") {
		t.Error(r)
	}
	do(n3.Clock(t.Context(), 0))
	s.On("n3", "ip link set link1 mtu 1500")
	s.On("n1", "cat /root/hosts >/etc/hosts")
	const blockedPort = "n2: link 0: the corosync UDP port is blocked from n1 to n2, although another port is reachable"
	if r := s.Must(cli.ExitFailed, s.Create()...); !strings.Contains(r.Err, blockedPort) {
		t.Error(r)
	}
	do(n2.Firewall(t.Context()))

	// An agent goes with its client, however that ends.
	cmd := s.CtlCommand(t.Context(), append([]string{"check", "--duration", "10m"}, nodes...)...)
	do(cmd.Start())
	agents := func() string { return strings.TrimSpace(s.On("n1", "pgrep -f '^/proc/self/fd/[0-9]+ probe$' || true")) }
	s.Await("an agent runs", func() bool { return agents() != "" })
	do(cmd.Process.Kill())
	_ = cmd.Wait() // it was killed
	s.Await("the agent is gone", func() bool { return agents() == "" })
	if left := s.On("n1", "ls -d /tmp/clusterctl.* /run/clusterctl.* /var/tmp/clusterctl.* /root/clusterctl.* 2>/dev/null || true"); left != "" {
		t.Errorf("left: %s", left)
	}
	if diff := s.State(); fmt.Sprint(diff) != fmt.Sprint(before) {
		t.Errorf("changed: %v", diff)
	}

	checksMore(s, nodes)
	checksCluster(s)
}
