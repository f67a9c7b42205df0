package sim

import (
	"slices"
	"time"
)

// What the DC decides (lib/pengine/unpack.c and lib/pacemaker/pcmk_scheduler.c), and fencing.

const (
	resourceCount = 2

	powerFenceTime  = 2 * time.Second
	sbdWatchdogTime = 5 * time.Second     // SBD_WATCHDOG_TIMEOUT
	sbdFenceTime    = 2 * sbdWatchdogTime // stonith-watchdog-timeout
	resetTime       = 20 * time.Second    // until a node that was fenced has booted
)

// resource is a primitive. It is sticky: it stays where it is as long as it may.
type resource struct {
	id      string
	allowed nodeSet
	runsOn  nodeSet // where its process is

	lastOn  nodeSet // where it has started last
	broken  nodeSet // where its start fails
	isFatal bool    // such a failure keeps it off all nodes
}

// fencing is an entry of the fence history.
type fencing struct {
	target *Machine
	status string // pending or success
}

// placeResource returns the node on which a resource is to run, or nil.
func (p *pacemakerCluster) placeResource(i int, config cibConfig, s *cibStatus) *Machine {
	usable := p.resources[i].allowed & s.joined &^ s.leaving &^ config.standby &^ s.failCounts[i]
	if usable == 0 || !s.isQuorate || p.resources[i].isFatal && s.failedStarts[i] != 0 { // no-quorum-policy=stop
		return nil
	}
	if current := usable & s.active[i]; current != 0 {
		usable = current
	}
	return p.w.machinesIn(usable)[0]
}

// uncleanNodes returns the nodes that must be fenced: those that were never seen (startup-fencing),
// those that are lost, and those that are offline with a managed resource.
func (s *cibStatus) uncleanNodes(config cibConfig) nodeSet {
	unclean := config.nodes&^s.seen | s.lost
	for _, active := range s.active {
		if !config.maintenance {
			unclean |= active &^ s.members
		}
	}
	return unclean & config.nodes &^ config.remote
}

func (s *cibStatus) isFencing(m *Machine) bool {
	return slices.ContainsFunc(s.fencings, func(f *fencing) bool { return f.status == "pending" && (m == nil || f.target == m) })
}

// runTransition begins all actions that can run now. Without a managed resource nobody is fenced.
func (p *pacemakerCluster) runTransition(dc *controller, peers []*controller) {
	s, config := &dc.status, p.configs[dc.m]
	if p.w.now < dc.waitsUntil {
		return
	}
	isManaging := config.epoch > 0 && !config.maintenance
	if isManaging {
		unclean := s.uncleanNodes(config) &^ nodesOf(peers)
		for _, m := range p.w.machinesIn(unclean) {
			if s.isQuorate && !s.isFencing(m) {
				p.fenceNode(dc, m)
			}
		}
		for i := range p.resources {
			p.moveResource(i, dc, peers, unclean == 0 && !s.isFencing(nil))
		}
	}
	for _, c := range peers {
		hasResources := slices.ContainsFunc(s.active[:], func(active nodeSet) bool { return active.has(c.m) })
		isWorking := c.isActing() || c == dc && (s.isFencing(nil) || slices.ContainsFunc(peers, (*controller).isActing))
		if s.leaving.has(c.m) && !isWorking && (!isManaging || !hasResources) {
			p.endController(c.m)
		}
	}
}

func (c *controller) isActing() bool { return c.actions != [resourceCount]string{} }

// moveResource stops a resource where it must not run. It starts it when it is known to run nowhere.
func (p *pacemakerCluster) moveResource(i int, dc *controller, peers []*controller, mayStart bool) {
	if slices.ContainsFunc(peers, func(c *controller) bool { return c.actions[i] != "" }) {
		return
	}
	s, r := &dc.status, &p.resources[i]
	target := p.placeResource(i, p.configs[dc.m], s)
	for _, c := range peers {
		switch {
		case c.m != target && (s.active[i] & s.joined).has(c.m):
			p.judgeStop(r, c.m, target, s.isQuorate)
			p.runAction(c, i, "Stopping", func() { r.runsOn &^= setOf(c.m) })
		case c.m == target && s.active[i] == 0 && mayStart && r.broken.has(c.m):
			p.runAction(c, i, "Starting", func() { p.failStart(c, i) })
		case c.m == target && s.active[i] == 0 && mayStart:
			p.judgeStart(r, c.m)
			r.lastOn = setOf(c.m)
			r.runsOn |= setOf(c.m)
			s.active[i] = setOf(c.m)
			p.runAction(c, i, "Starting", func() {})
		}
	}
}

func (p *pacemakerCluster) runAction(c *controller, i int, action string, done func()) {
	c.actions[i] = action
	p.w.runAfter(p.w.drawTime(500*time.Millisecond, 1500*time.Millisecond), func() {
		if p.controllers[c.m] == c {
			c.actions[i] = ""
			done()
			p.wake()
		}
	})
}

// fenceNode resets a node, even if it returns meanwhile. With sbd the DC only waits: the node
// must have reset itself by then, or does so when it hears that it was fenced.
func (p *pacemakerCluster) fenceNode(dc *controller, m *Machine) {
	p.judgeFencing(dc, m)
	f := &fencing{target: m, status: "pending"}
	dc.status.fencings = append(slices.Clone(dc.status.fencings), f)
	takes := powerFenceTime
	if p.setup.sbd {
		takes = sbdFenceTime
	}
	p.w.runAfter(takes, func() {
		target := p.controllers[m]
		if hears := target != nil && len(p.peersOf(target)) > 1; (hears || !p.setup.sbd) && !p.w.Broken[NoFencing] {
			m.reset()
		}
		f.status = "success"
		for _, c := range p.controllers {
			if slices.Contains(c.status.fencings, f) {
				c.status.forgetNode(m)
				c.status.seen |= setOf(m)
			}
		}
		p.wake()
	})
}

func (s *cibStatus) forgetNode(m *Machine) {
	for _, set := range []*nodeSet{&s.seen, &s.joined, &s.leaving, &s.lost} {
		*set &^= setOf(m)
	}
	for i := range s.active {
		s.active[i] &^= setOf(m)
	}
}

// reset switches a machine off and on. One that is down stays down.
func (m *Machine) reset() {
	if m.up {
		m.resetAt = m.w.now
		m.Crash()
		m.w.runAfter(resetTime, m.Boot)
	}
}

// startSBD starts sbd with corosync, which requires it.
func (p *pacemakerCluster) startSBD(m *Machine) {
	if p != nil && p.setup.sbd {
		m.units["sbd"].active = "active"
	}
}

// stopSBD ends sbd with corosync if Pacemaker and corosync have stopped in order. Otherwise it resets the machine.
func (p *pacemakerCluster) stopSBD(m *Machine, isInOrder bool) {
	if isInOrder || !m.up {
		m.units["sbd"].active = "inactive"
	} else if p.setup.sbd {
		p.resetUnless(m, func() bool { return false })
	}
}

// feedWatchdog is compute_status of sbd-pacemaker.c. Without a disk, sbd starves the watchdog of
// a node that has had quorum and has lost it. With two_node it needs both nodes, once it has seen them (sbd-cluster.c).
func (p *pacemakerCluster) feedWatchdog(c *controller) {
	isAlone := p.setup.sbd && c.m.corosync.twoNode && len(c.m.corosync.members) == 1 && len(c.m.corosync.voters) > 1
	switch {
	case c.status.isQuorate && !isAlone:
		c.hadQuorum, c.starvedFrom = true, 0
	case p.setup.sbd && c.hadQuorum && c.starvedFrom == 0:
		since := p.w.now
		c.starvedFrom = since
		p.resetUnless(c.m, func() bool { return c.starvedFrom != since || p.controllers[c.m] != c })
	}
}

// resetUnless resets a machine when its watchdog expires, unless it is healthy by then.
func (p *pacemakerCluster) resetUnless(m *Machine, isHealthy func() bool) {
	boot := m.boots
	p.w.runAfter(sbdWatchdogTime, func() {
		if m.up && m.boots == boot && !isHealthy() {
			p.judgeReset(m)
			m.reset()
		}
	})
}
