package apply_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/apply"
	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

func TestExplainFlagsLeavesCommandsAlone(t *testing.T) {
	const command = "crm_resource --cleanup"
	for _, tt := range []struct {
		name, sentence string
		isExplained    bool
	}{
		{"flag in a sentence", "Use --force, or clear the failure", true},
		{"flag only in a command", "Clear the failure", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var ps problem.Problems
			ps.Add(problem.CodeResource, "", howto.Step(tt.sentence, howto.OnAny(command)), "a resource has failed")

			remedy := problem.ProblemsOf(apply.ExplainFlags(ps, desired.Step{Kind: desired.RemoveNodes}))[0].Remedy.String()

			if got := howto.Parse(remedy).Lines(); !slices.Equal(got, []string{command}) {
				t.Errorf("commands = %q, want only %q", got, command)
			}
			if got := strings.Contains(remedy, string(desired.RemoveNodes)); got != tt.isExplained {
				t.Errorf("remedy %q names the command: %v, want %v", remedy, got, tt.isExplained)
			}
		})
	}
}
