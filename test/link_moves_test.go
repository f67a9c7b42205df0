//go:build linux && node

package test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/lab"
)

// What the live links do not bear is refused, or taken back.
//
//suite:containers 50s
func TestNodeLinksThatAreNeeded(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 3})
	net := func(i int) string { return s.Net(i).String() }
	s.must(0, append(append([]string{"create", "prod"}, s.names()...), "--link", net(0), "--link", net(1), "--token", "1000")...)
	watchers := s.watch(s.names()...)
	before := s.conf("n1")

	s.network(s.Node("n3").Cut(s.t.Context(), 1))
	s.await("n1 sees that link 1 is down", func() bool {
		return s.ctl("-H", "n1", "status").code == 3
	})
	if r := s.must(1, "-H", "n1", "link", "remove", "0"); !strings.Contains(r.err, "no other link currently connects all members") {
		t.Errorf("%v", r)
	}
	s.network(s.Node("n3").Heal(s.t.Context(), 1))
	s.await("link 1 is back", func() bool { return s.ctl("-H", "n1", "status").code == 0 })

	// A link that does not connect is taken back; to move one there is not begun.
	s.network(s.Node("n3").Cut(s.t.Context(), 2))
	r := s.must(1, "-H", "n1", "link", "add", "2", net(2))
	if !strings.Contains(r.err, "link 2") {
		t.Errorf("%v", r)
	}
	s.healthyOn(2)
	after := s.conf("n1")
	if versionOf(t, after) <= versionOf(t, before) || strings.Contains(after, "ring2_addr") {
		t.Errorf("not taken back:\n%s", after)
	}
	r = s.must(1, "-H", "n1", "link", "set", "1", "--network", net(2))
	want := ": check connectivity between all nodes on link 1: no response from " + s.Node("n3").Addr(2).String()
	if !strings.Contains(r.err, want) || s.conf("n1") != after {
		t.Errorf("%v", r)
	}

	for _, w := range watchers {
		w.whole(t, 3)
	}
}

// Ring addresses are names, and one of them stands for another address than corosync
// uses: a link comes all the same, and the node can move to the new address.
//
//suite:containers 50s
func TestNodeLinksWithNamesThatMove(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2})
	s.must(0, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "1000")
	s.must(0, "-H", "n1", "--yes", "stop", "--all")
	used := s.Node("n2").Addr(0).String()
	moved := strings.TrimSuffix(used, "12") + "22"
	for _, n := range s.names() {
		for _, m := range s.Nodes() {
			a := m.Addr(0).String()
			s.on(n, fmt.Sprintf("echo %s ring-%s >>/etc/hosts; sed -i 's/ring0_addr: %s$/ring0_addr: ring-%s/' %s", a, m.Name(), a, m.Name(), node.ConfPath))
		}
	}
	s.must(0, "-H", "n1", "start", "--all")
	for _, n := range s.names() {
		s.on(n, fmt.Sprintf("sed -i 's/^%s ring-n2/%s ring-n2/' /etc/hosts", used, moved))
	}
	s.must(0, "-H", "n1", "link", "add", "1", s.Net(1).String())
	s.healthyOn(2)
	if conf := s.conf("n1"); !strings.Contains(conf, "ring0_addr: "+used) || !strings.Contains(conf, "ring0_addr: ring-n3") {
		t.Errorf("only the name that has moved is to give way:\n%s", conf)
	}
	s.readdress("n2", 0, used, moved)
	s.until("link")
	var r result
	s.await("the members have changed to link 1", func() bool { // they may be apart for a moment
		r = s.ctl("-H", "n1", "link", "set", "0", "--address", "n2="+moved)
		return !strings.Contains(r.err, "the cluster is split") && !strings.Contains(r.err, "command again") &&
			!strings.Contains(r.err, "may be overloaded")
	})
	if r.code != 0 {
		t.Fatal(r)
	}
	s.healthyOn(2)
}

// A cluster moves from one network to another, with one link and with two, and
// nobody misses anybody meanwhile.
//
//suite:containers 50s ci
func TestNodeLinks(t *testing.T) {
	t.Parallel()
	const size = 3
	s := newSite(t, lab.Options{Nodes: size, Links: 3})
	net := func(i int) string { return s.Net(i).String() }
	s.must(0, append(append([]string{"create", "prod"}, s.names()...), "--link", net(0), "--token", "1000")...)
	s.on("n2", "sed -i '/ name: n/d; s/^nodelist {/# The rack by the window.\\n&/' "+node.ConfPath)
	s.must(0, "-H", "n1", "conf", "sync", "--from", "n2")
	watchers := s.watch(s.names()...)

	// Without names they are dialled at their addresses, to which the admin has no route.
	byAddress := []string{"-H", "n1", "-J", "n1", "--accept-new-host-keys", "link"}
	r := s.must(1, append(byAddress, "remove", "0")...)
	if !strings.Contains(r.err, "Add another link first") {
		t.Errorf("removing the only link: %v", r)
	}
	s.must(0, append(byAddress, "set", "0", "--network", net(2))...)
	s.linked(map[int]int{0: 2})
	if n := strings.Count(s.conf("n3"), " name: n"); n != size {
		t.Errorf("%d of %d nodes have a name:\n%s", n, size, s.conf("n3"))
	}
	s.must(0, "-H", "n1", "link", "add", "1", net(1), "--priority", "5")
	s.linked(map[int]int{0: 2, 1: 1})
	s.must(0, "-H", "n1", "link", "set", "1", "--network", net(0))
	s.linked(map[int]int{0: 2, 1: 0})
	s.must(0, "-H", "n1", "link", "set", "0", "--network", net(1), "--port", "5505")
	s.linked(map[int]int{0: 1, 1: 0})
	if port := s.on("n1", "ss -Hlun 'sport = :5505'"); port == "" {
		t.Error("nobody listens on port 5505")
	}
	s.must(0, "-H", "n1", "link", "remove", "0")
	s.linked(map[int]int{1: 0})
	if !strings.Contains(s.conf("n3"), "# The rack by the window.\nnodelist {") {
		t.Error("the comment is gone")
	}
	for _, w := range watchers {
		w.whole(t, size)
	}
}
