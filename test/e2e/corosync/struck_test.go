//go:build linux && node

package corosync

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

	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/e2e/site"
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
	s := site.New(t, lab.Options{Nodes: 5, Links: 2})
	random := moments(t)
	type change struct {
		name  string
		from  []string
		args  []string
		steps int
	}
	for _, change := range oneOf(t, 0, []change{
		{"add 3 to 5", site.ThreeNodes, []string{"add", "n4", "n5"}, 12},
		{"delnode 5 to 3", s.Names(), []string{"delnode", "n4", "n5"}, 16},
	}) {
		for i := range rounds(t, 1) {
			t.Run(fmt.Sprintf("%s, %d", change.name, i), func(t *testing.T) {
				s := s.In(t)
				createOnly(s, change.from...)
				victim := site.OneOf(random, change.from[:3])
				rest := lists.Filter(change.from[:3], func(n string) bool { return n != victim })
				watchers := s.Watch(rest...)
				r := struck(s, random, change.steps, func(*os.Process) error { return s.Node(victim).Kill(t.Context()) },
					append([]string{"-H", "n1"}, change.args...)...) // whether it goes through depends on the moment
				t.Logf("%s killed; exit code %d", victim, r.Code)
				s.Await("the others have noticed", func() bool {
					return !strings.Contains(s.On(rest[0], "corosync-quorumtool -s"), " "+victim)
				})
				for _, w := range watchers {
					w.Unbroken(t)
				}
				if conf(s, rest[0]) != conf(s, rest[1]) {
					t.Errorf("%s have different files; clusterctl said:\n%s", strings.Join(rest, " and "), r.Err)
				}
				if t.Failed() {
					t.Logf("clusterctl said:\n%s", r.Err)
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
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	before := s.State()
	random := moments(t)
	for range rounds(t, 2) {
		moment := time.Duration(random.IntN(4000)) * time.Millisecond
		cmd := s.CtlCommand(t.Context(), s.Create()...)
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
		r := s.Elsewhere().Ctl("-H", site.OneOf(random, s.Names()), "op", "undo", "--yes")
		if !ended(r) {
			t.Fatalf("killed after %s: %v", moment, r)
		}
		if !strings.Contains(r.Err, "undo: ") && strings.Contains(conf(s, "n1"), "cluster_name: prod") { // create was faster: start over
			s.AwaitWhole(2)
			s.Try(s.Reset(t.Context()))
			continue
		}
		if diff := cmp.Diff(before, s.State()); diff != "" {
			t.Fatalf("killed after %s: not as before (-before +after):\n%s", moment, diff)
		}
	}
	s.Must(cli.ExitOK, s.Create()...)
	s.Healthy()
}

// change is what an admin does to a cluster of n1, n2 and n3, and perhaps n4.
type change struct {
	name  string
	from  []string // the members
	args  func() []string
	steps int // that it tells of, about
}

func changes(s *site.Site) []change {
	token := 1100
	return []change{
		{"add", site.ThreeNodes, func() []string {
			return []string{"add", "n4", "--link", s.Net(0).String(), "--link", s.Net(1).String()}
		}, 12},
		{"delnode", s.Names(), func() []string { return []string{"delnode", "n4"} }, 16},
		{"conf set", site.ThreeNodes, func() []string { token++; return []string{"conf", "set", "totem.token", fmt.Sprint(token)} }, 4},
		{"key rotate", site.ThreeNodes, func() []string { return []string{"key", "rotate"} }, 8},
	}
}

// A member is lost at a random moment of a change, in each of the ways in which
// members are lost. The others stay quorate, and when it is back, the operation is
// taken back from another machine, unless it went through: then all nodes have one file and run it.
//
//suite:containers 50s
func TestNodeMemberLostMidwayIsEndedFromElsewhere(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 2})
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
	for _, change := range oneOf(t, 1, changes(s)) {
		for _, fault := range oneOf(t, 0, faults) {
			t.Run(change.name+" while "+fault.name, func(t *testing.T) {
				s := s.In(t)
				createOnly(s, change.from...)
				watchers := s.Watch("n1", "n2")
				r := struck(s, random, change.steps, func(*os.Process) error { return fault.do(t.Context()) },
					append([]string{"-H", "n1", "--connect-timeout", "3s"}, change.args()...)...) // whether it goes through depends on the moment
				if err := fault.mend(t.Context()); err != nil {
					t.Fatal(err)
				}
				t.Logf("exit code %d", r.Code)
				elsewhere := s.Elsewhere()
				s.Await("n3 answers", func() bool { return elsewhere.Ctl("-H", "n3", "op", "list").Code == cli.ExitOK })
				// What failed is being undone already, and cannot be resumed.
				if end := elsewhere.Ctl("-H", site.OneOf(random, []string{"n1", "n2"}), "op", "undo", "--yes"); !ended(end) {
					t.Errorf("op undo: %v", end)
				}
				if strings.TrimSpace(s.On("n3", "systemctl is-active corosync; true")) != "active" || conf(s, "n3") != conf(s, "n1") { // it missed the rollback
					elsewhere.Must(cli.ExitOK, "-H", "n1", "start", "n3")
				}
				s.Await("n3 is a member", func() bool {
					out, _ := s.Node("n3").Run(t.Context(), "corosync-quorumtool -s")
					return strings.Contains(out, "Quorate:          Yes")
				})
				oneConf(s, site.ThreeNodes...)
				nothingLeft(s)
				for _, w := range watchers {
					w.Unbroken(t)
				}
				if t.Failed() {
					t.Fatalf("clusterctl said:\n%s", r.Err)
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
	s := site.New(t, lab.Options{Nodes: 4, Links: 2})
	random := moments(t)
	for _, change := range oneOf(t, 3, changes(s)) {
		t.Run(change.name, func(t *testing.T) {
			s := s.In(t)
			var watchers []*site.Watcher
			anew, n := true, rounds(t, 2)
			for i := range n {
				if anew {
					createOnly(s, change.from...)
					watchers = s.Watch(site.ThreeNodes...)
				}
				verb := []string{"resume", "undo"}[random.IntN(2)]
				succeeded := struck(s, random, change.steps, (*os.Process).Kill, append([]string{"-H", "n1"}, change.args()...)...).Code == cli.ExitOK
				elsewhere := s.Elsewhere()
				r := elsewhere.Ctl("-H", site.OneOf(random, site.ThreeNodes), "op", verb, "--yes")
				if !ended(r) {
					t.Fatalf("round %d: op %s: %v", i, verb, r)
				}
				oneConf(s, site.ThreeNodes...)
				nothingLeft(s)
				if t.Failed() {
					t.Fatalf("round %d: op %s: %v", i, verb, r)
				}
				grown := strings.Contains(conf(s, "n1"), "name: n4")
				anew = change.name == "add" && grown || change.name == "delnode" && !grown || succeeded && len(change.from) > 3
				if anew || i == n-1 {
					for _, w := range watchers {
						w.Unbroken(t)
					}
				}
			}
		})
	}
}
