//go:build linux && node

package test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// doctorSaysHealthy checks that doctor says so in its first line, prints at most eight lines, and names each limit once.
func (s *site) doctorSaysHealthy() result {
	s.t.Helper()
	r := s.shows(cli.ExitOK, "doctor")
	lines := strings.Split(strings.TrimSpace(r.out), "\n")
	if lines[0] != "the cluster is healthy" || len(lines) > 8 {
		s.t.Errorf("want a short, healthy diagnosis: %v", r)
	}

	for _, limit := range []string{"only link", "loses power cannot", "would stay down", "split brain"} {
		if strings.Count(r.out, limit) > 1 {
			s.t.Errorf("%q is repeated: %v", limit, r)
		}
	}
	if len(slices.Compact(slices.Sorted(slices.Values(lines)))) != len(lines) {
		s.t.Errorf("a line is repeated: %v", r)
	}
	return r
}

//suite:containers 30s
func TestNodeDoctorRanksADeadNIC(t *testing.T) {
	t.Parallel()
	const prepare = `ip link add service0 type veth peer name switch0
ip address add 10.99.50.$(uname -n | tr -d n)/24 dev service0
ip link set service0 up; ip link set switch0 up`
	address := primitiveXML("address", "ocf:heartbeat:IPaddr2", "ip=10.99.50.100", "cidr_netmask=24", "nic=service0")
	s, _ := fencingSite(t, lab.Options{Nodes: 2}, prepare, address, `<rsc_location id="home" rsc="address" node="n1" score="100"/>`)
	s.awaitServices()
	manual.Check(t, "docs/troubleshooting.md", "clusterctl -H n1 doctor", s.doctorSaysHealthy().out)

	s.on("n2", "ip link set switch0 down")
	s.await("the carrier is lost", func() bool { return strings.Contains(s.on("n2", "ip link show service0"), "NO-CARRIER") })
	r := s.shows(cli.ExitOK, "doctor")
	const want = "the cluster needs attention: failover may not work\n\n" +
		"check    address may not work on n2: interface service0 has no link"
	if !strings.HasPrefix(r.out, want) || strings.Count(r.out, "service0 has no link") != 1 {
		t.Errorf("want the NIC first, and once: %v", r)
	}
	s.mentions(s.must(cli.ExitOK, "doctor", "-o", "json"), `"health": "needs-checking"`, `"limit": true`, `"limit": false`)

	const word = "not-known:address"
	s.mentions(r, "--accept "+word)
	s.mentions(s.must(cli.ExitBad, "ok-to-stop", "n1"), "--accept "+word)
	s.mentions(s.must(cli.ExitBad, "whatif", "node", "n1"), "--accept "+word)
	s.mentions(s.must(cli.ExitOK, "doctor", "--accept", word), "the cluster is healthy")
}
