//go:build linux && node

package test

import (
	"encoding/json"
	"strings"

	"clusterctl/cluster/assess/status"
)

// links are what link list says.
func (s *site) links() []status.LinkInfo {
	s.t.Helper()
	var doc struct{ Links []status.LinkInfo }
	if err := json.Unmarshal([]byte(s.must(0, "-H", "n1", "link", "list", "-o", "json").out), &doc); err != nil {
		s.t.Fatal(err)
	}
	return doc.Links
}

// linked checks which links there are, in which networks, and that all nodes
// are connected on each.
func (s *site) linked(networks map[int]int) {
	s.t.Helper()
	s.healthyOn(len(networks))
	var links []status.LinkInfo
	s.await("link list shows all peers connected, with MTU and latency", func() bool {
		links = s.links()
		return isEveryPeerMeasured(links)
	})
	if len(links) != len(networks) {
		s.t.Errorf("there are %d links: %+v", len(links), links)
	}
	for _, l := range links {
		prefix, _, _ := strings.Cut(s.Net(networks[l.Number]).String(), "/")
		prefix = prefix[:strings.LastIndexAny(prefix, ".:")]
		for _, n := range l.Nodes {
			if !strings.HasPrefix(n.Address, prefix) {
				s.t.Errorf("link %d of %s has the address %s, not one of %s", l.Number, n.Name, n.Address, prefix)
			}
			if len(n.Peers) != len(s.names())-1 {
				s.t.Errorf("link %d of %s: %+v", l.Number, n.Name, n.Peers)
			}
		}
	}
}

func isEveryPeerMeasured(links []status.LinkInfo) bool {
	for _, l := range links {
		for _, n := range l.Nodes {
			for _, p := range n.Peers {
				if p.State != "connected" || p.MTU == 0 || p.Latency == 0 {
					return false
				}
			}
		}
	}
	return true
}

func (s *site) network(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// movesLinks takes a link away and adds it again. Nobody misses anybody.
func (s *site) movesLinks() {
	watchers := s.watch(s.names()...)
	s.must(0, "link", "remove", "1")
	s.must(0, "link", "add", "1", s.Net(1).String())
	s.linked(map[int]int{0: 0, 1: 1})
	for _, w := range watchers {
		w.whole(s.t, len(s.names()))
	}
}
