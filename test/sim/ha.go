package sim

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// The daemons of Proxmox VE's HA, and the times that pve-ha-manager 5.2 was seen to keep.
const (
	lrmUnit = "pve-ha-lrm"
	crmUnit = "pve-ha-crm"

	lrmRound      = 5 * time.Second
	masterRound   = 10 * time.Second
	watchdogTime  = 60 * time.Second  // without quorum, until the node is reset
	lockTime      = 120 * time.Second // without quorum, until others take over the node's guests, or become master
	backupTime    = 3 * time.Minute
	migrationTime = 15 * time.Second
)

// The states of guests.
const (
	guestStarted   = "started"
	guestMigrating = "migrate"
	guestFrozen    = "freeze"
)

// haManager is Proxmox VE's HA with guests. It works in rounds, so it needs a World with Time.
// Machine.Guard is a simpler HA for plain tests, which only holds the watchdog.
type haManager struct {
	w           *World
	nodes       map[*Machine]*haNode
	guests      []*haGuest
	master      *Machine
	commands    []string // crm_commands
	lateCommand string   // it is queued when clusterctl first waits for HA, after the plan was made
	newcomer    *Machine // the first guest is sent there as soon as it has joined; nil: none is
	sentGuest   bool     // ... and that has happened
	disarm      string   // freeze or ignore; "": HA is armed
	rounds      int

	backupOn       *Machine // a backup runs there until backupEnd; nil: none does
	backupEnd      time.Duration
	isFullPowerOff bool

	others []*plainGuest // the guests outside HA
	// areOwnersGentle keeps owners from starting guests and from moving running ones, which may pause a run.
	areOwnersGentle bool

	recoveredByHand      []string
	hasOwnerStartedGuest bool // or has moved a running one
	receipts             map[string]*receipt
	units                map[*Machine]*migrationUnit
}

// haNode is what HA keeps of a machine.
type haNode struct {
	hasLock       bool          // pve-ha-lrm is active, and holds the watchdog
	isRestarting  bool          // the mode in lrm_status is restart: pve-ha-lrm was told to stop
	inMaintenance bool          // maintenance mode was asked for
	wasReset      bool          // by its watchdog, after a fault
	rebootsInto   int           // the boot that follows a reboot which has passed its last look
	isLeftOn      bool          // a full power-off has not reached it
	lackedQuorum  bool          // when its guests were to shut down
	offlineFor    time.Duration // how long it has been without quorum
	starvedFor    time.Duration // ... while it held the watchdog
}

// haGuest is a guest of HA.
type haGuest struct {
	id              string
	state           string
	node, target    *Machine
	maintenanceNode *Machine
	migratedFor     time.Duration // 0: the migration has not begun
	runsOn          *Machine      // where its process is; nil: nowhere
}

// isInCluster reports whether a machine has the /etc/pve in which the guests are. The first
// machine brings it into a new cluster.
func (h *haManager) isInCluster(m *Machine) bool { return m.pve.joined || m == h.w.all[0] }

func (h *haManager) isOnline(m *Machine) bool { return m.up && h.isInCluster(m) && m.canWritePVE() }

// guestsIn returns the IDs of the guests in these states that are on a machine, or on their way to it.
func (h *haManager) guestsIn(m *Machine, states ...string) []string {
	var ids []string
	for _, g := range h.guests {
		if (g.node == m || g.target == m) && h.isInCluster(m) && slices.Contains(states, g.state) {
			ids = append(ids, g.id)
		}
	}
	return ids
}

// hasActiveGuests reports whether pve-ha-lrm of a machine has guests to watch over.
func (h *haManager) hasActiveGuests(m *Machine) bool {
	return len(h.guestsIn(m, guestStarted, guestMigrating)) > 0
}

// runForever runs a round of HA every few seconds.
func (h *haManager) runForever() {
	h.w.runAfter(lrmRound, func() {
		h.runRound()
		h.runForever()
	})
}

func (h *haManager) runRound() {
	for _, m := range h.w.all {
		h.feedWatchdog(m)
		h.runLRM(m)
	}
	if h.rounds++; h.rounds%int(masterRound/lrmRound) == 0 && h.electMaster() {
		h.runMaster()
	}
	h.updateWatchdogs()
}

func (h *haManager) updateWatchdogs() {
	for _, m := range h.w.all {
		m.pve.held = m.up && (h.nodes[m].hasLock || h.master == m && m.Active(crmUnit) && h.disarm == "" && m.pve.held)
	}
}

// feedWatchdog resets a machine that has held its watchdog for a minute without quorum.
func (h *haManager) feedWatchdog(m *Machine) {
	n := h.nodes[m]
	if h.isOnline(m) {
		n.offlineFor, n.starvedFor = 0, 0
		return
	}
	n.offlineFor += lrmRound
	if n.starvedFor += lrmRound; !m.Armed() {
		n.starvedFor = 0
	}
	if n.starvedFor >= watchdogTime {
		h.judgeReset(m)
		m.resetAt = h.w.now
		m.Crash()
		h.w.runAfter(20*time.Second, m.Boot)
	}
}

// runLRM is a round of pve-ha-lrm (LRM.pm, work).
func (h *haManager) runLRM(m *Machine) {
	n, u := h.nodes[m], m.units[lrmUnit]
	isStopping := u.active == "deactivating"
	if !m.up || !isStopping && !m.Active(lrmUnit) {
		return
	}
	if !h.isOnline(m) {
		if isStopping && !n.hasLock {
			u.active = "inactive"
		}
		return
	}
	n.isRestarting = isStopping && (n.isRestarting || !n.inMaintenance) // in maintenance mode it waits until its guests have moved
	switch hasWork := h.hasActiveGuests(m); {
	case isStopping && !hasWork:
		n.hasLock, u.active = false, "inactive"
	case isStopping: // it takes the watchdog even if HA is disarmed
		n.hasLock = true
	case h.disarm != "", n.inMaintenance && !hasWork:
		n.hasLock = false
	case hasWork:
		n.hasLock = true
	}
	for _, g := range h.guests {
		if g.node == m && n.hasLock {
			h.runWorker(g, isStopping)
		}
	}
}

// runWorker starts or migrates a guest. A pve-ha-lrm that is stopping only finishes what it has begun.
func (h *haManager) runWorker(g *haGuest, isStopping bool) {
	switch {
	case isStopping && g.migratedFor == 0:
	case g.state == guestStarted:
		h.judgeStart(g)
		g.runsOn = g.node
	case g.state != guestMigrating:
	case g.migratedFor < migrationTime:
		g.migratedFor += lrmRound
	default:
		if h.isOnline(g.target) {
			if g.node = g.target; g.runsOn != nil {
				g.runsOn = g.node
			}
		}
		g.state, g.target, g.migratedFor = guestStarted, nil, 0
	}
}

// sendGuestToNewcomer queues the migration of the first guest when a machine has joined. h may be nil.
func (h *haManager) sendGuestToNewcomer(m *Machine) {
	if h != nil && m == h.newcomer && !h.sentGuest {
		h.commands, h.sentGuest = append(h.commands, "migrate "+h.guests[0].id+" "+m.name), true
	}
}

// electMaster reports whether there is a master that can work. The lock of a lost one has to expire first.
func (h *haManager) electMaster() bool {
	canLead := func(m *Machine) bool { return h.isOnline(m) && m.Active(crmUnit) }
	if old := h.master; old == nil || h.nodes[old].offlineFor >= lockTime || h.isOnline(old) && !canLead(old) {
		h.master = nil
		if i := slices.IndexFunc(h.w.all, canLead); i >= 0 {
			h.master = h.w.all[i]
		}
	}
	if h.master == nil || !canLead(h.master) {
		return false
	}
	h.master.pve.held = true
	return true
}

// runMaster is a round of the master (Manager.pm, manage).
func (h *haManager) runMaster() {
	for _, command := range h.commands {
		h.applyCommand(strings.Fields(command))
	}
	h.commands = nil
	for _, g := range h.guests {
		n := h.nodes[g.node]
		switch {
		case h.disarm == "ignore":
		case g.state == guestStarted && (n.isRestarting || h.disarm == "freeze"):
			g.state = guestFrozen
		case h.disarm != "":
		case g.state == guestFrozen:
			if !n.isRestarting && h.isOnline(g.node) && g.node.Active(lrmUnit) {
				g.state, n.hasLock = guestStarted, true
			}
		case n.offlineFor >= lockTime:
			if to := h.findHome(g); to != nil {
				h.judgeRecovery(g)
				g.state, g.node, g.target, g.migratedFor = guestStarted, to, nil, 0
			}
		case g.state == guestStarted && n.inMaintenance:
			g.maintenanceNode = g.node
			if to := h.findHome(g); to != nil {
				g.state, g.target = guestMigrating, to
			}
		case g.state == guestStarted && g.maintenanceNode == g.node:
			g.maintenanceNode = nil
		case g.state == guestStarted && g.maintenanceNode != nil && h.canTakeGuests(g.maintenanceNode):
			g.state, g.target = guestMigrating, g.maintenanceNode
		}
	}
}

func (h *haManager) canTakeGuests(m *Machine) bool { return h.isOnline(m) && !h.nodes[m].inMaintenance }

func (h *haManager) applyCommand(words []string) {
	switch words[0] {
	case "migrate":
		to := h.w.machines[words[2]]
		for _, g := range h.guests {
			if g.id == words[1] && g.state == guestStarted && g.node != to && h.isOnline(to) {
				g.state, g.target = guestMigrating, to
			}
		}
	case "enable-node-maintenance", "disable-node-maintenance":
		h.nodes[h.w.machines[words[1]]].inMaintenance = words[0] == "enable-node-maintenance"
	case "disarm-ha":
		h.disarm = words[1]
	}
}

// findHome returns another machine for a guest, or nil.
func (h *haManager) findHome(g *haGuest) *Machine {
	for _, m := range h.w.all {
		if m != g.node && h.canTakeGuests(m) {
			return m
		}
	}
	return nil
}

// notePowerOff ends what ran on a machine. h may be nil.
func (h *haManager) notePowerOff(m *Machine) {
	if h == nil {
		return
	}
	h.nodes[m].hasLock = false
	h.endPlainGuests(m)
	for _, g := range h.guests {
		if g.runsOn == m {
			g.runsOn, g.migratedFor = nil, 0
		}
	}
}

// addToFacts adds the files of HA to what is read of a machine. h may be nil.
func (h *haManager) addToFacts(m *Machine, p *node.PVE) {
	if h == nil || !h.isInCluster(m) || !p.Mounted {
		return
	}
	p.Files["ha/manager_status"], p.Files["ha/crm_commands"] = h.managerStatus(m), strings.Join(h.commands, "\n")
	for _, g := range h.guests {
		number := strings.TrimPrefix(g.id, "vm:")
		if !m.ignores(g) {
			p.Files[haResourcesFile] += fmt.Sprintf("vm: %s\n\n", number)
		}
		p.Homes[g.node.homeIn(m)] = append(p.Homes[g.node.homeIn(m)], "qemu-server/"+number+".conf")
	}
	for _, g := range h.others {
		p.Homes[g.node.name] = append(p.Homes[g.node.name], g.file())
	}
	p.Displaced, p.Recovered = strings.Fields(m.File(displacedPath)), h.recoveredFrom(m)
	n := h.nodes[m]
	p.LRM = "wait_for_agent_lock"
	switch {
	case h.disarm != "":
		p.LRMMode = "disarm"
	case n.inMaintenance && m.Active(lrmUnit):
		p.LRM, p.LRMMode = "maintenance", "maintenance"
	case n.hasLock:
		p.LRM = "active"
	}
}

func (h *haManager) managerStatus(on *Machine) string {
	type request struct {
		Maintenance int `json:"maintenance"`
	}
	type service struct {
		Node            string `json:"node"`
		State           string `json:"state"`
		Target          string `json:"target,omitempty"`
		MaintenanceNode string `json:"maintenance_node,omitempty"`
		Running         int    `json:"running,omitempty"`
	}
	status := struct {
		Master   string             `json:"master_node"`
		Nodes    map[string]string  `json:"node_status"`
		Requests map[string]request `json:"node_request"`
		Services map[string]service `json:"service_status"`
		Disarm   map[string]string  `json:"disarm,omitempty"`
	}{Master: nameOf(h.master), Nodes: map[string]string{}, Requests: map[string]request{}, Services: map[string]service{}}
	for m, n := range h.nodes {
		switch {
		case n.inMaintenance:
			status.Nodes[m.name], status.Requests[m.name] = "maintenance", request{1}
		case h.isOnline(m):
			status.Nodes[m.homeIn(on)] = "online"
		}
	}
	for _, g := range h.guests {
		s := service{Node: g.node.homeIn(on), State: g.state, Target: nameOf(g.target), MaintenanceNode: nameOf(g.maintenanceNode)}
		if g.state == guestStarted && g.runsOn == g.node {
			s.Running = 1
		}
		status.Services[g.id] = s
	}
	if h.disarm != "" {
		status.Disarm = map[string]string{"mode": h.disarm, "state": "disarmed"}
	}
	text, _ := json.Marshal(status) // strings and numbers cannot fail
	return string(text)
}

// nameOf returns the name of a machine, or "" for nil.
func nameOf(m *Machine) string {
	if m == nil {
		return ""
	}
	return m.name
}

// recoverByHand gives a machine the frozen guests that a command line names.
func (h *haManager) recoverByHand(m *Machine, words []string) {
	for _, g := range h.guests {
		if slices.Contains(words, g.id) {
			g.node, g.state = m, guestStarted
			h.recoveredByHand = lists.SortedSet(append(h.recoveredByHand, g.id))
		}
	}
}
