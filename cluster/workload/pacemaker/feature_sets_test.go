package pacemaker_test

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/test/clustertest"
)

func TestAJoiningPacemakerNeedsAKnownFeatureSet(t *testing.T) {
	for _, tt := range []struct {
		name, members, own string
		isInstalled        bool
		want               string
	}{
		{"the same", "3.20.0", "3.20.1", true, ""},
		{"older", "3.20.0", "3.16.1", true, "error version"},
		{"pacemakerd fails", "3.20.0", "", true, "warning not-known"},
		{"not installed", "3.20.0", "", false, ""},
		{"members that are too old to tell theirs", "", "", true, ""},
	} {
		members := withResources(t, func(f *node.Facts) {
			for i := range f.Pacemaker.Nodes {
				f.Pacemaker.Nodes[i].FeatureSet = tt.members
			}
		})
		joining := clustertest.Machine(4)
		joining.Units["pacemaker"], joining.PacemakerFeatureSet = node.Unit{Loaded: tt.isInstalled}, tt.own
		var problems problem.Problems
		pacemaker.CheckFeatureSet(&problems, members, joining)
		got := ""
		for _, p := range problems {
			got += string(p.Severity()) + " " + string(p.Code)
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
