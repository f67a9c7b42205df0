package status

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// FollowsFromHalfAdded reports whether a problem is a symptom of an incomplete addition. Its own remedy would mislead.
func FollowsFromHalfAdded(code problem.Code) bool {
	return slices.Contains([]problem.Code{
		problem.CodeConfigDrift, problem.CodeConfigPending, problem.CodeVersionDrift, problem.CodeExpected, problem.CodePartition,
	}, code)
}

// withHalfAdded puts the nodes whose addition is incomplete in the place of their symptoms.
func withHalfAdded(ps problem.Problems, v *view.View) problem.Problems {
	added, _ := v.HalfAdded()
	if len(added) == 0 {
		return ps
	}

	unaware := lists.Filter(v.NodesIn(view.Member, view.Apart), func(n *view.Node) bool { return n.IsRead() && !v.HasClusterFile(n.Facts) })
	ps = slices.DeleteFunc(ps, func(p problem.Problem) bool { return FollowsFromHalfAdded(p.Code) })
	for _, n := range added {
		ps.AddWith(problem.CodeHalfDone, n.Name, howto.Step("To see how to finish the addition, run", howto.Tool("doctor")),
			"the node was only partly added: corosync.conf does not list it on %s", problem.NamesOrCount(view.NamesOf(unaware)))
	}
	return ps
}
