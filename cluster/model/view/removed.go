package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/votequorum"
)

// HasSettledNodelist reports whether the nodelist is known to be current: the only quorate partition runs it, and no
// operation is changing it.
func (v *View) HasSettledNodelist() bool {
	if v.QuorumState() != OneQuorum || slices.ContainsFunc(v.ReachedFacts(), isInOperation) || FindLongerNodelist(v.ReachedFacts()) != nil {
		return false
	}
	main := Partitions(v)[0]
	runsNodelist := func(n *Node) bool { return n.Conf != nil && v.HasClusterFile(n.Facts) && IsRunningOwnFile(n.Facts) }
	isUnlisted := func(id node.ID) bool { return v.ByID(id) == nil }
	return slices.ContainsFunc(main.Seen, runsNodelist) && !slices.ContainsFunc(main.IDs, isUnlisted)
}

func isInOperation(f *node.Facts) bool { return f.Holder != nil || len(f.Ops) > 0 }

// HasLeftCleanly reports whether a machine outside the nodelist is no concern of the cluster. It is one if it runs the
// cluster's old configuration, or could do harm with it after a reboot.
func (v *View) HasLeftCleanly(f *node.Facts) bool {
	switch {
	case f.UID != 0, !f.Knows(node.PartConf), isInOperation(f):
		return false
	case !f.Conf.IsOfCluster(): // corosync keeps running if its file is deleted
		hasSharedDatabase := f.PVE != nil && f.PVE.Conf.Exists
		return !hasSharedDatabase && isStopped(&Node{Facts: f})
	case f.Conf.Err != nil: // corosync cannot start with this file
		return isStopped(&Node{Facts: f}) && f.PVE == nil
	case f.Conf.ParsedConfig().Totem.ClusterName != v.Conf.Config().Totem.ClusterName:
		return !node.NewIdentity(v.Conf, nil).SharesNode(f, false)
	}
	// On Proxmox VE, corosync starts at every boot, and the old /etc/pve has the cluster's guests.
	return isStopped(&Node{Facts: f}) && f.PVE == nil && (!f.Units["corosync"].Enabled || !v.mayGainOwnQuorum(f))
}

// mayGainOwnQuorum reports whether the removed nodes have enough votes for quorum, according to the file of one of them.
func (v *View) mayGainOwnQuorum(f *node.Facts) bool {
	old, votes := f.Conf.ParsedConfig(), 0
	for _, n := range old.Nodes {
		if v.FindNode(n.Label()) < 0 {
			votes += n.Votes
		}
	}
	return votequorum.MayGainQuorum(old, votes)
}
