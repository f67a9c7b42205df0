//go:build linux && node

package test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/internal/dev/lab"
)

// Three machines come by add, one of them twice, two by join, and three by invitations.
//
//suite:containers 120s
func TestNodeEightMachinesJoinAtOnce(t *testing.T) {
	s := newSite(t, lab.Options{Nodes: 11, Links: 1})
	s.must(cli.ExitOK, s.createOf(three...)...)
	var runs []*exec.Cmd
	for _, name := range []string{"n4", "n4", "n5", "n6"} {
		runs = append(runs, s.command(t.Context(), "add", name, "--if-missing"))
	}
	for _, name := range []string{"n7", "n8"} {
		n := s.Node(name)
		try(s, n.CopyIn(tool, "/usr/local/bin/clusterctl"))
		for _, file := range []string{".ssh/id_ed25519", ".ssh/known_hosts"} {
			try(s, n.CopyIn(filepath.Join(s.home, file), "/root/"+file))
		}
		runs = append(runs, n.Command(t.Context(), "/usr/local/bin/clusterctl", "join", "n2", "--if-missing"))
	}
	for name, host := range map[string]string{"n9": "n1", "n10": "n1", "n11": "n3"} {
		runs = append(runs, s.Node(name).Command(t.Context(), "bash", "-c", s.must(cli.ExitOK, "-H", host, "invite").out))
	}
	s.keepQuorum(func() {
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
	}, three...)
	if q := s.goodStatus().Quorum; q.TotalVotes != 11 {
		t.Errorf("quorum: %+v", q)
	}
	s.hasOutput("n1", "grep nodeid /etc/corosync/corosync.conf | sort -u | wc -l", "11")
	s.onEach("! grep clusterctl-invite /root/.ssh/authorized_keys")
}

// waitingRun is a clusterctl that has said for whom it waits.
type waitingRun struct {
	*exec.Cmd
	messages io.Reader
}

func (s *site) startWaiting(forWhom string, args ...string) waitingRun {
	s.t.Helper()
	cmd := s.command(s.t.Context(), args...)
	pipe, err := cmd.StderrPipe()
	try(s, err, cmd.Start())
	messages := bufio.NewReader(pipe)
	if line, _ := messages.ReadString('\n'); !strings.HasPrefix(line, "waiting for") || !strings.Contains(line, forWhom) {
		s.t.Fatalf("%v does not wait: %s", args, line)
	}
	return waitingRun{cmd, messages}
}

func (w waitingRun) wantEnd(t *testing.T, code int, text string) {
	t.Helper()
	said, _ := io.ReadAll(w.messages)
	if err := w.Wait(); w.ProcessState.ExitCode() != code || !strings.Contains(string(said), text) {
		t.Errorf("%v: want exit code %d and %q, got %v:\n%s", w.Args, code, text, err, said)
	}
}

//suite:containers 60s
func TestNodeRunsInTheQueueAreKilled(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 5, Links: 1})
	s.must(cli.ExitOK, s.createOf("n1", "n2")...)
	// startSlowAdd returns when the operation is half done. It continues when the node has /run/go.
	startSlowAdd := func(name string) *exec.Cmd {
		s.dropIn(name, "[Service]\n"+`ExecStartPre=/bin/sh -c "touch /run/slow; until [ -e /run/go ]; do sleep 0.1; done"`)
		cmd := s.command(t.Context(), "add", name, "--if-missing")
		try(s, cmd.Start())
		s.await("corosync starts", func() bool { return strings.Contains(s.on(name, "ls /run"), "slow") })
		return cmd
	}

	first := startSlowAdd("n3")
	s.mentions(s.must(cli.ExitFailed, "add", "n4", "--lock-timeout", "1s"), "held by")
	killed, ended := s.startWaiting("add n3", "add", "n4", "--if-missing"), s.startWaiting("add n3", "add", "n4", "--if-missing")
	change := s.startWaiting("add n3", "conf", "set", "totem.token", "4000", "--lock-timeout", "2m")
	rival := s.startWaiting("add n3", "conf", "set", "logging.timestamp", "hires", "--lock-timeout", "2m")
	try(s, killed.Process.Signal(os.Kill), ended.Process.Signal(syscall.SIGTERM))
	killed.wantEnd(t, -1, "")
	ended.wantEnd(t, cli.ExitInterrupted, "")
	s.on("n3", "touch /run/go")
	try(s, first.Wait())
	change.wantEnd(t, cli.ExitOK, "")
	rival.wantEnd(t, cli.ExitOK, "")
	s.hasOutput("n3", "grep -cE 'token: 4000|hires' /etc/corosync/corosync.conf", "2")

	first = startSlowAdd("n4")
	same, next := s.startWaiting("add n4", "add", "n4", "--if-missing"), s.startWaiting("add n4", "add", "n5", "--if-missing")
	try(s, first.Process.Kill())
	_ = first.Wait() // it was killed
	s.on("n4", "touch /run/go")
	same.wantEnd(t, cli.ExitFailed, "was interrupted")
	next.wantEnd(t, cli.ExitFailed, "was interrupted")
	s.must(cli.ExitOK, "op", "undo", "--yes")
	s.must(cli.ExitOK, "add", "n4", "n5", "--if-missing")
	s.healthy()
}
