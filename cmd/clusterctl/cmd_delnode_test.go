package main

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
)

func TestAForcedDelnodeAsksAboutResourcesOnlyWithPacemaker(t *testing.T) {
	for _, state := range []*crm.State{nil, {}} {
		nodes := []cluster.ViewNode{{}, {Facts: &node.Facts{Pacemaker: state}}}
		task := &cluster.Task{Plan: &node.Plan{}, View: &cluster.View{Nodes: nodes}}
		question := delnodeQuestion(cluster.DeleteSpec{Force: true}, task)
		if strings.Contains(question, "runs twice") != (state != nil) {
			t.Errorf("with Pacemaker %t: %s", state != nil, question)
		}
	}
}
