package sim

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// watch is what is watched at every moment.
type watch struct {
	secrets  map[string]bool
	versions map[string]string // content by cluster and config_version
	ends     []*config         // what the cluster was, and is to be
	between  []*config         // the steps there and back
	losses   int               // of machines that were members, or are to be
	steady   map[*Machine]*corosync
	fit      map[*Machine]bool
	resting  map[*Machine]bool // of these, those that clusterctl has stopped while they have votes: it said so
	lost     time.Duration     // when a member was lost last
	reload   time.Duration     // when a reload was asked for last, or carried out
	asked    time.Duration     // ... when that was asked for
	acted    time.Duration     // when clusterctl sent the last step that has changed votes or members
	stepSent time.Duration     // when it sent its last step
	blind    time.Duration     // until then nobody could have known of a loss in time

	edits  handEdits
	isPair bool // see judgePair

	separated nodeSet // machines whose own networks have kept them from another machine
	exited    nodeSet // machines whose corosync has exited because others ran a higher config_version
}

// How long it may take until a loss is known: clusterctl asks every member right
// before a reload, so that one that has died does not answer; of a network that
// is cut only corosync can tell, when it has lost its token.
const (
	askedYet = 150 * time.Millisecond
	tokenYet = 2 * time.Second
	blink    = time.Second
)

// Guard begins to watch the cluster's quorum. before is what it runs, after what it is to
// become, and between has the steps there and back. If one machine is lost, those nodes
// must be quorate that would be so both before and after. If more are lost, those must be
// quorate that would be so at every step.
func (w *World) Guard(before, after string, between ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watch.ends = []*config{w.parseConfig(before), w.parseConfig(after)}
	for _, text := range between {
		c := w.parseConfig(text)
		if len(c.Nodes) == 0 {
			w.reportTrouble("quorum cannot be watched: a step of the plan is no corosync.conf")
		}
		w.watch.between = append(w.watch.between, c)
	}
	w.watch.steady, w.watch.fit, w.watch.resting = map[*Machine]*corosync{}, map[*Machine]bool{}, map[*Machine]bool{}
	for _, m := range w.all {
		if _, member := w.watch.ends[0].nodeNamed(m.name); m.up && (m.corosync != nil && m.corosync.shown || !member) {
			w.watch.fit[m] = true
		}
		if m.corosync != nil && m.corosync.shown {
			w.watch.steady[m] = m.corosync
		}
	}
	w.updateEntitled()
	for _, m := range w.all {
		if m.corosync != nil && slices.ContainsFunc(m.nics[:], func(n nic) bool { return n.cut }) {
			w.noteUnplugged(m)
		}
	}
}

// Secret names content that only root may read.
func (w *World) Secret(content string) {
	if w.watch.secrets == nil {
		w.watch.secrets = map[string]bool{}
	}
	w.watch.secrets[content] = true
}

// hasHadFault reports whether a fault of one of these kinds has happened at a machine. nil stands for any
// machine, and no kinds for all.
func (w *World) hasHadFault(m *Machine, kinds ...FaultKind) bool {
	return slices.ContainsFunc(w.faults, func(f *Fault) bool {
		return f.hasStruck && (m == nil || f.Node == m.name) && (len(kinds) == 0 || slices.Contains(kinds, f.Kind))
	})
}

// wasStruck reports whether a fault has taken a machine, its corosync or its network. nil stands for any machine.
func (w *World) wasStruck(m *Machine) bool {
	return w.wasCutOff(m) || w.hasHadFault(m, Crash, Die, Halt)
}

// wasCutOff reports whether a fault of a machine's networks has separated it from another. nil stands for any machine.
func (w *World) wasCutOff(m *Machine) bool {
	return w.watch.separated != 0 && (m == nil || w.watch.separated.has(m))
}

// noteSeparated notes which machines are cut off now. Cuts in the networks of both links separate two machines
// also if each has only one of them.
func (w *World) noteSeparated() {
	for _, m := range w.all {
		hasNoLinkTo := func(o *Machine) bool { return (m.nics[0].cut || o.nics[0].cut) && (m.nics[1].cut || o.nics[1].cut) }
		isUnplugged := m.nics[0].cut || m.nics[1].cut
		if m.side != 0 || isUnplugged && slices.ContainsFunc(w.all, hasNoLinkTo) {
			w.watch.separated |= setOf(m)
		}
	}
}

// noteLoss notes that a machine, or its corosync, is lost by accident.
func (w *World) noteLoss(m *Machine) {
	m.hasFailedSinceStart = true
	delete(w.watch.fit, m)
	w.watch.losses++
	if w.watch.lost = w.now; w.now-w.watch.reload < askedYet {
		w.watch.blind = w.now + tokenYet
	}
	w.updateEntitled()
	for _, s := range m.sessions {
		if !m.up {
			w.runAfter(w.drawTime(despair/20, despair), s.conn.breakConn)
		}
	}
}

// noteAct notes that a step changes votes or members. A fault may have held it up since clusterctl sent it.
func (w *World) noteAct() { w.watch.acted = w.watch.stepSent }

// noteReload notes that a reload was requested or, if a lost token delayed it, carried
// out. From then on it happens even if a member is lost.
func (w *World) noteReload(asked time.Duration) {
	w.noteAct()
	w.watch.asked = asked
	if w.watch.reload = w.now; asked-w.watch.lost < askedYet {
		w.watch.blind = w.now + tokenYet
	}
}

// cutOff notes that the cluster networks of a machine were cut, or connected again.
func (w *World) cutOff() {
	w.watch.losses++
	w.watch.blind = w.now + tokenYet
	w.updateEntitled()
}

// noteUnplugged notes that interfaces of a machine were cut. That is a loss only if no
// other link is left. But clusterctl may be about to remove that link, and it sees the cut
// only when knet has noticed it.
func (w *World) noteUnplugged(m *Machine) {
	c := m.corosync
	if c == nil {
		delete(w.watch.fit, m)
		w.cutOff()
		return
	}
	deaf := lists.Filter(c.members, func(o *corosync) bool { return !o.isInContact(c) })
	if len(deaf) == 0 {
		return
	}
	if slices.ContainsFunc(m.nics[:], func(n nic) bool { return n.cut }) { // its links may be in other networks than the first two
		w.watch.separated |= setOf(m)
	}
	delete(w.watch.fit, m)
	if len(deaf) < len(c.members)-1 { // some hear both: either it or these fall out
		for _, o := range deaf {
			delete(w.watch.fit, o.m)
		}
	}
	w.cutOff()
}

// recentlyCut reports whether an interface was cut so shortly before a reload that
// clusterctl could not take it into account.
func (m *Machine) recentlyCut(asked time.Duration) bool {
	return slices.ContainsFunc(m.nics[:], func(n nic) bool { return n.cut && asked < n.at+tokenYet })
}

// noteStop notes that clusterctl stops corosync on a machine, as it was asked to. From
// then on it happens. Until corosync is back, the others miss its votes as those of a lost
// node. If one step stops all nodes that have votes, the plan says so and the admin has
// agreed: then nobody has to be quorate. That may also be a rival's plan, which was made
// while no other link connected all nodes.
func (w *World) noteStop(m *Machine, asked time.Duration, nodes []string) {
	w.noteAct()
	if m.corosync.us.votes == 0 || w.watch.resting == nil {
		return
	}
	if !slices.ContainsFunc(m.corosync.conf.Nodes, func(n corosyncconf.Node) bool { return n.Votes > 0 && !slices.Contains(nodes, n.Name) }) {
		clear(w.watch.fit)
	}
	w.watch.resting[m] = true
	if asked-w.watch.lost < askedYet || asked < w.watch.blind { // nobody knew yet
		w.updateEntitled()
	}
}

// updateEntitled works out which nodes must be quorate now. These are the machines that
// had no fault and would be quorate without the others, both before and after the change.
func (w *World) updateEntitled() {
	sides := map[int]bool{}
	for m := range w.watch.fit {
		sides[m.side] = true
	}
	for side := range sides {
		steps := w.watch.ends
		// ffsplit also counts nodes that have not joined yet, and one of two nodes has to give up its majority for its restart.
		if w.watch.losses > 1 || steps[0].Quorum.Device != nil || w.watch.isPair {
			steps = append(slices.Clone(steps), w.watch.between...)
		} else {
			// Three voters cannot become one, or two with two_node, without a step in which both of two are needed. Any step
			// that let either continue alone would give a second quorum if its reload reached only that node.
			steps = slices.Concat(steps, lists.Filter(w.watch.between, func(c *config) bool { return c.needsBothOfTwo() && w.passesThroughPair() }))
		}
		for _, c := range steps {
			if !w.givesQuorum(c, side) {
				for _, m := range w.all {
					if m.side == side {
						delete(w.watch.fit, m)
					}
				}
			}
		}
	}
}

// passesThroughPair reports whether the operation begins or ends with more than two voters, and has at most two at its other end.
func (w *World) passesThroughPair() bool {
	isSmall := func(c *config) bool { return c.voters() <= 2 }
	small := len(lists.Filter(w.watch.ends, isSmall))
	return small > 0 && small < len(w.watch.ends)
}

func (c *config) needsBothOfTwo() bool { return c.voters() == 2 && !c.Quorum.TwoNode }

func (c *config) voters() int {
	return len(lists.Filter(c.Nodes, func(n corosyncconf.Node) bool { return n.Votes > 0 }))
}

// givesQuorum reports whether the machines of one side that had no fault would be quorate
// with a configuration.
func (w *World) givesQuorum(c *config, side int) bool {
	votes, nodes := 0, 0
	for _, m := range w.all {
		if n, listed := c.nodeNamed(m.name); listed && w.watch.fit[m] && m.corosync != nil && !w.watch.resting[m] && m.side == side {
			votes += n.Votes
			nodes++
		}
	}
	if before := w.watch.ends[0]; before.Quorum.Device != nil && !w.ArbiterDead && votes > 0 && 2*nodes >= len(c.Nodes) && !w.isSplit() {
		votes += c.deviceVotes()
	}
	if c.Quorum.TwoNode && nodes <= 2 {
		return votes > 0
	}
	if m := w.Machine(c.tieWinner()); m != nil && 2*votes == c.ExpectedVotes() {
		return w.watch.fit[m] && m.corosync != nil && !w.watch.resting[m] && m.side == side
	}
	return votes >= c.ExpectedVotes()/2+1
}

// hasVoteElsewhere tells whether the quorum device has decided for a membership without c.
func (w *World) hasVoteElsewhere(c *corosync) bool {
	return slices.ContainsFunc(w.all, func(m *Machine) bool {
		return m.corosync != nil && m.corosync.hasDeviceVote && !slices.Contains(c.members, m.corosync)
	})
}

// expectsUnlistedNode tells whether a node beside an arbiter with ffsplit still expects the vote of a
// node that an undone add has taken off the list. It expects fewer votes when that node is no member
// any more and clusterctl has said so. If another node dies before that, quorum is lost. No order of
// steps avoids it: if the new node stopped first, all others would be needed until the reload.
func (m *Machine) expectsUnlistedNode() bool {
	c := m.corosync
	if c == nil || c.conf.Quorum.Device == nil {
		return false
	}
	return c.conf.Quorum.Device.Algorithm == "ffsplit" && c.us.expected > c.conf.ExpectedVotes()
}

// isSplit tells whether machines are on different sides of the network. Then nobody can say
// beforehand who gets the vote of the quorum device.
func (w *World) isSplit() bool {
	return slices.ContainsFunc(w.all, func(m *Machine) bool { return m.side != w.all[0].side })
}

// noteQuorum notes that a node has become quorate, or is not quorate any more.
func (w *World) noteQuorum(c *corosync) {
	w.pacemaker.wake()
	if c.shown {
		delete(w.watch.resting, c.m)
	}
	if c.shown || w.watch.ends != nil && (!w.watch.fit[c.m] || w.watch.steady[c.m] != c) {
		return
	}
	if w.hasVoteElsewhere(c) || c.m.expectsUnlistedNode() {
		return
	}
	total := 0
	for _, v := range c.voters {
		if v.member {
			total += v.votes
		}
	}
	if c.tieBreaker != "" && 2*total == c.us.expected && c.haveTooManyLeft() {
		return // a member without a vote has left together with one that failed: no order of steps avoids that
	}
	what := fmt.Sprintf("%s is not quorate any more: %d of %d votes, %d needed, with %d members", c.m.name, total, c.us.expected, c.quorum, len(c.members))
	if w.watch.ends == nil || w.now > w.watch.blind {
		w.reportTrouble("%s", what)
		return
	}
	w.runAfter(blink, func() {
		if c.isAlive() && !c.shown && w.watch.fit[c.m] && w.watch.steady[c.m] == c {
			w.reportTrouble("%s", what)
		}
	})
}

// noteConfig notes that a node runs another configuration now.
func (w *World) noteConfig(c *corosync) {
	w.checkVersion(c.m, c.conf)
	if w.watch.fit != nil && slices.ContainsFunc(c.members, func(o *corosync) bool { return c.m.recentlyCut(w.watch.asked) || o.m.recentlyCut(w.watch.asked) }) {
		w.noteUnplugged(c.m)
	}
}

// checkVersion reports trouble if two contents have the same config_version.
func (w *World) checkVersion(m *Machine, c *config) {
	if c.configVersion() == 0 || c.err != nil {
		return
	}
	if w.watch.versions == nil {
		w.watch.versions = map[string]string{}
	}
	key := versionKey(c.Totem.ClusterName, c.configVersion())
	if other, ok := w.watch.versions[key]; ok && other != c.text && (len(w.aliases) == 0 || !w.parseConfig(other).hasSettingsOf(c)) {
		w.reportTrouble("%s has a corosync.conf of version %d that differs from another one of this version", m.name, c.configVersion())
	}
	w.watch.versions[key] = c.text
}

func versionKey(clusterName string, version uint64) string {
	return fmt.Sprintf("%s/%d", clusterName, version)
}

// noteExit notes that a node has ended itself because others run a higher version.
func (w *World) noteExit(c *corosync, highest uint64) {
	w.watch.exited |= setOf(c.m)
	if w.watch.steady[c.m] == c {
		w.reportTrouble("corosync on %s has ended itself: it ran version %d, others %d", c.m.name, c.conf.configVersion(), highest)
	}
}

// noteStart notes that clusterctl starts corosync. The file must be the cluster's: that of
// the nodes which are quorate, and still are when all have noticed who is offline.
func (w *World) noteStart(m *Machine) {
	w.noteAct()
	m.hasFailedSinceStart = false
	text := m.File(node.ConfPath)
	own := w.parseConfig(text)
	differs := ""
	for _, o := range w.all {
		c := o.corosync
		if o == m || c == nil || !c.shown || c.presentVotes() < c.quorum || c.conf.Totem.ClusterName != own.Totem.ClusterName {
			continue
		}
		if c.conf.text == text || o.File(node.ConfPath) == text {
			return
		}
		differs = o.name
	}
	if differs != "" {
		w.reportTrouble("corosync is started on %s with a file (version %d) that is not that of %s", m.name, own.configVersion(), differs)
	}
}

// noteWrite notes that a file has changed, or that the machine has crashed.
func (w *World) noteWrite(m *Machine, name string) {
	w.judgePair()
	for _, file := range sortedKeys(m.disk.files) {
		i := m.disk.files[file]
		if w.watch.secrets[i.data] && i.mode&0o077 != 0 {
			w.reportTrouble("%s on %s can be read by others: mode %o", path.Base(file), m.name, i.mode)
		}
	}
	if text, ok := m.disk.readFile(node.ConfPath); ok {
		c := w.parseConfig(text)
		switch {
		case text == "" || c.err != nil:
			w.reportTrouble("%s of %s is half-written after %s", node.ConfPath, m.name, name)
		case m.picky && m.configFault(c) != "":
			w.reportTrouble("corosync on %s would not take the %s it has: %s", m.name, node.ConfPath, m.configFault(c))
		case w.isUnawareOfEdit(m, c):
		default:
			w.checkVersion(m, c)
			w.judgeVersionAfterEdit(m, c)
		}
	}
}

// noteJournal notes the plan that was written to a journal.
func (w *World) noteJournal(text []byte) {
	for s := range w.watch.secrets {
		if strings.Contains(string(text), s) {
			w.reportTrouble("the journal's plan holds the key")
		}
	}
}
