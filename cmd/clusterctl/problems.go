package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// printProblems prints problems on stderr. Each is followed by its remedy. Problems of
// different nodes that follow each other share a remedy that is the same.
func (ui *console) printProblems(ps problem.Problems) {
	w := ui.Wrapping(ui.Err)
	ps = ui.withoutRepeats(ps.WithCommands(ui.complete))
	for i, p := range ps {
		text := ui.textOf(p)
		word := "error"
		if p.Severity() == problem.Warning {
			word = "warning"
		}
		fmt.Fprintf(w, "%s: %s\n", word, cli.Lines(text))

		isShared := i+1 < len(ps) && ps[i+1].Remedy.String() == p.Remedy.String() && ps[i+1].Node != p.Node
		if !isShared {
			fmt.Fprint(ui.Err, ui.ErrRemedy(p.Remedy))
		}
	}
}

// textOf returns the message of a problem after its node. The first line of a harm ends with its kind and its words for --accept.
func (ui *console) textOf(p problem.Problem) string {
	p.Message = ui.inv.withName(p.Message)
	summary, quoted := p.Lines()
	if p.Harm != "" {
		summary += " [" + describeHarms(problem.Problems{p}) + "]"
	}
	return withNode(p.Node, strings.Join(append([]string{summary}, quoted...), "\n"))
}

// describeHarms names each kind of harm, followed by the first few of its words for --accept.
func describeHarms(harms problem.Problems) string {
	byKind := lists.GroupBy(harms, func(p problem.Problem) problem.HarmKind { return p.Kind })
	return strings.Join(lists.Map(byKind, func(alike []problem.Problem) string {
		return string(alike[0].Kind) + ": " + firstOf(problem.Problems(alike).AcceptWords(), 3)
	}), "; ")
}

// printWarnings prints the notes of a plan while its progress is shown.
func (ui *console) printWarnings(p *cli.Progress, notes problem.Problems) {
	for _, w := range ui.withoutRepeats(notes) {
		p.WarnWithRemedy("warning: "+ui.textOf(w), w.Remedy)
	}
}

// withoutRepeats returns the problems with each cause once, for people to read. Nodes that have the same
// problem are named together. Lines of a node's log are shown only once.
func (ui *console) withoutRepeats(ps problem.Problems) problem.Problems {
	var unique problem.Problems
	for _, alike := range lists.GroupBy(ps, causeOf) {
		p := alike[0]
		var nodes []string
		var remedies []howto.Remedy
		for _, other := range alike {
			nodes = lists.AppendNew(nodes, other.Node)
			remedies = append(remedies, other.Remedy)
		}
		// The remedies for an open operation name different nodes, but any of them ends it everywhere.
		if p.Code != problem.CodeUnfinished {
			p.SetRemedy(ui.sharedRemedy(remedies))
		}
		p.Harm = problem.Problems(alike).JoinedHarm()
		p.Node = problem.NamesOrCount(nodes)
		if len(nodes) > cli.MostUnfolded && p.Remedy.String() != alike[0].Remedy.String() { // the admin has to repeat it for each of them
			p.Node = cli.Ranges(nodes)
		}
		unique = append(unique, p)
	}

	logs := map[string][]string{} // the lines shown so far, by node
	for i := range unique {
		p := &unique[i]
		summary, quoted := p.Lines()
		unseen := lists.Without(quoted, logs[p.Node])
		if len(unseen) < len(quoted) {
			p.Message = strings.Join(append([]string{summary + " (see above)"}, unseen...), "\n")
		}
		logs[p.Node] = append(logs[p.Node], unseen...)
	}
	return unique
}

// sameCause is equal for problems that differ only in their nodes.
type sameCause struct {
	severity problem.Severity
	kind     problem.HarmKind
	message  string
	remedy   string // see howto.Remedy.Outline
	hasNode  bool
}

func causeOf(p problem.Problem) sameCause {
	cause := sameCause{severity: p.Severity(), kind: p.Kind, message: p.Message, hasNode: p.Node != ""}
	switch {
	case p.Code == problem.CodeUnfinished:
	case cause.hasNode:
		cause.remedy = p.Remedy.Outline(p.Node)
	default:
		cause.remedy = p.Remedy.String()
	}
	return cause
}

// sharedRemedy returns one remedy for several nodes that have the same problem. For many nodes, it shows only the
// commands of the first, except with -v.
func (ui *console) sharedRemedy(remedies []howto.Remedy) howto.Remedy {
	if ui.Folds(len(lists.GroupBy(remedies, howto.Remedy.String))) {
		return howto.Join(remedies[0], howto.Step("Repeat this for each of the other nodes"))
	}
	return howto.Merge(remedies...)
}

// printProblemSection prints problems under a heading, if there are any.
func (ui *console) printProblemSection(w io.Writer, ps problem.Problems) {
	if len(ps) == 0 {
		return
	}
	fmt.Fprintln(w)
	printHeading(w, "Problems")
	for _, p := range ui.foldProblems(ps) {
		ui.printProblem(w, p)
	}
}

func (ui *console) printProblem(w io.Writer, p problem.Problem) {
	text := ui.textOf(p)
	style := cli.Bad
	if p.Severity() == problem.Warning {
		style = cli.Warn
	}
	fmt.Fprint(w, ui.Paragraph(ui.Style(style, fmt.Sprintf("%-7s", p.Severity()))+"  ", text))
	fmt.Fprint(w, ui.Remedy(findingIndent, p.Remedy))
}

// nodeList names all of the nodes: few with a separator between them, and many as ranges.
func (ui *console) nodeList(names []string, separator string) string {
	if ui.Folds(len(names)) {
		return cli.Ranges(names)
	}
	return strings.Join(names, separator)
}

// foldByNode merges items that have the same key. The first of them stands for all, and gets their names in the field
// that nodeOf points to. If merge is not nil, it adds to the first what else the others have.
func foldByNode[T any](ui *console, items []T, nodeOf func(*T) *string, key func(T) string, merge func(first *T, alike []T)) []T {
	if ui.Unfolded {
		return items
	}
	var folded []T
	for _, alike := range lists.GroupBy(items, func(item T) string { return fmt.Sprint(*nodeOf(&item) == "", key(item)) }) {
		var names []string
		for _, item := range alike {
			names = lists.AppendNew(names, *nodeOf(&item))
		}
		first := alike[0]
		if merge != nil && len(alike) > 1 {
			merge(&first, alike)
		}
		*nodeOf(&first) = ui.nodeList(names, ", ")
		folded = append(folded, first)
	}
	return folded
}

func (ui *console) foldProblems(ps problem.Problems) problem.Problems {
	return foldByNode(ui, ps, func(p *problem.Problem) *string { return &p.Node }, func(p problem.Problem) string {
		return fmt.Sprintf("%#v", causeOf(p))
	}, func(first *problem.Problem, alike []problem.Problem) {
		var remedies []howto.Remedy
		for _, p := range alike {
			remedies = append(remedies, p.Remedy)
		}
		first.SetRemedy(ui.sharedRemedy(remedies))
		first.Harm = problem.Problems(alike).JoinedHarm()
	})
}

// foldCauses merges the causes that differ only in their nodes. The result is for printing: its Command has a line for
// each node.
func foldCauses(ui *console, causes []doctor.Cause) []doctor.Cause {
	return foldByNode(ui, causes, func(c *doctor.Cause) *string { return &c.Node }, func(c doctor.Cause) string {
		cause := causeOf(problem.Problem{Node: c.Node, Message: c.Message}.With(c.Steps))
		cause.severity = c.Severity
		if c.Code == problem.CodeHalfDone || c.Code == problem.CodeHung { // their remedies are for one node at a time
			return fmt.Sprintf("%q %q %#v", c.Node, c.Code, cause)
		}
		return fmt.Sprintf("%q %#v", c.Code, cause)
	}, func(first *doctor.Cause, alike []doctor.Cause) {
		var remedies []howto.Remedy
		var commands []string
		first.Evidence = nil
		for _, c := range alike {
			first.Evidence = lists.AppendNew(first.Evidence, c.Evidence...)
			remedies = append(remedies, c.Steps)
			if c.Command != "" {
				commands = lists.AppendNew(commands, c.Command)
			}
		}
		first.Steps = ui.sharedRemedy(remedies)
		first.Command = strings.Join(commands, "\n")
	})
}

func foldForecasts(ui *console, forecasts []upgrade.Forecast) []upgrade.Forecast {
	if !ui.Folds(len(forecasts)) {
		return forecasts
	}
	return foldByNode(ui, forecasts, func(f *upgrade.Forecast) *string { return &f.Node }, func(f upgrade.Forecast) string {
		return fmt.Sprint(forecastSummary(f), f.Packages)
	}, nil)
}

// foldNodeErrors returns a line for each error. Many nodes that have the same one share two lines.
func foldNodeErrors(errs []error) string {
	causeOf := func(err error) string { return problem.ProblemsOf(err)[0].Message }
	var folded []error
	for _, alike := range lists.GroupBy(errs[1:], causeOf) { // the first is on the line of the warning
		if len(alike) > cli.MostUnfolded {
			alike = []error{alike[0], fmt.Errorf("same error on %d more nodes (use -v to list them)", len(alike)-1)}
		}
		folded = append(folded, alike...)
	}
	if len(folded) == len(errs)-1 {
		return errors.Join(errs...).Error() // in their own order
	}
	return errors.Join(errs[0], errors.Join(folded...)).Error()
}

// foldFindings also shortens many warnings of one kind that differ in what was measured.
func foldFindings(ui *console, ps problem.Problems) problem.Problems {
	ps = ui.foldProblems(ps)
	var folded problem.Problems
	for _, alike := range lists.GroupBy(ps, func(p problem.Problem) string { return fmt.Sprint(p.Code, p.Severity(), p.Remedy.String()) }) {
		nodes := len(lists.GroupBy(alike, func(p problem.Problem) string { return p.Node }))
		if ui.Folds(nodes) && alike[0].Severity() == problem.Warning {
			alike[0].Message += fmt.Sprintf(" (%d nodes have similar warnings; use -v to list them)", nodes)
			alike = alike[:1]
		}
		folded = append(folded, alike...)
	}
	if len(folded) == len(ps) {
		return ps // in their own order
	}
	return folded
}

// pathState is what a table says of the path from one node to another.
type pathState struct {
	from, to string
	state    cli.Cell
}

// printPathStates prints a row for each path. In a large cluster, paths in the same state share rows, so a node
// that is cut off takes two.
func printPathStates(s *cli.Streams, header string, paths []pathState, nodes int) error {
	if s.Folds(nodes) {
		paths = mergePaths(paths, func(p *pathState) *string { return &p.to })
		paths = mergePaths(paths, func(p *pathState) *string { return &p.from })
	}
	table := cli.NewTable("FROM", "TO", header)
	for _, p := range paths {
		table.Row(cli.Text(p.from), cli.Text(p.to), p.state)
	}
	return table.Render(s)
}

// mergePaths merges the paths that differ only in one end, as far as their names fit into a cell.
func mergePaths(paths []pathState, end func(*pathState) *string) []pathState {
	const widest = 32
	var merged []pathState
	for _, alike := range lists.GroupBy(paths, func(p pathState) pathState { *end(&p) = ""; return p }) {
		var names []string
		for _, p := range alike {
			if names = append(names, *end(&p)); len(names) == 1 || len(cli.Ranges(names)) > widest {
				names, merged = []string{*end(&p)}, append(merged, p)
			}
			*end(&merged[len(merged)-1]) = cli.Ranges(names)
		}
	}
	return merged
}
