package quorumcheck

import (
	"math"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// Partition is a membership, in each state that the model allows. It answers questions that need no plan.
type Partition struct {
	states  []votequorum.State
	members []node.ID
	last    quorum.Tally // the expected and required votes to report if there are no members
}

// PartitionOf returns the partition that consists of those of the nodes that are running.
func (c *Cluster) PartitionOf(ids []node.ID) Partition {
	p := Partition{states: []votequorum.State{c.State}, members: lists.Filter(ids, c.State.IsRunning)}
	p.last.Expected = c.conf.Config().ExpectedVotes()
	return p
}

// AssumePartition returns members as they are right after they have loaded conf, if they had quorum before.
// The quorum device votes where its algorithm lets it.
func AssumePartition(conf corosyncconf.Config, members []node.Member) Partition {
	isMember := map[node.ID]bool{}
	for _, m := range members {
		isMember[m.ID] = true
	}

	var ids []node.ID
	conf.Nodes = slices.Clone(conf.Nodes)
	for i := range conf.Nodes {
		n := &conf.Nodes[i]
		isPresent := isMember[n.ID]
		if n.ID == 0 {
			n.ID = standInID(i)
		}
		if isPresent {
			ids = append(ids, n.ID)
		}
	}

	states := votequorum.State{}.Install(votequorum.FileWith(conf), ids...).AssumeSplitOff(ids, votequorum.AsInFile)
	if voting := lists.Filter(states, func(s votequorum.State) bool { return s.HasDeviceVote(ids[0]) }); len(voting) > 0 {
		states = voting
	}
	return Partition{states, ids, quorum.Tally{Expected: conf.ExpectedVotesWith(0), Quorum: votequorum.QuorumAtStart(conf)}}
}

// standInID is the id of the node at an index of the nodelist, if the id that corosync derives for it is not known.
func standInID(index int) node.ID { return math.MaxUint32 - node.ID(index) }

// Tally returns the votes that the members count in the worst case.
func (p Partition) Tally() quorum.Tally {
	if len(p.members) == 0 {
		return p.last
	}
	return WorstTally(p.states, p.members)
}

func (p Partition) then(event func(votequorum.State) []votequorum.State) Partition {
	p.states = votequorum.Then(p.states, event)
	return p
}

// Without returns what is left after some members have failed at once.
func (p Partition) Without(ids ...node.ID) Partition {
	now := p.Tally()
	p.last = quorum.Tally{Expected: now.Expected, Quorum: now.Quorum}
	p.members = lists.Without(p.members, ids)
	return p.withoutVotelessClients().then(func(s votequorum.State) []votequorum.State { return s.Stop(ids...) })
}

// withoutVotelessClients stops corosync-qdevice where it does not vote. Such a member may be unable to reach the arbiter, so it
// is not taken to get the vote later.
func (p Partition) withoutVotelessClients() Partition {
	return p.then(func(s votequorum.State) []votequorum.State {
		return stopClients(s, lists.Filter(p.members, func(id node.ID) bool { return !s.HasDeviceVote(id) }))
	})
}

func stopClients(s votequorum.State, ids []node.ID) []votequorum.State {
	if ids = lists.Filter(ids, s.RunsDevice); len(ids) == 0 {
		return []votequorum.State{s}
	}
	return s.SetDevice(false, ids...)
}

// WithDeviceOnlyOn returns the partition after all members but these have lost the quorum device.
func (p Partition) WithDeviceOnlyOn(ids ...node.ID) Partition {
	others := lists.Without(p.members, ids)
	return p.then(func(s votequorum.State) []votequorum.State { return stopClients(s, others) })
}

// WithoutDevice returns the partition after it has lost the quorum device.
func (p Partition) WithoutDevice() Partition { return p.WithDeviceOnlyOn() }

// Expecting returns the partition after corosync-quorumtool -e, and whether corosync accepts that.
func (p Partition) Expecting(votes int) (after Partition, isAccepted bool) {
	if len(p.members) == 0 {
		return p, false
	}

	isAccepted = true
	after = p.then(func(s votequorum.State) []votequorum.State {
		next, ok := s.Expect(p.members[0], votes)
		isAccepted = isAccepted && ok
		return []votequorum.State{next}
	})
	return after, isAccepted
}

// TallyAfterStart returns the votes after nodes have started with the cluster's file and joined a partition, which may be empty.
// The nodes that have just started can count otherwise than its members, for example if those expect fewer votes.
func (c *Cluster) TallyAfterStart(partition []node.ID, starting []string) (onMembers, onStarted quorum.Tally) {
	before := c.PartitionOf(partition)
	ids := slices.DeleteFunc(c.IDsOf(starting), c.State.IsRunning)
	alone := c.State.Install(c.conf, ids...).Start(ids...)
	if ids = lists.Filter(ids, alone.IsRunning); len(ids) == 0 {
		return before.Tally(), before.Tally()
	}

	states := alone.Join(slices.Concat(before.members, ids)...)
	onStarted = WorstTally(states, ids)
	if len(before.members) == 0 {
		return onStarted, onStarted
	}
	return WorstTally(states, before.members), onStarted
}

// CountSurvivable returns how many failures the partition survives with quorum. They come one at a time, and each is the worst
// that can happen: a node, or the quorum device. Between two failures, last_man_standing has time to act.
func (p Partition) CountSurvivable() int {
	return p.countSurvivable(func(p Partition) []Partition {
		if p.Tally().Votes == p.WithoutDevice().Tally().Votes {
			return p.afterNodeFailures()
		}
		return append([]Partition{p.WithoutDevice()}, p.afterNodeFailures()...)
	})
}

// CountSurvivableNodes is CountSurvivable if only nodes fail.
func (p Partition) CountSurvivableNodes() int { return p.countSurvivable(Partition.afterNodeFailures) }

func (p Partition) countSurvivable(afterFailures func(Partition) []Partition) int {
	endWindow := func(s votequorum.State) []votequorum.State { return []votequorum.State{s.EndWindow()} }
	lacksQuorum := func(p Partition) bool { return !p.Tally().Quorate }

	failures := 0
	for ; !lacksQuorum(p); failures++ {
		outcomes := afterFailures(p)
		if slices.ContainsFunc(outcomes, lacksQuorum) {
			break
		}
		p = slices.MinFunc(outcomes, func(a, b Partition) int { return a.Tally().Votes - b.Tally().Votes }).then(endWindow)
	}
	return failures
}

// afterNodeFailures returns what the failure of one member can leave. Members with equal votes differ only in a tie.
func (p Partition) afterNodeFailures() []Partition {
	withoutEach := func(ids []node.ID) []Partition {
		var outcomes []Partition
		for _, id := range ids {
			outcomes = append(outcomes, p.Without(id))
		}
		return outcomes
	}

	type voter struct {
		votes         int
		hasDeviceVote bool
	}
	voterOf := func(id node.ID) voter { return voter{p.states[0].VotesOf(id), p.states[0].HasDeviceVote(id)} }

	var typical []node.ID
	for _, equals := range lists.GroupBy(p.members, voterOf) {
		typical = append(typical, equals[0])
	}
	outcomes := withoutEach(typical)
	if slices.ContainsFunc(outcomes, func(p Partition) bool { return votequorum.RestsOnTie(p.Tally()) }) {
		return withoutEach(p.members)
	}
	return outcomes
}
