package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"clusterctl/test/nodetest"
	"clusterctl/test/sshtest"
	"clusterctl/test/termtest"
)

const rightPassword = "s3cret $x'"

// login is a case in which ssh(1) and clusterctl must have the same outcome. In texts, words in braces stand for what the test
// has made: {one} and {other} are the ports of two servers.
type login struct {
	name   string
	config string         // ssh_config, before what all cases need
	server sshtest.Config // of {one}
	env    []string

	password   string // what the user types for passwords; "" is the right one
	passphrase string
	distrusts  bool     // the user does not trust new hosts
	redirected bool     // input and output are not the terminal
	host       string   // after ssh and -H; "" is n1
	command    []string // of ssh, on the server
	flags      []string // of clusterctl

	want   string // the server that lets them in: "one", "other" or ""
	shows  string // what both show of the server's text
	leaves string // a file that both make on the server
	unlike string // why ssh(1) logs in to {one} here, and clusterctl does not
}

// loginTest has what ssh(1) and clusterctl find when they log in.
type loginTest struct {
	login
	dir        string // for this case only, {own}
	words      []string
	one, other *sshtest.Server
}

// newLoginTest starts the servers of a case, and writes the files that its configuration names. shared has those of all.
func newLoginTest(t *testing.T, l login, shared, hostname string) *loginTest {
	t.Helper()
	if l.server.Execute == nil && l.leaves == "" {
		l.server.Execute = endAtOnce
	}
	key, err := os.ReadFile(filepath.Join(shared, "key.pub"))
	if err != nil {
		t.Fatal(err)
	}
	public, _, _, _, err := gossh.ParseAuthorizedKey(key)
	if err != nil {
		t.Fatal(err)
	}
	own, err := os.MkdirTemp("", "login") // ssh(1) shows 100 characters of a key's name, and t.TempDir is long
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(own) })
	c := &loginTest{login: l, dir: own, one: sshtest.New(t, l.server),
		other: sshtest.New(t, sshtest.Config{Authorized: []gossh.PublicKey{public}, Execute: endAtOnce})}
	_, hostKey, _ := strings.Cut(c.one.KnownHosts(), " ")
	writeFile(t, filepath.Join(c.dir, "revoked"), "# keys\n"+hostKey)
	writeFile(t, filepath.Join(c.dir, "revoked other"), string(key))
	if strings.Contains(l.config, "{own}/krl") {
		if out, err := exec.Command("ssh-keygen", "-k", "-f", c.dir+"/krl", c.dir+"/revoked").CombinedOutput(); err != nil {
			t.Fatalf("ssh-keygen: %v: %s", err, out)
		}
	}
	writeFile(t, filepath.Join(c.dir, "empty"), "")
	writeFile(t, filepath.Join(c.dir, "include", "a.conf"), fmt.Sprint("Port ", c.other.Port()))
	short, _, _ := strings.Cut(hostname, ".")
	hash := fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, hostname+"127.0.0.1", c.one.Port(), "admin")))
	errs := []error{os.Mkdir(filepath.Join(c.dir, "include", "folder"), 0o700), os.Symlink("/nonexistent", filepath.Join(c.dir, "include", "link"))}
	for _, folder := range []string{filepath.Join(c.dir, "n1", short, fmt.Sprint(os.Getuid())), filepath.Join(c.dir, hash)} {
		errs = append(errs, os.MkdirAll(folder, 0o700), os.Symlink(filepath.Join(shared, "locked"), filepath.Join(folder, "locked")))
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	c.words = []string{"{one}", fmt.Sprint(c.one.Port()), "{other}", fmt.Sprint(c.other.Port()), "{dir}", shared, "{own}", c.dir,
		"{key}", filepath.Join(shared, "key"), "{empty}", filepath.Join(c.dir, "empty"),
		"{closed}", fmt.Sprint(closed.Addr().(*net.TCPAddr).Port),
		"{socket}", `bash -c 'exec 2>/dev/null 3<>/dev/tcp/%h/%p; cat <&3 & exec cat >&3'`}
	return c
}

// try runs cmd with a user at its terminal, and returns the server that it has logged in to, and what it has shown.
func (l *loginTest) try(t *testing.T, cmd *exec.Cmd) (server, shown string, asked []string) {
	t.Helper()
	password, trusts := l.password, "yes"
	if password == "" {
		password = rightPassword
	}
	if l.distrusts {
		trusts = "no"
	}
	u := termtest.User{Answers: [][2]string{
		{"(yes/no/[fingerprint])? ", trusts}, {"Please type 'yes', 'no' or the fingerprint: ", trusts}, {"Trust these keys? [y/N] ", trusts},
		{"assword: ", password}, {"on n1: ", password}, {"locked': ", l.passphrase}, {"locked: ", l.passphrase},
	}}
	var output strings.Builder
	if l.redirected {
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(""), &output, &output
	}
	one, other := l.one.Sessions(), l.other.Sessions()
	screen, _ := u.Run(t, cmd) // it fails, for no server has a cluster
	if l.one.Sessions() > one {
		server = "one"
	} else if l.other.Sessions() > other {
		server = "other"
	}
	return server, screen + output.String(), u.Asked
}

// replacer puts in what the words in braces stand for. Each program has files of its own, since both change them.
func (l *loginTest) replacer(t *testing.T, program string) *strings.Replacer {
	t.Helper()
	dir := filepath.Join(l.dir, program)
	known := filepath.Join(dir, "known")
	writeFile(t, known, l.one.KnownHosts()+l.other.KnownHosts())
	writeFile(t, filepath.Join(dir, "changed"), fmt.Sprintf("[127.0.0.1]:%d %s", l.one.Port(), gossh.MarshalAuthorizedKey(sshtest.NewKey(t).PublicKey())))
	return strings.NewReplacer(append([]string{"{known}", known, "{changed}", filepath.Join(dir, "changed"), "{new}", filepath.Join(dir, "new")}, l.words...)...)
}

func (l *loginTest) run(t *testing.T) {
	host := l.host
	if host == "" {
		host = "n1"
	}
	var questions int
	for _, program := range []string{"ssh", "clusterctl"} {
		words := l.replacer(t, program)
		config := filepath.Join(l.dir, program, "config")
		writeFile(t, config, words.Replace(l.config+`
Host *
	HostName 127.0.0.1
	Port {one}
	User admin
	IdentityFile {key}
	IdentityAgent none
	GlobalKnownHostsFile {empty}
	UserKnownHostsFile {known}
`))
		command := l.command
		if command == nil {
			command = []string{"true"}
		}
		cmd := exec.Command("ssh", append([]string{"-F", config, words.Replace(host)}, command...)...)
		cmd.Env = os.Environ()
		if program == "clusterctl" {
			cmd = ownProcess(t, "", append([]string{"-F", config, "-H", words.Replace(host), "status"}, l.flags...)...)
		}
		cmd.Env = append(slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, "SSH_") }), "SHELL=/bin/sh")
		for _, variable := range l.env {
			cmd.Env = append(cmd.Env, words.Replace(variable))
		}
		server, shown, asked := l.try(t, cmd)
		want := l.want
		if program == "ssh" && l.unlike != "" {
			want = "one"
		}
		if server != want {
			t.Errorf("%s logs in to %q, want %q; asked %q:\n%s", program, server, want, asked, shown)
		}
		if !strings.Contains(shown, l.shows) {
			t.Errorf("%s does not show %q, but %s", program, l.shows, shown)
		}
		if l.leaves != "" {
			if err := os.Remove(words.Replace(l.leaves)); err != nil {
				t.Errorf("%s: %v; asked %q:\n%s", program, err, asked, shown)
			}
		}
		if program == "clusterctl" && strings.Contains(shown, rightPassword) {
			t.Errorf("the password is shown: %s", shown)
		}
		if program == "ssh" {
			questions = len(asked)
		} else if len(asked) > questions {
			t.Errorf("clusterctl asks %d times, ssh %d times: %q", len(asked), questions, asked)
		}
	}
	if l.one.Refusals() > 2 { // or an sshd would shut the user out
		t.Errorf("%d logins were refused, want one of each program", l.one.Refusals())
	}
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// writeScript writes a program.
func writeScript(t *testing.T, name, text string) {
	t.Helper()
	writeFile(t, name, text)
	if err := os.Chmod(name, 0o700); err != nil {
		t.Fatal(err)
	}
}

// writeLockedKey writes a key with the passphrase "open".
func writeLockedKey(t *testing.T, name string) gossh.PublicKey {
	t.Helper()
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := gossh.MarshalPrivateKey(private, "")
	if err != nil {
		t.Fatal(err)
	}
	signer, err := gossh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, name, string(pem.EncodeToMemory(block)))
	nodetest.LockKey(t, name, "open")
	writeFile(t, name+".pub", string(gossh.MarshalAuthorizedKey(signer.PublicKey())))
	return signer.PublicKey()
}

// lazyAgent has keys, and signs nothing.
type lazyAgent struct{ agent.Agent }

func (lazyAgent) Sign(gossh.PublicKey, []byte) (*gossh.Signature, error) {
	return nil, errors.New("not now")
}

// serveAgent starts an agent, and returns its socket.
func serveAgent(t *testing.T, served agent.Agent) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "agent") // t.TempDir may be longer than a socket's name can be
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				_ = agent.ServeAgent(served, c)
			}()
		}
	}()
	return l.Addr().String()
}

// agentKey gives a keyring a new key.
func agentKey(t *testing.T, ring agent.Agent) gossh.PublicKey {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if err := ring.Add(agent.AddedKey{PrivateKey: private}); err != nil {
		t.Fatal(err)
	}
	key, err := gossh.NewPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// oldRSAKey signs as hosts did before 2016.
func oldRSAKey(t *testing.T) gossh.Signer {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := gossh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	old, err := gossh.NewSignerWithAlgorithms(signer.(gossh.AlgorithmSigner), []string{gossh.KeyAlgoRSA})
	if err != nil {
		t.Fatal(err)
	}
	return old
}

// fakeSudo asks for a password as sudo does, and runs the command when it is right.
const fakeSudo = `#!/bin/bash
[ "$1" = -n ] && { echo 'sudo: a password is required' >&2; exit 1; }
while [[ $1 = -* ]]; do
	case $1 in -p) prompt=$2; shift;; esac
	[ "$1" = -- ] && break
	shift
done
[ "$1" = -- ] && shift
printf %s "$prompt" >&2
IFS= read -r password
[ "$password" = "$PASSWORD" ] || { echo 'sudo: 1 incorrect password attempt' >&2; exit 1; }
touch "$ROOT"
exec "$@"
`

// ssh(1) and clusterctl log in with the same configuration, each on a terminal where a user answers what is asked.
func TestClusterctlLogsInWhereSSHDoes(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Fatal("this test compares with ssh(1): install OpenSSH's client")
	}
	dir := t.TempDir()
	key, err := sshtest.WriteIdentity(filepath.Join(dir, "key"))
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(dir, "key.pub"), string(gossh.MarshalAuthorizedKey(key)))
	locked := writeLockedKey(t, filepath.Join(dir, "locked"))
	ring, lazy := agent.NewKeyring(), agent.NewKeyring()
	held, unused := agentKey(t, ring), agentKey(t, lazy)
	hostname, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(dir, "bin")
	writeScript(t, filepath.Join(bin, "sudo"), fakeSudo)
	writeScript(t, filepath.Join(dir, "askpass"), "#!/bin/sh\necho \"$PASSWORD\"\n")

	keys := sshtest.Config{Authorized: []gossh.PublicKey{key}}
	password := sshtest.Config{Password: rightPassword}
	asks := sshtest.Config{Password: rightPassword, Asks: true}
	withKeys := func(k ...gossh.PublicKey) sshtest.Config { return sshtest.Config{Authorized: k} }
	for _, l := range []login{
		{name: "a new host", server: keys, config: "UserKnownHostsFile {new}", want: "one"},
		{name: "a new host that the user does not trust", server: keys, config: "UserKnownHostsFile {new}", distrusts: true},
		{name: "StrictHostKeyChecking accept-new", server: keys, config: "UserKnownHostsFile {new}\nStrictHostKeyChecking accept-new", want: "one"},
		{name: "StrictHostKeyChecking no", server: keys, config: "UserKnownHostsFile /dev/null\nStrictHostKeyChecking no", want: "one"},
		{name: "a changed key", server: keys, config: "UserKnownHostsFile {changed}"},
		{name: "a changed key with StrictHostKeyChecking no", server: keys, config: "UserKnownHostsFile {changed}\nStrictHostKeyChecking no", unlike: "a changed key is refused in any case"},
		{name: "a password", server: password, config: "PubkeyAuthentication no", want: "one"},
		{name: "a wrong password", server: password, config: "PubkeyAuthentication no", password: "wrong"},
		{name: "a password after a key that is refused", server: password, want: "one"},
		{name: "keyboard-interactive", server: asks, config: "PubkeyAuthentication no", want: "one"},
		{name: "a key and then a password", server: sshtest.Config{Authorized: keys.Authorized, Password: rightPassword, KeyFirst: true}, want: "one"},
		{name: "sudo with a password", server: sshtest.Config{Authorized: keys.Authorized, Env: []string{"PATH=" + bin + ":/usr/bin:/bin", "PASSWORD=" + rightPassword, "ROOT=" + dir + "/root"}},
			command: []string{"sudo -S -p 'Password: ' true"}, flags: []string{"--sudo"}, leaves: "{dir}/root", want: "one"},
		{name: "ProxyCommand", server: keys, config: "ProxyCommand {socket}", want: "one"},
		{name: "Match exec", server: keys, config: "Match host n1 exec \"test %n = n1\"\nPort {other}", want: "other"},
		{name: "Match final", server: keys, config: "Match final host 127.0.0.1\nPort {other}\nHost n1\nHostName 127.0.0.1\nMatch all", want: "one"},
		{name: "Match canonical", server: keys, config: "CanonicalizeHostname yes\nCanonicalDomains invalid\nMatch canonical all\nPort {other}", want: "one"},
		{name: "RevokedHostKeys", server: keys, config: "RevokedHostKeys {own}/revoked"},
		{name: "GlobalKnownHostsFile", server: keys, config: "UserKnownHostsFile {empty}\nGlobalKnownHostsFile {known}", want: "one"},
		{name: "KnownHostsCommand", server: keys, config: "UserKnownHostsFile {empty}\nKnownHostsCommand /bin/cat {known}", want: "one"},
		{name: "a key whose passphrase is skipped, and the next key", server: withKeys(locked, key), config: "IdentityFile {dir}/locked", want: "one"},
		{name: "a key for which the agent does not sign, and the next key", server: withKeys(unused, key), config: "IdentityAgent " + serveAgent(t, lazyAgent{lazy}), want: "one"},
		{name: "Include of a folder and a dangling link", server: keys, config: "Include {own}/include/*", want: "other"},
		{name: "a passphrase while input and output are redirected", server: withKeys(locked), config: "IdentityFile {dir}/locked", passphrase: "open", redirected: true, want: "one"},
		{name: "SSH_ASKPASS", server: password, config: "PubkeyAuthentication no", env: []string{"SSH_ASKPASS={dir}/askpass", "SSH_ASKPASS_REQUIRE=force", "PASSWORD=" + rightPassword}, want: "one"},
		{name: "IdentityAgent $SSH_AUTH_SOCK", server: withKeys(held), config: "IdentityAgent $SSH_AUTH_SOCK", env: []string{"SSH_AUTH_SOCK=" + serveAgent(t, ring)}, want: "one"},
		{name: "IdentityAgent with another variable", server: withKeys(held), config: "IdentityAgent $MY_AGENT", env: []string{"MY_AGENT=" + serveAgent(t, ring)}, want: "one"},
		{name: "IdentityFile with tokens", server: withKeys(locked), config: "IdentityFile {own}/%k/%L/%i/locked", passphrase: "open", want: "one"},
		{name: "IdentityFile with a hash", server: withKeys(locked), config: "IdentityFile {own}/%C/locked", passphrase: "open", want: "one"},
		{name: "ConnectTimeout", server: sshtest.Config{Hang: sshtest.AfterTCP}, config: "ConnectTimeout 1"},
		{name: "KexAlgorithms", server: sshtest.Config{Authorized: keys.Authorized, Algorithms: gossh.Config{KeyExchanges: []string{gossh.InsecureKeyExchangeDH1SHA1}}}, config: "KexAlgorithms +diffie-hellman-group1-sha1", want: "one"},
		{name: "a host with old algorithms only", server: sshtest.Config{Authorized: keys.Authorized, Algorithms: gossh.Config{KeyExchanges: []string{gossh.InsecureKeyExchangeDH1SHA1}}}, shows: "diffie-hellman-group1-sha1"},
		{name: "HostKeyAlgorithms", server: sshtest.Config{Authorized: keys.Authorized, HostKeys: []gossh.Signer{oldRSAKey(t)}}, config: "HostKeyAlgorithms +ssh-rsa", want: "one"},
		{name: "Ciphers and MACs", server: sshtest.Config{Authorized: keys.Authorized, Algorithms: gossh.Config{Ciphers: []string{gossh.InsecureCipherAES128CBC}, MACs: []string{gossh.HMACSHA1}}}, config: "Ciphers +aes128-cbc\nMACs hmac-sha1", want: "one"},
		{name: "ProxyJump with a URI", server: keys, config: "Host n1\nProxyJump ssh://admin@127.0.0.1:{other}", want: "one"},
		{name: "a URI as the host", server: keys, host: "ssh://admin@127.0.0.1:{other}", want: "other"},
		{name: "a command that sshd runs in place of ours", server: sshtest.Config{Authorized: keys.Authorized, Execute: func(_ string, _ io.Reader, out, _ io.Writer) uint32 {
			fmt.Fprintln(out, "This account is for backups only.")
			return 0
		}}, shows: "This account is for backups only.", want: "one"},
		{name: "BindAddress and AddressFamily", server: keys, config: "BindAddress 127.0.0.2\nAddressFamily inet", want: "one"},
		{name: "AddressFamily of the other kind", server: keys, config: "AddressFamily inet6"},
		{name: "CanonicalizeHostname", server: keys, config: "CanonicalizeHostname yes\nCanonicalDomains invalid\nMatch exec true\nPort {other}", want: "other"},
		{name: "a plain host", server: keys, want: "one"},
		{name: "Match exec that is false", server: keys, config: "Match exec false\nPort {other}", want: "one"},
		{name: "Match exec for another host", server: keys, config: "Match host n2 exec true\nPort {other}", want: "one"},
		{name: "Match final with another alias", server: keys,
			config: "BatchMode yes\nMatch final host 127.0.0.1\nHostKeyAlias x\nMatch final all\nPort {other}"},
		{name: "Match final sees HostName", server: keys,
			config: "Match final originalhost n1 host 127.0.0.1\nIdentityFile /none\nHost n1\nHostName 127.0.0.1", want: "one"},
		{name: "Match with =", server: keys, config: "Match originalhost=n1\nPort {other}", want: "other"},
		{name: "Match !final", server: keys, config: "Match !final host n1\nPort {other}", want: "other"},
		{name: "ProxyCommand with tokens", server: keys, config: "ProxyCommand test %n-%r-%% = n1-admin-% && {socket}"},
		{name: "ProxyCommand that fails", server: keys, config: "ProxyCommand false"},
		{name: "ProxyCommand before ProxyJump", server: keys, config: "ProxyCommand {socket}\nProxyJump 127.0.0.1:{closed}", want: "one"},
		{name: "ProxyJump before ProxyCommand", server: keys,
			config: "Host n1\nProxyJump 127.0.0.1:{other}\nProxyCommand false", want: "one"},
		{name: "ProxyCommand none", server: keys, config: "ProxyCommand none\nProxyCommand false", want: "one"},
		{name: "RevokedHostKeys with others", server: keys, config: "RevokedHostKeys \"{own}/revoked other\"", want: "one"},
		{name: "RevokedHostKeys with a revocation list", server: keys, config: "RevokedHostKeys {own}/krl"},
		{name: "RevokedHostKeys with a revocation list of others", server: keys,
			config: "Port {other}\nRevokedHostKeys {own}/krl", want: "other"},
		{name: "RevokedHostKeys that is not there", server: keys, config: "RevokedHostKeys /nonexistent"},
		{name: "GlobalKnownHostsFile with two files", server: keys,
			config: "UserKnownHostsFile {empty}\nGlobalKnownHostsFile /none {known}", want: "one"},
		{name: "KnownHostsCommand with tokens", server: keys,
			config: "UserKnownHostsFile {empty}\nKnownHostsCommand /bin/sh -c \"test %H = 127.0.0.1 -o %H = [127.0.0.1]:{one} && cat {known}\"", want: "one"},
		{name: "KnownHostsCommand that fails", server: keys, config: "KnownHostsCommand /bin/false"},
		{name: "KnownHostsCommand that knows nothing", server: keys,
			config: "BatchMode yes\nUserKnownHostsFile {new}\nKnownHostsCommand /bin/true"},
		{name: "a new host in BatchMode", server: keys, config: "BatchMode yes\nUserKnownHostsFile {new}"},
		{name: "StrictHostKeyChecking yes", server: keys, config: "UserKnownHostsFile {new}\nStrictHostKeyChecking yes"},
		{name: "StrictHostKeyChecking accept-new by ssh -G", server: keys,
			config: "UserKnownHostsFile {new}\nMatch exec true\nStrictHostKeyChecking accept-new", want: "one"},
		{name: "BindAddress that is not ours", server: keys, config: "BindAddress 192.0.2.1"},
		{name: "BindInterface", server: keys, config: "BindInterface lo", want: "one"},
		{name: "an algorithm that nobody has", server: keys, config: "KexAlgorithms diffie-hellman-group-exchange-sha1"},
	} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			newLoginTest(t, l, dir, hostname).run(t)
		})
	}
}

// endAtOnce is a server's command that does nothing.
func endAtOnce(string, io.Reader, io.Writer, io.Writer) uint32 { return 0 }

// A key that one program has given to the agent is there for the other.
func TestAddKeysToAgentSavesTheOtherProgramAQuestion(t *testing.T) {
	dir := t.TempDir()
	key := writeLockedKey(t, filepath.Join(dir, "locked"))
	server := sshtest.New(t, sshtest.Config{Authorized: []gossh.PublicKey{key}, Execute: endAtOnce})
	writeFile(t, filepath.Join(dir, "known"), server.KnownHosts())
	for _, first := range []string{"ssh", "clusterctl"} {
		config := filepath.Join(dir, first)
		writeFile(t, config, fmt.Sprintf("AddKeysToAgent yes\nIdentityAgent %s\nIdentityFile %s/locked\nHostName 127.0.0.1\nPort %d\nUserKnownHostsFile %[2]s/known\n",
			serveAgent(t, agent.NewKeyring()), dir, server.Port()))
		commands := []*exec.Cmd{exec.Command("ssh", "-F", config, "n1", "true"), ownProcess(t, "", "-F", config, "-H", "n1", "status")}
		if first == "clusterctl" {
			slices.Reverse(commands)
		}
		for i, cmd := range commands {
			u := termtest.User{Answers: [][2]string{{"locked", "open"}}}
			before := server.Sessions()
			if screen, _ := u.Run(t, cmd); len(u.Asked) != 1-i || server.Sessions() == before {
				t.Errorf("%s first: the other asks %q:\n%s", first, u.Asked, screen)
			}
		}
	}
}

// With --ssh, clusterctl uses a connection that ssh(1) has open. Nothing else could log in here without a question.
func TestAConnectionThatSSHHasOpenIsUsed(t *testing.T) {
	dir, err := os.MkdirTemp("", "master") // a socket's name must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	server := sshtest.New(t, sshtest.Config{Password: rightPassword, Execute: endAtOnce})
	config := filepath.Join(dir, "config")
	writeFile(t, filepath.Join(dir, "known"), server.KnownHosts())
	writeFile(t, config, fmt.Sprintf("ControlPath %s/%%n\nHostName 127.0.0.1\nPort %d\nIdentityAgent none\nIdentityFile none\nUserKnownHostsFile %[1]s/known\n", dir, server.Port()))
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	master := exec.Command("sh", "-c", termtest.OpenMaster, config, "n1")
	master.Stdin, master.Stdout, master.Stderr = null, null, null
	u := termtest.User{Answers: [][2]string{{"password: ", rightPassword}}}
	if screen, err := u.Run(t, master); err != nil {
		t.Fatalf("%v: %s", err, screen)
	}
	t.Cleanup(func() { _ = exec.Command("ssh", "-F", config, "-O", "exit", "n1").Run() })
	for _, way := range [][]string{{"--ssh", "ssh"}, {}} {
		before := server.Sessions()
		cmd := ownProcess(t, "", append([]string{"-F", config, "-H", "n1", "status"}, way...)...)
		if len(way) == 0 {
			cmd.Env = append(cmd.Env, "CLUSTERCTL_SSH=ssh")
		}
		out, _ := cmd.CombinedOutput() // there is no cluster
		if server.Sessions() == before || server.Connections() != 1 {
			t.Errorf("%q: %d sessions on %d connections, want one more on the same:\n%s", way, server.Sessions()-before, server.Connections(), out)
		}
	}
}
