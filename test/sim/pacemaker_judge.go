package sim

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
)

// resourceWatch is what the admins were told, and what faults have done. Everything else that
// happens to a node or a resource is trouble.
type resourceWatch struct {
	before       cibConfig
	moves        []crm.Move // of all plans
	mayBeStopped []string   // the resources that did not run before, or that a plan leaves stopped
	mayBeFenced  nodeSet    // a plan has warned of it
	isUnforeseen bool       // a plan has warned that it is unknown where resources move
	mayBeOut     nodeSet    // a plan takes them out of service for good
	wasReset     nodeSet    // by sbd, after a fault
}

// notePlan notes what a plan tells the admin.
func (p *pacemakerCluster) notePlan(plan *node.Plan) {
	if p == nil {
		return
	}
	told := &p.watch
	told.moves = append(told.moves, plan.Resources...)
	staysStopped := map[string]bool{}
	for _, m := range plan.Resources {
		staysStopped[m.Resource] = len(m.To) == 0
	}
	for id, isStopped := range staysStopped {
		if isStopped {
			told.mayBeStopped = append(told.mayBeStopped, id)
		}
	}
	for _, stop := range plan.Stops {
		if slices.Contains([]risk.Purpose{risk.StayOff, risk.Leave, risk.Park, risk.PowerOff}, stop.Purpose) {
			for _, name := range stop.Nodes {
				told.mayBeOut |= setOf(p.w.Machine(name))
			}
		}
	}
	for _, note := range plan.Notes {
		for _, m := range p.w.all {
			if note.Code == problem.CodeFence && (note.Node == m.name || strings.Contains(note.Message, m.name)) {
				told.mayBeFenced |= setOf(m)
			}
		}
	}
	if plan.Outages != nil && slices.Contains(plan.Outages.Names, risk.UnknownResources) {
		told.isUnforeseen = true
	}
}

// wasTold reports whether a plan has a move of the resource for which is returns true.
func (p *pacemakerCluster) wasTold(r *resource, is func(crm.Move) bool) bool {
	return slices.ContainsFunc(p.watch.moves, func(m crm.Move) bool { return m.Resource == r.id && is(m) })
}

// judgeStop checks that a resource may stop on a node, in order to run on target, which may be nil.
// Without a fault it must be a move of the plan. After a fault, a resource that the plan moves may
// take another way, but only a fault of a node may leave it without one.
func (p *pacemakerCluster) judgeStop(r *resource, from, target *Machine, isQuorate bool) {
	isExact := func(m crm.Move) bool {
		return slices.Contains(m.From, from.name) && (len(m.To) == 0 || slices.Contains(m.To, nameOf(target)))
	}
	isAlike := func(m crm.Move) bool { return target != nil || len(m.To) == 0 || p.w.wasStruck(nil) }
	switch {
	case !isQuorate && p.w.wasStruck(nil): // whether quorum had to be lost is judged in watch.go
	case !isQuorate:
		p.w.reportTrouble("%s stops on %s, which has no quorum", r.id, from.name)
	case p.watch.isUnforeseen, p.wasTold(r, isExact), p.w.hasHadFault(nil) && p.wasTold(r, isAlike):
	case slices.Contains(p.watch.mayBeStopped, r.id) && p.w.hasHadFault(nil): // a start is undone
	case target == nil:
		p.w.reportTrouble("%s stops on %s and has no other node, which no plan has said", r.id, from.name)
	default:
		p.w.reportTrouble("%s moves from %s to %s, which no plan has said", r.id, from.name, target.name)
	}
}

func (p *pacemakerCluster) judgeStart(r *resource, on *Machine) {
	p.judgeName(r, on)
	for _, other := range p.w.machinesIn(r.runsOn &^ setOf(on)) {
		p.w.reportTrouble("%s runs twice: on %s and %s", r.id, other.name, on.name)
	}
}

// noteStartBy notes whether a script has started Pacemaker on a node that is alone. A node that lost the others a moment
// ago does not count, and neither does one that lost them while a fault may have held up the request.
func (p *pacemakerCluster) noteStartBy(sh *shell, unit string) {
	c := p.controllerOn(sh.m)
	if c == nil || unit != pacemakerUnit || c.started != p.w.now {
		return
	}
	corosync := sh.m.corosync
	mayBeUnknown := sh.began-corosync.accompanied < tokenYet || p.w.hasHadFault(nil, Freeze, Drop, Hang)
	c.isLone = len(corosync.members) == 1 && (corosync.accompanied == 0 || !mayBeUnknown)
}

// judgeFencing accepts the fencing of a node that a fault has struck. With two_node, either side of a split may win,
// unless clusterctl has started one of them during the split.
func (p *pacemakerCluster) judgeFencing(dc *controller, m *Machine) {
	isRace := dc.m.corosync.twoNode && p.w.wasCutOff(dc.m)
	switch {
	case dc.isLone && p.controllers[m] != nil:
		p.w.reportTrouble("pacemaker was started on %s, which is alone, and fences %s", dc.m.name, m.name)
	case p.w.wasStruck(m), p.watch.wasReset.has(m), p.watch.mayBeFenced.has(m), isRace:
	case dc.status.seen.has(m):
		p.w.reportTrouble("pacemaker fences %s, which has not failed", m.name)
	case !p.explainsStartupFencing(dc, m):
		p.w.reportTrouble("pacemaker fences %s, which it has not seen since it started", m.name)
	}
}

// explainsStartupFencing reports whether a fault explains why Pacemaker fences a node at its start. Either the fault
// kept the node from starting, or it rebooted another one while this node was stopped or not yet added.
func (p *pacemakerCluster) explainsStartupFencing(dc *controller, m *Machine) bool {
	return p.w.hasHadFault(m) || p.w.wasStruck(nil) && (dc.m.boots > 0 || !p.watch.before.nodes.has(m))
}

// judgeReset accepts that sbd resets a machine that a fault has struck, or that has lost quorum with such a machine.
func (p *pacemakerCluster) judgeReset(m *Machine) {
	if p.w.wasStruck(m) || p.w.wasStruck(nil) && m.corosync != nil {
		p.watch.wasReset |= setOf(m)
		return
	}
	p.w.reportTrouble("sbd resets %s", m.name)
}

// startPacemakerByHand follows the remedy of an undo that cannot end maintenance mode.
func (p *player) startPacemakerByHand() {
	if p.pacemaker == nil || p.openOperations() == "" {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	inMaintenance := slices.ContainsFunc(p.all, func(m *Machine) bool { return p.pacemaker.configs[m].maintenance })
	for _, m := range p.all {
		if inMaintenance && p.wasStruck(m) {
			_ = m.Start(pacemakerUnit) // the next undo tells
		}
	}
	p.wakeUp()
}

// forgetByHand follows the remedy of status for a node that pacemaker has not forgotten because of a fault.
func (p *player) forgetByHand(ctx context.Context) {
	client := cluster.Client{Connector: &connect.Connector{Connect: p.Admin(48).Connect}}
	status, err := client.Status(ctx, nodeTargets("n1"))
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil || !p.wasStruck(nil) {
		return
	}
	for _, gone := range p.all {
		command := fmt.Sprint("crm_node --force -R ", p.nodeID(gone))
		if !slices.ContainsFunc(status.Problems, func(found problem.Problem) bool { return strings.Contains(found.Remedy.String(), command) }) {
			continue
		}
		for _, c := range p.pacemaker.controllers {
			config := p.pacemaker.configs[c.m]
			config.nodes &^= setOf(gone)
			p.pacemaker.configs[c.m] = config
			c.status.forgetNode(gone)
		}
		p.pacemaker.wake()
	}
}

// endStartStateByHand does what an admin with PCMK_node_start_state=standby does for nodes that have started by themselves,
// or are yet to be started. After a command that has ended without the loss of a node, there must be no need for it.
func (p *player) endStartStateByHand() {
	p.mu.Lock()
	defer p.mu.Unlock()
	isComplete := (p.done || p.undone) && len(p.after) == 1 && !p.wasStruck(nil)
	if !p.pacemaker.setup.startsInStandby || isComplete {
		return
	}
	p.pacemaker.setup.startsInStandby = false
	for m, config := range p.pacemaker.configs {
		config.standby = 0
		p.pacemaker.configs[m] = config
	}
	p.pacemaker.wake()
	p.wakeUp()
}

// judgeResources checks the resources when all operations have ended, and again after clusterctl start.
func (p *player) judgeResources(ctx context.Context) {
	if p.pacemaker == nil {
		return
	}
	p.endStartStateByHand()
	time.Sleep(time.Minute)
	spec := planner.ServiceSpec{Wait: true}
	p.mu.Lock()
	p.pacemaker.judgeLeftStopped(p.wasToldToStart)
	for _, m := range p.all {
		if m.File(node.ConfPath) != "" && !p.mayBeBehind(m) {
			spec.Nodes = append(spec.Nodes, m.nameIn(m.File(node.ConfPath)))
		}
	}
	p.mu.Unlock()
	if err := p.Admin(47).Run(ctx, throughClient((*cluster.Client).Start, spec)); err != nil {
		p.reportTrouble("start --wait: %v", err)
		return
	}
	p.forgetByHand(ctx)
	p.undrainAsTold(ctx)
	time.Sleep(time.Minute)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range spec.Nodes {
		p.pacemaker.judgeNode(p.Machine(name))
	}
}

// wasToldToStart reports whether a rollback has named the command that starts a node.
func (p *player) wasToldToStart(m *Machine) bool {
	command := regexp.MustCompile(`clusterctl start( \w+)* ` + m.name + `\b`)
	return slices.ContainsFunc(p.reported, func(said problem.Problem) bool {
		return said.Code == problem.CodeNotRestored && command.MatchString(said.Remedy.String())
	})
}

// judgeLeftStopped checks that a resource runs, unless the admin was told otherwise or faults have taken all nodes that could run it.
func (p *pacemakerCluster) judgeLeftStopped(wasToldToStart func(*Machine) bool) {
	if p.watch.isUnforeseen || p.watch.before.maintenance && p.w.wasStruck(nil) { // nothing is recovered in maintenance mode
		return
	}

	isTaken := func(m *Machine) bool {
		if c := p.controllers[m]; c != nil {
			awaitsStart := p.w.wasStruck(m) && m.File(drainedPath) != ""    // the rollback could not end its standby
			return awaitsStart || p.w.wasStruck(nil) && !c.status.isQuorate // whether quorum had to be lost is judged in watch.go
		}
		return p.w.wasStruck(m) || p.watch.wasReset.has(m) || wasToldToStart(m)
	}
	couldRun := func(m *Machine) bool { return !isTaken(m) && !p.isMeantToBeOut(m) }

	for _, r := range p.resources {
		if r.runsOn != 0 || slices.Contains(p.watch.mayBeStopped, r.id) {
			continue
		}

		if nodes := p.w.machinesIn(r.allowed); !slices.ContainsFunc(nodes, isTaken) || slices.ContainsFunc(nodes, couldRun) {
			p.w.reportTrouble("%s is left stopped, which no plan has said", r.id)
		}
	}
}

// isMeantToBeOut reports whether a machine takes no resources because the admin wants it so.
func (p *pacemakerCluster) isMeantToBeOut(m *Machine) bool {
	before := p.watch.before
	if p.controllers[m] != nil {
		return before.standby.has(m)
	}

	return !before.nodes.has(m) || p.watch.mayBeOut.has(m) || slices.Contains(strings.Fields(p.setup.stopped), m.name)
}

// judgeNode checks a member in the end: the modes are as before, and what it can run does run.
func (p *pacemakerCluster) judgeNode(m *Machine) {
	before, config := p.watch.before, p.configs[m]
	for _, known := range p.w.machinesIn(config.nodes) {
		if _, isListed := p.w.parseConfig(m.File(node.ConfPath)).nodeNamed(known.name); !isListed {
			p.w.reportTrouble("pacemaker still knows %s, and fences it after its next start", known.name)
		}
	}
	switch {
	case config.maintenance != before.maintenance:
		p.w.reportTrouble("maintenance mode is left at %v", config.maintenance)
	case config.standby.has(m) != before.standby.has(m):
		p.w.reportTrouble("standby of %s is left at %v", m.name, config.standby.has(m))
	case !config.maintenance && !config.standby.has(m):
		for _, r := range p.resources {
			if r.allowed.has(m) && r.runsOn == 0 {
				p.w.reportTrouble("%s does not run in the end, although %s could run it", r.id, m.name)
			}
		}
	}
}

// undrainAsTold runs undrain for the nodes for which a rollback has named that command.
func (p *player) undrainAsTold(ctx context.Context) {
	for _, said := range p.reported {
		if said.Code != problem.CodeNotRestored || !proposes(said.Remedy.String(), "clusterctl undrain "+said.Node) {
			continue
		}
		if err := p.Admin(52).Run(ctx, throughClient((*cluster.Client).Undrain, planner.ServiceSpec{Nodes: []string{said.Node}})); err != nil {
			p.Trouble("undrain: " + err.Error())
		}
	}
}
