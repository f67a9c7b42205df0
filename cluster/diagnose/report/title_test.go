package report

import "testing"

func TestTitlesAreThoseOfOlderReleases(t *testing.T) {
	if logsTitle != "Logs of a Corosync cluster" || clusterTitle != "Corosync cluster" {
		t.Errorf("reportHead in cmd/clusterctl does not recognise the titles %q and %q", logsTitle, clusterTitle)
	}
}
