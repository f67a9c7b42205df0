package pacemaker_test

import (
	"context"
	"slices"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pacemaker"
)

// fixedScheduler forecasts the same states for every request.
type fixedScheduler struct {
	fixedAnswer
	states []*crm.State
}

func (s fixedScheduler) SimulatePacemaker(context.Context, []crm.Phase) ([]*crm.State, error) {
	return s.states, nil
}

func TestRemediesForAStrandedResourceAreAlternatives(t *testing.T) {
	v := withResources(t, unchanged)
	before := *v.Node("n1").Facts.Pacemaker
	before.Nodes = slices.Clone(before.Nodes)
	before.Nodes[1].Standby, before.Nodes[2].Standby = true, true
	before.Resources = []crm.Resource{{ID: "app", Role: "Started", Nodes: []string{"n1"}}}
	after := before
	after.Resources = []crm.Resource{{ID: "app", Role: "Stopped"}}
	v.Node("n1").Facts.Pacemaker = &before

	nodes := map[string]node.Node{"n1": fixedScheduler{states: []*crm.State{&before, &after, &before}}}
	f := pacemaker.ForecastStops(t.Context(), v, []risk.Stop{{Purpose: risk.Maintain, Nodes: []string{"n1"}}}, nodes)[0]
	if len(f.Stranded) != 1 {
		t.Fatalf("got %+v", f)
	}
	if remedy := f.Stranded[0].Remedy; len(remedy.Items()) != 2 || len(remedy.UsualWay()) != 1 {
		t.Errorf("want one way for n2 and another for n3, got %q", remedy)
	}
}
