package planner

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/quorum"
)

// ServiceSpec is what start, stop, restart, enable or disable was asked for.
type ServiceSpec struct {
	Nodes []string // names or node ids
	All   bool     // every node of the cluster
	Each  bool     // a node that does not start does not stop the others from starting; All implies it

	Wait          bool // for Start: return when pacemaker has joined and is idle
	KeepResources bool // for Restart: pacemaker's resources keep running where they are

	Within time.Duration // for PowerOff with All: the machines are off after this time; 0: no limit
}

// ChooseNodes returns the nodes that a request is about, in the order of the
// nodelist. If the request names none, this machine is meant, provided that it
// is a node of the cluster. verb is the command, for the remedy.
func ChooseNodes(s ServiceSpec, ps *problem.Problems, v *view.View, verb string) []*view.Node {
	var chosen []*view.Node
	if !v.CheckAsked(ps) {
		return nil
	}
	if needsVotes := verb == "start" || verb == "restart" || verb == "stop" && !s.All; needsVotes && !view.CheckAnswered(ps, v) {
		return nil
	}
	if s.All && len(s.Nodes) > 0 {
		ps.Add(problem.CodeBadOption, "", "give one or the other", "--all and %s exclude each other", problem.AndList(s.Nodes))
		return nil
	}
	wanted := map[int]bool{}
	for _, name := range s.Nodes {
		i := v.FindNode(name)
		if i < 0 {
			v.RefuseUnknownNode(ps, name)
			continue
		}
		wanted[i] = true
	}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf != nil && (s.All || wanted[i] || len(s.Nodes) == 0 && n.Local) {
			chosen = append(chosen, n)
		}
	}
	if len(chosen) == 0 && len(*ps) == 0 {
		ps.Add(problem.CodeBadOption, "", problem.ToolCommand(verb, "NODE...")+", or "+problem.ToolCommand(verb, "--all"),
			"no node named, and this machine is not one of the cluster's")
	}
	return chosen
}

// skipOffline reports whether to leave out a node because it does not answer,
// and adds a warning. Only a request for all nodes leaves a node out: a node
// that was named must answer.
func (s ServiceSpec) skipOffline(ps *problem.Problems, n *view.Node) bool {
	if !s.All || n.Facts != nil {
		return false
	}
	p := view.NodeProblem(n.Name, n.Err)
	p.Severity = problem.Warning
	*ps = append(*ps, p)
	return true
}

// Start plans the start of nodes. A plan without steps means that all of
// them run already.
func Start(s ServiceSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	conf := v.EffectiveConfig()
	files := v.NewFileJudge()
	var nodes, names []string // names are those of the nodes on which corosync does not run yet
	var members []node.Member
	v.CheckSameKey(&ps, conf)
	v.CheckNothingPending(&ps)
	for _, n := range ChooseNodes(s, &ps, v, "start") {
		if s.skipOffline(&ps, n) || !view.CheckUsable(n, &ps) {
			continue
		}
		if v.IsNewMachine(n) {
			ps.Report(s.All, v.NewMachine(n))
			continue
		}
		files.Check(&ps, n)
		nodes = append(nodes, n.Name)
		if view.IsActive(n) {
			continue
		}
		names = append(names, n.Name)
		members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
	}
	view.CheckStartBeside(&ps, v, names)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.NewPlan()
	p.Notes = ps
	before, voting := v.VotingNow(conf)
	var ids []node.ID
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	after := voting.With(ids...).Tally()
	p.Quorum = node.QuorumRange{Before: before, Lowest: before, After: view.QuorumPoint(after)}
	if len(names) > 0 {
		for _, n := range v.Nodes { // nodes that run already must see the new members
			if view.IsActive(&n) && n.Conf != nil && v.HasClusterFile(n.Facts) {
				members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
			}
		}
		if !after.Quorate {
			p.Notes.Warn(problem.CodeQuorum, "", operation.HowToReachQuorum(names[0], after.Votes),
				"the cluster will not be quorate: %d of %d votes, %d needed; missing: %s",
				after.Votes, after.Expected, after.Quorum, problem.AndList(v.NodesWithout(members)))
		}
	}
	if running := v.RunningMembers(nil); len(names) == 0 && len(running) > 0 && !v.IsQuorate() {
		p.Notes.Warn(problem.CodeNotQuorate, "", operation.HowToReachQuorum(running[0].Name, before.Votes),
			"corosync runs, but the cluster is not quorate: %d of %d votes are present; missing: %s",
			before.Votes, before.Expected, problem.AndList(v.NodesWithout(running)))
	}
	seen := &node.Want{
		Members: members, Quorate: after.Quorate, Links: view.MonitoredLinks(conf), Soft: true, Deadline: view.FormTime(len(conf.Nodes)),
	}
	started := companion.CorosyncStart{Nodes: nodes, Started: names, Quorate: after.Quorate}
	startsEach := len(names) > 0 && (s.All || s.Each)
	if startsEach {
		started.Stands = whatStartedRuns
	}
	companionSteps, last := companion.AfterStart(v, started)
	switch {
	case startsEach:
		p.Steps = PlanStartOfAll(names, *seen, companionSteps)
	case len(names) > 0:
		start := view.UnitStep("start", node.OpStart, "corosync", names)
		start.Do.Want = seen
		p.Steps = append([]node.Step{start}, companionSteps...)
	default:
		p.Steps = companionSteps
	}
	p.Steps = append(p.Steps, last...)
	if after.Quorate {
		pacemaker.WarnOfStartupFencing(&p.Notes, v, nodes, v.NodesWithout(append(v.RunningMembers(nil), members...)))
	}
	if wait := pacemaker.AwaitStarted(v, nodes); s.Wait && len(wait) > 0 {
		p.Steps = append(view.ThenCommit("the nodes are started", p.Steps...), wait...)
	}
	return p, nil
}

// whatStartedRuns is the commit point after each start of PlanStartOfAll.
const whatStartedRuns = "what could be started runs"

// PlanStartOfAll returns the steps that start everything that can be started, as
// after a power cut. A node that does not start must not keep the others down,
// so nothing is undone. At the end, missing nodes or missing quorum are an
// error. The companions start before that, in steps that were made with whatStartedRuns.
func PlanStartOfAll(names []string, seen node.Want, companionSteps []node.Step) []node.Step {
	start := view.UnitStep("start", node.OpStart, "corosync", names)
	start.Do.Soft, start.Stands = true, whatStartedRuns
	most, all := seen, seen
	most.Most, all.Quorate, all.Deadline = true, true, 10*time.Second
	form := node.Step{
		ID: "form", What: "wait until they form one cluster", Class: node.ClassStart, Do: node.Act{Nodes: names, Soft: true, Want: &most},
	}
	rest := node.Step{
		ID: "rest", What: "check that all nodes have joined", Class: node.ClassStart,
		Do: node.Act{Nodes: names, Ops: []node.Op{node.StartUnit("corosync")}, Want: &all},
	}
	return slices.Concat(view.InPhase(start.What, start, form), companionSteps, []node.Step{rest})
}

// Stop plans the stop of nodes. A plan without steps means that none of
// them runs.
//
// A node may be stopped if the others keep quorum, and if the stop does not make
// anything fence the node. Both are checked here (the second by CheckFencingAtStop).
// Both are checked again right before the stop: the votes by guardStop in package operation,
// fencing by the operations that CheckBeforeStop adds.
func Stop(s ServiceSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	conf := v.EffectiveConfig()
	var names []string
	var ids []node.ID
	for _, n := range ChooseNodes(s, &ps, v, "stop") {
		if s.All {
			pacemaker.CheckSkippedMember(&ps, v, n)
		}
		if s.skipOffline(&ps, n) || !view.CheckUsable(n, &ps) {
			continue
		}
		if s.All {
			companion.CheckFencingAtFullStop(v, &ps, n)
		} else {
			companion.CheckFencingAtStop(v, &ps, n)
		}
		if n.Facts.MayRunCorosync() {
			names = append(names, n.Name)
			ids = append(ids, n.Conf.ID)
		}
	}
	before, _ := v.VotingNow(conf)
	after, loss := newStopJudge(v).quorumWithout(ids...)
	if !s.All && loss != "" && len(names) > 0 {
		ps.Add(problem.CodeQuorum, "", "stop fewer nodes at once, or the whole cluster with: "+problem.ToolCommand("stop", "--all"),
			"without %s the cluster %s", problem.AndList(names), loss)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.NewPlan()
	p.Notes = ps
	p.Quorum = node.QuorumRange{Before: before, Lowest: view.QuorumPoint(after), After: view.QuorumPoint(after)}
	if len(names) == 0 {
		return p, nil
	}
	haSteps, _ := pve.AroundHA(v, names)
	pve.WarnOfHAStop(&p.Notes, v, names)
	companionSteps, _ := companion.AroundStop(v, companion.CorosyncStop{Nodes: names})
	stop := view.UnitStep("stop", node.OpStop, "corosync", names)
	stop.Do.Want = &node.Want{Members: v.RunningMembers(names), Gone: ids, Quorate: after.Quorate, Deadline: view.FormTime(len(conf.Nodes))}
	if !s.All {
		stop.Do.Leave = ids
	}
	companion.CheckBeforeStop(v, &stop)
	outdated := findOutdated(v, names) // a rollback must not start these
	for _, step := range slices.Concat(haSteps, companionSteps, []node.Step{stop}) {
		step.Undo = actsWithout(step.Undo, outdated)
		p.Steps = append(p.Steps, step)
	}
	return p, nil
}

// findOutdated returns those of the nodes that have another corosync.conf and are outside the main partition.
func findOutdated(v *view.View, names []string) []string {
	parts := view.Partitions(v)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		n := v.Node(name)
		return v.HasClusterFile(n.Facts) || len(parts) == 0 || slices.Contains(parts[0].Seen, n)
	})
}

// actsWithout returns the acts without these nodes.
func actsWithout(acts []node.Act, names []string) []node.Act {
	var left []node.Act
	for _, act := range acts {
		act.Nodes = slices.DeleteFunc(slices.Clone(act.Nodes), func(name string) bool { return slices.Contains(names, name) })
		if len(act.Nodes) > 0 {
			left = append(left, act)
		}
	}
	return left
}

// stopJudge says what stopping nodes does to quorum. It does not count members that cannot be
// reached, because corosync takes a while to notice that one has died.
type stopJudge struct {
	idle    quorum.Tally  // the votes if corosync runs nowhere
	runtime *node.Runtime // what the main partition reports; nil if there is none
	unseen  []node.Member // the members that cannot be reached
}

func newStopJudge(v *view.View) stopJudge {
	parts := view.Partitions(v)
	if len(parts) == 0 {
		return stopJudge{idle: view.VotingRules(v.EffectiveConfig()).Tally()}
	}
	j := stopJudge{runtime: parts[0].Seen[0].Facts.Runtime}
	for _, n := range v.Nodes {
		isCounted := func(p *view.Partition) bool { return slices.Contains(p.IDs, n.Conf.ID) }
		if n.Facts == nil && n.Conf != nil && slices.ContainsFunc(parts, isCounted) {
			j.unseen = append(j.unseen, node.Member{Name: n.Name, ID: n.Conf.ID})
		}
	}
	return j
}

// quorumWithout returns the votes that are left when nodes have stopped. loss is empty if they
// may stop, and otherwise says what happens to quorum.
func (j stopJudge) quorumWithout(ids ...node.ID) (after quorum.Tally, loss string) {
	if j.runtime == nil {
		return j.idle, ""
	}
	gone := slices.Clone(ids)
	for _, m := range j.unseen {
		gone = append(gone, m.ID)
	}
	after, sure := j.runtime.QuorumWithout(ids...), j.runtime.QuorumWithout(gone...)
	if sure.Quorate || !j.runtime.Quorum.Quorate {
		return after, ""
	}
	loss = "loses quorum"
	if len(j.unseen) > 0 {
		loss = "could lose quorum, since " + problem.AndList(node.MemberNames(j.unseen)) + " cannot be reached"
	}
	return after, fmt.Sprintf("%s: %d of %d votes are left, %d are needed", loss, sure.Votes, sure.Expected, sure.Quorum)
}
