package sim_test

import (
	"strings"
	"testing"

	"clusterctl/test/sim"
)

func TestTheQuorumDeviceIsNotStoppedAfterTheOtherNodeHasFailed(t *testing.T) {
	for _, sc := range sim.DeviceRestartScenarios() {
		s := sim.Schedule{Scenario: sc.Name, Seed: 1, Verb: "undo"}
		sound := sim.Run(t, s)
		if !strings.HasSuffix(sound.Log[0], ": <nil>") {
			t.Fatal(sound.Log[0])
		}
		for _, call := range sound.Trace {
			if strings.HasPrefix(call.What, "do ") {
				s.Faults = []sim.Fault{{Kind: sim.Halt, Node: call.Node, Call: call.N, Point: call.Points - 1}}
				fails(t, s, sim.Run(t, s))
			}
		}
	}
}
