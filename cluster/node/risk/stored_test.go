package risk_test

import (
	"slices"
	"testing"

	"clusterctl/cluster/node/risk"
)

func TestOutagesHaveTheNamesThatOlderJournalsHave(t *testing.T) {
	got := []string{risk.UnknownResources, risk.OldPacemaker, risk.UnjoinedPacemaker, risk.LackOfMemory}
	want := []string{"unknown resources", "old pacemaker", "unjoined pacemaker", "lack of memory"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
