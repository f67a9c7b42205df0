//go:build linux && node

package network

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// saysWith checks that a command ends with an exit code, and prints a text.
func saysWith(s *site.Site, code int, text string, args ...string) {
	s.T.Helper()
	r := s.Must(code, args...)
	if !strings.Contains(r.Out+r.Err, text) {
		s.T.Errorf("%v does not say %q: %v", args, text, r)
	}
}

// keepsMAC checks that a command gives a bridge of n2 the MAC address of its NIC, and that the bridge
// has it again when a script has set it up anew.
func keepsMAC(s *site.Site, bridge, card, setUp string) {
	s.T.Helper()
	mac := s.On("n2", "cat /sys/class/net/"+card+"/address")
	s.Must(cli.ExitOK, "net", "add", bridge, "--take", card, "--node", "n2")
	// Linux gives a bridge the lowest address of its ports, unless it was told one.
	const guest = `ip link add veth-low address 02:00:00:00:00:01 type veth && ip link set veth-low master $b &&
cat /sys/class/net/$b/address && ip link del veth-low`
	for _, script := range []string{"true", setUp} {
		if now := s.On("n2", "b="+bridge+"; { "+script+"; } >/dev/null 2>&1 && "+guest); now != mac {
			s.T.Errorf("after %q, %s has the MAC address %s, and %s has %s", script, bridge, now, card, mac)
		}
	}
}

//suite:containers 80s
func TestNodeNetworkForceAndMAC(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	s.Must(cli.ExitOK, "net", "add", "vmbr1", "10.10.10.1/24", "--node", "n2")
	twin := []string{"net", "add", "link2", "10.10.10.2/24", "--node", "n2"}
	saysWith(s, cli.ExitFailed, "--accept interfaces:n2", twin...)
	failsAndReturns(s, hasReverted, append(twin, "--force", "--run", "post-up false")...)
	saysWith(s, cli.ExitOK, "overlaps", append(twin, "--force")...)
	failsAndReturns(s, "corosync link 0 uses link0", "net", "add", "vmbr0", "--port", "link0", "--force")
	saysWith(s, cli.ExitOK, "net set link1 --mtu 1400 --node n1 --node n3", "net", "set", "link1", "--mtu", "1400", "--node",
		"n2", "--dry-run")

	s.On("n2", "printf '\\niface link2 inet6 static\\n\\taddress fd00::2/64\\n' >>"+node.InterfacesPath+" && ifreload -a")
	failsAndReturns(s, "has MAC address", "net", "add", "vmbr2", "--take", "link2", "--node", "n2",
		"--run", "post-up ip link set vmbr2 address 02:00:00:00:00:02")
	keepsMAC(s, "vmbr2", "link2", "ifdown vmbr2 && ifup --perfmode vmbr2 && ip addr show vmbr2 | grep fd00::2")

	// Debian's installer writes allow-hotplug, and a reload leaves such a NIC out.
	s.On("n3", "sed -i 's/auto link1/allow-hotplug link1/' "+node.InterfacesPath+" && ifup link1")
	failsAndReturns(s, hasReverted, "net", "add", "vmbr3", "--take", "link1", "--node", "n3", "--run", "post-up false")
	s.Must(cli.ExitOK, "net", "add", "vmbr3", "--take", "link1", "--node", "n3")
	s.AwaitWhole(2)
}

// The file calls the NICs by alternative names. ifupdown sets those up, as Proxmox VE 9 does.
//
//suite:containers 30s
func TestNodeNetworkWithAlternativeNames(t *testing.T) {
	t.Parallel()
	s := newNetSiteWith(t, "for i in 0 1 2; do ip link property add dev link$i altname enp0s$i; done; sed -i 's/ link/ enp0s/' "+node.InterfacesPath+
		"; for i in mgmt0 link0 link1; do ip addr flush dev $i; done; ifup -a", "ifupdown", "bridge-utils")
	saysWith(s, cli.ExitOK, "no problems found", "net", "check")
	failsAndReturns(s, "is in use by corosync link 0", "net", "set", "enp0s0", "10.99.78.0/24")
	s.OnEach("printf '\\niface enp0s2 inet manual\\n' >>" + node.InterfacesPath)
	s.Must(cli.ExitOK, "net", "add", "link2", s.Net(2).String(), "--mtu", "1400")
	s.OnEach("grep 'auto enp0s2' " + node.InterfacesPath + " && ! grep link2 " + node.InterfacesPath)
	keepsMAC(s, "vmbr1", "link2", "ifdown vmbr1 && ifup vmbr1")
	saysWith(s, cli.ExitOK, "no problems found", "net", "check")
}
