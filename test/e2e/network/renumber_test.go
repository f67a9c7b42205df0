//go:build linux && node

package network

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// The lab's management network, and another one on the same cable. The admin's machine is the gateway of both.
const (
	firstNetwork  = "10.99.0."
	secondNetwork = "10.99.1."
)

// newOneNICSite is a cluster of three whose SSH and only link are on mgmt0. The admin knows the nodes by their addresses.
func newOneNICSite(t *testing.T, o lab.Options) *site.Site {
	t.Helper()
	o.Nodes, o.Links = 3, 1
	s := site.New(t, o)
	s.KnowOnlyAddresses()
	s.Beside("ip addr add " + secondNetwork + "1/24 dev mgmt0")
	create := []string{"create", "prod", "--link", firstNetwork + "0/24", "--token", "1000"}
	for _, n := range s.Nodes() {
		s.Try(n.WriteFile(node.InterfacesPath, []byte(oneNICFile(n.Addr(lab.Mgmt).String(), firstNetwork+"1")), 0o644))
		create = append(create, fmt.Sprintf("%s,ssh=%s", n.Name(), n.Addr(lab.Mgmt)))
	}
	s.OnEach("ip addr flush dev link0 && ip link set link0 down && ip route add default via " + firstNetwork + "1")
	s.Must(cli.ExitOK, create...)
	return s
}

func oneNICFile(address, gateway string) string {
	const text = "auto lo\niface lo inet loopback\n\nauto mgmt0\niface mgmt0 inet static\n\taddress %s/24\n\tgateway %s\n"
	return fmt.Sprintf(text, address, gateway)
}

// moveArgs is the command line that moves all nodes from the first network to another.
func moveArgs(to string) []string {
	return []string{"--yes", "renumber", firstNetwork + "0/24=" + to + "0/24", "--gateway", to + "1"}
}

// addresses returns every place in which each node has addresses.
func addresses(s *site.Site) map[string]string {
	s.T.Helper()
	return s.ReadEach(`ip -o -4 addr show scope global | awk '{print $2, $4}'; ip route | sed 's/ onlink//' | sort
cat /etc/hosts /etc/network/interfaces; grep _addr /etc/corosync/corosync.conf; ls /var/lib/clusterctl/op
corosync-cmapctl nodelist | grep _addr; corosync-cfgtool -s | grep addr`)
}

// hasAddresses checks that the nodes have the addresses from before, with some texts replaced.
func hasAddresses(s *site.Site, before map[string]string, replacements ...string) {
	s.T.Helper()
	want := map[string]string{}
	for name, text := range before {
		want[name] = strings.NewReplacer(replacements...).Replace(text)
	}
	if diff := cmp.Diff(want, addresses(s)); diff != "" {
		s.T.Errorf("the addresses differ (-want +got):\n%s", diff)
	}
}

//suite:containers 60s
//suite:runs renumber
func TestNodeRenumberAClusterWithOneNIC(t *testing.T) {
	t.Parallel()
	s := newOneNICSite(t, lab.Options{Packages: []string{"ifupdown2", "iptables"}})
	s.OnEach("ifreload -a")
	s.On("n2", "echo 'address 10.99.0.12;' >/etc/other.conf")
	before, watchers := addresses(s), s.Watch(s.Names()...)

	s.Shows(cli.ExitOK, append(moveArgs(secondNetwork), "--dry-run")...)
	s.Beside("ip addr add 10.99.1.13/24 dev mgmt0")
	if r := s.Must(cli.ExitFailed, moveArgs(secondNetwork)...); !strings.Contains(r.Err, "10.99.1.13 on mgmt0 is already in use") {
		t.Errorf("want the address that is taken: %v", r)
	}
	hasAddresses(s, before)
	s.Beside("ip addr del 10.99.1.13/24 dev mgmt0")

	r := s.Must(cli.ExitOK, moveArgs(secondNetwork)...)
	t.Log(r)
	if !strings.Contains(r.Err, "/etc/other.conf:1 on n2 still refers to 10.99.0.12") {
		t.Errorf("want the other file: %v", r)
	}
	hasAddresses(s, before, firstNetwork, secondNetwork)
	for _, w := range watchers {
		w.Whole(t, 3)
	}
	if got := s.On("n1", "cat /etc/network/interfaces.bak"); got != oneNICFile(firstNetwork+"11", firstNetwork+"1") {
		t.Errorf("the backup is not the file from before:\n%s", got)
	}
	s.On("n1", "grep -F 10.99.0.11 /etc/hosts.bak && ifreload -a && ifquery -c mgmt0")
	hasAddresses(s, before, firstNetwork, secondNetwork)

	saved := filepath.Join(s.Home(), ".config", "clusterctl", "prod.ssh_config")
	if text := site.ReadFile(t, saved); strings.Contains(text, firstNetwork) {
		t.Errorf("the saved cluster has an old address:\n%s", text)
	}
	s.GoodStatus("-c", "prod")
	s.Try(os.Remove(saved))
	s.GoodStatus("-H", secondNetwork+"12") // all host keys are known
}

//suite:containers 85s
func TestNodeRenumberIsKilled(t *testing.T) {
	t.Parallel()
	s := newOneNICSite(t, lab.Options{Packages: []string{"ifupdown", "bridge-utils"}})
	before, watchers := addresses(s), s.Watch(s.Names()...)

	s.KillAt("n2", "do try-5", moveArgs(secondNetwork)...) // n1 has given up its old address, and n2 is doing so
	s.Shows(cli.ExitOK, "--yes", "op", "undo")
	hasAddresses(s, before)

	s.KillAt("n1", "do swap-2", moveArgs(secondNetwork)...) // only the temporary link is about to be left
	s.OnEach(`test "$(ifquery mgmt0 | grep -c ^address)" = 2`)
	s.Shows(cli.ExitOK, "--yes", "op", "resume")
	hasAddresses(s, before, firstNetwork, secondNetwork)
	s.GoodStatus("-c", "prod")

	s.Shows(cli.ExitOK, "--yes", "renumber", "10.99.1.12=10.99.1.22")
	hasAddresses(s, before, "10.99.0.12", "10.99.1.22", firstNetwork, secondNetwork)
	s.GoodStatus("-c", "prod")
	for _, w := range watchers {
		w.Whole(t, 3)
	}
}

//suite:containers 150s
func TestNodeRenumberToAWrongNetwork(t *testing.T) {
	t.Parallel()
	s := newOneNICSite(t, lab.Options{Packages: []string{"ifupdown2", "iptables"}})
	before, watchers := addresses(s), s.Watch(s.Names()...)
	s.Beside("ip addr add 10.99.7.1/24 dev mgmt0 noprefixroute") // a router, which does not lead to the admin
	for want, args := range map[string][]string{
		"this machine can reach the new address 10.99.7.11": moveArgs("10.99.7."),
		"the gateway 10.99.1.9 does not answer":             append(moveArgs(secondNetwork), "--gateway", "10.99.1.9"),
	} {
		r := s.Must(cli.ExitFailed, args...)
		if t.Log(r); !strings.Contains(r.Err, want) || strings.Contains(r.Err, "--confirm") {
			t.Errorf("want %q, and no flag that renumber lacks", want)
		}
		hasAddresses(s, before)
	}

	// Nobody confirms, and nobody undoes.
	s.KillAt("n1", "do try-1", moveArgs(secondNetwork)...)
	awaitTrial(s, "returned")
	s.On("n1", "! ip addr | grep -F "+secondNetwork+" && ip route | grep -F 'default via 10.99.0.1 '")
	s.Must(cli.ExitOK, "--yes", "op", "undo")
	hasAddresses(s, before)
	for _, w := range watchers {
		w.Whole(t, 3)
	}
}

// The connections to the other nodes use the address that goes.
//
//suite:containers 45s
func TestNodeRenumberTheNodeThatReachesTheOthers(t *testing.T) {
	t.Parallel()
	s := newOneNICSite(t, lab.Options{Packages: []string{"ifupdown2", "iptables"}})
	before, watchers := addresses(s), s.Watch(s.Names()...)
	n1 := s.Node("n1")
	s.Try(n1.CopyIn(site.Tool, "/usr/local/bin/clusterctl"), n1.CopyIn(filepath.Join(s.Home(), ".ssh", "id_ed25519"), "/root/key"))
	t.Log(s.On("n1", "chmod 600 /root/key; clusterctl -i /root/key --accept-new-host-keys --yes renumber 10.99.0.11=10.99.0.21 2>&1"))
	hasAddresses(s, before, "10.99.0.11", "10.99.0.21")

	s.Try(os.RemoveAll(filepath.Join(s.Home(), ".config")))
	for _, name := range []string{"n2", "n3"} {
		s.Try(s.Node(name).Firewall(t.Context(), "ip saddr { 10.99.0.1, 10.99.1.1 } tcp dport 22 reject"))
	}
	s.Shows(cli.ExitOK, append(moveArgs(secondNetwork), "-H", "10.99.0.21", "--accept-new-host-keys")...)
	hasAddresses(s, before, "10.99.0.11", "10.99.1.21", firstNetwork, secondNetwork)
	s.GoodStatus("-H", "10.99.1.21")
	for _, w := range watchers {
		w.Whole(t, 3)
	}
}

//suite:containers 30s
func TestNodeRenumberIPv6WithAQuorumDevice(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Links: 1, Arbiter: true, Packages: []string{"ifupdown2"}})
	for i, n := range s.Nodes() {
		s.On(n.Name(), fmt.Sprintf(`printf '%%s\n' 'auto link0' 'iface link0 inet static' ' address %s/24' \
'iface link0 inet6 static' ' address fd00::%d/64' >/etc/network/interfaces && ifup link0`, n.Addr(0), i+1))
	}
	s.OnEach(`timeout 30 sh -c 'while ip addr show dev link0 tentative | grep -q .; do sleep 0.1; done'`)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", "fd00::/64", "--token", "1000")
	s.Must(cli.ExitOK, "qdevice", "add", "q1", "--address", s.Node("q1").Addr(0).String())
	watchers := s.Watch(s.Names()...)
	s.Shows(cli.ExitOK, "--yes", "renumber", "fd00::/64=fd01::/64", "10.99.10.12=10.99.10.22")
	s.OnEach("! ip addr | grep -F -e fd00:: -e 10.99.10.12/ && grep 'ring0_addr: fd01::2' /etc/corosync/corosync.conf")
	s.On("n2", "ss -Htn state established dport = :5403 | grep -F 10.99.10.22")
	s.GoodStatus()
	for _, w := range watchers {
		w.Unbroken(t)
	}
}

// These nodes have no ifupdown, so the admin adds and removes the address.
//
//suite:containers 40s
func TestNodeRenumberByHandWithPacemaker(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	resources := s.ResourceLog()
	args := []string{"--yes", "renumber", "10.99.10.12=10.99.20.12"}
	if r := s.Must(cli.ExitFailed, args...); !strings.Contains(r.Err, "Permanently add 10.99.20.12/24 to link0") {
		t.Errorf("want the address to add: %v", r)
	}
	for _, n := range s.Nodes() {
		s.On(n.Name(), "ip addr add "+strings.Replace(n.Addr(0).String(), ".10.", ".20.", 1)+"/24 dev link0")
	}
	s.Shows(cli.ExitBad, "--yes", "renumber", "10.99.10.0/24=10.99.20.0/24")
	s.OnEach("ip addr flush dev link0 to 10.99.10.0/24 && ! grep -F 10.99.10. /etc/hosts /etc/corosync/corosync.conf")
	s.GoodStatus()
	s.CheckUnharmed()
	if now := s.ResourceLog(); len(now) != len(resources) {
		t.Errorf("resources have stopped or started: %v", now[len(resources):])
	}
}
