//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// The main commands work with sudo-rs and uutils in place of sudo and GNU coreutils, as on Ubuntu.
//
//suite:containers 50s
func TestNodeSudoRsAndUutils(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Suite: "trixie", Packages: []string{"sudo-rs", "rust-coreutils"}})
	s.OnEach(`set -e
		chown root:adm /etc/corosync/corosync.conf
		chmod 640 /etc/corosync/corosync.conf
		ln -sf /usr/lib/cargo/bin/sudo /usr/bin/sudo
		ln -s /usr/lib/cargo/bin/coreutils/* /usr/local/bin`)
	versions := s.On("n1", "sudo --version 2>&1 && /usr/local/bin/timeout --version && /usr/local/bin/cp --version")
	if !strings.Contains(versions, "sudo-rs") || strings.Contains(versions, "GNU") {
		t.Fatalf("the tools were not replaced:\n%s", versions)
	}

	run := func(args ...string) {
		t.Helper()
		s.Must(cli.ExitOK, append([]string{"-l", "admin", "--sudo"}, args...)...)
	}
	run("create", "prod", "n1", "n2", "--link", s.Net(0).String())
	run("add", "n3")
	run("conf", "set", "totem.token", "4000")
	run("status")
	run("nodes")
	run("doctor")
	run("stop", "n3")
	run("expected", "2", "--yes")
	run("start", "n3")
	run("delnode", "n3")
	run("status")

	const want = "640 root:adm\n640 root:adm\n400 root:root\n"
	if got := s.On("n1", "cd /etc/corosync && stat -c '%a %U:%G' corosync.conf corosync.conf.bak authkey"); got != want {
		t.Errorf("permissions:\n%swant\n%s", got, want)
	}
}
