package crm_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/crm"
)

// lossOfN1 has the form of a transition graph. A stop on a fenced node is a pseudo action, and triggers repeat other actions.
const lossOfN1 = `<transition_graph>
<synapse><action_set><crm_event operation="stonith" on_node="n1"><attributes CRM_meta_priority_fencing_delay="15"/></crm_event></action_set></synapse>
<synapse><action_set><crm_event operation="stonith" on_node="n2"><attributes CRM_meta_stonith_action="on"/></crm_event></action_set></synapse>
<synapse><action_set><pseudo_event operation="stonith" on_node="guest"/></action_set></synapse>
<synapse><action_set><pseudo_event operation="stop" operation_key="ip_stop_0"/></action_set></synapse>
<synapse><action_set><rsc_op operation="start" on_node="n2"><primitive id="ip"/></rsc_op></action_set>
  <inputs><trigger><crm_event operation="stonith" on_node="n1"/></trigger></inputs></synapse>
<synapse><action_set><rsc_op operation="promote" on_node="n2"><primitive id="db" long-id="db:1"/></rsc_op></action_set></synapse>
<synapse><action_set><rsc_op operation="start" on_node="guest"><primitive id="web"/></rsc_op></action_set></synapse>
<synapse><action_set><rsc_op operation="migrate_from" on_node="n3"><primitive id="vm"/></rsc_op></action_set></synapse>
<synapse><action_set><rsc_op operation="stop" on_node="n2"><primitive id="vm"/></rsc_op></action_set></synapse>
</transition_graph>`

func TestATransitionIsAppliedToAState(t *testing.T) {
	on := func(id, role, node string) crm.Resource {
		return crm.Resource{ID: id, Role: role, Nodes: []string{node}}
	}
	before := &crm.State{Resources: []crm.Resource{
		on("ip", "Started", "n1"), on("db", crm.Promoted, "n1"), on("db", crm.Unpromoted, "n2"), on("web", "Started", "guest"),
		on("vm", "Started", "n2"), on("bound", "Started", "n1"),
	}}
	transition, err := crm.ParseTransition([]byte(lossOfN1))
	fencings := []crm.PlannedFencing{{Node: "n1", Delay: 15 * time.Second}, {Node: "guest"}}
	if diff := cmp.Diff(fencings, transition.Fencings); err != nil || diff != "" {
		t.Fatalf("%v (-want +got):\n%s", err, diff)
	}
	got := fmt.Sprint(crm.Moves(before, before.After(transition, func(node string) bool { return node != "n1" })))
	const want = "[ip: n1 -> n2 db: stops on n1, keeps running on n2 db (promoted): n1 -> n2 web: restarts on guest vm: n2 -> n3 " +
		"bound: stops (no other node can run it)]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestARemoteNodeGoesDownWithWhatCarriesIt(t *testing.T) {
	on := func(id, node string) crm.Resource {
		return crm.Resource{ID: id, Role: "Started", Nodes: []string{node}}
	}
	reconnect := []crm.Action{{Operation: "start", Resource: "far", Node: "n2"}}
	for _, tt := range []struct {
		fences  bool
		actions []crm.Action
		want    string
	}{{true, reconnect, "[box boxed far]"}, {false, reconnect, "[far]"}, {true, nil, "[]"}} {
		before := &crm.State{
			Fencing: tt.fences,
			Nodes: []crm.Node{
				{Name: "guest", Type: "remote", Container: "vm"}, {Name: "nested", Type: "remote", Container: "box"}, {Name: "far", Type: "remote"},
			},
			Resources: []crm.Resource{on("vm", "n1"), on("web", "guest"), on("far", "n1"), on("box", "far"), on("boxed", "nested")},
		}
		after := before.After(crm.Transition{Actions: tt.actions}, func(node string) bool { return node != "n1" })
		if got := fmt.Sprint(after.IDsWhere(crm.Resource.IsActive)); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestLaterTransitionsCountIfTheyEnd(t *testing.T) {
	const idle = "<transition_graph/>"
	const start = `<transition_graph><synapse><action_set>
<rsc_op operation="start" on_node="n2"><primitive id="ip"/></rsc_op></action_set></synapse></transition_graph>`
	before := &crm.State{Resources: []crm.Resource{{ID: "ip", Role: "Started", Nodes: []string{"n1"}}}}
	for last, want := range map[string]int{idle: 1, start: 0, "": 0} {
		sections := map[string]string{"graph:4": idle, "graph:4:1": start, "graph:4:2": last}
		transition, err := crm.ReadLoss(4, func(name string) string { return sections[name] })
		after := before.After(transition, func(node string) bool { return node != "n1" })
		if err != nil || len(after.Resources) != want {
			t.Errorf("%q: %v, %v", last, after.Resources, err)
		}
	}
}
