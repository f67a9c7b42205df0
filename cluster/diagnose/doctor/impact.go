package doctor

import (
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/internal/lists"
)

// FindImpact is status.FindImpact with what only doctor's rules see. Without any cause, what is stopped is so by the admin's rules.
func FindImpact(v *view.View, causes []RootCause) []status.Impact {
	if len(causes) == 0 {
		return nil
	}

	var impact []status.Impact
	for _, c := range causes {
		impact = lists.AppendNew(impact, c.impact...)
	}
	return lists.AppendNew(impact, status.FindImpact(v)...)
}

// addGuestsDown notes the guests that a fault keeps from running. Their failed starts follow from it.
func (c *RootCause) addGuestsDown(f migration.Fault) {
	for _, id := range f.Down {
		c.explaining(problem.CodeGuests).impact = append(c.impact, status.StoppedGuestImpact(id, f.Node))
	}
}
