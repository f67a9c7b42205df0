package sim

import (
	"context"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// pacemakerSetup says how Pacemaker runs when the command of a scenario begins. Fencing is on, and
// n1 is the DC. The resource app can run anywhere and db only on n3, where both are if they can.
type pacemakerSetup struct {
	stopped     string // the members on which Pacemaker and corosync were stopped in order
	standby     string // those in standby
	maintenance bool
	sbd         bool // sbd without a disk fences, and no power switch
}

// pacemakerScenarios are those in which Pacemaker has resources.
func pacemakerScenarios() []Scenario {
	type spec = cluster.ServiceSpec
	n3, all := spec{Nodes: []string{"n3"}, Wait: true}, spec{All: true, Wait: true}
	restart := throughClient("restart --all", (*cluster.Client).Restart, all)
	keep := throughClient("restart --all --keep-resources", (*cluster.Client).Restart, spec{All: true, KeepResources: true})
	confSet := func(key, value string, keepResources bool) Command {
		what := "set totem." + key + " " + value
		return throughClient("conf "+what+" --restart", (*cluster.Client).ChangeConf, cluster.ConfSpec{
			What: what, Restart: true, KeepResources: keepResources,
			Edit: func(f *corosyncconf.File) error { return f.Root().Section("totem").Set(key, value) },
		})
	}
	delnode := throughClient("delnode --keep-key n3", (*cluster.Client).Change,
		func(_ context.Context, v *cluster.View, _ map[string]cluster.Node) (*cluster.Plan, error) {
			return cluster.PlanDelete(cluster.DeleteSpec{Nodes: n3.Nodes}, v)
		})
	with := func(name string, command Command, setup pacemakerSetup) Scenario {
		return Scenario{Name: "pacemaker-" + name, Machines: 3, Members: 3, Plan: command, resources: &setup}
	}
	stopAll := with("stop-all", throughClient("stop --all", (*cluster.Client).Stop, all), pacemakerSetup{})
	startAll := with("start-all", throughClient("start --all", (*cluster.Client).Start, all), pacemakerSetup{stopped: "n1 n2 n3"})
	standstill := with("conf-set-standstill", confSet("netmtu", "1400", false), pacemakerSetup{})
	keptStandstill := with("conf-set-keep", confSet("netmtu", "1400", true), pacemakerSetup{})
	stopAll.Stops, startAll.Stops, standstill.Stops, keptStandstill.Stops = true, true, true, true
	add := with("add", Add("n4"), pacemakerSetup{})
	add.Machines = 4
	return []Scenario{
		stopAll, startAll, standstill, keptStandstill, add,
		with("stop-one", throughClient("stop n3", (*cluster.Client).Stop, n3), pacemakerSetup{}),
		with("start-one", throughClient("start n3", (*cluster.Client).Start, n3), pacemakerSetup{stopped: "n3"}),
		with("restart", restart, pacemakerSetup{}),
		with("sbd-restart", restart, pacemakerSetup{sbd: true}),
		with("keep-resources", keep, pacemakerSetup{}),
		with("keep-maintenance", keep, pacemakerSetup{maintenance: true}),
		with("conf-set-rolling", confSet("link_mode", "active", false), pacemakerSetup{}),
		with("delnode", delnode, pacemakerSetup{}),
		with("upgrade", upgradeNodes("n3"), pacemakerSetup{}),
		with("standby-upgrade", upgradeNodes("n3"), pacemakerSetup{standby: "n3"}),
	}
}

// clientCall is a method of Client that changes a cluster.
type clientCall[Spec any] func(*cluster.Client, context.Context, []node.PlanNode, Spec) (*cluster.Task, error)

// throughClient is a command that a Client plans, so that the plan says what happens to the resources.
func throughClient[Spec any](command string, call clientCall[Spec], spec Spec) Command {
	return func(ctx context.Context, c *cluster.Connector) (*cluster.Plan, map[string]cluster.Node, error) {
		onlyPlans := func(context.Context, *cluster.Task) (bool, error) { return false, nil }
		t, err := call(&cluster.Client{Connector: c, Approve: onlyPlans}, ctx, nodeTargets("n1"), spec)
		if err != nil {
			return nil, nil, err
		}
		t.Plan.Command = "clusterctl " + command
		nodes, err := c.All(ctx, t.Plan.Nodes)
		return t.Plan, nodes, err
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
	p := &pacemakerCluster{w: w, setup: *setup, controllers: map[*Machine]*controller{}, configs: map[*Machine]cibConfig{}}
	p.resources = [resourceCount]resource{{id: "app", allowed: ^nodeSet(0)}, {id: "db", allowed: named("n3")}}
	config := cibConfig{epoch: 1, maintenance: setup.maintenance, standby: named(setup.standby)}
	for _, m := range members {
		config.nodes |= setOf(m)
	}
	running := config.nodes &^ named(setup.stopped)
	status := cibStatus{dc: members[0], isQuorate: true, seen: config.nodes, members: running, joined: running}
	for i := range p.resources {
		status.active[i] = named("n3")
		target := p.placeResource(i, config, &status)
		if status.active[i] = 0; target != nil {
			status.active[i], p.resources[i].runsOn = setOf(target), setOf(target)
		} else {
			p.watch.mayBeStopped = append(p.watch.mayBeStopped, p.resources[i].id)
		}
	}
	for _, m := range w.all {
		m.units[pacemakerUnit].loaded, m.peers = true, map[uint32]bool{}
	}
	for _, m := range members {
		p.configs[m] = config
		m.SetFile(cluster.CIBPath, "resources")
		m.Enable(pacemakerUnit)
		m.units["sbd"].loaded, m.units["sbd"].enabled = setup.sbd, setup.sbd
		if !running.has(m) {
			m.Stop("corosync")
			continue
		}
		p.startSBD(m)
		m.units[pacemakerUnit].active = "active"
		p.controllers[m] = &controller{m: m, started: -time.Hour, status: status, hadQuorum: true}
	}
	w.Settle()
	p.watch.before = config
	w.pacemaker = p
}

// spoilForPacemaker leaves out of an act what a defective clusterctl would leave out.
func (w *World) spoilForPacemaker(act *cluster.Act) {
	if w.pacemaker == nil {
		return
	}
	act.Ops = slices.DeleteFunc(slices.Clone(act.Ops), func(o cluster.Op) bool {
		return w.Broken[NoStopOrder] && o == node.StopUnit(pacemakerUnit) ||
			w.Broken[NoMaintenance] && o.Kind == node.OpMaintain || w.Broken[NoUndrain] && o.Kind == node.OpUndrain
	})
}
