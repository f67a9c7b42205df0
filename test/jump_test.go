//go:build linux && node

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// knowOnlyAddresses makes the admin one who knows the nodes by their management addresses and by no name. What
// is sent to the cluster's networks gets no answer. On the nodes, the names stand for the management addresses.
func (s *site) knowOnlyAddresses() {
	s.t.Helper()
	hosts := "127.0.0.1 localhost\n"
	for _, n := range s.Nodes() {
		hosts += fmt.Sprintf("%s %s\n", n.Addr(lab.Mgmt), n.Name())
	}
	s.each(func(n *lab.Node) error { return n.WriteFile("/etc/hosts", []byte(hosts), 0o644) })
	for name, unwanted := range map[string]string{"config": `Host n\d\n.*\n`, "known_hosts": `n\d,|,10\.99\.1\d\.\d+`} {
		path := filepath.Join(s.Home(), ".ssh", name)
		text, err := os.ReadFile(path)
		s.try(err)
		s.try(os.WriteFile(path, regexp.MustCompile(unwanted).ReplaceAll(text, nil), 0o600))
	}
	s.beside(`mount --bind /dev/null /etc/hosts
ip neigh add 10.99.0.254 lladdr 02:00:00:00:00:01 dev mgmt0
ip route add 10.99.10.0/23 via 10.99.0.254`)
}

// Corosync has networks of its own, as Proxmox VE recommends. The nodes are clones, and do not start it at boot.
//
//suite:containers 50s
func TestNodeMembersBehindTheOneThatAnswers(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 2})
	s.onEach("echo 0123456789abcdef0123456789abcdef >/etc/machine-id")
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--link", s.Net(1).String())
	s.must(cli.ExitOK, "disable", "--all")
	s.try(s.Node("n2").Cut(t.Context(), lab.Mgmt))
	s.goodStatus("-c", "prod")
	s.try(s.Node("n2").Heal(t.Context(), lab.Mgmt))
	s.try(os.RemoveAll(filepath.Join(s.Home(), ".config")))
	s.knowOnlyAddresses()
	first, newNode := s.Node("n1").Addr(lab.Mgmt).String(), s.Node("n4")

	s.goodStatus("-H", first)
	s.goodStatus("-H", "admin@"+first, "--sudo")
	s.goodStatus("-H", first, "--ssh", "ssh")
	s.must(cli.ExitOK, "-H", first, "conf", "set", "totem.token", "3500")

	s.on("n4", "ip link set link1 mtu 1400")
	r := s.must(cli.ExitOK, "-H", first, "add", "n4")
	if !strings.Contains(r.err, "link 1: MTU mismatch (1400 on this node, 1500") {
		t.Errorf("no warning: %v", r)
	}
	s.on("n4", fmt.Sprintf("grep 'ring0_addr: %s' /etc/corosync/corosync.conf && ! systemctl is-enabled corosync", newNode.Addr(0)))
	s.goodStatus("-c", "prod")
	s.beside("ssh -F " + filepath.Join(s.Home(), ".config", "clusterctl", "prod.ssh_config") + " n3 true")

	s.on("n1", "echo AllowTcpForwarding no >/etc/ssh/sshd_config.d/a.conf && systemctl restart ssh")
	s.goodStatus("-H", first)
	s.on("n1", "rm /etc/ssh/sshd_config.d/a.conf && systemctl restart ssh")

	s.try(s.Node("n3").Firewall(t.Context(), "tcp dport 22 drop"))
	r = s.must(cli.ExitBad, "-H", "root@"+first, "--connect-timeout", "4s", "status")
	all := r.out + r.err
	if strings.Count(all, "resolve hostname n3") > 1 || !strings.Contains(all, "from jump host") ||
		strings.Contains(all, "resolve hostname n2") {
		t.Errorf("want n3 to be reported once, and only n3: %v", r)
	}
	s.try(s.Node("n3").Firewall(t.Context()))

	r = s.must(cli.ExitOK, "-H", first, "delnode", "--keep-key", "n1")
	if !strings.Contains(r.err, "still uses it as the jump host") {
		t.Errorf("no warning: %v", r)
	}
	if st := s.status("-c", "prod"); st.Quorum.Nodes != 3 || !st.Nodes[0].Reachable {
		t.Errorf("%+v", st)
	}
}

// The jump host gets a new address, and clusterctl is killed before the nodes behind it have theirs.
//
//suite:containers 50s
func TestNodeNetworkOfTheJumpHostMoves(t *testing.T) {
	t.Parallel()
	s := newNetSite(t)
	s.try(os.RemoveAll(filepath.Join(s.Home(), ".config")))
	s.knowOnlyAddresses()
	s.beside("ip addr add 10.99.1.1/24 dev mgmt0")
	s.must(cli.ExitOK, "-H", "10.99.0.11", "net", "set", "mgmt0", "10.99.1.0/24")
	s.onEach("ip -o -4 addr show dev mgmt0 | grep -F 10.99.1.")

	run := s.background("-H", "10.99.1.11", "--accept-new-host-keys", "net", "set", "mgmt0", "10.99.0.0/24")
	s.awaitTrial("kept")
	run.kill()
	s.must(cli.ExitOK, "-H", "10.99.0.11", "op", "resume")
	s.onEach("ip -o -4 addr show dev mgmt0 | grep -F 10.99.0.")
	s.must(cli.ExitOK, "-H", "10.99.0.11", "--ssh", "ssh", "net", "set", "mgmt0", "10.99.1.0/24")
	s.goodStatus("-H", "10.99.1.11")
}
