package risk_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/risk"
)

func TestAWordCoversItsCodeOrOneSubject(t *testing.T) {
	for words, want := range map[string]struct{ refusals, unused int }{
		"":                                      {2, 0},
		"name-in-use":                           {0, 0},
		"name-in-use:vm:100":                    {1, 0},
		"name-in-use:vm:100, name-in-use:a%2Cb": {0, 0},
		"name-in-use,name-in-use:vm:100":        {0, 0},
		"name-in-use:vm,name-in-use:,typo,typo": {2, 3},
	} {
		var ps problem.Problems
		l := risk.NewAccepted(words)
		for _, subject := range []string{"vm:100", "a,b"} {
			l.Refuse(&ps, problem.CodeNameInUse, subject, "", howto.Say("edit it"), "%s has the name", subject)
		}
		if len(ps) != 2 || len(ps.Errors()) != want.refusals || len(l.Unused()) != want.unused {
			t.Errorf("%q: got %v, and %v", words, ps, l.Unused())
		}
	}
}

func TestARefusalShowsItsWordReadyToPaste(t *testing.T) {
	var ps problem.Problems
	risk.NewAccepted().Refuse(&ps, problem.CodeNameInUse, "/etc/a $b", "", howto.Say("edit it"), "it has the name")
	if !strings.HasSuffix(ps[0].Remedy, " --accept 'name-in-use:/etc/a $b' to the command.") {
		t.Error(ps)
	}
}
