package whatif

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/risk"
	"clusterctl/quorum"
)

// cluster is the quorate partition before a failure.
type cluster struct {
	v       *view.View
	conf    corosyncconf.Config
	runtime *node.Runtime
	members []*view.Node
	down    map[*view.Node]map[*view.Node]linkSet // the links that a member has lost to another one already
	routes  map[string]route                      // to the arbiter, by node
}

// linkSet has a bit for each link.
type linkSet uint8

const allLinks = ^linkSet(0)

func newCluster(v *view.View) *cluster {
	main := view.Partitions(v)[0]
	c := &cluster{v: v, conf: v.EffectiveConfig(), runtime: main.Seen[0].Facts.Runtime, down: map[*view.Node]map[*view.Node]linkSet{}}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && slices.Contains(main.IDs, n.Conf.ID) {
			c.members, c.down[n] = append(c.members, n), map[*view.Node]linkSet{}
		}
	}
	for _, n := range main.Seen {
		for _, link := range view.MonitoredLinks(c.conf) {
			stateTo := node.LinkStates(n.Facts.Runtime, link)
			for _, peer := range c.members {
				if c.down[n] != nil && stateTo(peer.Conf.ID) == quorum.Disconnected {
					c.down[n][peer] |= 1 << link
					c.down[peer][n] |= 1 << link
				}
			}
		}
	}
	return c
}

// cutAt returns the links that a failure takes from a node, to all its peers. A bond with another NIC fails over.
func (f Failure) cutAt(n *view.Node) (cut linkSet) {
	switch {
	case f.Kind == Link:
		return 1 << *f.Link
	case !f.names(n):
	case f.losesNodes():
		return allLinks
	case f.Kind == NIC:
		for link := range n.Conf.Addrs {
			if slices.Equal(nicsOf(n, link), []string{f.NIC}) {
				cut |= 1 << link
			}
		}
	}
	return cut
}

// separates reports whether a split runs between two nodes.
func (f Failure) separates(a, b *view.Node) bool {
	return f.Kind == Split && f.names(a) != f.names(b)
}

// partition returns the groups of members that are left. isClean is false if two nodes of a group do not reach each other.
func (c *cluster) partition(f Failure) (groups [][]*view.Node, isClean bool) {
	var configured linkSet
	for _, link := range c.conf.Links() {
		configured |= 1 << link
	}
	left := map[*view.Node]linkSet{}
	var waiting []*view.Node
	for _, n := range c.members {
		if isDead := f.losesNodes() && !f.isCutOff && f.names(n); !isDead {
			left[n], waiting = configured&^f.cutAt(n), append(waiting, n)
		}
	}
	if f.losesNodes() && !f.isCutOff || f.Kind == Arbiter { // the others are together now, and stay so
		return slices.DeleteFunc([][]*view.Node{waiting}, func(g []*view.Node) bool { return len(g) == 0 }), true
	}
	areLinked := func(a, b *view.Node) bool { return left[a]&left[b]&^c.down[a][b] != 0 && !f.separates(a, b) }
	for isClean = true; len(waiting) > 0; {
		group := []*view.Node{waiting[0]}
		waiting = slices.DeleteFunc(waiting[1:], func(n *view.Node) bool {
			isLinked := !slices.ContainsFunc(group, func(other *view.Node) bool { return !areLinked(n, other) })
			if isLinked {
				group = append(group, n)
			}
			return isLinked
		})
		for _, n := range waiting {
			isClean = isClean && !slices.ContainsFunc(group, func(other *view.Node) bool { return areLinked(n, other) })
		}
		groups = append(groups, group)
	}
	return groups, isClean
}

// sides returns the partitions after a failure, and which of them have quorum.
func (c *cluster) sides(e *risk.Effects, f Failure, isArbiterLost bool) []risk.Side {
	groups, isClean := c.partition(f)
	if !isClean {
		e.AddUnknown("repair the links that are down", "some nodes would reach only a part of the others, so a race decides the membership")
	}
	voters := c.findDeviceVoters(e, f, groups, isArbiterLost)
	var sides []risk.Side
	for _, group := range groups {
		side := risk.Side{Nodes: view.NamesOf(group), IsQuorate: c.tally(group, voters).Quorate}
		if f.Kind == Power {
			side.Unpowered = f.Nodes
		}
		for _, n := range group {
			for link := range n.Conf.Addrs {
				if n.Facts != nil && f.cutAt(n)&(1<<link) != 0 {
					address, _ := view.AddressOnLink(n, link)
					side.CutAddresses = append(side.CutAddresses, address.String())
				}
			}
		}
		sides = append(sides, side)
	}
	return sides
}

// tally counts the votes of a group as the verdict on a stop does. The quorum device votes only on the nodes in voters.
func (c *cluster) tally(group, voters []*view.Node) quorum.Tally {
	runtime := *c.runtime
	runtime.Quorum.Members = slices.Clone(runtime.Quorum.Members)
	var gone []node.ID
	for i, m := range runtime.Quorum.Members {
		isMember := func(n *view.Node) bool { return n.Conf.ID == m.NodeID }
		if !slices.ContainsFunc(group, isMember) {
			gone = append(gone, m.NodeID)
		}
		if !slices.ContainsFunc(voters, isMember) {
			runtime.Quorum.Members[i].Qdevice = ""
		}
	}
	return runtime.QuorumWithout(gone...)
}
