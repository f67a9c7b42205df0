package sim

import (
	"errors"
	"fmt"
	"strings"

	"clusterctl/cluster/format/guestid"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// ownGuests are the VMs of a machine that was in use before it joins. They start at boot, so a crash changes nothing of this.
type ownGuests struct {
	volumes   []string
	isRunning map[string]bool // by number
	shutdowns map[string]int
	progress  map[string]*idProgress // by operation and old id
}

// idProgress stands for the files of guest_id.sh.
type idProgress struct {
	hasRun  bool
	current string // the id of the guest's configuration
}

// reservedID is the configuration that keeps an id free for a guest.
const reservedID = "lock: create\n"

func (m *Machine) vmFile(number string) string {
	return "nodes/" + m.name + "/qemu-server/" + number + ".conf"
}

func (sh *shell) opChangeGuestID(o op.Op) error {
	c := op.IDChangeOf(o)
	key := sh.entry.id + " " + c.Old
	if sh.m.guests.progress[key] == nil {
		if node.Hash([]byte(sh.m.Shared(sh.m.vmFile(c.Old)))) != c.Config {
			return fmt.Errorf("guest %s was changed after the plan was made", c.Old)
		}
		sh.m.guests.progress[key] = &idProgress{current: c.Old}
	}
	return sh.moveGuest(sh.m.guests.progress[key], c.Old, c.New)
}

func (sh *shell) opRestoreGuestID(o op.Op) error {
	c := op.IDChangeOf(o)
	if progress := sh.m.guests.progress[sh.entry.id+" "+c.Old]; progress != nil {
		return sh.moveGuest(progress, c.New, c.Old)
	}
	return nil
}

// moveGuest is move_guest. A fault can come between any two of its actions.
func (sh *shell) moveGuest(progress *idProgress, from, to string) error {
	m, guests := sh.m, sh.m.guests
	if !m.canWritePVE() || m.Published() != "" {
		return errors.New("the node's own /etc/pve is not available")
	}

	var actions []func()
	if progress.current == from {
		if other := m.Shared(m.vmFile(to)); other != "" && other != reservedID {
			return fmt.Errorf("cannot give guest %s the ID %s, because another guest has it", from, to)
		}
		actions = append(actions, func() {
			m.SetShared(m.vmFile(to), reservedID)
			if guests.isRunning[from] {
				progress.hasRun = true
				guests.shutdowns[from]++
				delete(guests.isRunning, from)
			}
		})
	}
	for i := range guests.volumes {
		actions = append(actions, func() { guests.volumes[i] = strings.ReplaceAll(guests.volumes[i], "-"+from+"-", "-"+to+"-") })
	}
	for _, base := range guests.volumes {
		if strings.Contains(base, ":base-") {
			actions = append(actions, func() { m.updateLinkedClones(strings.ReplaceAll(base, "-"+to+"-", "-"+from+"-"), from, to) })
		}
	}
	actions = append(actions, func() {
		switch config := m.Shared(m.vmFile(from)); {
		case progress.current == from:
			m.SetShared(m.vmFile(to), guestid.InConfig(config, from, to))
			m.SetShared(m.vmFile(from), "")
			progress.current = to
		case config == reservedID:
			m.SetShared(m.vmFile(from), "")
		}
	}, func() {
		if progress.hasRun {
			guests.isRunning[to], progress.hasRun = true, false
		}
	})

	for _, act := range actions {
		if err := sh.takeQuickStep(); err != nil {
			return err
		}
		act()
	}
	return nil
}

func (m *Machine) updateLinkedClones(base, from, to string) {
	for _, file := range sortedKeys(m.pve.files) {
		if config := guestid.InClone(m.Shared(file), base, from, to); config != m.Shared(file) {
			m.SetShared(file, config)
		}
	}
}
