//go:build linux && node

package test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"clusterctl/cluster/change/network"
	"clusterctl/internal/cli"
)

// holdReloads is a hook that keeps ifreload from ending while /run/hold exists.
const holdReloads = `#!/bin/sh
[ "$IFACE" = link0 ] || exit 0
while [ -e /run/hold ]; do touch /run/held; sleep 0.05; done
`

const killKeeper = "systemctl kill --kill-who=main -s KILL 'clusterctl-net-*'"

// takeLink is the change during which the faults happen. It interrupts link 1.
var takeLink = []string{"net", "add", "vmbr1", "--take", "link1", "--confirm", "15s"}

// whileReloading begins takeLink, and returns while ifreload runs on n1.
func (s *site) whileReloading() *backgroundRun {
	s.t.Helper()
	s.on("n1", "rm -f /run/held; touch /run/hold")
	run := s.background(takeLink...)
	s.awaitOn("test -e /run/held")
	return run
}

// whileWaiting begins takeLink. It returns while clusterctl is stopped and n1 waits for it.
func (s *site) whileWaiting() *backgroundRun {
	s.t.Helper()
	run := s.whileReloading()
	run.signal(syscall.SIGSTOP)
	s.on("n1", "rm /run/hold")
	s.awaitTrial("waiting")
	return run
}

// networkFault is something that goes wrong during a change of the network.
type networkFault struct {
	name   string
	happen func(*site)
}

// surviveFaults checks that after each fault all networks are as before, and a guest is still
// connected.
func surviveFaults(t *testing.T, faults []networkFault) {
	s := newNetSite(t)
	s.try(s.Node("n1").WriteFile("/etc/network/if-up.d/hold", []byte(holdReloads), 0o755))
	s.must(cli.ExitOK, "net", "add", "vmbr9", "10.99.90.1/24", "--node", "n1")
	s.addGuest("n1", "guest", "vmbr9", "10.99.90.2/24", "10.99.90.1")
	watchers := s.watch(s.names()...)
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			s := s.in(t)
			s.awaitWhole(2)
			before := s.networks()
			fault.happen(s)
			s.hasNetworks(before)
			s.guestReaches("n1", "guest", "10.99.90.1")
		})
	}
	for _, w := range watchers {
		w.unbroken(t)
	}
}

//suite:containers 105s
func TestNodeNetworkTrialIsDisturbed(t *testing.T) {
	t.Parallel()
	surviveFaults(t, []networkFault{
		{"clusterctl is killed", func(s *site) {
			before := s.networks()
			s.whileWaiting().kill()
			s.awaitTrial("returned")
			s.hasNetworks(before)
			if r := s.must(cli.ExitOK, "op", "list"); !strings.Contains(r.out, "n1: reverted to the old network configuration") {
				s.t.Error(r)
			}
			s.elsewhere().must(cli.ExitOK, "-H", "n2", "op", "undo", "--yes")
		}},
		{"its machine sleeps", func(s *site) {
			run := s.whileWaiting()
			s.awaitTrial("returned")
			run.signal(syscall.SIGCONT)
			run.failsWith("all changes were rolled back")
		}},
		{"the keeper is killed while ifreload runs", func(s *site) {
			run := s.whileReloading()
			s.on("n1", killKeeper+"; rm /run/hold")
			run.failsWith("was killed")
		}},
		{"the keeper is killed while it waits, and others have changed something", func(s *site) {
			run := s.whileWaiting()
			s.on("n1", "ip link add fwbr7 type bridge && ip addr add 10.99.91.1/24 dev fwbr7 && "+killKeeper)
			run.signal(syscall.SIGCONT)
			run.failsWith("was killed")
			s.on("n1", "ip addr del 10.99.91.1/24 dev fwbr7 && ip link del fwbr7")
		}},
		{"the GUI saves, and the keeper is killed while it returns", func(s *site) {
			run := s.whileWaiting()
			s.on("n1", "rm /run/held; touch /run/hold; echo '# theirs' >"+network.PendingPath)
			run.signal(syscall.SIGCONT)
			s.awaitOn("test -e /run/held")
			s.on("n1", killKeeper+"; rm /run/hold")
			run.failsWith(network.PendingPath + " was modified outside this operation")
			s.on("n1", "grep theirs "+network.PendingPath+" && rm "+network.PendingPath)
		}},
		{"the file is edited by hand", func(s *site) {
			run := s.whileWaiting()
			s.on("n1", "echo '# theirs' >>"+network.InterfacesPath)
			run.signal(syscall.SIGCONT)
			run.failsWith(network.InterfacesPath + " was modified outside this operation")
			s.on("n1", "grep theirs "+network.InterfacesPath+" && sed -i /theirs/d "+network.InterfacesPath)
		}},
		{"another reload runs", func(s *site) {
			s.on("n1", "rm -f /run/held; touch /run/hold; systemd-run --unit other ifreload -a")
			s.awaitOn("test -e /run/held")
			run := s.background(takeLink...)
			run.failsWith("another ifreload was running")
			s.on("n1", "rm /run/hold")
			s.awaitOn("! systemctl -q is-active other")
			s.on("n1", "ip link set veth-guest master vmbr9 up") // that reload has unplugged it
		}},
	})
}

//suite:containers 220s
func TestNodeNetworkDoesNotWork(t *testing.T) {
	t.Parallel()
	surviveFaults(t, []networkFault{
		{"a command hangs", func(s *site) {
			s.failsAndReturns("may be hanging: sleep 1000", slices.Concat(takeLink, []string{"--run", "post-up sleep 1000"})...)
		}},
		{"a command keeps new connections out", func(s *site) {
			s.failsAndReturns("connection refused", "net", "set", "mgmt0", "--run", "post-up iptables -I INPUT -p tcp --syn -j REJECT")
		}},
		{"the gateway is not there", func(s *site) {
			s.failsAndReturns("gateway 10.99.11.254 does not answer", "net", "set", "link1", "--gateway", "10.99.11.254")
		}},
		{"a port is not there", func(s *site) {
			s.on("n1", "echo 'iface eth9 inet manual' >>"+network.InterfacesPath)
			s.failsAndReturns(hasReverted, "net", "add", "vmbr2", "--port", "eth9", "--node", "n1")
			s.on("n1", "sed -i /eth9/d "+network.InterfacesPath)
		}},
		{"ifupdown2 cannot set an MTU in the lab, and reports success", func(s *site) {
			s.failsAndReturns("the MTU of link1 was not set to 1600", "net", "set", "link1", "--mtu", "1600")
		}},
		{"a cable is out", func(s *site) {
			s.try(s.Node("n2").Cut(s.t.Context(), 2))
			s.failsAndReturns("link2 has no carrier", "net", "add", "vmbr2", "--port", "link2")
			s.try(s.Node("n2").Heal(s.t.Context(), 2))
		}},
		{"another machine has the address", func(s *site) {
			s.beside("ip addr add 10.99.12.12/24 dev link2; ip addr add fd99::12/64 dev link2 nodad")
			s.failsAndReturns("10.99.12.12 on link2 is already in use", "net", "add", "link2", s.Net(2).String())
			s.failsAndReturns("fd99::12 on link2 is already in use", "net", "add", "link2", "fd99::12/64", "--node", "n2")
			s.beside("ip addr flush dev link2")
		}},
		{"the nodes do not reach each other at their new addresses", func(s *site) {
			s.try(s.Node("n3").Drop(s.t.Context(), 2, 100))
			s.failsAndReturns("10.99.12.12 does not answer", "net", "add", "link2", s.Net(2).String())
			s.try(s.Node("n3").Drop(s.t.Context(), 2, 0))
		}},
		{"the address of corosync goes to a card that reaches nobody", func(s *site) {
			s.try(s.Node("n1").Drop(s.t.Context(), 2, 100))
			s.failsAndReturns("corosync gets no answer", slices.Concat(takeLink, []string{"--port", "link2"})...)
			s.try(s.Node("n1").Drop(s.t.Context(), 2, 0))
		}},
		{"an interface has IPv4 and IPv6", func(s *site) {
			s.must(cli.ExitOK, "net", "add", "link2", "10.99.12.11/24", "--node", "n1")
			s.must(cli.ExitOK, "net", "set", "link2", "fd99::11/64", "--node", "n1")
			s.failsAndReturns("'false' failed", "net", "set", "link2", "fd99::21/64", "--node", "n1", "--run", "post-up false")
			s.must(cli.ExitOK, "net", "remove", "link2", "--node", "n1")
		}},
	})
}

// cutPower switches n1 off and on. A lab keeps the network of a node that is off, so it is cleared here.
func (s *site) cutPower() {
	s.t.Helper()
	s.try(s.Node("n1").Kill(s.t.Context()))
	s.beside("ip -n n1 link del vmbr1 || :; for card in mgmt0 link0 link1; do ip -n n1 addr flush dev $card; done")
	s.try(s.Node("n1").Boot(s.t.Context()))
	s.awaitWhole(2)
}

// After a power cut a node has its old network, or the new one if that was confirmed.
//
//suite:containers 80s
func TestNodeNetworkAfterAPowerCut(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	s.try(s.Node("n1").WriteFile("/etc/network/if-up.d/hold", []byte(holdReloads), 0o755))
	before := s.networks()
	whileReturning := func() *backgroundRun {
		run := s.whileWaiting()
		s.on("n1", "rm /run/held; touch /run/hold; "+killKeeper)
		s.awaitOn("test -e /run/held")
		return run
	}
	for _, moment := range []func() *backgroundRun{s.whileReloading, whileReturning} {
		moment().kill()
		s.cutPower()
		s.hasNetworks(before)
		s.must(cli.ExitOK, "op", "undo", "--yes")
	}

	run := s.background(takeLink...)
	s.awaitTrial("kept")
	run.kill()
	s.cutPower()
	s.has("n1", "vmbr1", 1)
	s.must(cli.ExitOK, "op", "undo", "--yes")
	s.hasNetworks(before)

	s.awaitWhole(2)
	s.whileWaiting().kill()
	s.cutPower()
	s.hasNetworks(before)
	s.must(cli.ExitOK, "op", "resume")
	for _, n := range s.names() {
		s.has(n, "vmbr1", 1)
	}
}
