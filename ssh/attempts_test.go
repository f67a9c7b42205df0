//go:build unix

package ssh_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

func TestTheLogHasTheAttemptsThatTheErrorOmits(t *testing.T) {
	server := sshtest.New(t, sshtest.Config{}) // which logs nobody in
	off, err := sshtest.Start(sshtest.Config{})
	if err != nil {
		t.Fatal(err)
	}
	off.Close()
	key, _ := newKeyFile(t, filepath.Join(t.TempDir(), "key"), "")
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	d := newDialer(t, ssh.Options{Login: "root", Identities: []string{key}, Log: logger}, server)

	_, err = d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{off.Addr(), server.Addr()}})

	want := fmt.Sprintf("n1: cannot log in as root@127.0.0.1 port %d: permission denied (publickey)", server.Port())
	if got := dialError(t, err, ssh.StageAuth).Error(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	for _, text := range []string{off.Addr(), "connection refused", server.Addr(), key} {
		if !strings.Contains(log.String(), text) {
			t.Errorf("the log lacks %q:\n%s", text, &log)
		}
	}
}
