package planner

import (
	"context"
	"maps"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// mayReturn reports whether a listed node seems to be missing because its
// machine was reinstalled. If its addresses are new too, only an add that names
// the machine can find out.
func mayReturn(n *view.Node, v *view.View) bool {
	if n.IsRead() {
		return v.CanReturn(*n.Conf, n.Facts)
	}
	return !v.StateOf(n).IsInPartition() &&
		slices.ContainsFunc(problem.ProblemsOf(n.Err), func(p problem.Problem) bool { return p.Code == problem.CodeNotTheNode })
}

// withoutListed returns the view without the nodes of the entries. An entry may
// be nil.
func withoutListed(v *view.View, entries []*corosyncconf.Node) *view.View {
	rest := *v
	rest.Nodes = lists.Filter(v.Nodes, func(n view.Node) bool { return n.Conf == nil || findEntry(entries, n.Conf.ID) == nil })
	return &rest
}

// checkReturn checks that nodes can return under their old entries. This needs
// no reload, so it requires less than a new configuration does.
func checkReturn(v *view.View, ps *problem.Problems) {
	if !advice.CheckNodelist(ps, v) {
		return
	}
	if advice.CheckAnswered(ps, v) {
		checkQuorumForReturn(v, ps)
	}

	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf != nil && n.Facts != nil {
			advice.CheckUsable(n, ps)
		}
	}

	pve.CheckWritable(ps, v)
	advice.CheckSameKey(ps, v, v.Conf)
	advice.CheckNothingPending(ps, v)
	advice.CheckNoMemberAhead(ps, v, nil)
}

// checkQuorumForReturn requires one partition. It also requires quorum if nodes are unreachable or unreadable,
// because those may have quorum and a newer file, and on Proxmox VE, where pmxcfs joins only quorate members.
func checkQuorumForReturn(v *view.View, ps *problem.Problems) {
	parts := view.Partitions(v)
	if !advice.CheckOnePartition(v, ps, parts) {
		return
	}

	isUnread := func(n view.Node) bool { return n.Conf != nil && !n.IsRead() }
	needsQuorum := len(v.NodesIn(view.Unreadable)) > 0 || slices.ContainsFunc(v.Nodes, isUnread) || v.IsPVE()
	if needsQuorum && !parts[0].IsQuorate() {
		q := parts[0].QuorumStatus()
		ps.Add(problem.CodeNotQuorate, "", howToGainQuorum(v, parts[0].Seen[0].Name, q.Total),
			"the cluster is not quorate (%d of %d votes present, %d required)", q.Total, q.Expected, q.Quorum)
	}
}

// returningAddrs returns the addresses under which a node returns. If the
// request names none, the node keeps those addresses of its entry that the
// machine still has.
func (s AddSpec) returningAddrs(
	ps *problem.Problems, n machine.NodeSpec, entry *corosyncconf.Node, f *node.Facts,
	all []*node.Facts, networks map[int]machine.LinkNetwork,
) map[int]string {
	if len(n.Links)+len(s.Links) > 0 {
		return s.pickAddresses(ps, n, f, all, nil, networks)
	}

	var moved []int
	addrs := map[int]string{}
	for _, link := range slices.Sorted(maps.Keys(entry.Addrs)) {
		if slices.Contains(view.AddressTexts(f), hosts.Key(entry.Addrs[link])) {
			addrs[link] = entry.Addrs[link]
		} else {
			moved = append(moved, link)
		}
	}

	maps.Copy(addrs, s.pickAddresses(ps, n, f, all, moved, networks))
	return addrs
}

// planReturning plans that nodes return under their old entries. The cluster expects
// their votes already, so no other node changes.
func (a *adding) planReturning(nodes []corosyncconf.Node) {
	if len(nodes) == 0 {
		return
	}

	prepare := a.filesStep(nodes)
	totem := a.roll.conf.Config().Totem
	remember := op.NoteUsedIDs(totem.ClusterName, a.v.UsedIDs().Highest, max(a.v.HighestVersion(), totem.ConfigVersion))
	prepare.Do.Ops = append(prepare.Do.Ops, remember)
	a.roll.addSteps(prepare)
	a.roll.addSteps(a.handoverSteps(nodes)...)

	var undo []node.Act
	started := lists.Filter(nodes, func(n corosyncconf.Node) bool { return !a.isVoting(n) })
	if len(started) > 0 {
		undo = a.stopActs(started)
	}
	a.planStart(nodes, undo, false)
}

func (a *adding) isVoting(n corosyncconf.Node) bool { return slices.Contains(a.voting, n.Name) }

// checkEntriesStay refuses members whose entries would have to be taken off the nodelist and added again.
func checkEntriesStay(ps *problem.Problems, members []string, unchanged []corosyncconf.Node) {
	for _, name := range lists.Without(members, view.LabelsOf(unchanged)) {
		ps.Add(problem.CodeLiveMember, name, howToStopFirst(name),
			"corosync is running, but the node's nodelist entry must be recreated because it uses host names or different addresses")
	}
}

// planUnlisting plans that nodes which return under new addresses are taken off
// the list first. corosync refuses a reload that changes the address of a link.
func (a *adding) planUnlisting(nodes []corosyncconf.Node) error {
	if len(nodes) == 0 {
		return nil
	}

	var entries []*view.Node
	for i := range nodes {
		entries = append(entries, &view.Node{Name: nodes[i].Name, Conf: &nodes[i]})
	}

	c, err := a.roll.beginUnlisting(entries)
	if err != nil {
		return err
	}

	a.roll.planChange(c)
	return a.roll.unpinVotes()
}

// isNumeric reports whether all addresses of a node are IP addresses and not
// names.
func isNumeric(n corosyncconf.Node) bool {
	for _, addr := range n.Addrs {
		if !view.IsIP(addr) {
			return false
		}
	}
	return true
}

// listedAsBefore returns the nodes that return with their old entries
// unchanged. A node with a name as an address is not among them. The members
// resolved that name when they read the file, and it may lead elsewhere by now.
func listedAsBefore(nodes []corosyncconf.Node, returning []*corosyncconf.Node) []corosyncconf.Node {
	var same []corosyncconf.Node
	for i, n := range nodes {
		entry := returning[i]
		if entry != nil && maps.Equal(n.Addrs, entry.Addrs) && isNumeric(n) {
			same = append(same, n)
		}
	}
	return same
}

func (a *adding) isReturning(n corosyncconf.Node) bool { return findEntry(a.returning, n.ID) != nil }

// findEntry returns the entry with an id, or nil. An entry may be nil.
func findEntry(entries []*corosyncconf.Node, id node.ID) *corosyncconf.Node {
	if i := slices.IndexFunc(entries, func(e *corosyncconf.Node) bool { return e != nil && e.ID == id }); i >= 0 {
		return entries[i]
	}
	return nil
}

// PlanReturn plans that reinstalled machines join their cluster again.
func PlanReturn(ctx context.Context, names []string, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
	s := AddSpec{}
	facts := make([]*node.Facts, len(names))
	for i, name := range names {
		n := v.Node(name)
		s.Nodes = append(s.Nodes, machine.NodeSpec{Name: n.Name, SSH: n.Reach.Addresses[0]})
		facts[i] = n.Facts
	}

	key, err := SharedKey(ctx, v, nodes)
	if err != nil {
		return nil, err
	}

	handover, err := pacemaker.ReadHandover(ctx, v, facts, nodes)
	if err != nil {
		return nil, err
	}
	s.Databases = transfer.ReadForJoin(ctx, v, facts, nodes)
	return Add(s, v, facts, key, handover)
}
