//go:build linux && node

package test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/change/network"
	"clusterctl/internal/cli"
)

// poll is watch, but asks corosync every 100 ms.
func (s *site) poll(nodes ...string) []*watcher {
	s.t.Helper()
	return s.watchWith(`while :; do sleep 0.1 & corosync-quorumtool -si; wait; done 2>/dev/null | grep --line-buffered -E "Quorate:|Total votes:"`, nodes)
}

// beside runs a script on the admin's machine, which also has the lab's switches.
func (s *site) beside(script string) {
	s.t.Helper()
	if out, err := s.Command(s.t.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// addGuest gives a bridge of a node a guest, which is a network namespace of this name.
func (s *site) addGuest(node, name, bridge, address, gateway string) {
	s.t.Helper()
	s.on(node, fmt.Sprintf(`set -e; ip netns add %[1]s; ip link add veth-%[1]s type veth peer name eth0 netns %[1]s; ip link set veth-%[1]s master %[2]s up
nsenter --net=/run/netns/%[1]s sh -ec 'ip addr add %[3]s dev eth0; ip link set eth0 up; ip route add default via %[4]s'`, name, bridge, address, gateway))
}

func (s *site) guestReaches(node, name, address string) {
	s.t.Helper()
	s.on(node, "nsenter --net=/run/netns/"+name+" ping -c 1 -i 0.2 -w 10 "+address)
}

// The examples of docs/interfaces.md work on a cluster that runs. The admin's machine is the gateway.
//
//suite:containers 120s
//suite:runs net ipv6
func TestNodeNetworkExamples(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	s.must(cli.ExitOK, "conf", "set", "totem.token", "3000") // the polls take processor time from corosync
	const gateway = "10.99.0.1"
	watchers := s.poll(s.names()...)

	s.onEach("ip route add 10.99.200.0/24 via " + gateway)
	s.must(cli.ExitOK, "net", "add", "vmbr0", "--take", "mgmt0", "--gateway", gateway)
	s.onEach("ip route | grep 'default via " + gateway + " dev vmbr0' && ip route | grep '10.99.200.0/24 via " + gateway + " dev vmbr0'")

	s.must(cli.ExitOK, "net", "add", "vmbr1", "--routed", "vmbr0", "--address", "n1=10.99.113.17/28", "--address", "n2=10.99.113.33/28", "--address", "n3=10.99.113.49/28")
	s.addGuest("n2", "routed", "vmbr1", "10.99.113.34/28", "10.99.113.33")
	s.beside("ip route add 10.99.113.0/24 dev mgmt0")
	s.guestReaches("n2", "routed", gateway)

	s.must(cli.ExitOK, "net", "add", "vmbr2", "10.99.120.1/24", "--nat", "vmbr0")
	s.addGuest("n1", "hidden", "vmbr2", "10.99.120.2/24", "10.99.120.1")
	s.guestReaches("n1", "hidden", gateway)

	s.addsIfKernelCan("type bond", "net", "add", "bond0", "--port", "mgmt0", "--under", "vmbr0")
	s.addsIfKernelCan("link link2 type vlan id 30", "net", "add", "link2.30", "10.99.130.0/24")
	s.guestReaches("n1", "hidden", gateway)
	s.onEach(`test "$(iptables -t nat -S | grep -c MASQUERADE)" = 1`)

	s.must(cli.ExitOK, "net", "add", "link2", s.Net(2).String())
	s.must(cli.ExitOK, "link", "add", "2", s.Net(2).String())
	s.awaitWhole(3)
	if r := s.must(cli.ExitOK, "net", "check", "-o", "json"); strings.Contains(r.out, `"code"`) {
		t.Errorf("file and kernel do not agree: %v", r)
	}

	s.must(cli.ExitOK, "net", "ipv6", "off")
	s.onEach(`test -z "$(ip -6 addr)" && grep 'default.disable_ipv6 = 1' /etc/sysctl.d/disable-ipv6.conf`)
	s.must(cli.ExitOK, "net", "ipv6", "on")
	s.onEach(`ip -6 addr show dev link0 | grep fe80 && ! grep '= 1' /etc/sysctl.d/disable-ipv6.conf`)
	for _, w := range watchers {
		w.whole(t, 3)
	}
}

// addsIfKernelCan adds an interface of a kind that the kernel may lack. Then the nodes must return.
func (s *site) addsIfKernelCan(kind string, args ...string) {
	s.t.Helper()
	if _, err := s.Node("n1").Run(s.t.Context(), "ip link add name probe "+kind+" && ip link del probe"); err != nil {
		s.failsAndReturns(hasReverted, args...)
		return
	}
	s.must(cli.ExitOK, args...)
	s.onEach("ip link show " + args[2])
}

// The address changes at which the admin reaches the nodes.
//
//suite:containers 50s
func TestNodeNetworkOfTheAdminMoves(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	watchers := s.watch(s.names()...)
	s.failsAndReturns("is unreachable with the new network configuration", "net", "set", "mgmt0", "10.99.1.0/24")

	// clusterctl is killed when n1 has moved. The journal says where it is.
	s.beside("ip addr add 10.99.1.1/24 dev mgmt0")
	run := s.background("net", "set", "mgmt0", "10.99.1.0/24")
	s.awaitTrial("kept")
	run.kill()
	s.must(cli.ExitOK, "op", "resume")
	s.onEach("ip -o -4 addr show dev mgmt0 | grep -F 10.99.1. && ! ip addr | grep -F 10.99.0.")
	s.goodStatus()

	s.must(cli.ExitOK, "--ssh", "ssh", "net", "set", "mgmt0", "10.99.0.0/24")
	s.goodStatus()
	for _, w := range watchers {
		w.unbroken(t)
	}
}

// Networks are changed while the cluster runs, and it keeps its quorum. A change that does not work
// on one node is undone on all.
//
//suite:containers 60s
//suite:runs net add, net apply, net set, net remove
func TestNodeNetworks(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	watchers := s.watch(s.names()...)
	s.on("n2", "touch /run/broken")
	s.failsAndReturns("test ! -e /run/broken", "net", "add", "vmbr0", "--take", "link0", "--run", "post-up test ! -e /run/broken")
	s.must(cli.ExitOK, "net", "add", "link2", s.Net(2).String(), "--stage")
	s.must(cli.ExitOK, "net", "add", "vmbr0", "--take", "link0", "--stage")
	s.must(cli.ExitOK, "net", "apply")
	s.onEach("test ! -e " + network.PendingPath)
	for _, n := range s.names() {
		s.has(n, "link2", 2)
		s.has(n, "vmbr0", 0)
	}
	s.must(cli.ExitOK, "net", "check")
	s.failsAndReturns("is in use by corosync link 0", "net", "set", "vmbr0", "10.99.78.0/24")
	s.refusesToCutOffDRBD("net", "set", "link2", "10.99.78.0/24")
	s.must(cli.ExitOK, "net", "set", "link2", "10.99.78.0/24")
	s.onEach("ip -o -4 addr show dev link2 | grep -F 10.99.78.")
	s.must(cli.ExitOK, "net", "remove", "link2")
	s.onEach("! ip addr | grep -F 10.99.78. && ! grep -F 10.99.78. " + network.InterfacesPath)
	for _, w := range watchers {
		w.unbroken(t)
	}
}

// refusesToCutOffDRBD connects n2 to DRBD's port on n1, over link2. Both ends must refuse the change.
func (s *site) refusesToCutOffDRBD(args ...string) {
	server, client := s.Node("n1").Addr(2).String(), s.Node("n2").Addr(2).String()
	s.on("n1", "systemd-run -q -u replica systemd-socket-activate -l "+server+":7788 -a --inetd cat")
	s.on("n2", "systemd-run -q -u replica bash -c 'until cat </dev/tcp/"+server+"/7788; do sleep 0.1; done'")
	s.await("n2 is connected", func() bool { return s.on("n1", "ss -Htn state established sport = :7788") != "" })
	s.mentions(s.must(cli.ExitFailed, args...), server+" is in use by storage connections", client+" is in use by storage connections")
	s.on("n2", "systemctl stop replica")
	s.on("n1", "systemctl stop replica")
}
