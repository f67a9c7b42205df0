package planner

import (
	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// checkWatchdogs checks that the watchdogs give corosync the time to form a new membership with conf.
func checkWatchdogs(ps *problem.Problems, v *view.View, conf *corosyncconf.File, joining []*node.Facts) {
	pve.CheckTokenChange(ps, v, conf, joining)
	pacemaker.WarnOfLongerToken(ps, v, conf)
}
