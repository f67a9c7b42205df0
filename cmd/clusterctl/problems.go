package main

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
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
		if isShared := i+1 < len(ps) && ps[i+1].Remedy == p.Remedy && ps[i+1].Node != p.Node; p.Remedy != "" && !isShared {
			fmt.Fprintf(w, "  -> %s\n", cli.Lines(p.Remedy))
		}
	}
}

// withoutRepeats returns the problems with each cause once, for people to read. Nodes that have the same
// problem are named together. A log that a node has shown already is left out.
func withoutRepeats(ps problem.Problems) problem.Problems {
	var unique problem.Problems
	var nodes [][]string // of each in unique
	for _, p := range ps {
		i := slices.IndexFunc(unique, func(u problem.Problem) bool {
			return u.Message == p.Message && u.Remedy == p.Remedy && u.Severity == p.Severity && (u.Node == "") == (p.Node == "")
		})
		if i < 0 {
			unique, nodes = append(unique, p), append(nodes, []string{p.Node})
		} else if !slices.Contains(nodes[i], p.Node) {
			nodes[i] = append(nodes[i], p.Node)
		}
	}
	shownLogs := map[[2]string]bool{}
	for i := range unique {
		p := &unique[i]
		p.Node = strings.Join(nodes[i], ", ")
		first, log, _ := strings.Cut(p.Message, "\n")
		if log != "" && shownLogs[[2]string{p.Node, log}] {
			p.Message = first + " (see above)"
		}
		shownLogs[[2]string{p.Node, log}] = true
	}
	return unique
}
