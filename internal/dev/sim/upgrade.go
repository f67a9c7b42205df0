package sim

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

// Upgrade updates and reboots all machines of the cluster of n1.
func Upgrade(ctx context.Context, c *cluster.Connector) (*cluster.Plan, map[string]cluster.Node, error) {
	return upgradeNodes()(ctx, c)
}

// upgradeNodes is Upgrade for some machines, or for all if none is named.
func upgradeNodes(names ...string) Command {
	return func(ctx context.Context, c *cluster.Connector) (*cluster.Plan, map[string]cluster.Node, error) {
		var mu sync.Mutex
		nodes := map[string]cluster.Node{}
		connect := func(ctx context.Context, target cluster.PlanNode) (cluster.Node, error) {
			n, err := c.Connect(ctx, target)
			mu.Lock()
			defer mu.Unlock()
			switch machine := n.(type) {
			case *conn:
				nodes[target.Name] = n
				return withUpdate{n}, nil
			case pacemakerConn:
				nodes[target.Name] = n
				return struct {
					withUpdate
					node.PacemakerReader
				}{withUpdate{n}, machine}, nil
			}
			return n, err
		}
		client := cluster.Client{
			Connector: &cluster.Connector{Connect: connect},
			Approve:   func(context.Context, *cluster.Task) (bool, error) { return false, nil },
		}
		spec := cluster.RollingSpec{
			Nodes: names, All: len(names) == 0, Reboot: "always", HealthyFor: time.Second, BootTimeout: time.Minute,
		}
		t, err := client.Upgrade(ctx, nodeTargets("n1"), spec)
		if err == nil {
			t.Plan.Command = "clusterctl upgrade"
		}
		return t.Plan, nodes, err
	}
}

// withUpdate is a connection during the planning of an upgrade. It stays open for the plan.
type withUpdate struct{ cluster.Node }

func (withUpdate) Close() error { return nil }

// RunScript answers the scripts that only read: there is one update, and corosync could start again.
func (withUpdate) RunScript(context.Context, ssh.Command) ([]byte, error) {
	var answer strings.Builder
	for name, text := range map[string]string{"manager": "apt-get", "updates": "Inst demo [1] (2 demo)", "unit": "LoadState=loaded", "end": ""} {
		fmt.Fprintf(&answer, "%s 0 %d\n%s\n", name, len(text), text)
	}
	return []byte(answer.String()), nil
}

// opUpdate takes a while. The package would restart corosync.
func (sh *shell) opUpdate(o cluster.Op) error {
	if o.Name == "alone" && sh.m.corosync != nil {
		sh.w.reportTrouble("packages are installed on %s while corosync runs", sh.m.name)
	}
	return sh.takeStep(time.Second, 3*time.Second)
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
	m.afterUnlock = func() { m.afterPacemaker(goDown) }
	return node.ErrPending
}

// afterPacemaker stops Pacemaker in order, and then runs a function unless the machine has gone down.
func (m *Machine) afterPacemaker(do func()) {
	c, boot := m.w.pacemaker.controllerOn(m), m.boots
	if c == nil {
		do()
		return
	}
	m.w.pacemaker.askToStop(c)
	m.w.runAfter(time.Second, func() {
		if m.up && m.boots == boot {
			m.afterPacemaker(do)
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
