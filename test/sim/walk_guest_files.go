package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// This file creates guests in /etc/pve during a walk, and judges whether a command loses their configuration.

const createGuestMove = "create-guest"

// stamp is what pmxcfs records of a write.
type stamp struct {
	version int
	at      time.Duration
	writer  int // the node id; 0 in local mode
}

// String returns the last columns of a row of print_pve, or "" for no write.
func (s stamp) String() string {
	if s.version == 0 {
		return ""
	}
	return fmt.Sprintf("|%d|%d|%d", s.version, s.at/time.Second, s.writer)
}

// setStamped is SetShared with a record of the write.
func (m *Machine) setStamped(name, text string) {
	m.SetShared(name, text)
	write := stamp{version: m.pve.writes, at: m.w.now}
	if m.pve.joined {
		write.writer = m.w.nodeID(m)
	}

	stamps := map[string]stamp{}
	maps.Copy(stamps, m.pve.stamps)
	stamps[name], stamps[""] = write, write
	for _, o := range append(m.machinesWithSamePVE(), m) {
		o.pve.stamps = stamps
	}
}

func canCreateGuest(m *Machine) bool { return m.up && m.pve != nil && m.canWritePVE() }

// createGuests creates a stopped guest on each machine. A running pve-ha-lrm rewrites its status after every other one.
func (w *walker) createGuests(names []string) {
	for _, name := range names {
		if m := w.Machine(name); canCreateGuest(m) {
			w.createdGuests++
			m.setStamped(fmt.Sprintf("nodes/%s/qemu-server/%d.conf", m.name, 500+w.createdGuests), "memory: 48\n")
			if m.Active(lrmUnit) && w.createdGuests%2 == 0 {
				m.setStamped("nodes/"+m.name+"/lrm_status", fmt.Sprint(w.now))
			}
		}
	}
}

// configuredGuests returns the guests that have a file in the database of any machine.
func (w *World) configuredGuests() []string {
	var ids []string
	for _, m := range lists.Filter(w.all, func(m *Machine) bool { return m.pve != nil }) {
		for file, text := range m.pve.files {
			if g, isGuest := pveconf.ParseGuestPath(file); isGuest && text != reservedID {
				ids = append(ids, w.originalID(g))
			}
		}
	}
	return lists.SortedSet(ids)
}

// originalID returns the ID that a guest had before a join gave it a free one.
func (w *World) originalID(g pveconf.GuestFile) string {
	if home := w.Machine(g.Home); home != nil && home.guests != nil {
		for key, progress := range home.guests.progress {
			if _, old, _ := strings.Cut(key, " "); progress.current == g.Number {
				return "vm:" + old
			}
		}
	}
	return g.ID
}

// judgeGuestFiles judges the guests that had a file when the command began, and have none now that the cluster has settled.
func (w *commandWatch) judgeGuestFiles() {
	for _, id := range lists.Without(w.wereConfigured, w.configuredGuests()) {
		isAboutIt := func(p problem.Problem) bool { return slices.Contains(p.Harm.Words(), problem.AcceptWord(p.Code, id)) }
		switch {
		case slices.ContainsFunc(w.command.heeded(), isAboutIt):
		case !slices.Contains(w.effectsOfControl(withoutCommand).configured, id):
			w.acceptAsUncaused()
		default:
			w.breaks(LostGuest, "%s", id)
		}
	}
}
