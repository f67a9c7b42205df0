package whatif

import (
	"slices"
	"strings"

	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
	"clusterctl/internal/text"
)

// mayHideHarm reports whether a risk is a doubt that --accept cannot cover, such as a fence race.
func mayHideHarm(r risk.Risk) bool { return r.IsUnknown && r.Code == "" }

// acceptWords returns the words of --accept that cover all the risks, or none if one of them cannot be covered.
func acceptWords(risks []risk.Risk) []string {
	var words []string
	for _, r := range risks {
		if r.Code == "" {
			return []string{}
		}
		words = append(words, risk.AcceptWord(r.AcceptCode(), r.Subject))
	}
	slices.Sort(words)
	return orEmpty(slices.Compact(words))
}

// areCovered reports whether there are risks, and the admin has accepted each.
func areCovered(accepted *risk.Accepted, risks []risk.Risk) bool {
	covered := 0
	for _, r := range risks { // to the end, so that each word that covers something counts as used
		if r.Code != "" && accepted.Covers(r.AcceptCode(), r.Subject) {
			covered++
		}
	}
	return covered > 0 && covered == len(risks)
}

// Weakness is a risk with the failures in which it shows.
type Weakness struct {
	risk.Risk
	Failures []string
	Accept   []string // the words that cover it
}

// Weaknesses returns the risks of all outcomes. Those with the same message are one.
// Each outcome that is neither survived nor accepted has at least one.
func Weaknesses(outcomes []Outcome, accepted *risk.Accepted) []Weakness {
	var all []Weakness
	index := map[string]int{} // by message
	for _, o := range outcomes {
		risks := o.risks
		if len(risks) == 0 && !o.Survived {
			risks = []risk.Risk{{Message: strings.Join(o.row().Reasons, "; "), Remedy: o.Remedy}}
		}
		if len(o.Quorate) == 0 {
			risks = withHarmsByDesign(risks)
		}
		for _, r := range slices.Concat(risks, o.flaws) {
			if areCovered(accepted, []risk.Risk{r}) {
				continue
			}
			i, isListed := index[r.Message]
			if !isListed {
				i, index[r.Message] = len(all), len(all)
				all = append(all, Weakness{Risk: r})
				all[i].Resources = nil
			}
			all[i].add(r, o.Failure)
		}
	}
	return all
}

// withHarmsByDesign marks the harms of a failure that leaves no quorum. The cluster has no votes to spare for it.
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
	if !slices.Contains(w.Failures, f.String()) {
		w.Failures = append(w.Failures, f.String())
	}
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
	var all risk.Effects
	for _, o := range outcomes {
		for _, text := range o.Checked {
			all.AddChecked(text)
		}
		for _, text := range o.Untested {
			all.AddUntested(text)
		}
	}
	if len(outcomes) == 0 {
		return ""
	}
	return all.Basis()
}
