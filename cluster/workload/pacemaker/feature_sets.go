package pacemaker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// CompareFeatureSets reports whether Pacemaker on a node is too old to join again once the stopped nodes have left.
// The oldest member becomes DC, and a DC rejects a node whose feature set has a lower major or minor number
// (controld_join_dc.c in Pacemaker 3.0.2). theirs is the lowest set among the nodes that stay.
func CompareFeatureSets(v *view.View, n *view.Node, stopped []string) (own, theirs string, isTooOld bool) {
	if !HasJoined(n) {
		return "", "", false
	}
	own, theirs = cmp.Or(n.Facts.PacemakerFeatureSet, runningFeatureSet(v, n.Conf.ID)), oldestFeatureSet(v, stopped)
	return own, theirs, own != "" && compareSets(own, theirs) < 0
}

// runningFeatureSet asks all nodes, because an old crm_mon does not print feature sets.
func runningFeatureSet(v *view.View, id node.ID) string {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; HasJoined(n) && n.Facts.Pacemaker.Member(id).FeatureSet != "" {
			return n.Facts.Pacemaker.Member(id).FeatureSet
		}
	}
	return ""
}

// oldestFeatureSet returns the lowest set among the members that stay, or "" if none is known.
func oldestFeatureSet(v *view.View, stopped []string) string {
	var staying []string
	for _, m := range v.RunningMembers(stopped) {
		if set := runningFeatureSet(v, m.ID); set != "" {
			staying = append(staying, set)
		}
	}
	if len(staying) == 0 {
		return ""
	}
	return slices.MinFunc(staying, compareSets)
}

func compareSets(a, b string) int { return parseFeatureSet(a).compare(parseFeatureSet(b)) }

// CheckFeatureSet refuses to start a Pacemaker that the members' DC would reject. If they need the node's vote,
// the node starts, and that part of the job stays undone.
func CheckFeatureSet(ps *problem.Problems, members *view.View, f *node.Facts) {
	own := f.PacemakerFeatureSet
	if f.Pacemaker != nil { // Debian starts it on a new machine
		for _, n := range f.Pacemaker.Nodes {
			own = cmp.Or(own, n.FeatureSet)
		}
	}
	switch theirs := oldestFeatureSet(members, nil); {
	case theirs == "" || own == "" && !f.Units["pacemaker"].Loaded:
	case own == "":
		ps.AddNote(problem.Harmless("a Pacemaker that is rejected runs nothing, and the wait for its join fails"),
			problem.CodeNotKnown, f.Node,
			howto.Step("Run this on the node and on a cluster member, and compare the feature sets", howto.Shell("pacemakerd --features")),
			"cannot tell whether Pacemaker can join the cluster: pacemakerd --features did not report a feature set (the cluster uses %s)",
			theirs)
	case compareSets(own, theirs) < 0:
		p := problem.New(problem.CodeVersion, f.Node, howto.Step("Install the same Pacemaker version as on the existing members"),
			"Pacemaker is too old to join the cluster: this node has feature set %s, but the cluster uses %s", own, theirs)
		if !members.IsQuorate() {
			p = p.AsUndone()
		}
		*ps = append(*ps, p)
	}
}

// featureSet has the major and the minor number. It is zero if it is not known, which counts as the oldest.
type featureSet [2]int

// parseFeatureSet reads a set such as 3.16.1. crm_mon prints "<3.15.1" for a node that does not report its set.
func parseFeatureSet(text string) (set featureSet) {
	if _, err := fmt.Sscanf(strings.TrimPrefix(text, "<"), "%d.%d", &set[0], &set[1]); err != nil {
		return featureSet{}
	}
	return set
}

func (s featureSet) compare(other featureSet) int { return slices.Compare(s[:], other[:]) }

// diagnoseFeatureSets finds nodes whose Pacemaker is older than that of others.
func diagnoseFeatureSets(ps *problem.Findings, v *view.View, on *view.Node) {
	sets := map[featureSet][]string{}
	for _, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		reported := on.Facts.Pacemaker.Member(n.Conf.ID).FeatureSet
		if strings.HasPrefix(reported, "<") && n.IsRead() { // also if it has only just joined, or has just left
			reported = cmp.Or(n.Facts.PacemakerFeatureSet, reported)
		}
		if set := parseFeatureSet(reported); set != (featureSet{}) {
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
	upgrade := howto.Tool(append([]string{"upgrade"}, older...)...)
	ps.Warn(problem.CodeVersionMix, "", howto.Step("Upgrade the older nodes before restarting them", upgrade),
		"Pacemaker feature sets differ (%s); the last node that runs the older version will be unable to rejoin if it is stopped",
		strings.Join(texts, "; "))
}
