package advice

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// WhyNodeUnknown returns the reasons why the state of a node that is up is not fully known.
func WhyNodeUnknown(n *view.Node) problem.Problems {
	if n.IsLoggedIn() && !n.IsRead() {
		return problem.Problems{problem.OfNode(n.Name, n.Err)}
	}

	ps := n.Facts.Unread()
	if p := n.Facts.NoAnswer(); p != nil && !slices.Contains(ps, *p) {
		ps = append(ps, *p)
	}
	return ps
}

// WhyUnknown returns the reasons of all nodes.
func WhyUnknown(v *view.View) problem.Problems {
	var ps problem.Problems
	for i := range v.Nodes {
		ps = append(ps, WhyNodeUnknown(&v.Nodes[i])...)
	}
	return MergeNotRoot(v, ps)
}

// WhyUnread returns the reasons of the nodes on which one part of the facts is unknown.
func WhyUnread(v *view.View, part node.Part) problem.Problems {
	var ps problem.Problems
	for _, f := range v.ReachedFacts() {
		if !f.Knows(part) {
			ps = append(ps, f.Unread()...)
		}
	}
	return MergeNotRoot(v, ps)
}

// MergeNotRoot reports a login that lacks root on every node as one problem of the cluster.
func MergeNotRoot(v *view.View, ps problem.Problems) problem.Problems {
	isNotRoot := func(p problem.Problem) bool { return p.Code == problem.CodeNotRoot }
	others := lists.Filter(ps, func(p problem.Problem) bool { return !isNotRoot(p) })
	if count := len(ps) - len(others); count < 2 || count < len(v.ReachedFacts()) {
		return ps
	}

	merged := ps[slices.IndexFunc(ps, isNotRoot)]
	merged.Node = ""
	merged.Message += " on all nodes"
	return slices.Insert(others, 0, merged)
}

// CheckAnswered refuses to plan if corosync could not be queried and no node has said who the
// members are. The result is false in that case, and planning can stop.
func CheckAnswered(ps *problem.Problems, v *view.View) bool {
	isRunningSilently := func(n view.Node) bool { return n.Conf != nil && n.Facts.NoAnswer() != nil }
	if !slices.ContainsFunc(v.Nodes, isRunningSilently) || len(view.Partitions(v)) > 0 {
		return true
	}
	*ps = append(*ps, WhyUnknown(v)...)
	return false
}

// RootCauses returns what to report of a refusal. It replaces the findings that may rest on unknown state by the reasons
// why that is unknown. Findings about the unaffected machines are always kept.
func RootCauses(v *view.View, refusals problem.Problems, unaffected ...string) problem.Problems {
	if refusals.Err() == nil || len(WhyUnknown(v)) == 0 {
		return refusals
	}

	findings := refusals.Errors()
	causes := lists.Filter(findings, func(p problem.Problem) bool { return slices.Contains(unaffected, p.Node) || !mayFollowFromGap(v, p) })
	if len(causes) == len(findings) {
		return refusals
	}

	for _, p := range WhyUnknown(v) {
		isReported := slices.Contains(causes, p) || p.Code.Class() == problem.Unreachable && causes.HasCode(p.Code, p.Node)
		if !isReported {
			causes = append(causes, p)
		}
	}
	return causes
}

// mayFollowFromGap reports whether a finding may be the mere result of something that could not be read.
func mayFollowFromGap(v *view.View, p problem.Problem) bool {
	observed := []problem.Code{
		problem.CodeNoSuchNode, problem.CodeHeld, problem.CodeUnfinished, problem.CodeOutsideSystemd, problem.CodePartition,
		problem.CodeSplitBrain, problem.CodeSecondQuorum,
	}
	if class := p.Code.Class(); class == problem.Usage || class == problem.Unreachable || slices.Contains(observed, p.Code) {
		return false
	}

	isQuorumUnread := v.QuorumState() == view.UnknownQuorum && v.HasUnreadableNode()
	return isQuorumUnread || slices.ContainsFunc(v.Nodes, func(n view.Node) bool {
		// A hung corosync that the others have dropped is no gap, but a fault that the planners handle.
		isSilent := n.IsLoggedIn() && !n.IsRead() || n.Facts.NoAnswer() != nil
		isSilentMember := isSilent && (n.Conf == nil || v.CountsMember(n.Conf.ID))
		affectsCluster := len(n.Facts.Unread(node.PartConf, node.PartPmxcfs, node.PartNames)) > 0
		affectsNode := len(n.Facts.Unread(node.PartKey, node.PartJournal, node.PartAddresses)) > 0
		return isSilentMember || affectsCluster && p.Code != problem.CodeQuorum || affectsNode && n.Name == p.Node
	})
}
