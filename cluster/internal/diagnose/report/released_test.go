package report_test

import (
	"testing"

	"clusterctl/cluster/internal/diagnose/report"
	"clusterctl/internal/dev/jsonfields"
)

func TestTheReportHasItsReleasedJSONFields(t *testing.T) {
	jsonfields.CheckReleased(t, map[string]any{"report -": report.Report{}})
}
