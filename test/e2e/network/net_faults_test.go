//go:build linux && node

package network

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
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
func whileReloading(s *site.Site) *site.BackgroundRun {
	s.T.Helper()
	s.On("n1", "rm -f /run/held; touch /run/hold")
	run := s.Background(takeLink...)
	s.AwaitOn("test -e /run/held")
	return run
}

// whileWaiting begins takeLink. It returns while clusterctl is stopped and n1 waits for it.
func whileWaiting(s *site.Site) *site.BackgroundRun {
	s.T.Helper()
	run := whileReloading(s)
	run.Signal(syscall.SIGSTOP)
	s.On("n1", "rm /run/hold")
	awaitTrial(s, "waiting")
	return run
}

// networkFault is something that goes wrong during a change of the network.
type networkFault struct {
	name   string
	happen func(*site.Site)
}

// surviveFaults checks that after each fault all networks are as before, and a guest is still
// connected.
func surviveFaults(t *testing.T, faults []networkFault) {
	s := newNetSite(t)
	s.Try(s.Node("n1").WriteFile("/etc/network/if-up.d/hold", []byte(holdReloads), 0o755))
	s.Must(cli.ExitOK, "net", "add", "vmbr9", "10.99.90.1/24", "--node", "n1")
	addGuest(s, "n1", "guest", "vmbr9", "10.99.90.2/24", "10.99.90.1")
	watchers := s.Watch(s.Names()...)
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			s := s.In(t)
			s.AwaitWhole(2)
			before := networks(s)
			fault.happen(s)
			hasNetworks(s, before)
			guestReaches(s, "n1", "guest", "10.99.90.1")
		})
	}
	for _, w := range watchers {
		w.Unbroken(t)
	}
}

//suite:containers 105s
func TestNodeNetworkTrialIsDisturbed(t *testing.T) {
	t.Parallel()
	surviveFaults(t, []networkFault{
		{"clusterctl is killed", func(s *site.Site) {
			before := networks(s)
			whileWaiting(s).Kill()
			awaitTrial(s, "returned")
			hasNetworks(s, before)
			if r := s.Must(cli.ExitOK, "op", "list"); !strings.Contains(r.Out, "n1: reverted to the old network configuration") {
				s.T.Error(r)
			}
			s.Elsewhere().Must(cli.ExitOK, "-H", "n2", "op", "undo", "--yes")
		}},
		{"its machine sleeps", func(s *site.Site) {
			run := whileWaiting(s)
			awaitTrial(s, "returned")
			run.Signal(syscall.SIGCONT)
			failsWith(run, "all changes were rolled back")
		}},
		{"the keeper is killed while ifreload runs", func(s *site.Site) {
			run := whileReloading(s)
			s.On("n1", killKeeper+"; rm /run/hold")
			failsWith(run, "was killed")
		}},
		{"the keeper is killed while it waits, and others have changed something", func(s *site.Site) {
			run := whileWaiting(s)
			s.On("n1", "ip link add fwbr7 type bridge && ip addr add 10.99.91.1/24 dev fwbr7 && "+killKeeper)
			run.Signal(syscall.SIGCONT)
			failsWith(run, "was killed")
			s.On("n1", "ip addr del 10.99.91.1/24 dev fwbr7 && ip link del fwbr7")
		}},
		{"the GUI saves, and the keeper is killed while it returns", func(s *site.Site) {
			run := whileWaiting(s)
			s.On("n1", "rm /run/held; touch /run/hold; echo '# theirs' >"+network.PendingPath)
			run.Signal(syscall.SIGCONT)
			s.AwaitOn("test -e /run/held")
			s.On("n1", killKeeper+"; rm /run/hold")
			failsWith(run, network.PendingPath+" was modified outside this operation")
			s.On("n1", "grep theirs "+network.PendingPath+" && rm "+network.PendingPath)
		}},
		{"the file is edited by hand", func(s *site.Site) {
			run := whileWaiting(s)
			s.On("n1", "echo '# theirs' >>"+node.InterfacesPath)
			run.Signal(syscall.SIGCONT)
			failsWith(run, node.InterfacesPath+" was modified outside this operation")
			s.On("n1", "grep theirs "+node.InterfacesPath+" && sed -i /theirs/d "+node.InterfacesPath)
		}},
		{"another reload runs", func(s *site.Site) {
			s.On("n1", "rm -f /run/held; touch /run/hold; systemd-run --unit other ifreload -a")
			s.AwaitOn("test -e /run/held")
			run := s.Background(takeLink...)
			failsWith(run, "another ifreload was running")
			s.On("n1", "rm /run/hold")
			s.AwaitOn("! systemctl -q is-active other")
			s.On("n1", "ip link set veth-guest master vmbr9 up") // that reload has unplugged it
		}},
	})
}

//suite:containers 220s
func TestNodeNetworkDoesNotWork(t *testing.T) {
	t.Parallel()
	surviveFaults(t, []networkFault{
		{"a command hangs", func(s *site.Site) {
			failsAndReturns(s, "may be hanging: sleep 1000", slices.Concat(takeLink, []string{"--run", "post-up sleep 1000"})...)
		}},
		{"a command keeps new connections out", func(s *site.Site) {
			failsAndReturns(s, "connection refused", "net", "set", "mgmt0", "--run", "post-up iptables -I INPUT -p tcp --syn -j REJECT")
		}},
		{"the gateway is not there", func(s *site.Site) {
			failsAndReturns(s, "gateway 10.99.11.254 does not answer", "net", "set", "link1", "--gateway", "10.99.11.254")
		}},
		{"a port is not there", func(s *site.Site) {
			s.On("n1", "echo 'iface eth9 inet manual' >>"+node.InterfacesPath)
			failsAndReturns(s, hasReverted, "net", "add", "vmbr2", "--port", "eth9", "--node", "n1")
			s.On("n1", "sed -i /eth9/d "+node.InterfacesPath)
		}},
		{"ifupdown2 cannot set an MTU in the lab, and reports success", func(s *site.Site) {
			failsAndReturns(s, "the MTU of link1 was not set to 1600", "net", "set", "link1", "--mtu", "1600")
		}},
		{"a cable is out", func(s *site.Site) {
			s.Try(s.Node("n2").Cut(s.T.Context(), 2))
			failsAndReturns(s, "link2 has no carrier", "net", "add", "vmbr2", "--port", "link2")
			s.Try(s.Node("n2").Heal(s.T.Context(), 2))
		}},
		{"another machine has the address", func(s *site.Site) {
			s.Beside("ip addr add 10.99.12.12/24 dev link2; ip addr add fd99::12/64 dev link2 nodad")
			failsAndReturns(s, "10.99.12.12 on link2 is already in use", "net", "add", "link2", s.Net(2).String())
			failsAndReturns(s, "fd99::12 on link2 is already in use", "net", "add", "link2", "fd99::12/64", "--node", "n2")
			s.Beside("ip addr flush dev link2")
		}},
		{"the nodes do not reach each other at their new addresses", func(s *site.Site) {
			s.Try(s.Node("n3").Drop(s.T.Context(), 2, 100))
			failsAndReturns(s, "10.99.12.12 does not answer", "net", "add", "link2", s.Net(2).String())
			s.Try(s.Node("n3").Drop(s.T.Context(), 2, 0))
		}},
		{"the address of corosync goes to a card that reaches nobody", func(s *site.Site) {
			s.Try(s.Node("n1").Drop(s.T.Context(), 2, 100))
			failsAndReturns(s, "corosync gets no answer", slices.Concat(takeLink, []string{"--port", "link2"})...)
			s.Try(s.Node("n1").Drop(s.T.Context(), 2, 0))
		}},
		{"an interface has IPv4 and IPv6", func(s *site.Site) {
			s.Must(cli.ExitOK, "net", "add", "link2", "10.99.12.11/24", "--node", "n1")
			s.Must(cli.ExitOK, "net", "set", "link2", "fd99::11/64", "--node", "n1")
			failsAndReturns(s, "'false' failed", "net", "set", "link2", "fd99::21/64", "--node", "n1", "--run", "post-up false")
			s.Must(cli.ExitOK, "net", "remove", "link2", "--node", "n1")
		}},
	})
}

// cutPower switches n1 off and on. A lab keeps the network of a node that is off, so it is cleared here.
func cutPower(s *site.Site) {
	s.T.Helper()
	s.Try(s.Node("n1").Kill(s.T.Context()))
	s.Beside("ip -n n1 link del vmbr1 || :; for card in mgmt0 link0 link1; do ip -n n1 addr flush dev $card; done")
	s.Try(s.Node("n1").Boot(s.T.Context()))
	s.AwaitWhole(2)
}

// After a power cut a node has its old network, or the new one if that was confirmed.
//
//suite:containers 80s
func TestNodeNetworkAfterAPowerCut(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	s.Try(s.Node("n1").WriteFile("/etc/network/if-up.d/hold", []byte(holdReloads), 0o755))
	before := networks(s)
	whileReturning := func() *site.BackgroundRun {
		run := whileWaiting(s)
		s.On("n1", "rm /run/held; touch /run/hold; "+killKeeper)
		s.AwaitOn("test -e /run/held")
		return run
	}
	for _, moment := range []func() *site.BackgroundRun{func() *site.BackgroundRun { return whileReloading(s) }, whileReturning} {
		moment().Kill()
		cutPower(s)
		hasNetworks(s, before)
		s.Must(cli.ExitOK, "op", "undo", "--yes")
	}

	run := s.Background(takeLink...)
	awaitTrial(s, "kept")
	run.Kill()
	cutPower(s)
	has(s, "n1", "vmbr1", 1)
	s.Must(cli.ExitOK, "op", "undo", "--yes")
	hasNetworks(s, before)

	s.AwaitWhole(2)
	whileWaiting(s).Kill()
	cutPower(s)
	hasNetworks(s, before)
	s.Must(cli.ExitOK, "op", "resume")
	for _, n := range s.Names() {
		has(s, n, "vmbr1", 1)
	}
}

// failsWith checks that the run ends with everything undone, and with a message.
func failsWith(r *site.BackgroundRun, message string) {
	r.Site.T.Helper()
	if err := r.Cmd.Wait(); r.Cmd.ProcessState.ExitCode() != cli.ExitFailed || !strings.Contains(r.Errs.String(), message) {
		r.Site.T.Errorf("want exit code 1 and %q, got %v:\n%s", message, err, &r.Errs)
	}
}

// awaitTrial waits for a state of the trial on n1, which is changed first.
func awaitTrial(s *site.Site, state string) {
	s.T.Helper()
	s.AwaitOn("grep -qs ^" + state + " /var/lib/clusterctl/op/*/trial")
}

// stallRing is a hook that drops all of corosync's packets but knet's pings, so that the link still seems to be connected.
const stallRing = `#!/bin/sh
[ -e /run/stall ] || exit 0
rm /run/stall
nft 'table inet stall { chain input { type filter hook input priority 0; udp dport 5405 udp length > 100 drop; }; }'
`

// corosync lists the old members until the token and consensus timeouts have passed.
//
//suite:containers 150s
func TestNodeNetworkOutlastsAStalledRing(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	s.Must(cli.ExitOK, "link", "remove", "1", "--yes")
	s.Must(cli.ExitOK, "conf", "set", "totem.token", "10000", "--yes")
	s.Try(s.Node("n1").WriteFile("/etc/network/if-up.d/stall", []byte(stallRing), 0o755))

	waitsForTheRing := func(args ...string) {
		s.On("n1", "touch /run/stall")
		run := s.Background(args...)
		s.AwaitOn(`corosync-quorumtool -s | grep -q "^Quorate: *No"`)
		s.On("n1", "ls /var/lib/clusterctl/op/*/log && nft delete table inet stall") // the operation is still open
		if err := run.Cmd.Wait(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, &run.Errs)
		}
		s.Must(cli.ExitOK, "status")
	}

	change := []string{"net", "add", "vmbr0", "--take", "link0", "--node", "n1", "--yes"}
	s.KillAt("n1", "do keep-1", change...)
	waitsForTheRing("op", "undo", "--yes")
	waitsForTheRing(change...)
}
