package planner

import (
	"slices"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// ServiceSpec is what start, stop, restart, enable or disable was asked for.
type ServiceSpec struct {
	Nodes []string // names or node ids
	All   bool     // every node of the cluster
	Each  bool     // a node that does not start does not stop the others from starting; All implies it
	risk.Options

	Wait          bool // for Start: return when pacemaker has joined and is idle
	KeepResources bool // for Restart: pacemaker's resources keep running where they are

	Within time.Duration // for PowerOff with All: the machines are off after this time; 0: no limit
	Last   string        // for the same: the node that goes down after all others; "": this machine, if it is a node

	Offline     bool // for Drain: the nodes of Proxmox VE are powered off, and their guests are recovered on the others
	FromReplica bool // with Offline: also the guests that have only a replica, and lose their latest writes
}

// stopOf returns the stop of nodes that a request asks for.
func (s ServiceSpec) stopOf(purpose risk.Purpose, nodes []string) risk.Stop {
	return risk.Stop{Purpose: purpose, Nodes: nodes, Options: s.Options}
}

// ChooseNodes returns the nodes that a request is about, in the order of the
// nodelist. If the request names none, this machine is meant, provided that it
// is a node of the cluster. verb is the command, for the remedy.
func ChooseNodes(s ServiceSpec, ps *problem.Problems, v *view.View, verb string) []*view.Node {
	var chosen []*view.Node
	if !advice.CheckAsked(ps, v) {
		return nil
	}

	needsVotes := verb == "restart" || verb == "stop" && !s.All || verb == "start" && !namesOnlyStoppedNodes(s, v)
	if needsVotes && !advice.CheckAnswered(ps, v) {
		return nil
	}
	if s.All && len(s.Nodes) > 0 {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify either --all or a list of nodes"),
			"--all cannot be combined with node names (%s)", problem.AndList(s.Nodes))
		return nil
	}

	wanted := map[int]bool{}
	for _, name := range s.Nodes {
		i := v.FindNode(name)
		if i < 0 {
			advice.RefuseUnknownNode(ps, v, name)
			continue
		}
		wanted[i] = true
	}

	for i := range v.Nodes {
		n := &v.Nodes[i]
		isMeant := s.All || wanted[i] || len(s.Nodes) == 0 && n.Local
		if n.Conf != nil && isMeant {
			chosen = append(chosen, n)
		}
	}

	if len(chosen) == 0 && len(*ps) == 0 {
		ps.Add(problem.CodeBadOption, "",
			howto.Join(
				howto.Step("Specify one or more nodes", howto.Tool(verb, "NODE...")),
				howto.Or("Alternatively, select all nodes", howto.Tool(verb, "--all")),
			),
			"no node specified, and this machine is not part of the cluster")
	}
	return chosen
}

// namesOnlyStoppedNodes reports whether a request names nodes, and corosync is known to be stopped on each of them.
func namesOnlyStoppedNodes(s ServiceSpec, v *view.View) bool {
	for _, name := range v.Named(s.Nodes) {
		n := v.Node(name)
		if n == nil || n.Facts == nil || n.Facts.Runtime != nil {
			return false
		}
	}
	return len(s.Nodes) > 0
}

// checkTakesPart reports whether a chosen node takes part in the command, and adds a problem if not.
// A request for all nodes skips an offline node, and leaves that part undone. A node that was named must answer.
func (s ServiceSpec) checkTakesPart(ps *problem.Problems, n *view.Node) bool {
	if s.All && n.Facts == nil {
		*ps = append(*ps, problem.OfNode(n.Name, n.Err).AsUndone())
		return false
	}
	return advice.CheckUsable(n, ps)
}

// Start plans the start of nodes. A plan without steps means that all of them are running already.
func Start(s ServiceSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	conf := v.EffectiveConfig()
	nodes, stopped := checkStart(&ps, s, v)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	before := v.VotingNow(conf)
	after, onStarted := v.QuorumModel().TallyAfterStart(v.MainIDs(), node.MemberNames(stopped))

	p := v.NewPlan()
	p.Notes = ps
	p.Quorum = node.QuorumRange{Before: before, Lowest: before, After: view.QuorumPoint(after)}

	members := membersAfterStart(v, stopped)
	running := v.RunningMembers(nil)
	warnOfApart(&p.Notes, v, nodes)
	if s.All && s.startsInTurn(v, stopped) {
		p.Notes.AddNote(problem.Harmless("a node that does not join fails the command"), problem.CodeExpected, "",
			howto.If("If that happens, start the remaining nodes by name", howto.Tool("start", "NODE...")),
			"%s could form their own quorum, so they will start one at a time; if one does not join, those after it stay stopped",
			problem.NamesOrCount(node.MemberNames(stopped)))
	}
	switch {
	case len(stopped) > 0 && !onStarted.Quorate:
		p.Notes.AddNote(problem.Harmless("a start takes no quorum away; the checker finds those that do"),
			problem.CodeQuorum, "", howToGainQuorum(v, stopped[0].Name, after.Votes),
			"the cluster will not be quorate (%d of %d votes, %d required)%s",
			onStarted.Votes, onStarted.Expected, onStarted.Quorum, text.OrNothing("; missing nodes: ", problem.AndList(v.NodesWithout(members))))
		for _, m := range stopped {
			pacemaker.WarnOfLostCorosync(&p.Notes, v.Node(m.Name))
		}
	case len(stopped) == 0 && len(running) > 0 && !v.IsQuorate():
		p.Notes.AddNote(problem.Harmless("the cluster had no quorum before"),
			problem.CodeNotQuorate, "", howToGainQuorum(v, running[0].Name, before.Votes),
			"corosync is running, but the cluster is not quorate (%d of %d votes present)%s",
			before.Votes, before.Expected, text.OrNothing("; missing nodes: ", problem.AndList(v.NodesWithout(running))))
	}

	if after.Quorate && v.IsQuorate() { // splitbrain.CheckPlan warns if the start gives quorum
		joined := append(v.RunningMembers(view.NamesOf(v.NodesIn(view.Apart))), members...)
		pacemaker.WarnOfStartupFencing(&p.Notes, v, nodes, v.NodesWithout(joined))
	}

	warnOfHeldStart(&p.Notes, v, node.MemberNames(stopped))

	p.Steps = startSteps(s, v, nodes, stopped, onStarted.Quorate)
	p.Steps = thenEndSpareVote(v, p.Steps, stopped)
	if wait := ceph.AwaitRelease(v, nodes); s.All && len(wait) > 0 {
		p.Steps = append(view.ThenCommit(StartCommitPoint, p.Steps...), wait...)
	}
	return p, nil
}

// checkStart returns the nodes that a start is about, and those of them on which corosync does not run yet.
func checkStart(ps *problem.Problems, s ServiceSpec, v *view.View) (nodes []string, stopped []node.Member) {
	files := advice.NewFileChecker(v)
	advice.CheckSameKey(ps, v, v.Conf)
	advice.CheckNothingPending(ps, v)

	for _, n := range ChooseNodes(s, ps, v, "start") {
		if s.All && n.Facts == nil {
			noteUnreadInStart(ps, v, n)
			continue
		}
		if !advice.CheckUsable(n, ps) {
			continue
		}
		if v.IsNewMachine(n) {
			reinstalled := v.NewMachine(n)
			if s.All {
				reinstalled = reinstalled.AsUndone()
			}
			*ps = append(*ps, reinstalled)
			continue
		}

		files.Check(ps, n)
		checkReturnOfGuests(ps, v, n)
		pacemaker.CheckStartFencing(ps, v, n)
		if !pacemaker.Runs(n.Facts) {
			pacemaker.CheckFeatureSet(ps, v, n.Facts)
		}
		if s.Wait {
			pacemaker.CheckCanJoin(ps, n)
		}

		nodes = append(nodes, n.Name)
		if !view.IsActive(n) {
			stopped = append(stopped, node.Member{Name: n.Name, ID: n.Conf.ID})
		}
	}

	advice.CheckStartBeside(ps, v, node.MemberNames(stopped))
	return nodes, stopped
}

// startsInTurn reports whether the stopped nodes start one at a time. Where a failure must not keep the other nodes down, they
// do so only if they could have their own quorum.
func (s ServiceSpec) startsInTurn(v *view.View, stopped []node.Member) bool {
	if s.All || s.Each {
		return splitbrain.CouldFormOwnQuorum(v, stopped)
	}
	return splitbrain.MustStartInTurn(v, stopped)
}

// membersAfterStart returns the nodes that must see each other after a start: those that start, and
// those of the main partition. It returns nil if no node starts.
func membersAfterStart(v *view.View, starting []node.Member) []node.Member {
	if len(starting) == 0 {
		return nil
	}

	// Without quorum, no partition is more likely than another to be the one that the nodes reach.
	parts := view.Partitions(v)
	if len(parts) == 0 || len(parts) > 1 && !v.IsQuorate() && !splitbrain.MustStartInTurn(v, starting) {
		return starting
	}

	members := slices.Clone(starting)
	for _, n := range parts[0].Seen {
		if n.Conf != nil && v.HasClusterFile(n.Facts) {
			members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
		}
	}
	return members
}

// warnOfApart warns of the nodes of a start that are running already, but outside the quorate partition.
func warnOfApart(ps *problem.Problems, v *view.View, nodes []string) {
	for _, n := range v.NodesIn(view.Apart) {
		if v.IsQuorate() && slices.Contains(nodes, n.Name) {
			ps.AddUndone(problem.CodePartition, n.Name, howto.Step("To find the cause, run", howto.Tool("doctor")),
				"corosync is already running, but the node is cut off from the quorate partition")
		}
	}
}

// startSteps returns the steps that start corosync and its companions on nodes, and end their drain.
func startSteps(s ServiceSpec, v *view.View, nodes []string, stopped []node.Member, quorate bool) []node.Step {
	conf := v.EffectiveConfig()
	quorumWait := awaitQuorum(s, v)
	joined := &node.Postcondition{
		Members:  membersAfterStart(v, stopped),
		Quorate:  quorate || len(quorumWait) > 0,
		Links:    view.MonitoredLinks(conf),
		Soft:     true,
		Deadline: view.FormTime(len(conf.Nodes)),
	}

	request := outofservice.Request{Stop: s.stopOf(risk.Start, nodes), Back: joined}
	request.StartsInTurn = s.startsInTurn(v, stopped)
	if s.All || s.Each {
		request.CommitPoint = StartCommitPoint
	} else if unseen := pacemaker.UnseenNodes(v, node.MemberNames(stopped)); len(unseen) == 1 && len(stopped) > 1 {
		// The other nodes could bring quorum before this one has joined, and Pacemaker would fence it.
		request.Nodes, request.StartsInTurn = append(unseen, lists.Without(nodes, unseen)...), true
	}

	up := outofservice.For(v, request)
	steps := slices.Concat(quorumWait, outofservice.ReleaseLeftSteps(v, nodes), up.StartCorosync, up.StartServices, up.StartHA)

	wait := pacemaker.AwaitStarted(v, nodes)
	if s.Wait && len(wait) > 0 {
		steps = append(view.ThenCommit("the nodes are running", steps...), wait...)
	}
	if len(up.Undrain) > 0 {
		steps = append(view.ThenCommit("the started services keep running", steps...), up.Undrain...)
	}
	return steps
}

// StartCommitPoint is the commit point after each start of a whole cluster, as after a power cut. A node that does not
// start must not keep the others down, so nothing is undone.
const StartCommitPoint = "any services that started successfully keep running"

// Stop plans the stop of nodes. A plan without steps means that none of them runs.
func Stop(s ServiceSpec, v *view.View) (*node.Plan, error) {
	p, request, err := BeginStop(s, v, risk.StayOff)
	if err != nil {
		return nil, err
	}

	var stuck problem.Problems
	for _, name := range request.Nodes {
		pacemaker.CheckCanJoin(&stuck, v.Node(name))
	}
	if err := stuck.Err(); err != nil {
		return nil, err
	}

	if len(request.Nodes) > 0 {
		ha.WarnOfStop(&p.Notes, v, request.Nodes)
		verdict.WarnOfUnlistedMembers(&p.Notes, v, request.Nodes)
		p.Steps = outofservice.For(v, request).Down()
	}
	areAllUnreadable := len(lists.Without(request.Nodes, view.NamesOf(v.NodesIn(view.Unreadable)))) == 0
	mayEndSplitBrain := v.QuorumState() == view.SplitBrain || v.IsQuorate() && areAllUnreadable
	if mayEndSplitBrain { // a rollback would bring it back
		for i := range p.Steps {
			p.Steps[i].Undo, p.Steps[i].CommitPoint = nil, "services that have stopped are not started again"
		}
	}
	return p, nil
}

// BeginStop asks the verdict about the nodes of a request. It returns a plan without steps, and the request for the
// steps that stop those of the nodes on which corosync runs.
func BeginStop(s ServiceSpec, v *view.View, purpose risk.Purpose) (*node.Plan, outofservice.Request, error) {
	var ps problem.Problems
	var reached, running []string
	var ids []node.ID
	for _, n := range ChooseNodes(s, &ps, v, "stop") {
		if !s.checkTakesPart(&ps, n) {
			continue
		}
		reached = append(reached, n.Name)
		if n.Facts.MayRunCorosync() {
			running = append(running, n.Name)
			ids = append(ids, n.Conf.ID)
		}
	}

	stop := s.stopOf(purpose, reached)
	stop.IsWholeCluster = s.All
	after := verdict.Check(&ps, v, stop)
	if err := ps.Err(); err != nil {
		return nil, outofservice.Request{}, err
	}

	conf := v.EffectiveConfig()
	p := v.NewPlan()
	p.Notes = ps
	if !s.All {
		warnOfUnreadQuorum(&p.Notes, v, running)
	}
	p.Stops = []risk.Stop{stop}
	p.Quorum.Before = v.VotingNow(conf)
	p.Quorum.Lowest = view.QuorumPoint(after)
	p.Quorum.After = view.QuorumPoint(after)
	stop.Nodes = running
	gone := &node.Postcondition{
		Members:  v.RunningBeside(v.RemainingPartition(running), slices.Concat(running, view.NamesOf(v.NodesIn(view.Unreadable)))),
		Gone:     ids,
		Quorate:  after.Quorate,
		Deadline: view.FormTime(len(conf.Nodes)),
	}
	return p, outofservice.Request{Stop: stop, Gone: gone}, nil
}

// warnOfUnreadQuorum warns if a stop affects nodes that do not report their quorum. They may count the votes differently.
func warnOfUnreadQuorum(ps *problem.Problems, v *view.View, stopping []string) {
	mayLoseQuorum := func(n *view.Node) bool {
		p := v.PartitionOf(n)
		if p == nil {
			return slices.Contains(stopping, n.Name)
		}
		isAffected := slices.ContainsFunc(v.NamesIn(p), func(name string) bool { return slices.Contains(stopping, name) })
		isCountedAsGone := p.IsQuorate() && (!n.IsRead() || slices.Contains(stopping, n.Name))
		return isAffected && !isCountedAsGone && !slices.Contains(p.Seen, n)
	}
	losers := view.NamesOf(lists.Filter(v.NodesIn(view.Member, view.Apart, view.Unreadable), mayLoseQuorum))
	if v.IsQuorate() { // otherwise a node that stops may have the only quorum
		losers = lists.Without(losers, stopping)
	}
	if len(losers) > 0 {
		ps.AddHarm(problem.Outage, problem.CodeQuorum, losers, "", howto.None,
			"cannot tell whether this stop takes quorum away from %s, whose state cannot be read", problem.NamesOrCount(losers))
	}
}

// noteUnreadInStart names a node that a start of all nodes does not reach. If the others count it as a member, it needs no start.
func noteUnreadInStart(ps *problem.Problems, v *view.View, n *view.Node) {
	cause := problem.OfNode(n.Name, n.Err)
	if v.StateOf(n).IsInPartition() {
		*ps = append(*ps, cause.AsNote(problem.Harmless("corosync is already running there")))
		return
	}

	startLater := howto.If("Once the node is reachable, start it", howto.Tool("start", "--all"))
	ps.AddUndone(problem.CodeAbsent, n.Name, howto.Join(advice.HowToReach(v, n, howto.Step("Bring the node back online")), startLater),
		"the node cannot be started: %s", cause.Message)
}

// awaitQuorum returns the step with which a start of all nodes waits for quorum if corosync runs
// everywhere already, but has none. That is so right after the nodes have booted, and in a split.
func awaitQuorum(s ServiceSpec, v *view.View) []node.Step {
	members := v.RunningMembers(nil)
	if !s.All || v.IsQuorate() || len(v.NodesWithout(members)) > 0 {
		return nil
	}
	return []node.Step{{
		ID: "quorum", What: "wait for the cluster to become quorate", Class: node.ClassStart,
		Do: node.Act{
			Nodes:         node.MemberNames(members),
			Postcondition: &node.Postcondition{Members: members, Quorate: true, Deadline: view.FormTime(len(members))},
		},
	}}
}
