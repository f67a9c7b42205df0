//go:build linux && node

package pacemaker

import (
	"testing"

	"clusterctl/internal/cli"
)

//suite:workloads 165s
func TestNodeWorkloadPostgreSQLComesBackAfterAFailedDrain(t *testing.T) {
	s, db := postgresSite(t, 2)
	const agents = "/usr/lib/ocf/resource.d/heartbeat/"
	repair := func(agent string) {
		s.On("n2", "sed -i 2d "+agents+agent+" && crm_resource --cleanup")
		s.Must(cli.ExitOK, "--yes", "op", "undo")
		s.Try(db.AwaitStandbys(t.Context()))
	}
	losesNothing := func(work func()) {
		seen, err := db.WriteDuring(t.Context(), work)
		t.Log(seen)
		if err != nil || seen.Confirmed == 0 || seen.Lost > 0 || len(db.Fenced()) > 0 {
			t.Fatalf("fenced: %v; %v", db.Fenced(), err)
		}
	}

	t.Log("the standby cannot be promoted")
	s.On("n2", `sed -i '2i exit 1 if $ARGV[0] eq "promote";' `+agents+"pgsqlms")
	losesNothing(func() {
		s.Mentions(s.Shows(cli.ExitPartial, "--yes", "reboot", "n1"), "recovered on n1 after", "of downtime")
	})
	repair("pgsqlms")

	t.Log("the standby is promoted without its address, so the old primary cannot catch up")
	s.On("n2", `sed -i '2i [ "$1" != start ] || exit 1' `+agents+"IPaddr2")
	losesNothing(func() {
		s.Mentions(s.Shows(cli.ExitPartial, "--yes", "reboot", "n1"), "error: ip is down")
		s.Mentions(s.Ctl("status"), "Promoted: db on n2")
		repair("IPaddr2")
	})
}
