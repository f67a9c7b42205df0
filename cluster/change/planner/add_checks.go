package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// checkAdd checks the cluster and the machines, and decides on the machines' entries in the nodelist.
// It returns the state from which planning starts, and the warnings.
func checkAdd(
	s AddSpec, v *view.View, facts []*node.Facts, handover pacemaker.Handover,
) (adding, problem.Problems, error) {
	returning, rejoining, voting := findReturningNodes(v, facts, s.KeepGuests)

	var ps problem.Problems
	for i, f := range facts {
		if returning[i] == nil {
			checkNotListed(v, &ps, f)
		}
	}
	if ps.Err() != nil { // all other problems of these machines would follow from that
		return adding{}, nil, append(ps, checkOtherMachines(s, v, facts, handover, ps)...)
	}

	var machineProblems problem.Problems
	for i, f := range facts {
		machine.CheckName(&machineProblems, s.Nodes[i], f, v)
	}

	v = withoutListed(v.WithoutMachines(facts...), returning)
	join := view.NewJoining(v, facts)
	join.Force = s.Force
	join.Wait = s.Wait
	join.OffAtBoot = unitsOffAtBoot(v.ReachedFacts())
	join.KeepsGuests = s.KeepGuests
	join.GuestIDs = s.GuestIDs
	join.Rejoining = rejoining

	s.checkMachines(&machineProblems, v, join)
	handoverFiles := handover.Decide(&machineProblems, join)
	nodes := PlaceAdded(s, &machineProblems, v, facts, returning)
	unchanged := listedAsBefore(nodes, returning)
	checkEntriesStay(&machineProblems, voting, unchanged)
	for _, n := range nodes {
		pacemaker.CheckJoinFencing(&machineProblems, v, n)
	}

	// The cluster's problems are reported before those of the machines.
	if len(unchanged) == len(nodes) {
		checkReturn(v, &ps)
	} else {
		CheckReadyForChange(v, &ps, false)
	}

	ps = append(ps, machineProblems...)

	checked := adding{
		v:             v,
		nodes:         nodes,
		facts:         facts,
		join:          join,
		handoverFiles: handoverFiles,
		returning:     returning,
		voting:        voting,
	}
	return checked, ps, ps.Err()
}

// checkOtherMachines returns the refusals that a request would get without the machines that are refused already.
func checkOtherMachines(
	s AddSpec, v *view.View, facts []*node.Facts, handover pacemaker.Handover, refused problem.Problems,
) problem.Problems {
	rest := s
	rest.Nodes = nil
	var others []*node.Facts
	for i, f := range facts {
		if !slices.ContainsFunc(refused, func(p problem.Problem) bool { return p.Node == f.Node || node.SameHost(p.Node, f.Hostname) }) {
			rest.Nodes, others = append(rest.Nodes, s.Nodes[i]), append(others, f)
		}
	}
	if len(others) == 0 || len(others) == len(facts) {
		return nil
	}
	_, _, err := checkAdd(rest, v, others, handover)
	return problem.ProblemsOf(err).Errors()
}

// findReturningNodes finds the machines that take over an entry of the nodelist. entries has that entry
// for each machine, or nil for a new node. rejoining names those that rejoin (see View.CanRejoin),
// and voting the rejoining ones that already run as members.
func findReturningNodes(
	v *view.View, facts []*node.Facts, keepsGuests bool,
) (entries []*corosyncconf.Node, rejoining, voting []string) {
	entries = make([]*corosyncconf.Node, len(facts))
	for i, f := range facts {
		entry := v.ListedEntry(f)
		if entry == nil {
			continue
		}

		switch {
		case v.CanReturn(*entry, f):
			entries[i] = entry
		case v.CanRejoin(*entry, f, keepsGuests):
			entries[i] = entry
			rejoining = append(rejoining, f.Node)
			if v.RunsAsMember(entry.ID, f) {
				voting = append(voting, f.Node)
			}
		}
	}
	return entries, rejoining, voting
}

// checkMachines checks that the machines can become nodes of the cluster.
func (s AddSpec) checkMachines(ps *problem.Problems, v *view.View, join *view.Joining) {
	facts := join.Facts
	for i, f := range facts {
		checkNewNode(ps, f, s.Nodes[i].Name, join)
		if slices.Contains(join.Rejoining, f.Node) || join.Dissolves(f) {
			continue
		}
		// a key on the machine belongs to another cluster, even if this cluster has none
		checkUnused(ps, f, v.Conf.Config().Totem.ClusterName, s.Force, true)
	}

	pve.CheckFormerMembers(ps, join, s.Databases)
	s.Databases.FindConflicts(join)
	companion.CheckJoin(ps, join)
	s.Databases.CheckJoin(ps, join)
	machine.CheckSideBySide(ps, append(v.ReachedFacts(), facts...))
	companion.CheckDeviceVotes(ps, v, s.Nodes)
	totem := v.EffectiveConfig().Totem
	machine.CheckBuild(ps, facts, totem.Transport, totem.Encrypted())
}

// checkNotListed refuses a machine that already has an entry in the nodelist.
func checkNotListed(v *view.View, ps *problem.Problems, f *node.Facts) {
	n := v.ListedEntry(f)
	if n == nil {
		if parked := v.FindParked(f.Hostname); parked != nil {
			advice.RefuseParked(ps, parked.Label())
		}
		return
	}

	name := v.Conf.Config().Totem.ClusterName
	switch {
	case !v.HasOwnFile(f):
		ps.Add(problem.CodeExists, f.Node, machine.HowToSetHostname(f),
			"another machine with this name is already a running member of cluster %s (node id %d)", name, n.ID)
	case f.PVE != nil && !f.PVE.Mounted:
		ps.Add(problem.CodePmxcfs, f.Node,
			howto.Join(
				howto.If("If an earlier join was interrupted, stop HA on the node and start pmxcfs in local mode before you try again",
					howto.Shell("systemctl stop pve-ha-lrm pve-ha-crm"), howto.Shell("pmxcfs -l")),
				howto.Or("Otherwise, diagnose the problem", howto.Tool("doctor")),
			),
			"already in the nodelist of cluster %s, but pmxcfs is not running", name)
	case v.CountsMember(n.ID) || f.Runtime != nil:
		ps.Add(problem.CodeExists, f.Node,
			howto.Join(
				howToSeeStatus(),
				howto.Step("Use --if-missing to accept an existing member that matches the request"),
				howto.If("To add another machine to this node's cluster, run this command on that machine", howto.Tool("join", f.Node)),
			),
			"already a member of cluster %s (node id %d)", name, n.ID)
	default:
		ps.Add(problem.CodeExists, f.Node,
			howto.Join(
				howto.If("If the node's configuration is out of date, synchronize it", advice.SyncCommand(v)),
				howto.Step("Start the node", howto.Tool("start", f.Node)),
			),
			"already part of cluster %s (node id %d), but corosync is not running", name, n.ID)
	}
}

// PlaceAdded gives every node its id, votes and addresses. A new node gets what
// the request says. A returning node keeps the id and the votes of its entry.
// If the request names no links, the addresses come from the networks that the
// members use.
func PlaceAdded(
	s AddSpec, ps *problem.Problems, v *view.View, facts []*node.Facts, returning []*corosyncconf.Node,
) []corosyncconf.Node {
	conf := v.Conf.Config()
	ids := newIDPool(v, s.Nodes)
	all := append(slices.Clone(facts), v.ReachedFacts()...)
	networks := machine.MemberNetworks(v)

	nodes := make([]corosyncconf.Node, len(s.Nodes))
	for i, n := range s.Nodes {
		entry := returning[i]
		if entry == nil {
			id := ids.assign(ps, n)
			addrs := s.pickAddresses(ps, n, facts[i], all, conf.Links(), networks)
			nodes[i] = corosyncconf.Node{Name: n.Name, ID: id, Votes: requestedVotes(n), Addrs: addrs}
			continue
		}

		checkSameEntry(n, ps, *entry)
		addrs := s.returningAddrs(ps, n, entry, facts[i], all, networks)
		nodes[i] = corosyncconf.Node{Name: n.Name, ID: entry.ID, Votes: entry.Votes, Addrs: addrs}
		if !pve.IsFormerMember(v, facts[i]) {
			ps.AddNote(problem.Harmless("the machine has the name of the entry, and nothing else uses its id"),
				problem.CodeReinstalled, n.Name, howto.If("To give it a new id instead, remove the old node first"),
				"the node was reinstalled and will rejoin with its previous node id (%d) and %s",
				entry.ID, problem.CountOf(entry.Votes, "vote"))
		}
	}

	staying := lists.Filter(conf.Nodes, func(n corosyncconf.Node) bool { return findEntry(returning, n.ID) == nil })
	machine.CheckEvenLinks(ps, append(staying, nodes...))
	machine.CheckMTUs(ps, nodes, staying, all)
	warnOfLowestID(ps, conf, nodes)
	return nodes
}

// warnOfLowestID warns if a new node may become the tie breaker, as happens beside ids that were derived from addresses.
func warnOfLowestID(ps *problem.Problems, conf corosyncconf.Config, added []corosyncconf.Node) {
	if !conf.Quorum.AutoTieBreaker && conf.Quorum.Device == nil {
		return
	}
	for _, n := range added {
		if !slices.ContainsFunc(conf.Nodes, func(old corosyncconf.Node) bool { return old.ID <= n.ID }) {
			ps.AddNote(problem.Harmless("exactly one side of an even split keeps quorum, as before"),
				problem.CodeBadID, n.Name, howto.Step("To prefer another node, set auto_tie_breaker_node or the quorum device's tie_breaker"),
				"the node gets a lower id (%d) than all members; by default, the side with the lowest id wins an even split", n.ID)
		}
	}
}

// idPool assigns ids to new nodes. It reuses an id only if the admin asks for it.
type idPool struct {
	owners  map[uint32]string // the listed and the parked nodes, by id
	highest uint32            // the highest id that was ever used, or is requested
}

func newIDPool(v *view.View, requested []machine.NodeSpec) *idPool {
	pool := &idPool{owners: map[uint32]string{}, highest: v.UsedIDs().Highest}
	for _, n := range v.Conf.Config().Nodes {
		pool.owners[n.ID] = n.Label()
	}
	for _, n := range view.ParkedIn(v.Conf) {
		pool.owners[n.ID] = n.Label()
	}
	for _, n := range requested {
		pool.highest = max(pool.highest, n.ID)
	}
	return pool
}

// assign returns the id that was requested for a node, or else the next one.
func (pool *idPool) assign(ps *problem.Problems, n machine.NodeSpec) uint32 {
	if n.ID != 0 {
		if owner := pool.owners[n.ID]; owner != "" {
			ps.Add(problem.CodeDuplicate, n.Name, howto.Step("Choose a different id, or omit the id to have one assigned automatically"),
				"node id %d is already used by %s", n.ID, owner)
		}
		return n.ID
	}

	pool.highest++
	if pool.highest > view.MaxKnetID {
		ps.Add(problem.CodeBadID, n.Name, howto.Say(fmt.Sprintf("Specify an unused node id, as in %s,id=N.", n.Name)),
			"the next node id (%d) exceeds the maximum that corosync supports", pool.highest)
	}
	return pool.highest
}

// requestedVotes returns the votes that were requested for a node. The default is one.
func requestedVotes(n machine.NodeSpec) int {
	if n.Votes == nil {
		return 1
	}
	return *n.Votes
}

// pickAddresses picks the addresses of a node, as the request says. If the
// request names no links, the node gets its address in the members' network on
// each of links.
func (s AddSpec) pickAddresses(
	ps *problem.Problems, n machine.NodeSpec, f *node.Facts, all []*node.Facts, links []int, networks map[int]machine.LinkNetwork,
) map[int]string {
	if len(n.Links)+len(s.Links) > 0 {
		return machine.PickAddresses(n, ps, s.Links, f, all)
	}
	return machine.AddressesBeside(n, ps, links, networks, f, all)
}
