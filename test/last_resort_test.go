//go:build linux && node

package test

import (
	"bufio"
	"regexp"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// A node dies for good during a rolling change. The undo cannot restart another node without its
// vote, and delnode refuses while the change is open. The last resort of op undo ends that.
//
//suite:containers 140s
func TestNodeAChangeIsGivenUpWhenANodeIsDeadForGood(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	s.must(cli.ExitOK, s.create()...)
	// The start hangs on n3, so the change cannot end before n3 dies.
	s.on("n3", `d=/run/systemd/system/corosync.service.d; mkdir -p $d && printf '[Service]\nExecStartPre=/bin/sleep infinity\n' >$d/hang.conf && systemctl daemon-reload`)
	cmd := s.command(t.Context(), "conf", "set", "system.qb_ipc_type", "socket", "--restart", "-v")
	progress, err := cmd.StderrPipe()
	s.try(err)
	s.try(cmd.Start())
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if line := lines.Text(); strings.HasPrefix(line, "✓ ") && strings.Contains(line, "stop corosync on n3") &&
			!strings.Contains(line, "undo") {
			s.try(s.Node("n3").Kill(t.Context()))
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != cli.ExitPartial {
		t.Fatalf("conf set: %v", err)
	}

	r := s.must(cli.ExitPartial, "op", "undo", "--yes")
	move := regexp.MustCompile(`on n1 and n2:\n +(mv .*)`).FindStringSubmatch(r.err)
	if move == nil {
		t.Fatalf("no last resort: %v", r)
	}
	s.on("n1", move[1])
	s.on("n2", move[1])
	s.must(cli.ExitOK, "delnode", "n3", "--offline", "--yes")
	// n1 and n2 were restarted with the change, and the undo has only restored their files.
	if r := s.must(cli.ExitBad, "doctor"); !strings.Contains(r.out, "qb_ipc_type") || !strings.Contains(r.out, "restart --all") {
		t.Fatalf("doctor does not name the setting that still runs: %v", r)
	}
	s.must(cli.ExitOK, "restart", "--all")
	s.must(cli.ExitOK, "doctor")
}
