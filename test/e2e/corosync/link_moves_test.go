//go:build linux && node

package corosync

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// What the live links do not bear is refused, or taken back.
//
//suite:containers 50s
func TestNodeLinksThatAreNeeded(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 3})
	net := func(i int) string { return s.Net(i).String() }
	s.Must(0, append(append([]string{"create", "prod"}, s.Names()...), "--link", net(0), "--link", net(1), "--token", "1000")...)
	watchers := s.Watch(s.Names()...)
	before := conf(s, "n1")

	network(s, s.Node("n3").Cut(s.T.Context(), 1))
	s.Await("n1 sees that link 1 is down", func() bool {
		return s.Ctl("-H", "n1", "status").Code == 3
	})
	if r := s.Must(1, "-H", "n1", "link", "remove", "0"); !strings.Contains(r.Err, "no other link currently connects all members") {
		t.Errorf("%v", r)
	}
	network(s, s.Node("n3").Heal(s.T.Context(), 1))
	s.Await("link 1 is back", func() bool { return s.Ctl("-H", "n1", "status").Code == 0 })

	// A link that does not connect is taken back; to move one there is not begun.
	network(s, s.Node("n3").Cut(s.T.Context(), 2))
	r := s.Must(1, "-H", "n1", "link", "add", "2", net(2))
	if !strings.Contains(r.Err, "link 2") {
		t.Errorf("%v", r)
	}
	s.HealthyOn(2)
	after := conf(s, "n1")
	if versionOf(t, after) <= versionOf(t, before) || strings.Contains(after, "ring2_addr") {
		t.Errorf("not taken back:\n%s", after)
	}
	r = s.Must(1, "-H", "n1", "link", "set", "1", "--network", net(2))
	want := ": check connectivity between all nodes on link 1: no response from " + s.Node("n3").Addr(2).String()
	if !strings.Contains(r.Err, want) || conf(s, "n1") != after {
		t.Errorf("%v", r)
	}

	for _, w := range watchers {
		w.Whole(t, 3)
	}
}

// Ring addresses are names, and one of them stands for another address than corosync
// uses: a link comes all the same, and the node can move to the new address.
//
//suite:containers 50s
func TestNodeLinksWithNamesThatMove(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 2})
	s.Must(0, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "1000")
	s.Must(0, "-H", "n1", "--yes", "stop", "--all")
	used := s.Node("n2").Addr(0).String()
	moved := strings.TrimSuffix(used, "12") + "22"
	for _, n := range s.Names() {
		for _, m := range s.Nodes() {
			a := m.Addr(0).String()
			s.On(n, fmt.Sprintf("echo %s ring-%s >>/etc/hosts; sed -i 's/ring0_addr: %s$/ring0_addr: ring-%s/' %s", a, m.Name(), a, m.Name(), node.ConfPath))
		}
	}
	s.Must(0, "-H", "n1", "start", "--all")
	for _, n := range s.Names() {
		s.On(n, fmt.Sprintf("sed -i 's/^%s ring-n2/%s ring-n2/' /etc/hosts", used, moved))
	}
	s.Must(0, "-H", "n1", "link", "add", "1", s.Net(1).String())
	s.HealthyOn(2)
	if conf := conf(s, "n1"); !strings.Contains(conf, "ring0_addr: "+used) || !strings.Contains(conf, "ring0_addr: ring-n3") {
		t.Errorf("only the name that has moved is to give way:\n%s", conf)
	}
	s.Readdress("n2", 0, used, moved)
	s.Until("link")
	var r site.Result
	s.Await("the members have changed to link 1", func() bool { // they may be apart for a moment
		r = s.Ctl("-H", "n1", "link", "set", "0", "--address", "n2="+moved)
		return !strings.Contains(r.Err, "the cluster is split") && !strings.Contains(r.Err, "command again") &&
			!strings.Contains(r.Err, "may be overloaded")
	})
	if r.Code != 0 {
		t.Fatal(r)
	}
	s.HealthyOn(2)
}

// A cluster moves from one network to another, with one link and with two, and
// nobody misses anybody meanwhile.
//
//suite:containers 50s ci
func TestNodeLinks(t *testing.T) {
	t.Parallel()
	const size = 3
	s := site.New(t, lab.Options{Nodes: size, Links: 3})
	net := func(i int) string { return s.Net(i).String() }
	s.Must(0, append(append([]string{"create", "prod"}, s.Names()...), "--link", net(0), "--token", "1000")...)
	s.On("n2", "sed -i '/ name: n/d; s/^nodelist {/# The rack by the window.\\n&/' "+node.ConfPath)
	s.Must(cli.ExitBad, "-H", "n1", "conf", "sync", "--from", "n2")
	watchers := s.Watch(s.Names()...)

	// Without names they are dialled at their addresses, to which the admin has no route.
	byAddress := []string{"-H", "n1", "-J", "n1", "--accept-new-host-keys", "link"}
	r := s.Must(1, append(byAddress, "remove", "0")...)
	if !strings.Contains(r.Err, "Add another link first") {
		t.Errorf("removing the only link: %v", r)
	}
	s.Must(0, append(byAddress, "set", "0", "--network", net(2))...)
	linked(s, map[int]int{0: 2})
	if n := strings.Count(conf(s, "n3"), " name: n"); n != size {
		t.Errorf("%d of %d nodes have a name:\n%s", n, size, conf(s, "n3"))
	}
	s.Must(0, "-H", "n1", "link", "add", "1", net(1), "--priority", "5")
	linked(s, map[int]int{0: 2, 1: 1})
	s.Must(0, "-H", "n1", "link", "set", "1", "--network", net(0))
	linked(s, map[int]int{0: 2, 1: 0})
	s.Must(0, "-H", "n1", "link", "set", "0", "--network", net(1), "--port", "5505")
	linked(s, map[int]int{0: 1, 1: 0})
	if port := s.On("n1", "ss -Hlun 'sport = :5505'"); port == "" {
		t.Error("nobody listens on port 5505")
	}
	s.Must(0, "-H", "n1", "link", "remove", "0")
	linked(s, map[int]int{1: 0})
	if !strings.Contains(conf(s, "n3"), "# The rack by the window.\nnodelist {") {
		t.Error("the comment is gone")
	}
	for _, w := range watchers {
		w.Whole(t, size)
	}
}
