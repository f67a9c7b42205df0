package main

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

func TestAForcedDelnodeAsksAboutResourcesOnlyWithPacemaker(t *testing.T) {
	for _, state := range []*crm.State{nil, {}} {
		nodes := []view.Node{{}, {Facts: &node.Facts{Pacemaker: state}}}
		task := &cluster.Task{Plan: &node.Plan{}, View: &view.View{Nodes: nodes}}
		question := delnodeQuestion(planner.DeleteSpec{Force: true}, task)
		if strings.Contains(question, "runs twice") != (state != nil) {
			t.Errorf("with Pacemaker %t: %s", state != nil, question)
		}
	}
}
