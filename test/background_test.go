//go:build linux && node

package test

import (
	"bytes"
	"os/exec"
	"strings"
	"syscall"

	"clusterctl/internal/cli"
)

// backgroundRun is a clusterctl that has been started.
type backgroundRun struct {
	s    *site
	cmd  *exec.Cmd
	errs bytes.Buffer
}

func (s *site) background(args ...string) *backgroundRun {
	s.t.Helper()
	r := &backgroundRun{s: s, cmd: s.command(s.t.Context(), args...)}
	r.cmd.Stderr = &r.errs
	s.try(r.cmd.Start())
	return r
}

func (r *backgroundRun) signal(sig syscall.Signal) { r.s.try(r.cmd.Process.Signal(sig)) }

func (r *backgroundRun) kill() {
	r.signal(syscall.SIGKILL)
	_ = r.cmd.Wait() // it was killed
}

// failsWith checks that the run ends with everything undone, and with a message.
func (r *backgroundRun) failsWith(message string) {
	r.s.t.Helper()
	if err := r.cmd.Wait(); r.cmd.ProcessState.ExitCode() != cli.ExitFailed || !strings.Contains(r.errs.String(), message) {
		r.s.t.Errorf("want exit code 1 and %q, got %v:\n%s", message, err, &r.errs)
	}
}

// awaitTrial waits for a state of the trial on n1, which is changed first.
func (s *site) awaitTrial(state string) {
	s.t.Helper()
	s.awaitOn("grep -qs ^" + state + " /var/lib/clusterctl/op/*/trial")
}

// awaitOn waits until a command succeeds on n1.
func (s *site) awaitOn(command string) {
	s.t.Helper()
	s.on("n1", "timeout 60 sh -c 'until "+command+"; do sleep 0.05; done'")
}
