package ssh

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// agentSocket is where OpenSSH for Windows has its agent, unless the environment says otherwise.
func agentSocket() string {
	if socket := os.Getenv("SSH_AUTH_SOCK"); socket != "" {
		return socket
	}
	if _, err := os.Stat(windowsAgentPipe); err != nil {
		return "" // the service is not running
	}
	return windowsAgentPipe
}

const windowsAgentPipe = `\\.\pipe\openssh-ssh-agent`

// dialAgent opens a named pipe, which Windows treats as a file. A write to it would block behind a pending read.
// So the connection hides its Close method, which makes the agent's client send one request at a time.
func dialAgent(socket string) (io.ReadWriter, io.Closer, error) {
	pipe, err := os.OpenFile(socket, os.O_RDWR, 0)
	return struct{ io.ReadWriter }{pipe}, pipe, err
}

func systemDir() string { return filepath.Join(os.Getenv("ProgramData"), "ssh") }

// ownSession keeps ^C from a child.
func ownSession() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}

// shellCommand runs text in the shell.
func shellCommand(text string) *exec.Cmd {
	cmd := exec.Command("cmd.exe")
	cmd.SysProcAttr = ownSession()
	cmd.SysProcAttr.CmdLine = "cmd.exe /c " + text // which has quotes of its own
	return cmd
}

// hangUp ends p.
func hangUp(p *os.Process) { _ = p.Kill() }

// kill ends p.
func kill(p *os.Process) { _ = p.Kill() }
