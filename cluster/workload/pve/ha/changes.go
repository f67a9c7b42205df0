package ha

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/internal/howto"
)

// AddChanges adds what HA has done between two looks at a cluster, in the terms of a forecast.
func AddChanges(e *risk.Effects, before, now *view.View) {
	ha := Read(now)
	for _, was := range Read(before).Started() {
		switch i := ha.FindGuest(was.ID); {
		case i < 0 || ha.Guests[i].State != "started":
			e.AddStop(was.ID, "", howto.None)
		case ha.Guests[i].Node != was.Node:
			e.Moves = append(e.Moves, risk.Move{ID: was.ID, From: was.Node, To: ha.Guests[i].Node})
		}
	}
}
