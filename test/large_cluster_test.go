//go:build linux && node

package test

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

var largeNodes = flag.Int("large-nodes", 16, "the size of the cluster in TestNodeLifeOfALargeCluster, from 16 to 64")

// A large cluster is created, grown, changed, repaired, shrunk and destroyed. With -v, the test shows all output.
//
//suite:workloads 280s
func TestNodeLifeOfALargeCluster(t *testing.T) {
	s := newSite(t, lab.Options{Nodes: *largeNodes, Links: 2})
	all := s.names()
	founders, last := all[:len(all)-2], all[len(all)-1]
	stage := func(name string, part func(*site)) {
		if !t.Run(name, func(t *testing.T) { part(s.in(t)) }) {
			t.FailNow()
		}
	}
	change := func(s *site, lines ...string) {
		s.keepQuorum(func() { s.typeAll(lines...) }, "n1", "n2")
	}
	t.Run("check", func(t *testing.T) {
		s := s.in(t)
		r := s.ctl(append([]string{"check", "--quick", "--link", s.Net(0).String()}, all...)...)
		t.Log(r)
		s.mentions(r, "paths without packet loss") // the verdict depends on the latency, and so on this machine
	})
	stage("create", func(s *site) {
		s.typeAll(fmt.Sprintf("create prod %s --link %s", strings.Join(founders, " "), s.Net(0)))
	})
	stage("grow", func(s *site) {
		// With the default of 650 ms for each node, the test would mostly wait for timeouts.
		change(s, "conf set totem.token_coefficient 125", "add "+strings.Join(all[len(founders):], " "), "link add 1 "+s.Net(1).String())
		s.healthy()
	})
	stage("look", func(s *site) {
		s.typeAll("status", "nodes", "link list", "conf show", "whatif", "ok-to-stop n3 n4", "restart --all --dry-run",
			"backup "+filepath.Join(s.home, "prod.age")+" --recipient "+s.home+"/.ssh/id_ed25519.pub")
	})
	stage("maintain", func(s *site) { change(s, "key rotate", "restart n3 n4") })
	stage("lose a node", func(s *site) {
		s.try(s.Node(last).Kill(s.t.Context()))
		s.seesMembers("n1", len(all)-1)
		for _, command := range []string{"status", "doctor"} {
			s.mentions(result{out: s.typed(cli.ExitBad, command)}, last+": ")
		}
		change(s, "delnode --yes --offline "+last)
	})
	s = s.only(founders...).in(t)
	stage("shrink", func(s *site) {
		change(s, "delnode "+all[len(founders)])
		s.healthy()
	})
	stage("stop and start", func(s *site) {
		s.typeAll("stop --all --yes", "start --all")
		s.healthy()
	})
	stage("destroy", func(s *site) {
		s.typeAll("destroy prod --yes")
		s.onEach("! systemctl -q is-active corosync && test ! -e /etc/corosync/corosync.conf")
	})
}

// typeAll runs command lines, and ends the test at the first that fails.
func (s *site) typeAll(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		began := time.Now()
		s.typed(cli.ExitOK, line)
		if s.t.Logf("that took %.1f s", time.Since(began).Seconds()); s.t.Failed() {
			s.t.FailNow()
		}
	}
}
