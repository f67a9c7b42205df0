//go:build linux && node

package corosync

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

var largeNodes = flag.Int("large-nodes", 16, "the size of the cluster in TestNodeLifeOfALargeCluster, from 16 to 64")

// A large cluster is created, grown, changed, repaired, shrunk and destroyed. With -v, the test shows all output.
//
//suite:workloads 280s
func TestNodeLifeOfALargeCluster(t *testing.T) {
	s := site.New(t, lab.Options{Nodes: *largeNodes, Links: 2})
	all := s.Names()
	founders, last := all[:len(all)-2], all[len(all)-1]
	stage := func(name string, part func(*site.Site)) {
		if !t.Run(name, func(t *testing.T) { part(s.In(t)) }) {
			t.FailNow()
		}
	}
	change := func(s *site.Site, lines ...string) {
		s.KeepQuorum(func() { typeAll(s, lines...) }, "n1", "n2")
	}
	t.Run("check", func(t *testing.T) {
		s := s.In(t)
		r := s.Ctl(append([]string{"check", "--quick", "--link", s.Net(0).String()}, all...)...)
		t.Log(r)
		s.Mentions(r, "paths without packet loss") // the verdict depends on the latency, and so on this machine
	})
	stage("create", func(s *site.Site) {
		typeAll(s, fmt.Sprintf("create prod %s --link %s", strings.Join(founders, " "), s.Net(0)))
	})
	stage("grow", func(s *site.Site) {
		// With the default of 650 ms for each node, the test would mostly wait for timeouts.
		change(s, "conf set totem.token_coefficient 125", "add "+strings.Join(all[len(founders):], " "), "link add 1 "+s.Net(1).String())
		s.Healthy()
	})
	stage("look", func(s *site.Site) {
		typeAll(s, "status", "nodes", "link list", "conf show", "whatif", "ok-to-stop n3 n4", "restart --all --dry-run",
			"backup "+filepath.Join(s.AdminHome, "prod.age")+" --recipient "+s.AdminHome+"/.ssh/id_ed25519.pub")
	})
	stage("maintain", func(s *site.Site) { change(s, "key rotate", "restart n3 n4") })
	stage("lose a node", func(s *site.Site) {
		s.Try(s.Node(last).Kill(s.T.Context()))
		s.SeesMembers("n1", len(all)-1)
		for _, command := range []string{"status", "doctor"} {
			s.Mentions(site.Result{Out: s.Typed(cli.ExitBad, command)}, last+": ")
		}
		change(s, "delnode --yes --offline "+last)
	})
	s = s.Only(founders...).In(t)
	stage("shrink", func(s *site.Site) {
		change(s, "delnode "+all[len(founders)])
		s.Healthy()
	})
	stage("stop and start", func(s *site.Site) {
		typeAll(s, "stop --all --yes", "start --all")
		s.Healthy()
	})
	stage("destroy", func(s *site.Site) {
		typeAll(s, "destroy prod --yes")
		s.OnEach("! systemctl -q is-active corosync && test ! -e /etc/corosync/corosync.conf")
	})
}

// typeAll runs command lines, and ends the test at the first that fails.
func typeAll(s *site.Site, lines ...string) {
	s.T.Helper()
	for _, line := range lines {
		began := time.Now()
		s.Typed(cli.ExitOK, line)
		if s.T.Logf("that took %.1f s", time.Since(began).Seconds()); s.T.Failed() {
			s.T.FailNow()
		}
	}
}
