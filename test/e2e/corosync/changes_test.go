//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// What is done to a cluster while it runs, one after the other on the same nodes.
//
//suite:containers 70s short
//suite:runs conf set, conf sync, op resume, op undo, key rotate, link add, link remove
func TestNodeChanges(t *testing.T) {
	t.Parallel()
	changesInTurn(site.New(t, lab.Options{Nodes: 3, Links: 2}), []namedChange{
		{"conf set", setsKeys},
		{"op resume after a kill", resumesKilled},
		{"conf sync", syncsFiles},
		{"key rotate", rotatesKey},
		{"link", movesLinks},
		{"restart", restartsForChange},
	})
}

// namedChange is something that is done to a cluster, and what is checked then.
type namedChange struct {
	name string
	run  func(*site.Site)
}

func changesInTurn(s *site.Site, changes []namedChange) {
	s.Must(cli.ExitOK, s.Create()...)
	for _, change := range changes {
		isWell := s.T.Run(change.name, func(t *testing.T) { change.run(s.In(t)) })
		if !isWell { // the next one finds a cluster that is
			createOnly(s, s.Names()...)
		}
	}
}

// resumesKilled kills clusterctl during a change, which another admin finishes from another machine.
func resumesKilled(s *site.Site) {
	watchers := s.Watch(s.Names()...)
	s.KillMidway("n3", "conf", "set", "totem.token", "1100")
	if r := s.Elsewhere().Ctl("-H", "n2", "op", "resume", "--yes"); !ended(r) {
		s.T.Fatal(r)
	}
	oneConf(s, s.Names()...)
	if conf := conf(s, "n1"); !strings.Contains(conf, "token: 1100") {
		s.T.Errorf("the change is not there:\n%s", conf)
	}
	for _, w := range watchers {
		w.Unbroken(s.T)
	}
}
