//go:build linux && node

package corosync

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A create that fails on a node, for whatever reason, leaves no node changed. Afterwards it succeeds. A start that
// fails on a node leaves the others running.
//
//suite:containers 50s ci
func TestNodeCreateFailsOnANode(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	n3 := s.Node("n3")
	for _, tt := range []struct {
		name   string
		dropIn string
		do     func() error // in the middle of the first step
		mend   func() error
		want   string // on stderr
	}{
		{"corosync refuses to start", site.SlowStop + "\nExecStartPre=/bin/grep -q debian /etc/corosync/corosync.conf", func() error { return nil },
			func() error { s.DropIn("n3", "[Service]"); return nil }, "n3: start and enable corosync"},
		{"its disk is full", site.SlowStop, n3.FillDisk, n3.FreeDisk, "disk is full"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := s.In(t)
			s.DropIn("n3", site.SlowStop)
			before := s.State()
			s.DropIn("n3", tt.dropIn)
			r := s.Midway("n3", tt.do, nil, s.Create()...)
			if r.Code != cli.ExitFailed || !strings.Contains(r.Err, tt.want) {
				t.Errorf("want exit code %d and %q, got %v", cli.ExitFailed, tt.want, r)
			}
			if err := tt.mend(); err != nil {
				t.Fatal(err)
			}
			if r := s.Must(cli.ExitOK, "-H", "n1", "op", "undo", "--yes"); !strings.Contains(r.Out, "no unfinished operations") {
				t.Errorf("something was left to undo: %v", r)
			}
			if diff := cmp.Diff(before, s.State()); diff != "" {
				t.Errorf("not as before (-before +after):\n%s", diff)
			}
		})
	}
	s.DropIn("n3", "[Service]")
	s.Must(cli.ExitOK, s.Create()...)
	s.Healthy()
	startsPartly(s)
}

// startsPartly checks what start --all and doctor --fix leave where corosync does not start on a node: the others
// run, the message says so, and the exit code is that of a failure.
func startsPartly(s *site.Site) {
	s.T.Helper()
	s.Must(cli.ExitUsage, "stop", "--all") // nobody to ask
	s.Must(cli.ExitOK, "stop", "--all", "--yes")
	s.Must(cli.ExitBad, "status")
	s.DropIn("n3", "[Service]\nExecStartPre=/bin/false")
	if r := s.Must(cli.ExitFailed, "start", "--all"); !strings.Contains(r.Err, "n3") {
		s.T.Error(r)
	}
	if r := s.Must(cli.ExitFailed, "doctor", "--fix", "--yes"); !strings.Contains(r.Err, "n3") {
		s.T.Error(r)
	}
	if q := s.MembersOf("n1"); !q.Quorate || q.Nodes != 2 {
		s.T.Errorf("n1 and n2 do not run: %+v", q)
	}
	s.DropIn("n3", "[Service]")
	s.Must(cli.ExitOK, "doctor", "--fix", "--yes")
	s.Healthy()
}

// A cluster on new nodes: first its creation fails on a node, then it succeeds; then the cluster is looked at,
// stopped, started and cut apart.
//
//suite:containers 35s short both
//suite:runs create, stop, start
func TestNodeCreateAndStatus(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	run := func(name string, test func(*site.Site)) {
		t.Run(name, func(t *testing.T) { test(s.In(t)) })
	}
	failedCreates(s)
	run("create", createsOnce)
	run("a file that is not the cluster's is not started", func(s *site.Site) {
		s.Must(cli.ExitFailed, "stop", "n1", "n2") // would cost quorum
		s.Must(cli.ExitOK, "stop", "3")
		s.Must(cli.ExitBad, "status")
		s.On("n3", "sed -i '/^totem {/a max_messages: 16' /etc/corosync/corosync.conf")
		r := s.Must(cli.ExitFailed, "start", "n3")
		if !strings.Contains(r.Err, "n3: corosync.conf differs from the cluster's file, but not in config_version") {
			s.T.Error(r)
		}
		s.On("n3", "sed -i '/max_messages: 16/d' /etc/corosync/corosync.conf")
		s.Must(cli.ExitOK, "start", "n3")
		s.Healthy()
	})
	run("a node cut off is seen", func(s *site.Site) {
		n3 := s.Node("n3")
		s.Try(n3.Cut(s.T.Context(), 0), n3.Cut(s.T.Context(), 1))
		s.Until("n3 away")
		s.SeesMembers("n2", 2)
		s.SeesMembers("n3", 1)
		st := s.Status()
		if !cmp.Equal(st.Partitions, [][]string{{"n1", "n2"}, {"n3"}}) || !st.Quorum.Quorate || st.Quorum.TotalVotes != 2 {
			s.T.Errorf("partitions %v, quorum %+v", st.Partitions, st.Quorum)
		}
		s.Try(n3.HealAll(s.T.Context()))
		s.AwaitWhole(s.Links())
	})
	run("a dead node is named and the rest still told", func(s *site.Site) {
		s.Try(s.Node("n3").Kill(s.T.Context()))
		r := s.Must(cli.ExitBad, "status", "-o", "json", "--connect-timeout", "2s")
		var st status.Status
		if err := json.Unmarshal([]byte(r.Out), &st); err != nil {
			s.T.Fatal(err)
		}
		if !slices.ContainsFunc(st.Problems, func(p problem.Problem) bool { return p.Code == problem.CodeUnreachable && p.Node == "n3" }) {
			s.T.Errorf("problems: %v", st.Problems)
		}
		if st.Nodes[2].Reachable || !st.Nodes[0].Reachable || !st.Nodes[1].Reachable {
			s.T.Errorf("reachable: %+v", st.Nodes)
		}
	})
}

// createsOnce creates a cluster, checks what is on the nodes then, and that it is not created again.
func createsOnce(s *site.Site) {
	s.T.Helper()
	before := s.State()
	s.Must(cli.ExitOK, append(s.Create(), "--dry-run")...)
	if diff := cmp.Diff(before, s.State()); diff != "" {
		s.T.Fatalf("--dry-run changed something:\n%s", diff)
	}
	s.Must(cli.ExitOK, s.Create()...)
	s.Healthy()
	s.DoctorSaysHealthy()
	s.Must(cli.ExitOK, "-H", "root@n1", "status") // the README's first command
	for n, key := range s.ReadEach("stat -c %a:%U:%s /etc/corosync/authkey; cmp -s /etc/corosync/corosync.conf /etc/corosync/corosync.conf.bak && echo the same; true") {
		if key != "400:root:256\n" {
			s.T.Errorf("%s: the authkey, and whether the .bak is the new file: %s", n, key)
		}
	}
	s.Must(cli.ExitOK, append(s.Create(), "--if-missing")...) // it is as asked
	if r := s.Elsewhere().Must(cli.ExitOK, "-H", "n2", "nodes"); strings.Count(r.Out, "member") != 3 {
		s.T.Errorf("nodes, from elsewhere: %v", r)
	}
}

// blockBackup makes a change of corosync.conf fail midway on a node, and its rollback too: a directory is where the
// old file goes on its way to .bak. A wrapper of cp creates it at the last moment, or the change would be refused.
const blockBackup = `cat >/usr/local/bin/cp <<'END'
#!/bin/sh
case "$*" in *' /etc/corosync/corosync.conf.bak.tmp') mkdir -p /etc/corosync/corosync.conf.bak.tmp ;; esac
exec /bin/cp "$@"
END
chmod 755 /usr/local/bin/cp`

// unblockBackup repairs what blockBackup has done.
const unblockBackup = "rm -r /usr/local/bin/cp /etc/corosync/corosync.conf.bak.tmp"

// failedCreates checks that a create that is refused, or interrupted, leaves no node changed.
func failedCreates(s *site.Site) {
	t, n3 := s.T, s.Node("n3")
	t.Run("its clock is wrong", func(t *testing.T) {
		s := s.In(t)
		before := s.State()
		if err := n3.Clock(t.Context(), time.Minute); err != nil {
			t.Fatal(err)
		}
		r := s.Must(cli.ExitFailed, s.Create()...)
		isAhead := regexp.MustCompile(`n3: the system clock is (5[89]|1m[0-2])s ahead of the clock on n`) // a slow answer shifts it
		if !isAhead.MatchString(r.Err) {
			t.Error(r)
		}
		if err := n3.Clock(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(before, s.State()); diff != "" {
			t.Errorf("not as before (-before +after):\n%s", diff)
		}
	})
	t.Run("Ctrl-C", func(t *testing.T) {
		s := s.In(t)
		s.DropIn("n3", site.SlowStop)
		before := s.State()
		r := s.Midway("n3", func() error { return nil }, []os.Signal{os.Interrupt}, s.Create()...)
		if r.Code != cli.ExitInterrupted || !strings.Contains(r.Err, "all changes were rolled back") {
			t.Errorf("want exit code %d, got %v", cli.ExitInterrupted, r)
		}
		if diff := cmp.Diff(before, s.State()); diff != "" {
			t.Errorf("not as before (-before +after):\n%s", diff)
		}
	})
	s.DropIn("n3", "[Service]")
}
