package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// openOperations lists where operations are open.
func (p *player) openOperations() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var list []string
	for _, m := range p.all {
		for _, id := range m.Open() {
			if e := m.findEntry(id); !slices.Contains(p.sc.Dead, m.name) && !e.isOver() && len(e.log.data) > 0 {
				list = append(list, m.name+" "+id)
			}
		}
	}
	return strings.Join(list, ", ")
}

// judgeCluster checks the cluster when all faults and operations have ended. It must be as
// before or as planned, the same on all nodes, and able to start.
func (p *player) judgeCluster(ctx context.Context) {
	if open := p.openOperations(); open != "" {
		p.reportTrouble("still open: %s", open)
		return
	}
	p.judgeParked(ctx)
	p.mu.Lock()
	for _, m := range p.all {
		if m.pve != nil && m.corosync == nil && m.File(node.ConfPath) == "" && m.Published() != "" {
			p.Trouble(fmt.Sprintf("%s is in no cluster, and has its corosync.conf in /etc/pve", m.name))
		}
		if m.up && m.isBlocked {
			p.Trouble("the units of the resources are still blocked on " + m.name)
		}
	}
	conf, of := p.oneFile()
	planned := slices.IndexFunc(p.after, func(text string) bool { return withoutVersion(text) == withoutVersion(conf) })
	switch {
	case withoutVersion(conf) == withoutVersion(p.before):
		p.asBefore()
	case planned >= 0:
		p.asPlanned(p.parseConfig(p.after[planned]))
	default:
		p.Trouble("the file is neither that from before nor the planned one")
	}
	p.oneKey(p.parseConfig(conf))
	p.judgeNames(conf)
	p.judgeUsedMachine(p.parseConfig(conf))
	p.oneDatacenter()
	p.judgeNoout()
	p.judgeNetworks()
	p.judgeRenumbering()
	p.mu.Unlock()
	if conf == "" || len(p.o.Troubles) > 0 {
		return
	}
	p.judgeResources(ctx)
	if err := p.startStopped(ctx, of.name); err != nil {
		p.reportTrouble("start --all: %v", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.judgeNoneHeld()
	for _, m := range p.all {
		if c := m.corosync; c != nil && c.key != m.File(node.KeyPath) {
			p.Trouble(m.name + " runs with another key than it has")
		}
	}
}

// oneFile checks that all machines have the same corosync.conf. It returns the file, and a
// machine that has it.
func (p *player) oneFile() (conf string, of *Machine) {
	for _, m := range p.all {
		text := m.File(node.ConfPath)
		if text == "" || slices.Contains(p.sc.Dead, m.name) || p.mayBeBehind(m) {
			continue
		}
		if conf == "" {
			conf, of = text, m
		}
		if text != conf {
			p.Trouble(fmt.Sprintf("%s (version %d) and %s (version %d) have different files", of.name, p.parseConfig(conf).configVersion(), m.name, p.parseConfig(text).configVersion()))
		}
	}
	return conf, of
}

// oneKey checks that all nodes have the same key. If the change was carried out, it must
// be the new one.
func (p *player) oneKey(conf *config) {
	keys := map[string]bool{}
	for _, m := range p.all {
		if _, listed := conf.nodeNamed(m.name); listed && !slices.Contains(p.sc.Dead, m.name) && !p.mayBeBehind(m) {
			keys[m.File(node.KeyPath)] = true
		}
	}
	is := keys[string(newKey)] || slices.ContainsFunc(p.plannedKeys, func(key string) bool { return keys[key] })
	switch old := keys[string(clusterKey)]; {
	case len(keys) > 1 || conf.text != "" && old == is:
		p.Trouble("the nodes have different keys, or none that was given")
	case p.rekeys && p.done && len(p.after) == 1 && old:
		p.Trouble("the nodes have the old key still")
	case p.undone && len(p.after) == 1 && is:
		p.Trouble("the nodes have the new key, although all was taken back")
	}
}

// oneDatacenter checks that all members have the same datacenter.cfg: the planned one if
// the change was carried out, and none if it was rolled back.
func (p *player) oneDatacenter() {
	var first *Machine
	for _, m := range p.all {
		if m.corosync == nil || m.pve == nil {
			continue
		}
		first = cmp.Or(first, m)
		switch text, alone := m.Shared("datacenter.cfg"), len(p.after) == 1; {
		case text != first.Shared("datacenter.cfg"):
			p.Trouble(m.name + " has another datacenter.cfg than " + first.name)
		case text != "" && !slices.Contains(p.shared, text):
			p.Trouble(m.name + " has a datacenter.cfg that was not planned")
		case alone && p.done && text != p.shared[0] || alone && p.undone && text != "":
			p.Trouble(fmt.Sprintf("%s has the datacenter.cfg %q", m.name, text))
		}
	}
}

// mayBeBehind reports whether a machine may be behind, because a command was carried out
// while it was offline.
func (p *player) mayBeBehind(m *Machine) bool {
	if !p.missed[m] {
		return false
	}
	runsAnotherFile := func(o *Machine) bool {
		return o.corosync != nil && o.File(node.ConfPath) != m.File(node.ConfPath)
	}
	return p.isDestroyed() || m.corosync == nil && slices.ContainsFunc(p.all, runsAnotherFile)
}

// isDestroyed reports whether corosync.conf is gone from every member that took part in all commands.
func (p *player) isDestroyed() bool {
	reached := lists.Filter(p.all[:p.sc.Members], func(m *Machine) bool { return !p.missed[m] })
	hasConf := func(m *Machine) bool { return m.File(node.ConfPath) != "" }
	return len(reached) > 0 && !slices.ContainsFunc(reached, hasConf)
}

// asBefore checks the machines of an operation that was rolled back.
func (p *player) asBefore() {
	for i, m := range p.all {
		member := i < p.sc.Members
		if p.mayBeBehind(m) {
			continue
		}
		if _, has := m.disk.readFile(node.KeyPath); has != member {
			p.Trouble(fmt.Sprintf("%s has a key: %v, but it was not so before", m.name, has))
		}
		if !member && (m.corosync != nil || m.units["corosync"].enabled) {
			p.Trouble(fmt.Sprintf("corosync is %s on %s, and enabled: %v; it was neither", m.units["corosync"].active, m.name, m.units["corosync"].enabled))
		}
		if member && !m.units["corosync"].enabled {
			p.Trouble(fmt.Sprintf("corosync is not enabled on %s any more", m.name))
		}
		p.checkBackup(m)
	}
}

// asPlanned checks the machines of an operation that was carried out.
func (p *player) asPlanned(after *config) {
	for i, m := range p.all {
		_, listed := after.nodeNamed(m.name)
		if slices.Contains(p.sc.Dead, m.name) || p.mayBeBehind(m) {
			continue
		}
		key, _ := m.disk.readFile(node.KeyPath)
		switch u := m.units["corosync"]; {
		case listed && !u.enabled:
			p.Trouble(fmt.Sprintf("%s is listed, but corosync is not enabled", m.name))
		case !listed && i < p.sc.Members && (key != "" || u.enabled || m.corosync != nil || m.File(node.ConfPath) != ""):
			p.Trouble(fmt.Sprintf("%s was taken out, but could come back", m.name))
		case !listed && i < p.sc.Members && m.File(node.KeyPath+".bak") != string(clusterKey):
			p.Trouble(fmt.Sprintf("the key of %s is not kept aside", m.name))
		}
		p.checkBackup(m)
	}
}

// checkBackup checks that a member whose file has changed has the old one beside it.
func (p *player) checkBackup(m *Machine) {
	i := slices.Index(p.all, m)
	if i >= p.sc.Members || p.synced || p.caughtUp && p.missed[m] || m.name == cmp.Or(p.sc.Ahead, p.sc.Down) || slices.Contains(p.sc.Dead, m.name) || m.File(node.ConfPath) == p.before || m.pve != nil && m.pve.copied {
		return
	}
	if bak := m.File(node.ConfPath + ".bak"); withoutVersion(bak) != withoutVersion(p.before) && m.File(node.ConfPath) != "" {
		p.Trouble(fmt.Sprintf("the file of %s from before is not in corosync.conf.bak: that is version %d", m.name, p.parseConfig(bak).configVersion()))
	}
}

// startStopped starts corosync with clusterctl where it does not run, and checks what
// status reports.
func (p *player) startStopped(ctx context.Context, from string) error {
	c := p.Admin(50).newClient()
	view, err := c.Look(ctx, nodeTargets(from))
	if err != nil {
		return err
	}
	var spec planner.ServiceSpec
	behind := lists.Filter(p.all, p.mayBeBehind)
	for _, n := range view.Nodes {
		if n.Conf != nil && !slices.Contains(p.sc.Dead, n.Name) && !slices.Contains(behind, p.Machine(n.Name)) {
			spec.Nodes = append(spec.Nodes, n.Name)
		}
	}
	c.Approve = func(_ context.Context, t *cluster.Task) (bool, error) {
		t.Plan.AcceptAll()
		shortenDeadlines(t.Plan)
		return true, nil
	}
	t, err := c.Start(ctx, nodeTargets(from), spec)
	if err == nil && p.sc.PVE { // what could not be put into /etc/pve while the cluster was not quorate
		_, err = c.SyncConf(ctx, nodeTargets("n1"), planner.SyncSpec{})
	}
	if err == nil && (t.Done || p.sc.PVE) {
		view, err = c.Look(ctx, nodeTargets(from))
	}
	if err != nil {
		return err
	}
	return p.unexpectedProblems(view, behind)
}

// keepsResourceDown reports whether the admin's settings keep a resource down: maintenance mode, or constraints that allow
// no node which is in service. judgeLeftStopped checks that the other resources run.
func (p *player) keepsResourceDown(shown *crm.State) bool {
	hasNoNode := func(r resource) bool {
		return !slices.ContainsFunc(shown.NodesInService(), func(name string) bool { return r.allowed.has(p.Machine(name)) })
	}
	return shown.Maintenance || slices.ContainsFunc(p.pacemaker.resources[:], hasNoNode)
}

// unexpectedProblems returns the problems that status reports and that have no known
// reason. behind lists machines that still need a change.
func (p *player) unexpectedProblems(view *view.View, behind []*Machine) error {
	var problems []error
	st := status.New(view)
	for _, pr := range st.Problems {
		if pr.Code == problem.CodeCannotRun && p.keepsResourceDown(st.Pacemaker) {
			continue
		}
		if pr.Code == problem.CodeKeyOwed && !p.done { // a new key is yet to come
			continue
		}
		if pr.Code == problem.CodeDeviceSilent && p.ArbiterDead || pr.Code == problem.CodeHADisarmed && p.ha.disarm != "" {
			continue
		}
		if pr.Code == problem.CodeNotQuorate && len(p.sc.Dead) > 0 && view.Conf.Config().Quorum.TwoNode { // one of two nodes that has restarted waits for the other
			continue
		}
		m := p.Machine(pr.Node)
		if behind := slices.Contains(behind, m); behind && (pr.Code == problem.CodeInactive || p.mayBeBehind(m)) { // and is not started by this
			continue
		}
		if !slices.Contains(p.sc.Dead, pr.Node) {
			problems = append(problems, errors.New(pr.String()))
		}
	}
	return errors.Join(problems...)
}
