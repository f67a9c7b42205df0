package sim

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/internal/op"
)

// opSetAsideNodes moves the directories of nodes out of /etc/pve, one file at a time. On a standalone machine, it first
// makes HA ignore the guests. The edits of other files are not modelled: the tests of package op run the real script for those.
func (sh *shell) opSetAsideNodes(o cluster.Op) error {
	if err := sh.opAwaitWritable(o); err != nil {
		return err
	}
	if sh.m.Published() == "" {
		for _, g := range sh.m.guestsLeftToHA() {
			sh.m.SetShared(haResourcesFile, sh.m.Shared(haResourcesFile)+g.ignoredResource())
		}
	}
	for _, name := range op.NodesSetAsideBy(o) {
		if err := sh.opAwaitWritable(o); err != nil {
			return err
		}
		if slices.ContainsFunc(sh.m.pvePeers(), func(p cluster.PVEPeer) bool { return p.Name == name }) {
			return fmt.Errorf("cannot set aside the guests of %s, because that node uses this /etc/pve", name)
		}
		for _, file := range sortedKeys(sh.m.pve.files) {
			if !strings.HasPrefix(file, "nodes/"+name+"/") {
				continue
			}
			if err := runAll(sh.takeQuickStep, func() error { return sh.opAwaitWritable(o) }); err != nil {
				return err
			}
			sh.m.disk.putSaved(op.SeparatedDir+"/"+sh.entry.id+"/"+file, sh.m.Shared(file), 0o600)
			sh.m.SetShared(file, "")
		}
	}
	return nil
}

const haResourcesFile = "ha/resources.cfg"

func (g *haGuest) ignoredResource() string {
	return "vm: " + strings.TrimPrefix(g.id, "vm:") + "\n\tstate ignored\n\n"
}

func (m *Machine) ignores(g *haGuest) bool {
	return strings.Contains(m.Shared(haResourcesFile), g.ignoredResource())
}

// guestsLeftToHA returns the machine's guests that Proxmox VE starts and stops only through HA, even if HA is off.
func (m *Machine) guestsLeftToHA() (guests []*haGuest) {
	if m.w.ha == nil {
		return nil
	}
	for _, g := range m.w.ha.guests {
		if g.node == m && !m.ignores(g) {
			guests = append(guests, g)
		}
	}
	return guests
}

// controlOwnGuests is the effect that machines without HA can start and stop their guests.
func controlOwnGuests() effect {
	return effect{missing: "a guest is still left to HA", holds: func(m *Machine, _ history) bool { return len(m.guestsLeftToHA()) == 0 }}
}

// separate makes a machine of Proxmox VE standalone. The cluster keeps its key.
func separate(name string) Command {
	names := []string{name}
	hasOnlyOwnGuests := effect{nodes: names, missing: "/etc/pve still has other nodes' guests", holds: func(m *Machine, _ history) bool {
		_, homes := m.pve.sharedFiles()
		delete(homes, name)
		return len(homes) == 0
	}}
	command := throughClient((*cluster.Client).SeparateWith, cluster.SeparateSpec{Node: name, KeepKey: true})
	return expecting(command, areListed(false, names), haveLeft(names), hasOnlyOwnGuests)
}
