package ha_test

import (
	"slices"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
)

// As pve-ha-manager 5.2 wrote it after n2 was drained.
const drainedStatus = `{"master_node":"n3","node_request":{"n2":{"maintenance":1}},` +
	`"node_status":{"n1":"online","n2":"maintenance","n3":"online"},` +
	`"service_status":{"vm:101":{"node":"n1","state":"started","running":1},` +
	`"vm:102":{"node":"n3","state":"started","running":1,"maintenance_node":"n2"}}}`

func stateOf(status, commands string) ha.State {
	return ha.StateOf(&node.PVE{Files: map[string]string{pveconf.ManagerStatusFile: status, pveconf.CrmCommandsFile: commands}})
}

func TestQueuedCommandsOfHACount(t *testing.T) {
	for _, tt := range []struct {
		commands  string
		isDrained bool
		moving    []string
	}{
		{"", true, nil},
		{"migrate vm:101 n3\n", true, []string{"vm:101"}},
		{"migrate vm:101 n1\n", true, nil},
		{"disable-node-maintenance n2\n", false, nil},
	} {
		state := stateOf(drainedStatus, tt.commands)
		if state.Err != nil || state.IsDrained("n2") != tt.isDrained || !slices.Equal(ha.GuestIDs(state.Moving()), tt.moving) {
			t.Errorf("%q: %+v", tt.commands, state)
		}
	}
}

func FuzzParseHA(f *testing.F) {
	f.Add(drainedStatus, "migrate vm:101 n3\ndisarm-ha ignore\n")
	f.Fuzz(func(t *testing.T, status, commands string) {
		state := stateOf(status, commands)
		for i, g := range state.Guests {
			if !pveconf.GuestID.MatchString(g.ID) || state.FindGuest(g.ID) != i {
				t.Errorf("guest %d is %+v", i, g)
			}
		}
	})
}
