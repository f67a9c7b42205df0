//go:build linux && node

package test

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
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
		s.try(n.CopyIn(tool, "/usr/local/bin/clusterctl"))
		for _, file := range []string{".ssh/id_ed25519", ".ssh/known_hosts"} {
			s.try(n.CopyIn(filepath.Join(s.home, file), "/root/"+file))
		}
		runs = append(runs, n.Command(t.Context(), "/usr/local/bin/clusterctl", "join", "n2", "--if-missing"))
	}
	for name, host := range map[string]string{"n9": "n1", "n10": "n1", "n11": "n3"} {
		runs = append(runs, s.Node(name).Command(t.Context(), "bash", "-c", s.must(cli.ExitOK, "-H", host, "invite").out))
	}
	s.joinAtOnce(runs...)
	s.onEach("! grep clusterctl-invite /root/.ssh/authorized_keys")
}

// joinAtOnce runs the commands by which all other machines join the first three.
func (s *site) joinAtOnce(runs ...*exec.Cmd) {
	t := s.t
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
	if q := s.goodStatus().Quorum; q.TotalVotes != len(s.names()) {
		t.Errorf("quorum: %+v", q)
	}
	s.hasOutput("n1", "grep nodeid /etc/corosync/corosync.conf | sort -u | wc -l", strconv.Itoa(len(s.names())))
}

// waitingRun is a clusterctl that has said for whom it waits.
type waitingRun struct {
	*exec.Cmd
	messages io.Reader
}

func (s *site) startWaiting(forWhom string, args ...string) waitingRun {
	s.t.Helper()
	return s.awaitWaiting(forWhom, s.command(s.t.Context(), args...))
}

func (s *site) awaitWaiting(forWhom string, cmd *exec.Cmd) waitingRun {
	s.t.Helper()
	pipe, err := cmd.StderrPipe()
	s.try(err, cmd.Start())
	messages := bufio.NewReader(pipe)
	if line, _ := messages.ReadString('\n'); !strings.HasPrefix(line, "waiting for") || !strings.Contains(line, forWhom) {
		s.t.Fatalf("%v does not wait: %s", cmd.Args, line)
	}
	return waitingRun{cmd, messages}
}

// awaitMessage starts clusterctl, and returns when it has printed a text.
func (s *site) awaitMessage(text string, args ...string) waitingRun {
	s.t.Helper()
	cmd := s.command(s.t.Context(), args...)
	pipe, err := cmd.StderrPipe()
	s.try(err, cmd.Start())

	messages := bufio.NewReader(pipe)
	for said := ""; !strings.Contains(said, text); {
		line, err := messages.ReadString('\n')
		if said += line; err != nil {
			s.t.Fatalf("%v has ended without %q:\n%s", args, text, said)
		}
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

// startSlowAdd returns when the operation is half done. It continues when the node has /run/go.
func (s *site) startSlowAdd(name string) *exec.Cmd {
	s.t.Helper()
	s.on(name, "rm -f /run/slow /run/go")
	s.dropIn(name, "[Service]\n"+`ExecStartPre=/bin/sh -c "touch /run/slow; until [ -e /run/go ]; do sleep 0.1; done"`)
	cmd := s.command(s.t.Context(), "add", name, "--if-missing")
	s.try(cmd.Start())
	s.await("corosync starts", func() bool { return strings.Contains(s.on(name, "ls /run"), "slow") })
	return cmd
}

//suite:containers 40s ci
func TestNodeOtherChangesWaitForAnAdd(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 1})
	s.must(cli.ExitOK, s.createOf("n1", "n2")...)
	line := s.must(cli.ExitOK, "-H", "n1", "invite").out
	paste := func() waitingRun {
		return s.awaitWaiting("add n3", s.Node("n4").Command(t.Context(), "bash", "-c", line))
	}

	first := s.startSlowAdd("n3")
	s.mentions(s.must(cli.ExitFailed, "add", "n4", "--lock-timeout", "1s"), "locked by")
	ended, invited := s.startWaiting("add n3", "add", "n4", "--if-missing"), paste()
	s.try(ended.Process.Signal(syscall.SIGTERM))
	ended.wantEnd(t, cli.ExitInterrupted, "")
	s.on("n4", "pkill -x ssh")
	_ = invited.Wait() // it was interrupted
	s.await("the line is free again", func() bool { return !strings.Contains(s.on("n1", "ls /var/lib/clusterctl/invite/*"), "taken") })

	waiting := []waitingRun{
		paste(),
		s.startWaiting("add n3", "conf", "set", "totem.token", "4000", "--lock-timeout", "2m"),
		s.startWaiting("add n3", "conf", "set", "logging.timestamp", "hires", "--lock-timeout", "2m"),
		s.startWaiting("add n3", "-H", "n2", "invite", "--lock-timeout", "2m"),
	}
	s.on("n3", "touch /run/go")
	s.try(first.Wait())
	for _, run := range waiting {
		run.wantEnd(t, cli.ExitOK, "")
	}
	s.hasOutput("n4", "grep -cE 'token: 4000|hires' /etc/corosync/corosync.conf", "2")
	s.healthy()
}

// Of eight runs, first the one that works is killed, and then one that waits.
//
//suite:containers 90s
func TestNodeRunsInTheQueueAreKilled(t *testing.T) {
	s := newSite(t, lab.Options{Nodes: 11, Links: 1})
	s.must(cli.ExitOK, s.createOf(three...)...)
	startEight := func() (working *exec.Cmd, waiting []waitingRun) {
		working = s.startSlowAdd("n4")
		for _, name := range s.names()[4:] {
			waiting = append(waiting, s.startWaiting("add n4", "add", name, "--if-missing"))
		}
		return working, waiting
	}

	working, waiting := startEight()
	waiting = append(waiting, s.startWaiting("add n4", "add", "n4", "--if-missing"))
	s.try(working.Process.Kill())
	_ = working.Wait() // it was killed
	s.on("n4", "touch /run/go")
	for _, run := range waiting {
		run.wantEnd(t, cli.ExitFailed, "was interrupted")
	}
	s.must(cli.ExitOK, "op", "undo", "--yes")

	working, waiting = startEight()
	s.try(waiting[0].Process.Signal(os.Kill))
	waiting[0].wantEnd(t, -1, "")
	s.on("n4", "touch /run/go")
	s.try(working.Wait())
	for _, run := range waiting[1:] {
		run.wantEnd(t, cli.ExitOK, "")
	}
	s.must(cli.ExitOK, "add", "n5", "--if-missing")
	if q := s.goodStatus().Quorum; q.TotalVotes != 11 { // the nodes have joined in any order
		t.Errorf("quorum: %+v", q)
	}
}

//suite:pve 150s
func TestNodePVEThreeMachinesJoinAtOnce(t *testing.T) {
	s := newPVESite(t, 6)
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.joinAtOnce(s.command(t.Context(), "add", "n4", "--if-missing"), s.command(t.Context(), "add", "n5", "--if-missing"),
		s.Node("n6").Command(t.Context(), "/usr/local/bin/clusterctl", "join", s.letLogIn("n6"), "--if-missing"))
	s.isPVECluster(s.names()...)
}
