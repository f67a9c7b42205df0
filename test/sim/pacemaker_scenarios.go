package sim

import (
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// pacemakerSetup says how Pacemaker runs when the command of a scenario begins. Fencing is on, and
// n1 is the DC. The resource app can run anywhere and db only on the last member, where both are if they can.
type pacemakerSetup struct {
	stopped         string // the members on which Pacemaker and corosync were stopped in order
	standby         string // those in standby
	maintenance     bool
	startsInStandby bool // all nodes have PCMK_node_start_state=standby
	sbd             bool // sbd without a disk fences, and no power switch
}

// pacemakerScenarios are those in which Pacemaker has resources.
func pacemakerScenarios() []Scenario {
	type spec = planner.ServiceSpec
	n3, all := spec{Nodes: []string{"n3"}, Wait: true}, spec{All: true, Wait: true}
	restart := restartWith(all)
	keep := restartWith(spec{All: true, KeepResources: true})
	mtu := settingSpec("totem", "netmtu", "1400")
	mtu.KeepResources = true
	keepMTU := expecting(throughClient((*cluster.Client).ChangeConf, mtu), hasSetting("totem.netmtu", "1400"))
	with := func(name string, command Command, setup pacemakerSetup) Scenario {
		return Scenario{Name: "pacemaker-" + name, Machines: 3, Members: 3, Plan: command, resources: &setup}
	}
	stopAll := with("stop-all", stopWith(all), pacemakerSetup{})
	startAll := with("start-all", startWith(all), pacemakerSetup{stopped: "n1 n2 n3"})
	standstill := with("conf-set-standstill", ConfSet("totem", "netmtu", "1400"), pacemakerSetup{})
	keptStandstill := with("conf-set-keep", keepMTU, pacemakerSetup{})
	stopAll.Stops, startAll.Stops, standstill.Stops, keptStandstill.Stops = true, true, true, true
	add := with("add", Add("n4"), pacemakerSetup{})
	add.Machines = 4
	three := []Scenario{
		stopAll, startAll, standstill, keptStandstill, add,
		with("stop-one", stopWith(n3), pacemakerSetup{}),
		with("start-one", startWith(n3), pacemakerSetup{stopped: "n3"}),
		with("restart", restart, pacemakerSetup{}),
		with("start-state-restart", restart, pacemakerSetup{startsInStandby: true}),
		with("start-state-upgrade", upgradeNodes("always", "n3"), pacemakerSetup{startsInStandby: true}),
		with("sbd-restart", restart, pacemakerSetup{sbd: true}),
		with("keep-resources", keep, pacemakerSetup{}),
		with("keep-maintenance", keep, pacemakerSetup{maintenance: true}),
		with("conf-set-rolling", ConfSet("totem", "link_mode", "active"), pacemakerSetup{}),
		with("delnode", Remove("n3"), pacemakerSetup{}),
		with("upgrade", upgradeNodes("always", "n3"), pacemakerSetup{}),
		with("standby-upgrade", upgradeNodes("always", "n3"), pacemakerSetup{standby: "n3"}),
	}
	return slices.Concat(three, twoNodeScenarios("two", "two_node: 1"), twoNodeScenarios("two-nowait", "two_node: 1", "wait_for_all: 0"))
}

// twoNodeScenarios are those in which Pacemaker has two nodes, with these lines in the quorum section.
func twoNodeScenarios(group string, quorum ...string) []Scenario {
	with := func(name string, command Command) Scenario {
		return Scenario{
			Name: "pacemaker-" + group + "-" + name, Machines: 2, Members: 2, Quorum: quorum, Plan: command, resources: &pacemakerSetup{},
		}
	}
	standstill := with("conf-set-standstill", ConfSet("totem", "netmtu", "1400"))
	standstill.Stops = true
	severs := with("upgrade-severs", upgradeNodes("never", "n2"))
	severs.Severed, severs.Refused = "n2", true
	return []Scenario{
		standstill, severs,
		with("stop", stopWith(planner.ServiceSpec{Nodes: []string{"n2"}, Wait: true})),
		with("restart", restartWith(planner.ServiceSpec{All: true, Wait: true})),
		with("conf-set-rolling", ConfSet("totem", "link_mode", "active")),
		with("upgrade", upgradeNodes("always", "n2")),
	}
}

// startPacemaker gives the world a Pacemaker that has been running for an hour. setup may be nil.
func (w *World) startPacemaker(setup *pacemakerSetup, members []*Machine) {
	if setup == nil {
		return
	}
	named := func(names string) (s nodeSet) {
		for name := range strings.FieldsSeq(names) {
			s |= setOf(w.machines[name])
		}
		return s
	}
	last := setOf(members[len(members)-1])
	p := &pacemakerCluster{w: w, setup: *setup, controllers: map[*Machine]*controller{}, configs: map[*Machine]cibConfig{}}
	p.resources = [resourceCount]resource{{id: "app", allowed: ^nodeSet(0)}, {id: "db", allowed: last}}
	config := cibConfig{epoch: 1, maintenance: setup.maintenance, standby: named(setup.standby)}
	for _, m := range members {
		config.nodes |= setOf(m)
	}
	running := config.nodes &^ named(setup.stopped)
	status := cibStatus{dc: members[0], isQuorate: true, seen: config.nodes, members: running, joined: running}
	for i := range p.resources {
		status.active[i] = last
		target := p.placeResource(i, config, &status)
		if status.active[i] = 0; target != nil {
			status.active[i], p.resources[i].runsOn = setOf(target), setOf(target)
			p.resources[i].lastOn = setOf(target)
		} else {
			p.watch.mayBeStopped = append(p.watch.mayBeStopped, p.resources[i].id)
		}
	}
	for _, m := range w.all {
		m.units[pacemakerUnit].loaded, m.peers = true, map[uint32]bool{}
	}
	for _, m := range members {
		p.configs[m] = config
		m.SetFile(node.CIBPath, "resources")
		m.Enable(pacemakerUnit)
		m.units["sbd"].loaded, m.units["sbd"].enabled = setup.sbd, setup.sbd
		if !running.has(m) {
			m.Stop("corosync")
			continue
		}
		p.startSBD(m)
		m.units[pacemakerUnit].active = "active"
		p.controllers[m] = &controller{m: m, started: -time.Hour, status: status, hadQuorum: true, hasStartState: true}
	}
	w.Settle()
	p.watch.before = config
	w.pacemaker = p
}

// spoilForPacemaker leaves out of an act what a defective clusterctl would leave out.
func (w *World) spoilForPacemaker(act *node.Act) {
	if w.pacemaker == nil {
		return
	}
	act.Ops = lists.Filter(act.Ops, func(o op.Op) bool {
		return (!w.Broken[NoStopOrder] || o != op.StopUnit(pacemakerUnit)) &&
			(!w.Broken[NoMaintenance] || o.Kind != op.KindSetMaintenance) && (!w.Broken[NoUndrain] || o.Kind != op.KindUndrain)
	})
}
