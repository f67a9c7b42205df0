package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// haSetup says what HA does when the command of a scenario begins. The commands are lines of crm_commands.
type haSetup struct {
	guestsOn string // the machines of vm:101, vm:102, ...
	othersOn string // the machines of the guests outside HA: see addPlainGuests
	earlier  string // HA has carried this out
	queued   string // this is queued
	late     string // this is queued after the plan was made
	newcomer string // vm:101 is migrated to this machine as soon as it has joined
	backupOn string // a backup has just begun on this machine

	hasOwners      bool // they change the guests outside HA: see actAsOwners
	isFullPowerOff bool // the command shuts all guests down, and those outside HA stay off
}

// haScenarios are those in which HA has guests.
func haScenarios() []Scenario {
	stop, restart := Stop("n3"), Restart()
	const drain, away, towards = "enable-node-maintenance n3", "migrate vm:102 n2", "migrate vm:101 n3"
	with := func(name string, command Command, setup haSetup) Scenario {
		return Scenario{Name: "pve-guests-" + name, Machines: 3, Members: 3, PVE: true, Plan: command, guests: &setup}
	}
	create := with("create", Create("n1", "n2", "n3"), haSetup{guestsOn: "n1"})
	create.Members = 0
	add := with("add", Add("n4"), haSetup{guestsOn: "n1 n3"})
	addTarget := with("add-target", Add("n4"), haSetup{guestsOn: "n1 n3", newcomer: "n4"})
	add.Machines, addTarget.Machines = 4, 4
	stopAll := with("conf-set-stop-all", ConfSet("totem", "netmtu", "1400"), haSetup{guestsOn: "n1 n3", othersOn: "n2"})
	destroy := with("destroy", Destroy(false), haSetup{guestsOn: "n1 n3"})
	stopAll.Stops, destroy.Stops = true, true
	target := with("delnode-target", Remove("n3"), haSetup{guestsOn: "n1", queued: towards})
	lateTarget := with("delnode-late-target", Remove("n3"), haSetup{guestsOn: "n1", late: towards})
	target.Refused, lateTarget.Refused = true, true
	ofTwo := func(name string, command Command) Scenario {
		s := with("two-"+name, command, haSetup{guestsOn: "n1 n2"})
		s.Machines, s.Members, s.Device = 2, 2, "ffsplit"
		return s
	}
	mixed := haSetup{guestsOn: "n1 n3", othersOn: "n1 n2 n3 n3 n3!"}
	busy := haSetup{guestsOn: "n1", othersOn: "n1 n2", backupOn: "n3"}
	byHand := with("drain", Drain("n3"), mixed)
	byHand.drains = true
	offline := with("drain-offline", DrainOffline("n3"), haSetup{guestsOn: "n1 n3", othersOn: "n1 n3 n3 n3 n3!"})
	offline.Dead = []string{"n3"}
	return []Scenario{
		with("owners", rebootAll(), haSetup{guestsOn: "n1", othersOn: "n1 n1 n2 n2! n3 n3!", hasOwners: true}),
		byHand, with("upgrade-migrate", upgradeNodes("always", "n3"), mixed),
		ofTwo("stop", Stop("n2")), ofTwo("restart", restart), ofTwo("conf-set-rolling", ConfSet("totem", "link_mode", "active")),
		ofTwo("upgrade", upgradeNodes("always", "n2")), with("upgrade", upgradeNodes("always", "n1"), haSetup{guestsOn: "n1 n3"}),
		create, add, addTarget, stopAll, target, lateTarget, destroy,
		with("separate", separate("n3"), haSetup{guestsOn: "n1", othersOn: "n1 n2"}),
		with("stop", stop, haSetup{guestsOn: "n1 n3"}),
		with("stop-migrating", stop, haSetup{guestsOn: "n1 n3", queued: away}),
		with("stop-late-migration", stop, haSetup{guestsOn: "n1 n3", late: away}),
		with("stop-drained", stop, haSetup{guestsOn: "n1 n3", earlier: drain}),
		with("stop-disarmed", stop, haSetup{guestsOn: "n1 n3", earlier: "disarm-ha ignore"}),
		with("restart", restart, haSetup{guestsOn: "n1 n2 n3"}),
		with("restart-draining", restart, haSetup{guestsOn: "n1 n3", queued: drain}),
		with("restart-frozen", restart, haSetup{guestsOn: "n1 n3", earlier: "disarm-ha freeze"}),
		with("restart-disarmed", restart, haSetup{guestsOn: "n1 n3", earlier: "disarm-ha ignore"}),
		with("delnode-idle", Remove("n3"), haSetup{guestsOn: "n1 n2"}),
		with("delnode-draining", Remove("n3"), haSetup{guestsOn: "n1 n3", queued: drain}),
		with("conf-set-rolling-backup", ConfSet("totem", "link_mode", "active"), busy), with("delnode-backup", Remove("n3"), busy),
		offline,
	}
}

// startHA gives the world an HA that has been running for a minute. setup may be nil.
func (w *World) startHA(setup *haSetup, seed uint64) {
	if setup == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	h := &haManager{w: w, nodes: map[*Machine]*haNode{}, lateCommand: setup.late, newcomer: w.machines[setup.newcomer]}
	for _, m := range w.all {
		h.nodes[m] = &haNode{}
	}
	for i, name := range strings.Fields(setup.guestsOn) {
		m := w.machines[name]
		g := &haGuest{id: fmt.Sprintf("vm:%d", 101+i), state: guestStarted, node: m}
		if !m.buried {
			g.runsOn = m
		}
		h.guests = append(h.guests, g)
	}
	h.backupOn, h.backupEnd, h.isFullPowerOff = w.machines[setup.backupOn], w.now+backupTime, setup.isFullPowerOff
	h.addPlainGuests(setup.othersOn)
	h.commands = slices.Collect(strings.Lines(setup.earlier))
	for range time.Minute / lrmRound {
		h.runRound()
	}
	h.commands = slices.Collect(strings.Lines(setup.queued))
	w.ha = h
	h.runForever()
	if setup.hasOwners {
		h.areOwnersGentle = seed%4 == 1 // with seed 1, a scenario must go as planned
		h.actAsOwners(ownerActions)
	}
	w.wakeUp()
}

// judgeReset accepts the reset of a machine that a fault has struck, or that has lost quorum with such
// a machine. Whether quorum had to be lost is judged in watch.go.
func (h *haManager) judgeReset(m *Machine) {
	if h.nodes[m].isLeftOn || h.w.wasStruck(m) || h.w.wasStruck(nil) && m.corosync != nil {
		h.nodes[m].wasReset = true
		return
	}
	h.w.reportTrouble("the watchdog resets %s, with the guests %v", m.name, h.guestsIn(m, guestStarted, guestMigrating, guestFrozen))
}

func (h *haManager) judgeRecovery(g *haGuest) {
	if !h.w.wasStruck(g.node) && !h.nodes[g.node].wasReset && !g.node.buried {
		h.w.reportTrouble("HA takes %s away from %s, which has not failed", g.id, g.node.name)
	}
}

func (h *haManager) judgeStart(g *haGuest) {
	if g.runsOn != nil && g.runsOn != g.node {
		h.w.reportTrouble("%s runs twice: on %s and %s", g.id, g.runsOn.name, g.node.name)
	}
}

// judgePmxcfsStart reports a new pmxcfs under a running HA, which cannot renew its locks then. h may be nil.
func (h *haManager) judgePmxcfsStart(m *Machine) {
	if h != nil && m.Armed() {
		h.w.reportTrouble("pmxcfs restarts on %s, whose watchdog is held", m.name)
	}
}

// startHAByHand follows the remedy of a rollback which has said that a unit of HA no longer runs, after a fault.
func (p *player) startHAByHand() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.hasHadFault(nil) {
		return
	}
	for _, said := range p.reported {
		nodes, _, _ := strings.Cut(said.String(), ":") // one message may be about several
		_, units, _ := strings.Cut(said.Remedy.String(), "systemctl start ")
		for _, m := range p.all {
			for _, name := range []string{crmUnit, lrmUnit} {
				if strings.Contains(nodes, m.name) && strings.Contains(units, name) && m.units[name].active == "inactive" {
					m.units[name].active = "active"
				}
			}
		}
	}
}

// judgeGuests checks that in the end every guest is on a node of the cluster, and that HA watches
// over it and runs it, unless HA is disarmed or the cluster was destroyed.
func (p *player) judgeGuests(ctx context.Context) {
	if p.sc.guests == nil || len(p.o.Troubles) > 0 {
		return
	}
	p.startHAByHand()
	time.Sleep(lockTime + time.Minute)
	p.undrainAtTheEnd(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.judgePlainGuests()
	for _, m := range p.all {
		if p.ha.nodes[m].inMaintenance && !strings.Contains(p.sc.guests.earlier+p.sc.guests.queued, "enable-node-maintenance "+m.name) {
			p.Trouble(m.name + " is left in maintenance mode")
		}
	}
	for _, g := range p.ha.guests {
		switch {
		case g.node.Published() == "" && g.node.ignores(g): // its machine is standalone, and HA has let go of it
		case !p.ha.isInCluster(g.node):
			p.Trouble(fmt.Sprintf("%s is left on %s, which is out of the cluster", g.id, g.node.name))
		case p.ha.disarm == "" && (g.state != guestStarted || g.runsOn != g.node):
			p.Trouble(fmt.Sprintf("%s is in the state %s on %s, and runs on %q", g.id, g.state, g.node.name, nameOf(g.runsOn)))
		}
	}
}
