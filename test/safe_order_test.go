//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// countsVotes checks the votes that corosync reports on each of the nodes.
func (s *site) countsVotes(total, expected int, nodes ...string) {
	s.t.Helper()
	for name, own := range s.ownViews(nodes...) {
		if q := own.quorum; q.Total != total || q.Expected != expected {
			s.t.Errorf("%s counts %d of %d votes, want %d of %d", name, q.Total, q.Expected, total, expected)
		}
	}
}

// With n3 dead, the cluster has no vote to spare. A plain reload would cost quorum in both directions.
//
//suite:containers 40s ci
func TestNodeAddAndRemoveBesideADeadNode(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 1})
	s.must(cli.ExitOK, s.createOf("n1", "n2", "n3")...)
	two := []string{"n1", "n2"}
	s.lose("n3", two...)

	s.change(two, "add", "n4", "--connect-timeout", "2s")
	s.countsVotes(3, 4, "n1", "n2", "n4")

	s.change(two, "delnode", "n4", "--connect-timeout", "2s")
	s.countsVotes(2, 3, two...)

	s.must(cli.ExitFailed, "delnode", "n2", "--connect-timeout", "2s") // without fencing, n1 gets no two_node to do without n3
	s.countsVotes(2, 3, two...)
}

// A node that is still in the CIB would be fenced when Pacemaker starts.
//
//suite:containers 75s
func TestNodeRemovedWhilePacemakerIsStopped(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	s.onEach("systemctl stop pacemaker")
	s.must(cli.ExitOK, "-H", "n1", "delnode", "n3")
	s.must(cli.ExitOK, "-H", "n1", "start", "--all", "--wait")

	if nodes := s.on("n2", "cibadmin -Q -o nodes"); strings.Contains(nodes, `"n3"`) || !strings.Contains(nodes, `"n1"`) {
		t.Errorf("the CIB has these nodes:\n%s", nodes)
	}
	if place := s.on("n1", "crm_resource --locate --quiet -r app"); strings.TrimSpace(place) == "" {
		t.Error("app is not running")
	}
	s.checkUnharmed()
}

//suite:containers 60s
func TestNodeADeadNodeBesideAQuorumDeviceIsReplaced(t *testing.T) {
	t.Parallel()
	for _, algorithm := range []string{"ffsplit", "lms"} {
		t.Run(algorithm, func(t *testing.T) {
			s := newSite(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
			s.must(cli.ExitOK, s.createOf("n1", "n2")...)
			s.change([]string{"n1", "n2"}, "qdevice", "add", "q1", "--algorithm", algorithm)
			s.lose("n2", "n1")

			for _, cause := range s.causes("-H", "n1") {
				if cause.Code == problem.CodeExpected {
					t.Errorf("corosync expects the votes of the file, but doctor reports %+v", cause)
				}
			}
			if algorithm == "ffsplit" { // it does not vote for one of three nodes
				r := s.must(cli.ExitFailed, "-H", "n1", "add", "n3", "--connect-timeout", "2s")
				if !strings.Contains(r.err, "delnode --offline n2") {
					t.Errorf("the refusal does not show the way: %v", r)
				}
			}

			survivor := []string{"n1"}
			s.change(survivor, "delnode", "--offline", "n2", "--connect-timeout", "2s")
			s.countsVotes(2, 2, "n1")
			s.change(survivor, "add", "n3")
			s.voting("n1", "n3")
			s.lose("n1", "n3")
		})
	}
}
