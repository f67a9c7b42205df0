//go:build !windows

package ssh

import (
	"cmp"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

func agentSocket() string { return os.Getenv("SSH_AUTH_SOCK") }

func dialAgent(socket string) (io.ReadWriter, io.Closer, error) {
	conn, err := net.Dial("unix", socket)
	return conn, conn, err
}

func systemDir() string { return "/etc/ssh" }

// ownSession makes a child the leader of a session without a terminal.
func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// shellCommand runs text in the user's shell, as a session of its own, of which the command is the first process.
func shellCommand(text string) *exec.Cmd {
	cmd := exec.Command(cmp.Or(os.Getenv("SHELL"), "/bin/sh"), "-c", "exec "+text)
	cmd.SysProcAttr = ownSession()
	return cmd
}

// hangUp ends p, the leader of a session, and what it has started. Under nohup they have inherited that SIGHUP is ignored.
func hangUp(p *os.Process) {
	if signal.Ignored(syscall.SIGHUP) {
		_ = syscall.Kill(-p.Pid, syscall.SIGTERM)
		return
	}
	_ = syscall.Kill(-p.Pid, syscall.SIGHUP)
}

// kill is hangUp for processes that ignore it.
func kill(p *os.Process) { _ = syscall.Kill(-p.Pid, syscall.SIGKILL) }
