package cluster

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// This file has the rule of consent: a plan that foresees harm runs only if the admin has accepted that harm by name.

// checkConsent refuses plans with harms that have not been accepted. The refusal has the words that accept them.
func (c *Client) checkConsent(plans ...*node.Plan) error {
	var harms problem.Problems
	for _, p := range plans {
		harms = append(harms, p.Harms()...)
	}
	if len(harms) == 0 {
		return nil
	}

	refusal := append(harms, MissingConsent(harms))
	for i := range refusal {
		refusal[i] = refusal[i].AsRefusal()
	}
	return slices.Concat(refusal, UnusedConsent(c.Accept, plans...))
}

// UnusedConsent returns a warning for each word of --accept that covers no harm of the plans.
func UnusedConsent(words []string, plans ...*node.Plan) problem.Problems {
	accepted := risk.NewAccepted(words...)
	for _, p := range plans {
		for _, note := range p.Notes {
			accepted.CoversHarm(note.Harm) // notes which words are in use
		}
	}
	return accepted.Unused()
}

// MissingConsent returns the warning that says how to accept some harms.
func MissingConsent(harms problem.Problems) problem.Problem {
	remedy := howto.Step("To continue anyway, add " + risk.AcceptFlag(harms.AcceptWords()) + " to the command")
	return problem.New(problem.CodeNeedsAccept, "", remedy, "this change has risks that have not been accepted").
		AsNote(problem.Harmless("it only says how to accept the harms that are listed with it"))
}

// declaredOff returns the words for the harms that arise only if nodes are still running. An admin who has
// declared the nodes dead, as with --offline, has accepted those.
func declaredOff(names []string) []string {
	var words []string
	for _, name := range names {
		words = append(words, problem.AcceptWord(problem.CodeSecondQuorum, name), problem.AcceptWord(problem.CodeFence, name))
	}
	return words
}
