//go:build linux && node

package test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// A create that fails on a node, for whatever reason, leaves no node changed. Afterwards it succeeds. A start that
// fails on a node leaves the others running.
//
//suite:containers 50s ci
func TestNodeCreateFailsOnANode(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	n3 := s.Node("n3")
	for _, tt := range []struct {
		name   string
		dropIn string
		do     func() error // in the middle of the first step
		mend   func() error
		want   string // on stderr
	}{
		{"corosync refuses to start", slowStop + "\nExecStartPre=/bin/grep -q debian /etc/corosync/corosync.conf", func() error { return nil },
			func() error { s.dropIn("n3", "[Service]"); return nil }, "n3: start and enable corosync"},
		{"its disk is full", slowStop, n3.FillDisk, n3.FreeDisk, "disk is full"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := s.in(t)
			s.dropIn("n3", slowStop)
			before := s.state()
			s.dropIn("n3", tt.dropIn)
			r := s.midway("n3", tt.do, nil, s.create()...)
			if r.code != cli.ExitFailed || !strings.Contains(r.err, tt.want) {
				t.Errorf("want exit code %d and %q, got %v", cli.ExitFailed, tt.want, r)
			}
			if err := tt.mend(); err != nil {
				t.Fatal(err)
			}
			if r := s.must(cli.ExitOK, "-H", "n1", "op", "undo", "--yes"); !strings.Contains(r.out, "no unfinished operations") {
				t.Errorf("something was left to undo: %v", r)
			}
			if diff := cmp.Diff(before, s.state()); diff != "" {
				t.Errorf("not as before (-before +after):\n%s", diff)
			}
		})
	}
	s.dropIn("n3", "[Service]")
	s.must(cli.ExitOK, s.create()...)
	s.healthy()
	s.startsPartly()
}

// startsPartly checks what start --all and doctor --fix leave where corosync does not start on a node: the others
// run, the message says so, and the exit code is that of a failure.
func (s *site) startsPartly() {
	s.t.Helper()
	s.must(cli.ExitUsage, "stop", "--all") // nobody to ask
	s.must(cli.ExitOK, "stop", "--all", "--yes")
	s.must(cli.ExitBad, "status")
	s.dropIn("n3", "[Service]\nExecStartPre=/bin/false")
	if r := s.must(cli.ExitFailed, "start", "--all"); !strings.Contains(r.err, "n3") {
		s.t.Error(r)
	}
	if r := s.must(cli.ExitFailed, "doctor", "--fix", "--yes"); !strings.Contains(r.err, "n3") {
		s.t.Error(r)
	}
	if q := s.membersOf("n1"); !q.Quorate || q.Nodes != 2 {
		s.t.Errorf("n1 and n2 do not run: %+v", q)
	}
	s.dropIn("n3", "[Service]")
	s.must(cli.ExitOK, "doctor", "--fix", "--yes")
	s.healthy()
}
