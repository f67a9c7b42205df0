package pacemaker

import (
	"context"
	"slices"
	"strconv"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Arrival is what becomes of the running resources when a plan starts Pacemaker on more nodes.
type Arrival struct {
	IsKnown bool // the scheduler has answered, or there is nothing to move
	Moves   []crm.Move

	newNodes []*view.Node // the machines that become nodes
	known    *crm.State   // a state that lists them
	change   failover.Change
}

// ForecastArrival asks the scheduler about the nodes on which a plan starts Pacemaker. machines are those that become
// nodes. It first adds the steps to the plan that keep a node in standby if it cannot be fenced.
func ForecastArrival(ctx context.Context, v *view.View, p *node.Plan, machines []*node.Facts, nodes map[string]node.Node) Arrival {
	on, arriving := Contact(v), arrivingNodes(v, p, machines)
	if on == nil || !HasJoined(on) || len(arriving) == 0 {
		return Arrival{}
	}
	entering := lists.Filter(arriving, func(n *view.Node) bool { return slices.Contains(machines, n.Facts) })
	held := holdUnfenceable(ctx, v, p, entering, nodes)
	arriving = slices.DeleteFunc(arriving, func(n *view.Node) bool { return slices.Contains(held, n.Name) })

	now := on.Facts.Pacemaker
	services := activeServices(now)
	if len(arriving) == 0 || len(services) == 0 || on.Facts.Maintenance {
		return Arrival{IsKnown: true}
	}
	if slices.ContainsFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindUndrain) }) {
		return Arrival{} // the simulation would keep the node in standby
	}

	phase := crm.Phase{Starts: true, IsNew: len(machines) > 0}
	known := withNodes(now, arriving)
	for _, n := range arriving {
		phase.Nodes = append(phase.Nodes, known.Member(n.Conf.ID).Name)
		phase.IDs = append(phase.IDs, n.Conf.ID)
	}
	s, err := simulatePhases(ctx, on, nodes[on.Name], []crm.Phase{phase})
	if err != nil {
		return Arrival{}
	}

	a := Arrival{IsKnown: true}
	for _, m := range crm.Moves(s.states[0], s.states[1]) {
		if slices.Contains(services, m.Resource) {
			m.When = "when Pacemaker starts on " + problem.NamesOrCount(phase.Nodes)
			a.Moves = append(a.Moves, m)
		}
	}
	if phase.IsNew {
		a.newNodes, a.known = arriving, known
		a.change = failover.Change{Before: s.states[0], After: s.states[1], Planned: a.Moves}
	}
	return a
}

// CheckNewNodes returns why a resource cannot start on the new machine to which it moves, or may not.
// It reads the nodes only if something moves.
func (a Arrival) CheckNewNodes(ctx context.Context, v *view.View, nodes map[string]node.Node) problem.Problems {
	if len(a.newNodes) == 0 || len(a.Moves) == 0 {
		return nil
	}
	x := newExaminer(v, nodes)
	if x == nil {
		return nil
	}

	x.include(a.newNodes, a.known, nodes)
	return x.checkNewNodes(ctx, a.newNodes, a.change)
}

// arrivingNodes returns the nodes on which a plan starts Pacemaker. It returns nil if the id of one is not known.
func arrivingNodes(v *view.View, p *node.Plan, machines []*node.Facts) []*view.Node {
	var arriving []*view.Node
	for _, name := range p.NodeNames() {
		if !slices.ContainsFunc(p.Steps, startsOn(name)) {
			continue
		}
		n := v.Node(name)
		if i := slices.IndexFunc(machines, func(f *node.Facts) bool { return f.Node == name }); i >= 0 {
			n = &view.Node{Name: name, Facts: machines[i], Conf: &corosyncconf.Node{ID: plannedID(p, name)}}
			n.Reach = p.Nodes[slices.Index(p.NodeNames(), name)]
		}
		if n == nil || n.Conf == nil || n.Conf.ID == 0 {
			return nil
		}
		arriving = append(arriving, n)
	}
	return arriving
}

func startsOn(name string) func(node.Step) bool {
	return func(s node.Step) bool {
		return slices.Contains(s.Do.Nodes, name) && op.Means(op.StartsPacemaker, s.Do.OpsFor(name)...)
	}
}

// plannedID returns the id with which a plan expects a node to join, or 0.
func plannedID(p *node.Plan, name string) node.ID {
	for _, s := range p.Steps {
		if s.Do.Postcondition == nil {
			continue
		}
		if i := slices.IndexFunc(s.Do.Postcondition.Members, func(m node.Member) bool { return m.Name == name }); i >= 0 {
			return s.Do.Postcondition.Members[i].ID
		}
	}
	return 0
}

// withNodes returns a copy of a state that also lists the nodes which Pacemaker does not know yet.
func withNodes(s *crm.State, nodes []*view.Node) *crm.State {
	known := *s
	known.Nodes = slices.Clone(s.Nodes)
	for _, n := range nodes {
		if s.Member(n.Conf.ID).Name == "" {
			id := strconv.FormatUint(uint64(n.Conf.ID), 10)
			known.Nodes = append(known.Nodes, crm.Node{Name: view.JoiningServiceName(n.Facts), ID: id, Type: "member"})
		}
	}
	return &known
}

// include makes the examiner treat nodes as members. known is a state that lists them.
func (x *examiner) include(arriving []*view.Node, known *crm.State, nodes map[string]node.Node) {
	on, facts := *x.on, *x.on.Facts
	facts.Pacemaker = known
	on.Facts = &facts
	x.on = &on

	for _, n := range arriving {
		x.addMember(n, nodes[n.Name])
	}
}

// checkNewNodes reports as a harm each move that would stop a resource, and then fail to start it or fail unnoticed.
func (x *examiner) checkNewNodes(ctx context.Context, arriving []*view.Node, change failover.Change) (ps problem.Problems) {
	site := x.readSite(ctx)
	risks, _ := site.Risks(change)
	for _, r := range risks {
		if !slices.Contains(view.NamesOf(arriving), r.Node) {
			continue
		}

		isMoved := slices.ContainsFunc(change.Planned, func(m crm.Move) bool { return m.Resource == r.Subject && len(m.From) > 0 })
		switch {
		case !isMoved || site.LacksAgent(r.Subject, r.Node):
			ps.AddNote(problem.Harmless("no running instance is stopped for the new node"), r.Code, "", r.Remedy, "%s", r.Message)
		case r.ShowsAtStart:
			ps = append(ps, WatchedDoubt(r))
		default:
			ban := view.CommandOnNode(x.on, ssh.Quote(change.Before.BanCommand(r.Subject, r.Node)...))
			remedy := howto.Join(r.Remedy, howto.Or("Alternatively, ban "+r.Subject+" from "+r.Node, ban))
			ps.AddHarm(r.HarmKind(), r.AcceptCode(), []string{r.Subject}, "", remedy,
				"Pacemaker would move %s to %s, but %s", r.Subject, r.Node, r.Message)
		}
	}
	return ps
}

// WatchedDoubt returns the note for a risk with ShowsAtStart, in a plan whose moves the executor watches.
func WatchedDoubt(r risk.Risk) problem.Problem {
	return problem.New(r.Code, "", r.Remedy, "%s; if the start fails, clusterctl will bring the resource back", r.Message).
		AsNote(problem.Harmless("the executor watches the move, and takes it back if the resource does not start"))
}
