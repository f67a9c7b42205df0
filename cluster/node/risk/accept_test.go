package risk_test

import (
	"testing"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
)

func TestAWordCoversItsCodeOrOneSubject(t *testing.T) {
	for words, want := range map[string]struct{ missing, unused int }{
		"":                                      {2, 0},
		"name-in-use":                           {0, 0},
		"name-in-use:vm:100":                    {1, 0},
		"name-in-use:vm:100, name-in-use:a%2Cb": {0, 0},
		"name-in-use,name-in-use:vm:100":        {0, 0},
		"name-in-use:vm,name-in-use:,typo,typo": {2, 3},
	} {
		l := risk.NewAccepted(words)
		harm := problem.Problem{Code: problem.CodeNameInUse}.AsHarm(problem.Outage, "vm:100", "a,b").Harm
		if missing := l.Missing(harm); len(missing) != want.missing || len(l.Unused()) != want.unused {
			t.Errorf("%q: got %v, and %v", words, missing, l.Unused())
		}
	}
}

func TestTheFlagIsReadyToPaste(t *testing.T) {
	if got := risk.AcceptFlag([]string{"name-in-use:/etc/a $b"}); got != "--accept 'name-in-use:/etc/a $b'" {
		t.Error(got)
	}
}

func TestManySubjectsBecomeTheirCodeOnlyIfItHasOneKindOfHarm(t *testing.T) {
	for code, isShortened := range map[problem.Code]bool{problem.CodeResource: true, problem.CodeGuests: false} {
		harm := problem.Problem{Code: code}.AsHarm(problem.Outage, "1", "2", "3", "4", "5", "6").Harm
		if got := risk.AcceptFlag(harm.Words()); (got == "--accept "+string(code)) != isShortened {
			t.Error(got)
		}
	}
}
