package whatif

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
	"clusterctl/internal/text"
)

// Row is an outcome in words, for a table.
type Row struct {
	Failure  string   `json:"failure"`
	Survived string   `json:"survived"` // yes, no or unknown
	Quorum   string   `json:"quorum"`
	Fenced   string   `json:"fenced"`
	Moves    []string `json:"moves"`
	Stops    []string `json:"stops"`
	Time     string   `json:"time"`
	Reasons  []string `json:"reasons"`
	Remedy   string   `json:"remedy"`
	Accepted bool     `json:"accepted"`
}

// Rows returns a row for each outcome. Failures of one kind that have the same outcome share a row.
func Rows(outcomes []Outcome) []Row {
	var rows []Row
	var alike [][]Failure // for each row
	for _, o := range outcomes {
		row := o.row()
		i := slices.IndexFunc(rows, func(other Row) bool { return reflect.DeepEqual(row, other) })
		if i < 0 {
			i, rows, alike = len(rows), append(rows, row), append(alike, nil)
		}
		alike[i] = append(alike[i], o.Failure)
	}
	for i, failures := range alike {
		var names []string
		for _, f := range failures {
			names = append(names, strings.TrimPrefix(f.String(), rows[i].Failure))
		}
		if len(names) > 5 {
			names = append(names[:3], fmt.Sprintf("one of %d more", len(names)-3))
		}
		rows[i].Failure = strings.TrimSpace(rows[i].Failure + problem.OrList(names))
	}
	return rows
}

// row leaves in Row.Failure only the words that failures must have in common to share the row.
func (o Outcome) row() Row {
	row := Row{
		Survived: "no", Quorum: o.describe(o.Quorate), Fenced: o.describe(o.Fenced), Time: "-", Remedy: o.Remedy,
		Moves: []string{}, Stops: []string{}, Reasons: orEmpty(slices.Concat(o.Harms, o.Unknown)),
	}
	if row.Accepted = o.Accepted; !o.Accepted {
		row.Remedy = risk.OfferAccept(o.Remedy, o.Accept...)
	}
	row.Failure = o.String()[:strings.LastIndex(o.String(), " ")+1]
	if o.Survived {
		row.Survived = "yes"
	} else if len(o.Harms)+len(o.Stops) == 0 {
		row.Survived = "unknown"
	}
	if o.Seconds > 0 {
		row.Time = fmt.Sprintf("%g s", o.Seconds)
	}
	// A table shows only the first moves, and must not hide the oldest replica.
	oldestFirst := func(a, b risk.Move) int { return cmp.Compare(b.ReplicaSeconds, a.ReplicaSeconds) }
	for _, m := range slices.SortedStableFunc(slices.Values(o.Moves), oldestFirst) {
		row.Moves = append(row.Moves, m.String())
	}
	var reasons []string
	stopped := map[string][]string{} // by reason
	for _, s := range o.Stops {
		if stopped[s.Reason] == nil {
			reasons = append(reasons, s.Reason)
		}
		row.Stops, stopped[s.Reason] = append(row.Stops, s.ID), append(stopped[s.Reason], s.ID)
	}
	for _, reason := range reasons {
		ids := stopped[reason]
		row.Reasons = append(row.Reasons, problem.AndList(ids)+text.SingularOrPlural(len(ids), " stops: ", " stop: ")+reason)
	}
	row.Reasons = append(row.Reasons, o.Warnings...)
	if o.Kind == NIC && o.Seconds > 0 {
		row.Reasons = append(row.Reasons, "the node's links fail together")
	}
	return row
}

// describe names some nodes relative to one that fails, so that rows can be merged.
func (o Outcome) describe(names []string) string {
	switch isOneNode := len(o.Nodes) == 1; {
	case len(names) == len(o.members):
		return "all"
	case isOneNode && slices.Equal(names, o.Nodes):
		return "that node"
	case isOneNode && len(names) > 0 && slices.Equal(names, lists.Without(o.members, o.Nodes)):
		return text.SingularOrPlural(len(names), "the other", "the others")
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}
