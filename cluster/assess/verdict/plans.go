package verdict

import (
	"context"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
	"clusterctl/quorum"
)

// Check adds the problems of a stop to ps, and returns the votes that are left. A planner calls it, and
// then lists the stop in Plan.Stops for Enforce.
func Check(ps *problem.Problems, v *view.View, s risk.Stop) quorum.Tally {
	d := Of(v, s, Evidence{})
	*ps = lists.AppendNew(*ps, d.Problems(s.Options)...) // the turns of a rolling run share many
	return d.Quorum
}

// Add lists the stop in the plan, and checks it as Check does.
func Add(ps *problem.Problems, v *view.View, p *node.Plan, s risk.Stop) quorum.Tally {
	p.Stops = append(p.Stops, s)
	return Check(ps, v, s)
}

// Enforce asks the workloads' tools about the stops of a finished plan. It either refuses the plan, or adds the moves
// and outages to it. It also drops the warnings that those tools show to be unnecessary.
//
// v may be nil if the plan has no stops. If Enforce has to wait, it notifies the admin through warn.
func Enforce(
	ctx context.Context, v *view.View, p *node.Plan, nodes map[string]node.Node, accepted *risk.Accepted, warn func(string),
) error {
	pacemaker.DropSettledWarnings(ctx, v, p, nodes)
	if len(p.Stops) == 0 {
		return nil
	}

	evidence, err := gatherConfirmed(ctx, v, p.Stops, nodes, warn)
	if err != nil {
		return err
	}

	ps := slices.Clone(p.Notes)
	p.Outages = &risk.Outages{}
	for i, s := range p.Stops {
		e := evidence[i]
		e.Accepted = accepted
		d := Of(v, s, e)

		ps = lists.AppendNew(ps, d.Problems(s.Options)...)
		warnOfLostReserve(&ps, v, p.Quorum, s)
		askBeforePowerOff(p, s, e.Machines)
		announce(p, e.Resources, d.Outages)
		if s.NoOutage {
			ps = lists.AppendNew(ps, findOperations(v)...)
		}
	}

	if err := ps.Err(); err != nil {
		return err
	}
	p.Notes = ps
	return nil
}

// announce records the moves and outages of one stop in the plan.
func announce(p *node.Plan, forecast pacemaker.Forecast, outages []Outage) {
	p.Resources = slices.Concat(p.Resources, forecast.Down, forecast.Back)
	for _, o := range outages {
		p.Outages.Names = append(p.Outages.Names, o.Names...)
		p.Outages.Failing = append(p.Outages.Failing, o.failing...)
		if o.isAccepted {
			p.Accepted = lists.AppendNew(p.Accepted, o.Harm.Words()...)
		}
	}
}

// Answer is the result of ok-to-stop.
type Answer struct {
	Reasons  problem.Problems // why the cluster, or what it runs, cannot do without the machines now; none means yes
	Warnings problem.Problems // what does not prevent the stop, such as an accepted outage
	Basis    string           // what a yes rests on, and what was not tested
}

// AskToStop answers whether some machines may go down now.
func AskToStop(
	ctx context.Context, v *view.View, chosen []*view.Node, o risk.Options,
	nodes map[string]node.Node, accepted *risk.Accepted,
) (*Answer, error) {
	if splitBrain := splitbrain.Find(v); splitBrain != nil {
		return &Answer{Reasons: splitBrain}, nil
	}

	o.NoOutage = true
	stop := risk.Stop{Purpose: risk.Shutdown, Nodes: view.NamesOf(chosen), Options: o}
	evidence, err := gather(ctx, v, []risk.Stop{stop}, nodes)
	if err != nil {
		return nil, err
	}

	var reasons problem.Problems
	advice.CheckAnswered(&reasons, v)
	for _, n := range chosen {
		advice.CheckUsable(n, &reasons)
	}

	evidence[0].Accepted = accepted
	d := Of(v, stop, evidence[0])
	reasons = lists.AppendNew(reasons, d.Reasons()...)
	reasons = lists.AppendNew(reasons, findOperations(v)...)
	for _, f := range v.ReachedFacts() { // a yes needs evidence
		reasons = lists.AppendNew(reasons, f.Unread()...)
	}

	answer := &Answer{
		Reasons:  advice.RootCauses(v, reasons),
		Warnings: append(d.Warnings, accepted.Unused()...),
		Basis:    basisOf(v, evidence[0]),
	}
	for _, outage := range d.Outages {
		if outage.isAccepted {
			answer.Warnings.AddNote(problem.Harmless("it repeats what the admin has accepted, in the answer to a question"),
				outage.Code, outage.Node, howto.None, "%s (accepted)", outage.Message)
		}
	}
	return answer, nil
}

// findOperations returns the running or open operations of the first node that has any.
// They may take another node down at any moment.
func findOperations(v *view.View) problem.Problems {
	var ps problem.Problems
	for _, n := range v.Nodes {
		if n.Facts != nil && len(ps) == 0 {
			advice.CheckIdle(&ps, n.Facts, n.Name)
		}
	}
	return ps
}

// gatherConfirmed calls gather. If a successor has only just started, it waits until that successor's promotion score
// is current, and gathers again.
func gatherConfirmed(
	ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node, warn func(string),
) ([]Evidence, error) {
	evidence, err := gather(ctx, v, stops, nodes)
	if err != nil {
		return evidence, err
	}

	latest := lastToBeConfirmed(stops, evidence)
	if latest.UnconfirmedFor == 0 {
		return evidence, nil
	}

	warn("waiting " + latest.UnconfirmedFor.String() + " until " + pacemaker.DescribeWait(latest))
	if !poll.Sleep(ctx, latest.UnconfirmedFor) {
		return nil, ctx.Err()
	}
	return gather(ctx, v, stops, nodes)
}

// lastToBeConfirmed returns the successor whose score takes longest to become current, or the zero value.
func lastToBeConfirmed(stops []risk.Stop, evidence []Evidence) crm.Candidate {
	var latest crm.Candidate
	for i, e := range evidence {
		for _, c := range e.Resources.Unconfirmed {
			needsSuccessor := !stops[i].Force && !stops[i].IsWholeCluster
			if needsSuccessor && c.UnconfirmedFor > latest.UnconfirmedFor {
				latest = c
			}
		}
	}
	return latest
}

// gather asks the workloads' tools about a sequence of stops, and returns the evidence for each.
func gather(ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node) ([]Evidence, error) {
	machines, err := readMachines(ctx, v, stops, nodes)
	if err != nil {
		return nil, err
	}
	guests, err := readGuests(ctx, v, stops, nodes)
	if err != nil {
		return nil, err
	}
	networks := readBootNetworks(ctx, v, stops, nodes)

	var all []Evidence
	for _, f := range pacemaker.ForecastStops(ctx, v, stops, nodes) {
		all = append(all, Evidence{Resources: f, Machines: machines, Guests: guests, BootNetworks: networks})
	}
	return all, ctx.Err()
}
