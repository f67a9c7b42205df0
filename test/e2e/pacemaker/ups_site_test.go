//go:build linux && node

package pacemaker

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

var pacemakerAndNUT = append([]string{"pacemaker", "pacemaker-cli-utils"}, site.NUTPackages...)

// newSiteForUPS starts a Pacemaker cluster with the resources of test/testdata/pacemaker, which also starts at boot.
func newSiteForUPS(t *testing.T, o lab.Options) *site.Site {
	t.Helper()
	s := site.New(t, o)
	s.OnEach(`systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*`)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(0).String(), "--token", "5000", "--no-start")
	s.StartWithNotes()
	s.Must(cli.ExitOK, "enable", "--all")
	return s
}

// readLog returns the lines of a file on all nodes, whether these are on or off, sorted.
func readLog(s *site.Site, file string) []string {
	var lines []string
	for _, n := range s.Nodes() {
		text, _ := n.ReadFile(file) // not every node has one
		lines = slices.AppendSeq(lines, strings.Lines(string(text)))
	}
	slices.Sort(lines)
	return lines
}

// checkStoppedCleanly checks that the last thing that each resource has recorded is its stop.
func checkStoppedCleanly(s *site.Site, resources ...string) {
	s.T.Helper()
	last := map[string]string{}
	for _, line := range readLog(s, "/var/log/resources") {
		words := strings.Fields(line)
		last[words[2]] = words[1]
	}
	for _, id := range resources {
		if last[id] != "stop" {
			s.T.Errorf("%s has not stopped: its last action was %q", id, last[id])
		}
	}
}

// checkBackInService waits for the resources of test/testdata/pacemaker. Nobody may have been fenced, and no operation be open.
func checkBackInService(s *site.Site) {
	s.T.Helper()
	s.Await("the resources run", func() bool {
		_, err := s.Node("n3").Run(s.T.Context(), "test -e /run/note-db && test -e /run/note-app")
		return err == nil
	})
	if fenced := readLog(s, "/var/log/fenced"); len(fenced) > 0 {
		s.T.Errorf("fenced: %q", fenced)
		s.OnEach(": >/var/log/fenced")
	}
	if r := s.Must(cli.ExitOK, "op", "list", "-o", "json"); strings.Contains(r.Out, `"id"`) {
		s.T.Errorf("an operation is open: %v", r)
	}
}
