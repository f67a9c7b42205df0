//go:build linux && node

package site

import (
	"bytes"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// BackgroundRun is a clusterctl that has been started.
type BackgroundRun struct {
	Site *Site
	Cmd  *exec.Cmd
	Errs bytes.Buffer
}

// Background starts clusterctl, and does not wait for it.
func (s *Site) Background(args ...string) *BackgroundRun {
	s.T.Helper()
	r := &BackgroundRun{Site: s, Cmd: s.CtlCommand(s.T.Context(), args...)}
	r.Cmd.Stderr = &r.Errs
	s.Try(r.Cmd.Start())
	return r
}

// Signal sends a signal to clusterctl.
func (r *BackgroundRun) Signal(sig syscall.Signal) { r.Site.Try(r.Cmd.Process.Signal(sig)) }

// Kill kills clusterctl, and waits until it has exited.
func (r *BackgroundRun) Kill() {
	r.Signal(syscall.SIGKILL)
	_ = r.Cmd.Wait() // it was killed
}

// KillAt runs clusterctl, and kills it when a node has noted these words in its journal.
func (s *Site) KillAt(node, note string, args ...string) {
	s.T.Helper()
	var output strings.Builder
	cmd := s.CtlCommand(s.T.Context(), args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &output, &output, time.Second
	s.Try(cmd.Start())
	wait := `timeout 100 sh -c 'until grep -qs " ` + note + `$" /var/lib/clusterctl/op/*/log; do sleep 0.02; done'`
	_, err := s.Node(node).Run(s.T.Context(), wait)
	_ = cmd.Process.Kill() // it may have failed earlier
	_ = cmd.Wait()
	if err != nil {
		s.T.Fatalf("%s has not noted %q:\n%s", node, note, &output)
	}
	s.OnEach("flock /var/lib/clusterctl/lock true")
}

// DropIn changes corosync's unit on a node until the next boot.
func (s *Site) DropIn(node, text string) {
	s.T.Helper()
	s.On(node, "mkdir -p /run/systemd/system/corosync.service.d && printf '%s\\n' '"+text+"' >/run/systemd/system/corosync.service.d/test.conf && systemctl daemon-reload")
}

// Midway runs clusterctl and does something to it, or to a node, while its first
// step is at work on that node. A stop with SlowStop waits for it.
func (s *Site) Midway(node string, do func() error, signals []os.Signal, args ...string) Result {
	s.T.Helper()
	cmd := s.CtlCommand(s.T.Context(), args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	s.On(node, "rm -f /run/struck")
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt) // or clusterctl ignores it where a shell runs the tests in the background
	err := cmd.Start()
	signal.Stop(interrupts)
	if err != nil {
		s.T.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its exit code is looked at by the caller
		close(ended)
	}()
	s.Await("the first step on "+node, func() bool {
		select {
		case <-ended:
			s.T.Fatalf("it ended before its first step on %s:\n%s", node, errs.String())
		default:
		}
		log, _ := s.Node(node).Run(s.T.Context(), "cat /var/lib/clusterctl/op/*/log 2>/dev/null")
		return strings.Contains(log, " do ")
	})
	if err := do(); err != nil {
		s.T.Fatal(err)
	}
	for _, sig := range signals {
		if err := cmd.Process.Signal(sig); err != nil {
			s.T.Fatal(err)
		}
	}
	s.On(node, "touch /run/struck")
	<-ended
	return Result{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// KillMidway runs clusterctl and kills it while its first step is at work on a node. Then it waits until
// that step has ended, since the node is locked until then.
func (s *Site) KillMidway(node string, args ...string) {
	s.T.Helper()
	s.Midway(node, func() error { return nil }, []os.Signal{os.Kill}, args...)
	s.Await("the lock", func() bool {
		return strings.Contains(s.On(node, "flock -n /var/lib/clusterctl/lock echo free; true"), "free")
	})
}

// SlowStop makes a step that stops corosync wait for what Midway does.
const SlowStop = "[Service]\nExecStop=/bin/sh -c \"until [ -e /run/struck ]; do sleep 0.1; done\""
