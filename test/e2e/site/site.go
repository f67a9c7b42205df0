//go:build linux && node

package site

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"clusterctl/test/lab"
	"clusterctl/test/suite"
)

// Site is a lab of real nodes and an admin beside them.
type Site struct {
	*lab.Lab
	T         *testing.T
	AdminHome string // the admin's home directory
}

// New boots a lab, which is removed when the test ends.
func New(t *testing.T, o lab.Options) *Site {
	t.Helper()
	l := lab.Start(t, o)
	return &Site{l, t, l.Home()}
}

// In returns the same site for a subtest.
func (s *Site) In(t *testing.T) *Site { return &Site{s.Lab, t, s.AdminHome} }

// Only returns a site that has just these nodes.
func (s *Site) Only(nodes ...string) *Site { return &Site{s.Part(nodes...), s.T, s.AdminHome} }

// Elsewhere is another admin, who can log in to the nodes but knows nothing of
// what was done so far.
func (s *Site) Elsewhere() *Site {
	s.T.Helper()
	home := s.T.TempDir()
	if err := os.CopyFS(filepath.Join(home, ".ssh"), os.DirFS(filepath.Join(s.Home(), ".ssh"))); err != nil {
		s.T.Fatal(err)
	}
	return &Site{s.Lab, s.T, home}
}

// Result is how a run of clusterctl ended.
type Result struct {
	Out, Err string
	Code     int
}

func (r Result) String() string {
	return fmt.Sprintf("exit code %d\nstdout:\n%s\nstderr:\n%s", r.Code, r.Out, r.Err)
}

// CtlCommand prepares a run of clusterctl. If it succeeds, it counts for the test's line //suite:runs.
func (s *Site) CtlCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := s.Command(ctx, Tool, args...)
	cmd.Env = append(cmd.Env, "HOME="+s.AdminHome)
	t := s.T
	t.Cleanup(func() {
		if cmd.ProcessState == nil || !cmd.ProcessState.Success() {
			return
		}
		if err := suite.Record(args...); err != nil {
			t.Error(err)
		}
	})
	return cmd
}

// Ctl runs clusterctl.
func (s *Site) Ctl(args ...string) Result {
	s.T.Helper()
	return s.resultOf(s.CtlCommand(s.T.Context(), args...))
}

func (s *Site) resultOf(cmd *exec.Cmd) Result {
	s.T.Helper()
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && !ok {
		s.T.Fatalf("%v: %v", cmd, err)
	} else if ok && exit.ExitCode() < 0 {
		s.T.Fatalf("%v ended by %v", cmd, exit)
	}
	return Result{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// Must runs clusterctl and expects an exit code.
func (s *Site) Must(code int, args ...string) Result {
	s.T.Helper()
	r := s.Ctl(args...)
	if r.Code != code {
		s.T.Fatalf("clusterctl %s: want exit code %d, got %v", strings.Join(args, " "), code, r)
	}
	return r
}

// MakeAdminMachine gives a node clusterctl, and the admin's SSH key and known hosts.
func (s *Site) MakeAdminMachine(name string) {
	s.T.Helper()
	n := s.Node(name)
	s.Try(n.CopyIn(Tool, "/usr/local/bin/clusterctl"))
	for _, file := range []string{"/.ssh/id_ed25519", "/.ssh/known_hosts"} {
		s.Try(n.CopyIn(s.AdminHome+file, "/root"+file))
	}
}

// MustOn is Must for the clusterctl of a node.
func (s *Site) MustOn(name string, code int, args ...string) Result {
	s.T.Helper()
	r := s.resultOf(s.Node(name).Command(s.T.Context(), "/usr/local/bin/clusterctl", args...))
	if r.Code != code {
		s.T.Fatalf("%s: clusterctl %v: want exit code %d: %v", name, args, code, r)
	}
	return r
}

// Names returns the names of the nodes.
func (s *Site) Names() []string {
	var names []string
	for _, n := range s.Nodes() {
		names = append(names, n.Name())
	}
	return names
}

// Create is the command line that makes a cluster of all nodes, over all links.
func (s *Site) Create() []string { return s.CreateOf(s.Names()...) }

// CreateOf is Create for some of the nodes. The token timeout is the shortest that
// doctor finds nothing wrong with: links come up, and lost nodes are missed, in a
// third of the time. Two nodes get two_node, as most existing pairs have it, except on Proxmox VE.
func (s *Site) CreateOf(nodes ...string) []string {
	args := s.CreateByDefault(nodes...)
	if len(nodes) == 2 && !s.isPVE() {
		args = append(args, "--two-node", "yes", "--accept", "second-quorum:two_node")
	}
	return args
}

func (s *Site) isPVE() bool {
	_, err := s.Nodes()[0].ReadFile("/usr/bin/pvecm")
	return err == nil
}

// CreateByDefault is CreateOf, but leaves the choice of two_node to clusterctl.
func (s *Site) CreateByDefault(nodes ...string) []string {
	args := append(append([]string{"create", "prod"}, nodes...), "--token", "1000")
	for link := range s.Links() {
		args = append(args, "--link", s.Net(link).String())
	}
	return args
}

// On runs a script on a node.
func (s *Site) On(node, script string) string {
	s.T.Helper()
	out, err := s.Node(node).Run(s.T.Context(), script)
	if err != nil {
		s.T.Fatalf("%s: %s: %v", node, script, err)
	}
	return out
}

// Each does something on all nodes at once.
func (s *Site) Each(work func(*lab.Node) error) {
	s.T.Helper()
	names := s.Names()
	errs := make([]error, len(names))
	var nodes sync.WaitGroup
	for i, n := range names {
		nodes.Go(func() { errs[i] = work(s.Node(n)) })
	}
	nodes.Wait()
	s.Try(errs...)
}

// OnEach runs a script on all nodes at once.
func (s *Site) OnEach(script string) {
	s.T.Helper()
	s.Each(func(n *lab.Node) error {
		if _, err := n.Run(s.T.Context(), script); err != nil {
			return fmt.Errorf("%s: %s: %w", n.Name(), script, err)
		}
		return nil
	})
}

// ReadEach runs a script on all nodes at once, and returns what each of them prints.
func (s *Site) ReadEach(script string) map[string]string {
	s.T.Helper()
	var mu sync.Mutex
	all := map[string]string{}
	s.Each(func(n *lab.Node) error {
		out, err := n.Run(s.T.Context(), script)
		mu.Lock()
		defer mu.Unlock()
		all[n.Name()] = out
		return err
	})
	return all
}

// State is what an admin would look at to see whether a node was changed: every
// file in /etc/corosync with its mode and content, and corosync's service.
func (s *Site) State() map[string]string {
	s.T.Helper()
	return s.ReadEach(`cd /etc/corosync && find . -type f -exec stat -c '%n %a %u' {} + -exec sha256sum {} + | sort
systemctl show -P ActiveState -P UnitFileState corosync`)
}

// Await waits until a condition holds. Between two looks it leaves the nodes alone
// for as long as a look takes: a status takes more of the processor than corosync does.
func (s *Site) Await(what string, holds func() bool) {
	s.T.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; { // an invitation alone takes a minute to expire
		began := time.Now()
		if holds() {
			return
		}
		if time.Now().After(deadline) {
			s.T.Fatalf("waited in vain: %s", what)
		}
		time.Sleep(max(20*time.Millisecond, time.Since(began)))
	}
}

// OneOf draws one of the names.
func OneOf(r *rand.Rand, names []string) string { return names[r.IntN(len(names))] }

// Typed runs a command line of the manual, expects an exit code, and returns all that it prints, in order.
func (s *Site) Typed(code int, line string) string {
	s.T.Helper()
	cmd := s.CtlCommand(s.T.Context(), strings.Fields(line)...)
	out, _ := cmd.CombinedOutput() // the exit code tells
	s.T.Logf("\n$ clusterctl %s\n%s", line, out)
	if got := cmd.ProcessState.ExitCode(); got != code {
		s.T.Errorf("clusterctl %s: exit code %d, want %d", line, got, code)
	}
	return string(out)
}

// Try ends the test if one of the errors is not nil.
func (s *Site) Try(errs ...error) {
	s.T.Helper()
	if err := errors.Join(errs...); err != nil {
		s.T.Fatal(err)
	}
}

// Subtest runs a subtest on the same nodes.
func (s *Site) Subtest(name string, test func(*Site)) {
	s.T.Run(name, func(t *testing.T) { test(s.In(t)) })
}

// AwaitOn waits until a command succeeds on n1.
func (s *Site) AwaitOn(command string) {
	s.T.Helper()
	s.On("n1", "timeout 60 sh -c 'until "+command+"; do sleep 0.05; done'")
}

// Beside runs a script on the admin's machine, which also has the lab's switches.
func (s *Site) Beside(script string) {
	s.T.Helper()
	if out, err := s.Command(s.T.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
		s.T.Fatalf("%s: %v: %s", script, err, out)
	}
}

// Mentions checks that clusterctl has printed all of the texts.
func (s *Site) Mentions(r Result, texts ...string) {
	s.T.Helper()
	printed := strings.Join(strings.Fields(r.Out+" "+r.Err), " ")
	for _, text := range texts {
		if !strings.Contains(printed, text) {
			s.T.Errorf("want %q: %v", text, r)
		}
	}
}

// Shows runs clusterctl, expects an exit code, and logs what it has printed.
func (s *Site) Shows(code int, args ...string) Result {
	s.T.Helper()
	began := time.Now()
	r := s.Must(code, args...)
	s.T.Logf("%v, %s:\n%s%s", args, time.Since(began).Round(time.Second), r.Err, r.Out)
	return r
}

// HasOutput checks what a script prints on a node.
func (s *Site) HasOutput(node, script, want string) {
	s.T.Helper()
	if got, err := s.Node(node).Run(s.T.Context(), script); err != nil || strings.Join(strings.Fields(got), " ") != want {
		s.T.Errorf("%s: %s: want %q, got %q (%v)", node, script, want, got, err)
	}
}

// Says is Mentions, and logs the output.
func (s *Site) Says(r Result, texts ...string) {
	s.T.Helper()
	s.T.Log(r)
	s.Mentions(r, texts...)
}

// KnowOnlyAddresses makes the admin one who knows the nodes by their management addresses and by no name. What
// is sent to the cluster's networks gets no answer. On the nodes, the names stand for the management addresses.
func (s *Site) KnowOnlyAddresses() {
	s.T.Helper()
	hosts := "127.0.0.1 localhost\n"
	for _, n := range s.Nodes() {
		hosts += fmt.Sprintf("%s %s\n", n.Addr(lab.Mgmt), n.Name())
	}
	s.Each(func(n *lab.Node) error { return n.WriteFile("/etc/hosts", []byte(hosts), 0o644) })
	for name, unwanted := range map[string]string{"config": `Host n\d\n.*\n`, "known_hosts": `n\d,|,10\.99\.1\d\.\d+`} {
		path := filepath.Join(s.Home(), ".ssh", name)
		text, err := os.ReadFile(path)
		s.Try(err)
		s.Try(os.WriteFile(path, regexp.MustCompile(unwanted).ReplaceAll(text, nil), 0o600))
	}
	s.Beside(`mount --bind /dev/null /etc/hosts
ip neigh add 10.99.0.254 lladdr 02:00:00:00:00:01 dev mgmt0
ip route add 10.99.10.0/23 via 10.99.0.254`)
}

// ThreeNodes are the names of the first three nodes.
var ThreeNodes = []string{"n1", "n2", "n3"}
