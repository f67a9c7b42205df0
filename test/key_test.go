//go:build linux && node

package test

import (
	"strconv"
	"strings"

	"clusterctl/internal/cli"
)

// key is the hash of the nodes' authkey, which must be the same on all, and for
// root alone.
func (s *site) key(nodes ...string) string {
	s.t.Helper()
	const look = "cd /etc/corosync && sha256sum authkey && stat -c %a:%U authkey"
	first := s.on(nodes[0], look)
	for _, n := range nodes {
		if other := s.on(n, look); other != first {
			s.t.Errorf("%s and %s have different keys:\n%s%s", nodes[0], n, first, other)
		}
	}
	if !strings.Contains(first, "400:root") {
		s.t.Errorf("the key is open to others: %s", first)
	}
	return strings.Fields(first)[0]
}

// apart tells what a node's journal says of memberships since the watch began:
// "" when it was in the same one all the time.
func (w *watcher) apart() string {
	journal := w.journal()
	if !strings.Contains(journal, "A new membership") {
		return ""
	}
	return journal
}

// comesBackAlone starts a node that was removed with copies of its files, which are in /root: it finds nobody and
// disturbs nobody. The members have another key than old, which they had together with it.
func (s *site) comesBackAlone(removed, old string, members ...string) {
	t := s.t
	t.Helper()
	now := s.key(members...)
	if now == old {
		t.Fatalf("the key is still the one that %s has", removed)
	}
	if left := s.on(removed, "find / -xdev -type f -size -5 -exec sha256sum {} + 2>/dev/null | grep "+now+"; true"); left != "" {
		t.Fatalf("%s was given the new key: %s", removed, left)
	}

	watchers := s.watch(members...)
	s.on(removed, "cp -p /root/corosync.conf /root/authkey /etc/corosync/ && systemctl start corosync")
	s.await(removed+" runs by itself", func() bool { return s.membersOf(removed).Nodes == 1 })
	tokens := func() int {
		fields := strings.Fields(s.on(members[0], "corosync-cmapctl -m stats -g stats.srp.orf_token_rx"))
		n, err := strconv.Atoi(fields[len(fields)-1])
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	from := tokens()
	s.await("the others going on for long enough that it would have joined", func() bool { return tokens() > from+12 })
	for _, w := range watchers {
		w.unbroken(t)
		if text := w.apart(); text != "" {
			t.Errorf("%s was disturbed:\n%s", w.node, text)
		}
	}
	if alone := s.membersOf(removed); alone.Nodes != 1 || alone.Quorate {
		t.Errorf("%s is not alone: %+v", removed, alone)
	}
	s.must(cli.ExitFailed, "-H", removed, "stop", "--all", "--yes") // its old file names the others
	s.together(t, members...)
	s.on(removed, "systemctl stop corosync; rm /etc/corosync/corosync.conf /etc/corosync/authkey")
}

// rotatesKey gives all nodes another key while they run, and none misses the others.
func (s *site) rotatesKey() {
	names := s.names()
	old := s.key(names...)
	watchers := s.watch(names...)
	s.must(cli.ExitOK, "key", "rotate")
	if s.key(names...) == old {
		s.t.Error("the key is the old one")
	}
	for _, w := range watchers {
		w.unbroken(s.t)
		if text := w.apart(); text != "" {
			s.t.Errorf("%s was in another membership:\n%s", w.node, text)
		}
	}
}
