//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"strings"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/internal/cli"
)

// voting checks that the quorum device votes on the nodes, by what each of them and
// `qdevice status` say.
func (s *site) voting(nodes ...string) {
	s.t.Helper()
	s.awaitDeviceVotes(nodes...)
	r := s.must(cli.ExitOK, "-H", nodes[0], "qdevice", "status", "-o", "json")
	var st status.Device
	if err := json.Unmarshal([]byte(r.out), &st); err != nil {
		s.t.Fatal(err)
	}
	s.sameQuorum(nodes...)
	if st.State != status.DeviceVotes || len(st.Problems) > 0 || !st.Arbiter.Reachable {
		s.t.Errorf("qdevice status: %s", r.out)
	}
}

// awaitDeviceVotes waits until corosync counts the vote of the quorum device on each of the nodes.
func (s *site) awaitDeviceVotes(nodes ...string) {
	s.t.Helper()
	for _, n := range nodes {
		s.await("the quorum device votes on "+n, func() bool {
			return strings.Contains(s.on(n, "corosync-quorumtool -s | grep '(local)'; true"), " A,V,")
		})
	}
}

// withoutDevice checks that the nodes agree on their votes, and that nothing is left of a quorum device.
func (s *site) withoutDevice(nodes ...string) {
	s.t.Helper()
	s.sameQuorum(nodes...)
	s.noDeviceLeft(nodes...)
}

// noDeviceLeft checks that nothing of a quorum device runs or is registered on the nodes.
func (s *site) noDeviceLeft(nodes ...string) {
	s.t.Helper()
	for _, n := range nodes {
		left := s.on(n, "corosync-quorumtool -s | grep -i qdevice; systemctl is-active corosync-qdevice | grep -v inactive; systemctl is-enabled corosync-qdevice | grep -v disabled; ls -d /etc/corosync/qdevice/net/nssdb 2>/dev/null; true")
		if left != "" {
			s.t.Errorf("%s still has of its quorum device: %s", n, left)
		}
	}
}

// seesMembers waits until a node has so many members.
func (s *site) seesMembers(node string, count int) {
	s.t.Helper()
	s.await(fmt.Sprintf("%s sees %d members", node, count), func() bool { return s.ownViews(node)[node].quorum.Nodes == count })
}

// sameQuorum waits until status and corosync-quorumtool say the same of the votes on each of
// the nodes, and that they are quorate.
func (s *site) sameQuorum(nodes ...string) {
	s.t.Helper()
	s.await(fmt.Sprintf("status and corosync-quorumtool agree on %v", nodes), func() bool {
		said := s.status("-H", nodes[0]).Quorum
		for _, own := range s.ownViews(nodes...) {
			if q := own.quorum; !q.Quorate || !said.Quorate || q.Total != said.TotalVotes || q.Expected != said.ExpectedVotes || q.Quorum != said.Quorum {
				return false
			}
		}
		return true
	})
}

// reachesArbiter checks that each node reaches the arbiter, or that none does, as check measures it.
// Other findings do not matter here: on a busy machine, packets take long.
func (s *site) reachesArbiter(open bool, nodes ...string) {
	s.t.Helper()
	r := s.ctl("check", "--quick", "-o", "json")
	var f netcheck.Result
	if err := json.Unmarshal([]byte(r.out), &f); err != nil || len(f.Arbiter) != len(nodes) {
		s.t.Fatalf("%v: %v", err, r)
	}
	for i, p := range f.Arbiter {
		if p.From != nodes[i] || p.PortOpen != open || (p.RTTAvg != nil) != open {
			s.t.Errorf("want open %v from %s, got %+v", open, nodes[i], p)
		}
	}
}
