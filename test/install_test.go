//go:build linux && node

package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// builtClone returns a clone in which make packages has run, also for linux-386. That takes minutes, so
// CLUSTERCTL_BUILT_CLONE may name one.
func builtClone(t *testing.T) string {
	t.Helper()
	if clone := os.Getenv("CLUSTERCTL_BUILT_CLONE"); clone != "" {
		return clone
	}
	return makeInClone(t, "022", "UTC", "packages", linuxPlatforms+" linux-386")
}

// onHost runs a command on the test machine, outside the lab.
func onHost(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}

// Each way to install clusterctl gives a program that works on machines with nothing but sshd.
// It compiles for minutes, so no other test runs beside it.
//
//suite:containers 585s
func TestNodeInstall(t *testing.T) {
	clone := builtClone(t)
	s := newSite(t, lab.Options{Nodes: 4, Links: 1, Bare: true, DiskMiB: 256})
	version := strings.Fields(s.ctl("version").out)[1]
	packages, link := filepath.Join(clone, "dist", "packages"), s.Net(0).String()
	run := func(name string, test func(*site)) {
		t.Run(name, func(t *testing.T) { test(s.in(t)) })
	}

	run("the package", func(s *site) {
		n1, deb := s.Node("n1"), filepath.Join(packages, "clusterctl_"+version+"-1_amd64.deb")
		s.try(n1.CopyIn(deb, "/root/clusterctl.deb"),
			n1.CopyIn(filepath.Join(s.home, ".ssh", "id_ed25519"), "/root/.ssh/id_ed25519"),
			n1.CopyIn(filepath.Join(s.home, ".ssh", "known_hosts"), "/root/.ssh/known_hosts"))
		s.on("n1", "apt-get install -y /root/clusterctl.deb && clusterctl create prod n1 n2 --prepare --link "+link+" && clusterctl status")
		s.on("n1", "zgrep -q '^.TH .*clusterctl "+version+"' /usr/share/man/man1/clusterctl-add.1.gz")
		s.on("n1", "gzip -t /usr/share/clusterctl/clusterctl-linux-arm64.gz")
		unpacked := s.t.TempDir()
		onHost(s.t, "dpkg-deb", "--extract", deb, unpacked)
		manual.CheckLinks(s.t, filepath.Join(unpacked, "usr", "share", "doc", "clusterctl"))
	})

	run("a build from a clone", func(s *site) {
		prefix := s.t.TempDir()
		onHost(s.t, "make", "-C", clone, "install", "PREFIX="+prefix)
		s.runInstalled(prefix, "create", "second", "n3", "--prepare", "--link", link)
		s.runInstalled(prefix, "-H", "n3", "status")
		manual.CheckLinks(s.t, filepath.Join(prefix, "share", "doc", "clusterctl"))
	})

	run("the archive of another platform", func(s *site) {
		prefix := s.t.TempDir()
		onHost(s.t, "tar", "-C", prefix, "--strip-components", "1", "-xzf", filepath.Join(packages, "clusterctl-"+version+"-linux-386.tar.gz"))
		if printed := s.runInstalled(prefix, "version"); !strings.Contains(printed, version+" (") || !strings.Contains(printed, "linux/386") {
			s.t.Errorf("version: %s", printed)
		}
		measured := s.runInstalled(prefix, "-H", "n1", "check", "--quick", "-o", "json")
		if strings.Count(measured, `"port_open": true`) != 2 || strings.Contains(measured, "unmeasured") {
			s.t.Errorf("check: %s", measured)
		}
		s.on("n4", s.runInstalled(prefix, "-H", "n1", "invite", "--prepare"))
		if members := s.status("-H", "n1").Quorum.Nodes; members != 3 {
			s.t.Errorf("%d members after the invitation", members)
		}

		s.try(os.RemoveAll(filepath.Join(prefix, "share", "clusterctl")))
		out, err := s.Command(s.t.Context(), filepath.Join(prefix, "bin", "clusterctl"), "-H", "n1", "check", "--quick").CombinedOutput()
		if err == nil || !strings.Contains(string(out), "clusterctl-linux-amd64.gz") {
			s.t.Errorf("check without the program for the nodes: %v\n%s", err, out)
		}
	})
}

// runInstalled runs the program below prefix, which must succeed, and returns its standard output.
func (s *site) runInstalled(prefix string, args ...string) string {
	s.t.Helper()
	cmd := s.Command(s.t.Context(), filepath.Join(prefix, "bin", "clusterctl"), args...)
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("clusterctl %v: %v\n%s%s", args, err, out, errs.String())
	}
	return string(out)
}
