//go:build unix

package ssh_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	gossh "golang.org/x/crypto/ssh"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

func TestDetours(t *testing.T) {
	key, public := newKeyFile(t, filepath.Join(t.TempDir(), "key"), "")
	start := func(config sshtest.Config) *sshtest.Server {
		config.Authorized = []gossh.PublicKey{public}
		return sshtest.New(t, config)
	}
	jump, target := start(sshtest.Config{}), start(sshtest.Config{})
	stranger, dropping := start(sshtest.Config{}), start(sshtest.Config{DropFirst: 1000})
	keyOf := func(s *sshtest.Server, name string) string {
		_, key, _ := strings.Cut(s.KnownHosts(), " ")
		return name + " " + key
	}
	hosts := []string{"n1-mgmt", "n1"}
	for _, tt := range []struct {
		name, known string
		own         *sshtest.Server
		knownAs     []string
		opts        ssh.Options
		alias       string // under which the key was found; "": no detour is taken
		fault       error
	}{
		{name: "its own address answers", known: target.KnownHosts(), own: target, knownAs: hosts},
		{name: "the key is known under a later name", known: keyOf(target, "n1"), own: dropping, knownAs: hosts, alias: "n1"},
		{name: "by the ssh program", known: keyOf(target, "n1"), own: dropping, knownAs: hosts, alias: "n1",
			opts: ssh.Options{Program: "ssh -o BatchMode=yes"}},
		{name: "the first name is that of another machine", known: keyOf(stranger, "n1-mgmt") + keyOf(target, "n1"),
			own: dropping, knownAs: hosts, alias: "n1"},
		{name: "a new key", own: dropping, knownAs: hosts, opts: ssh.Options{AcceptNew: true},
			alias: fmt.Sprintf("[n1-mgmt]:%d", target.Port())},
		{name: "an unknown key", own: dropping, knownAs: hosts, fault: ssh.ErrUnknownHostKey},
		{name: "a changed key is not new under another name", known: keyOf(stranger, "n1"), own: dropping, knownAs: hosts,
			opts: ssh.Options{AcceptNew: true}, fault: ssh.ErrHostKeyChanged},
		{name: "a changed key is not new under another port", known: keyOf(stranger, "[n1]:2222"), own: dropping,
			knownAs: []string{"n1", "root@n1:2222"}, opts: ssh.Options{AcceptNew: true}, fault: ssh.ErrHostKeyChanged},
		{name: "the key of its own address has changed", known: keyOf(jump, fmt.Sprintf("[127.0.0.1]:%d", stranger.Port())) + keyOf(target, "n1"),
			own: stranger, knownAs: hosts, fault: ssh.ErrHostKeyChanged},
		{name: "only its usual key will do", own: dropping, opts: ssh.Options{AcceptNew: true}, fault: ssh.ErrUnknownHostKey},
	} {
		t.Run(tt.name, func(t *testing.T) {
			known := filepath.Join(t.TempDir(), "known")
			write(t, known, jump.KnownHosts()+tt.known)
			tt.opts.KnownHosts, tt.opts.Identities = []string{known}, []string{key}
			d := newDialer(t, tt.opts)
			sessions := jump.Sessions()
			_, err := d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{tt.own.Addr()}, Detours: func(context.Context) []ssh.Detour {
				return []ssh.Detour{{Jump: jump.Addr(), Host: "127.0.0.1", Login: target.Addr(), KnownAs: tt.knownAs}}
			}})
			if !errors.Is(err, tt.fault) {
				t.Fatalf("error %v, want %v", err, tt.fault)
			}
			if e, _ := d.DetourOf("n1"); e.HostKeyAlias != tt.alias {
				t.Errorf("the detour is %+v, want the alias %q", e, tt.alias)
			}
			if jump.Sessions() != sessions {
				t.Error("something ran on the jump host")
			}
		})
	}
}

func TestOnlyTheLoginOfAJumpHostIsBorrowed(t *testing.T) {
	key, public := newKeyFile(t, filepath.Join(t.TempDir(), "key"), "")
	target := sshtest.New(t, sshtest.Config{Authorized: []gossh.PublicKey{public}})
	_, hostKey, _ := strings.Cut(target.KnownHosts(), " ")
	for _, program := range []string{"", "ssh -o BatchMode=yes"} {
		for known, fault := range map[string]error{"": ssh.ErrUnknownHostKey, "n2 " + hostKey: nil} {
			home := t.TempDir()
			config := filepath.Join(home, "config")
			write(t, filepath.Join(home, "known_n1"), known)
			write(t, config, fmt.Sprintf(`Host n1
Port %[1]d
IdentityFile %[2]s
StrictHostKeyChecking no
UserKnownHostsFile %[3]s/known_n1
ProxyCommand false
Host *
IdentityAgent none
UserKnownHostsFile %[3]s/known
`, target.Port(), key, home))
			d := newDialer(t, ssh.Options{ConfigFiles: []string{config}, KnownHosts: []string{}, Program: program})
			_, err := d.Dial(t.Context(), ssh.Target{Name: "n2", OnlyDetours: true, Detours: func(context.Context) []ssh.Detour {
				return []ssh.Detour{{Host: "127.0.0.1", Login: "n2", UserOf: "n1", KnownAs: []string{"n2"}}}
			}})
			if !errors.Is(err, fault) {
				t.Errorf("program %q, known key %q: error %v, want %v", program, known, err, fault)
			}
		}
	}
}

func TestAJumpHostThatForbidsForwardingIsNamed(t *testing.T) {
	d, jump := connected(t, sshtest.Config{NoForward: true}, ssh.Options{})
	_, err := d.Dial(t.Context(), ssh.Target{Name: "n1", OnlyDetours: true, Detours: func(context.Context) []ssh.Detour {
		return []ssh.Detour{{Jump: jump.Addr(), Host: "127.0.0.1", Login: jump.Addr()}}
	}})
	if e := dialError(t, err, ssh.StageJump); !strings.Contains(e.HowTo().String(), "AllowTcpForwarding") {
		t.Errorf("%v; %s", e, e.HowTo().String())
	}
}

func TestAHostThatIsOffIsNotBlamedOnTheJumpHost(t *testing.T) {
	d, jump := connected(t, sshtest.Config{NoForward: true}, ssh.Options{})
	off, err := sshtest.Start(sshtest.Config{})
	if err != nil {
		t.Fatal(err)
	}
	off.Close()
	_, err = d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{off.Addr()}, Detours: func(context.Context) []ssh.Detour {
		return []ssh.Detour{{Jump: jump.Addr(), Host: "127.0.0.1", Login: off.Addr()}}
	}})
	remedy := dialError(t, err, ssh.StageTCP).HowTo().String()
	if !strings.HasPrefix(remedy, "Check that the host is up") || !strings.Contains(remedy, "AllowTcpForwarding") {
		t.Error(remedy)
	}
}

func TestAFailureIsToldOnce(t *testing.T) {
	server, err := sshtest.Start(sshtest.Config{})
	if err != nil {
		t.Fatal(err)
	}
	server.Close()
	_, err = newDialer(t, ssh.Options{}).Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{"admin@" + server.Addr(), server.Addr()}})
	address := fmt.Sprintf("127.0.0.1 port %d", server.Port())
	if text := dialError(t, err, ssh.StageTCP).Error(); strings.Count(text, address) != 1 {
		t.Error(text)
	}
}
