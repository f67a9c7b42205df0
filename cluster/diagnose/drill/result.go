package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// Result is a drill that is over. Its JSON is that of `drill -o json`.
type Result struct {
	Cluster    string           `json:"cluster"`
	Started    time.Time        `json:"started"`
	For        float64          `json:"for"`         // in seconds
	AsForecast bool             `json:"as_forecast"` // no line differs
	Forecast   whatif.Outcome   `json:"forecast"`
	Observed   Observation      `json:"observed"`
	Lines      []Line           `json:"lines"`
	Problems   problem.Problems `json:"problems"` // why the cluster is not whole again
}

// Line has one subject of a drill in words.
type Line struct {
	Subject  string `json:"subject"`
	Forecast string `json:"forecast"`
	Observed string `json:"observed"`
	Differs  bool   `json:"differs"` // never set for the time, which is an estimate
}

// Result compares what was seen with the forecast. lacks is what keeps the cluster from being whole.
func (w *Watch) Result(started time.Time, lacks problem.Problems) *Result {
	seen, all := w.seen, w.before.Names()
	inOrder := func(names []string) []string {
		return append([]string{}, lists.Without(all, lists.Without(all, names))...)
	}
	seen.Quorate, seen.Fenced = inOrder(lists.Without(seen.Quorate, seen.Fenced)), inOrder(seen.Fenced)
	seen.Moves, seen.Stops = append([]risk.Move{}, seen.Moves...), append([]string{}, seen.Stops...)
	r := &Result{
		Cluster: w.Plan.Cluster, Started: started, For: w.For.Seconds(), Forecast: w.Outcome, Observed: seen,
		Problems: append(problem.Problems{}, lacks...),
	}
	compare := func(subject string, forecast, observed []string) Line {
		list := func(items []string) string { return cmp.Or(strings.Join(items, ", "), "none") }
		return Line{subject, list(forecast), list(observed), !slices.Equal(forecast, observed)}
	}
	stops := whatif.Rows([]whatif.Outcome{w.Outcome})[0].Stops // those that the admin has accepted
	moves := compare("moves", describeMoves(w.Moves), describeMoves(seen.Moves))
	moves.Differs = !slices.Equal(describeMoves(observable(w.Moves, seen.Moves)), describeMoves(seen.Moves))
	whole := "yes"
	if len(lacks) > 0 {
		whole = "no"
	}
	r.Lines = []Line{
		{"fault noticed", "yes", describeSeconds(seen.Noticed, "after %g s", "no"), seen.Noticed == 0},
		compare("quorum", w.Quorate, seen.Quorate),
		compare("fenced", w.Fenced, seen.Fenced),
		moves,
		compare("stops", slices.Sorted(slices.Values(stops)), slices.Sorted(slices.Values(seen.Stops))),
		{"time", describeSeconds(w.Seconds, "%g s", "-"), describeSeconds(seen.Seconds, "%g s", "-"), false},
		{"whole again", "yes", whole, len(lacks) > 0},
	}
	r.AsForecast = !slices.ContainsFunc(r.Lines, func(l Line) bool { return l.Differs })
	return r
}

// observable returns the moves of a forecast as a drill can see them. Where the forecast names no node, any is right.
func observable(forecast, seen []risk.Move) (moves []risk.Move) {
	for _, m := range forecast {
		if i := slices.IndexFunc(seen, func(other risk.Move) bool { return other.ID == m.ID }); i >= 0 {
			m.To = cmp.Or(m.To, seen[i].To)
		}
		m.ReplicaSeconds = 0
		moves = append(moves, m)
	}
	return moves
}

// describeMoves leaves out restarts on the same node, which may happen between two snapshots.
func describeMoves(moves []risk.Move) []string {
	var texts []string
	for _, m := range moves {
		if m.From != m.To {
			texts = append(texts, m.String())
		}
	}
	slices.Sort(texts)
	return texts
}

func describeSeconds(seconds float64, format, none string) string {
	if seconds == 0 {
		return none
	}
	return fmt.Sprintf(format, seconds)
}

// Announcement returns the forecast on one line.
func (d *Drill) Announcement() string {
	return fmt.Sprintf("forecast for %s: %s", whatif.Rows([]whatif.Outcome{d.Outcome})[0].Failure, d.describeForecast())
}

func (d *Drill) describeForecast() string {
	r := whatif.Rows([]whatif.Outcome{d.Outcome})[0]
	parts := []string{
		"quorum: " + r.Quorum,
		"fenced: " + r.Fenced,
		"moves: " + cmp.Or(strings.Join(r.Moves, ", "), "none"),
		cmp.Or(strings.Join(r.Reasons, "; "), "no services are stopped"),
	}
	if d.Seconds != 0 {
		parts = append(parts, fmt.Sprintf("estimated time: %g s", d.Seconds))
	}
	return strings.Join(parts, "; ")
}
