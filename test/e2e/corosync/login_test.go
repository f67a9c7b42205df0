//go:build linux && node

package corosync

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/termtest"
)

// loginSite is a lab whose nodes take no keys, with a user who knows the passwords.
type loginSite struct {
	*site.Site
	passwords map[string]string // by user
	config    string            // an ssh_config without keys
	shown     strings.Builder   // all that clusterctl has shown and logged
}

// newLoginSite makes the nodes take passwords only, also for sudo.
func newLoginSite(t *testing.T) *loginSite {
	t.Helper()
	s := &loginSite{Site: site.New(t, lab.Options{Nodes: 2}), passwords: map[string]string{"root": rand.Text(), "admin": rand.Text()}}
	s.AdminHome = t.TempDir()
	s.config = filepath.Join(s.AdminHome, ".ssh", "config")
	config := "IdentityAgent none\nControlPath " + s.AdminHome + "/%n\n"
	for _, n := range s.Nodes() {
		config += fmt.Sprintf("Host %s\n\tHostName %s\n", n.Name(), n.Addr(lab.Mgmt))
	}
	config += "Host *\n\tUserKnownHostsFile " + s.AdminHome + "/.ssh/known_hosts\n"
	s.Try(os.Mkdir(filepath.Dir(s.config), 0o700), os.WriteFile(s.config, []byte(config), 0o600))
	for _, n := range s.Nodes() {
		s.Try(n.WriteFile("/root/passwords", fmt.Appendf(nil, "root:%s\nadmin:%s\n", s.passwords["root"], s.passwords["admin"]), 0o600))
		s.On(n.Name(), `chpasswd </root/passwords && rm /root/passwords /root/.ssh/authorized_keys /home/admin/.ssh/authorized_keys
echo 'PermitRootLogin yes' >/etc/ssh/sshd_config.d/password.conf
echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin
systemctl restart ssh`)
	}
	return s
}

// run runs a program, with someone at its terminal who knows a user's password. It returns the questions.
func (s *loginSite) run(code int, user string, cmd *exec.Cmd) (asked []string) {
	s.T.Helper()
	u := termtest.User{Answers: [][2]string{
		{"[y/N] ", "y"},
		{"(yes/no/[fingerprint])? ", "yes"},
		{"'s password: ", s.passwords[user]},
		{"[sudo] password for ", s.passwords[user]},
		{"q to quit", "q"},
	}}
	screen, _ := u.Run(s.T, cmd)
	s.shown.WriteString(screen)
	if now := cmd.ProcessState.ExitCode(); now != code {
		s.T.Fatalf("%q: want exit code %d, got %d:\n%s", cmd.Args[len(cmd.Args)-3:], code, now, screen)
	}
	return u.Asked
}

// passwordWatch looks for passwords where all users of a machine can see them: in the arguments of processes, and in their
// environment. The nodes' processes are seen from here too.
type passwordWatch struct {
	stop  chan struct{}
	ended sync.WaitGroup
	found map[string]bool
}

func watchForPasswords(passwords map[string]string) *passwordWatch {
	w := &passwordWatch{stop: make(chan struct{}), found: map[string]bool{}}
	w.ended.Go(func() {
		looks := map[string]int{} // at each process; a few are enough, and they are dear
		for {
			processes, _ := os.ReadDir("/proc")
			for _, p := range processes {
				if id := p.Name(); id[0] < '0' || id[0] > '9' || looks[id] == 3 {
					continue
				}
				looks[p.Name()]++
				arguments, _ := os.ReadFile(filepath.Join("/proc", p.Name(), "cmdline")) // the process may have ended
				environment, _ := os.ReadFile(filepath.Join("/proc", p.Name(), "environ"))
				for user, password := range passwords {
					if bytes.Contains(arguments, []byte(password)) || bytes.Contains(environment, []byte(password)) {
						w.found[fmt.Sprintf("%s's in %q", user, arguments)] = true
					}
				}
			}
			select {
			case <-w.stop:
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	return w
}

// end returns where passwords were seen.
func (w *passwordWatch) end() (found []string) {
	close(w.stop)
	w.ended.Wait()
	for place := range w.found {
		found = append(found, place)
	}
	return found
}

// noPasswordLeft looks for the passwords in what was shown, in the user's files, and on the nodes' disks and in their logs.
func (s *loginSite) noPasswordLeft() {
	s.T.Helper()
	has := func(text string) bool {
		return strings.Contains(text, s.passwords["root"]) || strings.Contains(text, s.passwords["admin"])
	}
	if has(s.shown.String()) {
		s.T.Errorf("clusterctl has shown a password:\n%s", &s.shown)
	}
	s.Try(filepath.WalkDir(s.AdminHome, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(name)
		if has(string(data)) {
			s.T.Errorf("a password is in %s", name)
		}
		return err
	}))
	for _, n := range s.Nodes() {
		journal, err := n.Journal(s.T.Context())
		if err != nil || len(journal) == 0 || has(journal) {
			s.T.Errorf("%s: a password is in the journal of %d bytes, or it cannot be read: %v", n.Name(), len(journal), err)
		}
		search := n.Command(s.T.Context(), "grep", "-rlFD", "skip", "-f", "-", "/etc", "/var", "/home", "/root", "/run", "/tmp")
		search.Stdin = strings.NewReader(s.passwords["root"] + "\n" + s.passwords["admin"] + "\n")
		if files, _ := search.Output(); len(files) > 0 || search.ProcessState.ExitCode() == 0 {
			s.T.Errorf("%s: a password is in %s", n.Name(), files)
		}
	}
}

// An admin without keys does all that one with keys does, and no password stays anywhere.
//
//suite:containers 20s short
func TestNodeLoginsThatAsk(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t)
	s.changesAsked("admin", 1, "--sudo")
	s.checksHostIP()
}

// changesAsked creates and changes a cluster as a user with these flags, of whom each command asks so many passwords.
func (s *loginSite) changesAsked(user string, questions int, flags ...string) {
	t := s.T
	w := watchForPasswords(s.passwords)
	ctl := func(code int, args ...string) {
		t.Helper()
		asked := s.run(code, user, s.CtlCommand(t.Context(), slices.Concat(args, flags, []string{"-l", user})...))
		asked = slices.DeleteFunc(asked, func(q string) bool { return !strings.Contains(q, " password") })
		if len(asked) != questions {
			t.Errorf("%q asks for %d passwords, want %d: %q", args, len(asked), questions, asked)
		}
	}
	ctl(0, "create", "prod", "n1", "n2", "--link", s.Net(0).String(), "-v")
	s.On("n2", blockBackup)
	ctl(cli.ExitPartial, "-H", "n1", "conf", "set", "totem.token", "7000", "-v")
	s.On("n2", unblockBackup)
	ctl(0, "-H", "n1", "op", "undo", "--yes", "-v")
	ctl(0, "-H", "n1", "status", "--watch")
	if conf := conf(s.Site, "n1"); strings.Contains(conf, "7000") {
		t.Errorf("it was not undone:\n%s", conf)
	}
	s.noPasswordLeft()
	if found := w.end(); len(found) > 0 {
		t.Errorf("processes have passwords: %s", strings.Join(found, "; "))
	}
}

// checksHostIP compares what CheckHostIP does with ssh(1), which leaves it out on loopback.
func (s *loginSite) checksHostIP() {
	s.T.Helper()
	n1, n2 := s.Node("n1"), s.Node("n2")
	keyOf := func(n *lab.Node) string { return s.On(n.Name(), "cut -d' ' -f1,2 /etc/ssh/ssh_host_ed25519_key.pub") }
	known, config := filepath.Join(s.AdminHome, "known"), filepath.Join(s.AdminHome, "by-name")
	settings := "CheckHostIP yes\nStrictHostKeyChecking yes\nBatchMode yes\nIdentityAgent none\nUserKnownHostsFile " + known + "\n"
	s.Try(os.WriteFile(config, []byte(settings), 0o600))
	for owner, want := range map[*lab.Node]string{n1: "Permission denied", n2: "differs from the key for the IP address"} {
		lines := "n1 " + keyOf(n1)
		for _, address := range []string{n1.Addr(lab.Mgmt).String(), n1.Addr(0).String()} {
			lines += address + " " + keyOf(owner)
		}
		s.Try(os.WriteFile(known, []byte(lines), 0o600))
		out, _ := s.Command(s.T.Context(), "/usr/bin/ssh", "-F", config, "root@n1", "true").CombinedOutput()
		r := s.Must(cli.ExitUnreachable, "-F", config, "-H", "root@n1", "status")
		if isChanged := strings.Contains(r.Err, "CheckHostIP"); !strings.Contains(string(out), want) || isChanged != (owner == n2) {
			s.T.Errorf("the address has the key of %s: ssh says %s, clusterctl %v", owner.Name(), out, r)
		}
	}
}
