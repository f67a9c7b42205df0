package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/ha"
)

// This file is about nodes that may be unable to finish a clean stop, which needs a DC and a stable membership.

// keepsReforming reports whether a node has just formed the same membership again. It does so for as long as it hears a
// node that it cannot join.
func keepsReforming(f *node.Facts) bool {
	if f.Symptoms == nil {
		return false
	}
	for _, line := range slices.Backward(f.Symptoms.Log) {
		if _, changes, isFormed := strings.Cut(line.Text, "was formed. Members"); isFormed {
			return strings.TrimSpace(changes) == "" && f.Clock.Sub(line.At) <= view.JoinTime+f.Runtime.MoreTime()
		}
	}
	return false
}

// StopMayHang reports whether a clean stop would have to wait for Pacemaker's election, which begins again with each membership.
func StopMayHang(n *view.Node) bool {
	if IsStopping(n.Facts) {
		return keepsReforming(n.Facts)
	}
	return Runs(n.Facts) && (!HasJoined(n) || keepsReforming(n.Facts))
}

// CanBeKilled reports whether the sudden end of corosync on a node takes no work down, and lets no watchdog expire.
// The node checks corosync's own watchdog before the kill.
func CanBeKilled(v *view.View, n *view.Node) bool {
	f := n.Facts
	hasWatchdog := f.Units["sbd"].Running() || ha.CanWatchdogReset(f, n.Name)
	isIdle := !MayRunResources(n) && !MayHaveUnlistedServices(v, n)
	return len(f.Unread()) == 0 && !hasWatchdog && !f.DLM && !f.Units["dlm"].Running() && isIdle
}

// MayRunResources is true even without quorum, if no-quorum-policy is ignore or freeze.
func MayRunResources(n *view.Node) bool {
	return Runs(n.Facts) && (n.Facts.Pacemaker == nil || len(ServicesOn(n)) > 0)
}
