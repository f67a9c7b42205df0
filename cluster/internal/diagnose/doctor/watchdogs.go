package doctor

import (
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/problem"
)

// findWatchdogTimeouts finds timeouts of sbd and of Proxmox VE's HA that are too short for corosync's token timeout.
func (d *diagnosis) findWatchdogTimeouts() {
	var found problem.Problems
	pacemaker.CheckSBDTimeouts(&found, d.v, d.v.Conf)
	pve.DiagnoseToken(&found, d.v)
	for _, p := range found {
		d.add(rankRisk, p.Code, nil, p.HowTo(), "%s", p.Message).asWarning()
	}
}
