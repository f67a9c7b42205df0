// Package finding has the checks that a healthy cluster passes, and the type in which status and doctor report their failures.
// problem.Problem and doctor.Cause are filled in from it on output.
package finding

import (
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Finding is one thing that is wrong with a cluster.
type Finding struct {
	Check    Check // the check that fails
	Code     problem.Code
	Severity problem.Severity
	Node     string // the node under whose name it is printed; "": several nodes, or the whole cluster
	Message  string
	Evidence []string
	Remedy   howto.Remedy

	Unit     string         // the service that it is about, if its check does not say so
	Nodes    []string       // the nodes that it concerns, such as both ends of a link; none: the whole cluster
	Explains []problem.Code // the codes of the findings that follow from it, on these nodes and in the whole cluster
	CutsOff  []string       // other nodes, which clusterctl cannot reach because of it
	Hides    bool           // what follows from it would mislead, so it is not shown as evidence
}

// Of returns the finding of a check that planners use too, and that therefore reports a problem.
func Of(p problem.Problem) Finding {
	f := Finding{Check: checkOf(p.Code), Code: p.Code, Severity: p.Severity(), Node: p.Node, Message: p.Message, Remedy: p.Remedy}
	if p.Node != "" {
		f.Nodes = []string{p.Node}
	}
	return f
}

// OfAll is Of for each problem.
func OfAll(ps problem.Problems) []Finding {
	var all []Finding
	for _, p := range ps {
		all = append(all, Of(p))
	}
	return all
}

// AsProblems returns findings as status prints them. The result is never nil.
func AsProblems(all []Finding) problem.Problems {
	found := problem.Findings{Problems: problem.Problems{}}
	for _, f := range all {
		found.Report(f.Severity, problem.New(f.Code, f.Node, f.Remedy, "%s", f.Message))
	}
	return found.Problems
}

// LeadsTo reports whether another finding follows from f. Its code must be one that f explains.
// Unless one of them concerns the whole cluster, they must have a node in common.
func (f *Finding) LeadsTo(other Finding) bool {
	if other.Code == problem.CodeUnreachable && slices.Contains(f.CutsOff, other.Node) {
		return true
	}

	isConcerned := func(name string) bool { return slices.Contains(f.Nodes, name) }
	overlaps := len(other.Nodes) == 0 || len(f.Nodes) == 0 || slices.ContainsFunc(other.Nodes, isConcerned)
	return overlaps && slices.Contains(f.Explains, other.Code)
}
