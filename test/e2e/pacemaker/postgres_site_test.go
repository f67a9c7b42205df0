//go:build linux && node

package pacemaker

import (
	"errors"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/postgres"
)

func postgresSite(t *testing.T, members int) (*site.Site, *postgres.Cluster) {
	t.Helper()
	s := site.New(t, postgres.Options(members))
	db, err := postgres.Start(t.Context(), s.Lab, func(args ...string) error {
		if r := s.Ctl(args...); r.Code != cli.ExitOK {
			return errors.New(r.String())
		}
		return nil
	})
	s.Try(err)
	t.Cleanup(db.Stop)
	return s, db
}

// checkOneSwitch checks what a client sees while work takes all nodes down in turn. make bench BENCH=postgres has the seconds without
// writes.
func checkOneSwitch(s *site.Site, db *postgres.Cluster, work func()) {
	s.T.Helper()
	seen, err := db.WriteDuring(s.T.Context(), work)
	s.T.Log(seen)
	if err != nil || seen.Confirmed == 0 || seen.Lost > 0 || seen.Switches != 1 || len(db.Fenced()) > 0 {
		s.T.Errorf("%v; fenced: %v; %v", seen, db.Fenced(), err)
	}
	for _, n := range db.Members {
		if got := s.On(n.Name(), "dpkg-query -Wf '${Version}' demo; ls /run | grep reboot-required; true"); got != "2" {
			s.T.Errorf("%s was not updated and rebooted: %q", n.Name(), got)
		}
	}
}
