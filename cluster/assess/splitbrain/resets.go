package splitbrain

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// warnOfResets warns of the nodes that a watchdog resets if the witnesses come true. Diskless sbd and Proxmox VE's HA reset a node
// that loses quorum. With two_node, sbd also resets one that is left alone.
func (c *planCheck) warnOfResets() {
	witnesses := c.consequences(quorumcheck.StartsApart | quorumcheck.Unplaced | quorumcheck.UnreadRunning)
	starved := witnesses.Lasting().Nodes()
	for _, w := range witnesses.Needing(quorumcheck.Warn) {
		if len(w.Starting) > 0 { // the rollback of the start ends that second quorum
			starved = lists.AppendNew(starved, lists.Without(w.Nodes, w.Starting)...)
		}
	}

	if reset := c.watchedBy(view.HasArmedWatchdog, starved); len(reset) > 0 {
		c.found.AddHarm(problem.Reset, problem.CodeFence, reset, "", howto.Step("To avoid this, stop pve-ha-lrm and pve-ha-crm there first"),
			"the HA watchdog resets %s if this command leaves it without quorum", problem.OrList(reset))
	}

	if c.v.Conf.Config().Quorum.TwoNode {
		starved = lists.AppendNew(starved, witnesses.Of(quorumcheck.IsLeftAlone).Forward().Nodes()...)
	}
	if reset := c.watchedBy(hasArmedSBD, starved); len(reset) > 0 {
		c.found.AddHarm(problem.Reset, problem.CodeFence, reset, "", howto.Step("To avoid this, stop Pacemaker there first"),
			"diskless sbd resets %s if this command leaves it without quorum or without the other node", problem.OrList(reset))
	}
}

// watchedBy returns those of the nodes that have a watchdog. A node that cannot be read is taken to be like the others.
func (c *planCheck) watchedBy(isArmed func(*node.Facts) bool, names []string) []string {
	return lists.Filter(names, func(name string) bool {
		if n := c.v.Node(name); n != nil && n.IsRead() {
			return isArmed(n.Facts)
		}
		return slices.ContainsFunc(c.v.ReachedFacts(), isArmed)
	})
}

func hasArmedSBD(f *node.Facts) bool { return pacemaker.Runs(f) && pacemaker.HasDisklessSBD(f) }
