package verdict

import (
	"context"
	"errors"
	"maps"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Rechecker repeats the verdict during a run.
type Rechecker struct {
	Accept []string              // the --accept words of op resume, in addition to those of the plan
	Warn   func(problem.Problem) // called once for each service that somebody has stopped since the plan was made

	warned problem.Problems
}

// Recheck is called by the executor during a rolling run. It reads the cluster again over the connections of the run.
// Depending on the step, its error says why the step must not begin (Step.StopToRecheck), what no longer runs (Step.Compares),
// or which guests must not migrate back.
func (r *Rechecker) Recheck(ctx context.Context, p *node.Plan, s node.Step, nodes map[string]node.Node) error {
	if err := checkReachedBeforePowerOff(s, nodes); err != nil {
		return err
	}
	v, err := rereadCluster(ctx, p, nodes)
	if err != nil {
		return err
	}

	powersOffParkedNodes := s.StopToRecheck != nil && s.StopToRecheck.Purpose == risk.Park && s.Do.HasOp(op.KindPowerOff)
	switch {
	case powersOffParkedNodes: // they have already left the cluster
		return askOnlyCeph(ctx, v, *s.StopToRecheck, nodes)
	case s.StopToRecheck != nil && p.Pauses:
		return withUndoFirst(r.recheckStop(ctx, v, p, *s.StopToRecheck, nodes))
	case s.StopToRecheck != nil:
		return r.recheckStop(ctx, v, p, *s.StopToRecheck, nodes)
	case s.Compares != nil:
		return r.checkRunsAsBefore(v, p, s)
	default:
		return checkGuestReturns(ctx, v, s.Do, nodes)
	}
}

// withUndoFirst completes the remedies that change the cluster. The paused operation would block their commands.
func withUndoFirst(err error) error {
	refusals, isRefusal := err.(problem.Problems) //nolint:errorlint // the executor waits for a wrapped refusal to pass
	if !isRefusal {
		return err
	}

	isChange := func(c howto.Command) bool { return c.ToolArgs() != nil && !c.IsReadOnly() }
	for i, p := range refusals {
		steps := p.Remedy.Items()
		at := slices.IndexFunc(steps, func(step howto.Item) bool { return slices.ContainsFunc(step.Commands(), isChange) })
		if at < 0 {
			continue
		}

		undo := howto.Step("Before you change the cluster, roll back the paused operation", howto.Tool("op", "undo")).Items()[0]
		undo.IsAlternative, undo.IsConditional = steps[at].IsAlternative, steps[at].IsConditional
		steps[at].IsAlternative = false
		refusals[i].SetRemedy(howto.Of(slices.Insert(steps, at, undo)...))
	}
	return refusals
}

// checkRunsAsBefore reports the resources and guests that ran before the plan, and no longer do.
func (r *Rechecker) checkRunsAsBefore(v *view.View, p *node.Plan, s node.Step) error {
	var stopped problem.Problems
	pacemaker.WarnOfStoppedSince(&stopped, v, p.Pacemaker)
	ha.WarnOfStoppedSince(&stopped, v, s.Compares.Guests)
	for _, warning := range stopped {
		r.warnOnce(p, warning)
	}

	var ps problem.Problems
	pacemaker.CheckRunsAsBefore(&ps, v, p.Pacemaker)
	ha.CheckRunsAsBefore(&ps, v, s.Compares.Guests)
	if s.Compares.AreUnfrozen {
		pve.CheckUnfrozen(&ps, v, s.Compares.Guests)
	}
	return ps.Err()
}

// recheckStop refuses a stop that the verdict now refuses, or that causes an outage that the plan did not announce.
// A move that is under way is only a warning.
func (r *Rechecker) recheckStop(
	ctx context.Context, v *view.View, p *node.Plan, s risk.Stop, nodes map[string]node.Node,
) error {
	var ps problem.Problems
	for _, name := range s.Nodes {
		if v.Node(name) == nil {
			advice.RefuseUnknownNode(&ps, v, name)
			return ps
		}
	}

	s.NewerPVE = nil // the earlier turns are over, so the installed versions decide
	evidence, err := r.gatherDuringRun(ctx, v, p, s, nodes)
	if err != nil {
		return err
	}
	d := Of(v, s, evidence)
	if !s.ComesBack() {
		d = d.forNodesThatStayDown(s)
	}

	refusedOutages := checkOutages(p, s, d.Outages)
	ps = slices.Concat(d.Refusals, refusedOutages)

	// Outages do not count here, because they may be those of resources that depend on the promoted role.
	onlyAwaitsSuccessors := len(d.Awaited) > 0 && len(d.Awaited) == len(d.Refusals)
	if onlyAwaitsSuccessors {
		return &risk.NoSuccessorError{Until: pacemaker.DescribeWait(d.Awaited[0]), Err: ps}
	}

	if len(ps) == 0 && len(d.Delays) > 0 {
		return problem.Problems{d.Delays[0].AsNote(problem.Harmless("the executor only waits for it, and so do the steps that follow"))}
	}
	return ps.Err()
}

// gatherDuringRun gathers fresh evidence for one stop, and adds what the running plan knows.
func (r *Rechecker) gatherDuringRun(
	ctx context.Context, v *view.View, p *node.Plan, s risk.Stop, nodes map[string]node.Node,
) (Evidence, error) {
	all, err := gather(ctx, v, []risk.Stop{s}, nodes)
	if err != nil {
		return Evidence{}, err
	}

	evidence := all[0]
	evidence.IsDuringRun = true
	evidence.Announced = p.Outages
	evidence.Accepted = risk.NewAccepted(slices.Concat(p.Accepted, r.Accept)...)
	if s.ComesBack() {
		evidence.Before = p.Pacemaker
	}
	return evidence, nil
}

// forNodesThatStayDown reduces the verdict to what is rechecked for a stop that is not a turn of a rolling run:
// successors and replicas, and for a power-off also Ceph's consent.
func (d Verdict) forNodesThatStayDown(s risk.Stop) Verdict {
	refusals := lists.Filter(d.Refusals, func(p problem.Problem) bool {
		if p.Code == problem.CodeCeph {
			return s.Purpose == risk.PowerOff
		}
		return p.Code == problem.CodeNoSuccessor
	})
	outages := lists.Filter(d.Outages, func(o Outage) bool { return o.Code == problem.CodeNoSuccessor || o.Code == problem.CodeNoReplica })
	return Verdict{Refusals: refusals, Outages: outages, Awaited: d.Awaited}
}

// checkOutages returns the outages that the admin has not agreed to. It adds those that op resume has accepted to the
// plan, so that the executor does not take them for failures.
func checkOutages(p *node.Plan, s risk.Stop, outages []Outage) problem.Problems {
	var refused problem.Problems
	for _, o := range outages {
		switch {
		case o.isAccepted && p.Outages != nil:
			announce(p, pacemaker.Forecast{}, []Outage{o})
		case o.isAccepted:
		case s.NoOutage || !isAnnounced(p.Outages, o):
			o.Message += " (not announced in the plan)"
			refused = append(refused, asRefusal(o.Problem))
		}
	}
	return refused
}

// warnOnce shows a warning, unless the plan or an earlier recheck has already shown it.
func (r *Rechecker) warnOnce(p *node.Plan, warning problem.Problem) {
	isSame := func(shown problem.Problem) bool { return shown.Message == warning.Message }
	if slices.ContainsFunc(slices.Concat(p.Notes, r.warned), isSame) {
		return
	}

	r.warned = append(r.warned, warning)
	r.Warn(warning)
}

// isAnnounced reports whether the plan has announced an outage, so that the admin has agreed to it.
func isAnnounced(announced *risk.Outages, o Outage) bool {
	// A program has made the plan without a Client, and so without a forecast to compare with.
	if announced == nil {
		return true
	}

	// The admin has agreed to go ahead without knowing what happens to any resource.
	isAboutResources := o.Code == problem.CodeResource || o.Code == problem.CodeNoSuccessor
	if isAboutResources && slices.Contains(announced.Names, risk.UnknownResources) {
		return true
	}

	if len(o.Names) == 0 {
		return len(o.failing) > 0 && len(lists.Without(o.failing, announced.Failing)) == 0
	}
	return len(lists.Without(o.Names, announced.Names)) == 0
}

// rereadCluster returns the cluster as the connected nodes report it now. A node that is not connected has no facts.
func rereadCluster(ctx context.Context, p *node.Plan, nodes map[string]node.Node) (*view.View, error) {
	factsByName, err := readFacts(ctx, nodes)
	if err != nil {
		return nil, err
	}

	var facts []*node.Facts
	for _, name := range p.NodeNames() {
		if f := factsByName[name]; f != nil {
			facts = append(facts, f)
		}
	}
	v := &view.View{Conf: node.ChooseReference(facts)}
	if v.Conf == nil {
		return nil, errors.New("none of the reachable nodes has the cluster's corosync.conf")
	}

	for _, entry := range v.Conf.Config().Nodes {
		name := plannedName(p, entry)
		n := view.Node{Name: name, Conf: &entry, Facts: factsByName[name], Reach: view.MemberTarget(entry)}
		if n.Facts == nil {
			n.Err = errors.New("the node is not responding")
		}
		v.Nodes = append(v.Nodes, n)
	}
	v.DeriveIDs()
	return v, nil
}

// readFacts reads the facts of all nodes in parallel, and returns them by node name.
func readFacts(ctx context.Context, nodes map[string]node.Node) (map[string]*node.Facts, error) {
	return remote.Collect(slices.Sorted(maps.Keys(nodes)), func(name string) (*node.Facts, error) {
		f, err := nodes[name].Facts(ctx, nil)
		if err != nil {
			return nil, node.WrapError(name, err)
		}
		f.Node = name
		return f, nil
	})
}

// plannedName returns the plan's name for a node, which the plan may have changed in corosync.conf by now.
func plannedName(p *node.Plan, entry corosyncconf.Node) string {
	for _, name := range p.NodeNames() {
		before := p.Seen[name].Baseline
		wasInCluster := before != nil && before.IsInCluster
		if wasInCluster && entry.ID != 0 && before.ID == entry.ID {
			return name
		}
	}
	return entry.Label()
}
