//go:build linux && node

package corosync

import (
	"encoding/json"
	"fmt"
	"strings"

	"clusterctl/cluster/assess/status"
	"clusterctl/test/e2e/site"
)

// listLinks are what link list says.
func listLinks(s *site.Site) []status.LinkInfo {
	s.T.Helper()
	var doc struct{ Links []status.LinkInfo }
	if err := json.Unmarshal([]byte(s.Must(0, "-H", "n1", "link", "list", "-o", "json").Out), &doc); err != nil {
		s.T.Fatal(err)
	}
	return doc.Links
}

// linked checks which links there are, in which networks, and that all nodes
// are connected on each.
func linked(s *site.Site, networks map[int]int) {
	s.T.Helper()
	s.HealthyOn(len(networks))
	var links []status.LinkInfo
	s.Await("link list shows all peers connected, with MTU and latency", func() bool {
		links = listLinks(s)
		return isEveryPeerMeasured(links)
	})
	if len(links) != len(networks) {
		s.T.Errorf("there are %d links: %+v", len(links), links)
	}
	for _, l := range links {
		prefix, _, _ := strings.Cut(s.Net(networks[l.Number]).String(), "/")
		prefix = prefix[:strings.LastIndexAny(prefix, ".:")]
		for _, n := range l.Nodes {
			if !strings.HasPrefix(n.Address, prefix) {
				s.T.Errorf("link %d of %s has the address %s, not one of %s", l.Number, n.Name, n.Address, prefix)
			}
			if len(n.Peers) != len(s.Names())-1 {
				s.T.Errorf("link %d of %s: %+v", l.Number, n.Name, n.Peers)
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

func network(s *site.Site, err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// movesLinks takes a link away and adds it again. Nobody misses anybody.
func movesLinks(s *site.Site) {
	watchers := s.Watch(s.Names()...)
	s.Must(0, "link", "remove", "1")
	s.Must(0, "link", "add", "1", s.Net(1).String())
	linked(s, map[int]int{0: 0, 1: 1})
	for _, w := range watchers {
		w.Whole(s.T, len(s.Names()))
	}
}

// awaitPartitions waits until the cluster is in so many partitions.
func awaitPartitions(s *site.Site, partitions int) {
	s.T.Helper()
	s.Await(fmt.Sprintf("there are %d partitions", partitions), func() bool {
		return len(s.Status("-H", s.Names()[0]).Partitions) == partitions
	})
}
