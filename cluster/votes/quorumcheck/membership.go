package quorumcheck

import (
	"slices"
	"sort"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
)

// This file plays starts and stops. Nobody knows whom a node that starts will reach, or in which order nodes stop.

// fewNodes is up to how many nodes of one act are tried in every combination. More are taken in the order of the act.
const fewNodes = 4

// manyNodes is up to how many starting nodes are split at every position of the act.
const manyNodes = 16

// stop returns the states after nodes have stopped.
func (pl *player) stop(s votequorum.State, ids []node.ID) []votequorum.State {
	ids = lists.Filter(ids, s.IsRunning)
	if len(ids) == 0 {
		return []votequorum.State{s}
	}

	states := pl.compared(s, s.Stop(ids...))
	if len(ids) == 1 || len(ids) > fewNodes {
		return states
	}
	for _, first := range ids { // a tie breaker decides anew after each node
		rest := lists.Without(ids, []node.ID{first})
		for _, between := range pl.compared(s, s.Stop(first)) {
			states = append(states, pl.stop(between, rest)...)
		}
	}
	return votequorum.Distinct(states)
}

// restart is a stop and a start. systemd brings corosync-qdevice back with corosync.
func (pl *player) restart(s votequorum.State, act node.Act, ids []node.ID) []votequorum.State {
	withDevice := lists.Filter(ids, s.RunsDevice)
	states := votequorum.Then(pl.stop(s, ids), func(s votequorum.State) []votequorum.State { return pl.start(s, act, ids) })
	if len(withDevice) == 0 {
		return states
	}
	return votequorum.Then(states, func(s votequorum.State) []votequorum.State { return pl.compared(s, s.SetDevice(true, withDevice...)) })
}

// start returns the states after nodes have started, and have joined the partition that the act means. It also notes what
// happens if they do not. Those states lead no further, because the plan waits for the nodes to join.
func (pl *player) start(s votequorum.State, act node.Act, ids []node.ID) []votequorum.State {
	ids = slices.DeleteFunc(slices.Clone(ids), s.IsRunning)
	alone := s.Start(ids...)
	ids = lists.Filter(ids, alone.IsRunning)
	if len(ids) == 0 {
		return []votequorum.State{s}
	}

	pl.at.Starting = pl.NamesOf(ids)
	defer func() { pl.at.Starting = nil }()

	meant := pl.meantPartition(s, act)
	states := pl.compared(s, alone.Join(slices.Concat(meant, ids)...))
	if alone.HasQuorum(ids) {
		pl.compare(s, alone, Unjoined)
	}
	if !pl.ignoresStrays {
		pl.tryStrays(s, ids, meant)
	}
	return states
}

// meantPartition returns the members that the nodes of an act should join: those that it waits for, or else the main partition.
func (pl *player) meantPartition(s votequorum.State, act node.Act) []node.ID {
	isUnread := func(id node.ID) bool { return slices.Contains(pl.unread, id) }
	partitions := lists.Filter(s.Partitions(), func(members []node.ID) bool { return !isUnread(members[0]) })
	if len(partitions) == 0 {
		return nil
	}

	for _, members := range partitions {
		isMember := func(m node.Member) bool { return slices.Contains(members, m.ID) }
		if act.Postcondition != nil && slices.ContainsFunc(act.Postcondition.Members, isMember) {
			return members
		}
	}
	return partitions[0]
}

// tryStrays lets some of the starting nodes join one partition, and the rest another. Either may be a new one.
func (pl *player) tryStrays(s votequorum.State, ids, meant []node.ID) {
	assumes := StartsApart
	if s.LowestExpected() == 0 { // no node is running, so there is no partition that they could have joined in turn
		assumes = Unjoined
	}

	partitions := s.Partitions()
	for i, first := range append(partitions, nil) {
		seconds := append(slices.Concat(partitions[:i], partitions[min(i+1, len(partitions)):]), nil)
		for _, some := range straysFor(s, first, ids) {
			rest := lists.Without(ids, some)
			if isAsMeant := len(rest) == 0 && slices.Equal(first, meant); isAsMeant {
				continue
			}
			for _, between := range startAmong(s, first, some) {
				pl.compare(s, between, assumes)
				for _, second := range seconds {
					for _, after := range startAmong(between, second, rest) {
						pl.compare(s, after, assumes)
					}
				}
			}
		}
	}
}

// startAmong returns the states after nodes have started and joined a partition. There are none if they cannot meet it.
// Nor are there any for a node that stays alone, because start has tried that under a weaker assumption.
func startAmong(s votequorum.State, partition, ids []node.ID) []votequorum.State {
	if len(ids) == 0 || len(partition)+len(ids) == 1 {
		return nil
	}

	members := slices.Concat(partition, ids)
	if !canMeet(s, ids[0], members) {
		return nil
	}
	return s.Start(ids...).Join(members...)
}

// straysFor returns the groups of starting nodes that are tried in a partition. Of many nodes, these are the shortest and
// longest prefixes, and the first one that gives quorum, because it leaves the most votes for a second quorum.
func straysFor(s votequorum.State, partition, ids []node.ID) [][]node.ID {
	all := subsets(ids)
	if len(ids) <= manyNodes {
		return all
	}

	inner := all[2 : len(all)-2]
	decisive := sort.Search(len(inner)-1, func(i int) bool {
		members := slices.Concat(partition, inner[i])
		return slices.ContainsFunc(s.Start(inner[i]...).Join(members...), func(s votequorum.State) bool { return s.HasQuorum(members) })
	})
	return slices.Concat(all[:2], inner[decisive:decisive+1], all[len(all)-2:])
}

// canMeet reports whether the file of a starting node lists these nodes. corosync does not connect to any other.
func canMeet(s votequorum.State, starting node.ID, members []node.ID) bool {
	file := s.FileOf(starting)
	return !slices.ContainsFunc(members, func(id node.ID) bool { return !file.Lists(id) })
}

// subsets returns the non-empty subsets of a few nodes, and the prefixes of many.
func subsets(ids []node.ID) [][]node.ID {
	var all [][]node.ID
	for i, id := range ids {
		if len(ids) > fewNodes {
			all = append(all, ids[:i+1])
			continue
		}
		for _, smaller := range all {
			all = append(all, append(slices.Clone(smaller), id))
		}
		all = append(all, []node.ID{id})
	}
	return all
}

// HasQuorumAlone reports whether a node has quorum as soon as it starts with its file, although others are listed there.
func HasQuorumAlone(s votequorum.State, id node.ID) bool {
	file := s.FileOf(id)
	return file != nil && len(file.Config().Nodes) > 1 && votequorum.State{}.Install(file, id).Start(id).IsQuorate(id)
}

// CouldHaveQuorum reports whether nodes would have quorum if they were running as a partition of their own.
// withDevice says whether the arbiter may vote for them.
func (c *Cluster) CouldHaveQuorum(names []string, withDevice bool) bool {
	ids := c.IDsOf(names)
	var apart votequorum.State
	for _, same := range lists.GroupBy(ids, c.State.FileOf) {
		apart = apart.Install(c.State.FileOf(same[0]), same...)
	}

	states := apart.AssumeSplitOff(ids, votequorum.AsInFile)
	if !withDevice {
		states = votequorum.Then(states, func(s votequorum.State) []votequorum.State { return s.SetArbiter(false) })
	}
	return slices.ContainsFunc(states, func(s votequorum.State) bool { return s.HasQuorum(ids) })
}

// HasQuorumAfterColdStart reports whether nodes get quorum if they start with the cluster's file, and all others are stopped.
// withDevice says whether the arbiter may vote for them.
func (c *Cluster) HasQuorumAfterColdStart(names []string, withDevice bool) bool {
	ids := c.IDsOf(names)
	states := votequorum.State{}.Install(c.conf, ids...).Start(ids...).Join(ids...)
	states = votequorum.Then(states, func(s votequorum.State) []votequorum.State { return s.SetDevice(withDevice, ids...) })
	return len(ids) > 0 && WorstTally(states, ids).Quorate
}
