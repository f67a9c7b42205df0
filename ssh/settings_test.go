//go:build unix

package ssh_test

import (
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

// The flag counts, and without one the setting of ssh_config.
func TestConnectTimeoutOfSSHConfig(t *testing.T) {
	t.Parallel()
	mute := sshtest.New(t, sshtest.Config{Hang: sshtest.AfterTCP})
	config := func(seconds string) []string {
		file := filepath.Join(t.TempDir(), "config")
		write(t, file, "IdentityAgent none\nConnectTimeout "+seconds)
		return []string{file}
	}
	for _, tt := range []struct {
		name string
		opts ssh.Options
		want string
	}{
		{"setting", ssh.Options{ConfigFiles: config("1")}, "timed out after 1s"},
		{"flag", ssh.Options{ConfigFiles: config("30"), ConnectTimeout: 200 * time.Millisecond}, "timed out after 200ms"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := newDialer(t, tt.opts).Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{mute.Addr()}})
			if !errors.Is(err, ssh.ErrTimeout) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %v, want one with %q", err, tt.want)
			}
		})
	}
}

func TestHashKnownHosts(t *testing.T) {
	dir := t.TempDir()
	known, config := filepath.Join(dir, "known_hosts"), filepath.Join(dir, "config")
	write(t, config, "IdentityAgent none\nHashKnownHosts yes\nStrictHostKeyChecking accept-new\n")
	key, public := newKeyFile(t, filepath.Join(dir, "key"), "")
	server := sshtest.New(t, sshtest.Config{Authorized: []gossh.PublicKey{public}})
	logIn := func(opts ssh.Options) {
		t.Helper()
		opts.Identities, opts.KnownHosts = []string{key}, []string{known}
		if _, err := newDialer(t, opts).Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{server.Addr()}}); err != nil {
			t.Error(err)
		}
	}
	logIn(ssh.Options{ConfigFiles: []string{config}})
	lines, err := os.ReadFile(known)
	if err != nil || !strings.HasPrefix(string(lines), "|1|") || strings.Contains(string(lines), "127.0.0.1") {
		t.Errorf("known_hosts has %q, %v", lines, err)
	}
	logIn(ssh.Options{}) // now the host is known
}

// The address of a name can change to that of another machine: an attack on DNS, or a mistake in it.
func TestCheckHostIP(t *testing.T) {
	keys := newHostKeys(t)
	ip := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 22}
	for _, tt := range []struct {
		name  string
		known string // what known_hosts has besides the host's name
		host  ssh.Endpoint
		wants error
		adds  string
	}{
		{"known with this key", "10.0.0.1 " + authorized(keys[0].PublicKey()), ssh.Endpoint{CheckHostIP: true}, nil, ""},
		{"known with another key", "10.0.0.1 " + authorized(keys[1].PublicKey()), ssh.Endpoint{CheckHostIP: true}, ssh.ErrHostKeyChanged, ""},
		{"known with another key, without the setting", "10.0.0.1 " + authorized(keys[1].PublicKey()), ssh.Endpoint{}, nil, ""},
		{"not known", "", ssh.Endpoint{CheckHostIP: true}, nil, "10.0.0.1 " + authorized(keys[0].PublicKey())},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "known_hosts")
			write(t, file, tt.known)
			tt.host.HostName, tt.host.Port, tt.host.UserKnownHostsFiles = "n1", 22, []string{file}
			if err := ssh.VerifyHostIP(newDialer(t, ssh.Options{}), tt.host, ip, keys[0].PublicKey()); !errors.Is(err, tt.wants) {
				t.Errorf("error %v, want %v", err, tt.wants)
			}
			if now, err := os.ReadFile(file); err != nil || string(now) != tt.known+tt.adds {
				t.Errorf("known_hosts has %q, %v", now, err)
			}
		})
	}
}

// securityKey writes the key file of a FIDO device, as ssh-keygen -t ed25519-sk does, and returns its name.
func securityKey(t *testing.T) string {
	t.Helper()
	const kind = "sk-ssh-ed25519@openssh.com"
	public := gossh.Marshal(struct {
		Kind        string
		Key         []byte
		Application string
	}{kind, make([]byte, 32), "ssh:"})
	private := gossh.Marshal(struct {
		Check1, Check2 uint32
		Kind           string
	}{1, 1, kind})
	data := append([]byte("openssh-key-v1\x00"), gossh.Marshal(struct {
		Cipher, KDF, Options string
		Count                uint32
		Public, Private      []byte
	}{"none", "none", "", 1, public, private})...)
	key, err := gossh.ParsePublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "id_ed25519_sk")
	write(t, file+".pub", authorized(key))
	write(t, file, string(pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: data})))
	return file
}

// What the client here cannot do, ssh(1) may: a refused login says so, if there is a sign of it.
func TestARefusedLoginNamesWhatOnlySSHCanDo(t *testing.T) {
	for config, want := range map[string]string{
		"IdentityFile " + securityKey(t): "a security key, add --ssh ssh",
		"PKCS11Provider /usr/lib/p11.so": "PKCS11Provider, add --ssh ssh",
		"ControlPath ~/.ssh/%C":          "ControlPath, add --ssh ssh",
		"GSSAPIAuthentication yes":       "", // many have it for all hosts, and this one does not take it
		"ControlPath none":               "",
	} {
		e := dialError(t, logIn(t, sshtest.New(t, sshtest.Config{}), "", config, ssh.Options{}), ssh.StageAuth)
		if !strings.Contains(e.HowTo().String(), want) || want == "" && strings.Contains(e.HowTo().String(), "--ssh") {
			t.Errorf("%s: error %v with remedy %q", config, e, e.HowTo().String())
		}
	}
}
