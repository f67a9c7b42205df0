package pacemaker

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/internal/view"
	"clusterctl/internal/crm"
	"clusterctl/internal/failure"
)

// addMoves compares the resources before and after. Fence devices are left out: any node can use them.
func (l *Losses) addMoves(e *failure.Effects, takeovers []takeover, after *crm.State) {
	now := l.state()
	devices := now.IDsWhere(crm.Resource.IsFenceDevice)
	var twice []string
	for _, m := range crm.Moves(now, after) {
		switch {
		case slices.Contains(devices, m.Resource):
		case m.Stranded:
			if !slices.ContainsFunc(e.Stops, func(s failure.Stop) bool { return s.ID == m.Resource }) {
				reason, remedy := l.explainStop(m, takeovers, after)
				e.AddStop(m.Resource, reason, remedy)
			}
		case len(m.To) > len(m.From) && len(m.Stays) > 0:
			twice = append(twice, m.Resource)
		default:
			e.Moves = append(e.Moves, pairMoves(l.v, m)...)
		}
	}
	if len(twice) > 0 {
		e.AddHarm(howToEnableFencing, "split brain: both partitions run %s", resourceList(slices.Compact(twice)))
	}
}

// pairMoves returns a move for each instance that starts again. An instance of a clone that only stops has none.
func pairMoves(v *view.View, m crm.Move) []failure.Move {
	var moves []failure.Move
	from, to := slices.Concat(m.Restarts, m.From), slices.Concat(m.Restarts, m.To)
	for i := range min(len(from), len(to)) {
		moves = append(moves, failure.Move{ID: m.Resource, From: listedName(v, from[i]), To: listedName(v, to[i]), Role: m.Role})
	}
	return moves
}

// listedName returns the name that the nodelist has for a node of Pacemaker. A remote node keeps its name.
func listedName(v *view.View, name string) string {
	s := clusterState(v)
	if i := slices.IndexFunc(v.Nodes, func(n view.Node) bool { return nameIn(s, &n) == name }); i >= 0 {
		return v.Nodes[i].Name
	}
	return name
}

func (l *Losses) explainStop(m crm.Move, takeovers []takeover, after *crm.State) (reason, remedy string) {
	isUnmanaged := slices.ContainsFunc(l.state().Resources, func(r crm.Resource) bool { return r.ID == m.Resource && !r.Managed })
	switch {
	case len(takeovers) == 0:
		return "no node is left that may run it", ""
	case takeovers[0].obstacle != "":
		return takeovers[0].obstacle, ""
	case l.state().Maintenance:
		return howToManage(l.x.on)
	case isUnmanaged:
		return "it is unmanaged or in maintenance mode", "let pacemaker manage " + m.Resource + " again"
	}
	_, lost := l.membersOf(takeovers[0].Side)
	why := explainStranded(l.x.on, m, crm.Phase{Nodes: l.namesOf(lost)}, l.constraints, after)
	reason = strings.Join(why.reasons, "; ")
	if m.Role == crm.Promoted {
		reason = "no other node can take the promoted role: " + reason
	}
	return reason, cmp.Or(strings.Join(why.remedies, "; or "), "change the constraints, so that another node may run it")
}
