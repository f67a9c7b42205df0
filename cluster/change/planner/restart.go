package planner

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
)

// Restart plans a restart of corosync on one node after the other, and of
// its companions there. Each node is a member again before the next one
// is stopped. Nodes on which corosync does not run are left alone. A plan
// without steps means that it runs on none of them.
func Restart(s ServiceSpec, v *view.View) (*node.Plan, error) {
	var ps, stopped problem.Problems
	var chosen []*view.Node
	for _, n := range ChooseNodes(s, &ps, v, "restart") {
		if !s.checkTakesPart(&ps, n) {
			continue
		}
		if view.IsActive(n) {
			chosen = append(chosen, n)
		} else {
			stopped.AddNote(problem.Harmless("there is nothing to restart, and the node reads the current file when it starts"),
				problem.CodeNoRunning, n.Name, howto.Step("To start the node, run", howto.Tool("start", n.Name)),
				"skipping this node: corosync is not running")
		}
	}

	if len(chosen) > 0 {
		ps = append(ps, stopped...)
	}

	CheckRestartable(&ps, v, chosen)
	checkRestartApart(&ps, v, chosen)
	warnOfUnreadQuorum(&ps, v, view.NamesOf(chosen))
	p := v.NewPlan()
	p.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	turn := outofservice.Request{Stop: s.stopOf(risk.Restart, nil)}
	majority := PlanMajority(&ps, v, p, chosen)
	turn.KeepsResources = s.KeepResources
	turn.ShiftsMajority = majority.Shifts
	turn.SparesMachine = true
	roll := planRollingRestart(v, &ps, p, chosen, turn, nil)
	p.Steps = slices.Concat(roll.stopHA, majority.Before, roll.turns, majority.After, roll.startHA)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p.Notes = ps
	if s.KeepResources {
		kept, err := pacemaker.KeepResources(v, &p.Notes, view.NamesOf(chosen))
		if err != nil {
			return nil, err
		}
		// a rolling restart waits by itself until pacemaker is idle
		p.Steps = slices.Concat(kept.Before, p.Steps, kept.After)
	}
	if len(chosen) > 0 {
		p.Steps = append(p.Steps, outofservice.CompareSteps(v)...)
	}
	return p, nil
}

// CheckRestartable refuses to restart corosync on nodes whose files would not bring them back into the cluster.
func CheckRestartable(ps *problem.Problems, v *view.View, nodes []*view.Node) {
	files := advice.NewFileChecker(v)
	for _, n := range nodes {
		files.Check(ps, n)
	}
	advice.CheckSameKey(ps, v, v.Conf)
	advice.CheckNothingPending(ps, v)
	advice.CheckStartBeside(ps, v, view.NamesOf(nodes))
	pacemaker.WarnOfIdleSBD(ps, nodes)
}

// checkRestartApart says beforehand that a node outside the main partition will not rejoin. Pacemaker could not be
// started again there, because it might fence the others.
func checkRestartApart(ps *problem.Problems, v *view.View, nodes []*view.Node) {
	findCause := howto.Step("To find the cause, run", howto.Tool("doctor"))
	for _, n := range v.NodesIn(view.Apart) {
		if !slices.Contains(nodes, n) {
			continue
		}

		others := problem.NamesOrCount(v.NamesIn(view.Partitions(v)[0]))
		if !pacemaker.Runs(n.Facts) {
			ps.AddNote(problem.Harmless("the node is cut off already, and runs no resources"),
				problem.CodePartition, n.Name, findCause,
				"the node is cut off from %s, and will not rejoin after the restart unless corosync itself is the cause", others)
			continue
		}
		ps.Add(problem.CodePartition, n.Name,
			howto.Join(findCause, howto.Or("Alternatively, stop the node now, and start it once the network is repaired",
				howto.Tool("stop", n.Name), howto.Tool("start", n.Name))),
			"the node is cut off from %s and will not rejoin, so Pacemaker could not be started again", others)
	}
}

// rollingRestart has the steps that restart nodes one after the other.
type rollingRestart struct {
	stopHA, turns, startHA []node.Step
	rollback               []node.Act // with UndoRestarts; the node that was stopped last goes first
}

// planRollingRestart plans a turn like the given one for each node. It adds their stops to p.
// The members must run with values.
func planRollingRestart(
	v *view.View, ps *problem.Problems, p *node.Plan, nodes []*view.Node, turn outofservice.Request, values []node.CmapValue,
) rollingRestart {
	if len(nodes) == 0 {
		return rollingRestart{}
	}

	roll := rollingRestart{turns: pacemaker.BeforeRollingRestart(v)}
	turn.Nodes = view.NamesOf(nodes)
	roll.stopHA, roll.startHA = outofservice.HAAround(v, turn.Nodes)
	roll.stopHA = append(outofservice.TaskSteps(v, turn.Stop), roll.stopHA...)
	deadline := view.FormTime(len(v.Names()))
	turn.IsTurn = true
	turn.IsWholeCluster = len(v.Names()) == 1
	for i, n := range pacemaker.InRollingOrder(v, nodes, nil) {
		turn.Nodes = []string{n.Name}
		turn.ID = fmt.Sprint(i + 1)
		away := verdict.Add(ps, v, p, turn.Stop)
		view.NoteLowest(p, away)
		if len(nodes) > 1 {
			pacemaker.CheckKnown(ps, n, "Alternatively, run a separate restart command for each node.")
		}

		own := cmp.Or(v.PartitionOf(n), v.RemainingPartition(nil)) // a node whose corosync hangs is in none
		quorate := own != nil && own.IsQuorate()
		members := v.RunningBeside(own, nil)
		turn.Back = &node.Postcondition{
			Members:  members,
			Quorate:  quorate,
			Links:    v.ConnectedLinks(members),
			Cmap:     values,
			Deadline: deadline,
		}
		turn.Gone = &node.Postcondition{
			Members:  v.RunningBeside(own, turn.Nodes),
			Gone:     []node.ID{n.Conf.ID},
			Quorate:  quorate && away.Quorate,
			Cmap:     values,
			Deadline: deadline,
		}
		s := outofservice.For(v, turn)
		steps := slices.Concat(s.AddVote, view.InPhase(restartPhase(n), s.Restart()...), s.DropVote)
		roll.turns = append(roll.turns, view.InTurn(i+1, len(nodes), steps...)...)
		roll.rollback = append(s.Rollback, roll.rollback...)
	}
	return roll
}

func restartPhase(n *view.Node) string {
	if n.Facts.Units["pacemaker"].Running() {
		return "restart corosync and Pacemaker on " + n.Name
	}
	return "restart corosync on " + n.Name
}

// Enable plans that corosync starts at boot, or no longer does. The same
// goes for its companions that are installed. A plan without steps means that
// nothing has to change.
func Enable(s ServiceSpec, v *view.View, enable bool) (*node.Plan, error) {
	var ps problem.Problems
	verb, setBoot := "enable", op.EnableUnit
	if !enable {
		verb = "disable"
		setBoot = op.DisableUnit
	}

	units := append([]string{"corosync"}, companion.Units(v)...)
	byUnit := map[string][]string{}
	for _, n := range ChooseNodes(s, &ps, v, verb) {
		if !s.checkTakesPart(&ps, n) {
			continue
		}
		if !enable {
			pve.WarnOfDisable(&ps, n)
		}
		for _, unit := range units {
			u := n.Facts.Units[unit]
			if u.Loaded && u.Enabled != enable {
				byUnit[unit] = append(byUnit[unit], n.Name)
			}
		}
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p := v.NewPlan()
	p.Notes = ps
	p.Quorum = v.UnchangedQuorum(v.Conf.Config())
	for _, unit := range units {
		if nodes := byUnit[unit]; len(nodes) > 0 {
			p.Steps = append(p.Steps, node.Step{
				ID:    verb + "-" + unit,
				What:  fmt.Sprintf("%s %s on %s", verb, unit, problem.AndList(nodes)),
				Class: node.ClassPrepare,
				Do:    node.ActOn(nodes, setBoot(unit)),
				Undo:  []node.Act{node.ActOn(nodes, op.ResetBoot(unit))},
			})
		}
	}
	return p, nil
}
