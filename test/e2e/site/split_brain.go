//go:build linux && node

package site

import (
	"fmt"
	"slices"

	"clusterctl/internal/lists"
	"clusterctl/test/lab"
)

// CorosyncPackets is the match of nft for the packets of corosync's first two links.
const CorosyncPackets = "udp dport 5405-5406"

// DropFrom returns the firewall rules that drop the matching packets of some nodes, on all cluster networks.
func (s *Site) DropFrom(nodes []string, match string) []string {
	var rules []string
	for _, name := range nodes {
		for link := range s.Links() {
			rules = append(rules, fmt.Sprintf("ip saddr %s %s drop", s.Node(name).Addr(link), match))
		}
	}
	return rules
}

// CutOff drops corosync's packets between these nodes and all others. Without nodes, it repairs the network.
func (s *Site) CutOff(side ...string) {
	s.T.Helper()
	s.Each(func(n *lab.Node) error {
		others := side
		if slices.Contains(side, n.Name()) {
			others = lists.Without(s.Names(), side)
		}
		return n.Firewall(s.T.Context(), s.DropFrom(others, CorosyncPackets)...)
	})
}

// SplitOff is CutOff for running nodes. It waits until both sides have noticed.
func (s *Site) SplitOff(side ...string) {
	s.T.Helper()
	s.CutOff(side...)
	for _, part := range [][]string{side, lists.Without(s.Names(), side)} {
		for _, name := range part {
			s.SeesMembers(name, len(part))
		}
	}
}

// HasQuorumOn checks that exactly these nodes have quorum, by their own tools.
func (s *Site) HasQuorumOn(want ...string) {
	s.T.Helper()
	views := s.OwnViews(s.Names()...)
	if got := lists.Filter(s.Names(), func(name string) bool { return views[name].Quorum.Quorate }); !slices.Equal(got, want) {
		s.T.Errorf("%v have quorum, want %v", got, want)
	}
}

// WatchedPart runs a subtest on a whole cluster, whatever the one before has left, and checks it for a second quorum.
func (s *Site) WatchedPart(name string, test func(*Site, *QuorumWatch)) {
	s.Subtest(name, func(s *Site) {
		if !s.isWhole() {
			s.OnEach("systemctl stop corosync")
			s.CutOff()
			s.OnEach("rm -f /etc/systemd/system/*.d/clusterctl-parked.conf; systemctl daemon-reload") // expected holds nodes back
			s.OnEach("systemctl reset-failed; systemctl -q enable --now corosync")
			s.AwaitWhole(s.Links())
		}
		w := s.WatchQuorum()
		defer w.Check()
		test(s, w)
	})
}

func (s *Site) isWhole() bool {
	for _, v := range s.OwnViews(s.Names()...) {
		if !v.IsWhole(len(s.Names()), s.Links()) {
			return false
		}
	}
	return true
}
