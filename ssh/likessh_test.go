//go:build unix

package ssh_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/ssh"
	"clusterctl/ssh/sshtest"
	gossh "golang.org/x/crypto/ssh"
)

// sideBySide is a place in which ssh(1) and a Dialer log in with the same configuration: two servers, one and other, and the
// files that rows name in braces.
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
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	b.words = strings.NewReplacer("{closed}", fmt.Sprint(closed.Addr().(*net.TCPAddr).Port), "{dir}", dir, "{key}", key, "{known}", filepath.Join(dir, "known"), "{empty}", filepath.Join(dir, "empty"),
		"{one}", fmt.Sprint(b.one.Port()), "{other}", fmt.Sprint(b.other.Port()),
		"{socket}", `bash -c 'exec 2>/dev/null 3<>/dev/tcp/%h/%p; cat <&3 & exec cat >&3'`)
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

// bySSH returns the server that ssh(1) logs in to, or "" and what it says.
func (b *sideBySide) bySSH(t *testing.T, config string) (server, message string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ssh", "-F", config, "-o", "BatchMode=yes", "n1", "echo $SERVER")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if errors.Is(err, exec.ErrNotFound) {
		t.Fatal("ssh is not installed: run hack/setup.sh")
	}
	return strings.TrimSpace(string(out)), stderr.String()
}

// byDialer does the same with a Dialer.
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

// Each row is a configuration with which ssh(1) and a Dialer must end at the same server, or at none.
func TestADialerLogsInWhereSSHDoes(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	public := func(s *sshtest.Server) string { return strings.SplitN(strings.TrimSpace(s.KnownHosts()), " ", 2)[1] }
	write(t, filepath.Join(b.dir, "revoked"), "# keys\n"+public(b.one)+"\n")
	write(t, filepath.Join(b.dir, "revoked other"), public(b.other)+"\n")
	if out, err := exec.Command("ssh-keygen", "-k", "-f", filepath.Join(b.dir, "krl"), filepath.Join(b.dir, "revoked")).CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v: %s", err, out)
	}
	write(t, filepath.Join(b.dir, "include", "a.conf"), "Port "+fmt.Sprint(b.other.Port()))
	if err := errors.Join(os.Mkdir(filepath.Join(b.dir, "include", "folder"), 0o700), os.Symlink("/nonexistent", filepath.Join(b.dir, "include", "link"))); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, config, want string }{
		{"a plain host", "", "one"},
		{"Match exec that is true", "Match host n1 exec \"test %n = n1\"\nPort {other}", "other"},
		{"Match exec that is false", "Match exec false\nPort {other}", "one"},
		{"Match exec for another host", "Match host n2 exec true\nPort {other}", "one"},
		{"Match final", "Match final host 127.0.0.1\nHostKeyAlias x\nMatch final all\nPort {other}\nHost 127.0.0.1\nPort {other}", ""},
		{"Match final sees HostName", "Match final originalhost n1 host 127.0.0.1\nIdentityFile /none\nHost n1\nHostName 127.0.0.1", "one"},
		{"Match with =", "Match originalhost=n1\nPort {other}", "other"},
		{"Match !final", "Match !final host n1\nPort {other}", "other"},
		{"CanonicalizeHostname", "CanonicalizeHostname yes\nCanonicalDomains invalid\nMatch exec true\nPort {other}", "other"},
		{"ProxyCommand", "ProxyCommand {socket}", "one"},
		{"ProxyCommand with tokens", "ProxyCommand test %n-%r-%% = n1-admin-% && {socket}", ""},
		{"ProxyCommand that fails", "ProxyCommand false", ""},
		{"ProxyCommand before ProxyJump", "ProxyCommand {socket}\nProxyJump 127.0.0.1:{closed}", "one"},
		{"ProxyJump before ProxyCommand", "Host n1\nProxyJump 127.0.0.1:{other}\nProxyCommand false", "one"},
		{"ProxyCommand none", "ProxyCommand none\nProxyCommand false", "one"},
		{"RevokedHostKeys", "RevokedHostKeys {dir}/revoked", ""},
		{"RevokedHostKeys with others", "RevokedHostKeys \"{dir}/revoked other\"", "one"},
		{"RevokedHostKeys with a revocation list", "RevokedHostKeys {dir}/krl", ""},
		{"RevokedHostKeys with a revocation list of others", "Port {other}\nRevokedHostKeys {dir}/krl", "other"},
		{"RevokedHostKeys that is not there", "RevokedHostKeys /nonexistent", ""},
		{"GlobalKnownHostsFile", "UserKnownHostsFile {empty}\nGlobalKnownHostsFile /none {known}", "one"},
		{"KnownHostsCommand", "UserKnownHostsFile {empty}\nKnownHostsCommand /bin/sh -c \"test %H = 127.0.0.1 -o %H = [127.0.0.1]:{one} && cat {known}\"", "one"},
		{"KnownHostsCommand that fails", "KnownHostsCommand /bin/false", ""},
		{"KnownHostsCommand that knows nothing", "UserKnownHostsFile {empty}\nKnownHostsCommand /bin/true", ""},
		{"an unknown host", "UserKnownHostsFile {empty}", ""},
		{"StrictHostKeyChecking yes", "UserKnownHostsFile {empty}\nStrictHostKeyChecking yes", ""},
		{"StrictHostKeyChecking accept-new", "UserKnownHostsFile {dir}/{row}\nStrictHostKeyChecking accept-new", "one"},
		{"StrictHostKeyChecking no", "UserKnownHostsFile /dev/null\nStrictHostKeyChecking no", "one"},
		{"StrictHostKeyChecking accept-new by ssh -G", "UserKnownHostsFile {dir}/{row}\nMatch exec true\nStrictHostKeyChecking accept-new", "one"},
		{"BindAddress", "BindAddress 127.0.0.2\nAddressFamily inet", "one"},
		{"BindAddress that is not ours", "BindAddress 192.0.2.1", ""},
		{"BindInterface", "BindInterface lo", "one"},
		{"AddressFamily of the other kind", "AddressFamily inet6", ""},
		{"a jump host as a URI", "Host n1\nProxyJump ssh://admin@127.0.0.1:{other}", "one"},
		{"Include with a folder and a dangling link", "Include {dir}/include/*", "other"},
		{"an algorithm that nobody has", "KexAlgorithms diffie-hellman-group-exchange-sha1", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bySSH, byDialer := strings.ReplaceAll(tt.config, "{row}", "known-ssh"), strings.ReplaceAll(tt.config, "{row}", "known-dialer")
			for _, file := range []string{"known-ssh", "known-dialer"} {
				os.Remove(filepath.Join(b.dir, file))
			}
			want, message := b.bySSH(t, b.config(t, "ssh", bySSH))
			got, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{b.config(t, "dialer", byDialer)}})
			if want != tt.want || got != tt.want {
				t.Errorf("ssh logs in to %q, a Dialer to %q, want %q\nssh: %sDialer: %v", want, got, tt.want, message, err)
			}
		})
	}
}

// A setting that cannot be honoured must not lead to another host.
func TestWithoutSSHASettingIsNamedThatOnlySSHCanEvaluate(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	config := b.config(t, "config", "Match exec true\nPort {other}")
	t.Setenv("PATH", t.TempDir())
	_, err := b.byDialer(t, ssh.Options{ConfigFiles: []string{config}})
	e := dialError(t, err, ssh.StageResolve)
	if !strings.Contains(err.Error(), config+":1: Match exec") || !strings.Contains(e.Remedy(), "install") || b.one.Connections()+b.other.Connections() > 0 {
		t.Errorf("error %v with remedy %q", err, e.Remedy())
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

// A name from the network gets into a shell's command by %h.
func TestANameThatAShellWouldObeyIsRefused(t *testing.T) {
	b := newSideBySide(t, sshtest.Config{})
	for _, config := range []string{"HostName %h\nProxyCommand echo %h", "Match exec \"echo %h\"\nPort 1"} {
		for _, host := range []string{"x;touch {dir}/obeyed", "x$(touch {dir}/obeyed)", "-oProxyCommand=touch {dir}/obeyed"} {
			d := newDialer(t, ssh.Options{ConfigFiles: []string{b.config(t, "config", config)}})
			_, err := d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{b.words.Replace(host)}})
			if err == nil || !strings.Contains(err.Error(), "means something to a shell") {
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
	if !strings.Contains(e.Remedy(), setting) {
		t.Errorf("error %v with remedy %q, want one with %q", e, e.Remedy(), setting)
	}
	if err := logIn(t, old, "", setting, ssh.Options{Identities: []string{key}}); err != nil {
		t.Error(err)
	}
}
