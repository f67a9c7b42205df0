package main

import (
	"slices"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

// health is the field of that name in the JSON of doctor.
type health string

const (
	broken        health = "broken"
	needsChecking health = "needs-checking"
	healthy       health = "healthy"
)

// headline is the first line of doctor.
type headline struct {
	health health
	style  cli.Style
	text   string
}

func headlineOf(d *cluster.Diagnosis) headline {
	check := func(text string) headline { return headline{needsChecking, cli.Warn, text} }

	switch {
	case len(d.Causes) > 0 && d.Causes[0].Code == problem.CodeSplitBrain:
		return headline{broken, cli.Bad, "the cluster has a split brain"}
	case slices.ContainsFunc(d.Causes, isFault):
		return headline{broken, cli.Bad, "the cluster has errors"}
	case slices.ContainsFunc(d.Causes, isGap):
		return check("the cluster needs attention: some checks could not be completed")
	case len(doubtsOf(d)) > 0 && (d.Basis != "" || len(d.Causes) == 0):
		return check("the cluster needs attention: failover may not work")
	case len(d.Causes) > 0:
		return check("the cluster needs attention: there are warnings")
	case slices.ContainsFunc(d.Incidents, func(i cluster.Incident) bool { return i.Ongoing }):
		return check("the cluster needs attention: the logs show an ongoing problem")
	}
	return headline{healthy, cli.OK, "the cluster is healthy"}
}

func isFault(c cluster.Cause) bool { return c.Severity == problem.Error && !isGap(c) }

// isGap reports whether a cause only says that something could not be read. The cluster may be fine.
func isGap(c cluster.Cause) bool {
	return c.Code == problem.CodeNotRoot || c.Code == problem.CodeNoAnswer
}

// doubtsOf returns the notes that need checking.
func doubtsOf(d *cluster.Diagnosis) problem.Problems {
	return lists.Filter(d.Notes, func(p problem.Problem) bool { return !slices.Contains(d.Limits, p) })
}
