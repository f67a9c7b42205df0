//go:build unix

package ssh_test

import (
	"os"
	"path/filepath"
	"testing"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

// Up to 0.2.10, sudo-rs begins its errors with its own name.
func TestThePasswordOfSudoRsIsAskedFor(t *testing.T) {
	bin := t.TempDir()
	write(t, filepath.Join(bin, "sudo"), `#!/bin/bash
[ "$1" = -n ] && { echo 'sudo-rs: interactive authentication is required' >&2; exit 1; }
printf '[sudo: %s] Password: ' "$4" >&2
read -r password && [ "$password" = secret ] && exec "${@:6}"
`)
	if err := os.Chmod(filepath.Join(bin, "sudo"), 0o700); err != nil {
		t.Fatal(err)
	}
	ask := func(string, bool) (string, error) { return "secret", nil }
	d, server := connected(t, sshtest.Config{Env: []string{"PATH=" + bin + ":" + os.Getenv("PATH")}}, ssh.Options{Login: "admin", Sudo: true, Ask: ask})
	c, err := d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{server.Addr()}})
	if err != nil {
		t.Fatal(err)
	}
	openShell(t, c)
}
