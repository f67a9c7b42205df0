package doctor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/internal/whatif"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/accept"
)

// Outlook is what doctor learns from the forecast of every single failure.
type Outlook struct {
	Outcomes []whatif.Outcome // nil: there is no forecast
	Faults   []Cause
	Notes    problem.Problems // failures that are not survived, for a reason that may be on purpose or is not known
}

// forecastLimit keeps a tool that hangs from holding back the other findings.
const forecastLimit = 2 * time.Minute

// LookAhead asks whatif, unless one of the causes that were found so far has to be repaired first.
func LookAhead(ctx context.Context, v *view.View, nodes map[string]node.Node, causes []Cause, options whatif.Options) Outlook {
	var o Outlook
	if slices.ContainsFunc(causes, Cause.spoilsForecast) {
		if v.IsQuorate() && pacemaker.Contact(v) != nil {
			o.Notes.Warn(problem.CodeNotKnown, "", "", "fence logins and failovers are checked only when the other causes are gone")
		}
		return o
	}
	ctx, cancel := context.WithTimeout(ctx, forecastLimit)
	defer cancel()
	var err error
	if o.Outcomes, err = whatif.Ask(ctx, v, nodes, options); err != nil {
		o.Notes.Warn(problem.CodeNotKnown, "", problem.ToolCommand("whatif")+" asks again",
			"it is not known which failures the cluster survives: %s", problem.ProblemsOf(err)[0].Message)
	}
	for _, w := range whatif.Weaknesses(o.Outcomes, options.Accepted) {
		code, remedy, rows := cmp.Or(w.Code, problem.CodeNotSurvived), w.Remedy, phrase.ShortList(w.Failures)
		isFound := func(c Cause) bool { return c.Code == code && code == problem.CodeCannotFence && c.Node == w.Node }
		switch {
		case slices.ContainsFunc(causes, isFound):
		case w.IsFault:
			o.Faults = append(o.Faults, Cause{
				Code: code, Severity: problem.Error, Node: w.Node, Message: w.Describe(), Remedy: problem.PlainText(remedy),
				Evidence: []string{"it shows in whatif: " + rows}, remedy: remedy, rank: rankRisk,
			})
		default:
			o.Notes.Warn(code, "", accept.Offer(remedy, w.Accept...), "%s (whatif: %s)", w.Describe(), rows)
		}
	}
	return o
}

// spoilsForecast reports whether the cluster is changing, or is broken below its resources. Tools may hang then.
func (c Cause) spoilsForecast() bool {
	aboutResources := []problem.Code{
		problem.CodeResource, problem.CodeCannotFence, problem.CodeCannotRun, problem.CodeNoSuccessor, problem.CodeUnmanaged,
	}
	return c.rank <= rankOpen || c.rank < rankRisk && c.Severity == problem.Error && !slices.Contains(aboutResources, c.Code)
}
