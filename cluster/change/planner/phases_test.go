package planner_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

func phaseLines(p *node.Plan) []string {
	var lines []string
	for i, s := range p.Steps {
		switch {
		case i > 0 && s.SharesPhase(p.Steps[i-1]):
		case s.Turn != "":
			lines = append(lines, s.Turn+": "+s.PhaseName())
		default:
			lines = append(lines, s.PhaseName())
		}
	}
	return lines
}

func TestPlansHaveOneLineForEachPhase(t *testing.T) {
	for name, want := range map[string][]string{
		"add": {"copy the cluster configuration to n4", "add n4 to the nodelist", "start corosync on n4", "give n4 its vote"},
		"delnode": {
			"remove the vote from n3", "stop corosync on n3", "rename corosync.conf and the authkey to .bak on n3",
			"remove n3 from the nodelist", "rotate the authkey",
		},
		"key rotate": {"rotate the authkey"},
		"restart":    {"restart corosync on n3"},
		"conf set, rolling restart": {
			clustertest.RestartsEach.What,
			"node 1 of 3: restart corosync on n1", "node 2 of 3: restart corosync on n2", "node 3 of 3: restart corosync on n3",
		},
		"conf set, full restart": {
			"validate the new corosync.conf", "stop corosync on n1, n2 and n3 (the whole cluster goes down)",
			clustertest.StopsAll.What, "start corosync on n1, n2 and n3",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := commonPlans()[name](t, clustertest.Running(t, 3, 4, nil))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, phaseLines(p)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
