//go:build linux && node

package pve

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// newBridgedSite is a cluster whose vmbr0 has the management address, the only link and the guests, as after an installation.
func newBridgedSite(t *testing.T) pveSite {
	t.Helper()
	s := newPVESite(t, 3, "ifupdown2")
	for _, n := range s.Nodes() {
		file := fmt.Sprintf("auto lo\niface lo inet loopback\n\niface link0 inet manual\n\nauto vmbr0\niface vmbr0 inet static\n"+
			"\taddress %s/24\n\tbridge-ports link0\n\tbridge-stp off\n\tbridge-fd 0\n", n.Addr(0))
		s.Try(n.WriteFile(node.InterfacesPath, []byte(file), 0o644))
		s.On(n.Name(), fmt.Sprintf(`ip addr flush dev link0 && ip link add vmbr0 address "$(cat /sys/class/net/link0/address)" up type bridge &&
ip link set link0 master vmbr0 && ip addr add %s/24 dev vmbr0`, n.Addr(0)))
	}
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String())
	s.Must(cli.ExitOK, "pve", "migration", "set", "--type", "secure", "--network", s.Net(0).String())
	return s
}

//suite:pve 150s
//suite:runs pve migration set
func TestNodePVERenumber(t *testing.T) {
	s := newBridgedSite(t)
	s.On("n1", fmt.Sprintf("pvesm add dir %s --path %s --shared 1 --content images", sharedStorage, lab.SharedDir))
	vm, watchers := s.startVM("n1"), s.Watch(s.Names()...)

	s.Shows(cli.ExitOK, "--yes", "renumber", "10.99.10.0/24=10.99.20.0/24")
	s.keptRunning("n1", vm)
	s.On("n1", "test -e /sys/class/net/vmbr0/brif/tap100i0")
	s.usesOnlyNetwork("10.99.20.", "10.99.10.")

	s.On("n1", "qm migrate 100 n2 --online >/tmp/migration && grep -F 10.99.20.12 /tmp/migration")
	s.keptRunning("n2", vm)
	s.On("n2", "qm migrate 100 n1 --online")
	s.keptRunning("n1", vm)
	for _, w := range watchers {
		w.Whole(t, 3)
	}
	s.On("n2", "ifquery vmbr0 | grep -F 'address 10.99.20.12/24'")
}

//suite:pve 85s
func TestNodePVERenumberIsUndone(t *testing.T) {
	s := newBridgedSite(t)
	s.KillAt("n1", "do try-2", "--yes", "renumber", "10.99.10.11=10.99.10.21") // only the removal of the old address is left
	s.On("n1", "openssl x509 -in /etc/pve/local/pve-ssl.pem -noout -ext subjectAltName | grep -F 10.99.10.21")
	s.Shows(cli.ExitOK, "--yes", "op", "undo")
	s.usesOnlyNetwork("10.99.10.", "10.99.10.21")
}

// usesOnlyNetwork checks that Proxmox VE has each node's address in a network, and that no file or interface has the text gone.
func (s pveSite) usesOnlyNetwork(network, gone string) {
	s.T.Helper()
	for _, n := range s.Nodes() {
		address := strings.Replace(n.Addr(0).String(), "10.99.10.", network, 1)
		s.OnEach(fmt.Sprintf(`grep '"%s": .*"ip": "%s"' /etc/pve/.members`, n.Name(), address))
		s.On(n.Name(), "openssl verify -CAfile /etc/pve/pve-root-ca.pem -verify_ip "+address+" /etc/pve/local/pve-ssl.pem")
	}
	for name, left := range s.ReadEach(fmt.Sprintf(`ip addr | grep -F %[1]s; grep -rIF %[1]s /etc --exclude='*.bak'; true`, gone)) {
		if left != "" {
			s.T.Errorf("%s still has %s:\n%s", name, gone, left)
		}
	}
	s.OnEach("systemctl is-active pve-ha-lrm && systemctl is-active pve-ha-crm && test ! -e /root/.ssh/authorized_keys2")
	s.GoodStatus()
}
