// Package editfile changes files on this machine: it runs the user's editor on a draft, and replaces
// a file in one step.
package editfile

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// FindEditor returns the editor to use, or "". named is true if the admin has chosen it.
func FindEditor(lookupEnv func(string) (string, bool)) (program string, named bool) {
	for _, name := range []string{"VISUAL", "EDITOR"} {
		if text, _ := lookupEnv(name); text != "" {
			return text, true
		}
	}
	for _, name := range []string{"sensible-editor", "editor", "nano", "vi", "notepad"} {
		if _, err := exec.LookPath(name); err == nil {
			return name, false
		}
	}
	return "", false
}

// RunEditor runs an editor on a file. Except on Windows, editor is a command of the shell.
func RunEditor(editor, path string, stdin io.Reader, stdout, stderr io.Writer) error {
	run := editor
	if !strings.ContainsAny(editor, "=;&|(){}\n") {
		run = "exec " + editor // otherwise only the shell would get SIGTERM
	}
	cmd := exec.Command("/bin/sh", "-c", run+` "$1"`, editor, path)
	if runtime.GOOS == "windows" {
		words := append(strings.Fields(editor), path)
		cmd = exec.Command(words[0], words[1:]...)
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	return runToEnd(cmd)
}

// runToEnd runs an editor. If clusterctl gets SIGTERM or SIGHUP meanwhile, it ends the editor.
// Ctrl-C is left to the editor, where it may mean something else.
func runToEnd(cmd *exec.Cmd) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	if err := cmd.Start(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	select {
	case err := <-done:
		return err
	case <-signals:
	}
	_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	select {
	case err := <-done:
		return err
	case <-time.After(editorEnds):
		return errors.New("the process did not exit after SIGTERM")
	}
}

// editorEnds is how long an editor may take to end after SIGTERM.
const editorEnds = 2 * time.Second
