//go:build linux && node

package corosync

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Corosync has networks of its own, as Proxmox VE recommends. The nodes are clones, and do not start it at boot.
//
//suite:containers 50s
func TestNodeMembersBehindTheOneThatAnswers(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 2})
	s.OnEach("echo 0123456789abcdef0123456789abcdef >/etc/machine-id")
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--link", s.Net(1).String())
	s.Must(cli.ExitOK, "disable", "--all")
	s.Try(s.Node("n2").Cut(t.Context(), lab.Mgmt))
	s.GoodStatus("-c", "prod")
	s.Try(s.Node("n2").Heal(t.Context(), lab.Mgmt))
	s.Try(os.RemoveAll(filepath.Join(s.Home(), ".config")))
	s.KnowOnlyAddresses()
	first, newNode := s.Node("n1").Addr(lab.Mgmt).String(), s.Node("n4")

	s.GoodStatus("-H", first)
	s.GoodStatus("-H", "admin@"+first, "--sudo")
	s.GoodStatus("-H", first, "--ssh", "ssh")
	s.Must(cli.ExitOK, "-H", first, "conf", "set", "totem.token", "3500")

	s.On("n4", "ip link set link1 mtu 1400")
	r := s.Must(cli.ExitOK, "-H", first, "add", "n4")
	if !strings.Contains(r.Err, "link 1: MTU mismatch (1400 on this node, 1500") {
		t.Errorf("no warning: %v", r)
	}
	s.On("n4", fmt.Sprintf("grep 'ring0_addr: %s' /etc/corosync/corosync.conf && ! systemctl is-enabled corosync", newNode.Addr(0)))
	s.GoodStatus("-c", "prod")
	s.Beside("ssh -F " + filepath.Join(s.Home(), ".config", "clusterctl", "prod.ssh_config") + " n3 true")

	s.On("n1", "echo AllowTcpForwarding no >/etc/ssh/sshd_config.d/a.conf && systemctl restart ssh")
	s.GoodStatus("-H", first)
	s.On("n1", "rm /etc/ssh/sshd_config.d/a.conf && systemctl restart ssh")

	s.Try(s.Node("n3").Firewall(t.Context(), "tcp dport 22 drop"))
	r = s.Must(cli.ExitBad, "-H", "root@"+first, "--connect-timeout", "4s", "status")
	all := r.Out + r.Err
	if strings.Count(all, "resolve hostname n3") > 1 || !strings.Contains(all, "from jump host") ||
		strings.Contains(all, "resolve hostname n2") {
		t.Errorf("want n3 to be reported once, and only n3: %v", r)
	}
	s.Try(s.Node("n3").Firewall(t.Context()))

	r = s.Must(cli.ExitOK, "-H", first, "delnode", "--keep-key", "n1")
	if !strings.Contains(r.Err, "still uses it as the jump host") {
		t.Errorf("no warning: %v", r)
	}
	if st := s.Status("-c", "prod"); st.Quorum.Nodes != 3 || !st.Nodes[0].Reachable {
		t.Errorf("%+v", st)
	}
}
