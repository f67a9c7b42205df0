package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/hosts"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// findOldAddresses finds nodes whose corosync uses an address that a name in the nodelist no
// longer resolves to. corosync resolves names when it starts.
func (d *diagnosis) findOldAddresses() {
	for _, c := range d.conf.Nodes {
		for _, link := range d.conf.Links() {
			d.oldAddress(c, link)
		}
	}
}

// oldAddress checks the name that one node has on one link. It finds the nodes whose
// corosync still uses an old address for it.
func (d *diagnosis) oldAddress(of corosyncconf.Node, link int) {
	name := of.Addrs[link]
	var users, evidence []string
	var address netip.Addr
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		if used, isOld := n.Facts.OldAddress(of.ID, link, name); isOld && view.IsActive(n) && !d.hasWrongName(n) {
			users, address = append(users, n.Name), n.Facts.Resolved[name][0].Unmap()
			evidence = append(evidence, fmt.Sprintf("corosync on %s is using %s", n.Name, used))
		}
	})
	if len(users) == 0 {
		return
	}
	cause := d.add(rankNetwork, problem.CodeOldAddress, nil, howto.Step("Restart corosync on the affected nodes, one at a time"),
		"%s now resolves to %s, but corosync is still using the old address", name, address).
		addEvidence(evidence...).explaining(notThere...).explaining(problem.CodeNotQuorate)
	if cause.Nodes = users; len(users) == 1 {
		cause.Node = users[0]
	}
	if _, err := planner.Restart(planner.ServiceSpec{Nodes: users}, d.v); err == nil {
		cause.fixedByCommand(d.v, fix{verb: fixRestart, nodes: users})
		return
	}
	cause.Remedy = howto.Join(howto.Step("Do not restart these nodes, because the cluster would lose quorum"),
		howto.Step("Instead, replace the name with the IP address in corosync.conf, which does not require a restart"))
	cause.command = howto.Tool("link", "set", strconv.Itoa(link), "--address", of.Label()+"="+address.String())
}

// findStaleLookups finds a node that has never reached a running peer, and whose /etc/hosts has changed since corosync
// resolved that peer's name. corosync does not show the address that it uses for a node which it has not met.
func (d *diagnosis) findStaleLookups() {
	if len(d.parts) < 2 || d.hasNetworkCause() {
		return
	}

	var suspects []*view.Node
	d.eachExamined(func(n *view.Node, s *node.Signs) {
		hasNewHosts := view.IsActive(n) && n.Facts.Runtime.Err == nil && !s.Started.IsZero() && s.HostsTime.After(s.Started)
		if hasNewHosts && len(d.findUnmetPeers(n)) > 0 {
			suspects = append(suspects, n)
		}
	})

	// If the file has changed on both sides, either may have the old address. The restart of a node without quorum costs nothing.
	if idle := lists.Filter(suspects, func(n *view.Node) bool { return !n.Facts.Runtime.Quorum.Quorate }); len(idle) > 0 {
		suspects = idle
	}

	for _, n := range suspects {
		unmet := d.findUnmetPeers(n)
		d.add(rankNetwork, problem.CodeOldAddress, n, d.howToResolveAgain(n, unmet),
			"corosync may be using an old address for %s: %s has changed since it started",
			problem.NamesOrCount(view.NamesOf(unmet)), hosts.Path).explaining(notThere...).explaining(problem.CodeNotQuorate)
	}
}

// findUnmetPeers returns the running nodes that have a name on link 0, and that n has never reached.
func (d *diagnosis) findUnmetPeers(n *view.Node) []*view.Node {
	stateTo := node.LinkStates(n.Facts.Runtime, 0)
	return lists.Filter(d.v.NodesIn(view.Member, view.Apart), func(peer *view.Node) bool {
		isReached := view.HasMet(n.Facts, peer.Conf.ID) || d.v.PartitionOf(n).Has(peer) || stateTo(peer.Conf.ID) == quorum.Connected
		return !isReached && len(n.Facts.Resolved[peer.Conf.Addrs[0]]) > 0
	})
}

// howToResolveAgain restarts a node, or the whole cluster if the others have no quorum without that node. If the peers
// of a node with quorum do not reach the unmet nodes either, the network may be at fault instead.
func (d *diagnosis) howToResolveAgain(n *view.Node, unmet []*view.Node) howto.Remedy {
	stop, start := howto.Tool("stop", n.Name), howto.Tool("start", n.Name)
	if !n.Facts.Runtime.Quorum.Quorate {
		return howto.Step("Restart corosync on the node"+ifStopHangs([]*view.Node{n}), stop, start)
	}

	// As long as the unmet nodes try to join, the ring forms again and again, and Pacemaker cannot stop.
	onUnmet := func(verb string) howto.Command { return howto.Tool(append([]string{verb}, view.NamesOf(unmet)...)...) }
	what := "corosync on the node, while the nodes that are left out are stopped"
	restart := []howto.Command{onUnmet("stop"), stop, start, onUnmet("start")}
	if _, err := planner.Stop(planner.ServiceSpec{Nodes: []string{n.Name}}, d.v); problem.ProblemsOf(err).HasCode(problem.CodeQuorum, "") {
		what = "the whole cluster, because it has no quorum without this node. That stops all services"
		restart = []howto.Command{onUnmet("stop"), howto.Tool("stop", "--all"), howto.Tool("start", "--all")}
	}
	what += ifStopHangs(unmet)

	missesOne := func(peer *view.Node) bool {
		stateTo := node.LinkStates(peer.Facts.Runtime, 0)
		return peer != n && slices.ContainsFunc(unmet, func(u *view.Node) bool { return stateTo(u.Conf.ID) != quorum.Connected })
	}
	if seen := d.v.PartitionOf(n).Seen; len(seen) == 1 || slices.ContainsFunc(seen, missesOne) {
		return howto.Join(howto.Step("Test the network first", howto.Tool("check")), howto.If("If it works, restart "+what, restart...))
	}
	return howto.Step("Restart "+what, restart...)
}
