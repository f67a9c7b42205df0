package view

import (
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// UnreadableError is the Err of a Node that accepted the login, but whose facts could not be read at all.
type UnreadableError struct{ Err error }

func (e UnreadableError) Error() string { return e.Err.Error() }
func (e UnreadableError) Unwrap() error { return e.Err }

// IsUnreadable reports whether a node has no facts although it is up. It must not be treated as offline.
func IsUnreadable(n *Node) bool {
	_, isUnreadable := errors.AsType[UnreadableError](n.Err)
	return n.Facts == nil && isUnreadable
}

// WhyUnknown returns the reasons why the state of a node that is up is not fully known.
func WhyUnknown(n *Node) problem.Problems {
	if IsUnreadable(n) {
		return problem.Problems{NodeProblem(n.Name, n.Err)}
	}

	ps := n.Facts.Unread()
	if p := n.Facts.NoAnswer(); p != nil && !slices.Contains(ps, *p) {
		ps = append(ps, *p)
	}
	return ps
}

// WhyUnknown returns the reasons of all nodes.
func (v *View) WhyUnknown() problem.Problems {
	var ps problem.Problems
	for i := range v.Nodes {
		ps = append(ps, WhyUnknown(&v.Nodes[i])...)
	}
	return v.MergeNotRoot(ps)
}

// WhyUnread returns the reasons of the nodes on which one part of the facts is unknown.
func (v *View) WhyUnread(part node.Part) problem.Problems {
	var ps problem.Problems
	for _, f := range v.ReachedFacts() {
		if !f.Knows(part) {
			ps = append(ps, f.Unread()...)
		}
	}
	return v.MergeNotRoot(ps)
}

// MergeNotRoot reports a login that lacks root on every node as one problem of the cluster.
func (v *View) MergeNotRoot(ps problem.Problems) problem.Problems {
	isNotRoot := func(p problem.Problem) bool { return p.Code == problem.CodeNotRoot }
	others := slices.DeleteFunc(slices.Clone(ps), isNotRoot)
	if count := len(ps) - len(others); count < 2 || count < len(v.ReachedFacts()) {
		return ps
	}

	merged := ps[slices.IndexFunc(ps, isNotRoot)]
	merged.Node = ""
	merged.Message += " on the nodes"
	return slices.Insert(others, 0, merged)
}

// IsQuorumUnknown reports whether the cluster may be quorate although no node says so, because corosync could not be
// queried on nodes that are up, and that are in no known partition.
func IsQuorumUnknown(v *View) bool {
	return !v.IsQuorate() && slices.ContainsFunc(v.Nodes, func(n Node) bool {
		isUnknown := IsUnreadable(&n) || n.Facts.NoAnswer() != nil
		return isUnknown && n.Conf != nil && !v.CountsMember(n.Conf.ID)
	})
}

// CheckAnswered refuses to plan if corosync could not be queried and no node has said who the
// members are. The result is false in that case, and planning can stop.
func CheckAnswered(ps *problem.Problems, v *View) bool {
	isRunningSilently := func(n Node) bool { return n.Conf != nil && n.Facts.NoAnswer() != nil }
	if !slices.ContainsFunc(v.Nodes, isRunningSilently) || len(Partitions(v)) > 0 {
		return true
	}
	*ps = append(*ps, v.WhyUnknown()...)
	return false
}

// RootCauses returns what to report of a refusal. If the cluster could not be read in full, most findings may rest on
// what is missing, so the reasons for that replace them.
func (v *View) RootCauses(refusals problem.Problems) problem.Problems {
	if refusals.Err() == nil || !v.hasGaps() {
		return refusals
	}

	var causes problem.Problems
	for _, p := range refusals.Errors() {
		if holdsDespiteGaps(p.Code) {
			causes = append(causes, p)
		}
	}
	for _, p := range v.WhyUnknown() {
		isReported := holdsDespiteGaps(p.Code) && causes.HasCode(p.Code, p.Node)
		if !isReported {
			causes = append(causes, p)
		}
	}
	return causes
}

// hasGaps reports whether something that planners rely on is unknown. A hung corosync that a quorate partition has
// dropped is no gap: it is a fault that they handle.
func (v *View) hasGaps() bool {
	return IsQuorumUnknown(v) || slices.ContainsFunc(v.Nodes, func(n Node) bool {
		if IsUnreadable(&n) || n.Facts.NoAnswer() != nil {
			return n.Conf == nil || v.CountsMember(n.Conf.ID) || len(n.Facts.Unread()) > 0
		}
		return len(n.Facts.Unread()) > 0
	})
}

// holdsDespiteGaps reports whether a finding cannot be the result of missing facts.
func holdsDespiteGaps(code problem.Code) bool {
	class := code.Class()
	return class == problem.Usage || class == problem.Unreachable || code == problem.CodeNoSuchNode || code == problem.CodeHeld
}
