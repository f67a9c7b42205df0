//go:build linux && node

package test

import (
	"errors"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/postgres"
)

func postgresSite(t *testing.T, members int) (*site, *postgres.Cluster) {
	t.Helper()
	s := newSite(t, postgres.Options(members))
	db, err := postgres.Start(t.Context(), s.Lab, func(args ...string) error {
		if r := s.ctl(args...); r.code != cli.ExitOK {
			return errors.New(r.String())
		}
		return nil
	})
	s.try(err)
	t.Cleanup(db.Stop)
	return s, db
}

// checkOneSwitch checks what a client sees while work takes all nodes down in turn. make bench BENCH=postgres has the seconds without
// writes.
func (s *site) checkOneSwitch(db *postgres.Cluster, work func()) {
	s.t.Helper()
	seen, err := db.WriteDuring(s.t.Context(), work)
	s.t.Log(seen)
	if err != nil || seen.Confirmed == 0 || seen.Lost > 0 || seen.Switches != 1 || len(db.Fenced()) > 0 {
		s.t.Errorf("%v; fenced: %v; %v", seen, db.Fenced(), err)
	}
	for _, n := range db.Members {
		if got := s.on(n.Name(), "dpkg-query -Wf '${Version}' demo; ls /run | grep reboot-required; true"); got != "2" {
			s.t.Errorf("%s was not updated and rebooted: %q", n.Name(), got)
		}
	}
}
