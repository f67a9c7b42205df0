package fencing

import (
	"testing"

	"clusterctl/cluster/format/crm"
)

func TestPacemaker3PassesNoPlugToAnAgentThatListsNone(t *testing.T) {
	for isNew, want := range map[bool]string{false: "port", true: "none"} {
		d := newDevice(crm.FenceDevice{Agent: "fence_site"})
		d.isOfPacemaker3, d.actions = isNew, []string{"reboot", "status"}
		if got := d.plugParameter(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
