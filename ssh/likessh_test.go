//go:build unix

package ssh_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

// sideBySide is a place in which a Dialer logs in with a configuration for ssh(1): two servers, one and other, and the
// files that tests name in braces.
type sideBySide struct {
	dir        string
	words      *strings.Replacer
	one, other *sshtest.Server
}

func newSideBySide(t *testing.T, one sshtest.Config) *sideBySide {
	t.Helper()
	dir := t.TempDir()
	key, public := newKeyFile(t, filepath.Join(dir, "key"), "")
	if one.Password == "" || one.KeyFirst {
		one.Authorized = append(one.Authorized, public)
	}
	one.Env = append(one.Env, "SERVER=one")
	b := &sideBySide{dir: dir, one: sshtest.New(t, one)}
	b.other = sshtest.New(t, sshtest.Config{Authorized: []gossh.PublicKey{public}, Env: []string{"SERVER=other"}})
	write(t, filepath.Join(dir, "known"), b.one.KnownHosts()+b.other.KnownHosts())
	write(t, filepath.Join(dir, "empty"), "")
	b.words = strings.NewReplacer("{dir}", dir, "{key}", key, "{known}", filepath.Join(dir, "known"), "{empty}", filepath.Join(dir, "empty"),
		"{one}", fmt.Sprint(b.one.Port()), "{other}", fmt.Sprint(b.other.Port()))
	return b
}

// config writes an ssh_config in which text comes before what all rows need.
func (b *sideBySide) config(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(b.dir, name)
	write(t, file, b.words.Replace(text+`
Host *
	HostName 127.0.0.1
	Port {one}
	User admin
	IdentityFile {key}
	IdentityAgent none
	GlobalKnownHostsFile {empty}
	UserKnownHostsFile {known}
`))
	return file
}

// byDialer returns the server that a Dialer logs in to.
func (b *sideBySide) byDialer(t *testing.T, opts ssh.Options) (server string, err error) {
	t.Helper()
	opts.Home = b.dir
	d, err := ssh.NewDialer(opts)
	if err != nil {
		return "", err
	}
	defer d.Close()
	c, err := d.Dial(t.Context(), ssh.Target{Name: "n1"})
	if err != nil {
		return "", err
	}
	r := run(t, openShell(t, c), ssh.Command{Script: "echo $SERVER"})
	return strings.TrimSpace(string(r.Stdout)), nil
}

// A setting that cannot be honoured must not lead to another host.
func TestWithoutSSHASettingIsNamedThatOnlySSHCanEvaluate(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	config := b.config(t, "config", "Match exec true\nPort {other}")
	t.Setenv("PATH", t.TempDir())
	_, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{config}})
	e := dialError(t, err, ssh.StageResolve)
	if !strings.Contains(err.Error(), config+":1: Match exec") || !strings.Contains(e.HowTo().String(), "Install the OpenSSH client") ||
		b.one.Connections()+b.other.Connections() > 0 {
		t.Errorf("error %v with remedy %q", err, e.HowTo().String())
	}
}

// No process is started for a configuration that the parser here understands.
func TestASimpleConfigurationNeedsNoSSH(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	write(t, filepath.Join(b.dir, "bin", "ssh"), "#!/bin/sh\ntouch "+filepath.Join(b.dir, "started"))
	if err := os.Chmod(filepath.Join(b.dir, "bin", "ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Join(b.dir, "bin")+":"+os.Getenv("PATH"))
	if got, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{b.config(t, "config", "Match final host n2\nPort 1\nMatch host n1\nUser x")}}); got != "one" {
		t.Errorf("logged in to %q: %v", got, err)
	}
	if _, err := os.Stat(filepath.Join(b.dir, "started")); err == nil {
		t.Error("ssh was started")
	}
}

// Several files are read as one, each with what its first line says about all hosts.
func TestSSHReadsAllFiles(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	first := filepath.Join(b.dir, "a *[file]")
	write(t, first, "Host n2\nPort 1\n")
	config := b.config(t, "config", "Match exec true\nPort {other}")
	if got, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{first, config}}); got != "other" {
		t.Errorf("logged in to %q: %v", got, err)
	}
}

// The output of ssh counts even if its pipes stay open, as they also seem to on a busy machine.
func TestAMatchExecMayLeaveAProcessRunning(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	config := b.config(t, "config", "Match exec \"while test -d {dir}; do sleep 1; done &\"\nPort {other}")
	if got, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{config}, ConnectTimeout: time.Minute}); got != "other" {
		t.Errorf("logged in to %q: %v", got, err)
	}
}

// A name from the network gets into a shell's command by %h.
func TestANameThatAShellWouldObeyIsRefused(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	for _, config := range []string{"HostName %h\nProxyCommand echo %h", "Match exec \"echo %h\"\nPort 1"} {
		for _, host := range []string{"x;touch {dir}/obeyed", "x$(touch {dir}/obeyed)", "-oProxyCommand=touch {dir}/obeyed"} {
			d := newDialer(t, ssh.Options{ConfigFiles: []string{b.config(t, "config", config)}})
			_, err := d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{b.words.Replace(host)}})
			if err == nil || !strings.Contains(err.Error(), "contains invalid characters") {
				t.Errorf("%s: error %v", host, err)
			}
		}
	}
	if _, err := os.Stat(filepath.Join(b.dir, "obeyed")); err == nil {
		t.Error("a shell obeyed it")
	}
}

// What a ProxyCommand was started for is over when the connection is.
func TestAProxyCommandEndsWithTheConnection(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	config := b.config(t, "config", "ProxyCommand bash -c 'echo $$ >{dir}/pid; exec 3<>/dev/tcp/%h/%p; cat <&3 & cat >&3; wait; sleep 1000'")
	if got, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{config}}); got != "one" {
		t.Fatalf("logged in to %q: %v", got, err)
	}
	pid, err := os.ReadFile(filepath.Join(b.dir, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the command has ended", func() bool {
		_, err := os.Stat("/proc/" + strings.TrimSpace(string(pid)))
		return err != nil
	})
}

func TestAProxyCommandThatIgnoresTheHangupIsKilled(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	config := b.config(t, "config", `ProxyCommand bash -c 'trap "" HUP TERM; echo $$ >{dir}/pid; exec 3<>/dev/tcp/%h/%p; cat <&3 & cat >&3; sleep 60'`)
	if got, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{config}}); got != "one" {
		t.Fatalf("logged in to %q: %v", got, err)
	}
	pid, err := os.ReadFile(filepath.Join(b.dir, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the command has ended", func() bool {
		_, err := os.Stat("/proc/" + strings.TrimSpace(string(pid)))
		return err != nil
	})
}

// An sshd may be so old that the two have no safe algorithm in common.
func TestAnOldServer(t *testing.T) {
	key, public := newKeyFile(t, filepath.Join(t.TempDir(), "key"), "")
	old := sshtest.New(t, sshtest.Config{Authorized: []gossh.PublicKey{public}, Algorithms: gossh.Config{KeyExchanges: []string{gossh.InsecureKeyExchangeDH1SHA1}}})
	e := dialError(t, logIn(t, old, "", "", ssh.Options{Identities: []string{key}}), ssh.StageHandshake)
	const setting = "KexAlgorithms +diffie-hellman-group1-sha1"
	if !strings.Contains(e.HowTo().String(), setting) {
		t.Errorf("error %v with remedy %q, want one with %q", e, e.HowTo().String(), setting)
	}
	if err := logIn(t, old, "", setting, ssh.Options{Identities: []string{key}}); err != nil {
		t.Error(err)
	}
}
