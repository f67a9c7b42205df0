package planner

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// This file decides for all commands what two voting nodes, or two equal halves, get.
//
//	on the nodes             two_node                    otherwise
//	Pacemaker with fencing   is set, with a note
//	no fencing, or unknown   only on request; a harm     a note: both nodes are needed
//	Proxmox VE               only on request; a harm     the same; a harm if HA is in use
//	sbd without a disk       is refused                  a harm; create sets auto_tie_breaker
//
// Votes with which one failure causes a split brain or a reset are a harm, unless the cluster has that risk already.
// A reload cannot switch auto_tie_breaker on: corosync reads it only when it starts.

// NodeSetup is what runs on the voting nodes, as far as it matters when they lose each other.
type NodeSetup struct {
	pve         bool // Proxmox VE's HA assumes that a node without quorum is fenced
	pveHA       bool // that HA is in use, so the watchdog resets a node without quorum
	disklessSBD bool // the watchdog resets a node without quorum, and with two_node one that is left alone
	fencingOn   bool // Pacemaker reports that fencing is enabled, even if maintenance mode suspends it
	FencingOff  bool // Pacemaker reports that it is disabled
}

func setupOf(facts []*node.Facts) NodeSetup {
	var s NodeSetup
	for _, f := range facts {
		isManaging := f.Units["pacemaker"].Active == "active" && !f.Maintenance

		s.pve = s.pve || f.PVE != nil
		s.pveHA = s.pveHA || ha.IsInUse(f)
		s.disklessSBD = s.disklessSBD || pacemaker.HasDisklessSBD(f)
		s.fencingOn = s.fencingOn || f.Fencing == node.FencingOn || f.Pacemaker != nil && f.Pacemaker.Fencing
		s.FencingOff = s.FencingOff || f.Fencing == node.FencingOff && isManaging
	}
	return s
}

// VoterSetup returns the setup of those nodes of the cluster that have votes in conf, and of
// machines that join it.
func VoterSetup(v *view.View, conf corosyncconf.Config, joining ...*node.Facts) NodeSetup {
	var facts []*node.Facts
	for _, n := range v.Nodes {
		isVoter := func(c corosyncconf.Node) bool { return c.Label() == n.Name && c.Votes > 0 }
		if n.Facts != nil && slices.ContainsFunc(conf.Nodes, isVoter) {
			facts = append(facts, n.Facts)
		}
	}
	s, added := setupOf(facts), setupOf(joining)
	s.disklessSBD = s.disklessSBD || added.disklessSBD // a new node gets Pacemaker's settings from the members
	s.pve = v.IsPVE()
	s.pveHA = s.pveHA || added.pveHA
	return s
}

// founderSetup returns the setup of a new cluster. Pacemaker begins with a new CIB, in which fencing is enabled.
func (s CreateSpec) founderSetup(facts []*node.Facts) NodeSetup {
	lacksPacemaker := func(f *node.Facts) bool {
		unit := f.Units[pacemaker.Unit]
		isRequested := unit.Loaded && (s.Pacemaker || s.Wait)
		return !isRequested && !unit.Enabled && !unit.Running()
	}
	setup := setupOf(facts)
	setup.fencingOn = !slices.ContainsFunc(facts, lacksPacemaker)
	return setup
}

// allowsTwoNode reports whether two_node is safe on these nodes: after a split, fencing leaves only one of them running.
func (s NodeSetup) allowsTwoNode() bool { return s.fencingOn && !s.pve && !s.disklessSBD }

// wantsTwoNode reports whether a command that changes the voters to those of conf sets two_node.
func (s NodeSetup) wantsTwoNode(conf corosyncconf.Config) bool {
	return lacksTieBreaker(conf) && conf.CountVoters() == 2 && s.allowsTwoNode()
}

// wantsTieBreaker reports whether a new cluster gets auto_tie_breaker, as pcs sets it.
func (s NodeSetup) wantsTieBreaker(conf corosyncconf.Config) bool {
	return s.disklessSBD && canTie(conf)
}

// lacksTieBreaker reports whether nothing decides between two equal halves.
func lacksTieBreaker(conf corosyncconf.Config) bool {
	return !conf.Quorum.AutoTieBreaker && conf.Quorum.Device == nil
}

// breaksTiesOfMany reports whether more than two voters have auto_tie_breaker.
func breaksTiesOfMany(conf corosyncconf.Config) bool {
	return conf.Quorum.AutoTieBreaker && conf.CountVoters() > 2
}

// canTie reports whether the votes can split into equal halves.
func canTie(conf corosyncconf.Config) bool {
	return conf.CountVoters() > 1 && conf.ExpectedVotes()%2 == 0
}

// refusesOddVotes reports whether corosync exits when it starts with conf (votequorum_readconfig).
// corosync -t does not find that.
func refusesOddVotes(conf corosyncconf.Config) bool {
	q := conf.Quorum
	return q.AutoTieBreaker && q.LastManStanding && !q.WaitForAll && conf.ExpectedVotes()%2 == 1
}

// VoteRisk is what a single failure does to a cluster because of its votes.
type VoteRisk int

// The risks, with the setups that have them.
const (
	NoVoteRisk       VoteRisk = iota
	RiskSplitBrain            // two_node without fencing
	RiskGuestsTwice           // two_node on Proxmox VE
	RiskBothNeeded            // two nodes without two_node
	RiskHAReset               // the same with Proxmox VE HA in use
	RiskTwoNodeReset          // two_node beside sbd without a disk
	RiskLastReset             // two nodes beside such an sbd, without two_node
	RiskWinnerNeeded          // the same with auto_tie_breaker
	RiskHalvesReset           // more nodes beside such an sbd, which can split into equal halves
)

// RiskOf returns what a single failure does to these nodes with the votes of conf.
func (s NodeSetup) RiskOf(conf corosyncconf.Config) VoteRisk {
	q := conf.Quorum
	isPair := conf.CountVoters() == 2
	switch {
	case q.Device != nil:
	case s.disklessSBD && conf.CountVoters() <= 2 && q.TwoNode: // sbd reads the key, even if corosync ignores it beside auto_tie_breaker
		return RiskTwoNodeReset
	case s.disklessSBD && isPair && q.AutoTieBreaker && canTie(conf):
		return RiskWinnerNeeded
	case s.disklessSBD && isPair:
		return RiskLastReset
	case s.disklessSBD && canTie(conf) && !q.AutoTieBreaker:
		return RiskHalvesReset
	case !isPair || q.AutoTieBreaker:
	case s.pve && q.TwoNode:
		return RiskGuestsTwice
	case s.pveHA && canTie(conf):
		return RiskHAReset
	case q.TwoNode && !s.fencingOn:
		return RiskSplitBrain
	case !q.TwoNode && canTie(conf):
		return RiskBothNeeded
	}
	return NoVoteRisk
}

// Problem describes the risk without a class. Its remedy is for a cluster that has the risk already. Plans use inPlaceOf.
func (r VoteRisk) Problem() problem.Problem {
	code := problem.CodeTwoNode
	remedy := howto.Join(pacemaker.AddDevice, pacemaker.SetTieBreaker)
	message := ""
	switch r {
	case NoVoteRisk:
	case RiskSplitBrain:
		message = "with two_node and no fencing, both nodes keep running if they lose contact with each other (split brain)"
		remedy = howto.Join(howto.Step("Make sure that fencing (STONITH) is configured"), howToAddDeviceInstead())
	case RiskGuestsTwice:
		message = "with two_node, both nodes keep quorum if they lose contact (split brain), and Proxmox VE HA starts the same guests on both"
		remedy = howto.Join(pacemaker.AddDevice,
			howto.Or("Alternatively, disable two_node so that quorum requires both nodes", pacemaker.UnsetTwoNode))
	case RiskBothNeeded:
		code = problem.CodeQuorum
		message = "with only two nodes, the cluster loses quorum whenever either node is offline"
		remedy = howto.Join(howto.Step("Add a third node"), howToAddDeviceInstead())
	case RiskHAReset:
		message = "with only two nodes, the cluster loses quorum whenever either node is offline, and an active HA then resets the surviving node"
		remedy = howto.Join(howto.Step("Add a third node"), howToAddDeviceInstead())
	case RiskTwoNodeReset:
		message = "with two_node and diskless sbd, the watchdog resets the surviving node when the other node fails"
	case RiskLastReset:
		message = "with two voting nodes and diskless sbd, a single node failure causes loss of quorum and the watchdog resets the surviving node"
	case RiskWinnerNeeded:
		message = "with auto_tie_breaker, only one of the two nodes keeps quorum on its own (by default, the one with the lowest id); " +
			"if that node fails, diskless sbd resets the other one"
		remedy = howto.Step("Add a third node, or configure a shared disk for sbd")
	case RiskHalvesReset:
		message = "if the cluster splits into equal halves, neither half has quorum and diskless sbd resets all nodes"
	}
	return problem.New(code, "", remedy, "%s", message)
}

// resetLevel orders the risks by how many of the possible failures end in a reset. It is 0 if none does.
func (r VoteRisk) resetLevel() int {
	switch r {
	case RiskHalvesReset:
		return 1
	case RiskWinnerNeeded:
		return 2
	case RiskHAReset, RiskLastReset, RiskTwoNodeReset:
		return 3
	case NoVoteRisk, RiskSplitBrain, RiskGuestsTwice, RiskBothNeeded:
	}
	return 0
}

// inPlaceOf returns the problem of a plan that brings about the risk in a cluster whose present risk is another, or none.
func (r VoteRisk) inPlaceOf(present VoteRisk) problem.Problem {
	p := r.Problem()
	switch {
	case r == RiskBothNeeded:
		return p.AsNote(problem.Harmless("the admin has asked for two nodes, and nothing resets or runs twice when one of them fails"))
	case r == present || r.resetLevel() > 0 && r.resetLevel() <= present.resetLevel():
		p.Message += "; the cluster already has this risk"
		return p.AsNote(problem.Harmless("the risk is no greater than without the command"))
	case r == RiskHAReset:
		return problem.New(problem.CodeTwoNode, "", p.Remedy, "%s", p.Message).AsHarm(problem.Reset)
	case r.resetLevel() > 0:
		return problem.New(problem.CodeTwoNode, "", p.Remedy, "%s", p.Message).AsHarm(problem.Reset, risk.DisklessSBD)
	}
	return problem.New(problem.CodeSecondQuorum, "", p.Remedy, "%s", p.Message).AsHarm(problem.SecondQuorum, "two_node")
}

// checkFoundingVotes reports what one failure does to a new cluster, or refuses it.
func (s CreateSpec) checkFoundingVotes(ps *problem.Problems, facts []*node.Facts, conf corosyncconf.Config) {
	setup := s.founderSetup(facts)
	switch r := setup.RiskOf(conf); {
	case r == NoVoteRisk && conf.Quorum.TwoNode && lacksTieBreaker(conf) && conf.CountVoters() == 2:
		ps.AddNote(problem.Harmless("a new CIB has fencing enabled, so Pacemaker starts no resource until it can fence"),
			problem.CodeTwoNode, "", RiskSplitBrain.Problem().Remedy, "two_node relies on fencing, and the new cluster has no fence devices yet")
	case r == NoVoteRisk:
	case r == RiskBothNeeded && s.TwoNode == "no" && !setup.pve: // apply asks for this if a quorum device follows
	case r == RiskTwoNodeReset:
		ps.Add(problem.CodeTwoNode, "", howto.Step("Omit --two-node yes so that the cluster uses auto_tie_breaker instead"),
			"%s", r.Problem().Message)
	default:
		*ps = append(*ps, r.inPlaceOf(NoVoteRisk))
	}
}

// newVotes are the votes and voting rules that a change gives to a cluster that exists.
type newVotes struct {
	view            *view.View
	after           corosyncconf.Config
	joining         []*node.Facts
	restarts        bool // the change stops and starts all nodes
	restoresTwoNode bool // a parked node returns to the pair that had two_node
}

// runningVotes returns the cluster's configuration with the voting rules that are in force. The
// file may have an edit that corosync has not loaded.
func runningVotes(v *view.View) corosyncconf.Config {
	conf := v.Conf.Config()
	parts := view.Partitions(v)
	if len(parts) == 0 {
		return conf
	}
	rt := parts[0].Seen[0].Facts.Runtime
	loaded, isLoaded := rt.CmapValue("quorum.two_node") // the flag is off where corosync ignores the key
	conf.Quorum.TwoNode = slices.Contains(rt.Quorum.Flags, "2Node") || isLoaded && loaded.Text != "0"
	conf.Quorum.AutoTieBreaker = conf.Quorum.AutoTieBreaker && !IgnoresTieBreaker(v)
	return conf
}

// IgnoresTieBreaker reports whether the file has auto_tie_breaker, but corosync was started without
// it. With an odd number of votes that is not known: corosync suspends it then, and does not show it.
func IgnoresTieBreaker(v *view.View) bool {
	conf := v.Conf.Config()
	parts := view.Partitions(v)
	return conf.Quorum.AutoTieBreaker && canTie(conf) && len(parts) > 0 &&
		!slices.Contains(parts[0].QuorumStatus().Flags, "AutoTieBreaker")
}

// check warns of a risk that the change introduces, or refuses the change. A risk that the cluster
// already has is left to doctor.
func (c newVotes) check(ps *problem.Problems) {
	before := runningVotes(c.view)
	setup := VoterSetup(c.view, c.after, c.joining...)
	votersBefore := before.CountVoters()
	votersAfter := c.after.CountVoters()

	addsSecondVoter := votersBefore == 1 && votersAfter > 1 && len(c.joining) > 0
	if setup.disklessSBD && addsSecondVoter {
		ps.AddHarm(problem.Reset, problem.CodeTwoNode, []string{risk.DisklessSBD}, "", howto.None,
			"if the second node fails while it is being added, or the operation is rolled back, diskless sbd may reset the first node")
	}
	if len(before.Nodes) != len(c.after.Nodes) && refusesOddVotes(c.after) {
		ps.Add(problem.CodeQuorum, "",
			howto.Step("Enable wait_for_all first", howto.Tool("conf", "set", "quorum.wait_for_all", "1", "--restart")),
			"corosync would not start: with an odd number of votes, auto_tie_breaker and last_man_standing require wait_for_all")
	}

	if !c.restarts && IgnoresTieBreaker(c.view) {
		c.after.Quorum.AutoTieBreaker = false
	}

	risk := setup.RiskOf(c.after)
	if risk == NoVoteRisk {
		setsTwoNode := c.after.Quorum.TwoNode && !before.Quorum.TwoNode
		if setsTwoNode && lacksTieBreaker(c.after) && votersAfter == 2 {
			*ps = append(*ps, pacemaker.FenceRaceWarning())
		}
		return
	}

	present := VoterSetup(c.view, before).RiskOf(before)
	if risk == present && votersBefore == votersAfter {
		return
	}
	if risk.resetLevel() > 0 && c.dropsOnlyAbsentVotes(before) || risk.resetLevel() == 0 && c.restoresTwoNode {
		present = risk
	}
	*ps = append(*ps, c.problemOf(risk, present, setup, before))
}

// dropsOnlyAbsentVotes reports whether the change merely takes away votes that nobody casts now, such as those of a dead
// node or arbiter. No failure can then cost quorum that would not cost it already.
func (c newVotes) dropsOnlyAbsentVotes(before corosyncconf.Config) bool {
	was, is := before.Quorum, c.after.Quorum
	hasSameRules := was.TwoNode == is.TwoNode && was.AutoTieBreaker == is.AutoTieBreaker
	deviceVoters, _ := c.view.CountDeviceVoters()
	losesDeviceVote := is.Device == nil && deviceVoters > 0
	if !hasSameRules || losesDeviceVote || len(view.Partitions(c.view)) == 0 || c.after.ExpectedVotes() >= before.ExpectedVotes() {
		return false
	}

	votesBefore, votesAfter := votesByID(before), votesByID(c.after)
	return !slices.ContainsFunc(slices.Concat(before.Nodes, c.after.Nodes), func(n corosyncconf.Node) bool {
		return votesAfter[n.ID] > votesBefore[n.ID] || votesAfter[n.ID] < votesBefore[n.ID] && c.view.CountsMember(n.ID)
	})
}

// problemOf returns the note or the harm of a new risk, or the error if the risk is not acceptable.
func (c newVotes) problemOf(risk, present VoteRisk, setup NodeSetup, before corosyncconf.Config) problem.Problem {
	p := risk.inPlaceOf(present)
	refusal := func(remedy howto.Remedy) problem.Problem {
		return problem.New(problem.CodeTwoNode, "", remedy, "%s", risk.Problem().Message)
	}
	isRemoval := len(c.after.Nodes) < len(before.Nodes)
	losesDevice := before.Quorum.Device != nil && c.after.Quorum.Device == nil
	survivor, missing := LoneSurvivor(c.view, c.after)
	disableTwoNode := howto.Step("First disable two_node", pacemaker.UnsetTwoNode)
	beforeRemoval := howto.Join(
		howto.Step("Before you continue, add another node or a quorum device", howto.Tool("qdevice", "add", "HOST", "--force")),
		pacemaker.SetTieBreaker,
	)

	switch {
	case risk == RiskLastReset && isRemoval && p.Harm != "":
		return p.With(beforeRemoval)
	case risk == RiskTwoNodeReset && survivor == nil && isRemoval:
		return refusal(howto.Join(disableTwoNode, beforeRemoval))
	case risk == RiskTwoNodeReset && survivor == nil && c.view.Conf.Config().Quorum.TwoNode:
		return refusal(howto.Join(disableTwoNode, p.Remedy))
	case risk == RiskTwoNodeReset && survivor == nil:
		return refusal(howto.Join(howto.Step("Leave two_node disabled"), p.Remedy))
	case risk == RiskTwoNodeReset && hasSeenMember(survivor.Facts.Runtime, missing.ID):
		return problem.New(problem.CodeTwoNode, "", howto.Join(
			howto.Step(fmt.Sprintf("Bring %s back online", missing.Label())),
			howto.OrIf(fmt.Sprintf("If %s has failed permanently, restart sbd as follows (this stops all resources)", missing.Label())),
			howto.Step("First stop the cluster services on "+survivor.Name, howto.On(survivor.Name, "systemctl stop pacemaker corosync")),
			howto.Step("Then start them again, and retry the original command", howto.Tool("start", survivor.Name)),
		), "%s needs two_node to be quorate on its own, but diskless sbd would then reset it immediately", survivor.Name)
	case survivor == nil || setup.allowsTwoNode() || !c.after.Quorum.TwoNode:
	case losesDevice: // nobody has asked for two_node, and it outlasts the absence of the other node
		return problem.New(problem.CodeSecondQuorum, "", WhileAlone(c.view, survivor, missing), "%s", risk.Problem().Message).
			AsHarm(problem.SecondQuorum, missing.Label())
	default:
		return p.With(WhileAlone(c.view, survivor, missing))
	}
	return p
}

// WhileAlone is the remedy for a two_node that one node needs for quorum.
func WhileAlone(v *view.View, survivor *view.Node, missing corosyncconf.Node) howto.Remedy {
	return howto.Join(
		howto.Step(fmt.Sprintf("Keep two_node enabled while %s is the only node online", survivor.Name)),
		howToRemoveDead(v, missing.Label()),
		howto.If(fmt.Sprintf("If %s comes back online, disable two_node", missing.Label()), pacemaker.UnsetTwoNode),
	)
}

// LoneSurvivor returns the only node that runs corosync, and the other of two voters. It
// returns nil if the cluster is not in that state.
func LoneSurvivor(v *view.View, conf corosyncconf.Config) (survivor *view.Node, missing corosyncconf.Node) {
	members := v.RunningMembers(nil)
	if len(members) != 1 || conf.CountVoters() != 2 {
		return nil, missing
	}
	for _, n := range conf.Nodes {
		i := v.FindNode(n.Label())
		if n.Votes > 0 && n.ID != members[0].ID && i >= 0 && !v.StateOf(&v.Nodes[i]).IsInPartition() {
			return &v.Nodes[v.FindNode(members[0].Name)], n
		}
	}
	return nil, missing
}

// hasSeenMember reports whether a node has been a member since this corosync was started. sbd
// starts with corosync, and misses the second node only if it has seen it (sbd-cluster.c).
func hasSeenMember(rt *node.Runtime, id node.ID) bool {
	_, seen := rt.CmapValue(fmt.Sprintf("runtime.members.%d.status", id))
	_, seenByCorosync2 := rt.CmapValue(fmt.Sprintf("runtime.totem.pg.mrp.srp.members.%d.status", id))
	return seen || seenByCorosync2
}

// checkVotes adds the risks of the new votes to a finished plan. The error is Problems.
func (r *rollout) checkVotes() error {
	var ps problem.Problems
	votes := newVotes{
		view:     r.view,
		after:    r.conf.Config(),
		joining:  r.joining,
		restarts: r.plan.StopsAll(),

		restoresTwoNode: r.returnsToTwoNode(r.conf.Config()),
	}
	votes.check(&ps)
	r.plan.Notes = append(r.plan.Notes, ps...)
	return ps.Err()
}

// setupAfter returns the setup of the nodes that have votes in conf.
func (r *rollout) setupAfter(conf corosyncconf.Config) NodeSetup {
	return VoterSetup(r.view, conf, r.joining...)
}

// setTwoNodeIfWanted sets two_node in a file that is left with two voters, if they have fencing.
func (r *rollout) setTwoNodeIfWanted(f *corosyncconf.File) error {
	conf := f.Config()
	if conf.Quorum.TwoNode || !r.setupAfter(conf).wantsTwoNode(conf) {
		return nil
	}
	return f.SetTwoNode(true)
}

// dropsTwoNode reports whether conf has a two_node that has to go again after a change of the nodes:
// it was off before, and is not safe. It kept the cluster quorate while one vote became two, or two became one.
func (r *rollout) dropsTwoNode(conf corosyncconf.Config) bool {
	return conf.Quorum.TwoNode && !r.hadTwoNode(conf) && !r.setupAfter(conf).allowsTwoNode()
}

// hadTwoNode reports whether the cluster had two_node before the plan, or until a voter of conf was parked. The latter does not
// count beside diskless sbd, which refuses the setting.
func (r *rollout) hadTwoNode(conf corosyncconf.Config) bool {
	return r.view.Conf.Config().Quorum.TwoNode || r.returnsToTwoNode(conf) && !r.setupAfter(conf).disklessSBD
}

// returnsToTwoNode reports whether conf lists a node again that was parked while the cluster had two_node.
func (r *rollout) returnsToTwoNode(conf corosyncconf.Config) bool {
	returns := func(e view.ParkedEntry) bool { return e.HadTwoNode && view.HasNodeID(conf.Nodes, e.ID) }
	return slices.ContainsFunc(view.ParkedIn(r.view.Conf), returns)
}

// thenEndSpareVote appends the removal of a leftover spare vote to the steps of a start, if both nodes are members by then.
// It follows a commit point: a rollback would stop the other node, and the holder would no longer have quorum alone.
func thenEndSpareVote(v *view.View, steps []node.Step, starting []node.Member) []node.Step {
	holder := cmp.Or(v.SpareVoteHolder(), v.SpareVoteExpecter())
	_, areBothMembers := v.Pair()
	if holder == nil || !areBothMembers && len(starting) == 0 {
		return steps
	}

	members := slices.Concat(v.RunningMembers(nil), starting)
	return append(view.ThenCommit("the started services keep running", steps...), outofservice.EndSpareVote(holder, members))
}
