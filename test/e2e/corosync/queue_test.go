//go:build linux && node

package corosync

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Three machines come by add, one of them twice, two by join, and three by invitations.
//
//suite:containers 120s
func TestNodeEightMachinesJoinAtOnce(t *testing.T) {
	s := site.New(t, lab.Options{Nodes: 11, Links: 1})
	s.Must(cli.ExitOK, s.CreateOf(site.ThreeNodes...)...)
	var runs []*exec.Cmd
	for _, name := range []string{"n4", "n4", "n5", "n6"} {
		runs = append(runs, s.CtlCommand(t.Context(), "add", name, "--if-missing"))
	}
	for _, name := range []string{"n7", "n8"} {
		n := s.Node(name)
		s.Try(n.CopyIn(site.Tool, "/usr/local/bin/clusterctl"))
		for _, file := range []string{".ssh/id_ed25519", ".ssh/known_hosts"} {
			s.Try(n.CopyIn(filepath.Join(s.AdminHome, file), "/root/"+file))
		}
		runs = append(runs, n.Command(t.Context(), "/usr/local/bin/clusterctl", "join", "n2", "--if-missing"))
	}
	for name, host := range map[string]string{"n9": "n1", "n10": "n1", "n11": "n3"} {
		runs = append(runs, s.Node(name).Command(t.Context(), "bash", "-c", s.Must(cli.ExitOK, "-H", host, "invite").Out))
	}
	s.JoinAtOnce(runs...)
	s.OnEach("! grep clusterctl-invite /root/.ssh/authorized_keys")
}

func startWaiting(s *site.Site, forWhom string, args ...string) site.WaitingRun {
	s.T.Helper()
	return awaitWaiting(s, forWhom, s.CtlCommand(s.T.Context(), args...))
}

func awaitWaiting(s *site.Site, forWhom string, cmd *exec.Cmd) site.WaitingRun {
	s.T.Helper()
	pipe, err := cmd.StderrPipe()
	s.Try(err, cmd.Start())
	messages := bufio.NewReader(pipe)
	if line, _ := messages.ReadString('\n'); !strings.HasPrefix(line, "waiting for") || !strings.Contains(line, forWhom) {
		s.T.Fatalf("%v does not wait: %s", cmd.Args, line)
	}
	return site.WaitingRun{Cmd: cmd, Messages: messages}
}

// startSlowAdd returns when the operation is half done. It continues when the node has /run/go.
func startSlowAdd(s *site.Site, name string) *exec.Cmd {
	s.T.Helper()
	s.On(name, "rm -f /run/slow /run/go")
	s.DropIn(name, "[Service]\n"+`ExecStartPre=/bin/sh -c "touch /run/slow; until [ -e /run/go ]; do sleep 0.1; done"`)
	cmd := s.CtlCommand(s.T.Context(), "add", name, "--if-missing")
	s.Try(cmd.Start())
	s.Await("corosync starts", func() bool { return strings.Contains(s.On(name, "ls /run"), "slow") })
	return cmd
}

//suite:containers 40s ci
func TestNodeOtherChangesWaitForAnAdd(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1})
	s.Must(cli.ExitOK, s.CreateOf("n1", "n2")...)
	line := s.Must(cli.ExitOK, "-H", "n1", "invite").Out
	paste := func() site.WaitingRun {
		return awaitWaiting(s, "add n3", s.Node("n4").Command(t.Context(), "bash", "-c", line))
	}

	first := startSlowAdd(s, "n3")
	s.Mentions(s.Must(cli.ExitFailed, "add", "n4", "--lock-timeout", "1s"), "locked by")
	ended, invited := startWaiting(s, "add n3", "add", "n4", "--if-missing"), paste()
	s.Try(ended.Process.Signal(syscall.SIGTERM))
	ended.WantEnd(t, cli.ExitInterrupted, "")
	s.On("n4", "pkill -x ssh")
	_ = invited.Wait() // it was interrupted
	s.Await("the line is free again", func() bool { return !strings.Contains(s.On("n1", "ls /var/lib/clusterctl/invite/*"), "taken") })

	waiting := []site.WaitingRun{
		paste(),
		startWaiting(s, "add n3", "conf", "set", "totem.token", "4000", "--lock-timeout", "2m"),
		startWaiting(s, "add n3", "conf", "set", "logging.timestamp", "hires", "--lock-timeout", "2m"),
		startWaiting(s, "add n3", "-H", "n2", "invite", "--lock-timeout", "2m"),
	}
	s.On("n3", "touch /run/go")
	s.Try(first.Wait())
	for _, run := range waiting {
		run.WantEnd(t, cli.ExitOK, "")
	}
	s.HasOutput("n4", "grep -cE 'token: 4000|hires' /etc/corosync/corosync.conf", "2")
	s.Healthy()
}

// Of eight runs, first the one that works is killed, and then one that waits.
//
//suite:containers 90s
func TestNodeRunsInTheQueueAreKilled(t *testing.T) {
	s := site.New(t, lab.Options{Nodes: 11, Links: 1})
	s.Must(cli.ExitOK, s.CreateOf(site.ThreeNodes...)...)
	startEight := func() (working *exec.Cmd, waiting []site.WaitingRun) {
		working = startSlowAdd(s, "n4")
		for _, name := range s.Names()[4:] {
			waiting = append(waiting, startWaiting(s, "add n4", "add", name, "--if-missing"))
		}
		return working, waiting
	}

	working, waiting := startEight()
	waiting = append(waiting, startWaiting(s, "add n4", "add", "n4", "--if-missing"))
	s.Try(working.Process.Kill())
	_ = working.Wait() // it was killed
	s.On("n4", "touch /run/go")
	for _, run := range waiting {
		run.WantEnd(t, cli.ExitFailed, "was interrupted")
	}
	s.Must(cli.ExitOK, "op", "undo", "--yes")

	working, waiting = startEight()
	s.Try(waiting[0].Process.Signal(os.Kill))
	waiting[0].WantEnd(t, -1, "")
	s.On("n4", "touch /run/go")
	s.Try(working.Wait())
	for _, run := range waiting[1:] {
		run.WantEnd(t, cli.ExitOK, "")
	}
	s.Must(cli.ExitOK, "add", "n5", "--if-missing")
	if q := s.GoodStatus().Quorum; q.TotalVotes != 11 { // the nodes have joined in any order
		t.Errorf("quorum: %+v", q)
	}
}
