package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// findingIndent aligns the details of a finding with its text, which follows a label such as "warning".
const findingIndent = "         "

// messages returns stdout for sentences, which a terminal gets in lines of its width.
func (a *app) messages() io.Writer { return a.streams.Wrapping(a.env.Out) }

// printNextStep prints, below a result, the clusterctl command that the admin will need next.
func (a *app) printNextStep(sentence string, words ...string) error {
	_, err := fmt.Fprint(a.env.Out, a.streams.Remedy("  ", a.withFlags(howto.Step(sentence, proposal(words...)))))
	return err
}

func printHeading(w io.Writer, text string) {
	fmt.Fprintf(w, "%s\n%s\n", text, strings.Repeat("-", len(text)))
}

func printField(w io.Writer, name string, value any) { fmt.Fprintf(w, "%-17s %v\n", name+":", value) }

func idText(id uint32) string {
	if id == 0 {
		return "-"
	}
	return strconv.FormatUint(uint64(id), 10)
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// printProblemSection prints problems under a heading, if there are any.
func (a *app) printProblemSection(w io.Writer, ps problem.Problems) {
	if len(ps) == 0 {
		return
	}
	fmt.Fprintln(w)
	printHeading(w, "Problems")
	for _, p := range a.foldProblems(ps) {
		a.printProblem(w, p)
	}
}

func (a *app) printProblem(w io.Writer, p problem.Problem) {
	text := withNode(p.Node, a.withName(p.Message))
	style := cli.Bad
	if p.Severity == problem.Warning {
		style = cli.Warn
	}
	fmt.Fprint(w, a.streams.Paragraph(a.streams.Style(style, fmt.Sprintf("%-7s", p.Severity))+"  ", text))
	fmt.Fprint(w, a.streams.Remedy(findingIndent, p.HowTo()))
}

// withNode puts the name of a node before a message about it. node may be empty.
func withNode(node, message string) string {
	if node == "" {
		return message
	}
	return node + ": " + message
}

// theCluster names a cluster in a sentence; it may have no name.
func theCluster(name string) string {
	if name == "" {
		return "the cluster"
	}
	return "cluster " + name
}
