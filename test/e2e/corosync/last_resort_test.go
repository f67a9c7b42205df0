//go:build linux && node

package corosync

import (
	"bufio"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A node dies for good during a rolling change. The undo cannot restart another node without its
// vote, and delnode refuses while the change is open. The last resort of op undo ends that.
//
//suite:containers 140s
func TestNodeAChangeIsGivenUpWhenANodeIsDeadForGood(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	s.Must(cli.ExitOK, s.Create()...)
	// The start hangs on n3, so the change cannot end before n3 dies.
	s.On("n3", `d=/run/systemd/system/corosync.service.d; mkdir -p $d && printf '[Service]\nExecStartPre=/bin/sleep infinity\n' >$d/hang.conf && systemctl daemon-reload`)
	cmd := s.CtlCommand(t.Context(), "conf", "set", "system.qb_ipc_type", "socket", "--restart", "-v")
	progress, err := cmd.StderrPipe()
	s.Try(err)
	s.Try(cmd.Start())
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if line := lines.Text(); strings.HasPrefix(line, "✓ ") && strings.Contains(line, "stop corosync on n3") &&
			!strings.Contains(line, "undo") {
			s.Try(s.Node("n3").Kill(t.Context()))
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != cli.ExitPartial {
		t.Fatalf("conf set: %v", err)
	}

	r := s.Must(cli.ExitPartial, "op", "undo", "--yes")
	move := regexp.MustCompile(`on n1 and n2:\n +(mv .*)`).FindStringSubmatch(r.Err)
	if move == nil {
		t.Fatalf("no last resort: %v", r)
	}
	s.On("n1", move[1])
	s.On("n2", move[1])
	s.Must(cli.ExitOK, "delnode", "n3", "--offline", "--yes")
	// n1 and n2 were restarted with the change, and the undo has only restored their files.
	if r := s.Must(cli.ExitBad, "doctor"); !strings.Contains(r.Out, "qb_ipc_type") || !strings.Contains(r.Out, "restart --all") {
		t.Fatalf("doctor does not name the setting that still runs: %v", r)
	}
	s.Must(cli.ExitOK, "restart", "--all")
	s.Must(cli.ExitOK, "doctor")
}
