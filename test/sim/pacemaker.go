package sim

import (
	"errors"
	"maps"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// What of pacemaker matters to whoever changes its cluster: it needs corosync,
// takes over whoever is on corosync's list and forgets nobody by itself, and of
// nodes that meet the one whose configuration was changed most often has its way.
// Here that directory is a file, and one that is brought along always wins.
// A pacemakerCluster has resources and fencing as well.

// Pace installs pacemaker, starts it, and makes it start at boot. It finds its
// configuration on the disk, or begins with an empty one.
func (m *Machine) Pace() error {
	m.units["pacemaker"].loaded = true
	m.Enable("pacemaker")
	return m.Start("pacemaker")
}

// Sbd starts sbd on the machine. It resets the machine when quorum is lost.
func (m *Machine) Sbd() { m.units["sbd"] = &unit{active: "active", loaded: true} }

// Peers returns the node ids that pacemaker knows on the machine, sorted.
func (m *Machine) Peers() []uint32 { return slices.Sorted(maps.Keys(m.peers)) }

// beginPacemaker does what pacemaker does when it starts.
func (m *Machine) beginPacemaker() {
	m.peers = map[uint32]bool{}
	if p := m.w.pacemaker; p != nil {
		if m.File(node.CIBPath) == "" {
			delete(p.configs, m)
			m.SetFile(node.CIBPath, "resources")
		}
		p.startController(m)
		return
	}
	own, brought := m.disk.readFile(node.CIBPath)
	cib := "the configuration of pacemaker on " + m.name
	for _, o := range m.w.all {
		if o == m || !o.Active("pacemaker") || !slices.Contains(m.corosync.members, o.corosync) {
			continue
		}
		if cib = o.File(node.CIBPath); brought && own != cib {
			m.w.reportTrouble("pacemaker on %s replaces the configuration of the others by its own", m.name)
		}
		maps.Copy(m.peers, o.peers)
	}
	m.learnNodes()
	if !brought {
		m.disk.putSaved(node.CIBPath, cib, 0o640)
	}
}

// learnNodes does what pacemaker does when corosync on the machine has another list of
// nodes.
func (m *Machine) learnNodes() {
	for _, n := range m.corosync.conf.Nodes {
		m.peers[n.ID] = true
	}
}

// opForgetNode is crm_node -R.
func (sh *shell) opForgetNode(o op.Op) error {
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if !sh.m.Active("pacemaker") || sh.m.corosync == nil {
		return errors.New("crm_node: Could not connect to controller")
	}
	if sh.w.pacemaker != nil {
		return sh.forgetInCIB(sh.w.Machine(op.NodeNameOf(o)))
	}
	delete(sh.m.peers, o.N)
	sh.m.learnNodes()
	return nil
}
