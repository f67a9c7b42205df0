//go:build linux && node

package site

import (
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// JoinAtOnce runs the commands by which all other machines join the first three.
func (s *Site) JoinAtOnce(runs ...*exec.Cmd) {
	t := s.T
	s.KeepQuorum(func() {
		var all sync.WaitGroup
		for i, run := range runs {
			all.Go(func() {
				out, err := run.CombinedOutput()
				if t.Logf("run %d:\n%s", i, out); err != nil {
					t.Errorf("run %d: %v", i, err)
				}
			})
		}
		all.Wait()
	}, ThreeNodes...)
	if q := s.GoodStatus().Quorum; q.TotalVotes != len(s.Names()) {
		t.Errorf("quorum: %+v", q)
	}
	s.HasOutput("n1", "grep nodeid /etc/corosync/corosync.conf | sort -u | wc -l", strconv.Itoa(len(s.Names())))
}

// WaitingRun is a clusterctl that has said for whom it waits.
type WaitingRun struct {
	*exec.Cmd
	Messages io.Reader
}

// WantEnd waits until the run has exited, and checks its exit code and a text in its messages.
func (w WaitingRun) WantEnd(t *testing.T, code int, text string) {
	t.Helper()
	said, _ := io.ReadAll(w.Messages)
	if err := w.Wait(); w.ProcessState.ExitCode() != code || !strings.Contains(string(said), text) {
		t.Errorf("%v: want exit code %d and %q, got %v:\n%s", w.Args, code, text, err, said)
	}
}
