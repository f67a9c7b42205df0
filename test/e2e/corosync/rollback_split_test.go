//go:build linux && node

package corosync

import (
	"context"
	"strings"
	"sync"
	"syscall"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// splitRollback interrupts a command when a node begins the step that matches a pattern, and cuts a member off as the
// rollback reloads. The network stays split.
func splitRollback(s *site.Site, step, on, member string, args ...string) {
	var strike sync.WaitGroup
	ctx, endStrike := context.WithCancel(s.T.Context())
	defer strike.Wait()
	defer endStrike()
	strike.Go(func() { cutOffInRollback(ctx, s, member) })

	var stderr strings.Builder
	cmd := s.CtlCommand(ctx, args...)
	cmd.Stderr = &stderr
	s.Try(cmd.Start())
	s.On(on, `timeout 60 sh -c 'until grep -qsE " do `+step+`" /var/lib/clusterctl/op/*/log; do sleep 0.02; done'`)
	s.Try(cmd.Process.Signal(syscall.SIGTERM))

	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != cli.ExitPartial {
		s.T.Fatalf("the operation is not left open: %v\n%s", err, &stderr)
	}
	s.T.Log(&stderr)
}

//suite:containers 170s
func TestNodeAPairSplitsInTheRollbackOfAnAdd(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
	finish := func(s *site.Site) {
		s.Shows(cli.ExitOK, "-H", "n1", "op", "undo", "--yes")
		s.GoodStatus("-H", "n1")
	}

	s.Subtest("two_node", func(s *site.Site) {
		createOnly(s, "n1", "n2", "--two-node", "yes", "--accept", "second-quorum:two_node")
		splitRollback(s, "reload-2", "n1", "n1", "-H", "n1", "add", "n3")
		if other := s.MembersOf("n2"); other.Quorate && len(other.Members) > 1 && s.MembersOf("n1").Quorate {
			s.T.Error("n1 has quorum, and so has n2 with n3")
		}
		s.CutOff()
		s.SeesMembers("n1", 3)
		finish(s)
	})

	s.Subtest("ffsplit", func(s *site.Site) {
		createOnly(s, "n1", "n2")
		s.Must(cli.ExitOK, "-H", "n1", "qdevice", "add", "q1")
		splitRollback(s, "[a-z0-9-]*qdevice", "n3", "n2", "-H", "n1", "add", "n3")
		s.CutOff()
		finish(s)
	})

	s.Subtest("a node that would take over and then exit", func(s *site.Site) {
		createOnly(s, "n1", "n2")
		s.Must(cli.ExitOK, "-H", "n1", "qdevice", "add", "q1")
		killNodes(s, "n2")
		s.SeesMembers("n1", 1)
		s.Says(s.Shows(cli.ExitFailed, "-H", "n1", "--connect-timeout", "3s", "conf", "set", "totem.token", "1100"), "[outage: owed:n2]")
	})
}

//suite:containers 50s
func TestNodeStatusBeginsWithARollbackThatAFullDiskHasStopped(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	createOnly(s, s.Names()...)
	s.OnEach(`cp -a /etc/corosync /run/etc-corosync && mount -t tmpfs -o size=1m,mode=755 disk /etc/corosync
cp -a /run/etc-corosync/. /etc/corosync`)
	s.DropIn("n1", site.SlowStop)

	t.Log(s.Midway("n1", func() error {
		s.Await("corosync is stopping on n1", func() bool { return strings.Contains(s.On("n1", "systemctl is-active corosync; true"), "deactivating") })
		s.OnEach("cat /dev/zero >/etc/corosync/filler 2>/dev/null; true")
		return nil
	}, nil, "-H", "n2", "delnode", "n1"))
	s.OnEach("rm /etc/corosync/filler")

	if line := followStatus(s, "-H", "n2"); !strings.Contains(line, "op undo") {
		t.Errorf("status advises %q", line)
	}
	s.GoodStatus("-H", "n2")
}
