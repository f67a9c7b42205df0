package apply

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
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
	isForeign := func(word string) bool {
		ownFlags := []string{"--restart", "--prepare", "--sudo", "--keep-resources", "--no-outage", "--accept"}
		return strings.HasPrefix(word, "--") && !slices.Contains(ownFlags, strings.TrimRight(word, ",.;:"))
	}
	for i, p := range ps {
		prose := strings.Join(p.Remedy.Sentences(), " ") // flags in a command belong to that command
		if slices.ContainsFunc(strings.Fields(prose), isForeign) {
			ps[i].SetRemedy(howto.Join(p.Remedy,
				howto.Step(fmt.Sprintf("The flags mentioned above belong to the `%s` command, not to `apply`", s.Kind)),
				howto.If("To use them, run that command yourself, then run `apply` again to make the remaining changes")))
		}
	}
	return ps
}
