package connect

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

// The cluster decides which nodes it has. A saved cluster only says how to reach them, and other tools do not update it.

// MemberChanges says how a cluster differs from the nodes that are saved for it.
type MemberChanges struct {
	Came []node.PlanNode // members that were reached and are not saved
	Left []string        // saved nodes that have left for good
}

// followCluster takes the saved nodes that have left the cluster out of the view, and reports the changes.
// seeds is what was found at the saved addresses.
func (r *nodeReader) followCluster(v *view.View, nodes map[string]node.Node, seeds []view.Node) {
	if r.Cluster == "" || len(v.Names()) == 0 { // with multicast, corosync needs no nodelist
		return
	}

	isSettled := v.HasSettledNodelist()
	v.Nodes = slices.DeleteFunc(v.Nodes, func(n view.Node) bool {
		isSilent := !n.IsLoggedIn()
		hasLeft := n.Conf == nil && (isSilent && isSettled || n.IsRead() && v.HasLeftCleanly(n.Facts))
		if conn := nodes[n.Name]; hasLeft && conn != nil && v.FindByName(n.Name) < 0 {
			_ = conn.Close() // not HangUp: add may be using the same SSH connection
			delete(nodes, n.Name)
		}
		if hasLeft {
			r.jumps().demote(n.Name)
		}
		return hasLeft
	})

	if r.OnMemberChanges == nil || !isSettled {
		return
	}
	if changes := compareWithSaved(v, seeds); len(changes.Came)+len(changes.Left) > 0 {
		r.OnMemberChanges(changes)
	}
}

// compareWithSaved returns no changes if the name may stand for another cluster than the one that was found.
func compareWithSaved(v *view.View, seeds []view.Node) MemberChanges {
	var changes MemberChanges
	staying, hasUnknownMember := 0, false
	for _, n := range v.Nodes {
		switch isSaved := n.Asked || slices.ContainsFunc(seeds, func(seed view.Node) bool { return seed.Name == n.Name }); {
		case n.Conf == nil:
		case isSaved:
			staying++
		case n.IsRead():
			changes.Came = append(changes.Came, node.PlanNode{Name: n.Name, Addresses: n.Reach.Addresses})
		default:
			hasUnknownMember = true
		}
	}

	name, silent := v.Conf.Config().Totem.ClusterName, 0
	for _, seed := range seeds {
		switch {
		case isInView(v, seed), seed.IsRead() && seed.Facts.IsParked:
		case !seed.IsRead():
			silent++
			if !hasUnknownMember { // or it may be that member, under another name
				changes.Left = append(changes.Left, seed.Name)
			}
		case seed.Facts.Conf.IsOfCluster() && seed.Facts.Conf.ClusterName() == name && !v.HasOwnFile(seed.Facts):
			return MemberChanges{}
		default:
			changes.Left = append(changes.Left, seed.Name)
		}
	}
	if silent > staying {
		return MemberChanges{}
	}
	return changes
}

func isInView(v *view.View, seed view.Node) bool {
	return slices.ContainsFunc(slices.Concat(v.Nodes, v.Parked), func(n view.Node) bool {
		isSameMachine := seed.IsRead() && n.IsRead() && view.IsSameMachine(seed.Facts, n.Facts)
		return n.Name == seed.Name || isSameMachine || n.Conf != nil && isTargetOf(seed.Reach, *n.Conf)
	})
}

// loginModel returns the destination whose user and port are also tried for members that are no seeds, or "".
func (r *nodeReader) loginModel(seeds []node.PlanNode) string {
	if r.Cluster != "" {
		if i := slices.IndexFunc(r.found, func(n view.Node) bool { return n.Asked && n.IsRead() && !n.Local }); i >= 0 {
			return r.Dialer.Effective(r.found[i].Name).Destination()
		}
	}
	if len(seeds) != 1 || len(seeds[0].Addresses) == 0 {
		return ""
	}
	return seeds[0].Addresses[0]
}
