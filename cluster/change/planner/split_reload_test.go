package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/lists"
	"clusterctl/test/clustertest"
	"clusterctl/test/sim"
)

// If the network splits while a reload is on its way, the reload reaches only one side. This sweep plays the plans that
// change votes on the model of votequorum, and splits the members in every way before each Op, also during the rollback.
func TestSweepOfSplitReloads(t *testing.T) {
	for _, c := range sweptClusters() {
		for _, k := range []hostKind{plainHosts, fencedHosts, pveHosts} {
			if k.isPVE && len(c.settings) > 0 {
				continue
			}
			t.Run(fmt.Sprintf("%s/%s", c, k.name), func(t *testing.T) {
				w := c.form(t, k)
				v := k.on(w.View(t))
				planned := 0
				for _, command := range sweptCommands(v, k.fresh(w, c.nodes)) {
					p, err := command.plan()
					if err != nil {
						continue
					}
					planned++
					found := newSplitSweep(v, p, k.name == fencedHosts.name || command.asksForTwoNode).run()
					isForeseen := slices.ContainsFunc(p.Notes, func(note problem.Problem) bool {
						return note.Code == problem.CodeSecondQuorum && note.Harm != "second-quorum:two_node" // that is about later splits
					})
					mayLackSafeOrder := strings.Contains(command.line, "votes=") && len(c.settings) > 0 // other commands must need no consent
					switch {
					case found != "" && (!isForeseen || !mayLackSafeOrder):
						t.Errorf("%s: %s", command.line, found)
					case found == "" && isForeseen:
						t.Errorf("%s: a needless warning: %v", command.line, p.Notes)
					case slices.Contains(p.Notes.AcceptWords(), string(problem.CodeSecondQuorum)):
						t.Errorf("%s: the consent would cover every node: %v", command.line, p.Notes)
					}
				}
				if planned == 0 {
					t.Error("every command is refused")
				}
			})
		}
	}
}

type sweptCluster struct {
	nodes     int
	algorithm string // of the quorum device
	settings  []string
}

func sweptClusters() []sweptCluster {
	return []sweptCluster{
		{nodes: 1}, {nodes: 3}, {nodes: 4}, {nodes: 5},
		{nodes: 2},
		{nodes: 2, settings: []string{"quorum.two_node="}},
		{nodes: 2, algorithm: "ffsplit"}, {nodes: 4, algorithm: "ffsplit"},
		{nodes: 2, algorithm: "lms"}, {nodes: 3, algorithm: "lms"}, {nodes: 5, algorithm: "lms"},
		{nodes: 3, settings: []string{"nodelist.node[n1].quorum_votes=2"}},
		{nodes: 3, settings: []string{"nodelist.node[n3].quorum_votes=3"}},
		{nodes: 3, settings: []string{"quorum.auto_tie_breaker=1"}},
		{nodes: 4, settings: []string{"quorum.auto_tie_breaker=1"}},
		{nodes: 4, settings: []string{"quorum.last_man_standing=1", "quorum.wait_for_all=1"}},
	}
}

func (c sweptCluster) String() string {
	return strings.Join(strings.Fields(fmt.Sprint(c.nodes, " nodes ", c.algorithm, " ", strings.Join(c.settings, " "))), " ")
}

// form returns the running cluster, and two spare machines.
func (c sweptCluster) form(t *testing.T, k hostKind) *clustertest.World {
	var w *clustertest.World
	if k.isPVE {
		w = clustertest.WithPVE(t, c.nodes, c.nodes+2)
	} else {
		w = clustertest.Running(t, c.nodes, c.nodes+2, clustertest.Setting(c.settings...))
	}
	w.Trouble = nil
	if c.algorithm != "" {
		if err := w.Device(c.algorithm, clustertest.NodeNames(1, c.nodes)...); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

type sweptCommand struct {
	line           string
	plan           func() (*node.Plan, error)
	asksForTwoNode bool
}

func sweptCommands(v *view.View, spares []*node.Facts) []sweptCommand {
	var all []sweptCommand
	add := func(line string, plan func() (*node.Plan, error)) {
		all = append(all, sweptCommand{line, plan, strings.Contains(line, "two_node=1")})
	}

	names := v.Names()
	last := names[len(names)-1]
	for from := 1; from < len(names); from++ {
		leaving := names[from:]
		add("delnode "+strings.Join(leaving, " "), func() (*node.Plan, error) { return planner.Delete(planner.DeleteSpec{Nodes: leaving}, v) })
	}
	add("delnode n1", func() (*node.Plan, error) { return planner.Delete(planner.DeleteSpec{Nodes: names[:1]}, v) })
	add("park "+last, func() (*node.Plan, error) {
		return planner.Park(planner.ParkSpec{Nodes: []string{last}}, v, guest.Inventory{})
	})

	first, second := spares[0].Node, spares[1].Node
	for _, joining := range [][]string{{first}, {first, second}, {first + ",votes=3"}} {
		r := clustertest.Request(joining...)
		add("add "+strings.Join(joining, " "), func() (*node.Plan, error) {
			return planner.Add(planner.AddSpec{Nodes: r.Nodes, Links: r.Links}, v, spares[:len(joining)], clustertest.Key, pacemaker.Handover{})
		})
	}

	add("qdevice remove", func() (*node.Plan, error) { return planner.RemoveDevice(false, v) })
	for _, algorithm := range []string{"ffsplit", "lms"} {
		add("qdevice add --algorithm "+algorithm, func() (*node.Plan, error) {
			sound := clustertest.DeviceAnswers(v)[0]
			host := node.PlanNode{Name: sim.ArbiterName, Addresses: []string{sim.ArbiterName}}
			spec := planner.DeviceSpec{Host: host, Address: sim.ArbiterName, Algorithm: algorithm, TLS: "on", Force: true}
			return planner.AddDevice(spec, v, sound.Arbiter, sound.Members)
		})
	}

	votesOf := func(name string, votes int) string {
		return fmt.Sprintf("nodelist.node[%s].quorum_votes=%d", name, votes)
	}
	for _, settings := range [][]string{
		{votesOf(last, 0)}, {votesOf(last, 2)}, {votesOf(last, 5)}, {votesOf("n1", 3), votesOf(last, 0)}, {votesOf("n1", 0), votesOf(last, 0)},
		{"quorum.two_node=1"}, {"quorum.two_node="}, {votesOf(last, 0), "quorum.two_node=1"},
	} {
		add("conf set "+strings.Join(settings, " "), func() (*node.Plan, error) {
			return planner.Conf(planner.ConfSpec{What: "change the votes", Edit: clustertest.Setting(settings...)}, v)
		})
	}
	return all
}

// splitSweep plays one plan.
type splitSweep struct {
	model *quorumcheck.Cluster
	plan  *node.Plan

	// With two_node, a split gives two quorums by design. A pair may get it only if it has fencing, or on request.
	hadTwoNode, mayGetTwoNode bool
}

func newSplitSweep(v *view.View, p *node.Plan, mayGetTwoNode bool) splitSweep {
	return splitSweep{v.QuorumModel(), p, v.Conf.Config().Quorum.TwoNode, mayGetTwoNode}
}

// run describes the first second quorum that it finds.
func (s splitSweep) run() string {
	states := []votequorum.State{s.model.State}
	for i, step := range s.plan.Steps {
		if found := s.splitDuring(states, step.Do); found != "" {
			return fmt.Sprintf("step %s (%s): %s", step.ID, step.What, found)
		}
		states, _ = s.model.Continue(s.plan, states, step.Do)
		if sides := s.splitAnyway(states); sides != "" && !s.hadTwoNode && !s.mayGetTwoNode {
			return fmt.Sprintf("after step %s (%s), a split gives quorum to %s", step.ID, step.What, sides)
		}
		if !quorumcheck.ChangesVotes(step.Do) {
			continue
		}

		back := states
		first, _ := s.plan.FirstToUndo(i)
		for _, undone := range slices.Backward(s.plan.Steps[min(first, i+1) : i+1]) {
			for _, act := range undone.Undo {
				if found := s.splitReload(back, act); found != "" {
					return fmt.Sprintf("undo of %s after step %s: %s", undone.ID, step.ID, found)
				}
				back, _ = s.model.Continue(s.plan, back, act)
			}
		}
	}
	return ""
}

// splitDuring is splitReload, and also splits the members before each change of votes that precedes the reload. These reach
// the side of the node that sends them.
func (s splitSweep) splitDuring(states []votequorum.State, act node.Act) string {
	if found := s.splitReload(states, act); found != "" || !op.HasEffect(act.Ops, op.Reloads) {
		return found
	}

	for i := range slices.IndexFunc(act.Ops, isReload) {
		ready, _ := s.model.Continue(s.plan, states, node.ActOn(act.Nodes, act.Ops[:i]...))
		for _, state := range ready {
			for _, side := range sidesOf(state) {
				_, witnesses := s.model.Continue(s.plan, state.Join(side...), node.ActOn(act.Nodes[:1], act.Ops[i:]...))
				if len(witnesses.Of(quorumcheck.SecondQuorum)) > 0 {
					return fmt.Sprintf("a second quorum if %v are split off before Op %d", s.model.NamesOf(side), i)
				}
			}
		}
	}
	return ""
}

func isReload(o op.Op) bool { return op.EffectOf(o, true) == op.Reloads }

// splitReload lets the reload of an act reach each subset of the members, which is split off at that moment.
func (s splitSweep) splitReload(states []votequorum.State, act node.Act) string {
	at := slices.IndexFunc(act.Ops, isReload)
	if at < 0 {
		return ""
	}

	ready, _ := s.model.Continue(s.plan, states, node.ActOn(act.Nodes, act.Ops[:at]...))
	for _, state := range ready {
		for _, side := range sidesOf(state) {
			split := state.Join(side...)
			if slices.ContainsFunc(split, votequorum.State.HasTwoQuorums) || s.isPairGettingTwoNode(state, side[0]) {
				continue
			}
			for _, after := range votequorum.Then(split, func(s votequorum.State) []votequorum.State { return s.Reload(side[0], act.Waits) }) {
				if after.HasTwoQuorums() {
					quorate := after.Partitions()
					return fmt.Sprintf("if it reaches only %v, both %v and %v have quorum",
						s.model.NamesOf(side), s.model.NamesOf(quorate[0]), s.model.NamesOf(quorate[1]))
				}
			}
		}
	}
	return ""
}

// isPairGettingTwoNode reports whether no votes are left but those of the two nodes that are about to load two_node.
func (s splitSweep) isPairGettingTwoNode(state votequorum.State, member node.ID) bool {
	members := state.Members(member)
	voters := lists.Filter(members, func(id node.ID) bool { return state.VotesOf(id) > 0 })
	return s.mayGetTwoNode && state.FileOf(member).Config().Quorum.TwoNode && len(voters) <= 2 && !slices.ContainsFunc(members, state.HasDeviceVote)
}

// splitAnyway names two sides that have quorum after a split, although no reload is on its way.
func (s splitSweep) splitAnyway(states []votequorum.State) string {
	for _, state := range states {
		for _, side := range sidesOf(state) {
			if slices.ContainsFunc(state.Join(side...), votequorum.State.HasTwoQuorums) {
				return fmt.Sprintf("%v and %v", s.model.NamesOf(side), s.model.NamesOf(lists.Without(state.Members(side[0]), side)))
			}
		}
	}
	return ""
}

// sidesOf returns every proper subset of the main partition.
func sidesOf(state votequorum.State) [][]node.ID {
	partitions := state.Partitions()
	if len(partitions) == 0 {
		return nil
	}

	sides := [][]node.ID{nil}
	for _, id := range partitions[0] {
		for _, side := range sides {
			sides = append(sides, append(slices.Clone(side), id))
		}
	}
	return sides[1 : len(sides)-1]
}
