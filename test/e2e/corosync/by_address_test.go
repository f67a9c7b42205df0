//go:build linux && node

package corosync

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// withoutNames removes all host names from the lab, and returns an admin who has nothing but an SSH key.
func withoutNames(s *site.Site) *site.Site {
	s.T.Helper()
	s.OnEach("echo '127.0.0.1 localhost' >/etc/hosts")
	s.Try(os.WriteFile(filepath.Join(s.Home(), "..", "hosts"), []byte("127.0.0.1 localhost\n"), 0o644))
	if out, err := s.Command(s.T.Context(), "getent", "hosts", "n1").Output(); err == nil {
		s.T.Fatalf("n1 still resolves: %s", out)
	}

	admin := s.Elsewhere()
	s.Try(os.Remove(filepath.Join(admin.AdminHome, ".ssh", "config")))
	s.Try(os.Remove(filepath.Join(admin.AdminHome, ".ssh", "known_hosts")))
	s.Try(os.Chmod(filepath.Join(admin.AdminHome, ".ssh", "id_ed25519"), 0o600))
	return admin
}

// examples/by-address.sh and the other commands work without DNS, /etc/hosts or an ssh_config.
//
//suite:containers 30s
//suite:runs add
func TestNodeByAddress(t *testing.T) {
	t.Parallel()
	s := withoutNames(site.New(t, lab.Options{Nodes: 4, Links: 1}))
	ip := func(name string) string { return s.Node(name).Addr(lab.Mgmt).String() }
	expect := func(text string, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("want %q in:\n%s", want, text)
			}
		}
	}

	bin := t.TempDir()
	s.Try(os.Symlink(site.Tool, filepath.Join(bin, "clusterctl")))
	script := s.Command(t.Context(), "sh", site.Examples+"by-address.sh", "admin", ip("n1"), ip("n2"), ip("n3"), ip("n4"))
	script.Env = append(script.Env, "HOME="+s.AdminHome, "PATH="+bin+":"+os.Getenv("PATH"))
	out, err := script.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	expect(string(out), "created cluster demo with n1, n2, n3", "already includes n4", "removed n4 from")
	if r := s.Ctl("--sudo=false", "status"); r.Code == cli.ExitOK {
		t.Errorf("--sudo=false has no effect: %v", r)
	}

	expect(s.Typed(cli.ExitOK, "--sudo prepare -o json admin@"+ip("n4")), `"n4"`)
	s.Typed(cli.ExitOK, "--sudo check --quick --link link0 admin@"+ip("n4"))
	expect(s.Typed(cli.ExitOK, "link add 1 link0 --dry-run"), "ring1_addr: "+s.Node("n3").Addr(0).String())

	// n2 is reinstalled. With -H, only corosync.conf has its address.
	s.On("n2", "systemctl stop corosync && rm -r /etc/corosync/corosync.conf /etc/corosync/authkey /var/lib/clusterctl")
	s.Await("n2 has left", func() bool { return !strings.Contains(s.On("n1", "corosync-quorumtool -l"), "n2") })
	expect(s.Typed(cli.ExitOK, "--sudo -H admin@"+ip("n1")+" add n2"), "n2 rejoined")

	// A machine needs no SSH key to reach its own address. With a key, pvecm's command line joins it.
	n4 := s.Node("n4")
	s.Try(n4.CopyIn(site.Tool, "/usr/local/bin/clusterctl"))
	expect(s.On("n4", "clusterctl create solo --dry-run "+ip("n4")), "name: n4")
	s.Try(n4.CopyIn(filepath.Join(s.AdminHome, ".ssh", "id_ed25519"), "/root/.ssh/id_ed25519"))
	s.On("n4", "clusterctl --accept-new-host-keys add "+ip("n1")+" -ring0_addr "+ip("n4"))
	s.On("n4", "clusterctl nodes")
	expect(s.On("n1", "corosync-quorumtool -l"), "n1", "n2", "n3", "n4")
}
