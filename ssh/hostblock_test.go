package ssh_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/ssh"
)

// odd are endpoints whose values need care in ssh_config.
var odd = map[string]ssh.Endpoint{
	"plain": {HostName: "10.0.0.1", User: "root", Port: 22, UserKnownHostsFiles: []string{"/root/.ssh/known_hosts"}},
	"oneil": {HostName: "10.0.0.2", User: `DOM\neil`, Port: 2222, HostKeyAlias: "n2 alias", ProxyJump: "me@gate:22,inner",
		IdentityFiles: []string{"/home/o'neil/key", `/home/a "b"/key`, `/home/a\b/key`, `/home/a\\b/k#`, "/home/50%/key"}, IdentitiesOnly: true,
		CertificateFiles: []string{"/home/o'neil/key-cert.pub"}, IdentityAgent: "/run/o'neil/50%/agent", UserKnownHostsFiles: []string{"/home/o'neil/known hosts", "/x#y"}},
	"behind a command": {HostName: "10.0.0.4", User: "root", Port: 22, ProxyCommand: `sh -c 'nc "%h" %p' #x`, UserKnownHostsFiles: []string{"/k"},
		GlobalKnownHostsFiles: []string{"/all hosts", "/more"}, KnownHostsCommand: []string{"/bin/find", "a b", "%H"}, RevokedHostKeys: "/revoked keys",
		AddressFamily: "inet", BindAddress: "10.0.0.9", BindInterface: "eth1", NewHostKeys: "accept", LoginMethods: []string{"password"}, Algorithms: map[string]string{"KexAlgorithms": "+diffie-hellman-group1-sha1"}},
	"with space": {HostName: "fe80::1%eth0", User: "root", Port: 22, UserKnownHostsFiles: []string{"/k"}},
	`a"b#c%d`:    {HostName: "10.0.0.3", User: "root", Port: 22, UserKnownHostsFiles: []string{"/k"}},
}

// writeBlocks writes the blocks of odd into a file.
func writeBlocks(t *testing.T) (file string, names []string) {
	t.Helper()
	var text strings.Builder
	for name, e := range odd {
		block, err := e.HostBlock(name)
		if err != nil {
			t.Fatal(err)
		}
		text.WriteString(block)
		names = append(names, name)
	}
	if got := ssh.HostNames(text.String()); !slices.Equal(got, names) {
		t.Errorf("the hosts are %q, want %q", got, names)
	}
	file = filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return file, names
}

func TestAHostBlockLeadsWhereTheEndpointDid(t *testing.T) {
	file, names := writeBlocks(t)
	d, err := ssh.NewDialer(ssh.Options{ConfigFiles: []string{file}, Home: "/nonexistent"})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		want := odd[name]
		want.Host = name
		if diff := cmp.Diff(want, d.Effective(name)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// ssh(1) reads the same. It prints file names with their % tokens, which it expands later.
func TestSSHReadsAHostBlockAsWeDo(t *testing.T) {
	program, err := exec.LookPath("ssh")
	if err != nil {
		t.Fatal("this test compares with ssh(1): install OpenSSH's client")
	}
	file, _ := writeBlocks(t)
	out, err := exec.Command(program, "-G", "-F", file, "oneil").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	lines := strings.Split(string(out), "\n")
	for _, want := range []string{
		"hostname 10.0.0.2", `user DOM\neil`, "port 2222", "hostkeyalias n2 alias", "proxyjump me@gate:22,inner",
		"identityfile /home/o'neil/key", `identityfile /home/a "b"/key`, `identityfile /home/a\b/key`, `identityfile /home/a\\b/k#`, "identityfile /home/50%%/key",
		"certificatefile /home/o'neil/key-cert.pub", "identityagent /run/o'neil/50%/agent", "userknownhostsfile /home/o'neil/known hosts /x#y",
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("ssh -G does not print %q:\n%s", want, out)
		}
	}
}

func TestWhatSSHConfigCannotExpressIsRefused(t *testing.T) {
	for _, tt := range []struct {
		name     string
		endpoint ssh.Endpoint
		want     string
	}{
		{"n*", ssh.Endpoint{HostName: "10.0.0.1"}, "wildcard"},
		{"!n1", ssh.Endpoint{HostName: "10.0.0.1"}, "wildcard"},
		{"", ssh.Endpoint{HostName: "10.0.0.1"}, "empty"},
		{"n1\nProxyCommand touch x", ssh.Endpoint{HostName: "10.0.0.1"}, "control character"},
		{"n1", ssh.Endpoint{HostName: "10.0.0.1\rProxyCommand touch x"}, "control character"},
		{"n1", ssh.Endpoint{HostName: "10.0.0.1", IdentityFiles: []string{"/home/${HOME}"}}, "variable"},
		{"n1", ssh.Endpoint{HostName: "10.0.0.1", ProxyJump: `"gate"`}, "jump host"},
		{"n1", ssh.Endpoint{HostName: "10.0.0.1", HostKeyAlias: "%h"}, "alias"},
	} {
		if block, err := tt.endpoint.HostBlock(tt.name); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: error %v, want one with %q; wrote %q", tt.name, err, tt.want, block)
		}
	}
}
