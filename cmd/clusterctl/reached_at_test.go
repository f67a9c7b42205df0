package main

import (
	"os"
	"path/filepath"
	"testing"

	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

func TestANodeIsNamedByTheWayThatLedToIt(t *testing.T) {
	dialer, err := ssh.NewDialer(ssh.Options{Login: "root", Home: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dialer.Close() })
	sh := testShared(Env{})
	sh.target.dialers = []*ssh.Dialer{dialer}
	sh.target.noteAddress("n1", "root@n1:22")
	sh.target.noteAddress("n2", "root@10.0.0.2:2222")
	for node, want := range map[string]string{
		"n1":  "clusterctl -H n1 op undo",
		"n2":  "clusterctl -H root@10.0.0.2:2222 op undo",
		"n 3": "clusterctl -H 'n 3' op undo",
	} {
		if got := sh.ui.completed(howto.Tool("-H", node, "op", "undo")).String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAnSSHCommandUsesOnlyNamesThatSSHKnows(t *testing.T) {
	sh := testShared(Env{})
	sh.target.sshConfig = filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(sh.target.sshConfig, []byte("Host n2\nHostName 10.0.0.2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	sh.target.noteAddress("n1", "root@n1:22")
	sh.target.noteAddress("n2", "root@10.0.0.2:22")
	sh.target.noteAddress("n3", "root@10.0.0.3:22")
	for name, want := range map[string]string{"n1": "root@n1", "n2": "root@n2", "n3": "root@10.0.0.3"} {
		if got := sh.ui.complete(howto.CommandLine{Script: "true", Login: "root@" + name}).Login; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
