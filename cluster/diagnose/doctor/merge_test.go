package doctor

import (
	"slices"
	"testing"

	"clusterctl/cluster/assess/finding"
	"clusterctl/internal/howto"
)

func causeWith(node, remedy, command string) *RootCause {
	found := finding.Finding{Node: node, Nodes: []string{node}, Message: "it is broken", Remedy: howto.Parse(remedy)}
	return &RootCause{Finding: found, command: howto.Shell(command)}
}

func TestAMergedCauseHasTheRemediesAndCommandsOfAllNodes(t *testing.T) {
	for _, test := range []struct {
		name            string
		causes          []*RootCause
		remedy, command string
	}{
		{"commands in the remedy",
			[]*RootCause{causeWith("n1", howto.Step("Look", howto.Shell("ssh n1 df")).String(), ""), causeWith("n2", howto.Step("Look", howto.Shell("ssh n2 df")).String(), "")},
			"Look:\n  ssh n1 df\n  ssh n2 df", ""},
		{"one command for all nodes",
			[]*RootCause{causeWith("n1", "Repair.", "repair"), causeWith("n2", "Repair.", "repair")},
			"Repair.", "repair"},
		{"sentences that name the node",
			[]*RootCause{causeWith("n1", "Check n1.", ""), causeWith("n2", "Check n2.", "")},
			"Check n1.\nCheck n2.", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			groups := groupCauses(test.causes)
			if len(groups) != 1 {
				t.Fatalf("got %d causes, want 1", len(groups))
			}
			c := combineCauses(nil, groups[0])
			if c.Remedy.String() != test.remedy || c.command.String() != test.command || c.Node != "" || !slices.Equal(c.Nodes, []string{"n1", "n2"}) {
				t.Errorf("got %+v", *c)
			}
		})
	}
}

func TestAWarningForOneNodeKeepsItsCauseApart(t *testing.T) {
	groups := groupCauses([]*RootCause{
		causeWith("n1", "Restart pmxcfs.", ""),
		causeWith("n2", "If files were changed, do not restart pmxcfs.\nOtherwise, restart pmxcfs.", ""),
		causeWith("n3", "Restart pmxcfs.", ""),
	})
	if len(groups) != 2 || len(groups[0]) != 2 || groups[1][0].Node != "n2" {
		t.Errorf("got %v, want n1 and n3 together, and n2 alone", groups)
	}
}

func TestCausesWithDifferentCommandsStayApart(t *testing.T) {
	groups := groupCauses([]*RootCause{causeWith("n1", "Unmask.", "ssh n1 unmask"), causeWith("n2", "Unmask.", "ssh n2 unmask")})
	if len(groups) != 2 {
		t.Errorf("got %d causes, want one for each command", len(groups))
	}
}
