package doctor

import (
	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/problem"
)

// findSBDTimeouts finds timeouts of sbd that are too short for corosync's token timeout.
func (d *diagnosis) findSBDTimeouts() {
	var found problem.Problems
	pacemaker.CheckSBDTimeouts(&found, d.v, d.v.Conf)
	for _, p := range found {
		d.add(rankRisk, p.Code, nil, p.Advice(), "%s", p.Message).asWarning()
	}
}
