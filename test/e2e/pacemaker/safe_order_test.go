//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A node that is still in the CIB would be fenced when Pacemaker starts.
//
//suite:containers 75s
func TestNodeRemovedWhilePacemakerIsStopped(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	s.OnEach("systemctl stop pacemaker")
	s.Must(cli.ExitOK, "-H", "n1", "delnode", "n3")
	s.Must(cli.ExitOK, "-H", "n1", "start", "--all", "--wait")

	if nodes := s.On("n2", "cibadmin -Q -o nodes"); strings.Contains(nodes, `"n3"`) || !strings.Contains(nodes, `"n1"`) {
		t.Errorf("the CIB has these nodes:\n%s", nodes)
	}
	if place := s.On("n1", "crm_resource --locate --quiet -r app"); strings.TrimSpace(place) == "" {
		t.Error("app is not running")
	}
	s.CheckUnharmed()
}
