package cluster

import (
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/quorum"
)

// otherFencers are sbd and the distributed lock manager, which may have a node fenced
// without pacemaker.
type otherFencers struct{ noMoments }

func (otherFencers) checkFencing(ps *Problems, v *View, n *ViewNode, inOrder bool) {
	if inOrder {
		if reset := resetByStop(v, n); len(reset) > 0 { // then it must not be stopped by hand either
			ps.Add(CodeFence, n.Name, "bring offline nodes back, or "+addDevice+"; to stop the whole cluster, "+stopAllByHand,
				"if corosync stops there, sbd without a disk resets %s", problem.AndList(reset))
			return
		}
	}
	checkOtherFencers(ps, n.Facts, n.Name)
}

// resetByStop returns the other nodes that sbd resets if corosync stops on a node: they lose
// quorum, or one is left alone with two_node.
func resetByStop(v *View, stopped *ViewNode) []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Name == stopped.Name || !n.isActive() || !n.Facts.Units["sbd"].Running() || !hasDisklessSBD(n.Facts) {
			continue
		}
		rt := n.Facts.Runtime
		isStopped := func(m quorum.Member) bool { return m.NodeID == stopped.Conf.ID }
		if !rt.Quorum.Quorate || !slices.ContainsFunc(rt.Quorum.Members, isStopped) {
			continue
		}
		isPair := len(rt.Quorum.Members) == 2
		if !isPair && !stopped.Facts.Units["sbd"].Running() {
			continue // the planners count the votes, and nothing tells the admin to stop it by hand
		}
		if !rt.QuorumWithout(stopped.Conf.ID).Quorate || isPair && v.Conf.Config().Quorum.TwoNode {
			names = append(names, n.Name)
		}
	}
	return names
}

// checkOtherFencers refuses to stop corosync if sbd or dlm would then fence the node.
func checkOtherFencers(ps *Problems, f *Facts, name string) {
	if f.Units["sbd"].Running() {
		ps.Add(CodeFence, name, "stop both there by hand, pacemaker first: systemctl stop pacemaker corosync", "sbd runs there, which ends only with corosync and may reset the node")
	}
	if f.Units["dlm"].Running() || f.DLM {
		ps.Add(CodeFence, name, "stop there what uses it (shared file systems, clustered LVM), and then it: systemctl stop dlm, or pacemaker if that runs it",
			"the distributed lock manager is in use there")
	}
}

// checkJoin refuses new nodes without sbd if the members run it. If
// stonith-watchdog-timeout is set, pacemaker shuts down on a node without sbd
// (lib/common/watchdog.c). If it is not set, nobody could fence the node.
func (otherFencers) checkJoin(ps *Problems, j *joining) {
	if j.members == nil || !slices.ContainsFunc(j.members.Nodes, func(n ViewNode) bool { return n.isActive() && n.Facts.Units["sbd"].Running() }) {
		return
	}
	for _, f := range j.facts {
		switch sbd := f.Units["sbd"]; {
		case !sbd.Loaded:
			ps.Add(CodeNotInstalled, f.Node, "install it ("+installHint(f.OS, "sbd")+"), set it up as on the members, then: systemctl enable sbd",
				"the members run sbd, which is not installed there: pacemaker would shut down, or could not have the node fenced")
		case !sbd.Enabled:
			ps.Add(CodeFence, f.Node, "set it up as on the members, then: systemctl enable sbd",
				"the members run sbd, which is not enabled there: pacemaker would shut down, or could not have the node fenced")
		}
	}
}
