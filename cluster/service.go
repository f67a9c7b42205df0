package cluster

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
)

// ServiceSpec is what start, stop, restart, enable or disable was asked for.
type ServiceSpec struct {
	Nodes []string // names or node ids
	All   bool     // every node of the cluster
	Each  bool     // a node that does not start does not stop the others from starting; All implies it
}

// chooseNodes returns the nodes that a request is about, in the order of the
// nodelist. If the request names none, this machine is meant, provided that it
// is a node of the cluster. verb is the command, for the remedy.
func (s ServiceSpec) chooseNodes(ps *Problems, v *View, verb string) []*ViewNode {
	var chosen []*ViewNode
	if !v.checkAsked(ps) {
		return nil
	}
	if needsVotes := verb == "start" || verb == "restart" || verb == "stop" && !s.All; needsVotes && !checkAnswered(ps, v) {
		return nil
	}
	if s.All && len(s.Nodes) > 0 {
		ps.Add(CodeBadOption, "", "give one or the other", "--all and %s exclude each other", problem.AndList(s.Nodes))
		return nil
	}
	wanted := map[int]bool{}
	for _, name := range s.Nodes {
		i := v.findNode(name)
		if i < 0 {
			v.refuseUnknownNode(ps, name)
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
		ps.Add(CodeBadOption, "", problem.ToolCommand(verb, "NODE...")+", or "+problem.ToolCommand(verb, "--all"),
			"no node named, and this machine is not one of the cluster's")
	}
	return chosen
}

// findNode returns the index of the listed node with that name or id, or -1 if
// there is none.
func (v *View) findNode(name string) int {
	i := slices.IndexFunc(v.Nodes, func(n ViewNode) bool { return n.Conf != nil && n.Name == name })
	if i < 0 {
		i = slices.IndexFunc(v.Nodes, func(n ViewNode) bool { return n.Conf != nil && fmt.Sprint(n.Conf.ID) == name })
	}
	if i >= 0 {
		return i
	}
	for j, n := range v.Nodes { // a name without its domain is enough if only one node has it
		if n.Conf == nil || !node.IsHostname(n.Name, name) {
			continue
		}
		if i >= 0 {
			return -1
		}
		i = j
	}
	return i
}

func (v *View) names() []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Conf != nil {
			names = append(names, n.Name)
		}
	}
	return names
}

// plan begins a plan for a cluster that exists. Every node that was reached
// takes part, so that nobody else changes any of them meanwhile.
func (v *View) plan() *Plan {
	p := &Plan{Cluster: v.Conf.Config().Totem.ClusterName}
	if v.hasDevice() {
		p.Arbiter = v.arbiterTarget()
	}
	for _, n := range v.Nodes {
		if n.Facts != nil && n.Conf != nil {
			p.Nodes = append(p.Nodes, PlanNode{Name: n.Name, Addresses: n.Reach.Addresses})
			p.RelyOn(n.Facts)
		}
	}
	return p
}

// skipOffline reports whether to leave out a node because it does not answer,
// and adds a warning. Only a request for all nodes leaves a node out: a node
// that was named must answer.
func (s ServiceSpec) skipOffline(ps *Problems, n *ViewNode) bool {
	if !s.All || n.Facts != nil {
		return false
	}
	p := NodeProblem(n.Name, n.Err)
	p.Severity = Warning
	*ps = append(*ps, p)
	return true
}

// isActive reports whether corosync runs on the node for a cluster. On a machine that
// was installed anew, it may run with the package's own file.
func (n *ViewNode) isActive() bool {
	return n.Facts != nil && n.Facts.Runtime != nil && !n.Facts.RunsDefault()
}

// checkUsable checks that a node can be changed. The login must be root, and no
// other operation may be under way. The result is false only if the node does
// not answer.
func (n *ViewNode) checkUsable(ps *Problems) bool {
	if n.Facts == nil {
		*ps = append(*ps, NodeProblem(n.Name, n.Err))
		return false
	}
	if n.Facts.UID != 0 {
		ps.Add(CodeNotRoot, n.Name, "log in as root (-l root), or give --sudo", "the login is not root")
	}
	checkIdle(ps, n.Facts, n.Name)
	return true
}

// PlanStart plans the start of nodes. A plan without steps means that all of
// them run already.
func PlanStart(s ServiceSpec, v *View) (*Plan, error) {
	var ps Problems
	conf := v.effectiveConfig()
	files := v.newFileJudge()
	var nodes, names []string // names are those of the nodes on which corosync does not run yet
	var members []Member
	v.checkSameKey(&ps, conf)
	v.checkNothingPending(&ps)
	for _, n := range s.chooseNodes(&ps, v, "start") {
		if s.skipOffline(&ps, n) || !n.checkUsable(&ps) {
			continue
		}
		if v.isNewMachine(n) {
			ps.Report(s.All, v.newMachine(n))
			continue
		}
		files.check(&ps, n)
		nodes = append(nodes, n.Name)
		if n.isActive() {
			continue
		}
		names = append(names, n.Name)
		members = append(members, Member{Name: n.Name, ID: n.Conf.ID})
	}
	checkStartBeside(&ps, v, names)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.plan()
	p.Notes = ps
	before, voting := v.votingNow(conf)
	var ids []ID
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	after := voting.With(ids...).Tally()
	p.Quorum = QuorumRange{Before: before, Lowest: before, After: quorumPoint(after)}
	if len(names) > 0 {
		for _, n := range v.Nodes { // nodes that run already must see the new members
			if n.isActive() && n.Conf != nil && v.hasClusterFile(n.Facts) {
				members = append(members, Member{Name: n.Name, ID: n.Conf.ID})
			}
		}
		if !after.Quorate {
			p.Notes.Warn(CodeQuorum, "", operation.HowToReachQuorum(names[0], after.Votes), "the cluster will not be quorate: %d of %d votes, %d needed; missing: %s",
				after.Votes, after.Expected, after.Quorum, problem.AndList(v.nodesWithout(members)))
		}
	}
	if running := v.runningMembers(nil); len(names) == 0 && len(running) > 0 && !v.isQuorate() {
		p.Notes.Warn(CodeNotQuorate, "", operation.HowToReachQuorum(running[0].Name, before.Votes), "corosync runs, but the cluster is not quorate: %d of %d votes are present; missing: %s",
			before.Votes, before.Expected, problem.AndList(v.nodesWithout(running)))
	}
	seen := &Want{Members: members, Quorate: after.Quorate, Links: monitoredLinks(conf), Soft: true, Deadline: formTime(len(conf.Nodes))}
	companionSteps, last := v.afterStart(nodes, names, after.Quorate)
	switch {
	case len(names) > 0 && (s.All || s.Each):
		p.Steps = planStartOfAll(names, *seen, companionSteps)
	case len(names) > 0:
		start := unitStep("start", OpStart, "corosync", names)
		start.Do.Want = seen
		p.Steps = append([]Step{start}, companionSteps...)
	default:
		p.Steps = companionSteps
	}
	p.Steps = append(p.Steps, last...)
	return p, nil
}

// planStartOfAll returns the steps that start everything that can be started, as
// after a power cut. A node that does not start must not keep the others down,
// so nothing is undone. At the end, missing nodes or missing quorum are an
// error. The companions start before that.
func planStartOfAll(names []string, seen Want, companionSteps []Step) []Step {
	const stands = "what could be started runs"
	start := unitStep("start", OpStart, "corosync", names)
	start.Do.Soft, start.Stands = true, stands
	most, all := seen, seen
	most.Most, all.Quorate, all.Deadline = true, true, 10*time.Second
	form := Step{ID: "form", What: "wait until they form one cluster", Class: ClassStart, Do: Act{Nodes: names, Soft: true, Want: &most}}
	rest := Step{ID: "rest", What: "check that all came up", Class: ClassStart, Do: Act{Nodes: names, Ops: []Op{node.StartUnit("corosync")}, Want: &all}}
	for i := range companionSteps {
		companionSteps[i].Do.Soft, companionSteps[i].Stands = true, stands
	}
	return slices.Concat([]Step{start, form}, companionSteps, []Step{rest})
}

// PlanStop plans the stop of nodes. A plan without steps means that none of
// them runs.
//
// A node may be stopped if the others keep quorum, and if the stop does not make
// anything fence the node. Both are checked here (the second by checkFencingAtStop).
// Both are checked again right before the stop: the votes by guardStop in package operation,
// fencing by the operations that checkBeforeStop adds.
func PlanStop(s ServiceSpec, v *View) (*Plan, error) {
	var ps Problems
	conf := v.effectiveConfig()
	var names []string
	var ids []ID
	for _, n := range s.chooseNodes(&ps, v, "stop") {
		if s.skipOffline(&ps, n) || !n.checkUsable(&ps) {
			continue
		}
		v.checkFencingAtStop(&ps, n)
		if n.Facts.MayRunCorosync() {
			names = append(names, n.Name)
			ids = append(ids, n.Conf.ID)
		}
	}
	before, _ := v.votingNow(conf)
	after, loss := v.quorumAfterStop(ids...)
	if !s.All && loss != "" && len(names) > 0 {
		ps.Add(CodeQuorum, "", "stop fewer nodes at once, or the whole cluster with: "+problem.ToolCommand("stop", "--all"),
			"without %s the cluster %s", problem.AndList(names), loss)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.plan()
	p.Notes = ps
	p.Quorum = QuorumRange{Before: before, Lowest: quorumPoint(after), After: quorumPoint(after)}
	if len(names) == 0 {
		return p, nil
	}
	p.Steps, _ = aroundHA(v, names)
	warnOfHAStop(&p.Notes, v, names)
	companionSteps, _ := v.aroundStop(serviceStop{nodes: names})
	stop := unitStep("stop", OpStop, "corosync", names)
	stop.Do.Want = &Want{Members: v.runningMembers(names), Gone: ids, Quorate: after.Quorate, Deadline: formTime(len(conf.Nodes))}
	if !s.All {
		stop.Do.Leave = ids
	}
	v.checkBeforeStop(&stop)
	p.Steps = append(append(p.Steps, companionSteps...), stop)
	v.keepOutdatedOff(p.Steps, names)
	return p, nil
}

// keepOutdatedOff changes the undo of steps that stop nodes. It then starts nothing on those nodes
// that have another corosync.conf and are outside the main partition.
func (v *View) keepOutdatedOff(steps []Step, stopped []string) {
	parts := partitions(v)
	staysOff := func(name string) bool {
		n := v.node(name)
		return slices.Contains(stopped, name) && !v.hasClusterFile(n.Facts) && len(parts) > 0 && !slices.Contains(parts[0].seen, n)
	}
	for i, step := range steps {
		steps[i].Undo = nil
		for _, act := range step.Undo {
			if act.Nodes = slices.DeleteFunc(slices.Clone(act.Nodes), staysOff); len(act.Nodes) > 0 {
				steps[i].Undo = append(steps[i].Undo, act)
			}
		}
	}
}

// votingNow returns the votes of the main partition: first as figures, then as
// a value to calculate with. Without any partition, no votes are present.
func (v *View) votingNow(conf corosyncconf.Config) (QuorumPoint, quorum.Votes) {
	parts := partitions(v)
	if len(parts) == 0 {
		votes := votesOf(conf, quorum.Status{})
		return QuorumPoint{Expected: conf.ExpectedVotes()}, votes
	}
	votes := votesOf(conf, parts[0].quorumStatus())
	return quorumPoint(votes.Tally()), votes
}

// unchangedQuorum returns the quorum range of a plan that changes no votes.
func (v *View) unchangedQuorum(conf corosyncconf.Config) QuorumRange {
	now, _ := v.votingNow(conf)
	return QuorumRange{Before: now, Lowest: now, After: now}
}

func quorumPoint(t quorum.Tally) QuorumPoint {
	return QuorumPoint{Votes: t.Votes, Expected: t.Expected, Quorum: t.Quorum}
}

// quorumAfterStop returns the votes that are left when nodes have stopped. loss is empty if
// they may stop, and otherwise says what happens to quorum. For that, members that cannot be
// reached are not counted, because corosync takes a while to notice that one has died.
func (v *View) quorumAfterStop(ids ...ID) (after quorum.Tally, loss string) {
	parts := partitions(v)
	if len(parts) == 0 {
		return votingRules(v.effectiveConfig()).Tally(), ""
	}
	rt := parts[0].seen[0].Facts.Runtime
	after = rt.QuorumWithout(ids...)
	gone, unseen := slices.Clone(ids), []string(nil)
	for _, n := range v.Nodes {
		if n.Facts == nil && n.Conf != nil && v.countsMember(n.Conf.ID) {
			gone, unseen = append(gone, n.Conf.ID), append(unseen, n.Name)
		}
	}
	sure := rt.QuorumWithout(gone...)
	if sure.Quorate || !rt.Quorum.Quorate {
		return after, ""
	}
	loss = "loses quorum"
	if len(unseen) > 0 {
		loss = "could lose quorum, since " + problem.AndList(unseen) + " cannot be reached"
	}
	return after, fmt.Sprintf("%s: %d of %d votes are left, %d are needed", loss, sure.Votes, sure.Expected, sure.Quorum)
}

// nodesWithout lists the nodes of the nodelist that are not among members.
func (v *View) nodesWithout(members []Member) []string {
	var names []string
	for _, n := range v.names() {
		if !slices.ContainsFunc(members, func(m Member) bool { return m.Name == n }) {
			names = append(names, n)
		}
	}
	return names
}

// checkNothingPending refuses to start a node while a member has not loaded its new
// corosync.conf. The started node would be ahead of that member.
func (v *View) checkNothingPending(ps *Problems) {
	files := v.newFileJudge()
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.isActive() && n.Conf != nil && files.verdict(n.Facts) == filePending {
			p := files.problem(n)
			p.Message += "; a node that is started now would be ahead"
			*ps = append(*ps, *p)
		}
	}
}
