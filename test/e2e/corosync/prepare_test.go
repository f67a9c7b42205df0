//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// prepared is what create --prepare may have changed on a node.
func prepared(s *site.Site) map[string]string {
	all := map[string]string{}
	for _, n := range s.Names() {
		all[n] = s.On(n, "dpkg-query -W; cat /etc/nftables.conf; nft list ruleset | sed 's/ packets [0-9]* bytes [0-9]*//'")
	}
	return all
}

// Machines that have only sshd, behind a packet filter, become a cluster.
//
//suite:containers 20s
//suite:runs prepare
func TestNodePrepareBareMachines(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Bare: true})
	s.Each(func(n *lab.Node) error {
		err := n.WriteFile("/etc/nftables.conf", []byte(site.SSHOnly), 0o755)
		if err == nil {
			_, err = n.Run(t.Context(), "systemctl enable --now nftables")
		}
		return err
	})
	bare := prepared(s)
	shown := s.Must(cli.ExitOK, append(s.Create(), "--prepare", "--dry-run")...)
	for _, step := range []string{
		"download corosync with apt-get (n1, n2, n3)", "corosync remains installed",
		"in nftables and /etc/nftables.conf (n1, n2, n3)", "start and enable corosync",
	} {
		if !strings.Contains(shown.Out, step) {
			t.Errorf("--dry-run does not show %q: %v", step, shown)
		}
	}
	if diff := cmp.Diff(bare, prepared(s)); diff != "" {
		t.Errorf("--dry-run has changed something (-before +after):\n%s", diff)
	}

	s.Must(cli.ExitOK, "prepare", "n3", "--link", s.Net(0).String())
	s.On("n3", "command -v corosync")
	s.Must(cli.ExitOK, append(s.Create(), "--prepare")...)
	s.Healthy()
	done := prepared(s)
	if r := s.Must(cli.ExitOK, "prepare", "n1", "n2", "n3", "--link", s.Net(0).String()); !strings.Contains(r.Out, "nothing to change") {
		t.Errorf("the second time: %v", r)
	}
	if diff := cmp.Diff(done, prepared(s)); diff != "" {
		t.Errorf("the second run has changed something (-before +after):\n%s", diff)
	}
}

// A bare machine that joins a cluster with a quorum device gets corosync-qdevice.
//
//suite:containers 45s
func TestNodePrepareBesideAQuorumDevice(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Bare: true, Arbiter: true})
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(0).String(), "--prepare")
	s.Must(cli.ExitOK, "qdevice", "add", "q1", "--prepare")
	s.Must(cli.ExitOK, "add", "n3", "n4", "--prepare")
	s.On("n4", "systemctl is-active corosync-qdevice")
	s.Must(cli.ExitOK, "status")
}
