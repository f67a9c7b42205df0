//go:build linux && node

package corosync

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/ssh"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Files that differ are made equal by the first advice, and a key that is not in use is no obstacle.
//
//suite:containers 25s
func TestNodeFirstAdviceWorks(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.Must(cli.ExitOK, append(s.CreateOf("n1", "n2"), "--transport", "udpu", "--crypto-cipher", "none")...)
	for _, name := range []string{"n1", "n2"} {
		s.On(name, "printf '%0256d' 7 >/etc/corosync/authkey; chmod 400 /etc/corosync/authkey")
	}

	s.On("n2", "sed -i '/^totem {/a max_messages: 16' "+site.ConfFile)
	refusal := s.Must(cli.ExitFailed, "add", "n3")
	_, advice, hasAdvice := strings.Cut(refusal.Err, "clusterctl ")
	if !hasAdvice {
		t.Fatal(refusal)
	}
	advice, _, _ = strings.Cut(advice, "\n")
	s.Must(cli.ExitOK, strings.Fields(advice)...)
	s.Must(cli.ExitOK, "add", "n3")

	s.Must(cli.ExitOK, "conf", "set", "totem.transport", "knet", "totem.crypto_cipher", "aes256", "totem.crypto_hash", "sha256",
		"--restart", "--yes")
	s.Healthy()
}

// A saved cluster follows when pcs removes a node, and when another admin adds one.
//
//suite:containers 25s
func TestNodeSavedClusterFollows(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.Must(cli.ExitOK, s.Create()...)
	wantSaved := func(names ...string) {
		t.Helper()
		st := s.GoodStatus()
		text, err := os.ReadFile(filepath.Join(s.AdminHome, ".config/clusterctl/prod.ssh_config"))
		if saved := ssh.HostNames(string(text)); err != nil || !slices.Equal(saved, names) || len(st.Nodes) != len(names) {
			t.Fatalf("saved: %v (%v), want %v; status: %+v", saved, err, names, st.Nodes)
		}
	}

	// This is what pcs cluster node remove does.
	s.On("n3", "systemctl disable --now corosync; rm /etc/corosync/corosync.conf /etc/corosync/authkey")
	for _, name := range []string{"n1", "n2"} {
		s.On(name, site.BumpVersion+`sed -zi -E 's/\s*node \{[^}]*name: n3[^}]*\}//' `+site.ConfFile)
	}
	s.On("n1", "corosync-cfgtool -R")
	s.Await("two votes are expected", func() bool { return s.Ctl("-H", "n1", "status").Code == cli.ExitOK })
	wantSaved("n1", "n2")
	s.Must(cli.ExitOK, "doctor")

	s.Elsewhere().Must(cli.ExitOK, "--accept-new-host-keys", "-H", "n1", "add", "n3")
	wantSaved("n1", "n2", "n3")
}
