package quorumcheck_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// This file searches the model for a safe order of acts, breadth first. It knows nothing of the planners.

const unlisted = -1

// rules are the part of a corosync.conf that the sweep's commands change.
type rules struct {
	votes     [6]int // by node id
	twoNode   bool
	algorithm string // of the quorum device; "": there is none
}

func rulesOf(conf corosyncconf.Config) rules {
	r := rules{twoNode: conf.Quorum.TwoNode}
	for id := range r.votes {
		r.votes[id] = unlisted
	}
	for _, n := range conf.Nodes {
		r.votes[n.ID] = n.Votes
	}
	if conf.Quorum.Device != nil {
		r.algorithm = conf.Quorum.Device.Algorithm
	}
	return r
}

func (r rules) listed() (ids []node.ID) {
	for id, votes := range r.votes {
		if votes != unlisted {
			ids = append(ids, node.ID(id))
		}
	}
	return ids
}

func (r rules) file(t *testing.T) *votequorum.File {
	t.Helper()
	var text strings.Builder
	text.WriteString("nodelist {\n")
	for _, id := range r.listed() {
		fmt.Fprintf(&text, "node {\nring0_addr: n%d\nnodeid: %d\nquorum_votes: %d\n}\n", id, id, r.votes[id])
	}
	text.WriteString("}\nquorum {\nprovider: corosync_votequorum\n")
	if r.twoNode {
		text.WriteString("two_node: 1\n")
	}
	if r.algorithm != "" {
		fmt.Fprintf(&text, "device {\nmodel: net\nnet {\nalgorithm: %s\n}\n}\n", r.algorithm)
	}
	f := parse(t, text.String()+"}\n")
	return votequorum.NewFile(f, f.Config())
}

// search is a request, and the state in which it was refused.
type search struct {
	t       *testing.T
	start   votequorum.State
	members []node.ID // of the quorate partition

	from, to                       rules
	mustReload                     bool
	starting, stopping, restarting []node.ID
	via                            node.ID // sets the expected votes
	expected                       int
}

// position is where a sequence of acts leads.
type position struct {
	acts   []string
	loaded rules
	states []votequorum.State
	passed []votequorum.State // the states since the start
}

type act struct {
	name  string
	loads *rules
	play  func(votequorum.State) []votequorum.State // it returns nothing if corosync refuses
}

// longestOrder bounds the search. Adding a node beside a dead one takes four acts.
const longestOrder = 5

// findOrder returns acts that reach the goal, or nil. Members that stay keep quorum all the way, no second partition gets it,
// and no state on the way is more fragile than both ends.
func (s search) findOrder() []string {
	if len(s.keepers()) == 0 {
		return nil
	}
	if len(s.restarting) > 0 {
		return s.findRestarts()
	}

	acts := s.acts()
	queue := []position{{loaded: s.from, states: []votequorum.State{s.start}}}
	for i := 0; i < len(queue) && len(queue[i].acts) < longestOrder; i++ {
		for _, a := range acts {
			next, isSafe := s.play(queue[i], a)
			if !isSafe {
				continue
			}
			if s.isGoal(next, a) {
				all := lists.SortedSet(slices.Concat(s.members, s.starting))
				if !quorumcheck.IsFragile(all, queue[0].states, queue[i].passed, next.states) {
					return next.acts
				}
				continue
			}
			isKnown := func(p position) bool { return slices.EqualFunc(p.states, next.states, votequorum.State.Equal) }
			if !slices.ContainsFunc(queue, isKnown) {
				queue = append(queue, next)
			}
		}
	}
	return nil
}

// findRestarts requires that the others can spare each node, and that it can start again.
func (s search) findRestarts() []string {
	var order []string
	for _, id := range s.restarting {
		turn := s
		turn.stopping = []node.ID{id}
		if len(turn.keepers()) == 0 {
			return nil
		}
		stopped, canStop := turn.play(position{states: []votequorum.State{s.start}}, stopAct(id))
		started, canStart := turn.play(stopped, turn.startAct(id))
		if !canStop || !canStart {
			return nil
		}
		order = append(order, started.acts...)
	}
	return order
}

func (s search) keepers() []node.ID { return lists.Without(s.members, s.stopping) }

func (s search) play(from position, a act) (next position, isSafe bool) {
	next = position{acts: append(slices.Clone(from.acts), a.name), loaded: from.loaded}
	if a.loads != nil {
		next.loaded = *a.loads
	}

	for _, before := range from.states {
		states := a.play(before)
		if len(states) == 0 || slices.ContainsFunc(states, s.isHarmed) {
			return next, false
		}
		for _, after := range states {
			next.states = append(next.states, after.Settled())
		}
	}
	next.states = votequorum.Distinct(next.states)
	next.passed = slices.Concat(from.passed, next.states)
	return next, true
}

func (s search) isHarmed(state votequorum.State) bool {
	return state.HasTwoQuorums() || slices.ContainsFunc(s.keepers(), func(id node.ID) bool {
		_, hasDipped := state.Dip(id)
		return hasDipped || !state.IsQuorate(id)
	})
}

// isGoal requires a change of the file to end with a reload, so that no vote that was set at runtime is left.
func (s search) isGoal(p position, last act) bool {
	if s.changesFile() && (last.loads == nil || p.loaded != s.to) {
		return false
	}
	state := p.states[0]
	if s.expected > 0 { // lowering them without getting quorum helps nobody, and lets the next node that joins cause a split brain
		tally := state.Tally(s.via)
		isLowered := func(id node.ID) bool { return s.expected < s.start.Tally(id).Expected }
		return tally.Expected == s.expected && (tally.Quorate || !slices.ContainsFunc(state.Members(s.via), isLowered))
	}
	return !slices.ContainsFunc(s.stopping, state.IsRunning) && len(lists.Filter(s.starting, state.IsRunning)) == len(s.starting)
}

func (s search) changesFile() bool { return s.from != s.to || s.mustReload }

// acts returns the kinds of acts that the command has.
func (s search) acts() []act {
	var acts []act
	for _, id := range s.stopping {
		acts = append(acts, stopAct(id))
	}
	for _, id := range s.starting {
		acts = append(acts, s.startAct(id))
	}
	if s.expected > 0 {
		acts = append(acts, expectAct(s.via, s.expected))
	}
	if !s.changesFile() {
		return acts
	}

	via := s.keepers()[0]
	for _, r := range s.rulesOnTheWay() {
		file := r.file(s.t)
		acts = append(acts, act{fmt.Sprint("reload ", r), &r, func(state votequorum.State) []votequorum.State {
			return state.Install(file, slices.Concat(s.members, s.starting)...).Reload(via, false)
		}})
	}
	// Expecting fewer votes than either file says would force quorum, which only the admin may do.
	before, after := s.from.file(s.t).Config().ExpectedVotes(), s.to.file(s.t).Config().ExpectedVotes()
	for votes := min(before, after); votes <= max(before, after); votes++ {
		acts = append(acts, expectAct(via, votes))
	}
	for id, votes := range s.to.votes {
		if votes != s.from.votes[id] {
			acts = append(acts, act{name: fmt.Sprint("set the votes of n", id), play: func(state votequorum.State) []votequorum.State {
				return ifAccepted(state.SetVotes(via, node.ID(id), max(votes, 0)))
			}})
		}
	}
	return acts
}

// rulesOnTheWay returns the goal, and the files in which a node that comes or goes is listed without a vote. A quorum device
// does not work with those.
func (s search) rulesOnTheWay() []rules {
	all := []rules{s.to}
	for _, id := range slices.Concat(s.starting, s.stopping) {
		for _, r := range []rules{s.from, s.to} {
			if r.votes[id] = 0; r.algorithm == "" {
				all = lists.AppendNew(all, r)
			}
		}
	}
	return all
}

func stopAct(id node.ID) act {
	return act{name: fmt.Sprint("stop n", id), play: func(state votequorum.State) []votequorum.State { return state.Stop(id) }}
}

// startAct lets a node join the quorate partition. It is not safe if the node would give another partition quorum instead.
func (s search) startAct(id node.ID) act {
	return act{name: fmt.Sprint("start n", id), play: func(state votequorum.State) []votequorum.State {
		alone := state.Start(id)
		if state.IsRunning(id) || !alone.IsRunning(id) {
			return nil
		}
		for _, members := range alone.Partitions() {
			if slices.ContainsFunc(alone.Join(append(members, id)...), votequorum.State.HasTwoQuorums) {
				return nil
			}
		}

		joined := alone.Join(append(state.Members(s.keepers()[0]), id)...)
		return votequorum.Then(joined, func(state votequorum.State) []votequorum.State { return state.SetDevice(true, id) })
	}}
}

func expectAct(via node.ID, votes int) act {
	return act{name: fmt.Sprint("expect ", votes), play: func(state votequorum.State) []votequorum.State {
		state, isAccepted := state.Expect(via, votes)
		if state.IsWaiting(via) {
			state = state.CancelWait(via)
		}
		return ifAccepted(state, isAccepted)
	}}
}

func ifAccepted(state votequorum.State, isAccepted bool) []votequorum.State {
	if !isAccepted {
		return nil
	}
	return []votequorum.State{state}
}
