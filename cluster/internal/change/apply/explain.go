package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/internal/change/desired"
	"clusterctl/cluster/problem"
)

// ExplainFlags says of remedies with flags that apply does not have whose flags they are.
func ExplainFlags(err error, s desired.Step) error {
	ps, ok := errors.AsType[problem.Problems](err)
	if !ok || err.Error() != ps.Error() { // it is more than a refusal
		return err
	}
	return withFlagsExplained(ps, s)
}

func withFlagsExplained(ps problem.Problems, s desired.Step) problem.Problems {
	ps = slices.Clone(ps)
	withoutCommands := func(problem.Command) problem.Command { return problem.Command{} }
	isForeign := func(word string) bool {
		ownFlags := []string{"--restart", "--prepare", "--sudo", "--keep-resources", "--no-outage", "--accept"}
		return strings.HasPrefix(word, "--") && !slices.Contains(ownFlags, strings.TrimRight(word, ",.;:"))
	}
	for i, p := range ps {
		if slices.ContainsFunc(strings.Fields(problem.CompleteCommands(p.Advice(), withoutCommands)), isForeign) {
			ps[i].SetRemedy(fmt.Sprintf("%s (these are flags of the command %s; after it, apply does the rest)", p.Advice(), s.Kind))
		}
	}
	return ps
}
