//go:build linux && node

package corosync

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Machines behind firewalld and behind ufw become a cluster, get a quorum device, and are
// together again after a reboot. Ports are closed again if the cluster is not made.
//
//suite:containers 120s
func TestNodePrepareBehindFirewalls(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Arbiter: true, Bare: true, Packages: []string{"firewalld", "ufw"}})
	for n, hasUFW := range map[string]bool{"n1": false, "n2": false, "n3": true, "n4": true, "q1": false} {
		if hasUFW {
			s.On(n, "systemctl disable --now firewalld; ufw allow ssh; ufw --force enable")
		}
	}
	rules := func() map[string]string {
		return map[string]string{
			"n1": s.On("n1", "firewall-cmd --list-all; firewall-cmd --permanent --list-all"),
			"n3": s.On("n3", "ufw show added"),
		}
	}
	closed := rules()

	s.On("n3", "ln -s /dev/null /etc/systemd/system/corosync.service") // it cannot start
	r := s.Must(cli.ExitFailed, append(s.CreateOf("n1", "n2", "n3"), "--prepare")...)
	if !strings.Contains(r.Err, "only some changes were rolled back; corosync remains installed") {
		t.Errorf("it does not say what stays: %v", r)
	}
	if diff := cmp.Diff(closed, rules()); diff != "" {
		t.Errorf("the ports stay open (-before +after):\n%s", diff)
	}

	s.On("n3", "rm /etc/systemd/system/corosync.service; systemctl daemon-reload")
	s.Must(cli.ExitOK, append(s.CreateOf("n1", "n2", "n3"), "--prepare")...)
	s.Must(cli.ExitOK, "add", "n4", "--prepare")
	s.Healthy()

	s.Must(cli.ExitOK, "qdevice", "add", "q1", "--prepare")
	voting(s, "n1", "n2", "n3", "n4")
	for _, n := range []string{"n1", "n3", "q1"} {
		if err := s.Node(n).Kill(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := s.Node(n).Boot(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	s.Await("all are together after the reboot", func() bool { return s.Ctl("status").Code == cli.ExitOK })
	voting(s, "n1", "n2", "n3", "n4")
}

// A machine on which nothing can be installed is named, with what its package manager says.
// The others stay as they are.
//
//suite:containers 90s
func TestNodePrepareFailures(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Bare: true})
	before := prepared(s)
	blamesOthers := regexp.MustCompile(`error: (n2, )?n[13]`)
	const lock = `open F, "+>>", "/var/lib/dpkg/lock-frontend"; $l = pack "s s x4 q q i x4", 1, 0, 0, 0, 0; fcntl F, 6, $l or die; sleep` // F_SETLK, F_WRLCK
	for _, c := range []struct{ name, plant, mend, says string }{
		{"no package source", "mv /etc/apt/sources.list /root", "mv /root/sources.list /etc/apt", "Unable to locate package corosync"},
		{"a locked package manager", "setsid perl -e '" + lock + " 600' >/dev/null 2>&1 & echo $! >/run/locker; sleep 1", "kill $(cat /run/locker)", "Could not get lock /var/lib/dpkg/lock-frontend. It is held by process"},
		{"little room", "head -c 80M /dev/zero >/var/tmp/filler", "rm /var/tmp/filler", "KiB free"},
	} {
		s.On("n2", c.plant)
		r := s.Must(cli.ExitFailed, append(s.Create(), "--prepare")...)
		if !strings.Contains(r.Err, "error: n2: ") || !strings.Contains(r.Err, c.says) || blamesOthers.MatchString(r.Err) {
			t.Errorf("%s: %v", c.name, r)
		}
		s.On("n2", c.mend)
		if diff := cmp.Diff(before, prepared(s)); diff != "" {
			t.Errorf("%s: machines have changed (-before +after):\n%s", c.name, diff)
		}
	}
	s.Must(cli.ExitOK, append(s.Create(), "--prepare")...)
	s.Healthy()
}
