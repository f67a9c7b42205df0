package pacemaker

import (
	"context"
	"slices"

	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
)

// ForecastResources asks pacemaker's scheduler what the plan does to each resource, and adds that to
// the plan. It refuses a plan in which pacemaker could not stop. v may be nil.
func ForecastResources(ctx context.Context, v *view.View, p *node.Plan, nodes map[string]node.Node) error {
	if v == nil || slices.ContainsFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(node.OpMaintain) }) {
		return nil
	}
	on := Contact(v)
	if on == nil || on.Facts.Maintenance || !slices.ContainsFunc(on.Facts.Pacemaker.Resources, crm.Resource.IsActive) {
		return nil
	}
	phases, stopsAll := phasesOf(v, p, on.Facts.Pacemaker)
	reader, canSimulate := nodes[on.Name].(node.PacemakerReader)
	if len(phases) == 0 || !canSimulate {
		return nil
	}
	states, err := reader.SimulatePacemaker(ctx, phases)
	if err != nil {
		p.Notes.Warn(problem.CodeResource, on.Name, "", "it is unknown where resources will move: %v", err)
		return ctx.Err()
	}
	var ps problem.Problems
	for i, phase := range phases {
		for _, m := range crm.Moves(states[i], states[i+1]) {
			m.When = describePhase(phase)
			m.Stranded = m.Stranded && (!stopsAll || i < len(phases)-1)
			p.Resources = append(p.Resources, m)
		}
		if !phase.Starts {
			checkStopped(&ps, phase.Nodes, states[0], states[i+1])
		}
	}
	return ps.Err()
}

// phasesOf returns where the plan stops and starts pacemaker, in order. They end where it runs on
// no node any more, which stopsAll reports.
func phasesOf(v *view.View, p *node.Plan, s *crm.State) (phases []crm.Phase, stopsAll bool) {
	isStopped, running := map[string]bool{}, 0
	for _, n := range s.Nodes {
		if n.Online && n.Type != "remote" {
			running++
		}
	}
	for _, step := range p.Steps {
		phase := crm.Phase{Starts: slices.Contains(step.Do.Ops, node.StartUnit("pacemaker"))}
		if !phase.Starts && !slices.Contains(step.Do.Ops, node.StopUnit("pacemaker")) {
			continue
		}
		for _, name := range step.Do.Nodes {
			i := v.FindNode(name)
			if i >= 0 && hasJoined(&v.Nodes[i]) && s.HasJoined(v.Nodes[i].Conf.ID) && isStopped[name] == phase.Starts {
				isStopped[name] = !phase.Starts
				phase.Nodes = append(phase.Nodes, s.Member(v.Nodes[i].Conf.ID).Name)
				phase.IDs = append(phase.IDs, v.Nodes[i].Conf.ID)
			}
		}
		if len(phase.Nodes) == 0 {
			continue
		}
		phases = append(phases, phase)
		if phase.Starts {
			running += len(phase.Nodes)
		} else if running -= len(phase.Nodes); running == 0 {
			return phases, true
		}
	}
	return phases, false
}

func describePhase(p crm.Phase) string {
	verb := phrase.SingularOrPlural(len(p.Nodes), "stops", "stop")
	if p.Starts {
		verb = phrase.SingularOrPlural(len(p.Nodes), "is back", "are back")
	}
	return "when " + problem.NamesOrCount(p.Nodes) + " " + verb
}

// checkStopped refuses a stop after which the scheduler still has managed resources on the nodes.
// Pacemaker would wait for them until shutdown-escalation, which is 20 minutes by default.
func checkStopped(ps *problem.Problems, nodes []string, now, after *crm.State) {
	for _, name := range nodes {
		unmanaged := now.IDsWhere(func(r crm.Resource) bool { return !r.Managed && (r.RunsOn(name) || r.Blocked) })
		stuck := after.IDsWhere(func(r crm.Resource) bool { return r.RunsOn(name) && !slices.Contains(unmanaged, r.ID) })
		if len(stuck) > 0 {
			ps.Add(problem.CodeUnmanaged, name, "let pacemaker manage those first, or clean up their failures; crm_mon -1 shows them",
				"pacemaker would hang there: it cannot stop %s, on which unmanaged or blocked resources depend", resourceList(stuck))
		}
	}
}
