//go:build linux && node

package test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/lab"
)

// Files that differ are made equal by the first advice, and a key that is not in use is no obstacle.
//
//suite:containers 25s
func TestNodeFirstAdviceWorks(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1})
	s.must(cli.ExitOK, append(s.createOf("n1", "n2"), "--transport", "udpu", "--crypto-cipher", "none")...)
	for _, name := range []string{"n1", "n2"} {
		s.on(name, "printf '%0256d' 7 >/etc/corosync/authkey; chmod 400 /etc/corosync/authkey")
	}

	s.on("n2", "sed -i '/^totem {/a max_messages: 16' "+conf)
	refusal := s.must(cli.ExitFailed, "add", "n3")
	_, advice, hasAdvice := strings.Cut(refusal.err, "clusterctl ")
	if !hasAdvice {
		t.Fatal(refusal)
	}
	advice, _, _ = strings.Cut(advice, "\n")
	s.must(cli.ExitOK, strings.Fields(advice)...)
	s.must(cli.ExitOK, "add", "n3")

	s.must(cli.ExitOK, "conf", "set", "totem.transport", "knet", "totem.crypto_cipher", "aes256", "totem.crypto_hash", "sha256",
		"--restart", "--yes")
	s.healthy()
}

// A saved cluster follows when pcs removes a node, and when another admin adds one.
//
//suite:containers 25s
func TestNodeSavedClusterFollows(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1})
	s.must(cli.ExitOK, s.create()...)
	wantSaved := func(names ...string) {
		t.Helper()
		st := s.goodStatus()
		text, err := os.ReadFile(filepath.Join(s.home, ".config/clusterctl/prod.ssh_config"))
		if saved := ssh.HostNames(string(text)); err != nil || !slices.Equal(saved, names) || len(st.Nodes) != len(names) {
			t.Fatalf("saved: %v (%v), want %v; status: %+v", saved, err, names, st.Nodes)
		}
	}

	// This is what pcs cluster node remove does.
	s.on("n3", "systemctl disable --now corosync; rm /etc/corosync/corosync.conf /etc/corosync/authkey")
	for _, name := range []string{"n1", "n2"} {
		s.on(name, bump+`sed -zi -E 's/\s*node \{[^}]*name: n3[^}]*\}//' `+conf)
	}
	s.on("n1", "corosync-cfgtool -R")
	s.await("two votes are expected", func() bool { return s.ctl("-H", "n1", "status").code == cli.ExitOK })
	wantSaved("n1", "n2")
	s.must(cli.ExitOK, "doctor")

	s.elsewhere().must(cli.ExitOK, "--accept-new-host-keys", "-H", "n1", "add", "n3")
	wantSaved("n1", "n2", "n3")
}
