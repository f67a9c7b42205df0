package upgrade_test

import (
	"slices"
	"testing"

	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/view"
	"clusterctl/test/clustertest"
)

// A guest is on its way back for some seconds after its node has left maintenance mode.
func TestTheForecastNamesAGuestThatIsStillArriving(t *testing.T) {
	w := clustertest.WithHAGuests(t)
	w.Machine("n1").SetShared("ha/manager_status", `{"service_status":{"vm:101":{"node":"n1","state":"started"},`+
		`"vm:103":{"node":"n1","state":"migrate","target":"n3"}}}`)
	v := viewOf(w.View(t))
	_, forecasts, err := upgrade.Reboot(upgrade.Spec{}, v, []*view.Node{v.Node("n3")}, nil)
	if err != nil || !slices.Equal(forecasts[0].Moves, []string{"vm:103"}) {
		t.Errorf("got %+v, %v", forecasts, err)
	}
}
