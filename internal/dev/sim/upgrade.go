package sim

import (
	"context"
	"fmt"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/op"
	"clusterctl/ssh"
)

// upgradeNodes updates some machines, or all if none is named. reboot is always or never.
func upgradeNodes(reboot string, names ...string) Command {
	return withScripts(throughClient((*cluster.Client).Upgrade, cluster.RollingSpec{
		Nodes: names, All: len(names) == 0, Reboot: reboot, HealthyFor: time.Second, BootTimeout: time.Minute, Migrate: true,
	}))
}

// withScripts lets a command run the scripts that only read.
func withScripts(command Command) Command {
	return func(ctx context.Context, c *cluster.Client) error {
		connect := c.Connector.Connect
		c.Connector.Connect = func(ctx context.Context, target cluster.PlanNode) (cluster.Node, error) {
			n, err := connect(ctx, target)
			return withUpdate(n), err
		}
		return command(ctx, c)
	}
}

// withUpdate gives a connection to a machine a packageManager.
func withUpdate(n cluster.Node) cluster.Node {
	switch c := n.(type) {
	case *conn:
		return struct {
			*conn
			packageManager
		}{c, packageManager{c.m}}
	case pacemakerConn:
		return struct {
			pacemakerConn
			packageManager
		}{pacemakerConn: c}
	}
	return n
}

// packageManager runs the scripts with which an upgrade is planned.
type packageManager struct{ machine *Machine } // nil: it has no guests

// RunScript answers the scripts that only read: there is one update, and corosync could start again.
func (p packageManager) RunScript(context.Context, ssh.Command) ([]byte, error) {
	sections := map[string]string{
		"manager": "apt-get", "refresh": "Hit:1 file:/demo stable InRelease", "updates": "Inst demo [1] (2 demo)",
		"unit": "LoadState=loaded", "end": "",
	}
	if m := p.machine; m != nil {
		m.w.mu.Lock()
		m.w.ha.describeGuests(m, sections)
		m.w.mu.Unlock()
	}
	var answer strings.Builder
	for name, text := range sections {
		fmt.Fprintf(&answer, "%s 0 %d\n%s\n", name, len(text), text)
	}
	return []byte(answer.String()), nil
}

// opInstallUpdates takes a while. The package would restart corosync.
func (sh *shell) opInstallUpdates(o cluster.Op) error {
	if op.UpdateOf(o).HoldsServices && sh.m.corosync != nil {
		sh.w.reportTrouble("packages are installed on %s while corosync runs", sh.m.name)
	}
	if op.UpdateOf(o).HoldsServices && sh.m.inventoryFor == sh.entry.id {
		sh.m.isBlocked = true
	}
	if sh.m.hasBadUpdate {
		sh.m.hasBadUpdate = false
		sh.m.Side(sh.m.number)
	}
	return sh.takeStep(time.Second, 3*time.Second)
}

func (sh *shell) opNoteResourceUnits(cluster.Op) error {
	sh.m.inventoryFor = sh.entry.id
	return sh.takeQuickStep()
}

// opStopStrayResources finds no resource, and ends the block of their units.
func (sh *shell) opStopStrayResources(cluster.Op) error {
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	sh.m.isBlocked = false
	return nil
}

// opReboot notes the boot id, and makes the machine reboot when the lock is released.
func (sh *shell) opReboot(cluster.Op) error {
	m, id := sh.m, sh.entry.id
	file, boot := cluster.JournalDir+"/boot-"+id, fmt.Sprint("boot ", m.boots)
	if noted := m.File(file); noted == "" {
		if err := sh.replaceFile(file, boot); err != nil {
			return err
		}
	} else if noted != boot {
		return sh.takeQuickStep()
	}
	asked, nodes := sh.began, sh.nodes
	goDown := func() {
		if m.rebootedFor == id {
			m.w.reportTrouble("%s is rebooted twice", m.name)
		}
		if m.corosync != nil {
			m.w.noteStop(m, asked, nodes)
		}
		m.rebootedFor = id
		m.reboot()
	}
	if !m.isGoingDown {
		m.afterUnlock = func() {
			m.isGoingDown = true
			m.afterWorkload(goDown)
		}
	}
	return node.ErrPending
}

// afterWorkload stops Pacemaker or HA in order, and then runs a function unless the machine has gone down.
func (m *Machine) afterWorkload(do func()) {
	c, boot := m.w.pacemaker.controllerOn(m), m.boots
	if c != nil {
		m.w.pacemaker.askToStop(c)
	} else if m.w.ha.stopForReboot(m) {
		do()
		return
	}
	m.w.runAfter(time.Second, func() {
		if m.up && m.boots == boot {
			m.afterWorkload(do)
		}
	})
}

// reboot stops everything in order, and boots after a while.
func (m *Machine) reboot() {
	m.w.pacemaker.notePowerOff(m)
	for _, name := range []string{"pacemaker", qdevice, "corosync"} {
		m.Stop(name)
	}
	m.up = false
	for _, s := range m.sessions {
		m.w.runAfter(time.Millisecond, s.conn.breakConn)
	}
	m.endSessions()
	m.w.runAfter(m.w.drawTime(3*time.Second, 10*time.Second), m.Boot)
}

// releaseLock frees the machine's lock, and runs what has waited for that.
func (m *Machine) releaseLock() {
	m.holder = nil
	if waiting, boot := m.afterUnlock, m.boots; waiting != nil {
		m.afterUnlock = nil
		m.w.runAfter(100*time.Millisecond, func() {
			if m.up && m.boots == boot {
				waiting()
			}
		})
	}
}
