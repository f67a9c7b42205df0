package main

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

// printProblems prints problems on stderr. The remedy of each is on a line of its own. Problems of
// different nodes that follow each other share a remedy that is the same.
func (a *app) printProblems(ps problem.Problems) {
	w := a.streams.Wrapping(a.streams.Err)
	ps = withoutRepeats(ps.WithCommands(a.complete))
	for i, p := range ps {
		text := a.withName(p.Message)
		if p.Node != "" {
			text = p.Node + ": " + text
		}
		word := "error"
		if p.Severity == problem.Warning {
			word = "warning"
		}
		fmt.Fprintf(w, "%s: %s\n", word, cli.Lines(text))

		isShared := i+1 < len(ps) && ps[i+1].Remedy == p.Remedy && ps[i+1].Node != p.Node
		if p.Remedy != "" && !isShared {
			fmt.Fprintf(w, "  -> %s\n", cli.Lines(p.Remedy))
		}
	}
}

// withoutRepeats returns the problems with each cause once, for people to read. Nodes that have the same
// problem are named together. Lines of a node's log are shown only once.
func withoutRepeats(ps problem.Problems) problem.Problems {
	var unique problem.Problems
	var nodes [][]string // of each in unique
	for _, p := range ps {
		i := slices.IndexFunc(unique, func(u problem.Problem) bool { return isSameCause(u, p) })
		if i < 0 {
			unique = append(unique, p)
			nodes = append(nodes, []string{p.Node})
		} else if !slices.Contains(nodes[i], p.Node) {
			nodes[i] = append(nodes[i], p.Node)
		}
	}

	logs := map[string][]string{} // the lines shown so far, by node
	for i := range unique {
		p := &unique[i]
		p.Node = problem.NamesOrCount(nodes[i])
		lines := strings.Split(p.Message, "\n")
		unseen := lists.Without(lines[1:], logs[p.Node])
		if len(unseen) < len(lines[1:]) {
			p.Message = strings.Join(append([]string{lines[0] + " (see above)"}, unseen...), "\n")
		}
		logs[p.Node] = append(logs[p.Node], unseen...)
	}
	return unique
}

// isSameCause reports whether two problems differ only in their nodes. The remedies for an open
// operation name different nodes, but any of them ends it everywhere.
func isSameCause(a, b problem.Problem) bool {
	areBothUnfinished := a.Code == problem.CodeUnfinished && b.Code == problem.CodeUnfinished
	hasSameRemedy := a.Remedy == b.Remedy || areBothUnfinished
	hasSameText := a.Message == b.Message && a.Severity == b.Severity
	hasSameScope := (a.Node == "") == (b.Node == "")
	return hasSameRemedy && hasSameText && hasSameScope
}
