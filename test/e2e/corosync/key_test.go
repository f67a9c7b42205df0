//go:build linux && node

package corosync

import (
	"strconv"
	"strings"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// key is the hash of the nodes' authkey, which must be the same on all, and for
// root alone.
func key(s *site.Site, nodes ...string) string {
	s.T.Helper()
	const look = "cd /etc/corosync && sha256sum authkey && stat -c %a:%U authkey"
	first := s.On(nodes[0], look)
	for _, n := range nodes {
		if other := s.On(n, look); other != first {
			s.T.Errorf("%s and %s have different keys:\n%s%s", nodes[0], n, first, other)
		}
	}
	if !strings.Contains(first, "400:root") {
		s.T.Errorf("the key is open to others: %s", first)
	}
	return strings.Fields(first)[0]
}

// apart tells what a node's journal says of memberships since the watch began:
// "" when it was in the same one all the time.
func apart(w *site.Watcher) string {
	journal := w.Journal()
	if !strings.Contains(journal, "A new membership") {
		return ""
	}
	return journal
}

// comesBackAlone starts a node that was removed with copies of its files, which are in /root: it finds nobody and
// disturbs nobody. The members have another key than old, which they had together with it.
func comesBackAlone(s *site.Site, removed, old string, members ...string) {
	t := s.T
	t.Helper()
	now := key(s, members...)
	if now == old {
		t.Fatalf("the key is still the one that %s has", removed)
	}
	if left := s.On(removed, "find / -xdev -type f -size -5 -exec sha256sum {} + 2>/dev/null | grep "+now+"; true"); left != "" {
		t.Fatalf("%s was given the new key: %s", removed, left)
	}

	watchers := s.Watch(members...)
	s.On(removed, "cp -p /root/corosync.conf /root/authkey /etc/corosync/ && systemctl start corosync")
	s.Await(removed+" runs by itself", func() bool { return s.MembersOf(removed).Nodes == 1 })
	tokens := func() int {
		fields := strings.Fields(s.On(members[0], "corosync-cmapctl -m stats -g stats.srp.orf_token_rx"))
		n, err := strconv.Atoi(fields[len(fields)-1])
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	from := tokens()
	s.Await("the others going on for long enough that it would have joined", func() bool { return tokens() > from+12 })
	for _, w := range watchers {
		w.Unbroken(t)
		if text := apart(w); text != "" {
			t.Errorf("%s was disturbed:\n%s", w.Node, text)
		}
	}
	if alone := s.MembersOf(removed); alone.Nodes != 1 || alone.Quorate {
		t.Errorf("%s is not alone: %+v", removed, alone)
	}
	s.Must(cli.ExitFailed, "-H", removed, "stop", "--all", "--yes") // its old file names the others
	together(s, t, members...)
	s.On(removed, "systemctl stop corosync; rm /etc/corosync/corosync.conf /etc/corosync/authkey")
}

// rotatesKey gives all nodes another key while they run, and none misses the others.
func rotatesKey(s *site.Site) {
	names := s.Names()
	old := key(s, names...)
	watchers := s.Watch(names...)
	s.Must(cli.ExitOK, "key", "rotate")
	if key(s, names...) == old {
		s.T.Error("the key is the old one")
	}
	for _, w := range watchers {
		w.Unbroken(s.T)
		if text := apart(w); text != "" {
			s.T.Errorf("%s was in another membership:\n%s", w.Node, text)
		}
	}
}
