//go:build linux && node

package test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/test/lab"
)

// awaitCause waits until the first cause that doctor names has the code, and checks its message.
func (s *site) awaitCause(code problem.Code, says string) doctor.Cause {
	s.t.Helper()
	var causes []doctor.Cause
	s.await("doctor names "+string(code), func() bool {
		causes = s.causes()
		return len(causes) > 0 && causes[0].Code == code
	})
	if !strings.Contains(causes[0].Message, says) {
		s.t.Errorf("want %q in %+v", says, causes[0])
	}
	if slices.ContainsFunc(causes[1:], func(c doctor.Cause) bool { return c.Severity == problem.Error }) {
		s.t.Errorf("a symptom is listed beside its cause: %+v", causes)
	}
	s.t.Logf("%s: %s -> %s $ %s", causes[0].Node, causes[0].Message, causes[0].Remedy, causes[0].Command)
	return causes[0]
}

func (s *site) awaitNoCause() {
	s.t.Helper()
	s.await("doctor finds nothing", func() bool { return well(s.causes()) })
}

// Faults of the machines under a cluster are named, and the command that doctor prints repairs them.
//
//suite:containers 110s
func TestNodeFaultsOfHosts(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2, Arbiter: true})
	nodes := []string{"n1", "n2", "n3"}
	s.must(cli.ExitOK, s.createOf(nodes...)...)
	run := func(name string, test func(*site)) {
		if !t.Run(name, func(t *testing.T) { test(s.in(t)) }) {
			t.FailNow()
		}
	}

	run("full file systems", func(s *site) {
		const fill = "mount -o remount,size=64m DIR; cat /dev/zero >DIR/filler 2>/dev/null; true"
		for dir, says := range map[string]string{
			"/dev/shm": "/dev/shm is full, so no program can connect to corosync; the other nodes still count it as a member",
			"/run":     "/run is full",
		} {
			s.on("n3", strings.ReplaceAll(fill, "DIR", dir))
			s.awaitCause(problem.CodeDiskFull, says)
			s.on("n3", "rm "+dir+"/filler")
		}
		s.mountReadOnly("n3", "/var/lib/corosync")
		remedy := s.awaitCause(problem.CodeNotWritable, "/var/lib/corosync is read-only").Remedy
		s.do(strings.Join(howto.Parse(remedy).Lines(), "\n"))
		s.awaitNoCause()
	})
	run("a wrong ARP entry", func(s *site) {
		s.on("n1", "ip neigh replace 10.99.11.13 lladdr 02:00:00:00:00:99 dev link1 nud permanent")
		s.do(s.awaitCause(problem.CodeNeighbour, "the ARP entry for n3 (10.99.11.13) has the wrong MAC address 02:00:00:00:00:99").Command)
		s.awaitNoCause()
	})
	run("a wrong route", func(s *site) {
		s.on("n1", "ip route add blackhole 10.99.11.13")
		s.do(s.awaitCause(problem.CodeRoute, "no usable route to n3").Command)
		s.awaitNoCause()
	})

	const wipe = "systemctl disable --now corosync-qnetd 2>&1; rm -r /etc/corosync/qnetd/nssdb; "
	run("an arbiter without a database", func(s *site) {
		s.on("q1", wipe+"nft 'table inet fw { chain input { type filter hook input priority 0; tcp dport 5403 reject; }; }'")
		if r := s.must(cli.ExitFailed, "qdevice", "add", "q1", "--algorithm", "lms"); !strings.Contains(r.err, "Open TCP port 5403") {
			s.t.Error(r)
		}
		s.noDeviceLeft(nodes...)
		s.on("q1", wipe+"nft delete table inet fw")
		s.must(cli.ExitOK, "qdevice", "add", "q1", "--algorithm", "lms")
		s.voting(nodes...)
	})
	run("a reinstalled arbiter that systemd does not run", func(s *site) {
		s.on("q1", wipe+`corosync-qnetd-certutil -i 2>&1; systemctl mask corosync-qnetd 2>&1
			mkdir -p /run/corosync-qnetd; corosync-qnetd </dev/null >/dev/null 2>&1`)
		c := s.awaitCause(problem.CodeCertificate, "q1 has a new certificate authority (SHA-256 ")
		if r := s.must(cli.ExitBad, "qdevice", "status"); !strings.Contains(r.out, "new certificate authority") {
			s.t.Error(r)
		}
		s.do(c.Command)
		s.voting(nodes...)
		s.must(cli.ExitOK, "qdevice", "remove")
		s.must(cli.ExitOK, "qdevice", "add", "q1", "--algorithm", "lms")
		s.voting(nodes...)
	})
}

// mountReadOnly puts a directory of a node on a read-only file system. That is a tmpfs,
// because Debian 13's mount cannot remount the overlay that is a lab node's disk.
func (s *site) mountReadOnly(node, dir string) {
	s.t.Helper()
	s.on(node, strings.ReplaceAll(`copy=$(mktemp -d) && cp -a DIR/. "$copy" &&
		mount -t tmpfs -o size=64m,mode=755 tmpfs DIR && cp -a "$copy"/. DIR && mount -o remount,ro DIR`, "DIR", dir))
}
