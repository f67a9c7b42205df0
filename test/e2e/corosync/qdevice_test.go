//go:build linux && node

package corosync

import (
	"encoding/json"
	"strings"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// voting checks that the quorum device votes on the nodes, by what each of them and
// `qdevice status` say.
func voting(s *site.Site, nodes ...string) {
	s.T.Helper()
	awaitDeviceVotes(s, nodes...)
	r := s.Must(cli.ExitOK, "-H", nodes[0], "qdevice", "status", "-o", "json")
	var st status.Device
	if err := json.Unmarshal([]byte(r.Out), &st); err != nil {
		s.T.Fatal(err)
	}
	s.SameQuorum(nodes...)
	if st.State != status.DeviceVotes || len(st.Problems) > 0 || !st.Arbiter.Reachable {
		s.T.Errorf("qdevice status: %s", r.Out)
	}
}

// awaitDeviceVotes waits until corosync counts the vote of the quorum device on each of the nodes.
func awaitDeviceVotes(s *site.Site, nodes ...string) {
	s.T.Helper()
	for _, n := range nodes {
		s.Await("the quorum device votes on "+n, func() bool {
			return strings.Contains(s.On(n, "corosync-quorumtool -s | grep '(local)'; true"), " A,V,")
		})
	}
}

// withoutDevice checks that the nodes agree on their votes, and that nothing is left of a quorum device.
func withoutDevice(s *site.Site, nodes ...string) {
	s.T.Helper()
	s.SameQuorum(nodes...)
	noDeviceLeft(s, nodes...)
}

// noDeviceLeft checks that nothing of a quorum device runs or is registered on the nodes.
func noDeviceLeft(s *site.Site, nodes ...string) {
	s.T.Helper()
	for _, n := range nodes {
		left := s.On(n, "corosync-quorumtool -s | grep -i qdevice; systemctl is-active corosync-qdevice | grep -v inactive; systemctl is-enabled corosync-qdevice | grep -v disabled; ls -d /etc/corosync/qdevice/net/nssdb 2>/dev/null; true")
		if left != "" {
			s.T.Errorf("%s still has of its quorum device: %s", n, left)
		}
	}
}

// reachesArbiter checks that each node reaches the arbiter, or that none does, as check measures it.
// Other findings do not matter here: on a busy machine, packets take long.
func reachesArbiter(s *site.Site, open bool, nodes ...string) {
	s.T.Helper()
	r := s.Ctl("check", "--quick", "-o", "json")
	var f netcheck.Result
	if err := json.Unmarshal([]byte(r.Out), &f); err != nil || len(f.Arbiter) != len(nodes) {
		s.T.Fatalf("%v: %v", err, r)
	}
	for i, p := range f.Arbiter {
		if p.From != nodes[i] || p.PortOpen != open || (p.RTTAvg != nil) != open {
			s.T.Errorf("want open %v from %s, got %+v", open, nodes[i], p)
		}
	}
}
