package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/text"
)

// AddSpec is everything that add, or join, was asked for.
type AddSpec struct {
	Nodes []machine.NodeSpec
	Links []machine.LinkSpec
	Force bool // set the files of another cluster aside
	Wait  bool // wait until pacemaker has joined on the nodes, too

	KeepGuests bool // the machines bring their guests of Proxmox VE, with their storage and backup jobs

	databases pve.Databases // see AddWithDatabases
}

// Names returns the names that the nodes have to resolve before Add.
func (s AddSpec) Names() []string { return CreateSpec{Nodes: s.Nodes, Links: s.Links}.Names() }

// Add plans that nodes join a running cluster. The facts are those of
// s.Nodes, in that order. The key is the cluster's authkey, or nil if it has
// none. The error, if any, is Problems.
//
// A first reload lists the new nodes without votes. They start and become
// members before a second reload gives them their votes. So quorum never
// depends on a node that is not there. With last_man_standing all votes must be
// equal at all times, so there the nodes are listed with their votes. Either
// way, one reload adds only as many votes as the cluster can take without
// losing quorum (see countAffordable).
//
// A listed node that was reinstalled keeps its node id and its votes. If its
// addresses are the same, no other node changes.
func Add(s AddSpec, v *view.View, facts []*node.Facts, key []byte) (*node.Plan, error) {
	return AddWith(s, v, facts, key, pacemaker.Handover{})
}

// AddWith is Add that also gives the nodes what the members have for Pacemaker and sbd.
func AddWith(s AddSpec, v *view.View, facts []*node.Facts, key []byte, handover pacemaker.Handover) (*node.Plan, error) {
	returning := make([]*corosyncconf.Node, len(facts)) // nil for a new node
	var rejoining, voting []string
	for i, f := range facts {
		if n := v.ListedEntry(f); n != nil && v.CanReturn(*n, f) {
			returning[i] = n
		} else if n != nil && v.CanRejoin(*n, f) {
			returning[i], rejoining = n, append(rejoining, f.Node)
			if v.RunsAsMember(n.ID, f) {
				voting = append(voting, f.Node)
			}
		}
	}
	var ps, found problem.Problems
	for i, f := range facts {
		if returning[i] == nil {
			checkNotListed(v, &ps, f)
		}
	}
	if err := ps.Err(); err != nil { // all other problems would follow from these
		return nil, err
	}
	v = withoutListed(v.WithoutMachines(facts...), returning)
	join := view.NewJoining(v, facts)
	join.Force, join.Wait, join.OffAtBoot = s.Force, s.Wait, unitsOffAtBoot(v.ReachedFacts())
	join.KeepsGuests = s.KeepGuests
	join.Rejoining = rejoining
	s.checkMachines(&found, v, join)
	handoverFiles := handover.Decide(&found, join)
	nodes := s.placeNodes(&found, v, facts, returning)
	listed := listedAsBefore(nodes, returning)
	checkEntriesStay(&found, voting, listed)
	if len(listed) == len(nodes) {
		checkReturn(v, &ps)
	} else {
		CheckReadyForChange(v, &ps, false)
	}
	ps = append(ps, found...)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p, err := planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = slices.Clone(ps)
		p.RelyOn(facts...)
		p.Nodes = append(p.Nodes, waysToNewNodes(s.Nodes, nodes)...)
		join.Added = nil
		join.AddTransfers(p)
		a := &adding{v: v, plan: p, roll: newRollout(v, p, rollouts), facts: facts, key: key, join: join, returning: returning}
		a.handoverFiles, a.roll.joining = handoverFiles, handoverFiles.WithoutOwnSBD(facts)
		for _, link := range view.MonitoredLinks(v.EffectiveConfig()) {
			if len(a.roll.members) > 1 && !slices.Contains(a.roll.linksAfter, link) {
				p.Notes.Warn(problem.CodeLinkDown, "", problem.ToolCommand("status")+" shows where it is down",
					"link %d does not connect all members now, and is not waited for", link)
			}
		}
		a.nodes, a.voting = nodes, voting
		return a.roll, planPhases(
			a.clearMachines,
			a.startReturningNodes,
			a.listNewNodes,
			a.roll.dropTwoNode(),
			a.startCompanions,
		)
	})
	if err != nil {
		return nil, err
	}
	return p, nil
}

// checkMachines checks that the machines can become nodes of the cluster.
func (s AddSpec) checkMachines(ps *problem.Problems, v *view.View, join *view.Joining) {
	facts := join.Facts
	for i, f := range facts {
		checkNewNode(ps, f, s.Nodes[i].Name)
		if slices.Contains(join.Rejoining, f.Node) {
			continue
		}
		// a key on the machine belongs to another cluster, even if this cluster has none
		checkUnused(ps, f, v.Conf.Config().Totem.ClusterName, s.Force, true)
	}
	companion.CheckJoin(ps, join)
	s.databases.CheckJoin(ps, join)
	machine.CheckSideBySide(ps, append(v.ReachedFacts(), facts...))
	companion.CheckDeviceVotes(ps, v, s.Nodes)
	totem := v.EffectiveConfig().Totem
	machine.CheckBuild(ps, facts, totem.Transport, totem.Encrypted())
}

// waysToNewNodes returns how the new nodes can be reached: first as the admin
// asked, then by their ring addresses. An undo from another machine may not
// resolve their names.
func waysToNewNodes(specs []machine.NodeSpec, nodes []corosyncconf.Node) []node.PlanNode {
	all := machine.Targets(specs)
	for i := range all {
		for _, addr := range view.MemberTarget(nodes[i]).Addresses {
			if !slices.Contains(all[i].Addresses, addr) {
				all[i].Addresses = append(all[i].Addresses, addr)
			}
		}
	}
	return all
}

// checkNotListed refuses a machine that already has an entry in the nodelist.
func checkNotListed(v *view.View, ps *problem.Problems, f *node.Facts) {
	n := v.ListedEntry(f)
	if parked := v.FindParked(f.Hostname); n == nil && parked != nil {
		view.RefuseParked(ps, parked.Label())
	}
	if n == nil {
		return
	}
	name := v.Conf.Config().Totem.ClusterName
	switch {
	case !v.HasOwnFile(f):
		ps.Add(problem.CodeExists, f.Node, "give this machine a name of its own: hostnamectl set-hostname NAME",
			"its name is that of a running member of cluster %s, with node id %d, which is another machine", name, n.ID)
	case f.PVE != nil && !f.PVE.Mounted:
		ps.Add(problem.CodePmxcfs, f.Node,
			"if its join was interrupted, run pmxcfs -l there, and try again; otherwise: "+problem.ToolCommand("doctor"),
			"it is in the nodelist of cluster %s already, and pmxcfs does not run there", name)
	case v.CountsMember(n.ID) || f.Runtime != nil:
		ps.Add(problem.CodeExists, f.Node,
			problem.ToolCommand("status")+
				" shows it; --if-missing accepts a node that is there as asked; to join another machine to this one's cluster, run on that machine: "+
				problem.ToolCommand("join", f.Node),
			"it is a member of cluster %s already, with node id %d", name, n.ID)
	default:
		ps.Add(problem.CodeExists, f.Node,
			"if its files are out of date: "+problem.ToolCommand("conf", "sync")+"; then: "+problem.ToolCommand("start", f.Node),
			"it is already in cluster %s, with node id %d, and corosync does not run there", name, n.ID)
	}
}

// placeNodes gives every node its id, votes and addresses. A new node gets what
// the request says. A returning node keeps the id and the votes of its entry.
// If the request names no links, the addresses come from the networks that the
// members use.
func (s AddSpec) placeNodes(ps *problem.Problems, v *view.View, facts []*node.Facts, returning []*corosyncconf.Node) []corosyncconf.Node {
	conf := v.Conf.Config()
	taken := map[uint32]string{}
	highest := v.UsedIDs().Highest
	for _, n := range conf.Nodes {
		taken[n.ID] = n.Label()
	}
	for _, n := range view.ParkedIn(v.Conf) {
		taken[n.ID] = n.Label()
	}
	for _, n := range s.Nodes {
		highest = max(highest, n.ID)
	}
	all, networks := append(slices.Clone(facts), v.ReachedFacts()...), machine.MemberNetworks(v)
	nodes := make([]corosyncconf.Node, len(s.Nodes))
	for i, n := range s.Nodes {
		if entry := returning[i]; entry != nil {
			checkSameEntry(n, ps, *entry)
			nodes[i] = corosyncconf.Node{
				Name: n.Name, ID: entry.ID, Votes: entry.Votes, Addrs: s.returningAddrs(ps, n, entry, facts[i], all, networks),
			}
			if !pve.IsFormerMember(v, facts[i]) {
				ps.Warn(problem.CodeReinstalled, n.Name, "",
					"it was reinstalled, and comes back under its node id, %d, with %s", entry.ID, problem.CountOf(entry.Votes, "vote"))
			}
			continue
		}
		id := n.ID
		if id == 0 {
			highest++
			id = highest
		} else if other := taken[id]; other != "" {
			ps.Add(problem.CodeDuplicate, n.Name, "choose another id, or none", "node id %d is that of %s", id, other)
		}
		votes := 1
		if n.Votes != nil {
			votes = *n.Votes
		}
		if id > 1<<16-1 && n.ID == 0 {
			ps.Add(problem.CodeBadID, n.Name, "give it one that is free: "+n.Name+",id=N", "the next node id, %d, is more than corosync takes", id)
		}
		nodes[i] = corosyncconf.Node{Name: n.Name, ID: id, Votes: votes, Addrs: s.pickAddresses(ps, n, facts[i], all, conf.Links(), networks)}
	}
	staying := lists.Filter(conf.Nodes, func(n corosyncconf.Node) bool {
		return !slices.ContainsFunc(returning, func(e *corosyncconf.Node) bool { return e != nil && e.ID == n.ID })
	})
	machine.CheckEvenLinks(ps, append(staying, nodes...))
	machine.CheckMTUs(ps, nodes, staying, all)
	return nodes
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

// adding is the state of Add while it plans.
type adding struct {
	v             *view.View
	plan          *node.Plan
	roll          *rollout
	nodes         []corosyncconf.Node // the entries of the machines in the nodelist
	facts         []*node.Facts
	key           []byte
	join          *view.Joining // what the companions have to know
	handoverFiles pacemaker.HandoverFiles

	returning []*corosyncconf.Node // for each node its entry in the nodelist if the node returns; nil for a new node
	voting    []string             // those of them that are members already; corosync keeps running there

	withoutPings *corosyncconf.File // the configuration planned last, before pingQuickly changed it; nil if it has not

	// The test of the next configuration runs while new nodes look for the others. These are the
	// wait that ends that test, and its description.
	deferredWant *node.Want
	deferredText string

	deferredPhase string // the phase to which that wait belongs
}

// clearMachines stops what runs on the new nodes, and sets aside what they have of another cluster.
func (a *adding) clearMachines() error {
	var running []string
	for i, n := range a.nodes {
		if slices.Contains(a.voting, n.Name) {
			continue
		}
		if slices.ContainsFunc(append(companion.Units(a.v), "corosync"), func(unit string) bool { return a.facts[i].Units[unit].Running() }) {
			running = append(running, n.Name)
		}
	}
	a.roll.addSteps(slices.Concat(a.handoverFiles.FirstSteps(), planDefaultStop(running), companion.BeforeJoin(&a.plan.Notes, a.join))...)
	return nil
}

// startReturningNodes starts the reinstalled nodes whose entries stay as they are.
func (a *adding) startReturningNodes() error {
	a.planReturning(listedAsBefore(a.nodes, a.returning))
	return nil
}

// listNewNodes plans that the other nodes are listed, start, and get their votes. While the cluster has at most two voters,
// they join one at a time: two_node lets one of two nodes continue alone only while there are no more than two members.
func (a *adding) listNewNodes() error {
	listed := listedAsBefore(a.nodes, a.returning)
	toList := lists.Filter(a.nodes, func(n corosyncconf.Node) bool { return !view.HasNodeID(listed, n.ID) })
	if err := a.planUnlisting(lists.Filter(toList, a.isReturning)); err != nil {
		return err
	}
	return a.listInBatches(toList)
}

// listInBatches plans that nodes which are not in the nodelist join, as many at a time as quorum allows.
func (a *adding) listInBatches(toList []corosyncconf.Node) error {
	equal := view.NeedsEqualVotes(a.v.Conf.Config())
	for rest := toList; len(rest) > 0; {
		n := len(rest)
		if view.CountVoters(a.roll.conf.Config()) <= 2 || a.v.HasDevice() {
			n = 1
		}
		if equal && !a.v.HasDevice() { // with a device, its votes may change too: the reload is checked as a whole
			room, err := a.countAffordable(rest)
			if err != nil {
				return err
			}
			n = min(len(rest), room)
		}
		if err := a.planBatch(rest[:n], equal); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// countAffordable returns how many of the nodes can get their votes in one
// reload without a loss of quorum. Each member expects the new votes as soon as
// it has read its file, but hears of the other members' votes a moment later.
// Until then the votes that are present must be enough for quorum. The error is
// Problems if not even the first node can get its votes.
func (a *adding) countAffordable(nodes []corosyncconf.Node) (int, error) {
	conf := a.roll.conf.Config()
	left, n := a.roll.votesAfter(conf, a.roll.members).Room(), 0
	for n < len(nodes) && left >= nodes[n].Votes {
		left -= nodes[n].Votes
		n++
	}
	if n == 0 && view.CountVoters(conf) == 1 && len(conf.Nodes) <= 2 && !conf.Quorum.AutoTieBreaker {
		return 1, nil // two_node keeps the cluster quorate
	}
	if n == 0 {
		var ps problem.Problems
		ps.Add(problem.CodeQuorum, nodes[0].Name, a.howToAfford(nodes[0]),
			"to give it %s now would cost the cluster its quorum for a moment", problem.CountOf(nodes[0].Votes, "vote"))
		return 0, ps
	}
	return n, nil
}

// howToAfford returns the remedy for a node whose votes would cost quorum.
func (a *adding) howToAfford(n corosyncconf.Node) string {
	away := a.v.NodesWithout(a.roll.members)
	if len(away) == 0 {
		return "give it fewer votes"
	}
	names := problem.AndList(away)
	remedy := "bring " + names + " back first"
	if !view.NeedsEqualVotes(a.v.Conf.Config()) && !a.join.IsUnparking && !a.isReturning(n) {
		giveVotes := problem.ToolCommand("conf", "set", "nodelist.node["+n.Name+"].quorum_votes", strconv.Itoa(n.Votes))
		remedy += fmt.Sprintf("; or add %[1]s without a vote for now (join --votes 0, or add %[1]s,votes=0), and run after the return of %s: %s",
			n.Name, names, giveVotes)
	}
	return remedy + "; or, if dead for good: " + problem.ToolCommand(append([]string{"delnode", "--offline"}, away...)...)
}

// planBatch plans that nodes are listed without votes, started and seen as
// members. Then they get their votes, in as many reloads as it takes to keep
// quorum. If equal is set, they have their votes from the start.
func (a *adding) planBatch(nodes []corosyncconf.Node, equal bool) error {
	if err := a.planListing(nodes, equal); err != nil || equal {
		return err
	}
	for rest := nodes; len(rest) > 0; {
		n, err := a.countAffordable(rest)
		if err != nil {
			return err
		}
		if err := a.planVotes(rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// planVotes plans the reload that gives new members their votes.
func (a *adding) planVotes(nodes []corosyncconf.Node) error {
	if !hasVotes(nodes) {
		return nil
	}
	what := "give " + problem.AndList(view.LabelsOf(nodes)) + " " + text.SingularOrPlural(len(nodes), "its vote", "their votes")
	f := cmp.Or(a.withoutPings, a.roll.conf).Clone()
	a.withoutPings = nil
	before := f.Config()
	for _, n := range nodes {
		if err := setVotes(f, n, a.v.IsPVE()); err != nil {
			return fmt.Errorf("edit corosync.conf: %w", err)
		}
	}
	if err := a.settleVotes(f, nodes, before); err != nil {
		return fmt.Errorf("edit corosync.conf: %w", err)
	}
	c, err := a.roll.beginChange(what, f)
	if err != nil {
		return err
	}
	c.stageWant, c.stageWantText, c.stagePhase = a.deferredWant, a.deferredText, a.deferredPhase
	a.deferredWant, a.deferredPhase = nil, ""
	a.roll.planChange(c)
	return nil
}

func hasVotes(nodes []corosyncconf.Node) bool {
	return slices.ContainsFunc(nodes, func(n corosyncconf.Node) bool { return n.Votes > 0 })
}

// settleVotes adjusts expected_votes and two_node in f after the nodes were
// given their votes there. before is the configuration without those votes.
func (a *adding) settleVotes(f *corosyncconf.File, nodes []corosyncconf.Node, before corosyncconf.Config) error {
	more := 0
	for _, n := range nodes {
		more += n.Votes
	}
	if err := addExpectedVotes(f, more); err != nil {
		return err
	}
	now := view.CountVoters(f.Config())
	twoNode := now == 2 && (before.Quorum.TwoNode || view.CountVoters(before) == 1) && !before.Quorum.AutoTieBreaker && before.Quorum.Device == nil
	if twoNode != before.Quorum.TwoNode {
		return f.SetTwoNode(twoNode)
	}
	return nil
}

// setVotes gives a listed node its votes. One vote is the default and is not
// written, except for Proxmox VE, whose tools count none then.
func setVotes(f *corosyncconf.File, n corosyncconf.Node, isPVE bool) error {
	if n.Votes != 1 || isPVE {
		return f.SetNodeVotes(n.ID, n.Votes)
	}
	for _, s := range f.Root().Section("nodelist").Sections("node") {
		if id, _ := s.Get("nodeid"); id == strconv.FormatUint(uint64(n.ID), 10) {
			s.Unset("quorum_votes")
		}
	}
	return nil
}

// planListing plans that nodes are listed, get the files, start and become
// members. If equal is set, they have their votes from the start, otherwise
// none.
func (a *adding) planListing(nodes []corosyncconf.Node, equal bool) error {
	names := view.LabelsOf(nodes)
	c, err := a.roll.beginEdit("add "+problem.AndList(names)+" to the nodelist", func(f *corosyncconf.File) error {
		for _, n := range nodes {
			if !equal {
				n.Votes = 0
			}
			if err := view.AddToNodelist(f, n); err != nil {
				return err
			}
		}
		if equal {
			return a.settleVotes(f, nodes, a.roll.conf.Config())
		}
		if hasVotes(nodes) {
			return a.pingQuickly(f)
		}
		return nil
	})
	if err != nil {
		return err
	}
	// These come after the members have tested the new configuration and noted its version.
	c.beforeSwap = append([]node.Step{a.filesStep(nodes)}, a.handoverSteps(nodes)...)
	c.stagePhase = c.beforeSwap[0].Phase
	stop := a.stopActs(nodes)
	switch quorum := a.v.Conf.Config().Quorum; {
	case quorum.Device != nil && quorum.Device.Algorithm != "lms": // with lms, a single member does without their votes
		c, stop = a.unlistBeforeStop(c, nodes, stop), nil
	case quorum.Device == nil && quorum.LastManStanding:
		stop = a.guardedStop(nodes, stop)
	}
	if strangers := slices.DeleteFunc(slices.Clone(nodes), a.isReturning); len(strangers) > 0 {
		for _, forget := range pacemaker.Forget(a.v, strangers) {
			c.undoLast = append(c.undoLast, forget.Do) // after the members have reloaded without them
		}
	}
	a.roll.planChange(c)
	a.planStart(nodes, stop, !equal && hasVotes(nodes))
	return nil
}

// planStart plans that nodes which have the files start and become members. votesFollow is set
// if planVotes comes next.
func (a *adding) planStart(nodes []corosyncconf.Node, undo []node.Act, votesFollow bool) {
	names := view.LabelsOf(nodes)
	for _, n := range nodes {
		a.roll.nodes = append(slices.Clone(a.roll.nodes), n.Name)
		a.roll.members = append(slices.Clone(a.roll.members), node.Member{Name: n.Name, ID: n.ID})
		a.join.Added = append(a.join.Added, node.Member{Name: n.Name, ID: n.ID})
	}
	companions := companion.JoinCluster(a.join, names, fmt.Sprint(a.roll.count), a.plan.ConfFile(a.roll.conf))
	start := node.Step{
		ID: a.roll.stepID("start"), What: "start corosync on " + problem.AndList(names), Class: node.ClassStart,
		// corosync looks for the others while systemd enables the unit
		Do:   node.ActOn(names, op.StartUnit("corosync"), a.join.BootOp("corosync")),
		Undo: undo,
	}
	start.Phase = start.What
	see := "see " + text.SingularOrPlural(len(names), "it as a member", "them as members")
	if a.join.IsUnparking {
		start.Do.Ops = start.Do.Ops[:1] // what starts at boot has not changed
		companions = append(companions, a.expectInPacemaker(nodes)...)
	}
	if votesFollow && len(companions) == 0 { // a companion needs the members first
		a.deferredWant, a.deferredText, a.deferredPhase = a.roll.wantAfter(a.roll.conf), see, start.Phase
	} else {
		start.Do.Want, start.What = a.roll.wantAfter(a.roll.conf), start.What+" and "+see
	}
	a.roll.addSteps(append([]node.Step{start}, companions...)...)
}
