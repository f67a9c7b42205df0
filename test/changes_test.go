//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// What is done to a cluster while it runs, one after the other on the same nodes.
//
//suite:containers 70s short
//suite:runs conf set, conf sync, op resume, op undo, key rotate, link add, link remove
func TestNodeChanges(t *testing.T) {
	t.Parallel()
	changesInTurn(newSite(t, lab.Options{Nodes: 3, Links: 2}), []namedChange{
		{"conf set", (*site).setsKeys},
		{"op resume after a kill", (*site).resumesKilled},
		{"conf sync", (*site).syncsFiles},
		{"key rotate", (*site).rotatesKey},
		{"link", (*site).movesLinks},
		{"restart", (*site).restartsForChange},
	})
}

// namedChange is something that is done to a cluster, and what is checked then.
type namedChange struct {
	name string
	run  func(*site)
}

func changesInTurn(s *site, changes []namedChange) {
	s.must(cli.ExitOK, s.create()...)
	for _, change := range changes {
		isWell := s.t.Run(change.name, func(t *testing.T) { change.run(s.in(t)) })
		if !isWell { // the next one finds a cluster that is
			s.createOnly(s.names()...)
		}
	}
}

// resumesKilled kills clusterctl during a change, which another admin finishes from another machine.
func (s *site) resumesKilled() {
	watchers := s.watch(s.names()...)
	s.killMidway("n3", "conf", "set", "totem.token", "1100")
	if r := s.elsewhere().ctl("-H", "n2", "op", "resume", "--yes"); !ended(r) {
		s.t.Fatal(r)
	}
	s.oneConf(s.names()...)
	if conf := s.conf("n1"); !strings.Contains(conf, "token: 1100") {
		s.t.Errorf("the change is not there:\n%s", conf)
	}
	for _, w := range watchers {
		w.unbroken(s.t)
	}
}
