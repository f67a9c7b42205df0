package sim

import (
	"strings"
	"testing"
)

// No single network is unplugged here. While link 0 moves, link 1 is the only one, and a node that loses it is fenced. The
// judge of fencing also knows no links outside the first two networks.
func TestRenumberingWithPacemaker(t *testing.T) {
	sc := Scenario{
		Name: "pacemaker-renumber", Machines: 3, Members: 3, resources: &pacemakerSetup{}, Network: true, renumbers: true, Plan: renumber,
	}
	useOnly(t, sc)
	o := Run(t, Schedule{Scenario: sc.Name, Seed: 1, Verb: "undo"})
	if len(o.Troubles) > 0 || !strings.HasSuffix(o.Log[0], "<nil>") {
		t.Fatal(o.Log)
	}
	for i, s := range Singles(sc.Name, o.Trace) {
		if kind := s.Faults[0].Kind; i%397 != 0 || kind == Unplug || kind == UnplugOut {
			continue
		}
		if o := Run(t, s); len(o.Troubles) > 0 {
			t.Fatalf("%s\n%s", s, strings.Join(o.Log, "\n"))
		}
	}
}
