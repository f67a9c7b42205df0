package sim

import (
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
)

// The fault NoStart: a resource passes every check, and then fails to start on the node to which it moves.

// breakTargets makes app fail on all nodes but the one on which it ran last. p may be nil.
func (p *pacemakerCluster) breakTargets(isFatal bool) {
	if p == nil {
		return
	}
	if app := &p.resources[0]; app.lastOn != 0 && app.broken == 0 {
		app.broken, app.isFatal = ^app.lastOn, isFatal
	}
}

// repairTargets fixes the cause, and runs crm_resource --cleanup. p may be nil.
func (p *pacemakerCluster) repairTargets() {
	if p == nil || p.resources[0].broken == 0 {
		return
	}
	p.resources[0].broken = 0
	for _, c := range p.controllers {
		c.status.failedStarts[0], c.status.failCounts[0] = 0, 0
	}
	p.wake()
	p.w.wakeUp()
}

func (p *pacemakerCluster) failStart(c *controller, i int) {
	failed := setOf(c.m) & p.resources[i].broken
	for _, peer := range p.peersOf(c) {
		peer.status.failedStarts[i] |= failed
		peer.status.failCounts[i] |= failed
	}
}

func (sh *shell) opConfineFailure(o op.Op) error {
	if err := sh.changeCIB(func(*cibConfig) {}); err != nil {
		return err
	}
	p := sh.w.pacemaker
	id, name := op.FailureOf(o)
	i := slices.IndexFunc(p.resources[:], func(r resource) bool { return r.id == id })
	for _, c := range p.peersOf(p.controllers[sh.m]) {
		c.status.failedStarts[i] &^= setOf(sh.w.Machine(name))
	}
	return nil
}

// judgeServiceBack checks app when a command has ended with err. If nothing but its start has failed, it runs. If calls
// of clusterctl have failed too, it may be down, but then the message begins with that.
func (p *player) judgeServiceBack(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pacemaker == nil || p.sc.Stops {
		return
	}
	hasHadOnly := func(kinds ...FaultKind) bool {
		return !slices.ContainsFunc(p.faults, func(f *Fault) bool { return f.hasStruck && !slices.Contains(kinds, f.Kind) })
	}
	switch app := p.pacemaker.resources[0]; {
	case app.broken == 0 || app.runsOn != 0:
	case hasHadOnly(NoStart):
		p.Trouble("app is left down, beside the node that has run it")
	case hasHadOnly(NoStart, Fail, Cut, Full) && (err == nil || !saysAppIsDown(problem.ProblemsOf(err)[0])):
		p.Trouble("app is down, and the message does not begin with that")
	}
}

// saysAppIsDown reports whether a problem says that the resource app is down in the whole cluster.
func saysAppIsDown(said problem.Problem) bool {
	return said.Code == problem.CodeResource && said.Node == "" && strings.HasPrefix(said.Message, "app is down")
}
