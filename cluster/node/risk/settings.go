package risk

import (
	"maps"
	"path"
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Settings lists what a forecast knows about one kind of setting of another program, such as the parameters of fence devices.
// Every other setting is unread, and makes the forecast unknown. A name may have the wildcard *.
type Settings struct {
	Kind     string            // such as "cluster property"
	Modelled []string          // the forecast takes these into account
	Harmless map[string]string // these cannot change the outcome, for the reason given
}

// Knows reports whether a setting is modelled or harmless.
func (s Settings) Knows(name string) bool {
	if _, isHarmless := s.Harmless[name]; isHarmless || slices.Contains(s.Modelled, name) {
		return true
	}
	matches := func(pattern string) bool {
		isMatch, _ := path.Match(pattern, name) // a bad pattern matches nothing
		return isMatch
	}
	return slices.ContainsFunc(s.Modelled, matches) || slices.ContainsFunc(slices.Collect(maps.Keys(s.Harmless)), matches)
}

// Unread returns a risk for each of the names that is not known. owner is the device, resource or guest that has them, or "".
func (s Settings) Unread(owner string, names ...string) []Risk {
	var risks []Risk
	for _, name := range names {
		if s.Knows(name) {
			continue
		}
		setting := "the " + s.Kind + " " + name
		if owner != "" {
			setting += " of " + owner
		}
		risks = append(risks, Risk{
			Code: problem.CodeUnreadSetting, Subject: name, IsUnknown: true,
			Message: "clusterctl cannot predict the effect of " + setting,
			Remedy:  howto.Step("Make sure that " + name + " does not prevent a failover"),
		})
	}
	return risks
}
