package votequorum

import (
	"slices"

	"clusterctl/quorum"
)

// A round is one exchange of messages in a membership. Totem delivers them to all members in the same order. That order
// depends on where the token is, so a round is played once with each member sending first.
type round struct {
	membership []ID
	actors     []actor
	isSync     bool // a membership is forming, so corosync does not report changes of quorum yet
}

// actor is a member of a round. It may stand for several equal nodes, so that a large cluster costs no more than a small one.
type actor struct {
	actorState
	ids []ID // sorted
}

// actorState is a member just before the messages of a round.
type actorState struct {
	daemon
	partition ID  // it has heard only of the members that were in the same one; 0: it was alone
	heard     int // the votes that those members count for it

	// After a reload, it tells the others what has changed.
	hasNewVotes, hasNewExpected bool

	isSingledOut bool // the event concerns this node, so it is an actor of its own
}

// soloists is how many equal nodes act on their own. The others of their kind act as one.
const soloists = 3

// newRound returns a round of members, which must be sorted. To save time, stateOf is skipped for a member that is like the
// previous one: they share the daemon and the partition, and isAlike reports that the event makes no difference between them.
func (s State) newRound(members []ID, stateOf func(*machine) actorState, isAlike func(a, b *machine) bool) *round {
	r := &round{membership: members, actors: make([]actor, 0, soloists+2)}
	var previous *machine
	var crowd *actor
	for _, id := range members {
		m := s.machine(id)
		if crowd != nil && m.daemon == previous.daemon && m.partition == previous.partition && isAlike(m, previous) {
			crowd.ids = append(crowd.ids, id)
		} else {
			previous, crowd = m, r.add(id, stateOf(m))
		}
	}
	return r
}

// roundOf returns a round of nodes as they are now.
func (s State) roundOf(members []ID) *round {
	return s.newRound(members, (*machine).actorState, always)
}

func always(_, _ *machine) bool { return true }

// except is the isAlike of an event that concerns one node.
func except(id ID) func(a, b *machine) bool {
	return func(a, b *machine) bool { return a.id != id && b.id != id }
}

// add adds a member. It returns the actor that stands for the member and for others, or nil if the member acts on its own.
func (r *round) add(id ID, state actorState) *actor {
	kin := 0
	for i := range r.actors {
		if a := &r.actors[i]; a.actorState == state {
			if kin++; kin > soloists {
				a.ids = append(slices.Grow(a.ids, len(r.membership)), id)
				return a
			}
		}
	}
	r.actors = append(r.actors, actor{state, []ID{id}})
	return nil
}

// row is what a member knows of another one.
type row struct {
	nodeInfo
	isMember bool
}

// receiver is a member that handles the messages of a round.
type receiver struct {
	daemon
	round *round
	self  int   // its index among the actors
	rows  []row // by the index of the actor

	notifiesClient bool // corosync-qdevice learns of new expected votes
}

// play lets each actor handle the same messages, and returns the daemons afterwards.
func (r *round) play(handle func(*receiver)) []daemon {
	daemons := make([]daemon, len(r.actors))
	r.newReceiver().playEach(daemons, handle)
	return daemons
}

// playInEveryOrder is play for a round in which every actor sends. It returns each distinct result.
func (r *round) playInEveryOrder(handle func(rc *receiver, sender int), end func(*receiver)) [][]daemon {
	var results [][]daemon
	rc, daemons := r.newReceiver(), make([]daemon, len(r.actors))
	for first := range r.actors {
		rc.playEach(daemons, func(rc *receiver) {
			for i := range r.actors {
				handle(rc, (first+i)%len(r.actors))
			}
			end(rc)
		})
		if !slices.ContainsFunc(results, func(other []daemon) bool { return slices.Equal(other, daemons) }) {
			results = append(results, slices.Clone(daemons))
		}
	}
	return results
}

func (r *round) newReceiver() *receiver { return &receiver{round: r, rows: make([]row, len(r.actors))} }

// playEach lets the receiver handle messages as each actor in turn, and stores the daemons afterwards.
func (rc *receiver) playEach(daemons []daemon, handle func(*receiver)) {
	for i := range daemons {
		rc.become(i)
		handle(rc)
		daemons[i] = rc.finish()
	}
}

// become makes the receiver an actor that has not handled any message yet.
func (rc *receiver) become(self int) {
	own := &rc.round.actors[self]
	rc.daemon, rc.self, rc.notifiesClient = own.daemon, self, false
	for i := range rc.rows {
		other := &rc.round.actors[i]
		rc.rows[i] = row{other.told, own.partition != 0 && other.partition == own.partition}
		rc.rows[i].votes = other.heard
		if !other.told.isQuorate {
			rc.rows[i].expected = own.assumed
		}
	}
}

// finish returns the daemon with what it keeps of its rows.
func (rc *receiver) finish() daemon {
	if rc.notifiesClient {
		rc.checkClient()
	}

	rc.assumed = 0
	for i, row := range rc.rows {
		if row.isMember && !row.isQuorate && rc.hasOthersIn(i) {
			rc.assumed = max(rc.assumed, row.expected)
		}
	}
	if !rc.told.isQuorate {
		rc.told.expected = 0 // nobody believes it
	}
	return rc.daemon
}

// hasOthersIn reports whether an actor stands for any node other than the receiver.
func (rc *receiver) hasOthersIn(i int) bool { return i != rc.self || len(rc.round.actors[i].ids) > 1 }

func (rc *receiver) count() count {
	own := rc.round.actors[rc.self].ids[0]
	c := count{votes: rc.votes, nodes: 1, lowest: own, highest: own, membership: rc.round.membership}
	for i, row := range rc.rows {
		if !row.isMember || !rc.hasOthersIn(i) {
			continue
		}

		ids := rc.round.actors[i].ids
		others := len(ids)
		if i == rc.self {
			others--
		}
		c.votes += others * row.votes
		c.nodes += others
		c.highestExpected = max(c.highestExpected, row.expected)
		c.lowest, c.highest = min(c.lowest, ids[0]), max(c.highest, ids[len(ids)-1])
	}
	return c
}

func (rc *receiver) recount(mayDecrease bool) {
	hadQuorum, c := rc.isQuorate, rc.count()
	rc.notifiesClient = rc.notifiesClient || c.votes+rc.deviceVotes > rc.expected
	isReported := !rc.round.isSync && !rc.isWaiting // are_we_quorate tells nobody that a reload has made it wait again
	rc.recalculate(c, mayDecrease)
	if hadQuorum && !rc.isQuorate && isReported && rc.dip == (quorum.Tally{}) {
		rc.dip = rc.tally(c)
	}
	rc.hasGained = rc.hasGained || !hadQuorum && rc.isQuorate && !rc.round.isSync
}

// receiveInfo is message_handler_req_exec_votequorum_nodeinfo.
func (rc *receiver) receiveInfo(sender int) {
	info, old := rc.round.actors[sender].info(), rc.rows[sender]
	adoptsExpected := info.isQuorate && !rc.isQuorate
	if adoptsExpected || info.isQuorate && sender == rc.self {
		rc.expected = info.expected
	}
	if sender == rc.self {
		rc.told = info
	}

	rc.rows[sender] = row{info, true}
	if !info.isQuorate {
		rc.rows[sender].expected = rc.expected
	}
	rc.lastManStanding = rc.lastManStanding && info.votes <= 1

	if sender == rc.self || rc.rows[sender] != old {
		rc.recount(adoptsExpected)
	}
	if info.isQuorate && !info.isWaiting {
		rc.isWaiting = false
	}
}

// receiveState handles the two messages in which a member tells its own state and the votes of the quorum device.
func (rc *receiver) receiveState(sender int) {
	rc.receiveInfo(sender)

	votes := rc.round.actors[sender].deviceVotes
	if adopts := rc.rows[sender].isQuorate && !rc.isQuorate; !adopts {
		votes = max(votes, rc.deviceVotes)
	}
	if votes != rc.deviceVotes {
		rc.deviceVotes = votes
		rc.recount(false)
	}
}

// receiveExpected is the message VOTEQUORUM_RECONFIG_PARAM_EXPECTED_VOTES.
func (rc *receiver) receiveExpected(votes int) {
	rc.expectOfAll(votes)
	rc.notifiesClient = true
	rc.recount(true)
}

// expectOfAll is update_node_expected_votes.
func (rc *receiver) expectOfAll(votes int) {
	rc.expected, rc.told.expected = votes, votes
	for i := range rc.rows {
		rc.rows[i].expected = votes
	}
}

// receiveVotes is the message VOTEQUORUM_RECONFIG_PARAM_NODE_VOTES.
func (rc *receiver) receiveVotes(member, votes int) {
	rc.rows[member].votes = votes
	if member == rc.self {
		rc.votes, rc.told.votes = votes, votes
	}
	rc.recount(true)
}

// receiveReload handles the messages that a member sends once it has read its file (votequorum_refresh_config).
func (rc *receiver) receiveReload(sender int) {
	from := &rc.round.actors[sender]
	rc.receiveState(sender)
	if from.hasNewVotes {
		rc.receiveVotes(sender, from.votes)
	}
	if from.hasNewExpected {
		rc.receiveExpected(from.expected)
	}
}
