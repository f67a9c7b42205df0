package pacemaker

import (
	"cmp"
	"context"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker/fencing"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// readFencing asks the members about their fence devices. None logs in.
func (x *examiner) readFencing(ctx context.Context) *fencing.Survey {
	return fencing.Read(ctx, x.fencingCluster())
}

func (x *examiner) fencingCluster() fencing.Cluster {
	state := x.on.Facts.Pacemaker
	renamed := &examiner{shells: map[string]node.Node{}} // with Pacemaker's names
	c := fencing.Cluster{Contact: nameIn(state, x.on), Members: map[string]*node.Facts{}, Run: renamed.ask}
	for _, n := range x.members {
		name := nameIn(state, n)
		c.Members[name], renamed.shells[name] = n.Facts, x.shells[n.Name]
	}
	return c
}

// findUnfenceable checks the fencing of the nodes that are down, of which whatif says nothing.
// If no device works at all, status says so already.
func (x *examiner) findUnfenceable(ctx context.Context, v *view.View) []risk.Risk {
	state := x.on.Facts.Pacemaker
	down := lists.Filter(v.Nodes, func(n view.Node) bool {
		return n.Conf != nil && state.Member(n.Conf.ID).Name != "" && !view.IsAmong(x.members, n.Name)
	})
	if len(down) == 0 || !state.Fencing || !hasFenceDevice(state) {
		return nil
	}
	survivors := x.namesOf(x.members)
	var e risk.Effects
	survey := x.readFencing(ctx)
	for _, n := range down {
		survey.Forecast(&e, fencing.Loss{Target: nameIn(state, &n), ListedName: n.Name, Survivors: survivors})
	}
	return slices.DeleteFunc(e.Risks, func(r risk.Risk) bool { return !r.IsFault })
}

// FenceRaceWarning is for a plan that leaves two nodes with two_node and fencing.
func FenceRaceWarning() problem.Problem {
	return problem.New(problem.CodeTwoNode, "",
		howto.Join(AddDevice, howto.Or("Alternatively, give one node a head start by setting priority-fencing-delay or pcmk_delay_base")),
		"with two_node, the nodes may fence each other if they lose contact (fence race)").
		AsNote(problem.Harmless("every pair with two_node has it, as with pcs, and nothing happens until the nodes lose contact"))
}

// DropSettledWarnings removes the warning of a fence race if the admin has already dealt with it. Planners cannot know that,
// because the fence devices are not among the facts. The warning stays if the CIB cannot be read.
func DropSettledWarnings(ctx context.Context, v *view.View, p *node.Plan, nodes map[string]node.Node) {
	isAboutRace := func(note problem.Problem) bool { return note == FenceRaceWarning() }
	if v == nil || !slices.ContainsFunc(p.Notes, isAboutRace) {
		return
	}

	x := newExaminer(v, nodes)
	if x == nil {
		return
	}
	devices := fencing.ReadDevices(ctx, x.fencingCluster())

	var voters []string
	for _, n := range cmp.Or(p.PlannedConf(), v.Conf).Config().Nodes {
		if n.Votes > 0 {
			voters = append(voters, cmp.Or(x.on.Facts.Pacemaker.Member(n.ID).Name, n.Label()))
		}
	}
	if len(voters) == 2 && devices.Staggers(voters[0], voters[1]) {
		p.Notes = slices.DeleteFunc(p.Notes, isAboutRace)
	}
}
