package doctor

import (
	"testing"

	"clusterctl/cluster/assess/finding"
	"clusterctl/internal/howto"
)

func TestARemedyLeadsToTheCommand(t *testing.T) {
	for _, test := range []struct{ name, remedy, command, want string }{
		{"no command", "Wait.", "", "Wait."},
		{"no remedy", "", "start", "Lead."},
		{"another command", "Stop it:\n  stop", "start", "Stop it:\n  stop\nLead."},
		{"the same command last", "Wait.\nStart it:\n  start", "start", "Wait.\nStart it."},
		{"the same command earlier", "Start it:\n  start\nWait.", "start", "Start it:\n  start\nWait.\nLead."},
	} {
		c := RootCause{Finding: finding.Finding{Remedy: howto.Parse(test.remedy)}, command: howto.Shell(test.command)}
		c.leadToCommand("Lead.")
		if c.Remedy.String() != test.want {
			t.Errorf("%s: got %q, want %q", test.name, c.Remedy.String(), test.want)
		}
	}
}

func TestTheUsualFixFollowsTheSpecialCases(t *testing.T) {
	for specialCases, want := range map[string]string{
		"":                     "Start it.",
		"If it is busy, wait.": "If it is busy, wait.\nOtherwise, start it.",
	} {
		if got := otherwise(howto.Parse(specialCases), "Start it.").String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
