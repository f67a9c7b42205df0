//go:build unix

package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/sshtest"
)

// ownProcess is a clusterctl of its own, with an empty home; before is what a shell does first.
func ownProcess(t *testing.T, before string, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", append([]string{"-c", before + ` exec "$0" "$@"`, self}, args...)...)
	cmd.Env = append(os.Environ(), asTool+"=1", "GOGC=800", "HOME="+t.TempDir(), "XDG_CONFIG_HOME=")
	return cmd
}

// Whatever asks clusterctl to end means what Ctrl-C means.
func TestEverySignalToEndInterrupts(t *testing.T) {
	// The commands would inherit that these are ignored where nohup runs the tests, or a script does so in the background.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP, syscall.SIGINT)
	t.Cleanup(func() { signal.Stop(caught) })
	for _, command := range []string{"status", "nodes", "doctor", "stop 1", "conf sync", "link list", "op list", "key rotate", "delnode 1"} {
		for _, sent := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
			t.Run(command+" "+sent.String(), func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				key, err := sshtest.WriteIdentity(filepath.Join(dir, "id"))
				if err != nil {
					t.Fatal(err)
				}
				reached := make(chan struct{})
				config := sshtest.Config{Execute: func(_ string, stdin io.Reader, _, _ io.Writer) uint32 {
					close(reached)
					_, _ = io.Copy(io.Discard, stdin)
					return 0
				}}
				config.Authorized = append(config.Authorized, key)
				server := sshtest.New(t, config)
				cmd := ownProcess(t, "", append(strings.Fields(command), "-H", "root@"+server.Addr(), "-i", filepath.Join(dir, "id"), "--accept-new-host-keys", "--connect-timeout", "10m")...)
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				<-reached
				if err := cmd.Process.Signal(sent); err != nil {
					t.Error(err)
				}
				exit, ok := errors.AsType[*exec.ExitError](cmd.Wait())
				if !ok || exit.ExitCode() != cli.ExitInterrupted {
					t.Errorf("it ended with %v", exit)
				}
			})
		}
	}
}

// nohup has a command go on when its terminal is closed.
func TestAnIgnoredSignalStaysIgnored(t *testing.T) {
	cmd := ownProcess(t, "trap '' HUP;", "conf", "get", "--file", "-", "totem.version")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	// It takes no more than a pipe holds before it reads.
	if _, err := in.Write([]byte(strings.Repeat("# comment\n", 10000))); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if _, err := in.Write([]byte(strings.Repeat("# comment\n", 50000) + "totem {\n  version: 2\n}\n")); err != nil {
		t.Fatal(err)
	}
	in.Close()
	text, err := io.ReadAll(out)
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || string(text) != "2\n" {
		t.Errorf("it printed %q, and ended with %v", text, err)
	}
}

func TestSIGTERMEndsACommandWhoseOutputNobodyReads(t *testing.T) {
	cmd := ownProcess(t, "", "conf", "set", "--file", "-", "totem.token", "5000")
	cmd.Stdin = strings.NewReader(strings.Repeat("# more than a pipe holds\n", 20000) + "totem {\n  version: 2\n}\n")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { cmd.Process.Kill() }).Stop()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Error(err)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	if exit, ok := errors.AsType[*exec.ExitError](cmd.Wait()); !ok || exit.ExitCode() != cli.ExitInterrupted {
		t.Errorf("it ended with %v", exit)
	}
}
