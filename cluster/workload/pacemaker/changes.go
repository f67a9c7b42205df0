package pacemaker

import (
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/internal/howto"
)

// AddChanges adds what Pacemaker has done between two snapshots of a cluster, in the terms of a forecast.
func AddChanges(e *risk.Effects, before, now *view.View) {
	was, is := clusterState(before), clusterState(now)
	devices := was.IDsWhere(crm.Resource.IsFenceDevice)
	for _, m := range crm.Moves(was, is) {
		if m.Stranded {
			e.AddStop(m.Resource, "", howto.None)
		} else if !slices.Contains(devices, m.Resource) {
			e.Moves = append(e.Moves, pairMoves(before, m)...)
		}
	}
	for _, n := range was.Nodes {
		if n.Type != "remote" && is.CountFencings(n.Name, "success") > was.CountFencings(n.Name, "success") {
			e.AddFenced(listedName(before, n.Name))
		}
	}
}
