//go:build linux && node

package corosync

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// awaitCause waits until the first cause that doctor names has the code, and checks its message.
func awaitCause(s *site.Site, code problem.Code, says string) doctor.Cause {
	s.T.Helper()
	var causes []doctor.Cause
	s.Await("doctor names "+string(code), func() bool {
		causes = s.Causes()
		return len(causes) > 0 && causes[0].Code == code
	})
	if !strings.Contains(causes[0].Message, says) {
		s.T.Errorf("want %q in %+v", says, causes[0])
	}
	if slices.ContainsFunc(causes[1:], func(c doctor.Cause) bool { return c.Severity == problem.Error }) {
		s.T.Errorf("a symptom is listed beside its cause: %+v", causes)
	}
	s.T.Logf("%s: %s -> %s $ %s", causes[0].Node, causes[0].Message, causes[0].Remedy, causes[0].Command)
	return causes[0]
}

func awaitNoCause(s *site.Site) {
	s.T.Helper()
	s.Await("doctor finds nothing", func() bool { return well(s.Causes()) })
}

// Faults of the machines under a cluster are named, and the command that doctor prints repairs them.
//
//suite:containers 110s
func TestNodeFaultsOfHosts(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2, Arbiter: true})
	nodes := []string{"n1", "n2", "n3"}
	s.Must(cli.ExitOK, s.CreateOf(nodes...)...)
	run := func(name string, test func(*site.Site)) {
		if !t.Run(name, func(t *testing.T) { test(s.In(t)) }) {
			t.FailNow()
		}
	}

	run("full file systems", func(s *site.Site) {
		const fill = "mount -o remount,size=64m DIR; cat /dev/zero >DIR/filler 2>/dev/null; true"
		for dir, says := range map[string]string{
			"/dev/shm": "/dev/shm is full, so no program can connect to corosync; the other nodes still count it as a member",
			"/run":     "/run is full",
		} {
			s.On("n3", strings.ReplaceAll(fill, "DIR", dir))
			awaitCause(s, problem.CodeDiskFull, says)
			s.On("n3", "rm "+dir+"/filler")
		}
		mountReadOnly(s, "n3", "/var/lib/corosync")
		remedy := awaitCause(s, problem.CodeNotWritable, "/var/lib/corosync is read-only").Remedy
		do(s, strings.Join(howto.Parse(remedy).Lines(), "\n"))
		awaitNoCause(s)
	})
	run("a wrong ARP entry", func(s *site.Site) {
		s.On("n1", "ip neigh replace 10.99.11.13 lladdr 02:00:00:00:00:99 dev link1 nud permanent")
		do(s, awaitCause(s, problem.CodeNeighbour, "the ARP entry for n3 (10.99.11.13) has the wrong MAC address 02:00:00:00:00:99").Command)
		awaitNoCause(s)
	})
	run("a wrong route", func(s *site.Site) {
		s.On("n1", "ip route add blackhole 10.99.11.13")
		do(s, awaitCause(s, problem.CodeRoute, "no usable route to n3").Command)
		awaitNoCause(s)
	})

	const wipe = "systemctl disable --now corosync-qnetd 2>&1; rm -r /etc/corosync/qnetd/nssdb; "
	run("an arbiter without a database", func(s *site.Site) {
		s.On("q1", wipe+"nft 'table inet fw { chain input { type filter hook input priority 0; tcp dport 5403 reject; }; }'")
		if r := s.Must(cli.ExitFailed, "qdevice", "add", "q1", "--algorithm", "lms"); !strings.Contains(r.Err, "Open TCP port 5403") {
			s.T.Error(r)
		}
		noDeviceLeft(s, nodes...)
		s.On("q1", wipe+"nft delete table inet fw")
		s.Must(cli.ExitOK, "qdevice", "add", "q1", "--algorithm", "lms")
		voting(s, nodes...)
	})
	run("a reinstalled arbiter that systemd does not run", func(s *site.Site) {
		s.On("q1", wipe+`corosync-qnetd-certutil -i 2>&1; systemctl mask corosync-qnetd 2>&1
			mkdir -p /run/corosync-qnetd; corosync-qnetd </dev/null >/dev/null 2>&1`)
		c := awaitCause(s, problem.CodeCertificate, "q1 has a new certificate authority (SHA-256 ")
		if r := s.Must(cli.ExitBad, "qdevice", "status"); !strings.Contains(r.Out, "new certificate authority") {
			s.T.Error(r)
		}
		do(s, c.Command)
		voting(s, nodes...)
		s.Must(cli.ExitOK, "qdevice", "remove")
		s.Must(cli.ExitOK, "qdevice", "add", "q1", "--algorithm", "lms")
		voting(s, nodes...)
	})
}

// mountReadOnly puts a directory of a node on a read-only file system. That is a tmpfs,
// because Debian 13's mount cannot remount the overlay that is a lab node's disk.
func mountReadOnly(s *site.Site, node, dir string) {
	s.T.Helper()
	s.On(node, strings.ReplaceAll(`copy=$(mktemp -d) && cp -a DIR/. "$copy" &&
		mount -t tmpfs -o size=64m,mode=755 tmpfs DIR && cp -a "$copy"/. DIR && mount -o remount,ro DIR`, "DIR", dir))
}
