package cluster

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// canReturn reports whether a machine can take the place of the listed node n.
// It must have neither the cluster's corosync.conf nor its key, as after a new
// installation. The other nodes must not count n as a member.
func (v *View) canReturn(n corosyncconf.Node, f *Facts) bool {
	return !v.hasOwnFile(f) && !v.withoutMachines(f).countsMember(n.ID)
}

// mayReturn reports whether a listed node seems to be missing because its
// machine was reinstalled. If its addresses are new too, only an add that names
// the machine can find out.
func (n *ViewNode) mayReturn(v *View) bool {
	if n.Facts != nil {
		return v.canReturn(*n.Conf, n.Facts)
	}
	return !v.countsMember(n.Conf.ID) && slices.ContainsFunc(problem.ProblemsOf(n.Err), func(p Problem) bool { return p.Code == CodeNotTheNode })
}

// hasOwnFile reports whether a machine has the cluster's key or a corosync.conf
// of this cluster, even an old one.
func (v *View) hasOwnFile(f *Facts) bool {
	id := node.NewIdentity(v.Conf, v.withoutMachines(f).ReachedFacts())
	return id.HasClusterKey(f) || f.Conf.File != nil && !f.Conf.IsDefault() && id.SharesNode(f, false)
}

// countsMember reports whether any partition counts the node id as a member.
func (v *View) countsMember(id ID) bool {
	return slices.ContainsFunc(partitions(v), func(p *partition) bool { return slices.Contains(p.ids, id) })
}

// withoutMachines returns the view without the machines that the facts
// describe.
func (v *View) withoutMachines(facts ...*Facts) *View {
	rest := *v
	rest.Nodes = slices.DeleteFunc(slices.Clone(v.Nodes), func(n ViewNode) bool {
		return n.Facts != nil && slices.ContainsFunc(facts, func(f *Facts) bool { return isSameMachine(n.Facts, f) })
	})
	return &rest
}

// withoutListed returns the view without the nodes of the entries. An entry may
// be nil.
func (v *View) withoutListed(entries []*corosyncconf.Node) *View {
	rest := *v
	rest.Nodes = slices.DeleteFunc(slices.Clone(v.Nodes), func(n ViewNode) bool {
		return n.Conf != nil && slices.ContainsFunc(entries, func(e *corosyncconf.Node) bool { return e != nil && e.ID == n.Conf.ID })
	})
	return &rest
}

// listedEntry returns the nodelist entry that has the machine's name. An entry
// without a name matches if its address on link 0 is one of the machine's. The
// result is nil for a new node.
func (v *View) listedEntry(f *Facts) *corosyncconf.Node {
	conf := v.effectiveConfig()
	for i, n := range conf.Nodes {
		if n.Name != "" && node.SameHost(f.Hostname, n.Name) || n.Name == "" && slices.Contains(usableTexts(f), node.AddressKey(n.Addrs[0])) {
			return &conf.Nodes[i]
		}
	}
	return nil
}

// checkReturn checks that nodes can return under their old entries. This needs
// no reload, so it requires less than a new configuration does.
func (v *View) checkReturn(ps *Problems) {
	if !v.checkNodelist(ps) {
		return
	}
	away := slices.DeleteFunc(v.names(), func(name string) bool { return v.Nodes[v.findNode(name)].Facts != nil })
	needsQuorum := v.isPVE()                                                                                                                     // pmxcfs joins only members that have quorum
	if parts := partitions(v); checkAnswered(ps, v) && checkOnePartition(ps, parts) && !parts[0].isQuorate() && (len(away) > 0 || needsQuorum) { // the unreachable nodes may have quorum, and a newer file
		q := parts[0].quorumStatus()
		ps.Add(CodeNotQuorate, "", operation.HowToReachQuorum(parts[0].seen[0].Name, q.Total), "the cluster is not quorate: %d of %d votes are present, %d are needed", q.Total, q.Expected, q.Quorum)
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.Facts != nil {
			n.checkUsable(ps)
		}
	}
	checkPVEWritable(ps, v)
	v.checkSameKey(ps, v.effectiveConfig())
	v.checkNothingPending(ps)
}

// returningAddrs returns the addresses under which a node returns. If the
// request names none, the node keeps those addresses of its entry that the
// machine still has.
func (s AddSpec) returningAddrs(ps *Problems, n NodeSpec, entry *corosyncconf.Node, f *Facts, all []*Facts, networks map[int]linkNetwork) map[int]string {
	if len(n.Links)+len(s.Links) > 0 {
		return s.pickAddresses(ps, n, f, all, nil, networks)
	}
	var moved []int
	addrs := map[int]string{}
	for _, link := range slices.Sorted(maps.Keys(entry.Addrs)) {
		if slices.Contains(usableTexts(f), node.AddressKey(entry.Addrs[link])) {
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
	prepare := a.planFiles(nodes)
	remember := rememberIDs(a.roll.conf, a.v.highestVersion())
	remember.N = a.v.highestID()
	prepare.Do.Ops = append(prepare.Do.Ops, remember)
	a.plan.Steps = append(a.plan.Steps, prepare)
	a.planStart(nodes)
}

// planUnlisting plans that nodes which return under new addresses are taken off
// the list first. corosync refuses a reload that changes the address of a link.
func (a *adding) planUnlisting(nodes []corosyncconf.Node) error {
	if len(nodes) == 0 {
		return nil
	}
	var entries []*ViewNode
	for i := range nodes {
		entries = append(entries, &ViewNode{Name: nodes[i].Name, Conf: &nodes[i]})
	}
	return (&deleting{v: a.v, plan: a.plan, roll: a.roll}).planUnlisting(entries)
}

// isNumeric reports whether all addresses of a node are IP addresses and not
// names.
func isNumeric(n corosyncconf.Node) bool {
	for _, addr := range n.Addrs {
		if _, err := netip.ParseAddr(addr); err != nil {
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
		if e := returning[i]; e != nil && maps.Equal(n.Addrs, e.Addrs) && isNumeric(n) {
			same = append(same, n)
		}
	}
	return same
}

func (a *adding) isReturning(n corosyncconf.Node) bool {
	return slices.ContainsFunc(a.returning, func(e *corosyncconf.Node) bool { return e != nil && e.ID == n.ID })
}

func hasNodeID(nodes []corosyncconf.Node, id ID) bool {
	return slices.ContainsFunc(nodes, func(n corosyncconf.Node) bool { return n.ID == id })
}

// isNewMachine reports whether a listed node was reached and its machine was
// reinstalled. Debian starts corosync on such a machine with a configuration of
// its own.
func (v *View) isNewMachine(n *ViewNode) bool {
	f := n.Facts
	return n.Conf != nil && f != nil && !f.Conf.IsOfCluster() && v.canReturn(*n.Conf, f)
}

// newMachine is the problem that such a machine is for what is done to the cluster.
func (v *View) newMachine(n *ViewNode) Problem {
	return problem.New(Error, CodeReinstalled, n.Name, "add it again, under its old node id: "+problem.ToolCommand("add", n.Name),
		"it was installed anew, or has lost its files: it has neither the cluster's corosync.conf nor its key")
}

// planReturn plans that reinstalled machines join their cluster again.
func planReturn(ctx context.Context, names []string, v *View, nodes map[string]Node) (*Plan, error) {
	s := AddSpec{}
	facts := make([]*Facts, len(names))
	for i, name := range names {
		n := v.node(name)
		s.Nodes = append(s.Nodes, NodeSpec{Name: n.Name, SSH: n.Reach.Addresses[0]})
		facts[i] = n.Facts
	}
	key, err := SharedKey(ctx, v, nodes)
	if err != nil {
		return nil, err
	}
	return PlanAdd(s, v, facts, key)
}
