//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A node that has the new key later than the others misses what they send, and nobody misses the node.
//
//suite:containers 50s
func TestNodeKeyRotateWithALateNode(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	s.Must(cli.ExitOK, append(s.Create(), "--token", "3000")...) // n3 is to be late, not lost
	names := s.Names()
	old := key(s, names...)
	before := s.State()
	s.Must(cli.ExitOK, "key", "rotate", "--dry-run")
	if diff := cmp.Diff(before, s.State()); diff != "" {
		t.Fatalf("--dry-run changed something:\n%s", diff)
	}
	// One of them reads its files later than the others, and misses what these
	// send with the new key already: corosync reads all of this folder too.
	s.On("n3", "mkdir -p /etc/corosync/uidgid.d && yes '# a line that takes a moment' | head -c 40M >/etc/corosync/uidgid.d/late")
	watchers := s.Watch(names...)
	for range 2 { // knet has room for two keys: the second change goes the other way
		r := s.Must(cli.ExitOK, "key", "rotate", "--size", "1024")
		now := key(s, names...)
		if now == old {
			t.Fatal("the key is the old one")
		}
		for _, n := range names {
			if bak := s.On(n, "sha256sum /etc/corosync/authkey.bak"); !strings.HasPrefix(bak, old) {
				t.Errorf("%s: the old key is not kept as .bak", n)
			}
			if left := s.On(n, "find /var/lib/clusterctl -type f -exec sha256sum {} + | grep -e "+old+" -e "+now+"; find /var/lib/clusterctl /etc/corosync -name 'authkey*' -perm /077"); left != "" {
				t.Errorf("%s: keys lie about: %s", n, left)
			}
		}
		if strings.Contains(r.Out+r.Err, now) {
			t.Error("it prints the key's hash")
		}
		old = now
	}
	for _, w := range watchers {
		w.Unbroken(t)
		if text := apart(w); text != "" {
			t.Errorf("%s was in another membership:\n%s", w.Node, text)
		}
	}
	if missed := s.On("n3", "journalctl -q -u corosync | grep -c 'Unable to decrypt'; true"); strings.TrimSpace(missed) == "0" {
		t.Error("n3 was in time: nothing is shown")
	}
	s.On("n3", "rm /etc/corosync/uidgid.d/late")
	s.Healthy()

	t.Run("a node that is stopped gets it too", func(t *testing.T) {
		s := s.In(t)
		s.Must(cli.ExitOK, "stop", "n3")
		s.Must(cli.ExitOK, "key", "rotate")
		key(s, names...)
		s.Must(cli.ExitOK, "start", "n3")
		s.Healthy()
	})
}

// The key changes right after the reload that takes a node off the list. The others must stay
// together then: each sees only the removed nodes leave.
//
//suite:containers 50s
func TestNodeRemovalsKeepTheOthersTogether(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 2})
	s.Must(cli.ExitOK, append(s.Create(), "--token", "3000")...) // the polls take processor time from corosync
	for range rounds(t, 1) {
		for _, staying := range []int{3, 2} {
			watchers := s.Poll(s.Names()[:staying]...)
			s.Must(cli.ExitOK, "-H", "n1", "delnode", s.Names()[staying])
			for _, w := range watchers {
				w.Unbroken(t)
				if journal := w.Journal(); strings.Count(journal, "Members left") != 1 {
					t.Errorf("%s did not see exactly one node leave:\n%s", w.Node, journal)
				}
			}
		}
		s.Must(cli.ExitOK, "-H", "n1", "add", "n3", "n4")
		s.OnEach("corosync-cmapctl -g runtime.config.totem.interface.0.knet_ping_interval | grep ' 1075$'") // corosync's own again
		s.OnEach("corosync-cmapctl -g runtime.config.totem.hold | grep ' 808$'")
	}
}
