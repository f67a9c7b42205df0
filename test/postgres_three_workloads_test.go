//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

//suite:workloads 250s
func TestNodeWorkloadPostgreSQLOnThreeNodes(t *testing.T) {
	t.Parallel()
	s, db := postgresSite(t, 3)
	s.try(db.OfferUpdate(t.Context()))
	if r := s.must(cli.ExitOK, "upgrade", "--dry-run"); strings.Count(r.out, "db (promoted): n1 -> ") != 1 || strings.Count(r.out, "(promoted)") != 1 {
		t.Errorf("want one switch in the plan: %v", r)
	}
	s.checkOneSwitch(db, func() { t.Log(s.must(cli.ExitOK, "upgrade", "--yes", "--healthy-for", "0s")) })
}
