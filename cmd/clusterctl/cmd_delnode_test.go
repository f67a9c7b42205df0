package main

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

func TestAForcedDelnodeAsksAboutTheHarmsThatForceAccepts(t *testing.T) {
	task := &cluster.Task{Plan: &node.Plan{}, View: &view.View{}}
	task.Plan.Notes.AddHarm(problem.Outage, problem.CodeQuorum, []string{"n1"}, "", howto.None, "a risk")
	task.Plan.Accept("quorum")
	if question := delnodeQuestion(planner.DeleteSpec{Force: true}, task); !strings.Contains(question, "outage: quorum:n1") {
		t.Error(question)
	}
}
