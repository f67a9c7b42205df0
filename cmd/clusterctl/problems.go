package main

import (
	"fmt"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// printProblems prints problems on stderr. Each is followed by its remedy. Problems of
// different nodes that follow each other share a remedy that is the same.
func (a *app) printProblems(ps problem.Problems) {
	w := a.streams.Wrapping(a.streams.Err)
	ps = a.withoutRepeats(ps.WithCommands(a.complete))
	for i, p := range ps {
		text := withNode(p.Node, a.withName(p.Message))
		word := "error"
		if p.Severity == problem.Warning {
			word = "warning"
		}
		fmt.Fprintf(w, "%s: %s\n", word, cli.Lines(text))

		isShared := i+1 < len(ps) && ps[i+1].Remedy == p.Remedy && ps[i+1].Node != p.Node
		if !isShared {
			fmt.Fprint(a.streams.Err, a.streams.ErrRemedy(p.HowTo()))
		}
	}
}

// withoutRepeats returns the problems with each cause once, for people to read. Nodes that have the same
// problem are named together. Lines of a node's log are shown only once.
func (a *app) withoutRepeats(ps problem.Problems) problem.Problems {
	var unique problem.Problems
	for _, alike := range lists.GroupBy(ps, causeOf) {
		p := alike[0]
		var nodes []string
		var remedies []howto.Remedy
		for _, other := range alike {
			nodes = lists.AppendNew(nodes, other.Node)
			remedies = append(remedies, other.HowTo())
		}
		// The remedies for an open operation name different nodes, but any of them ends it everywhere.
		if p.Code != problem.CodeUnfinished {
			p.SetHowTo(a.sharedRemedy(remedies))
		}
		p.Node = problem.NamesOrCount(nodes)
		if len(nodes) > cli.MostUnfolded && p.Remedy != alike[0].Remedy { // the admin has to repeat it for each of them
			p.Node = cli.Ranges(nodes)
		}
		unique = append(unique, p)
	}

	logs := map[string][]string{} // the lines shown so far, by node
	for i := range unique {
		p := &unique[i]
		lines := strings.Split(p.Message, "\n")
		unseen := lists.Without(lines[1:], logs[p.Node])
		if len(unseen) < len(lines[1:]) {
			p.Message = strings.Join(append([]string{lines[0] + " (see above)"}, unseen...), "\n")
		}
		logs[p.Node] = append(logs[p.Node], unseen...)
	}
	return unique
}

// sameCause is equal for problems that differ only in their nodes.
type sameCause struct {
	severity problem.Severity
	message  string
	remedy   string // see howto.Remedy.Outline
	hasNode  bool
}

func causeOf(p problem.Problem) sameCause {
	cause := sameCause{severity: p.Severity, message: p.Message, hasNode: p.Node != ""}
	switch {
	case p.Code == problem.CodeUnfinished:
	case cause.hasNode:
		cause.remedy = p.HowTo().Outline(p.Node)
	default:
		cause.remedy = p.Remedy
	}
	return cause
}

// sharedRemedy returns one remedy for several nodes that have the same problem. For many nodes, it shows only the
// commands of the first, except with -v.
func (a *app) sharedRemedy(remedies []howto.Remedy) howto.Remedy {
	if a.streams.Folds(len(lists.GroupBy(remedies, howto.Remedy.String))) {
		return howto.Join(remedies[0], howto.Step("Repeat this for each of the other nodes"))
	}
	return howto.Merge(remedies...)
}
