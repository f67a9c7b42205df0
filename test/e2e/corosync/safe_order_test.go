//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// countsVotes checks the votes that corosync reports on each of the nodes.
func countsVotes(s *site.Site, total, expected int, nodes ...string) {
	s.T.Helper()
	for name, own := range s.OwnViews(nodes...) {
		if q := own.Quorum; q.Total != total || q.Expected != expected {
			s.T.Errorf("%s counts %d of %d votes, want %d of %d", name, q.Total, q.Expected, total, expected)
		}
	}
}

// With n3 dead, the cluster has no vote to spare. A plain reload would cost quorum in both directions.
//
//suite:containers 40s ci
func TestNodeAddAndRemoveBesideADeadNode(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1})
	s.Must(cli.ExitOK, s.CreateOf("n1", "n2", "n3")...)
	two := []string{"n1", "n2"}
	lose(s, "n3", two...)

	changeKeepingQuorum(s, two, "add", "n4", "--connect-timeout", "2s", "--accept", "owed:n3")
	countsVotes(s, 3, 4, "n1", "n2", "n4")

	changeKeepingQuorum(s, two, "delnode", "n4", "--connect-timeout", "2s", "--keep-key")
	countsVotes(s, 2, 3, two...)

	s.Must(cli.ExitFailed, "delnode", "n2", "--connect-timeout", "2s") // without fencing, n1 gets no two_node to do without n3
	countsVotes(s, 2, 3, two...)
}

//suite:containers 60s
func TestNodeADeadNodeBesideAQuorumDeviceIsReplaced(t *testing.T) {
	t.Parallel()
	for _, algorithm := range []string{"ffsplit", "lms"} {
		t.Run(algorithm, func(t *testing.T) {
			s := site.New(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
			s.Must(cli.ExitOK, s.CreateOf("n1", "n2")...)
			changeKeepingQuorum(s, []string{"n1", "n2"}, "qdevice", "add", "q1", "--algorithm", algorithm)
			lose(s, "n2", "n1")

			for _, cause := range s.Causes("-H", "n1") {
				if cause.Code == problem.CodeExpected {
					t.Errorf("corosync expects the votes of the file, but doctor reports %+v", cause)
				}
			}
			if algorithm == "ffsplit" { // it does not vote for one of three nodes
				r := s.Must(cli.ExitFailed, "-H", "n1", "add", "n3", "--connect-timeout", "2s")
				if !strings.Contains(r.Err, "delnode --offline n2") {
					t.Errorf("the refusal does not show the way: %v", r)
				}
			}

			survivor := []string{"n1"}
			changeKeepingQuorum(s, survivor, "delnode", "--offline", "n2", "--connect-timeout", "2s")
			countsVotes(s, 2, 2, "n1")
			changeKeepingQuorum(s, survivor, "add", "n3")
			voting(s, "n1", "n3")
			lose(s, "n1", "n3")
		})
	}
}
