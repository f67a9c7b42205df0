//go:build linux && node

package test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

// moments chooses at random. The choices are the same each time, except with CLUSTERCTL_ROUNDS. CLUSTERCTL_SEED repeats them.
func moments(t *testing.T) *rand.Rand {
	t.Helper()
	seed := uint64(1)
	if rounds(t, 0) > 0 {
		seed = rand.Uint64()
	}
	if text := os.Getenv("CLUSTERCTL_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// oneOf is case i, or all cases with CLUSTERCTL_ROUNDS. The simulator has them all.
func oneOf[T any](t *testing.T, i int, cases []T) []T {
	t.Helper()
	if rounds(t, 0) > 0 {
		return cases
	}
	return cases[i : i+1]
}

// While two nodes join or leave, another member loses its power at a random
// moment: the rest stays quorate, as it would have had nothing been going on.
//
//suite:containers 50s ci
func TestNodeMemberDiesDuringAChange(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 5, Links: 2})
	random := moments(t)
	type change struct {
		name  string
		from  []string
		args  []string
		steps int
	}
	for _, change := range oneOf(t, 0, []change{
		{"add 3 to 5", three, []string{"add", "n4", "n5"}, 12},
		{"delnode 5 to 3", s.names(), []string{"delnode", "n4", "n5"}, 16},
	}) {
		for i := range rounds(t, 1) {
			t.Run(fmt.Sprintf("%s, %d", change.name, i), func(t *testing.T) {
				s := s.in(t)
				s.createOnly(change.from...)
				victim := random1(random, change.from[:3])
				rest := lists.Filter(change.from[:3], func(n string) bool { return n != victim })
				watchers := s.watch(rest...)
				r := s.struck(random, change.steps, func(*os.Process) error { return s.Node(victim).Kill(t.Context()) },
					append([]string{"-H", "n1"}, change.args...)...) // whether it goes through depends on the moment
				t.Logf("%s killed; exit code %d", victim, r.code)
				s.await("the others have noticed", func() bool {
					return !strings.Contains(s.on(rest[0], "corosync-quorumtool -s"), " "+victim)
				})
				for _, w := range watchers {
					w.unbroken(t)
				}
				if s.conf(rest[0]) != s.conf(rest[1]) {
					t.Errorf("%s have different files; clusterctl said:\n%s", strings.Join(rest, " and "), r.err)
				}
				if t.Failed() {
					t.Logf("clusterctl said:\n%s", r.err)
				}
			})
		}
	}
}

// kill -9 at any moment of a create leaves what op undo, from another machine,
// takes back to the last byte; afterwards create goes through.
//
//suite:containers 50s ci
func TestNodeKilledCreateIsUndoneFromElsewhere(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	before := s.state()
	random := moments(t)
	for range rounds(t, 2) {
		moment := time.Duration(random.IntN(4000)) * time.Millisecond
		cmd := s.command(t.Context(), s.create()...)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		exited := make(chan error, 1)
		go func() { exited <- cmd.Wait() }()
		select {
		case <-time.After(moment):
			if err := cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
				t.Fatal(err)
			}
			<-exited
		case <-exited:
		}
		r := s.elsewhere().ctl("-H", random1(random, s.names()), "op", "undo", "--yes")
		if !ended(r) {
			t.Fatalf("killed after %s: %v", moment, r)
		}
		if !strings.Contains(r.err, "undo: ") && strings.Contains(s.conf("n1"), "cluster_name: prod") { // create was faster: start over
			s.awaitWhole(2)
			s.try(s.Reset(t.Context()))
			continue
		}
		if diff := cmp.Diff(before, s.state()); diff != "" {
			t.Fatalf("killed after %s: not as before (-before +after):\n%s", moment, diff)
		}
	}
	s.must(cli.ExitOK, s.create()...)
	s.healthy()
}

// change is what an admin does to a cluster of n1, n2 and n3, and perhaps n4.
type change struct {
	name  string
	from  []string // the members
	args  func() []string
	steps int // that it tells of, about
}

func (s *site) changes() []change {
	token := 1100
	return []change{
		{"add", three, func() []string {
			return []string{"add", "n4", "--link", s.Net(0).String(), "--link", s.Net(1).String()}
		}, 12},
		{"delnode", s.names(), func() []string { return []string{"delnode", "n4"} }, 16},
		{"conf set", three, func() []string { token++; return []string{"conf", "set", "totem.token", fmt.Sprint(token)} }, 4},
		{"key rotate", three, func() []string { return []string{"key", "rotate"} }, 8},
	}
}

// A member is lost at a random moment of a change, in each of the ways in which
// members are lost. The others stay quorate, and when it is back, the operation is
// taken back from another machine, unless it went through: then all nodes have one file and run it.
//
//suite:containers 50s
func TestNodeMemberLostMidwayIsEndedFromElsewhere(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 2})
	random := moments(t)
	n3 := s.Node("n3")
	nothing := func(context.Context) error { return nil }
	faults := []struct {
		name     string
		do, mend func(context.Context) error
	}{
		{"its networks are cut", n3.CutAll, n3.HealAll},
		{"it is frozen", n3.Freeze, n3.Thaw},
		{"its disk is full", func(context.Context) error { return n3.FillDisk() }, func(context.Context) error { return n3.FreeDisk() }},
		{"it is rebooted", func(ctx context.Context) error { return errors.Join(n3.Kill(ctx), n3.Boot(ctx)) }, nothing},
	}
	for _, change := range oneOf(t, 1, s.changes()) {
		for _, fault := range oneOf(t, 0, faults) {
			t.Run(change.name+" while "+fault.name, func(t *testing.T) {
				s := s.in(t)
				s.createOnly(change.from...)
				watchers := s.watch("n1", "n2")
				r := s.struck(random, change.steps, func(*os.Process) error { return fault.do(t.Context()) },
					append([]string{"-H", "n1", "--connect-timeout", "3s"}, change.args()...)...) // whether it goes through depends on the moment
				if err := fault.mend(t.Context()); err != nil {
					t.Fatal(err)
				}
				t.Logf("exit code %d", r.code)
				elsewhere := s.elsewhere()
				s.await("n3 answers", func() bool { return elsewhere.ctl("-H", "n3", "op", "list").code == cli.ExitOK })
				// What failed is being undone already, and cannot be resumed.
				if end := elsewhere.ctl("-H", random1(random, []string{"n1", "n2"}), "op", "undo", "--yes"); !ended(end) {
					t.Errorf("op undo: %v", end)
				}
				if s.on("n3", "sha256sum "+node.KeyPath) != s.on("n1", "sha256sum "+node.KeyPath) { // it missed the rollback
					elsewhere.must(cli.ExitOK, "-H", "n1", "start", "n3")
				}
				s.await("n3 is a member", func() bool {
					out, _ := s.Node("n3").Run(t.Context(), "corosync-quorumtool -s")
					return strings.Contains(out, "Quorate:          Yes")
				})
				s.oneConf(three...)
				s.nothingLeft()
				for _, w := range watchers {
					w.unbroken(t)
				}
				if t.Failed() {
					t.Fatalf("clusterctl said:\n%s", r.err)
				}
			})
		}
	}
}

// clusterctl is killed at random moments of a change. The members stay quorate,
// and from another machine the operation is finished or taken back: then all
// nodes have one file and run it.
//
//suite:containers 50s ci
func TestNodeKilledChangeIsEndedFromElsewhere(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 2})
	random := moments(t)
	for _, change := range oneOf(t, 3, s.changes()) {
		t.Run(change.name, func(t *testing.T) {
			s := s.in(t)
			var watchers []*watcher
			anew, n := true, rounds(t, 2)
			for i := range n {
				if anew {
					s.createOnly(change.from...)
					watchers = s.watch(three...)
				}
				verb := []string{"resume", "undo"}[random.IntN(2)]
				succeeded := s.struck(random, change.steps, (*os.Process).Kill, append([]string{"-H", "n1"}, change.args()...)...).code == cli.ExitOK
				elsewhere := s.elsewhere()
				r := elsewhere.ctl("-H", random1(random, three), "op", verb, "--yes")
				if !ended(r) {
					t.Fatalf("round %d: op %s: %v", i, verb, r)
				}
				s.oneConf(three...)
				s.nothingLeft()
				if t.Failed() {
					t.Fatalf("round %d: op %s: %v", i, verb, r)
				}
				grown := strings.Contains(s.conf("n1"), "name: n4")
				anew = change.name == "add" && grown || change.name == "delnode" && !grown || succeeded && len(change.from) > 3
				if anew || i == n-1 {
					for _, w := range watchers {
						w.unbroken(t)
					}
				}
			}
		})
	}
}
