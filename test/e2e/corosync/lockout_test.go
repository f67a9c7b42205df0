//go:build linux && node

package corosync

import (
	"fmt"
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
longest, left = 0, 600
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

// lockoutToken is the token timeout in milliseconds. A node that disturbs the ring stalls it for at least that long.
const lockoutToken = 3000

func newLockoutSite(t *testing.T, members ...string) *site.Site {
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Packages: []string{"python3"}})
	s.Must(cli.ExitOK, append(s.CreateOf(members...), "--token", fmt.Sprint(lockoutToken))...)
	return s
}

// bootsUnnoticed boots a node that is locked out. It checks that a member sees no new membership, that a client there sees
// no pause, and that status and doctor name the node.
func bootsUnnoticed(s *site.Site, name, member string) {
	t := s.T
	ring := func() string { return s.On(member, "corosync-quorumtool -s | grep -E 'Ring ID|^Nodes'") }
	before := ring()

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

	s.Try(s.Node(name).Boot(t.Context()))
	s.Await("corosync has started on "+name, func() bool { return s.On(name, "journalctl -b -q -u corosync -g 'A new membership'; true") != "" })
	s.On(member, "touch /run/node-booted")

	got, longest := <-answers, 0
	if _, err := fmt.Sscan(got.out, &longest); err != nil || got.err != nil || longest >= lockoutToken {
		t.Errorf("the client waited for %q ms (%v)", got.out, got.err)
	}
	t.Logf("the longest wait for a message was %d ms", longest)
	if after := ring(); after != before {
		t.Errorf("%s has a new membership:\n%s\nbefore:\n%s", member, after, before)
	}

	if ps := s.Status("-H", member).Problems; !ps.HasCode(problem.CodeBehind, name) {
		t.Errorf("status: %v", ps)
	}
	t.Log(s.Must(cli.ExitBad, "-H", member, "doctor").Out)
}

// checkIsBack checks that a node has the files of a member, and that status finds nothing wrong.
func checkIsBack(s *site.Site, name, member string) {
	digests := "sha256sum " + node.ConfPath + " " + node.KeyPath
	if s.On(name, digests) != s.On(member, digests) {
		s.T.Errorf("%s does not have the files of %s", name, member)
	}
	s.GoodStatus("-H", member)
}

//suite:containers 90s
func TestNodeThatMissesChangesIsLockedOut(t *testing.T) {
	t.Parallel()
	s := newLockoutSite(t, "n1", "n2", "n3")
	s.Try(s.Node("n3").Kill(t.Context()))
	s.Await("n1 misses n3", func() bool { return !strings.Contains(s.On("n1", "corosync-quorumtool -s"), " n3") })

	for _, change := range [][]string{{"conf", "set", "totem.max_messages", "20"}, {"add", "n4"}, {"delnode", "n2"}} {
		r := s.Must(cli.ExitOK, append([]string{"-H", "n1", "--connect-timeout", "4s"}, change...)...)
		if !strings.Contains(r.Err, "start n3") {
			t.Errorf("%v does not say how n3 returns: %v", change, r)
		}
	}

	isWayBack := func(p problem.Problem) bool {
		return p.Code == problem.CodeOwed && strings.Contains(p.Remedy.String(), "start n3")
	}
	if ps := s.Status("-H", "n1").Problems; !slices.ContainsFunc(ps, isWayBack) {
		t.Errorf("status: %v", ps)
	}

	bootsUnnoticed(s, "n3", "n1")
	t.Log(s.Must(cli.ExitOK, "-H", "n1", "conf", "sync"))
	checkIsBack(s, "n3", "n1")
}

//suite:containers 140s
func TestNodeThatMissesARollbackIsLockedOut(t *testing.T) {
	t.Parallel()
	s := newLockoutSite(t, "n1", "n2", "n3", "n4")
	s.DropIn("n4", site.SlowStop)
	r := s.Midway("n4", func() error {
		s.Await("corosync is stopping on n4", func() bool { return strings.Contains(s.On("n4", "systemctl is-active corosync; true"), "deactivating") })
		return s.Node("n3").Kill(t.Context())
	}, nil, "-H", "n1", "delnode", "n4")
	t.Log(r)
	if r.Code != cli.ExitPartial || !strings.Contains(r.Err, "start n3") {
		t.Fatal("delnode did not fail, or does not say how n3 returns")
	}

	bootsUnnoticed(s, "n3", "n1")
	t.Log(s.Must(cli.ExitOK, "-H", "n1", "start", "n3"))
	checkIsBack(s, "n3", "n1")
}
