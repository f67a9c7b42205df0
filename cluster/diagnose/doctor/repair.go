package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// This file plans the repair. It does not string the causes' remedies together, because each of those is meant for the cluster
// as it is now. It leads every node to the same goal instead, and plans each command on the forecast of the one before.

// Repair is one sequence of steps towards a healthy cluster.
type Repair struct {
	steps []repairStep

	// IsPlanned is false if the repair is only the remedy of the first cause, such as a decision that the admin must make.
	IsPlanned    bool
	leavesErrors bool
	fallback     howto.Remedy // what to try if the steps do not help
}

type repairStep struct {
	remedy howto.Remedy
	fix    fix        // zero: doctor --fix cannot take this step
	before *view.View // the forecast on which it is planned
}

// Steps returns the repair for an admin or a script. A step that has no command but doctor --fix includes the ones after it.
func (r Repair) Steps() howto.Remedy {
	var all []howto.Remedy
	isDoneByFix := false
	for _, s := range r.steps {
		if isDoneByFix = isDoneByFix && s.fix.verb != fixNothing; !isDoneByFix {
			all = append(all, s.remedy)
		}
		isDoneByFix = isDoneByFix || s.fix.isOnlyInDoctor()
	}
	all = append(all, r.fallback)
	if r.IsPlanned && r.leavesErrors {
		all = append(all, howto.Step("Then check what is left", howto.Tool("doctor")))
	}
	return howto.Join(all...)
}

// Fixes returns what doctor --fix tries, in order: the next step of the repair, unless that is one for a person, and then
// the fixes of the causes that the repair does not cover.
func (r Repair) Fixes(v *view.View, causes []RootCause) []RootCause {
	// Nodes that meet again can end each other's corosync, so only the repair knows when a firewall may open.
	others := lists.Filter(causes, func(c RootCause) bool { return c.fix.verb != fixFirewall })
	if !r.IsPlanned {
		return others
	}

	next := r.steps[0]
	others = slices.DeleteFunc(others, func(c RootCause) bool { return c.IsRepaired })
	if next.fix.verb == fixNothing {
		return others
	}

	step := causes[slices.IndexFunc(causes, func(c RootCause) bool { return c.IsRepaired })]
	if i := slices.IndexFunc(causes, func(c RootCause) bool { return c.IsRepaired && c.fix.verb != fixUnmask }); i >= 0 {
		step = causes[i] // unmasking comes last
	}
	if command := next.fix.command(v, step.command); command != step.command || next.fix.verb != step.fix.verb {
		step.Remedy, _ = next.remedy.WithoutLast(command)
		step.fix, step.command = next.fix, command
	}
	return append([]RootCause{step}, others...)
}

// LaterPlans returns the plans that doctor --fix is expected to run after the first, up to a step for a person.
func (r Repair) LaterPlans(ctx context.Context, nodes map[string]node.Node) []*node.Plan {
	var plans []*node.Plan
	for i := 1; i < len(r.steps) && r.steps[0].fix.verb != fixNothing; i++ {
		p, err := r.steps[i].fix.plan(ctx, r.steps[i].before, nodes)
		if err != nil {
			break
		}
		plans = append(plans, p)
	}
	return plans
}

// repairing is the state of PlanRepair.
type repairing struct {
	Repair
	now    *view.View // the cluster as it is
	v      *view.View // the forecast after the steps so far
	nodes  map[string]node.Node
	causes []RootCause
	source *view.Node // the node whose files the others get

	// A Pacemaker that waits for quorum fences the node that brings it. Nodes that start together are not fenced.
	wouldBeFenced, restartsAll bool
}

// PlanRepair returns the repair of the causes that Investigate has found, and notes in each whether the repair covers it.
// It never stops a node that runs a resource, and one that has quorum only through fixByKill.
func PlanRepair(ctx context.Context, v *view.View, nodes map[string]node.Node, causes []RootCause) Repair {
	first := slices.IndexFunc(causes, RootCause.needsRepair)
	if first < 0 {
		return Repair{}
	}

	v = withRightNames(v, findWrongNames(v))
	r := &repairing{now: v, v: v, nodes: nodes, causes: causes}
	r.IsPlanned = r.plan(ctx)
	if r.wouldBeFenced && !v.IsQuorate() {
		r = &repairing{now: v, v: v, nodes: nodes, causes: causes, restartsAll: true}
		r.IsPlanned = r.plan(ctx)
	}
	if !r.IsPlanned {
		markWhatFollows(&causes[first], causes[first+1:])
		return Repair{steps: []repairStep{{remedy: cmp.Or(causes[first].step, causes[first].Steps())}}}
	}

	r.markCauses()
	return r.Repair
}

// plan reports whether it has found steps that the planners accept.
func (r *repairing) plan(ctx context.Context) bool {
	if r.source = r.chooseSource(); r.source == nil {
		return false
	}
	if r.needsDecision() || !slices.ContainsFunc(r.causes, r.covers) {
		return false
	}
	isPlanned := r.killHalfAdded() && r.updateOutdated(ctx) && r.stopStrays(ctx) && r.mendMachines() && r.syncFiles(ctx) && r.startNodes(ctx)
	r.addRemedies(func(c RootCause) bool { return c.isOfMember() && c.fix.verb != fixUnmask })
	r.addRemedies(func(c RootCause) bool { return c.isOfMember() && c.fix.verb == fixUnmask }) // last, because it needs consent
	return isPlanned && len(r.steps) > 0
}

// needsRepair is false for a risk. Its remedy may stop the cluster, and can wait.
func (c RootCause) needsRepair() bool {
	return c.Severity == problem.Error || c.Code == problem.CodePacemaker
}

// needsDecision reports whether a cause stands in the way that the repair knows nothing about, or whether nodes that cannot be
// read may be the real cluster.
func (r *repairing) needsDecision() bool {
	isInTheWay := func(c RootCause) bool {
		return c.Severity == problem.Error && (c.Check < finding.Quorum || c.isObstacle) && !r.hasStepFor(c)
	}
	hasUnknownNodes := len(r.v.NodesIn(view.Unreadable)) > 0 || len(r.v.NodesIn(view.Unreachable)) > 0 && !r.v.IsQuorate()
	return hasUnknownNodes || len(r.v.Operations()) > 0 || slices.ContainsFunc(r.causes, isInTheWay)
}

// killHalfAdded ends corosync on new nodes that only some members accept. As long as it runs, the members cannot reload.
func (r *repairing) killHalfAdded() bool {
	added, _ := r.v.HalfAdded()
	running := lists.Filter(added, view.IsActive)
	if len(running) == 0 {
		return true
	}
	if slices.ContainsFunc(running, func(n *view.Node) bool { return n.Facts.Runtime.Quorum.Quorate || !pacemaker.CanBeKilled(r.v, n) }) {
		return false
	}

	names := view.NamesOf(running)
	r.addKill(fmt.Sprintf("Kill corosync on %[1]s, give all nodes the corosync.conf of %[2]s, and start %[1]s again",
		problem.AndList(names), r.source.Name), names)
	return true
}

func (r *repairing) addKill(sentence string, names []string) {
	kill := fix{verb: fixKill, nodes: names}
	r.steps = append(r.steps, repairStep{howto.Step(sentence, kill.command(r.v, howto.NoCommand)), kill, r.v})
	r.v = view.AfterStop(r.v, planKill(names, r.v))
}

// stopStrays stops the nodes that run apart, with a file, a key or an address that only a restart changes.
func (r *repairing) stopStrays(ctx context.Context) bool {
	strays := lists.Filter(r.v.NodesIn(view.Member, view.Apart), r.isStray)
	if slices.ContainsFunc(strays, pacemaker.MayRunResources) {
		return false
	}

	needsKill := func(n *view.Node) bool {
		return pacemaker.Runs(n.Facts) && pacemaker.StopMayHang(n) && pacemaker.CanBeKilled(r.v, n)
	}
	stuck := view.NamesOf(lists.Filter(strays, needsKill))
	others := slices.DeleteFunc(strays, needsKill)

	if len(stuck) > 0 {
		sentence := "Kill the idle cluster services on " + problem.NamesOrCount(stuck) + ", whose clean stop could hang"
		if !slices.ContainsFunc(others, pacemaker.StopMayHang) { // the same command takes the later steps, so they are not listed
			sentence += ", and repair the cluster" + text.OrNothing(". This will give ", r.describeSync())
		}
		r.addKill(sentence, stuck)
	}
	return len(others) == 0 || r.addStop(ctx, others)
}

// addStop adds the clean stop of strays. If it may hang, it is left to a person.
func (r *repairing) addStop(ctx context.Context, strays []*view.Node) bool {
	why := ", which cannot join without a restart"
	if r.restartsAll {
		why = ", so that all nodes start together and none is fenced"
	}
	names := view.NamesOf(strays)
	if !r.addFix(ctx, "Stop "+problem.NamesOrCount(names)+why+ifStopHangs(strays), fix{verb: fixStop, nodes: names}) {
		return false
	}
	if slices.ContainsFunc(strays, pacemaker.StopMayHang) {
		r.steps[len(r.steps)-1].fix = fix{}
	}
	return true
}

func (r *repairing) isStray(n *view.Node) bool {
	partition := r.v.PartitionOf(n)
	if !n.IsRead() || partition.IsQuorate() {
		return false
	}

	hasLoadedFault := func(c RootCause) bool {
		return slices.Contains(c.Nodes, n.Name) && (c.fix.verb == fixHosts || c.fix.verb == fixRestart || c.Code == problem.CodeOldAddress)
	}
	differs := !r.hasFilesOfSource(n) || !view.IsRunningOwnFile(n.Facts)
	return r.restartsAll || differs && !partition.Has(r.source) || slices.ContainsFunc(r.causes, hasLoadedFault)
}

// mendMachines takes the steps for the faults of machines and networks. The nodes that still run then find each other.
func (r *repairing) mendMachines() bool {
	faults := r.addRemedies(RootCause.isOfMachine)
	for _, c := range faults {
		if c.Code == problem.CodeFirewall {
			r.v = view.WithOpenFirewalls(r.v, c.Nodes)
		}
	}
	if len(view.Partitions(r.v)) < 2 {
		return true
	}
	r.v = view.After(r.v, &node.Plan{}, nil)
	return slices.ContainsFunc(faults, func(c RootCause) bool { return c.Check == finding.Network }) // otherwise they stay apart
}

// addRemedies makes steps of the remedies of some causes, and returns those causes.
func (r *repairing) addRemedies(isMeant func(RootCause) bool) []RootCause {
	faults := lists.Filter(r.causes, isMeant)
	for _, alike := range lists.GroupBy(faults, func(c RootCause) string { return c.asStep().Outline("") }) {
		step := repairStep{before: r.v}
		var remedies []howto.Remedy
		for _, c := range alike {
			remedies, step.fix = append(remedies, c.asStep()), step.fix.combinedWith(c.fix)
		}
		step.remedy = howto.Merge(remedies...)
		r.steps = append(r.steps, step)
	}
	return faults
}

// asStep returns the remedy of a cause with its command in its place.
func (c RootCause) asStep() howto.Remedy {
	if c.step != howto.None {
		return c.step
	}
	items := c.Remedy.Items()
	if c.command == howto.NoCommand || len(items) == 0 {
		return c.Steps()
	}
	last := len(items) - 1
	return howto.Join(howto.Of(items[:last]...), howto.Step(strings.TrimRight(items[last].Sentence, ".:"), c.command))
}

// describeSync says which nodes get which files, or returns "" if all have the right ones.
func (r *repairing) describeSync() string {
	odd := lists.Filter(r.readNodes(), func(n *view.Node) bool { return !r.hasFilesOfSource(n) })
	if len(odd) == 0 {
		return ""
	}
	return problem.NamesOrCount(view.NamesOf(odd)) + " the files of " + r.source.Name + ". Those that are replaced are kept as .bak"
}

func (r *repairing) syncFiles(ctx context.Context) bool {
	description := r.describeSync()
	if description == "" {
		return true
	}

	sync := fix{verb: fixSync, from: r.source.Name}
	if i := slices.IndexFunc(r.causes, func(c RootCause) bool { return c.fix.verb == fixSync }); i >= 0 && r.causes[i].fix.from == "" {
		sync.from = "" // the quorate partition decides
	}
	isEditOpen := hasUndecidedEdit(r.v)
	if !r.addFix(ctx, "Give "+description, sync) {
		return false
	}
	if isEditOpen {
		r.steps[len(r.steps)-1].fix = fix{}
	}
	return true
}

// startNodes starts corosync, and what runs beside it, wherever any of that is stopped.
func (r *repairing) startNodes(ctx context.Context) bool {
	lacksService := func(n *view.Node) bool {
		return !view.IsActive(n) || r.v.HasDevice() && !n.Facts.Units[companion.QdeviceUnit].Running()
	}
	names := view.NamesOf(lists.Filter(r.readNodes(), lacksService))
	return len(names) == 0 || r.addFix(ctx, "Start "+problem.NamesOrCount(names), fix{verb: fixStart, nodes: names})
}

// addFix adds a command and forecasts its outcome. It reports false if the command would be refused, or would do nothing.
func (r *repairing) addFix(ctx context.Context, sentence string, f fix) bool {
	command := f.command(r.v, howto.NoCommand)
	answer := rehearsal.NewChecker(r.v, r.nodes).Try(ctx, command)
	if answer.IsUseless() || answer.Plan == nil {
		r.wouldBeFenced = slices.ContainsFunc(answer.Obstacles, func(p problem.Problem) bool { return p.Code == problem.CodeFenced })
		return false
	}

	r.steps = append(r.steps, repairStep{howto.Step(sentence, command), f, r.v})
	if f.verb == fixStop { // the other partitions stay as they are
		r.v = view.AfterStop(r.v, answer.Plan)
	} else {
		r.v = view.After(r.v, answer.Plan, nil)
	}
	return true
}

func (r *repairing) readNodes() []*view.Node {
	return lists.Filter(r.v.NodesIn(view.Member, view.Apart, view.Stopped), (*view.Node).IsRead)
}

func (r *repairing) hasFilesOfSource(n *view.Node) bool { return haveSameFiles(r.v, n, r.source) }

func haveSameFiles(v *view.View, a, b *view.Node) bool {
	return view.FileID(a.Facts) == view.FileID(b.Facts) && (a.Facts.Key.Hash == b.Facts.Key.Hash || !v.NeedsKeyFile(v.Conf))
}

// chooseSource returns the node whose corosync.conf and key are right, or nil if only the admin can tell. Any key will do, so it
// prefers one that needs few changes.
func (r *repairing) chooseSource() *view.Node {
	if _, source := r.v.HalfAdded(); source != nil {
		if findLaterEdit(r.v, source) != nil {
			return nil
		}
		return source
	}

	all := r.readNodes()
	isSound := func(n *view.Node) bool {
		isBroken := func(c RootCause) bool {
			return slices.Contains(c.Nodes, n.Name) && (c.Check == finding.Files && !c.canWait() || c.Code == problem.CodeKeyMissing)
		}
		return n.Facts.Conf.File != nil && !slices.ContainsFunc(r.causes, isBroken)
	}
	candidates := lists.Filter(lists.Filter(all, isSound), func(n *view.Node) bool {
		isInUse := view.IsActive(n) && view.IsRunningOwnFile(n.Facts) && r.v.StateOf(n) == view.Member
		return r.v.HasClusterFile(n.Facts) && (isInUse || !r.v.IsQuorate())
	})
	if len(candidates) == 0 {
		return nil
	}

	byKey := lists.GroupBy(candidates, func(n *view.Node) string { return n.Facts.Key.Hash })
	running := func(nodes []*view.Node) int { return len(lists.Filter(nodes, view.IsActive)) }
	source := slices.MaxFunc(byKey, func(a, b []*view.Node) int { return cmp.Or(running(a)-running(b), len(a)-len(b)) })[0]

	isRival := func(n *view.Node) bool {
		if n.Facts.Conf.File == nil || n.Facts.Conf.Err != nil {
			return false
		}
		if n.Facts.Conf.File.ConfigVersion() > r.v.Conf.ConfigVersion() {
			return true
		}
		if r.v.IsQuorate() { // a member's other file or key may be an edit that is meant for all
			return r.v.StateOf(n) == view.Member && !haveSameFiles(r.v, n, source)
		}
		return isSound(n) && !r.v.HasClusterFile(n.Facts) && n.Facts.Conf.File.ConfigVersion() == r.v.Conf.ConfigVersion()
	}
	if slices.ContainsFunc(all, isRival) {
		return nil
	}
	return source
}

// updateOutdated brings back the outdated nodes, if that takes only a start. Otherwise the later steps do it.
func (r *repairing) updateOutdated(ctx context.Context) bool {
	outdated := r.v.Outdated()
	hasOtherStrays := len(lists.Without(r.v.NodesIn(view.Apart), outdated)) > 0
	if len(outdated) > 0 && !hasOtherStrays && !slices.ContainsFunc(r.causes, RootCause.isOfMachine) && !r.restartsAll {
		names := view.NamesOf(outdated)
		r.addFix(ctx, "Bring "+problem.NamesOrCount(names)+" back with the current corosync.conf and authkey", fix{verb: fixStart, nodes: names})
	}
	return true
}
