//go:build linux && node

package test

import (
	"slices"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

//suite:containers 280s
func TestNodePostgreSQLWithAStandbyThatIsBehind(t *testing.T) {
	t.Parallel()
	s, db := postgresSite(t, 2)
	s.try(db.OfferUpdate(t.Context()), db.BreakReplication(t.Context()))
	s.mentions(s.ctl("status"), "Promoted: db on n1", "Unpromoted: db on n2 (score -1000)")
	s.mentions(s.must(cli.ExitBad, "doctor"), "db is promoted on n1, and no other node could take over")
	for _, args := range [][]string{{"upgrade"}, {"reboot", "n1"}, {"stop", "n1"}, {"restart", "--all"}, {"delnode", "n1"}} {
		s.mentions(s.must(cli.ExitFailed, append(args, "--yes")...), "the resource cannot be promoted on n2 (score -1000)", "--force")
	}

	s.try(db.RepairReplication(t.Context()), db.SlowDownStandby(t.Context()))
	s.checkOneSwitch(db, func() {
		// The score of n2 stays at 1000 during its reboot, until the primary's next monitor.
		r := s.must(cli.ExitOK, "upgrade", "--yes", "--healthy-for", "0s")
		t.Log(r)
		s.mentions(r, "waiting until db can be promoted on n2 (score -1000)")
	})

	const psql = "timeout 3 psql -h /tmp -U postgres -c "
	s.try(db.AwaitStandbys(t.Context()))
	s.must(cli.ExitOK, "ok-to-stop", "n1")
	s.on("n2", psql+`"alter system set synchronous_standby_names = '*'" -c 'select pg_reload_conf()' -c 'insert into writes values (-1)'`)
	s.mentions(s.must(cli.ExitBad, "whatif", "node", "n1"), "too few synchronous standbys")

	s.on("n2", "stonith_admin --fence n1")
	s.on("n2", psql+"'insert into writes values (-2)'; [ $? = 124 ]") // the commit waits
	if state := s.Node("n1").State(); state != lab.Off || !slices.Equal(db.Fenced(), []string{"n1"}) {
		t.Errorf("the fence agent does not work: n1 is %s", state)
	}
}
