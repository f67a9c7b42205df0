// Package votequorum is a model of what corosync's votequorum knows on each node of a cluster, and of how starts, stops,
// reloads and other events change that. It is pure: an event takes a State and returns the states that can follow.
// There are several where the order of messages or the choice of the arbiter matters.
//
// The source is exec/votequorum.c of corosync 3.1.9, whose functions the comments name. The model has no clock. It
// does not know that corosync takes time to notice a failure, nor that it exits if its config_version is behind.
package votequorum

import (
	"cmp"
	"slices"

	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// ID is a corosync node id.
type ID = uint32

// State is a cluster at one moment. Its methods never change it.
type State struct {
	machines      []machine // sorted by id
	isArbiterDown bool
}

// machine is a node, whether or not corosync runs there.
type machine struct {
	id        ID
	partition ID    // the lowest id among its members; 0: corosync is not running
	file      *File // its corosync.conf; nil: it has none
	*daemon         // shared between equal nodes and between states, so only edit may change it
}

// Equal reports whether two states are the same, and so have the same future.
func (s State) Equal(other State) bool {
	return s.isArbiterDown == other.isArbiterDown && slices.EqualFunc(s.machines, other.machines, func(a, b machine) bool {
		return a.id == b.id && a.partition == b.partition && a.file == b.file && (a.daemon == b.daemon || *a.daemon == *b.daemon)
	})
}

// Distinct returns the states without repetitions.
func Distinct(states []State) []State {
	var distinct []State
	for _, s := range states {
		if !slices.ContainsFunc(distinct, s.Equal) {
			distinct = append(distinct, s)
		}
	}
	return distinct
}

// Then returns the states that an event can make of any of the given ones.
func Then(states []State, event func(State) []State) []State {
	var next []State
	for _, s := range states {
		next = append(next, event(s)...)
	}
	return Distinct(next)
}

func (s State) clone() State {
	s.machines = slices.Clone(s.machines)
	return s
}

func (s State) search(id ID) (index int, isFound bool) {
	if i := id - 1; i < ID(len(s.machines)) && s.machines[i].id == id { // most clusters number their nodes from 1
		return int(i), true
	}

	low, high := 0, len(s.machines) // slices.BinarySearchFunc would make a call for each machine that it looks at
	for low < high {
		if middle := (low + high) / 2; s.machines[middle].id < id {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, low < len(s.machines) && s.machines[low].id == id
}

// machine returns a node for reading. An unknown node has no file and does not run.
func (s State) machine(id ID) *machine {
	if i, isFound := s.search(id); isFound {
		return &s.machines[i]
	}
	return &machine{id: id, daemon: &daemon{}}
}

// edit returns a node of a cloned state, with a daemon of its own that may be changed.
func (s *State) edit(id ID) *machine {
	m := s.entry(id)
	own := *m.daemon
	m.daemon = &own
	return m
}

// entry returns a node of a cloned state, and adds it if it is unknown. Its daemon may be replaced, but not changed.
func (s *State) entry(id ID) *machine {
	i, isFound := s.search(id)
	if !isFound {
		s.machines = slices.Insert(s.machines, i, machine{id: id, daemon: &daemon{}})
	}
	return &s.machines[i]
}

// IsRunning reports whether corosync runs on a node.
func (s State) IsRunning(id ID) bool { return s.machine(id).partition != 0 }

// AreTogether reports whether two nodes are members of the same partition.
func (s State) AreTogether(a, b ID) bool {
	return s.IsRunning(a) && s.machine(a).partition == s.machine(b).partition
}

// IsQuorate reports whether a node has quorum. The members of one partition can disagree on that.
func (s State) IsQuorate(id ID) bool { return s.machine(id).isQuorate }

// RunsDevice reports whether corosync-qdevice runs on a node.
func (s State) RunsDevice(id ID) bool { return s.machine(id).runsDevice }

// HasDeviceVote reports whether a node counts the votes of the quorum device.
func (s State) HasDeviceVote(id ID) bool { return s.machine(id).hasDeviceVote }

// VotesOf returns the votes of a running node.
func (s State) VotesOf(id ID) int { return s.machine(id).votes }

// IsWaiting reports whether wait_for_all withholds quorum from a node.
func (s State) IsWaiting(id ID) bool { return s.machine(id).isWaiting }

// FileOf returns the corosync.conf of a node, or nil.
func (s State) FileOf(id ID) *File { return s.machine(id).file }

// Members returns the partition of a node, sorted, or nil if corosync does not run there.
func (s State) Members(id ID) []ID {
	partition := s.machine(id).partition
	if partition == 0 {
		return nil
	}

	members := make([]ID, 0, len(s.machines))
	for i := range s.machines {
		if m := &s.machines[i]; m.partition == partition {
			members = append(members, m.id)
		}
	}
	return slices.Clip(members)
}

// Partitions returns all memberships. Those with quorum come first, and larger ones before smaller ones.
func (s State) Partitions() [][]ID {
	var partitions [][]ID
	for _, m := range s.machines {
		if m.partition != 0 && m.partition == m.id {
			partitions = append(partitions, s.Members(m.id))
		}
	}

	weight := func(members []ID) int {
		if s.HasQuorum(members) {
			return len(members) + len(s.machines)
		}
		return len(members)
	}
	slices.SortStableFunc(partitions, func(a, b []ID) int { return cmp.Compare(weight(b), weight(a)) })
	return partitions
}

// HasQuorum reports whether any of the nodes has quorum.
func (s State) HasQuorum(ids []ID) bool { return slices.ContainsFunc(ids, s.IsQuorate) }

// HasTwoQuorums reports whether there is a split brain.
func (s State) HasTwoQuorums() bool { return len(lists.Filter(s.Partitions(), s.HasQuorum)) > 1 }

// RestsOnTie reports whether a node with this tally has quorum only by the tie breaker.
func RestsOnTie(t quorum.Tally) bool { return t.Quorate && !HasEnoughVotes(t) }

// Tally returns the votes as a node counts them. It is zero if corosync does not run there.
func (s State) Tally(id ID) quorum.Tally {
	members := s.Members(id)
	if members == nil {
		return quorum.Tally{}
	}
	rc := s.receiverAt(id)
	return rc.tally(rc.count())
}

// Dip returns the votes at the first moment at which a node lost quorum, even if it has regained it since.
// It covers the events since Settled.
func (s State) Dip(id ID) (tally quorum.Tally, hasDipped bool) {
	dip := s.machine(id).dip
	return dip, dip != quorum.Tally{}
}

// HasGained reports whether a node has got quorum in a change of votes since Settled, even if it has lost it again.
func (s State) HasGained(id ID) bool { return s.machine(id).hasGained }

// Settled returns the state without its memory of dips and gains.
func (s State) Settled() State {
	remembers := func(m machine) bool { return m.hasGained || m.dip != quorum.Tally{} }
	if !slices.ContainsFunc(s.machines, remembers) {
		return s
	}

	s = s.clone()
	for _, m := range s.machines {
		if remembers(m) {
			own := s.edit(m.id)
			own.dip, own.hasGained = quorum.Tally{}, false
		}
	}
	return s
}

func (m *machine) actorState() actorState {
	return actorState{daemon: *m.daemon, partition: m.partition, heard: m.votes}
}

// receiverAt returns a running node with what it knows of its members.
func (s State) receiverAt(id ID) *receiver {
	r := s.roundOf(s.Members(id))
	rc := r.newReceiver()
	rc.become(r.actorOf(id))
	return rc
}

func (r *round) actorOf(id ID) int {
	return slices.IndexFunc(r.actors, func(a actor) bool { return slices.Contains(a.ids, id) })
}

// after returns the state in which the members of a round have these daemons, and form one partition.
func (s State) after(r *round, daemons []daemon) State {
	s = s.clone()
	for i := range r.actors {
		for _, id := range r.actors[i].ids {
			m := s.entry(id)
			m.daemon, m.partition = &daemons[i], r.membership[0]
		}
	}
	return s
}

func (s State) afterEach(r *round, results [][]daemon) []State {
	states := make([]State, len(results))
	for i, daemons := range results {
		states[i] = s.after(r, daemons)
	}
	return states
}
