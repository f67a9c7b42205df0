//go:build linux && node

package network

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/test/e2e/site"
)

// bondAndVLAN prints what the kernel has of bond0 and of VLAN 30 on it.
const bondAndVLAN = `cd /sys/class/net
cat bond0/bonding/mode bond0/address
ls -d bond0/lower_* bond0.30/lower_*
grep . link0/operstate spare0/operstate
grep -o 'VID: [0-9]*' /proc/net/vlan/bond0.30
ip -o -4 addr show scope global | awk '{print $2, $4}' | sort`

// A bond takes the place of corosync's NIC, and a VLAN on it becomes a second link: on all nodes, with one command each.
// The bond fails over without the loss of a member, and a reboot brings all of it back.
//
//suite:vms 420s
func TestNodeKernelBondAndVLAN(t *testing.T) {
	s := site.NewVMSite(t, 3, "ifupdown2")
	s.CreateCluster()
	s.Succeeds("net", "add", "bond0", "--take", "link0", "--port", "link0", "--port", "spare0", "--confirm", "90s")
	s.Succeeds("net", "add", "bond0.30", "10.99.30.0/24", "--confirm", "90s")
	s.Succeeds("link", "add", "1", "10.99.30.0/24")
	s.AwaitWhole(2)
	before := s.ReadEach(bondAndVLAN)
	for _, n := range s.Nodes() {
		address := n.Addr(0).String() + "/24"
		for _, want := range []string{"active-backup", "bond0/lower_link0", "bond0/lower_spare0", "bond0.30/lower_bond0", "VID: 30",
			"link0/operstate:up", "spare0/operstate:up", "bond0 " + address, "bond0.30 " + strings.Replace(address, "10.99.10.", "10.99.30.", 1)} {
			if got := before[n.Name()]; !strings.Contains(got, want) {
				t.Errorf("%s lacks %q:\n%s", n.Name(), want, got)
			}
		}
	}

	failsOver(s, "n2")

	ids := s.BootIDs()
	s.OnEach("systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
	for node, id := range ids {
		s.AwaitNextBoot(node, id)
	}
	s.AwaitWhole(2)
	if diff := cmp.Diff(before, s.ReadEach(bondAndVLAN)); diff != "" {
		t.Errorf("the reboot has changed the networks (-before +after):\n%s", diff)
	}
	s.Succeeds("net", "check")
}

// failsOver pulls the cable of the bond's active port on a node, and checks that the other port carries both networks.
func failsOver(s site.VMSite, node string) {
	s.T.Helper()
	const active = "/sys/class/net/bond0/bonding/active_slave"
	cursor := s.On(node, "echo link0 >"+active+" && journalctl -q -n 0 --show-cursor | sed 's/^-- cursor: //'")
	s.Try(s.Node(node).Cut(s.T.Context(), 0))
	s.AwaitScript(node, "grep -qx spare0 "+active)
	s.AwaitScript(node, "ping -c 1 10.99.10.11 && ping -c 1 10.99.30.11")
	if r := s.Ctl("net", "check", "--connect-timeout", "60s"); !strings.Contains(r.Out, "link0") {
		s.T.Errorf("net check does not name the port without a cable: %v", r)
	}
	s.AwaitWhole(2)
	if log := s.On(node, "journalctl -q -u corosync --after-cursor='"+strings.TrimSpace(cursor)+"'"); strings.Contains(log, "Members left") {
		s.T.Errorf("%s has missed a member:\n%s", node, log)
	}
	s.Try(s.Node(node).Heal(s.T.Context(), 0))
}
