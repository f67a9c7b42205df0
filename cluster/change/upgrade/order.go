package upgrade

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Order is the order in which a power-off of the whole cluster takes the machines down.
type Order struct {
	Notes problem.Problems // why the machine of --last is not part of it

	ranks [op.RankCaller + 1][]*view.Node
}

// CheckLast refuses a --last that names no node. With a time limit it does not: a UPS hook that still has the old name of a node
// must shut the cluster down all the same.
func CheckLast(ps *problem.Problems, s planner.ServiceSpec, v *view.View) {
	if s.Within == 0 && s.Last != "" && v.FindNode(s.Last) < 0 {
		advice.RefuseUnknownNode(ps, v, s.Last)
	}
}

// NewOrder ranks the chosen nodes that were reached. A node without a survey counts as one without a monitor.
func NewOrder(s planner.ServiceSpec, v *view.View, chosen []*view.Node, surveys Surveys) Order {
	var o Order
	last := o.findLast(s, v)
	for _, n := range lists.Filter(chosen, func(n *view.Node) bool { return n.Facts != nil }) {
		rank := op.RankFirst
		switch {
		case n.Name == last:
			rank = op.RankLast
		case surveys[n.Name].Ceph.HasMonitor():
			rank = op.RankMonitor
		}
		o.ranks[rank] = append(o.ranks[rank], n)
		if n.Local && last == "" {
			o.ranks[op.RankCaller] = append(o.ranks[op.RankCaller], n)
		}
	}
	return o
}

// findLast returns the node that --last names, or "". It notes why a name cannot be used.
func (o *Order) findLast(s planner.ServiceSpec, v *view.View) string {
	if s.Last == "" {
		return ""
	}
	switch i := v.FindNode(s.Last); {
	case i >= 0 && v.Nodes[i].Facts != nil:
		return v.Nodes[i].Name
	case i >= 0 || v.FindParked(s.Last) != nil:
		o.Notes.AddUndone(problem.CodeAbsent, s.Last, howto.None, "ignoring --last, because the node is parked or unreachable")
	default:
		o.Notes.AddUndone(problem.CodeNoSuchNode, s.Last, howto.Say("Check the node name. The cluster consists of "+problem.AndList(v.Names())+"."),
			"ignoring --last, because there is no such node")
	}
	return ""
}

// Machines returns the order for the nodes.
func (o Order) Machines() op.Order {
	var machines op.Order
	for rank, nodes := range o.ranks {
		for _, n := range nodes {
			if addresses := probeAddresses(n); len(addresses) > 0 {
				machines = append(machines, op.RankedMachine{Rank: op.Rank(rank), Addresses: addresses})
			}
		}
	}
	return machines
}

// probeAddresses returns addresses that stay with a machine until it is off: those of its links, and its address in Proxmox VE,
// whose firewall allows SSH only there. Other addresses may belong to a resource, so they serve only if it has none of these.
func probeAddresses(n *view.Node) []netip.Addr {
	var own, addresses []netip.Addr
	for _, prefix := range n.Facts.Addrs {
		if prefix.Addr().IsGlobalUnicast() {
			own = append(own, prefix.Addr())
		}
	}

	var texts []string
	for _, link := range slices.Sorted(maps.Keys(n.Conf.Addrs)) {
		texts = append(texts, n.Conf.Addrs[link])
	}
	if n.Facts.PVE != nil {
		texts = append(texts, n.Facts.PVE.Addresses[n.Name])
	}
	for _, text := range texts {
		if address, isKnown := view.ResolveOn(n.Facts, text); isKnown && slices.Contains(own, address) {
			addresses = lists.AppendNew(addresses, address)
		}
	}

	if len(addresses) == 0 {
		return own[:min(1, len(own))]
	}
	return addresses
}

// describe returns words such as "n2 and n3, then n1".
func (o Order) describe() string {
	var groups []string
	for rank, nodes := range o.ranks {
		names := view.NamesOf(nodes)
		if op.Rank(rank) != op.RankCaller {
			names = lists.Without(names, view.NamesOf(o.ranks[op.RankCaller]))
		}
		if len(names) > 0 {
			groups = append(groups, problem.AndList(names))
		}
	}
	return strings.Join(groups, ", then ")
}
