package sim

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// What script/pacemaker.sh, facts_pacemaker.sh and upgrade.sh do with a pacemakerCluster.

const drainedPath = node.JournalDir + "/drained"

var errNoController = errors.New("could not connect to the CIB: Transport endpoint is not connected")

// withPacemaker returns an operation that does nothing in a world without a pacemakerCluster.
func withPacemaker(run func(*shell, op.Op) error) func(*shell, op.Op) error {
	return func(sh *shell, o op.Op) error {
		if err := sh.takeQuickStep(); err != nil || sh.w.pacemaker == nil {
			return err
		}
		return run(sh, o)
	}
}

// stopPacemakerFor stops Pacemaker in order if a unit is to stop that is it, or that it requires.
// systemd does the latter by itself. A plan may rely on that only after a fault: it has to count
// the votes after Pacemaker has stopped.
func (sh *shell) stopPacemakerFor(unit string) error {
	p, m := sh.w.pacemaker, sh.m
	if p != nil && unit == pacemakerUnit {
		p.orphaned &^= setOf(m)
	}
	if p.controllerOn(m) == nil || sh.w.Broken[NoStopOrder] || unit != pacemakerUnit && unit != "corosync" {
		return nil
	}
	if unit == "corosync" && !sh.w.wasStruck(nil) {
		sh.w.reportTrouble("corosync is stopped on %s before pacemaker", m.name)
	}
	if err := sh.takeStep(10*time.Millisecond, 100*time.Millisecond); err != nil {
		return err
	}
	if c := p.controllers[m]; c != nil {
		p.askToStop(c)
	}
	sh.hasStoppedPacemaker = true
	if !sh.waitUntil(30*time.Minute, func() bool { return p.controllers[m] == nil }) {
		return errors.New("systemctl stop pacemaker has timed out")
	}
	return nil
}

// changeCIB is crm_attribute, or another tool that writes the CIB.
func (sh *shell) changeCIB(change func(*cibConfig)) error {
	if err := sh.takeStep(20*time.Millisecond, 100*time.Millisecond); err != nil {
		return err
	}
	p, m := sh.w.pacemaker, sh.m
	canWrite := sh.waitUntil(20*time.Second, func() bool { return p.controllers[m] == nil || !m.corosync.isStalled() })
	if !canWrite || p.controllers[m] == nil {
		return errNoController
	}
	p.changeConfig(p.controllers[m], change)
	return nil
}

func (sh *shell) opAwaitPacemaker(op.Op) error {
	hasJoined := func() bool {
		c := sh.w.pacemaker.controllers[sh.m]
		return c != nil && c.hasJoined()
	}
	if !sh.waitUntil(time.Minute, hasJoined) {
		return errors.New("timed out after 60s waiting for Pacemaker to join the cluster")
	}
	return nil
}

func (sh *shell) opSetMaintenance(o op.Op) error {
	return sh.changeCIB(func(config *cibConfig) { config.maintenance = op.SwitchesOn(o) })
}

func (sh *shell) opRestoreStandby(o op.Op) error {
	if p := sh.w.pacemaker; !p.setup.startsInStandby || p.controllers[sh.m] == nil {
		return nil
	}
	return sh.changeCIB(func(config *cibConfig) {
		if config.standby &^= setOf(sh.m); op.SwitchesOn(o) {
			config.standby |= setOf(sh.m)
		}
	})
}

func (sh *shell) opPresetStandby(o op.Op) error {
	var changed nodeSet
	for _, m := range sh.w.all {
		if m.lastID == o.N {
			changed |= setOf(m)
		}
	}
	return sh.changeCIB(func(config *cibConfig) {
		if config.standby &^= changed; op.SwitchesOn(o) {
			config.standby |= changed
		}
	})
}

func (sh *shell) opForgetOnDisk(o op.Op) error {
	if sh.m.Active(pacemakerUnit) {
		return sh.opForgetNode(o)
	}
	if err := sh.takeQuickStep(); err != nil || sh.w.pacemaker == nil {
		return err
	}

	gone := sh.w.Machine(op.NodeNameOf(o))
	if config := sh.w.pacemaker.configs[sh.m]; config.nodes.has(gone) {
		config.nodes &^= setOf(gone)
		config.epoch++
		sh.w.pacemaker.configs[sh.m] = config
	}
	return nil
}

// forgetInCIB is the part of crm_node -R that changes the CIB.
func (sh *shell) forgetInCIB(gone *Machine) error {
	if err := sh.changeCIB(func(config *cibConfig) { config.nodes &^= setOf(gone) }); err != nil {
		return err
	}
	p := sh.w.pacemaker
	for _, c := range p.peersOf(p.controllers[sh.m]) {
		c.status.forgetNode(gone)
	}
	return nil
}

func (sh *shell) opDrain(o op.Op) error {
	if err := sh.opAwaitPacemaker(o); err != nil || sh.w.pacemaker.configs[sh.m].standby.has(sh.m) {
		return err
	}
	if err := sh.replaceFile(drainedPath, sh.entry.id); err != nil {
		return err
	}
	return sh.changeCIB(func(config *cibConfig) { config.standby |= setOf(sh.m) })
}

func (sh *shell) opUndrain(o op.Op) error {
	isUp := sh.w.pacemaker.controllers[sh.m] != nil || sh.w.pacemaker.orphaned.has(sh.m) // systemd shows both as active
	if !sh.mayUndrain(o) || !isUp {
		return nil
	}
	if err := sh.opAwaitPacemaker(o); err != nil {
		if sh.phase == node.Undoing && sh.m.corosync == nil {
			return nil
		}
		return err
	}
	return runAll(
		func() error { return sh.changeCIB(func(config *cibConfig) { config.standby &^= setOf(sh.m) }) },
		sh.removeDrainMark,
	)
}

// mayUndrain reports whether this operation has drained the machine, or any other if that is enough.
func (sh *shell) mayUndrain(o op.Op) bool {
	by := sh.m.File(drainedPath)
	return by == sh.entry.id || by != "" && op.DrainerOf(o) == op.ByAnyOperation || op.DrainerOf(o) == op.ByAnybody
}

func (sh *shell) removeDrainMark() error {
	return runAll(func() error { return sh.removeFile(drainedPath) }, func() error { return sh.syncDir(node.JournalDir) })
}

func (sh *shell) opCheckNoResources(op.Op) error {
	c := sh.w.pacemaker.controllers[sh.m]
	if c == nil {
		return errNoController
	}
	if slices.ContainsFunc(c.status.active[:], func(active nodeSet) bool { return active.has(sh.m) }) {
		return errors.New("resources are still running on the node although it is in standby")
	}
	return nil
}

// addToFacts adds what crm_mon prints to what is read of a machine.
func (p *pacemakerCluster) addToFacts(m *Machine, f *node.Facts) {
	if p == nil {
		return
	}
	if p.orphaned.has(m) { // pacemakerd is still running, and crm_mon fails
		unit := f.Units[pacemakerUnit]
		unit.Active = "active"
		f.Units[pacemakerUnit], f.Fencing = unit, node.FencingUnknown
	}
	if c := p.controllers[m]; c != nil && !c.isStopping {
		f.Pacemaker = p.describeCIB(p.configs[m], &c.status)
		if f.Maintenance = f.Pacemaker.Maintenance; !f.Maintenance {
			f.Fencing = node.FencingOn
		}
	}
}

// nodeID returns the node id in a machine's corosync.conf. Without one, it is the last id, or the number of the machine.
func (w *World) nodeID(m *Machine) int {
	if text := m.File(node.ConfPath); text != "" {
		if n, isListed := w.parseConfig(text).nodeNamed(m.name); isListed {
			return int(n.ID)
		}
	}
	return cmp.Or(int(m.lastID), m.number)
}

// describeCIB is crm_mon.
func (p *pacemakerCluster) describeCIB(config cibConfig, s *cibStatus) *crm.State {
	named := func(m *Machine) string {
		if m == nil {
			return ""
		}
		return m.nameIf(config.renamed.has(m))
	}
	state := &crm.State{DC: named(s.dc), Version: "2.1.5", Fencing: true, Maintenance: config.maintenance}
	unclean := s.uncleanNodes(config)
	for _, m := range p.w.machinesIn(config.nodes) {
		state.Nodes = append(state.Nodes, crm.Node{
			Name: named(m), ID: strconv.Itoa(p.w.nodeID(m)), Type: "member", Online: s.joined.has(m),
			Pending: (s.members &^ s.joined).has(m), Standby: config.standby.has(m),
			Unclean: unclean.has(m), Shutdown: s.leaving.has(m),
		})
	}
	if config.epoch == 0 {
		return state
	}
	for i, r := range p.resources {
		shown := crm.Resource{ID: r.id, Role: "Stopped", Managed: !config.maintenance}
		for _, m := range p.w.machinesIn(s.active[i]) {
			shown.Role, shown.Nodes = "Started", append(shown.Nodes, named(m))
			if c := p.controllers[m]; c != nil && c.actions[i] != "" {
				shown.Role, shown.Pending = c.actions[i], c.actions[i]
			}
		}
		state.Resources = append(state.Resources, shown)
		for _, m := range p.w.machinesIn(s.failedStarts[i]) {
			failure := crm.Failure{Resource: r.id, Action: "start", Node: named(m), ExitCode: 1}
			if r.isFatal {
				failure.ExitCode = 6
			}
			state.Failures = append(state.Failures, failure)
		}
	}
	if !p.setup.sbd { // where the device runs does not matter, since any node can use it
		state.Resources = append(state.Resources, crm.Resource{ID: "power", Agent: "stonith:fence_ipmilan", Role: "Stopped"})
	}
	for _, f := range s.fencings {
		event := crm.FenceEvent{Target: f.target.nameIf(false), Action: "reboot", Status: f.status}
		state.FenceEvents = append(state.FenceEvents, event)
	}
	return state
}

// isIdle is crmadmin --status, asked on the machine of c.
func (p *pacemakerCluster) isIdle(c *controller, dcName string) bool {
	dc, peers := p.controllers[p.w.Machine(dcName)], p.peersOf(c)
	if p.isAwake || c.m.corosync.isStalled() || !slices.Contains(peers, dc) || dc.status.dc != dc.m {
		return false
	}
	return p.w.now >= dc.waitsUntil && !dc.status.isFencing(nil) && !slices.ContainsFunc(peers, (*controller).isActing)
}

// simulatePhases is crm_simulate, on a copy of the CIB.
func (p *pacemakerCluster) simulatePhases(config cibConfig, s cibStatus, phases []crm.Phase) []*crm.State {
	states := []*crm.State{p.describeCIB(config, &s)}
	for _, phase := range phases {
		for _, name := range phase.Nodes {
			switch changed := setOf(p.w.Machine(name)); {
			case phase.IsStandby && phase.Starts:
				config.standby &^= changed
			case phase.IsStandby:
				config.standby |= changed
			case phase.Starts:
				s.joined |= changed
			default:
				s.joined &^= changed
			}
		}
		for i := range p.resources {
			target := p.placeResource(i, config, &s)
			if s.active[i] = 0; target != nil {
				s.active[i] = setOf(target)
			}
		}
		states = append(states, p.describeCIB(config, &s))
	}
	return states
}

func (c *conn) LookAtPacemaker(ctx context.Context, dc string) (node.PacemakerLook, error) {
	if c.w.pacemaker == nil { // it is not installed
		return node.PacemakerLook{}, nil
	}
	out, err := c.callMachine(ctx, "pacemaker", 0, func(sh *shell) (any, error) {
		if err := sh.takeStep(20*time.Millisecond, 80*time.Millisecond); err != nil {
			return nil, err
		}
		p, look := c.w.pacemaker, node.PacemakerLook{Unit: node.Unit{Active: c.m.units[pacemakerUnit].active}}
		if local := p.controllers[c.m]; local != nil {
			look.IsIdle, look.State = p.isIdle(local, dc), p.describeCIB(p.configs[c.m], &local.status)
		}
		return look, nil
	})
	look, _ := out.(node.PacemakerLook)
	return look, err
}

func (c *conn) SimulatePacemaker(ctx context.Context, phases []crm.Phase) ([]*crm.State, error) {
	if c.w.pacemaker == nil {
		return nil, errNoController
	}
	out, err := c.callMachine(ctx, "simulate", 0, func(sh *shell) (any, error) {
		if err := sh.takeStep(100*time.Millisecond, 300*time.Millisecond); err != nil {
			return nil, err
		}
		p := c.w.pacemaker
		if p.controllers[c.m] == nil {
			return nil, errNoController
		}
		return p.simulatePhases(p.configs[c.m], p.controllers[c.m].status, phases), nil
	})
	states, _ := out.([]*crm.State)
	return states, err
}
