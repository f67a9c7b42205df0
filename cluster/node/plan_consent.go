package node

import (
	"slices"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// Accept records the admin's consent to those harms of the plan that the words of --accept cover, or the --force of its stops.
// It records each subject by name, so that a harm which appears later is not covered.
func (p *Plan) Accept(words ...string) {
	for _, s := range p.Stops {
		words = slices.Concat(words, s.ForcedWords())
	}

	accepted := risk.NewAccepted(words...)
	for _, note := range p.Notes {
		covered := lists.Without(note.Harm.Words(), accepted.Missing(note.Harm))
		p.Accepted = lists.AppendNew(p.Accepted, covered...)
	}
}

// AcceptAll records the admin's consent to all harms that the plan has now.
func (p *Plan) AcceptAll() { p.Accept(p.Notes.AcceptWords()...) }

// Harms returns the notes that need a consent which the admin has not given.
func (p *Plan) Harms() problem.Problems {
	accepted := risk.NewAccepted(p.Accepted...)
	return lists.Filter(p.Notes, func(note problem.Problem) bool { return len(accepted.Missing(note.Harm)) > 0 })
}
