package sim

import (
	"slices"
	"time"

	"clusterctl/internal/lists"
)

// Pacemaker with resources and fencing, with its default options. This file has the controller
// (daemons/controld of Pacemaker's source): elections, joins, and what each node knows.

const (
	pacemakerUnit = "pacemaker"

	dcDeadtime  = 20 * time.Second // a controller that finds no DC waits so long before it calls an election
	joinTime    = 2 * time.Second  // from the start of the unit until a DC can take the node in
	quorumDelay = 5 * time.Second  // a DC that has gained quorum waits so long for more nodes
)

// pacemakerCluster is Pacemaker on all machines. It needs a World with Time. Machine.Pace is a
// simpler Pacemaker for plain tests, which runs nothing. Methods that the World calls accept nil.
type pacemakerCluster struct {
	w           *World
	setup       pacemakerSetup
	controllers map[*Machine]*controller
	configs     map[*Machine]cibConfig // as each machine has it on its disk
	orphaned    nodeSet                // corosync has died there, and pacemakerd waits for it to return
	resources   [resourceCount]resource
	isAwake     bool // a round is due
	watch       resourceWatch
}

// nodeSet is a set of machines.
type nodeSet uint

func setOf(m *Machine) nodeSet        { return 1 << m.number }
func (s nodeSet) has(m *Machine) bool { return s&setOf(m) != 0 }

func (w *World) machinesIn(s nodeSet) []*Machine {
	return lists.Filter(w.all, s.has)
}

// cibConfig is the configuration section of the CIB.
type cibConfig struct {
	epoch          int // counts changes; 0: it is empty, and has no resources
	maintenance    bool
	nodes, standby nodeSet
	renamed        nodeSet
	remote         nodeSet // those of the nodes that have the type remote
}

// cibStatus is the status section of the CIB. It is on no disk, so it ends with the last controller that has it.
type cibStatus struct {
	dc        *Machine
	isQuorate bool
	members   nodeSet // of corosync
	seen      nodeSet // were members once, or were fenced
	joined    nodeSet
	leaving   nodeSet // have asked to shut down
	lost      nodeSet // have left without asking
	active    [resourceCount]nodeSet
	fencings  []*fencing

	failedStarts, failCounts [resourceCount]nodeSet
}

// controller is one run of Pacemaker on a machine.
type controller struct {
	m             *Machine
	started       time.Duration
	status        cibStatus // empty until it has joined
	isStopping    bool
	actions       [resourceCount]string // Starting or Stopping
	waitsUntil    time.Duration         // see quorumDelay
	hadQuorum     bool
	hasStartState bool          // PCMK_node_start_state has had its effect
	isLone        bool          // clusterctl has started it on a node that it could know to be alone, and no other has been seen since
	starvedFrom   time.Duration // since when sbd has not fed the watchdog; 0: it does
}

func (c *controller) hasJoined() bool { return c.status.dc != nil }

// controllerOn returns the controller of a machine, or nil.
func (p *pacemakerCluster) controllerOn(m *Machine) *controller {
	if p == nil {
		return nil
	}
	return p.controllers[m]
}

// startController starts Pacemaker on a machine whose corosync runs. It adds the nodelist to the CIB.
func (p *pacemakerCluster) startController(m *Machine) {
	if p.controllers[m] != nil {
		return
	}
	c := &controller{m: m, started: p.w.now}
	p.controllers[m] = c
	p.w.runAfter(joinTime, func() {
		if p.controllers[m] != c {
			return
		}
		p.changeConfig(c, func(config *cibConfig) {
			for _, n := range m.corosync.conf.Nodes {
				config.nodes |= setOf(p.w.machines[n.Name])
			}
		})
	})
	p.w.runAfter(dcDeadtime, p.wake)
}

// askToStop begins an orderly shutdown. A controller that has not joined exits at once here. The real one waits until
// there is a DC to ask, and becomes the DC itself after dcDeadtime.
func (p *pacemakerCluster) askToStop(c *controller) {
	c.isStopping, c.m.units[pacemakerUnit].active = true, "deactivating"
	if !c.hasJoined() {
		p.endController(c.m)
	}
	p.wake()
}

// endController ends Pacemaker on a machine. The resources there keep running.
func (p *pacemakerCluster) endController(m *Machine) {
	delete(p.controllers, m)
	m.units[pacemakerUnit].active = "inactive"
	p.wake()
}

// noteCorosyncEnd ends what needs corosync on a machine.
func (p *pacemakerCluster) noteCorosyncEnd(m *Machine, state string) {
	if p == nil {
		return
	}
	if c := p.controllers[m]; state == "failed" && c != nil && !c.isStopping {
		p.orphaned |= setOf(m)
	}
	p.stopSBD(m, state == "inactive" && p.controllers[m] == nil)
	p.endController(m)
}

// noteCorosyncStart starts sbd. A pacemakerd that has lost corosync starts its daemons again, as it does since 2.1.0.
func (p *pacemakerCluster) noteCorosyncStart(m *Machine) {
	p.startSBD(m)
	if p != nil && p.orphaned.has(m) {
		p.orphaned &^= setOf(m)
		_ = m.Start(pacemakerUnit) // only the start of corosync can fail
	}
}

// notePowerOff ends the resources of a machine.
func (p *pacemakerCluster) notePowerOff(m *Machine) {
	if p == nil {
		return
	}
	p.orphaned &^= setOf(m)
	for i := range p.resources {
		p.resources[i].runsOn &^= setOf(m)
	}
}

// wake makes all partitions look at their state in a moment.
func (p *pacemakerCluster) wake() {
	if p == nil || p.isAwake {
		return
	}
	p.isAwake = true
	p.w.runAfter(p.w.drawTime(20*time.Millisecond, 200*time.Millisecond), func() {
		p.isAwake = false
		var done nodeSet
		for _, m := range p.w.all {
			if c := p.controllers[m]; c != nil && !done.has(m) {
				peers := p.peersOf(c)
				done |= nodesOf(peers)
				p.runRound(peers)
			}
		}
	})
}

// peersOf returns the controllers that get the messages of c, and c itself.
func (p *pacemakerCluster) peersOf(c *controller) []*controller {
	var peers []*controller
	for _, member := range c.m.corosync.members {
		if peer := p.controllers[member.m]; peer != nil && member.isAlive() && c.m.corosync.canReach(member) {
			peers = append(peers, peer)
		}
	}
	return peers
}

func nodesOf(controllers []*controller) (s nodeSet) {
	for _, c := range controllers {
		s |= setOf(c.m)
	}
	return s
}

// isStalled reports whether a member is gone and corosync has not noticed. No message is delivered then.
func (c *corosync) isStalled() bool {
	return slices.ContainsFunc(c.members, func(o *corosync) bool { return !o.isAlive() || !c.canReach(o) })
}

// runRound lets the DC of a partition take in what has happened, and act on it.
func (p *pacemakerCluster) runRound(peers []*controller) {
	for _, c := range peers {
		c.isLone = c.isLone && len(c.m.corosync.members) == 1
	}
	dc := p.electDC(peers)
	if dc == nil || dc.m.corosync.isStalled() {
		return
	}
	p.takeOver(dc, peers)
	p.updateStatus(dc, peers)
	p.runTransition(dc, peers)
	for _, c := range peers {
		if dc.status.joined.has(c.m) {
			c.status = dc.status
			p.feedWatchdog(c)
		}
	}
}

// electDC returns the controller that has run for the longest time, or nil while all wait for a DC.
func (p *pacemakerCluster) electDC(peers []*controller) (dc *controller) {
	for _, c := range peers {
		if (c.hasJoined() || p.w.now-c.started >= dcDeadtime) && (dc == nil || c.started < dc.started) {
			dc = c
		}
	}
	return dc
}

// takeOver gives the DC the newest CIB of the partition.
func (p *pacemakerCluster) takeOver(dc *controller, peers []*controller) {
	for _, c := range peers {
		if p.configs[c.m].epoch > p.configs[dc.m].epoch {
			p.configs[dc.m] = p.configs[c.m]
		}
		if c.status.isQuorate && !dc.status.isQuorate {
			dc.status = c.status
		}
	}
	dc.status.dc = dc.m
}

// updateStatus notes who has left, and lets nodes join. A node that joins is probed for all resources.
func (p *pacemakerCluster) updateStatus(dc *controller, peers []*controller) {
	s, corosync := &dc.status, dc.m.corosync
	if corosync.shown && !s.isQuorate && s.joined != 0 {
		dc.waitsUntil = p.w.now + quorumDelay
		p.w.runAfter(quorumDelay, p.wake)
	}
	s.isQuorate, s.members = corosync.shown, 0
	for _, member := range corosync.members {
		s.members |= setOf(member.m)
	}
	s.seen |= s.members
	config := p.configs[dc.m]
	config.nodes |= s.members
	for _, c := range peers {
		if p.setup.startsInStandby && !c.hasStartState && p.w.now-c.started >= joinTime { // set_join_state
			c.hasStartState = true
			config.standby |= setOf(c.m)
			config.epoch++
		}
	}
	p.configs[dc.m] = config
	s.lost |= s.joined &^ s.leaving
	s.joined, s.leaving = 0, 0
	for _, c := range peers {
		if p.w.now-c.started < joinTime {
			continue
		}
		s.joined |= setOf(c.m)
		if c.isStopping {
			s.leaving |= setOf(c.m)
		}
		p.configs[c.m] = p.configs[dc.m]
	}
	s.lost &^= s.joined
	for i, r := range p.resources {
		s.active[i] = s.active[i]&^s.joined | r.runsOn&s.joined
		s.failedStarts[i] &= s.joined
		s.failCounts[i] &= s.joined
	}
}

// changeConfig changes the CIB on all nodes that get the messages of c. It needs neither a DC nor quorum.
func (p *pacemakerCluster) changeConfig(c *controller, change func(*cibConfig)) {
	for _, peer := range p.peersOf(c) {
		config := p.configs[peer.m]
		if change(&config); config != p.configs[peer.m] && config.epoch > 0 {
			config.epoch++
			p.configs[peer.m] = config
		}
	}
	p.wake()
}
