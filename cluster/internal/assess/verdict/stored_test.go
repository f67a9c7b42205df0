package verdict

import (
	"slices"
	"testing"
)

func TestOutagesHaveTheNamesThatOlderJournalsHave(t *testing.T) {
	got := []string{unknownResources, wholeCluster, oldPacemaker, unjoinedPacemaker, lackOfMemory}
	want := []string{"unknown resources", "the cluster", "old pacemaker", "unjoined pacemaker", "lack of memory"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
