package doctor

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// Outlook is what doctor learns from the forecast of every single failure.
type Outlook struct {
	Outcomes      []whatif.Outcome // nil: there is no forecast
	Faults        []RootCause
	Uncertainties problem.Problems // what has to be checked before a failover can be trusted, the most definite first
	Limits        problem.Problems // the failures that the cluster is not built to survive, one for each kind

	spareNetwork netip.Prefix // for a second link, if one is known
}

var onlyForecast = problem.Harmless("it is about a failure that has not happened, and doctor changes nothing")

// forecastLimit keeps a tool that hangs from holding back the other findings.
const forecastLimit = 2 * time.Minute

// ForecastFailures asks whatif, unless one of the causes that were found so far has to be repaired first.
func ForecastFailures(ctx context.Context, v *view.View, nodes map[string]node.Node, causes []RootCause, options whatif.Options) Outlook {
	var o Outlook
	if slices.ContainsFunc(causes, RootCause.spoilsForecast) {
		if v.IsQuorate() && pacemaker.Contact(v) != nil {
			o.Uncertainties.AddNote(onlyForecast, problem.CodeNotKnown, "", howto.None,
				"fence device logins and failover cannot be checked until the other problems are fixed")
		}
		return o
	}
	ctx, cancel := context.WithTimeout(ctx, forecastLimit)
	defer cancel()
	o.spareNetwork = planner.SecondNetwork(v)
	options.SpareNetwork = o.spareNetwork
	var err error
	if o.Outcomes, err = whatif.Ask(ctx, v, nodes, options); err != nil {
		o.Uncertainties.AddNote(onlyForecast, problem.CodeNotKnown, "", howto.Step("Try the failure analysis again", howto.Tool("whatif")),
			"cannot determine which failures the cluster can tolerate: %s", problem.ProblemsOf(err)[0].Message)
	}
	o.addWeaknesses(whatif.Weaknesses(o.Outcomes, options.Accepted), causes)
	return o
}

// addWeaknesses sorts weaknesses into faults, uncertainties and limits of the design.
// A weakness that is not known to be a limit counts as an uncertainty.
func (o *Outlook) addWeaknesses(all []whatif.Weakness, causes []RootCause) {
	link := onlyLink(o.Outcomes)
	var uncertain, ofOnlyLink, limits []whatif.Weakness
	for _, w := range all {
		isFound := func(c RootCause) bool {
			return c.Code == w.Code && w.Code == problem.CodeCannotFence && c.Node == w.Node
		}
		switch {
		case slices.ContainsFunc(causes, isFound):
		case w.IsFault:
			o.Faults = append(o.Faults, faultOf(w))
		case link != nil && slices.Equal(w.Failures, []string{link.String()}):
			ofOnlyLink = append(ofOnlyLink, w)
		case w.IsLimit():
			limits = append(limits, w)
		default:
			uncertain = append(uncertain, w)
		}
	}

	slices.SortStableFunc(uncertain, func(a, b whatif.Weakness) int { return cmp.Compare(vagueness(a), vagueness(b)) })
	for _, w := range uncertain {
		o.Uncertainties = append(o.Uncertainties, noteOf(w, w.Describe()+whereItShows(w)))
	}

	o.Limits = summarizeLimits(limits)
	if len(ofOnlyLink) > 0 {
		o.Limits = append(o.Limits, summarizeOnlyLink(*link.Link, o.spareNetwork, ofOnlyLink))
	}
}

// vagueness ranks uncertainties, the most definite first: a certain outage, a symptom of a defect, a check without
// a result, and a setting that clusterctl does not model.
func vagueness(w whatif.Weakness) int {
	switch {
	case !w.IsUnknown:
		return 0
	case w.Code == problem.CodeUnreadSetting:
		return 3
	case w.Code == problem.CodeNotKnown || w.Code == "":
		return 2
	}
	return 1
}

func faultOf(w whatif.Weakness) RootCause {
	return RootCause{Finding: finding.Finding{
		Check: finding.Resilience, Code: cmp.Or(w.Code, problem.CodeNotSurvived), Severity: problem.Error, Node: w.Node, Message: w.Describe(),
		Evidence: []string{"affected whatif scenarios: " + text.ShortList(w.Failures)},
		Remedy:   w.Remedy.For(w.Node),
	}}
}

func noteOf(w whatif.Weakness, message string) problem.Problem {
	return problem.New(cmp.Or(w.Code, problem.CodeNotSurvived), "", risk.OfferAccept(w.Remedy, w.Accept...), "%s", message).
		AsNote(onlyForecast)
}

func whereItShows(w whatif.Weakness) string { return " (whatif: " + text.ShortList(w.Failures) + ")" }

// WithFaults returns causes together with the outlook's faults. Those come before the warnings about what may break later.
func (o Outlook) WithFaults(causes []RootCause) []RootCause {
	i := slices.IndexFunc(causes, func(c RootCause) bool { return c.canWait() })
	if i < 0 {
		i = len(causes)
	}
	return slices.Insert(causes, i, o.Faults...)
}

// spoilsForecast reports whether the cluster is changing, or is broken below its resources. Tools may hang then.
func (c RootCause) spoilsForecast() bool {
	return c.isObstacle || c.Check <= finding.Operations || c.Check < finding.Resilience && c.Severity == problem.Error && !c.isAboutResources()
}

// isAboutResources reports whether a cause concerns what Pacemaker runs, including its fence devices.
func (c RootCause) isAboutResources() bool {
	return slices.Contains([]problem.Code{
		problem.CodeResource, problem.CodeCannotFence, problem.CodeCannotRun, problem.CodeNoSuccessor, problem.CodeUnmanaged,
	}, c.Code)
}

// onlyLink returns the failure of the cluster's link, or nil if there are several links.
func onlyLink(outcomes []whatif.Outcome) *whatif.Failure {
	links := lists.Filter(outcomes, func(o whatif.Outcome) bool { return o.Kind == whatif.Link })
	if len(links) != 1 {
		return nil
	}
	return &links[0].Failure
}

// summarizeOnlyLink makes one limit of all that happens when the only link fails. It names the first weakness, because
// the others follow from that: two partitions that cannot fence each other also both keep quorum.
func summarizeOnlyLink(link int, spare netip.Prefix, all []whatif.Weakness) problem.Problem {
	limit := merge(all)
	limit.Remedy = howto.Of(lists.AppendNew(whatif.AddSecondLink(spare, link).Items(), limit.Remedy.Items()...)...)
	return noteOf(limit, "if the only link fails: "+all[0].Describe())
}

// summarizeLimits returns one note for each kind of limit, however many nodes or resources have it.
func summarizeLimits(all []whatif.Weakness) problem.Problems {
	kindOf := func(w whatif.Weakness) string {
		if w.Code == problem.CodeGuests { // what helps one guest may not help another
			return string(w.Code) + w.Remedy.String()
		}
		return cmp.Or(string(w.Code), w.Message)
	}

	var notes problem.Problems
	for _, alike := range lists.GroupBy(all, kindOf) {
		first, limit := alike[0], merge(alike)
		message := first.Describe()
		if first.Code == problem.CodePowerLoss {
			message = "a node that loses power cannot be fenced, because its BMC loses power too"
		} else if others := lists.Without(limit.Resources, first.Resources); len(others) > 0 {
			message += "; also affected: " + text.ShortList(others)
		}
		notes = append(notes, noteOf(limit, message+whereItShows(limit)))
	}
	return notes
}

// merge returns the first weakness with the resources, failures and words of all. It has no words if one cannot be accepted.
func merge(all []whatif.Weakness) whatif.Weakness {
	merged := all[0]
	merged.Resources, merged.Failures, merged.Accept = nil, nil, nil
	for _, w := range all {
		merged.Resources = lists.AppendNew(slices.Clip(merged.Resources), w.Resources...)
		merged.Failures = lists.AppendNew(slices.Clip(merged.Failures), w.Failures...)
		merged.Accept = lists.AppendNew(slices.Clip(merged.Accept), w.Accept...)
	}

	if slices.ContainsFunc(all, func(w whatif.Weakness) bool { return len(w.Accept) == 0 }) {
		merged.Accept = nil
	}
	return merged
}
