//go:build unix

package ssh_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"clusterctl/ssh"
	"clusterctl/test/sshtest"
)

// person answers the questions of a Dialer, and notes them.
type person struct {
	mu        sync.Mutex
	password  string
	trusts    string
	questions []string
}

func (u *person) ask(question string, secret bool) (string, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.questions = append(u.questions, question)
	switch {
	case strings.Contains(question, "[y/N]") && !secret:
		return u.trusts, nil
	case strings.Contains(question, "password") && secret:
		return u.password, nil
	}
	return "", errors.New("a strange question: " + question)
}

// Each row is a server that asks. ssh(1) gets the same answers from SSH_ASKPASS.
func TestADialerAsksWhatSSHAsks(t *testing.T) {
	const right, wrong = "s3cret $x'", "wrong"
	for _, tt := range []struct {
		name     string
		server   sshtest.Config
		config   string
		password string
		want     string
	}{
		{"a password", sshtest.Config{Password: right}, "PubkeyAuthentication no", right, "one"},
		{"a password after a key that is refused", sshtest.Config{Password: right}, "", right, "one"},
		{"a wrong password", sshtest.Config{Password: right}, "PubkeyAuthentication no", wrong, ""},
		{"keyboard-interactive", sshtest.Config{Password: right, Asks: true}, "PubkeyAuthentication no", right, "one"},
		{"keyboard-interactive with a wrong password", sshtest.Config{Password: right, Asks: true}, "PubkeyAuthentication no", wrong, ""},
		{"a key and then a password", sshtest.Config{Password: right, KeyFirst: true}, "", right, "one"},
		{"a key and then keyboard-interactive", sshtest.Config{Password: right, KeyFirst: true, Asks: true}, "", right, "one"},
		{"BatchMode", sshtest.Config{Password: right}, "BatchMode yes\nPubkeyAuthentication no", right, ""},
		{"PasswordAuthentication no", sshtest.Config{Password: right}, "PasswordAuthentication no\nPubkeyAuthentication no", right, ""},
		{"PreferredAuthentications", sshtest.Config{Password: right, KeyFirst: true}, "PreferredAuthentications publickey", right, ""},
		{"a new host", sshtest.Config{}, "UserKnownHostsFile {dir}/{row}", "", "one"},
		{"a new host with StrictHostKeyChecking yes", sshtest.Config{}, "StrictHostKeyChecking yes\nUserKnownHostsFile {dir}/{row}", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newSideBySide(t, tt.server)
			answer := filepath.Join(b.dir, "askpass")
			write(t, answer, "#!/bin/sh\ncase $1 in *yes/no*) echo yes;; *) cat "+answer+".txt;; esac\n")
			write(t, answer+".txt", tt.password+"\n")
			if err := os.Chmod(answer, 0o700); err != nil {
				t.Fatal(err)
			}
			cmd := exec.CommandContext(t.Context(), "ssh", "-F", b.config(t, "ssh", strings.ReplaceAll(tt.config, "{row}", "known-ssh")), "n1", "echo $SERVER")
			cmd.Env = append(os.Environ(), "SSH_ASKPASS="+answer, "SSH_ASKPASS_REQUIRE=force")
			var message strings.Builder
			cmd.Stderr = &message
			out, err := cmd.Output()
			if errors.Is(err, exec.ErrNotFound) {
				t.Fatal("this test compares with ssh(1): install OpenSSH's client")
			}
			u := &person{password: tt.password, trusts: "yes"}
			got, err := b.byDialer(t, ssh.Options{Ask: u.ask, ConfigFiles: []string{b.config(t, "dialer", strings.ReplaceAll(tt.config, "{row}", "known-dialer"))}})
			if want := strings.TrimSpace(string(out)); want != tt.want || got != tt.want {
				t.Errorf("ssh logs in to %q, a Dialer to %q, want %q\nssh: %sDialer: %v, asked %q", want, got, tt.want, &message, err, u.questions)
			}
			if err != nil && strings.Contains(err.Error(), right) {
				t.Errorf("the error has the password: %v", err)
			}
		})
	}
}

// hosts starts servers that are alike, and returns their targets.
func hosts(t *testing.T, n int, config sshtest.Config) (servers []*sshtest.Server, targets []ssh.Target) {
	t.Helper()
	for i := range n {
		config.HostKeys = []gossh.Signer{sshtest.NewKey(t)}
		s := sshtest.New(t, config)
		servers, targets = append(servers, s), append(targets, ssh.Target{Name: fmt.Sprint("n", i+1), Addresses: []string{"root@" + s.Addr()}})
	}
	return servers, targets
}

// dialAll dials all targets at a time.
func dialAll(t *testing.T, d *ssh.Dialer, targets []ssh.Target) []error {
	t.Helper()
	errs := make([]error, len(targets))
	var wg sync.WaitGroup
	for i, target := range targets {
		wg.Go(func() { _, errs[i] = d.Dial(t.Context(), target) })
	}
	wg.Wait()
	return errs
}

// dialNewHosts is dialAll, but the user is not asked about host keys before all dials have begun.
func dialNewHosts(t *testing.T, d *ssh.Dialer, servers []*sshtest.Server, targets []ssh.Target) []error {
	t.Helper()
	release := ssh.HoldQuestion(d)
	errs := make(chan []error, 1)
	go func() { errs <- dialAll(t, d, targets) }()
	for _, s := range servers {
		eventually(t, "each host is dialled", func() bool { return s.Connections() > 0 })
	}
	release()
	return <-errs
}

func TestThirtyHostsCostTwoQuestions(t *testing.T) {
	servers, targets := hosts(t, 30, sshtest.Config{Password: "s3cret"})
	u := &person{password: "s3cret", trusts: "y"}
	known := filepath.Join(t.TempDir(), "known_hosts")
	opts := ssh.Options{KnownHosts: []string{known}, Ask: u.ask, Answers: &ssh.Answers{}}
	d := newDialer(t, opts)
	if err := errors.Join(dialNewHosts(t, d, servers, targets)...); err != nil {
		t.Fatal(err)
	}
	if len(u.questions) != 2 {
		t.Errorf("%d questions, want one for all host keys and one for the password:\n%s", len(u.questions), strings.Join(u.questions, "\n"))
	}
	for _, s := range servers {
		if !strings.Contains(u.questions[0], fmt.Sprintf("[127.0.0.1]:%d: ssh-ed25519 SHA256:", s.Port())) {
			t.Errorf("the question leaves out %s:\n%s", s.Addr(), u.questions[0])
		}
	}

	for _, s := range servers {
		s.Drop()
	}
	eventually(t, "all are connected again", func() bool { return errors.Join(dialAll(t, d, targets)...) == nil && servers[0].Connections() > 1 })
	if err := errors.Join(dialAll(t, newDialer(t, opts), targets)...); err != nil { // another one, with the same Answers
		t.Fatal(err)
	}
	if len(u.questions) != 2 {
		t.Errorf("asked again: %q", u.questions[2:])
	}
}

// A password that is wrong on one host is not sent to all, which might lock the user out.
func TestAWrongPasswordIsNotTriedEverywhere(t *testing.T) {
	servers, targets := hosts(t, 10, sshtest.Config{Password: "s3cret"})
	u := &person{password: "wrong"}
	d := newDialer(t, ssh.Options{Ask: u.ask}, servers...)
	for _, err := range dialAll(t, d, targets) {
		if !errors.Is(err, ssh.ErrAuth) && !strings.Contains(fmt.Sprint(err), "incorrect password") {
			t.Errorf("error %v", err)
		}
	}
	tried := 0
	for _, s := range servers {
		tried += s.Passwords()
	}
	if len(u.questions) != 3 || tried != 3 {
		t.Errorf("%d questions and %d tries, want 3 and 3", len(u.questions), tried)
	}
}

func TestAHostThatIsNotTrustedStaysUnknown(t *testing.T) {
	servers, targets := hosts(t, 1, sshtest.Config{Password: "s3cret"})
	known := filepath.Join(t.TempDir(), "known_hosts")
	u := &person{trusts: ""}
	d := newDialer(t, ssh.Options{Ask: u.ask, KnownHosts: []string{known}})
	_, err := d.Dial(t.Context(), targets[0])
	if _, again := d.Dial(t.Context(), targets[0]); again == nil || len(u.questions) != 1 {
		t.Errorf("error %v, asked %q", again, u.questions)
	}
	if dialError(t, err, ssh.StageHostKey); !errors.Is(err, ssh.ErrUnknownHostKey) || servers[0].Passwords() > 0 {
		t.Errorf("error %v", err)
	}
	if _, err := os.Stat(known); err == nil {
		t.Error("it was added to known_hosts")
	}
}

// sshd ends a connection on which nobody logs in for some time, its LoginGraceTime.
func TestAUserMayThinkForLongerThanSshdWaits(t *testing.T) {
	servers, targets := hosts(t, 1, sshtest.Config{Password: "s3cret"})
	asked := 0
	d := newDialer(t, ssh.Options{Ask: func(string, bool) (string, error) {
		asked++
		servers[0].Drop()
		return "s3cret", nil
	}}, servers...)
	ssh.SetLoginGrace(d, 0)
	if _, err := d.Dial(t.Context(), targets[0]); err != nil || asked != 1 {
		t.Errorf("error %v, asked %d times", err, asked)
	}
}

func TestWithoutAUserAHostThatWantsAPasswordIsNamed(t *testing.T) {
	servers, targets := hosts(t, 1, sshtest.Config{Password: "s3cret"})
	file := filepath.Join(t.TempDir(), "config")
	write(t, file, "IdentityAgent none\n")
	_, err := newDialer(t, ssh.Options{ConfigFiles: []string{file}}, servers...).Dial(t.Context(), targets[0])
	e := dialError(t, err, ssh.StageAuth)
	if !errors.Is(err, ssh.ErrAuth) || !strings.Contains(err.Error()+e.HowTo().String(), "password") || !strings.Contains(e.HowTo().String(), "terminal") {
		t.Errorf("error %v with remedy %q", err, e.HowTo().String())
	}
}

// One key that cannot sign is no reason not to try the next.
func TestTheNextKeyIsTriedWhenOneCannotBeUsed(t *testing.T) {
	dir := t.TempDir()
	locked, first := newKeyFile(t, filepath.Join(dir, "locked"), "secret")
	open, second := newKeyFile(t, filepath.Join(dir, "open"), "")
	server := sshtest.New(t, sshtest.Config{Authorized: []gossh.PublicKey{first, second}})
	err := logIn(t, server, "", "", ssh.Options{Identities: []string{locked, open}, Ask: func(string, bool) (string, error) {
		return "", errors.New("skipped")
	}})
	if err != nil {
		t.Error(err)
	}
}

// sshd shuts out who fails too often. So a machine that refuses a login is not asked again by its other addresses, nor
// after it has said that it takes none.
func TestARefusedLoginIsNotRepeated(t *testing.T) {
	key, _ := newKeyFile(t, filepath.Join(t.TempDir(), "key"), "")
	t.Run("by another address", func(t *testing.T) {
		host := sshtest.NewKey(t)
		one := sshtest.New(t, sshtest.Config{HostKeys: []gossh.Signer{host}})
		two := sshtest.New(t, sshtest.Config{HostKeys: []gossh.Signer{host}})
		d := newDialer(t, ssh.Options{Identities: []string{key}}, one, two)
		_, err := d.Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{one.Addr(), two.Addr()}})
		dialError(t, err, ssh.StageAuth)
		eventually(t, "a server has noticed", func() bool { return one.Refusals()+two.Refusals() > 0 })
		if one.Refusals()+two.Refusals() != 1 {
			t.Errorf("%d and %d logins refused, want one: %v", one.Refusals(), two.Refusals(), err)
		}
	})
	t.Run("in the time of a penalty", func(t *testing.T) {
		server := sshtest.New(t, sshtest.Config{Greeting: "Not allowed at this time\r\n"})
		_, err := newDialer(t, ssh.Options{Identities: []string{key}}, server).Dial(t.Context(), ssh.Target{Name: "n1", Addresses: []string{server.Addr()}})
		e := dialError(t, err, ssh.StageHandshake)
		if server.Connections() != 1 || !strings.Contains(err.Error(), "PerSourcePenalties") || !strings.Contains(e.HowTo().String(), "Wait") {
			t.Errorf("%d connections, error %v with remedy %q", server.Connections(), err, e.HowTo().String())
		}
	})
}

// The fake sudo asks as sudo -S does, and runs the command when the password is right.
func TestSudoWithAPassword(t *testing.T) {
	bin := t.TempDir()
	write(t, filepath.Join(bin, "sudo"), `#!/bin/bash
[ "$1" = -n ] && { echo 'sudo: a password is required' >&2; exit 1; }
[ "$1 $2 $3" = "-k -S -p" ] || exit 2
for i in 1 2 3; do
	printf %s "$4" >&2
	IFS= read -r password || exit 1
	if [ "$password" = "s3cret \$x" ]; then
		shift 5
		VIA=sudo exec "$@"
	fi
	echo 'Sorry, try again.' >&2
done
echo 'sudo: 3 incorrect password attempts' >&2
exit 1
`)
	if err := os.Chmod(filepath.Join(bin, "sudo"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, password string
		want           string
		questions      int
	}{
		{"right", "s3cret $x", "sudo\n", 1},
		{"wrong", "wrong", "", 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			u := &person{password: tt.password}
			d, server := connected(t, sshtest.Config{Env: []string{"PATH=" + bin + ":/usr/bin:/bin"}}, ssh.Options{Sudo: true, Login: "admin", Ask: u.ask, ConnectTimeout: time.Minute})
			for range 3 {
				s, err := dial(t, d, server).Shell(t.Context())
				if err != nil {
					if tt.want != "" || !strings.Contains(err.Error(), "password") {
						t.Error(err)
					}
					continue
				}
				if r := run(t, s, ssh.Command{Script: "echo $VIA"}); string(r.Stdout) != tt.want {
					t.Errorf("it runs under %q", r.Stdout)
				}
				s.Close()
			}
			if len(u.questions) != tt.questions {
				t.Errorf("asked %q, want %d questions", u.questions, tt.questions)
			}
		})
	}
}

func TestPasswordsAreNotSharedWithOutsiders(t *testing.T) {
	nodes, targets := hosts(t, 3, sshtest.Config{Password: "nodes"})
	outsiders, others := hosts(t, 2, sshtest.Config{Password: "others"})
	arbiter, jump := others[0], others[1]
	arbiter.IsOutsider = true

	u := &person{password: "nodes"}
	opts := ssh.Options{KnownHosts: []string{filepath.Join(t.TempDir(), "known_hosts")}, AcceptNew: true, Ask: u.ask, Answers: &ssh.Answers{}}
	connect := func(target ssh.Target) {
		t.Helper()
		if _, err := newDialer(t, opts).Dial(t.Context(), target); err != nil {
			t.Fatal(err)
		}
	}
	connect(targets[0])
	u.password = "others"
	connect(arbiter)
	connect(targets[1])
	opts.Jump = jump.Addresses[0]
	connect(targets[2])

	for i, s := range append(nodes, outsiders...) {
		if s.Passwords() != 1 {
			t.Errorf("host %d was sent %d passwords, want only its own", i, s.Passwords())
		}
	}
	connect(arbiter)
	if len(u.questions) != 3 {
		t.Errorf("asked %q, want one question each for the nodes, the arbiter and the jump host", u.questions)
	}
}
