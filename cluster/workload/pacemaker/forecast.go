package pacemaker

import (
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// Forecast is what Pacemaker's scheduler makes of one stop. It is the zero value if no resource is affected.
type Forecast struct {
	Err        error      // why it is not known
	Down, Back []crm.Move // when the nodes go out of service, and when they return
	Stranded   []Stranded
	Risks      []risk.Risk      // what the scheduler takes for granted, and is false or not known
	Fragile    []risk.Risk      // what survives the failure of a node now, and would not afterwards
	Flaws      []risk.Risk      // the starts that fail on the way to a node that can run the resource
	Hangs      problem.Problems // where Pacemaker could not stop

	Unconfirmed []crm.Candidate // the successors that have only just started, so that their scores may be outdated

	Checked, Untested []string // as in risk.Effects
}

// Stranded is a resource, or its promoted role, for which there is no other node.
type Stranded struct {
	crm.Move
	Remedy howto.Remedy
	// LacksSuccessor is set for a promoted role that no other instance can take.
	LacksSuccessor bool
	// Lagging are the instances that could take that role if their scores allowed it.
	Lagging []crm.Candidate
	// IsFault is set if a failure keeps it off a node.
	IsFault bool
	// NeedsLostRole is set if it depends on a promoted role that lacks a successor.
	NeedsLostRole bool
}

// ForecastStops asks the scheduler about stops that follow each other, and returns a forecast for each.
func ForecastStops(ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node) []Forecast {
	return forecastStops(ctx, v, stops, nodes, newExaminer(v, nodes))
}

// forecastStops leaves out the risks if x is nil.
func forecastStops(ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node, x *examiner) []Forecast {
	forecasts := make([]Forecast, len(stops))
	on := Contact(v)
	if on == nil || on.Facts.Maintenance || !slices.ContainsFunc(on.Facts.Pacemaker.Resources, crm.Resource.IsActive) {
		return forecasts
	}
	var phases []crm.Phase
	first := map[int]int{} // the index of the first phase, by that of the stop
	for i, s := range stops {
		if own := phasesOf(v, s, on.Facts.Pacemaker); len(own) > 0 {
			first[i], phases = len(phases), append(phases, own...)
		}
	}
	if len(phases) == 0 {
		return forecasts
	}
	s, err := simulatePhases(ctx, on, nodes[on.Name], phases)
	if err == nil && x != nil && slices.ContainsFunc(stops, func(stop risk.Stop) bool { return !stop.IsWholeCluster }) {
		s.checkTargets(ctx, x)
	}
	for i, at := range first {
		if err != nil {
			forecasts[i].Err = err
			continue
		}
		forecasts[i] = s.forecastDown(stops[i], at)
		if stops[i].ComesBack() && !stops[i].IsWholeCluster {
			forecasts[i].Back = movesIn(phases[at+1], s.states[at+1], s.states[at+2])
		}
	}
	return forecasts
}

// simulation has the present state, and then that after each phase.
type simulation struct {
	on     *view.Node
	reader node.Node
	phases []crm.Phase
	states []*crm.State

	site    *failover.Site // nil: the targets were not checked
	planned [][]crm.Move   // by phase, the moves that the scheduler tries first
}

func simulatePhases(ctx context.Context, on *view.Node, n node.Node, phases []crm.Phase) (*simulation, error) {
	if n == nil {
		return nil, remote.ErrNotConnected
	}
	states, err := n.SimulatePacemaker(ctx, phases)
	return &simulation{on: on, reader: n, phases: phases, states: states}, err
}

// checkTargets asks the scheduler again if one of its starts would fail. Without a second answer, that resource stays down.
func (s *simulation) checkTargets(ctx context.Context, x *examiner) {
	s.site = x.readSite(ctx)
	for i := range s.phases {
		s.planned = append(s.planned, crm.Moves(s.states[i], s.states[i+1]))
	}
	if !slices.ContainsFunc(s.planned, s.site.Blocks) {
		return
	}
	s.phases[0].Bans = s.site.Bans()
	if states, err := s.reader.SimulatePacemaker(ctx, s.phases); err == nil {
		s.states = states
	}
}

// addRisks adds what the scheduler does not see in the stop that begins with a phase.
func (s *simulation) addRisks(f *Forecast, stop risk.Stop, at int) {
	if s.site == nil || stop.IsWholeCluster {
		return
	}
	change := failover.Change{Before: s.states[at], After: s.states[at+1], Planned: s.planned[at]}
	if stop.Purpose == risk.Shutdown || stop.Drains() && stop.Purpose != risk.Drain && !stop.SparesMachine {
		change.Off = s.phases[at].Nodes
	}
	if stop.GivesUpVotes() {
		f.Fragile = s.site.Fragile(change, s.phases[at].Nodes)
	} else if !stop.ComesBack() { // the services lose their members now, and not when a park follows
		f.Fragile = s.site.Fragile(change, nil)
	}
	f.Risks, f.Flaws = s.site.Risks(change)
	var basis risk.Effects
	for _, m := range f.Down {
		for _, to := range m.To {
			basis.Moves = append(basis.Moves, risk.Move{ID: m.Resource, To: to, Role: m.Role})
		}
	}
	s.site.AddEvidence(&basis)
	f.Checked, f.Untested = basis.Checked, basis.Untested
}

// phasesOf returns the phase in which the nodes of a stop lose their resources, and that in which they
// return. A node that is drained loses them to standby, which shutdown-lock does not hinder.
func phasesOf(v *view.View, stop risk.Stop, s *crm.State) []crm.Phase {
	down := crm.Phase{IsStandby: stop.Drains()}
	for _, name := range stop.Nodes {
		n := v.Node(name)
		if n.Conf == nil || !s.HasJoined(n.Conf.ID) {
			continue
		}
		member := s.Member(n.Conf.ID)
		hasWork := slices.ContainsFunc(s.Resources, func(r crm.Resource) bool { return r.RunsOn(member.Name) })
		if !member.Standby || hasWork && !down.IsStandby { // a node that is drained already has nothing to lose
			down.Nodes, down.IDs = append(down.Nodes, member.Name), append(down.IDs, n.Conf.ID)
		}
	}
	back := down
	back.Starts = true
	switch {
	case len(down.Nodes) == 0 || stop.KeepsResources:
		return nil
	case stop.ComesBack() && !stop.IsWholeCluster:
		return []crm.Phase{down, back}
	}
	return []crm.Phase{down}
}

// forecastDown compares the states before and after the first phase of a stop.
func (s *simulation) forecastDown(stop risk.Stop, at int) Forecast {
	phase, now, after := s.phases[at], s.states[0], s.states[at+1]
	f := Forecast{Down: movesIn(phase, s.states[at], after)}
	s.addRisks(&f, stop, at)
	for i := range f.Down {
		m := &f.Down[i]
		if m.Stranded = m.Stranded && !stop.IsWholeCluster; !m.Stranded {
			continue
		}
		if risk := failover.StaysDown(f.Risks, m.Resource); risk != nil && m.Role != crm.Promoted {
			m.Reason = risk.Message
			continue
		}
		why := explainStranded(s.on, s.site, *m, phase, now.Constraints, after)
		m.Reason, m.IsLocked = strings.Join(why.reasons, "; "), why.isLocked
		f.Stranded = append(f.Stranded, Stranded{
			Move: *m, Remedy: why.remedy(), LacksSuccessor: m.Role == crm.Promoted, Lagging: why.lagging, IsFault: why.isFault,
		})
	}
	for i, r := range f.Stranded {
		needed := needsOf(after, now.Constraints, r.Resource)
		f.Stranded[i].NeedsLostRole = slices.ContainsFunc(f.Stranded, func(other Stranded) bool {
			return other.LacksSuccessor && slices.Contains(needed, other.Resource)
		})
	}
	f.Unconfirmed = findUnconfirmed(now, f.Down)
	checkStopped(&f.Hangs, phase.Nodes, now, after)
	return f
}

func movesIn(p crm.Phase, before, after *crm.State) []crm.Move {
	verb := text.SingularOrPlural(len(p.Nodes), "stops", "stop")
	if p.Starts {
		verb = text.SingularOrPlural(len(p.Nodes), "returns", "return")
	}
	moves := crm.Moves(before, after)
	for i := range moves {
		moves[i].When = "when " + problem.NamesOrCount(p.Nodes) + " " + verb
	}
	return moves
}

// checkStopped refuses a stop after which the scheduler still has managed resources on the nodes.
// Pacemaker would wait for them until shutdown-escalation, which is 20 minutes by default.
func checkStopped(ps *problem.Problems, nodes []string, now, after *crm.State) {
	for _, name := range nodes {
		unmanaged := now.IDsWhere(func(r crm.Resource) bool { return !r.Managed && (r.RunsOn(name) || r.Blocked) })
		stuck := after.IDsWhere(func(r crm.Resource) bool { return r.RunsOn(name) && !slices.Contains(unmanaged, r.ID) })
		if len(stuck) > 0 {
			ps.Add(problem.CodeUnmanaged, name,
				howto.Step("Put the unmanaged resources back under Pacemaker's control, or clear any failures. See crm_mon -1 for details"),
				"Pacemaker would hang during shutdown because unmanaged or blocked resources prevent %s from stopping",
				resourceList(stuck))
		}
	}
}
