package verdict

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
)

// Recheck is what the executor calls during a rolling run. It reads the cluster again, over the connections of the run.
// It returns why the step must not begin (Step.Asks), what no longer runs (Step.Compares), or which guests must not migrate back.
func Recheck(ctx context.Context, p *node.Plan, s node.Step, nodes map[string]node.Node) error {
	return (&Rechecker{Warn: func(problem.Problem) {}}).Recheck(ctx, p, s, nodes)
}

// Rechecker is Recheck for a command with an admin.
type Rechecker struct {
	Accept []string              // the words of this command; those of the plan count too
	Warn   func(problem.Problem) // gets each doubt that has arisen since the plan was made, once

	warned problem.Problems
}

// Recheck is the function of that name.
func (r *Rechecker) Recheck(ctx context.Context, p *node.Plan, s node.Step, nodes map[string]node.Node) error {
	v, err := lookAgain(ctx, p, nodes)
	switch {
	case err != nil:
		return err
	case s.Asks != nil && s.Asks.Purpose == risk.Park && s.Do.HasOp(op.KindPowerOff): // the nodes have left the cluster
		return askOnlyCeph(ctx, v, *s.Asks, nodes)
	case s.Asks != nil:
		return r.askAgain(ctx, v, p, *s.Asks, nodes)
	case s.Compares == nil:
		return checkGuestReturns(ctx, v, s.Do, nodes)
	}
	var ps problem.Problems
	pacemaker.CheckRunsAsBefore(&ps, v, p.Pacemaker)
	pve.CheckRunsAsBefore(&ps, v, s.Compares.Guests)
	if s.Compares.AreUnfrozen {
		pve.CheckUnfrozen(&ps, v, s.Compares.Guests)
	}
	return ps.Err()
}

// askAgain refuses what the verdict refuses by now, and outages that the plan has not announced.
// A move that is under way is only a warning. Nodes that stay down are no turn of a rolling run, and need only their successors
// and replicas. A power-off also needs Ceph's consent.
func (r *Rechecker) askAgain(ctx context.Context, v *view.View, p *node.Plan, s risk.Stop, nodes map[string]node.Node) error {
	var ps problem.Problems
	for _, name := range s.Nodes {
		if v.Node(name) == nil {
			v.RefuseUnknownNode(&ps, name)
			return ps
		}
	}
	evidence, err := gather(ctx, v, []risk.Stop{s}, nodes)
	if err != nil {
		return err
	}
	evidence[0].IsDuringRun, evidence[0].Announced = true, p.Outages
	evidence[0].Accepted = risk.NewAccepted(slices.Concat(p.Accepted, r.Accept)...)
	if s.ComesBack() {
		evidence[0].Before = p.Pacemaker
	}
	d := Of(v, s, evidence[0])
	if !s.ComesBack() {
		isOther := func(p problem.Problem) bool {
			isCephRefusal := p.Code == problem.CodeCeph && s.Purpose == risk.PowerOff
			return p.Code != problem.CodeNoSuccessor && p.Code != problem.CodeNoReplica && !isCephRefusal
		}
		d = Verdict{Refusals: slices.DeleteFunc(d.Refusals, isOther), Awaited: d.Awaited}
	}
	ps = d.Refusals
	for _, o := range d.Outages {
		isSame := func(note problem.Problem) bool { return note.Message == o.Message }
		switch {
		case o.isAccepted && o.risk != nil:
		case s.NoOutage && !o.isAccepted || !isAnnounced(p.Outages, o):
			o.Message += " (the plan did not say so)"
			if o.risk != nil {
				o.SetRemedy(risk.OfferAccept(o.Advice(), o.acceptWords()...))
			}
			ps = append(ps, o.Problem)
		case o.risk != nil && !slices.ContainsFunc(slices.Concat(p.Notes, r.warned), isSame):
			r.warned = append(r.warned, o.Problem)
			r.Warn(o.Problem)
		}
	}
	if len(d.Awaited) > 0 && len(d.Awaited) == len(d.Refusals) { // outages may be those of what depends on the promoted role
		return &risk.NoSuccessorError{Until: pacemaker.DescribeWait(d.Awaited[0]), Err: ps}
	}
	if len(ps) > 0 || len(d.Delays) == 0 {
		return ps.Err()
	}
	ps.Report(true, d.Delays[0])
	return ps
}

// isAnnounced reports whether the admin has accepted an outage. announced is nil if a program has made
// the plan without a Client, and so without a forecast.
func isAnnounced(announced *risk.Outages, o Outage) bool {
	if announced == nil || o.Code == problem.CodeResource && slices.Contains(announced.Names, unknownResources) {
		return true
	}
	return len(lists.Without(o.Names, announced.Names))+len(lists.Without(o.failing(), announced.Failing)) == 0
}

// lookAgain returns the cluster as the connected nodes report it now. A node that does not answer has no facts.
func lookAgain(ctx context.Context, p *node.Plan, nodes map[string]node.Node) (*view.View, error) {
	var mu sync.Mutex
	var facts []*node.Facts
	byName := map[string]*node.Facts{}
	err := node.Each(slices.Sorted(maps.Keys(nodes)), func(name string) error {
		f, err := nodes[name].Facts(ctx, nil)
		if err != nil {
			return node.WrapError(name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		f.Node, byName[name] = name, f
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, name := range p.NodeNames() {
		if f := byName[name]; f != nil {
			facts = append(facts, f)
		}
	}
	v := &view.View{Conf: node.ChooseReference(facts)}
	if v.Conf == nil {
		return nil, errors.New("no node that answers has the cluster's corosync.conf")
	}
	for _, entry := range v.Conf.Config().Nodes {
		name := plannedName(p, entry)
		n := view.Node{Name: name, Conf: &entry, Facts: byName[name], Reach: view.MemberTarget(entry)}
		if n.Facts == nil {
			n.Err = errors.New("it does not answer")
		}
		if entry.ID == 0 {
			entry.ID = view.MadeID(&n)
		}
		v.Nodes = append(v.Nodes, n)
	}
	return v, nil
}

// plannedName returns the name that a plan has for a node. The plan may have renamed it in corosync.conf by now.
func plannedName(p *node.Plan, entry corosyncconf.Node) string {
	for _, name := range p.NodeNames() {
		if was := p.Seen[name].Baseline; was != nil && was.IsInCluster && entry.ID != 0 && was.ID == entry.ID {
			return name
		}
	}
	return entry.Label()
}
