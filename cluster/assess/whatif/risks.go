package whatif

import (
	"slices"
	"strings"

	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// mayHideHarm reports whether a risk is uncertain and cannot be covered by --accept, such as a fence race.
func mayHideHarm(r risk.Risk) bool { return r.IsUnknown && r.Code == "" }

// acceptWords returns the words of --accept that cover all the risks, or none if one of them cannot be covered.
func acceptWords(risks []risk.Risk) []string {
	var words []string
	for _, r := range risks {
		if r.Code == "" {
			return []string{}
		}
		words = append(words, problem.AcceptWord(r.AcceptCode(), r.Subject))
	}
	return orEmpty(lists.SortedSet(words))
}

// areCovered reports whether there are risks, and the admin has accepted each.
func areCovered(accepted *risk.Accepted, risks []risk.Risk) bool {
	covered := 0
	for _, r := range risks { // Covers marks a word as used, so the loop must not end early
		if r.Code != "" && accepted.Covers(r.AcceptCode(), r.Subject) {
			covered++
		}
	}
	return covered > 0 && covered == len(risks)
}

// Weakness is a risk, together with the failures that expose it.
type Weakness struct {
	risk.Risk
	Failures []string
	Accept   []string // the words that cover it
}

// Weaknesses returns the risks of all outcomes. Risks with the same message are merged.
// Each outcome that is neither survived nor accepted has at least one.
func Weaknesses(outcomes []Outcome, accepted *risk.Accepted) []Weakness {
	var all []Weakness
	index := map[string]int{} // by message
	for _, o := range outcomes {
		for _, r := range o.risksAndFlaws() {
			if areCovered(accepted, []risk.Risk{r}) {
				continue
			}

			i, isListed := index[r.Message]
			if !isListed {
				i = len(all)
				index[r.Message] = i
				all = append(all, Weakness{Risk: r})
				all[i].Resources = nil // add collects them
			}
			all[i].add(r, o.Failure)
		}
	}
	return all
}

// risksAndFlaws returns what an outcome contributes to Weaknesses.
// A failure that is not survived always yields a risk, if only one made from the reasons in its row.
func (o Outcome) risksAndFlaws() []risk.Risk {
	risks := o.risks
	if len(risks) == 0 && !o.Survived {
		risks = []risk.Risk{{Message: strings.Join(o.row().Reasons, "; "), Remedy: o.Steps}}
	}
	if len(o.Quorate) == 0 {
		risks = withHarmsByDesign(risks)
	}
	return slices.Concat(risks, o.flaws)
}

// withHarmsByDesign marks the harms of a failure that leaves no quorum as limits of the design:
// the cluster has no votes to spare for that failure.
func withHarmsByDesign(risks []risk.Risk) []risk.Risk {
	risks = slices.Clone(risks)
	for i, r := range risks {
		risks[i].IsByDesign = r.IsByDesign || r.Code == ""
	}
	return risks
}

func (w *Weakness) add(r risk.Risk, f Failure) {
	w.IsByDesign = w.IsByDesign && r.IsByDesign
	w.Accept = append(w.Accept, lists.Without(acceptWords([]risk.Risk{r}), w.Accept)...)
	w.Resources = append(w.Resources, r.Resources...)
	w.Failures = lists.AppendNew(w.Failures, f.String())
}

// Describe returns the message, and what it means for the resources.
func (w Weakness) Describe() string {
	if w.IsUnknown || len(w.Resources) == 0 {
		return w.Message
	}
	return text.ShortList(lists.SortedSet(w.Resources)) + " would stay down: " + w.Message
}

// Basis says in one line what the outcomes rest on, and what was not tested. It is "" if there are none.
func Basis(outcomes []Outcome) string {
	if len(outcomes) == 0 {
		return ""
	}

	var all risk.Effects
	for _, o := range outcomes {
		for _, text := range o.Checked {
			all.AddChecked(text)
		}
		for _, text := range o.Untested {
			all.AddUntested(text)
		}
	}
	return all.Basis()
}
