//go:build unix

package ssh_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

// Whatever `ssh n1` can do works by --ssh too: here it is the plain one.
func TestShellsOverTheProgramSSH(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	first := filepath.Join(b.dir, "first")
	write(t, first, "Host n2\nUser x\n")
	d := newDialer(t, ssh.Options{Program: "ssh -o BatchMode=yes", ConfigFiles: []string{first, b.config(t, "config", "Match exec true\nPort {other}")}, KnownHosts: []string{filepath.Join(b.dir, "known")}})
	c, err := d.Dial(t.Context(), ssh.Target{Name: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second one logs in anew
		if r := run(t, openShell(t, c), ssh.Command{Script: "echo $SERVER; cat", Stdin: [][]byte{[]byte("in\x00put")}}); string(r.Stdout) != "other\nin\x00put" {
			t.Errorf("the shell answers %q", r.Stdout)
		}
	}
	b.other.Drop()
	eventually(t, "the loss is noticed", func() bool {
		c, err = d.Dial(t.Context(), ssh.Target{Name: "n1"})
		if err != nil {
			return false
		}
		s, err := c.Shell(t.Context())
		if err != nil {
			return false
		}
		_, err = s.Run(t.Context(), ssh.Command{Script: "true"})
		return err == nil
	})
}

func TestWhatTheProgramSSHSaysIsUnderstood(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	for _, tt := range []struct {
		name, config string
		stage        ssh.Stage
		want         error
	}{
		{"no key", "IdentityFile /none\nIdentitiesOnly yes\nHost n2", ssh.StageAuth, ssh.ErrAuth},
		{"an unknown host", "UserKnownHostsFile {empty}", ssh.StageHostKey, ssh.ErrUnknownHostKey},
		{"nobody there", "Port {closed}", ssh.StageTCP, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			config := b.config(t, "config", tt.config)
			if tt.want == ssh.ErrAuth {
				write(t, config, b.words.Replace("HostName 127.0.0.1\nPort {one}\nIdentityFile /none\nIdentityAgent none\nUserKnownHostsFile {known}"))
			}
			d := newDialer(t, ssh.Options{Program: "ssh -o BatchMode=yes", ConfigFiles: []string{config}, KnownHosts: []string{}})
			_, err := d.Dial(t.Context(), ssh.Target{Name: "n1"})
			if dialError(t, err, tt.stage); tt.want != nil && !errors.Is(err, tt.want) {
				t.Errorf("error %v, want %v", err, tt.want)
			}
		})
	}
}

// The command is a shell's, but a name from the network stays one word.
func TestANameStaysOneWordForTheProgram(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "my ssh")
	write(t, program, "#!/bin/sh\nprintf '%s\\n' \"$@\" >'"+dir+"/args'\nexit 255\n")
	if err := os.Chmod(program, 0o700); err != nil {
		t.Fatal(err)
	}
	d := newDialer(t, ssh.Options{Program: ssh.Quote(program) + " -v"})
	_, err := d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{"$(touch x); 'y"}})
	dialError(t, err, ssh.StageTCP)
	args, err := os.ReadFile(filepath.Join(dir, "args"))
	if lines := strings.Split(string(args), "\n"); err != nil || lines[0] != "-v" || !strings.Contains(string(args), "\n$(touch x); 'y\n") {
		t.Errorf("it got %q, %v", args, err)
	}
}

// With -G, ssh prints the settings that it would use.
func TestTheProgramSSHDoesNotForwardTheAgent(t *testing.T) {
	dir := t.TempDir()
	config, used := filepath.Join(dir, "config"), filepath.Join(dir, "used")
	write(t, config, "ForwardAgent yes\n")
	program := ssh.Quote("sh", "-c", `ssh -G "$@" >"$0"; exit 255`, used)
	_, err := newDialer(t, ssh.Options{Program: program, ConfigFiles: []string{config}}).Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{"127.0.0.1"}})
	dialError(t, err, ssh.StageTCP)
	if settings, err := os.ReadFile(used); err != nil || !strings.Contains(string(settings), "\nforwardagent no\n") {
		t.Errorf("ssh would use %s, %v", settings, err)
	}
}
