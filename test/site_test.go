//go:build linux && node

package test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/quorum"
	"clusterctl/test/lab"
	"clusterctl/test/suite"
)

// site is a lab of real nodes and an admin beside them.
type site struct {
	*lab.Lab
	t    *testing.T
	home string // the admin's home directory
}

func newSite(t *testing.T, o lab.Options) *site {
	t.Helper()
	l := lab.Start(t, o)
	return &site{l, t, l.Home()}
}

// in returns the same site for a subtest.
func (s *site) in(t *testing.T) *site { return &site{s.Lab, t, s.home} }

// only returns a site that has just these nodes.
func (s *site) only(nodes ...string) *site { return &site{s.Part(nodes...), s.t, s.home} }

// elsewhere is another admin, who can log in to the nodes but knows nothing of
// what was done so far.
func (s *site) elsewhere() *site {
	s.t.Helper()
	home := s.t.TempDir()
	if err := os.CopyFS(filepath.Join(home, ".ssh"), os.DirFS(filepath.Join(s.Home(), ".ssh"))); err != nil {
		s.t.Fatal(err)
	}
	return &site{s.Lab, s.t, home}
}

// result is how a run of clusterctl ended.
type result struct {
	out, err string
	code     int
}

func (r result) String() string {
	return fmt.Sprintf("exit code %d\nstdout:\n%s\nstderr:\n%s", r.code, r.out, r.err)
}

// command prepares a run of clusterctl. If it succeeds, it counts for the test's line //suite:runs.
func (s *site) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := s.Command(ctx, tool, args...)
	cmd.Env = append(cmd.Env, "HOME="+s.home)
	t := s.t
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

// ctl runs clusterctl.
func (s *site) ctl(args ...string) result {
	s.t.Helper()
	return s.resultOf(s.command(s.t.Context(), args...))
}

func (s *site) resultOf(cmd *exec.Cmd) result {
	s.t.Helper()
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && !ok {
		s.t.Fatalf("%v: %v", cmd, err)
	} else if ok && exit.ExitCode() < 0 {
		s.t.Fatalf("%v ended by %v", cmd, exit)
	}
	return result{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// must runs clusterctl and expects an exit code.
func (s *site) must(code int, args ...string) result {
	s.t.Helper()
	r := s.ctl(args...)
	if r.code != code {
		s.t.Fatalf("clusterctl %s: want exit code %d, got %v", strings.Join(args, " "), code, r)
	}
	return r
}

// makeAdminMachine gives a node clusterctl, and the admin's SSH key and known hosts.
func (s *site) makeAdminMachine(name string) {
	s.t.Helper()
	n := s.Node(name)
	s.try(n.CopyIn(tool, "/usr/local/bin/clusterctl"))
	for _, file := range []string{"/.ssh/id_ed25519", "/.ssh/known_hosts"} {
		s.try(n.CopyIn(s.home+file, "/root"+file))
	}
}

// mustOn is must for the clusterctl of a node.
func (s *site) mustOn(name string, code int, args ...string) result {
	s.t.Helper()
	r := s.resultOf(s.Node(name).Command(s.t.Context(), "/usr/local/bin/clusterctl", args...))
	if r.code != code {
		s.t.Fatalf("%s: clusterctl %v: want exit code %d: %v", name, args, code, r)
	}
	return r
}

func (s *site) names() []string {
	var names []string
	for _, n := range s.Nodes() {
		names = append(names, n.Name())
	}
	return names
}

// create is the command line that makes a cluster of all nodes, over all links.
func (s *site) create() []string { return s.createOf(s.names()...) }

// createOf is create for some of the nodes. The token timeout is the shortest that
// doctor finds nothing wrong with: links come up, and lost nodes are missed, in a
// third of the time. Two nodes get two_node, as most existing pairs have it, except on Proxmox VE.
func (s *site) createOf(nodes ...string) []string {
	args := s.createByDefault(nodes...)
	if len(nodes) == 2 && !s.isPVE() {
		args = append(args, "--two-node", "yes")
	}
	return args
}

func (s *site) isPVE() bool {
	_, err := s.Nodes()[0].ReadFile("/usr/bin/pvecm")
	return err == nil
}

// createByDefault is createOf, but leaves the choice of two_node to clusterctl.
func (s *site) createByDefault(nodes ...string) []string {
	args := append(append([]string{"create", "prod"}, nodes...), "--token", "1000")
	for link := range s.Links() {
		args = append(args, "--link", s.Net(link).String())
	}
	return args
}

// on runs a script on a node.
func (s *site) on(node, script string) string {
	s.t.Helper()
	out, err := s.Node(node).Run(s.t.Context(), script)
	if err != nil {
		s.t.Fatalf("%s: %s: %v", node, script, err)
	}
	return out
}

// each does something on all nodes at once.
func (s *site) each(work func(*lab.Node) error) {
	s.t.Helper()
	names := s.names()
	errs := make([]error, len(names))
	var nodes sync.WaitGroup
	for i, n := range names {
		nodes.Go(func() { errs[i] = work(s.Node(n)) })
	}
	nodes.Wait()
	s.try(errs...)
}

// onEach runs a script on all nodes at once.
func (s *site) onEach(script string) {
	s.t.Helper()
	s.each(func(n *lab.Node) error {
		if _, err := n.Run(s.t.Context(), script); err != nil {
			return fmt.Errorf("%s: %s: %w", n.Name(), script, err)
		}
		return nil
	})
}

// readEach runs a script on all nodes at once, and returns what each of them prints.
func (s *site) readEach(script string) map[string]string {
	s.t.Helper()
	var mu sync.Mutex
	all := map[string]string{}
	s.each(func(n *lab.Node) error {
		out, err := n.Run(s.t.Context(), script)
		mu.Lock()
		defer mu.Unlock()
		all[n.Name()] = out
		return err
	})
	return all
}

// state is what an admin would look at to see whether a node was changed: every
// file in /etc/corosync with its mode and content, and corosync's service.
func (s *site) state() map[string]string {
	s.t.Helper()
	return s.readEach(`cd /etc/corosync && find . -type f -exec stat -c '%n %a %u' {} + -exec sha256sum {} + | sort
systemctl show -P ActiveState -P UnitFileState corosync`)
}

// await waits until a condition holds. Between two looks it leaves the nodes alone
// for as long as a look takes: a status takes more of the processor than corosync does.
func (s *site) await(what string, holds func() bool) {
	s.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; { // an invitation alone takes a minute to expire
		began := time.Now()
		if holds() {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("waited in vain: %s", what)
		}
		time.Sleep(max(20*time.Millisecond, time.Since(began)))
	}
}

func (s *site) status(args ...string) status.Status {
	s.t.Helper()
	r := s.ctl(append([]string{"status", "-o", "json"}, args...)...)
	var st status.Status
	if err := json.Unmarshal([]byte(r.out), &st); err != nil {
		s.t.Fatalf("status: %v\n%v", err, r)
	}
	return st
}

// healthy checks that status, and each node's own tools, say that all nodes are
// together, quorate and connected on every link, with one configuration.
func (s *site) healthy() { s.t.Helper(); s.healthyOn(s.Links()) }

// goodStatus returns what status says when it finds no problem. It waits for links: where the
// token timeout is 1 s, a busy machine loses them for a moment.
func (s *site) goodStatus(flags ...string) status.Status {
	s.t.Helper()
	var r result
	s.await("all links connect", func() bool {
		r = s.ctl(append(flags, "status", "-o", "json")...)
		return r.code == cli.ExitOK || !strings.Contains(r.out, `"link-down"`)
	})
	var st status.Status
	if err := json.Unmarshal([]byte(r.out), &st); err != nil || r.code != cli.ExitOK {
		s.t.Fatalf("status (%v): %v", err, r)
	}
	return st
}

// healthyOn is healthy for a cluster of so many links.
func (s *site) healthyOn(links int) {
	s.t.Helper()
	st := s.goodStatus()
	want := s.names()
	if !st.Quorum.Quorate || st.Quorum.Nodes != len(want) || !cmp.Equal(st.Partitions, [][]string{want}) {
		s.t.Errorf("quorum: %+v, partitions: %v", st.Quorum, st.Partitions)
	}
	hashes := map[string]bool{}
	own := s.ownViews(want...)
	for _, n := range st.Nodes {
		hashes[n.ConfigSHA256] = true
		if len(n.Links) != links {
			s.t.Errorf("%s has %d links", n.Name, len(n.Links))
		}
		for _, l := range n.Links {
			if l.Peers.Len() != len(want)-1 {
				s.t.Errorf("%s link %d knows %v", n.Name, l.Number, l.Peers)
			}
			for peer, state := range l.Peers.All() {
				if state != "connected" {
					s.t.Errorf("%s link %d to %s: %s", n.Name, l.Number, peer, state)
				}
			}
		}
		s.agrees(n, st, own[n.Name])
	}
	if len(hashes) != 1 {
		s.t.Errorf("different files: %v", hashes)
	}
}

// ownView is what a node's own tools say of its cluster.
type ownView struct {
	quorum quorum.Status
	links  quorum.Links
	hash   string // of corosync.conf
}

// ownViews asks the tools of these nodes, all at once: that takes a tenth of the time of a
// status. Where corosync does not run, only the hash is set.
func (s *site) ownViews(nodes ...string) map[string]ownView {
	s.t.Helper()
	const script = "sha256sum /etc/corosync/corosync.conf; echo ===; corosync-quorumtool -s; echo ===; corosync-cfgtool -s; true"
	answers := make([]ownView, len(nodes))
	s.each(func(n *lab.Node) error {
		i := slices.Index(nodes, n.Name())
		if i < 0 {
			return nil
		}
		out, err := n.Run(s.t.Context(), script)
		parts := strings.SplitN(out, "===\n", 3)
		if err != nil || len(parts) < 3 {
			return fmt.Errorf("%s: %s: %w", n.Name(), out, err)
		}
		v := &answers[i]
		v.hash, _, _ = strings.Cut(parts[0], " ")
		if q, err := quorum.ParseStatus([]byte(parts[1])); err == nil {
			v.quorum = q
		}
		if l, err := quorum.ParseLinks([]byte(parts[2])); err == nil {
			v.links = l
		}
		return nil
	})
	views := map[string]ownView{}
	for i, name := range nodes {
		views[name] = answers[i]
	}
	return views
}

// isWhole tells whether a node sees a cluster of so many nodes, quorate and connected on so many links.
func (v ownView) isWhole(nodes, links int) bool {
	for _, l := range v.links.Links {
		if slices.ContainsFunc(l.Peers, func(p quorum.Peer) bool { return p.State != quorum.Connected && p.State != quorum.Localhost }) {
			return false
		}
	}
	return v.quorum.Quorate && v.quorum.Nodes == nodes && len(v.links.Links) == links
}

// awaitWhole waits until all nodes are one cluster with one file, by their own tools.
func (s *site) awaitWhole(links int) {
	s.t.Helper()
	names := s.names()
	s.await(fmt.Sprintf("%v are one cluster with one file, and connected on %d links", names, links), func() bool {
		views := s.ownViews(names...)
		for _, v := range views {
			if !v.isWhole(len(names), links) || v.hash != views[names[0]].hash {
				return false
			}
		}
		return true
	})
}

// agrees checks what status says of a node against the node's own tools.
func (s *site) agrees(n status.Node, st status.Status, own ownView) {
	s.t.Helper()
	q := own.quorum
	if q.Quorate != st.Quorum.Quorate || q.Total != st.Quorum.TotalVotes || q.Expected != st.Quorum.ExpectedVotes || q.Quorum != st.Quorum.Quorum || q.NodeID != n.ID {
		s.t.Errorf("%s: corosync-quorumtool says %+v, status %+v", n.Name, q, st.Quorum)
	}
	for _, l := range own.links.Links {
		isShown := func(sl status.Link) bool {
			_, err := netip.ParseAddr(sl.Address) // status shows a name where the file has one
			return sl.Number == l.Number && (sl.Address == l.Addr || err != nil)
		}
		if !slices.ContainsFunc(n.Links, isShown) {
			s.t.Errorf("%s: corosync-cfgtool has link %d at %s, status %+v", n.Name, l.Number, l.Addr, n.Links)
		}
	}
	if len(own.links.Links) == 0 || own.hash != n.ConfigSHA256 {
		s.t.Errorf("%s: it has %d links, and a file with hash %s; status says %+v", n.Name, len(own.links.Links), own.hash, n)
	}
}

// A cluster on new nodes: first its creation fails on a node, then it succeeds; then the cluster is looked at,
// stopped, started and cut apart.
//
//suite:containers 35s short both
//suite:runs create, stop, start
func TestNodeCreateAndStatus(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	run := func(name string, test func(*site)) {
		t.Run(name, func(t *testing.T) { test(s.in(t)) })
	}
	s.failedCreates()
	run("create", (*site).createsOnce)
	run("a file that is not the cluster's is not started", func(s *site) {
		s.must(cli.ExitFailed, "stop", "n1", "n2") // would cost quorum
		s.must(cli.ExitOK, "stop", "3")
		s.must(cli.ExitBad, "status")
		s.on("n3", "sed -i '/^totem {/a max_messages: 16' /etc/corosync/corosync.conf")
		r := s.must(cli.ExitFailed, "start", "n3")
		if !strings.Contains(r.err, "n3: corosync.conf differs from the cluster's file, but not in config_version") {
			s.t.Error(r)
		}
		s.on("n3", "sed -i '/max_messages: 16/d' /etc/corosync/corosync.conf")
		s.must(cli.ExitOK, "start", "n3")
		s.healthy()
	})
	run("a node cut off is seen", func(s *site) {
		n3 := s.Node("n3")
		s.try(n3.Cut(s.t.Context(), 0), n3.Cut(s.t.Context(), 1))
		s.until("n3 away")
		s.seesMembers("n2", 2)
		s.seesMembers("n3", 1)
		st := s.status()
		if !cmp.Equal(st.Partitions, [][]string{{"n1", "n2"}, {"n3"}}) || !st.Quorum.Quorate || st.Quorum.TotalVotes != 2 {
			s.t.Errorf("partitions %v, quorum %+v", st.Partitions, st.Quorum)
		}
		s.try(n3.HealAll(s.t.Context()))
		s.awaitWhole(s.Links())
	})
	run("a dead node is named and the rest still told", func(s *site) {
		s.try(s.Node("n3").Kill(s.t.Context()))
		r := s.must(cli.ExitBad, "status", "-o", "json", "--connect-timeout", "2s")
		var st status.Status
		if err := json.Unmarshal([]byte(r.out), &st); err != nil {
			s.t.Fatal(err)
		}
		if !slices.ContainsFunc(st.Problems, func(p problem.Problem) bool { return p.Code == problem.CodeUnreachable && p.Node == "n3" }) {
			s.t.Errorf("problems: %v", st.Problems)
		}
		if st.Nodes[2].Reachable || !st.Nodes[0].Reachable || !st.Nodes[1].Reachable {
			s.t.Errorf("reachable: %+v", st.Nodes)
		}
	})
}

// createsOnce creates a cluster, checks what is on the nodes then, and that it is not created again.
func (s *site) createsOnce() {
	s.t.Helper()
	before := s.state()
	s.must(cli.ExitOK, append(s.create(), "--dry-run")...)
	if diff := cmp.Diff(before, s.state()); diff != "" {
		s.t.Fatalf("--dry-run changed something:\n%s", diff)
	}
	s.must(cli.ExitOK, s.create()...)
	s.healthy()
	s.doctorSaysHealthy()
	s.must(cli.ExitOK, "-H", "root@n1", "status") // the README's first command
	for n, key := range s.readEach("stat -c %a:%U:%s /etc/corosync/authkey; cmp -s /etc/corosync/corosync.conf /etc/corosync/corosync.conf.bak && echo the same; true") {
		if key != "400:root:256\n" {
			s.t.Errorf("%s: the authkey, and whether the .bak is the new file: %s", n, key)
		}
	}
	s.must(cli.ExitOK, append(s.create(), "--if-missing")...) // it is as asked
	if r := s.elsewhere().must(cli.ExitOK, "-H", "n2", "nodes"); strings.Count(r.out, "member") != 3 {
		s.t.Errorf("nodes, from elsewhere: %v", r)
	}
}

// dropIn changes corosync's unit on a node until the next boot.
func (s *site) dropIn(node, text string) {
	s.t.Helper()
	s.on(node, "mkdir -p /run/systemd/system/corosync.service.d && printf '%s\\n' '"+text+"' >/run/systemd/system/corosync.service.d/test.conf && systemctl daemon-reload")
}

// midway runs clusterctl and does something to it, or to a node, while its first
// step is at work on that node. A stop with slowStop waits for it.
func (s *site) midway(node string, do func() error, signals []os.Signal, args ...string) result {
	s.t.Helper()
	cmd := s.command(s.t.Context(), args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	s.on(node, "rm -f /run/struck")
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt) // or clusterctl ignores it where a shell runs the tests in the background
	err := cmd.Start()
	signal.Stop(interrupts)
	if err != nil {
		s.t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its exit code is looked at by the caller
		close(ended)
	}()
	s.await("the first step on "+node, func() bool {
		select {
		case <-ended:
			s.t.Fatalf("it ended before its first step on %s:\n%s", node, errs.String())
		default:
		}
		log, _ := s.Node(node).Run(s.t.Context(), "cat /var/lib/clusterctl/op/*/log 2>/dev/null")
		return strings.Contains(log, " do ")
	})
	if err := do(); err != nil {
		s.t.Fatal(err)
	}
	for _, sig := range signals {
		if err := cmd.Process.Signal(sig); err != nil {
			s.t.Fatal(err)
		}
	}
	s.on(node, "touch /run/struck")
	<-ended
	return result{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// killMidway runs clusterctl and kills it while its first step is at work on a node. Then it waits until
// that step has ended, since the node is locked until then.
func (s *site) killMidway(node string, args ...string) {
	s.t.Helper()
	s.midway(node, func() error { return nil }, []os.Signal{os.Kill}, args...)
	s.await("the lock", func() bool {
		return strings.Contains(s.on(node, "flock -n /var/lib/clusterctl/lock echo free; true"), "free")
	})
}

// slowStop makes a step that stops corosync wait for what midway does.
const slowStop = "[Service]\nExecStop=/bin/sh -c \"until [ -e /run/struck ]; do sleep 0.1; done\""

// blockBackup makes a change of corosync.conf fail midway on a node, and its rollback too: a directory is where the
// old file goes on its way to .bak. A wrapper of cp creates it at the last moment, or the change would be refused.
const blockBackup = `cat >/usr/local/bin/cp <<'END'
#!/bin/sh
case "$*" in *' /etc/corosync/corosync.conf.bak.tmp') mkdir -p /etc/corosync/corosync.conf.bak.tmp ;; esac
exec /bin/cp "$@"
END
chmod 755 /usr/local/bin/cp`

// unblockBackup repairs what blockBackup has done.
const unblockBackup = "rm -r /usr/local/bin/cp /etc/corosync/corosync.conf.bak.tmp"

// failedCreates checks that a create that is refused, or interrupted, leaves no node changed.
func (s *site) failedCreates() {
	t, n3 := s.t, s.Node("n3")
	t.Run("its clock is wrong", func(t *testing.T) {
		s := s.in(t)
		before := s.state()
		if err := n3.Clock(t.Context(), time.Minute); err != nil {
			t.Fatal(err)
		}
		r := s.must(cli.ExitFailed, s.create()...)
		isAhead := regexp.MustCompile(`n3: the system clock is (5[89]|1m[0-2])s ahead of the clock on n`) // a slow answer shifts it
		if !isAhead.MatchString(r.err) {
			t.Error(r)
		}
		if err := n3.Clock(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(before, s.state()); diff != "" {
			t.Errorf("not as before (-before +after):\n%s", diff)
		}
	})
	t.Run("Ctrl-C", func(t *testing.T) {
		s := s.in(t)
		s.dropIn("n3", slowStop)
		before := s.state()
		r := s.midway("n3", func() error { return nil }, []os.Signal{os.Interrupt}, s.create()...)
		if r.code != cli.ExitInterrupted || !strings.Contains(r.err, "all changes were rolled back") {
			t.Errorf("want exit code %d, got %v", cli.ExitInterrupted, r)
		}
		if diff := cmp.Diff(before, s.state()); diff != "" {
			t.Errorf("not as before (-before +after):\n%s", diff)
		}
	})
	s.dropIn("n3", "[Service]")
}

func random1(r *rand.Rand, names []string) string { return names[r.IntN(len(names))] }

// typed runs a command line of the manual, expects an exit code, and returns all that it prints, in order.
func (s *site) typed(code int, line string) string {
	s.t.Helper()
	cmd := s.command(s.t.Context(), strings.Fields(line)...)
	out, _ := cmd.CombinedOutput() // the exit code tells
	s.t.Logf("\n$ clusterctl %s\n%s", line, out)
	if got := cmd.ProcessState.ExitCode(); got != code {
		s.t.Errorf("clusterctl %s: exit code %d, want %d", line, got, code)
	}
	return string(out)
}
