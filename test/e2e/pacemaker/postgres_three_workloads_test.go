//go:build linux && node

package pacemaker

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

//suite:workloads 250s
func TestNodeWorkloadPostgreSQLOnThreeNodes(t *testing.T) {
	t.Parallel()
	s, db := postgresSite(t, 3)
	s.Try(db.OfferUpdate(t.Context()))
	if r := s.Must(cli.ExitOK, "upgrade", "--dry-run"); strings.Count(r.Out, "db (promoted): n1 -> ") != 1 || strings.Count(r.Out, "(promoted)") != 1 {
		t.Errorf("want one switch in the plan: %v", r)
	}
	checkOneSwitch(s, db, func() { t.Log(s.Must(cli.ExitOK, "upgrade", "--yes", "--healthy-for", "0s")) })
}
