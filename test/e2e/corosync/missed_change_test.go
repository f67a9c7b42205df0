//go:build linux && node

package corosync

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// pauseClient sends a message to a closed process group every 20 ms, and prints the longest wait for one in milliseconds.
const pauseClient = `timeout 120 python3 - <<'END'
from ctypes import *
import os, time
cpg = CDLL("libcpg.so.4")
delivered = []
deliver = CFUNCTYPE(None)(lambda: delivered.append(1))
handle, message = c_uint64(), create_string_buffer(100)
assert cpg.cpg_initialize(byref(handle), (c_void_p * 2)(cast(deliver, c_void_p), None)) == 1
assert cpg.cpg_join(handle, create_string_buffer(b"\x04\0\0\0shop", 136)) == 1
open("/run/client-runs", "w").close()
longest, left = 0, 300
while left > 0:
    began, count = time.monotonic(), len(delivered)
    while cpg.cpg_mcast_joined(handle, 2, (c_size_t * 2)(addressof(message), 100), 1) != 1:
        time.sleep(0.02)
    while len(delivered) == count:
        assert cpg.cpg_dispatch(handle, 1) == 1
    longest = max(longest, time.monotonic() - began)
    time.sleep(0.02)
    left -= os.path.exists("/run/node-booted")
print(int(longest * 1000))
END`

// stallToken is the token timeout in milliseconds. A node that disturbs the ring stalls it for at least that long.
const stallToken = 3000

func newMissedChangeSite(t *testing.T, nodes int) *site.Site {
	return site.New(t, lab.Options{Nodes: nodes, Links: 2, Packages: []string{"python3"}})
}

// createOnOneLink makes these nodes a cluster on link 0, and the others what they were.
func createOnOneLink(s *site.Site, members ...string) {
	s.Try(s.Reset(s.T.Context()))
	s.Must(cli.ExitOK, slices.Concat([]string{"create", "prod"}, members,
		[]string{"--link", s.Net(0).String(), "--token", fmt.Sprint(stallToken)})...)
}

func killNodes(s *site.Site, names ...string) {
	for _, name := range names {
		s.Try(s.Node(name).Kill(s.T.Context()))
	}
}

// bootUntilStarted boots nodes one after the other, and waits until corosync has started on each.
func bootUntilStarted(s *site.Site, names ...string) {
	for _, name := range names {
		s.Try(s.Node(name).Boot(s.T.Context()))
		s.Await("corosync has started on "+name, func() bool { return s.On(name, "journalctl -b -q -u corosync -g 'A new membership'; true") != "" })
	}
}

// longestWaitAtBoot boots a node, and returns the longest time in milliseconds that a client on a member waits meanwhile.
func longestWaitAtBoot(s *site.Site, name, member string) (longest int) {
	t := s.T
	type answer struct {
		out string
		err error
	}
	answers := make(chan answer, 1)
	go func() {
		out, err := s.Node(member).Run(t.Context(), pauseClient)
		answers <- answer{out, err}
	}()
	s.Await("the client runs", func() bool { return s.On(member, "ls /run/client-runs 2>/dev/null; true") != "" })

	bootUntilStarted(s, name)
	s.On(member, "touch /run/node-booted")

	got := <-answers
	if _, err := fmt.Sscan(got.out, &longest); err != nil || got.err != nil {
		t.Fatalf("the client printed %q (%v)", got.out, got.err)
	}
	t.Logf("the longest wait for a message was %d ms", longest)
	return longest
}

// firstCommandOf returns the first clusterctl command in some output, or "".
func firstCommandOf(output string) string {
	return strings.TrimSpace(regexp.MustCompile(`(?m)^ +clusterctl .*$`).FindString(output))
}

// followStatus runs the first command that status prints, and returns it.
func followStatus(s *site.Site, flags ...string) string {
	s.T.Helper()
	r := s.Must(cli.ExitBad, append(flags, "status")...)
	line := firstCommandOf(r.Out)
	if failure := s.RunLine(line); line == "" || failure.Text != "" {
		s.T.Fatalf("the first command fails: %q\n%v", line, r)
	}
	return line
}

func haveSameKey(s *site.Site, a, b string) bool {
	return s.On(a, "sha256sum "+node.KeyPath) == s.On(b, "sha256sum "+node.KeyPath)
}

// n3 is off during a change, and boots.
//
//suite:containers 330s
func TestNodeThatMissesAChangeReturnsInOneCommand(t *testing.T) {
	t.Parallel()
	s := newMissedChangeSite(t, 5)
	const setOption, addN4, lockOut = "conf set totem.max_messages 20", "add n4,id=4 --accept owed:n3", "key rotate --accept second-quorum:n3"
	dropVersion := func(s *site.Site) {
		s.Only("n1", "n2", "n3", "n5").OnEach("systemctl stop corosync; sed -i /config_version/d " + node.ConfPath)
		s.Only("n1", "n2", "n3", "n5").OnEach("systemctl start corosync")
		s.SeesMembers("n1", 4)
	}
	copyFile := func(s *site.Site) { s.Try(s.Node("n3").WriteFile(node.ConfPath, []byte(conf(s, "n1")), 0o644)) }

	for _, test := range []struct {
		name          string
		before, after func(*site.Site)
		changes       []string
		stalls        bool
		back          string
	}{
		{name: "an option", changes: []string{setOption}, back: "start n3"},
		{name: "an option, without a config_version", before: dropVersion, changes: []string{setOption}, back: "conf sync"},
		{name: "votes", changes: []string{"conf set nodelist.node[n1].quorum_votes 2"}, back: "start n3"},
		{name: "a link", changes: []string{"link add 1 " + s.Net(1).String() + " --address n3=" + s.Node("n3").Addr(1).String()}, back: "start n3"},
		{name: "a removal", changes: []string{"delnode n5 --keep-key"}, back: "start n3"},
		{name: "a new node", changes: []string{addN4}, stalls: true, back: "start n3"},
		{name: "a new node and a lock-out", changes: []string{addN4, lockOut}, back: "start n3"},
		{name: "a lock-out, and a file that is copied by hand", changes: []string{lockOut}, after: copyFile, back: "start n3"},
	} {
		s.Subtest(test.name, func(s *site.Site) {
			createOnOneLink(s, "n1,id=1", "n2,id=2", "n3,id=3", "n5,id=5")
			if test.before != nil {
				test.before(s)
			}
			killNodes(s, "n3")
			s.SeesMembers("n1", 3)
			for _, line := range test.changes {
				s.Must(cli.ExitOK, strings.Fields("-H n1 --connect-timeout 3s "+line)...)
			}

			if longest := longestWaitAtBoot(s, "n3", "n1"); longest >= stallToken && !test.stalls {
				s.T.Error("n3 has stalled the cluster")
			}
			if haveSameKey(s, "n1", "n3") == slices.Contains(test.changes, lockOut) {
				s.T.Error("n3 is locked out without a request, or not in spite of one")
			}
			if test.after != nil {
				test.after(s)
			}

			if line := followStatus(s, "-H", "n1"); !strings.HasSuffix(line, test.back) {
				s.T.Errorf("status advises %q, want %q", line, test.back)
			}
			s.GoodStatus("-H", "n1")
		})
	}
}

//suite:containers 110s
func TestNodeOutdatedNodesAfterAPowerCut(t *testing.T) {
	t.Parallel()
	s := newMissedChangeSite(t, 5)
	missChange := func(s *site.Site, members []string, absent ...string) {
		createOnly(s, members...)
		killNodes(s, absent...)
		s.SeesMembers("n1", len(members)-len(absent))
		s.Must(cli.ExitOK, "-H", "n1", "--connect-timeout", "3s", "conf", "set", "totem.token", "1100")
	}

	s.Subtest("a forced quorum ends when the others return", func(s *site.Site) {
		missChange(s, site.ThreeNodes, "n3")
		killNodes(s, "n1", "n2")
		bootUntilStarted(s, "n3")
		s.Must(cli.ExitOK, "-H", "n3", "--connect-timeout", "3s", "expected", "1", "--yes")

		bootUntilStarted(s, "n1", "n2")
		s.SeesMembers("n1", 2)
		s.Await("n3 has given up its quorum", func() bool { return s.On("n3", "pgrep -x corosync; true") == "" })
		followStatus(s, "-H", "n1")
		s.GoodStatus("-H", "n1")
	})

	s.Subtest("one current node outweighs two that are locked out", func(s *site.Site) {
		missChange(s, s.Names(), "n4", "n5")
		s.Must(cli.ExitOK, "-H", "n1", "--connect-timeout", "3s", "key", "rotate", "--accept", "second-quorum")
		killNodes(s, "n1", "n2", "n3")
		bootUntilStarted(s, "n1", "n4", "n5")
		current := conf(s, "n1")

		followStatus(s, "-H", "n1", "--connect-timeout", "3s")
		if q := s.MembersOf("n4"); !q.Quorate || conf(s, "n4") != current || conf(s, "n5") != current {
			s.T.Errorf("n4 and n5 are not back: %+v", q)
		}
		s.Must(cli.ExitBad, "-H", "n1", "--connect-timeout", "3s", "start", "--all")
	})
}

//suite:containers 140s
func TestNodeThatMissesARollbackReturnsInOneCommand(t *testing.T) {
	t.Parallel()
	s := newMissedChangeSite(t, 4)
	createOnOneLink(s, s.Names()...)
	s.DropIn("n4", site.SlowStop)
	r := s.Midway("n4", func() error {
		s.Await("corosync is stopping on n4", func() bool { return strings.Contains(s.On("n4", "systemctl is-active corosync; true"), "deactivating") })
		return s.Node("n3").Kill(t.Context())
	}, nil, "-H", "n1", "delnode", "n4")
	t.Log(r)
	if r.Code != cli.ExitPartial || !strings.Contains(r.Err, "missed the rollback") {
		t.Fatal("delnode did not fail, or does not name n3")
	}

	if longestWaitAtBoot(s, "n3", "n1") >= stallToken {
		t.Error("n3 has stalled the cluster")
	}
	followStatus(s, "-H", "n1")
	s.GoodStatus("-H", "n1")
}

//suite:containers 60s
func TestNodeOnlyALockedOutNodeIsBlamed(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	createOnly(s, s.Names()...)
	killNodes(s, "n3")
	s.SeesMembers("n1", 2)
	s.Must(cli.ExitOK, "-H", "n1", "--connect-timeout", "3s", "key", "rotate", "--accept", "second-quorum:n3")
	bootUntilStarted(s, "n3")

	if r := s.Shows(cli.ExitFailed, "-H", "n1", "conf", "set", "totem.token", "1100"); strings.Count(r.Err, "error:") != 1 {
		t.Error("a change has several errors")
	}

	killNodes(s, "n2")
	s.SeesMembers("n1", 1)
	isAboutKey := func(p problem.Problem) bool { return p.Code == problem.CodeKeyDrift }
	if ps := s.Status("-H", "n1", "--connect-timeout", "3s").Problems; slices.ContainsFunc(ps, isAboutKey) {
		t.Errorf("status reports %v", ps)
	}
	if line := followStatus(s, "-H", "n1", "--connect-timeout", "3s"); !strings.HasSuffix(line, "start n3") || !s.MembersOf("n3").Quorate {
		t.Errorf("%q has not brought n3 back", line)
	}
}
