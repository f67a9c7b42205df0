package planner

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// checkWatchdogs checks that the watchdogs give corosync the time to form a new membership with conf.
func checkWatchdogs(ps *problem.Problems, v *view.View, conf *corosyncconf.File, joining []*node.Facts) {
	pve.CheckTokenChange(ps, v, conf, joining)
	pacemaker.WarnOfLongerToken(ps, v, conf)
}
