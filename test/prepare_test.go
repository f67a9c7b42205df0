//go:build linux && node

package test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// sshOnly are rules for nftables that let only SSH in.
const sshOnly = `#!/usr/sbin/nft -f
flush ruleset
table inet filter {
	chain input {
		type filter hook input priority filter; policy drop;
		ct state established,related accept
		iifname "lo" accept
		tcp dport 22 accept
	}
}
`

// prepared is what create --prepare may have changed on a node.
func (s *site) prepared() map[string]string {
	all := map[string]string{}
	for _, n := range s.names() {
		all[n] = s.on(n, "dpkg-query -W; cat /etc/nftables.conf; nft list ruleset | sed 's/ packets [0-9]* bytes [0-9]*//'")
	}
	return all
}

// Machines that have only sshd, behind a packet filter, become a cluster.
//
//suite:containers 20s
//suite:runs prepare
func TestNodePrepareBareMachines(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Bare: true})
	s.each(func(n *lab.Node) error {
		err := n.WriteFile("/etc/nftables.conf", []byte(sshOnly), 0o755)
		if err == nil {
			_, err = n.Run(t.Context(), "systemctl enable --now nftables")
		}
		return err
	})
	bare := s.prepared()
	shown := s.must(cli.ExitOK, append(s.create(), "--prepare", "--dry-run")...)
	for _, step := range []string{
		"download corosync with apt-get (n1, n2, n3)", "corosync remains installed",
		"in nftables and /etc/nftables.conf (n1, n2, n3)", "start and enable corosync",
	} {
		if !strings.Contains(shown.out, step) {
			t.Errorf("--dry-run does not show %q: %v", step, shown)
		}
	}
	if diff := cmp.Diff(bare, s.prepared()); diff != "" {
		t.Errorf("--dry-run has changed something (-before +after):\n%s", diff)
	}

	s.must(cli.ExitOK, "prepare", "n3", "--link", s.Net(0).String())
	s.on("n3", "command -v corosync")
	s.must(cli.ExitOK, append(s.create(), "--prepare")...)
	s.healthy()
	done := s.prepared()
	if r := s.must(cli.ExitOK, "prepare", "n1", "n2", "n3", "--link", s.Net(0).String()); !strings.Contains(r.out, "nothing to change") {
		t.Errorf("the second time: %v", r)
	}
	if diff := cmp.Diff(done, s.prepared()); diff != "" {
		t.Errorf("the second run has changed something (-before +after):\n%s", diff)
	}
}

// A bare machine that joins a cluster with a quorum device gets corosync-qdevice.
//
//suite:containers 45s
func TestNodePrepareBesideAQuorumDevice(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 1, Bare: true, Arbiter: true})
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--link", s.Net(0).String(), "--prepare")
	s.must(cli.ExitOK, "qdevice", "add", "q1", "--prepare")
	s.must(cli.ExitOK, "add", "n3", "n4", "--prepare")
	s.on("n4", "systemctl is-active corosync-qdevice")
	s.must(cli.ExitOK, "status")
}
