package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// Park parks machines.
func Park(names ...string) Command {
	park := withScripts(throughClient((*cluster.Client).Park, planner.ParkSpec{Nodes: names}))
	return expecting(park, areParked(names))
}

// parkScenarios are those in which nodes are parked, or come back.
func parkScenarios() []Scenario {
	park := func(name string, machines int, names ...string) Scenario {
		return Scenario{Name: name, Machines: machines, Members: machines, Plan: Park(names...)}
	}
	parked := func(name string, machines int, command Command) Scenario {
		return Scenario{Name: name, Machines: machines, Members: machines - 1, Plan: command, hasParked: true}
	}
	with := func(s Scenario, change func(*Scenario)) Scenario {
		change(&s)
		return s
	}
	device := func(s *Scenario) { s.Device = "ffsplit" }
	pve := func(s *Scenario) { s.PVE = true }
	pacemaker := func(s *Scenario) { s.resources = &pacemakerSetup{} }
	guests := func(s *Scenario) { s.PVE, s.guests = true, &haSetup{guestsOn: "n1 n3", othersOn: "n3 n3!"} }
	return []Scenario{
		park("park-3-2", 3, "n3"), park("park-2-1", 2, "n2"),
		with(park("park-down", 3, "n3"), func(s *Scenario) { s.Down = "n3" }),
		with(park("device-park-4-3", 4, "n4"), device),
		with(park("pacemaker-park", 3, "n3"), pacemaker),
		with(park("pve-guests-park", 3, "n3"), guests),
		parked("unpark-2-3", 3, Start("n3")), parked("unpark-1-2", 2, Start("n2")),
		with(parked("device-unpark-2-3", 3, Start("n3")), device),
		with(parked("pve-unpark-2-3", 3, Start("n3")), pve),
		with(parked("pacemaker-unpark", 4, Start("n4")), pacemaker),
	}
}

func holdPath(unit string) string {
	return "/etc/systemd/system/" + unit + ".service.d/clusterctl-parked.conf"
}

// errHeld is why a unit does not start on a parked machine. systemd skips it without an error, and whoever waits for it fails.
var errHeld = errors.New("its condition is not met")

func (m *Machine) isHeld(unit string) bool {
	_, isThere := m.disk.readFile(holdPath(unit))
	return isThere
}

func (m *Machine) heldUnits() []string {
	return slices.DeleteFunc(sortedKeys(m.units), func(unit string) bool { return !m.isHeld(unit) })
}

func (sh *shell) opHoldUnits(o op.Op) error {
	for _, unit := range op.HeldUnitsOf(o) {
		if err := sh.replaceFile(holdPath(unit), "[Unit]"); err != nil {
			return err
		}
	}
	return nil
}

func (sh *shell) opReleaseUnits(o op.Op) error {
	for _, unit := range sh.m.heldUnits() {
		if only := op.HeldUnitsOf(o); len(only) > 0 && !slices.Contains(only, unit) {
			continue
		}
		if err := sh.removeFile(holdPath(unit)); err != nil {
			return err
		}
		if err := sh.syncDir(path.Dir(holdPath(unit))); err != nil {
			return err
		}
	}
	return sh.takeQuickStep()
}

// opSetNodeType makes a node a remote one, which Pacemaker neither fences nor uses, or a member again once it has been seen.
func (sh *shell) opSetNodeType(o op.Op) error {
	i := slices.IndexFunc(sh.w.all, func(m *Machine) bool { return cmp.Or(m.lastID, uint32(m.number)) == o.N })
	if i < 0 {
		return fmt.Errorf("no node has the id %d", o.N)
	}

	p, m := sh.w.pacemaker, sh.w.all[i]
	if op.NodeTypeOf(o) == op.RemoteNode {
		return sh.changeCIB(func(config *cibConfig) { config.remote |= setOf(m) })
	}
	for waited := 0; waited < 30 && p.configs[sh.m].remote.has(m); waited++ {
		if c := p.controllerOn(sh.m); c == nil || c.status.seen.has(m) {
			break
		}
		sh.waitFor(time.Second)
	}
	return sh.changeCIB(func(config *cibConfig) { config.remote &^= setOf(m) })
}

// parkedRecord is the record of a parked machine in corosync.conf, as clusterctl has written it since its first release with park.
func parkedRecord(m *Machine, isRemoteInCIB bool) string {
	cibType := ""
	if isRemoteInCIB {
		cibType = "\t\tclusterctl_cib_type: remote\n"
	}
	return fmt.Sprintf("\nclusterctl_parked {\n\tnode {\n\t\tname: n%[1]d\n\t\tnodeid: %[1]d\n\t\tring0_addr: 10.0.0.%[1]d\n"+
		"\t\tring1_addr: 10.0.1.%[1]d\n\t\tquorum_votes: 1\n%s\t}\n}\n", m.number, cibType)
}

// parkLast makes the last machine one that was parked before the cluster got conf.
func (p *player) parkLast(conf string) {
	m := p.all[len(p.all)-1]
	m.SetFile(node.ConfPath, conf)
	m.SetFile(node.KeyPath, string(clusterKey))
	m.Enable("corosync")
	units := []string{"corosync", qdevice}
	if m.pve != nil {
		m.pve.db, m.pve.writes = conf, 4
		units = append(units, "pve-ha-crm", "pve-ha-lrm")
		m.Stop("pve-ha-lrm")
		m.Stop("pve-ha-crm")
		m.startPmxcfs()
	}
	if p.sc.resources != nil {
		m.Enable(pacemakerUnit)
		m.SetFile(node.CIBPath, "resources")
		units = append(units, pacemakerUnit)
	}
	for _, unit := range units {
		m.SetFile(holdPath(unit), "[Unit]")
	}
}

// makeLastRemote gives the parked machine its place in the CIB.
func (p *player) makeLastRemote() {
	if !p.sc.hasParked || p.pacemaker == nil {
		return
	}
	last := setOf(p.all[len(p.all)-1])
	for m, config := range p.pacemaker.configs {
		config.nodes, config.remote = config.nodes|last, last
		p.pacemaker.configs[m] = config
	}
}

// judgeParked checks the machines that are parked in the end, and brings them back. The other judges then see a whole cluster.
func (p *player) judgeParked(ctx context.Context) {
	p.mu.Lock()
	conf := p.all[0].File(node.ConfPath)
	_, record, _ := strings.Cut(conf, "clusterctl_parked")
	var members, parked []string
	for _, m := range p.all {
		if strings.Contains(record, "name: "+m.name) {
			parked = append(parked, m.name)
			p.checkStaysOut(m)
		} else {
			members = append(members, m.name)
		}
	}
	isSame := func(text string) bool { return withoutVersion(text) == withoutVersion(conf) }
	if len(parked) > 0 && !isSame(p.before) && !slices.ContainsFunc(p.after, isSame) {
		p.Trouble("the file is neither that from before nor the planned one")
	}
	p.mu.Unlock()
	if len(parked) == 0 {
		return
	}
	for i, names := range [][]string{members, parked} {
		time.Sleep(time.Minute)
		if err := p.Admin(40+i).Run(ctx, throughClient((*cluster.Client).Start, planner.ServiceSpec{Nodes: names, Wait: true})); err != nil {
			p.reportTrouble("start %v: %v", names, err)
		}
		if i == 0 && p.sc.PVE { // what could not be put into /etc/pve while the cluster was not quorate
			_ = p.Admin(42).Run(ctx, Sync("")) // the next start tells
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.after, p.synced = append(p.after, p.all[0].File(node.ConfPath)), true
	p.shared = append(p.shared, "")
}

// checkStaysOut reboots a parked machine, and checks that it disturbs nobody.
func (p *player) checkStaysOut(m *Machine) {
	wasRunning := m.corosync != nil
	losses := p.watch.losses
	m.Crash()
	m.Boot()
	p.watch.losses = losses
	isActive := func(unit string) bool { return m.units[unit] != nil && m.units[unit].active != "inactive" }
	if wasRunning || !m.isHeld("corosync") || slices.ContainsFunc([]string{"corosync", qdevice, pacemakerUnit, "pve-ha-lrm"}, isActive) {
		p.Trouble(m.name + " is parked, but the cluster's services start there")
	}
	if p.pacemaker != nil && !slices.ContainsFunc(p.all, func(o *Machine) bool { return p.pacemaker.configs[o].remote.has(m) }) {
		p.Trouble(m.name + " is parked, and pacemaker fences it after its next start")
	}
}

// judgeNoneHeld checks that nothing is left of a parking.
func (p *player) judgeNoneHeld() {
	for _, m := range p.all {
		if held := m.heldUnits(); len(held) > 0 {
			p.Trouble(fmt.Sprintf("%v cannot start on %s", held, m.name))
		}
		if p.pacemaker != nil && p.pacemaker.configs[m].remote != 0 {
			p.Trouble("pacemaker on " + m.name + " has a remote node")
		}
	}
}
