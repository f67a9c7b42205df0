package companion

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// CheckJoin refuses new nodes on which one of the companions cannot join the cluster, and warns of what they lose.
func CheckJoin(ps *problem.Problems, j *view.Joining) {
	checkDeviceJoin(ps, j)
	if j.IsUnparking {
		return
	}
	pve.CheckPmxcfsJoin(ps, j)
	pve.CheckHAJoin(ps, j)
	pve.WarnOfRootLogin(ps, j)
}

// CheckDefaultStop refuses a machine that would be fenced if its corosync, which is in no
// cluster yet, is stopped. Pacemaker is stopped in order before that.
func CheckDefaultStop(ps *problem.Problems, f *node.Facts, name string) {
	if f.Units["corosync"].Running() {
		pacemaker.CheckSBDAndDLM(ps, f, name)
		pve.CheckHAWatchdog(ps, f, name)
	}
}

// BeforeJoin returns the steps before corosync starts on new nodes.
func BeforeJoin(ps *problem.Problems, j *view.Joining) []node.Step {
	if j.IsUnparking { // the quorum device may have been added or replaced
		return certifyNewNodes(j)
	}
	return slices.Concat(pve.ChangeGuestIDs(j), pve.ImportGuests(j), pve.StopHABeforeJoin(j), pve.StopOldDatabases(j),
		pacemaker.SetCIBAside(ps, j), certifyNewNodes(j))
}

// JoinCluster returns the steps once corosync runs with conf on some of the new nodes.
func JoinCluster(j *view.Joining, nodes []string, id string, conf node.PlannedFile) []node.Step {
	if j.IsUnparking {
		return startDeviceOnNewNodes(j, nodes, id)
	}
	return slices.Concat(startDeviceOnNewNodes(j, nodes, id), pve.JoinPmxcfs(j, nodes, id, conf))
}

// AfterJoin returns the steps when all new nodes have joined.
func AfterJoin(ps *problem.Problems, j *view.Joining) []node.Step {
	return slices.Concat(pacemaker.StartOnNewNodes(ps, j), pve.StartHAAfterJoin(j))
}
