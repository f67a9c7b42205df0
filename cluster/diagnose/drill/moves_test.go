package drill

import (
	"slices"
	"testing"

	"clusterctl/cluster/node/risk"
)

func TestOnlyTheNodeThatWasForecastIsCompared(t *testing.T) {
	seen := []risk.Move{{ID: "vm:1", From: "n1", To: "n3"}}
	for to, want := range map[string]bool{"": true, "n3": true, "n2": false} {
		forecast := []risk.Move{{ID: "vm:1", From: "n1", To: to, ReplicaSeconds: 60}}
		if got := slices.Equal(observable(forecast, seen), seen); got != want {
			t.Errorf("%v: as forecast is %t", forecast, got)
		}
	}
}
