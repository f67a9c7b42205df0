package pacemaker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/problem"
)

// CompareFeatureSets reports whether Pacemaker on a node is too old to join again once the stopped nodes have left.
// The oldest member becomes DC, and a DC rejects a node whose feature set has a lower major or minor number
// (controld_join_dc.c in Pacemaker 3.0.2). theirs is the lowest set among the nodes that stay.
func CompareFeatureSets(v *view.View, n *view.Node, stopped []string) (own, theirs string, isTooOld bool) {
	if !HasJoined(n) {
		return "", "", false
	}
	s := n.Facts.Pacemaker
	for _, f := range v.ReachedFacts() {
		if f.Pacemaker != nil && s.Member(n.Conf.ID).FeatureSet == "" { // an old crm_mon does not print it
			s = f.Pacemaker
		}
	}
	var staying []string
	for _, m := range v.RunningMembers(stopped) {
		if s.HasJoined(m.ID) {
			staying = append(staying, s.Member(m.ID).FeatureSet)
		}
	}
	if own = cmp.Or(n.Facts.Pacemaker.InstalledFeatureSet, s.Member(n.Conf.ID).FeatureSet); own == "" || len(staying) == 0 {
		return own, "", false
	}
	compare := func(a, b string) int { return parseFeatureSet(a).compare(parseFeatureSet(b)) }
	theirs = slices.MinFunc(staying, compare)
	return own, theirs, compare(own, theirs) < 0
}

// featureSet has the major and the minor number. It is zero if it is not known, which counts as the oldest.
type featureSet [2]int

// parseFeatureSet reads a set such as 3.16.1. crm_mon prints "<3.15.1" for a node that does not tell its set.
func parseFeatureSet(text string) (set featureSet) {
	if _, err := fmt.Sscanf(strings.TrimPrefix(text, "<"), "%d.%d", &set[0], &set[1]); err != nil {
		return featureSet{}
	}
	return set
}

func (s featureSet) compare(other featureSet) int { return slices.Compare(s[:], other[:]) }

// diagnoseFeatureSets finds nodes whose Pacemaker is older than that of others.
func diagnoseFeatureSets(ps *problem.Problems, v *view.View, on *view.Node) {
	sets := map[featureSet][]string{}
	for _, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		if set := parseFeatureSet(on.Facts.Pacemaker.Member(n.Conf.ID).FeatureSet); set != (featureSet{}) {
			sets[set] = append(sets[set], n.Name)
		}
	}
	if len(sets) < 2 {
		return
	}
	var texts, older []string
	for i, set := range slices.SortedFunc(maps.Keys(sets), featureSet.compare) {
		texts = append(texts, fmt.Sprintf("%d.%d on %s", set[0], set[1], problem.NamesOrCount(sets[set])))
		if i < len(sets)-1 {
			older = append(older, sets[set]...)
		}
	}
	upgrade := problem.ToolCommand(append([]string{"upgrade"}, older...)...)
	ps.Warn(problem.CodeVersionMix, "", "update the older ones before they restart: "+upgrade,
		"pacemaker's feature sets differ (%s): the last older node cannot join again once it stops", strings.Join(texts, "; "))
}
