package report_test

import (
	"testing"

	"clusterctl/cluster/diagnose/report"
	"clusterctl/test/jsonfields"
)

func TestTheReportHasItsReleasedJSONFields(t *testing.T) {
	jsonfields.CheckReleased(t, map[string]any{"report -": report.Report{}})
}
