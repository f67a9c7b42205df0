package ha

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/format/pveha"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// maxHAFile is the most bytes that parseHA reads of a file. pmxcfs stores no larger one.
const maxHAFile = 1 << 20

// State is what the HA manager of Proxmox VE does, and what it was asked to do next. The zero
// value is an HA that was never used.
type State struct {
	Master string          // the node that was master last
	Disarm string          // freeze or ignore once HA is disarmed, or about to be; "": it is armed
	Nodes  map[string]Node // by name
	Guests []Guest         // those that HA manages, sorted by ID

	IsChanging bool  // commands are queued, or HA is still being disarmed
	Err        error // why manager_status cannot be read
}

// MayHaveGuests reports whether HA manages guests, or its state is not known.
func (ha State) MayHaveGuests() bool { return len(ha.Guests) > 0 || ha.Err != nil }

// Node is a node as the HA master sees it.
type Node struct {
	State            string // online, maintenance, unknown, fence or gone
	WantsMaintenance bool   // maintenance mode was asked for. It may not have begun yet
}

// Guest is a virtual machine or a container.
type Guest struct {
	ID     string `json:"id"` // vm:101 or ct:102
	Node   string `json:"node"`
	State  string `json:"state"`            // as in Manager.pm: started, stopped, migrate, freeze, error, ...
	Target string `json:"target,omitempty"` // the node to which it moves, or is queued to move

	IsRunning       bool   `json:"-"` // its node has reported that it runs
	MaintenanceNode string `json:"-"` // the node in maintenance mode from which HA has tried to move it
}

// IsFrozen reports whether HA leaves the guest alone until pve-ha-lrm of its node is back.
func (g Guest) IsFrozen() bool { return g.State == "freeze" }

// IsActive reports whether pve-ha-lrm waits for the guest before it exits (Tools.pm, count_active_services).
func (g Guest) IsActive() bool {
	return !slices.Contains([]string{"stopped", "freeze", "error", "request_start"}, g.State)
}

// Involves reports whether the guest is on a node, or moves to it.
func (g Guest) Involves(name string) bool { return g.Node == name || g.Target == name }

// Read returns the state of HA. It asks a node with quorum if there is one, because /etc/pve
// of the others may be out of date.
func Read(v *view.View) State {
	var found *node.PVE
	for _, f := range v.ReachedFacts() {
		switch p := f.PVE; {
		case p == nil || !p.Mounted || p.Homes == nil:
		case p.Writable && len(p.Peers) > 0:
			return StateOf(p)
		case found == nil:
			found = p
		}
	}
	return StateOf(found)
}

// StateOf returns the state of HA as one node has it. p may be nil.
func StateOf(p *node.PVE) State {
	if p == nil {
		return State{}
	}
	ha, err := parseHA(p.Files[pveconf.ManagerStatusFile], p.Files[pveconf.CrmCommandsFile])
	ha.Err = err
	return ha
}

// parseHA reads manager_status and crm_commands. Either may be empty.
func parseHA(status, commands string) (State, error) {
	if max(len(status), len(commands)) > maxHAFile {
		return State{}, fmt.Errorf("cannot read /etc/pve/ha: a file is larger than %d bytes", maxHAFile)
	}
	var raw pveha.ManagerStatus
	if strings.TrimSpace(status) != "" {
		if err := json.Unmarshal([]byte(status), &raw); err != nil {
			return State{}, fmt.Errorf("failed to parse /etc/pve/%s: %w", pveconf.ManagerStatusFile, err)
		}
	}
	ha := State{Master: raw.Master, Disarm: raw.Disarm.Mode, Nodes: map[string]Node{}}
	ha.IsChanging = raw.Disarm.State == "disarming"
	for name, state := range raw.Nodes {
		ha.Nodes[name] = Node{State: state, WantsMaintenance: raw.Requests[name].Maintenance == "1"}
	}
	for _, id := range slices.Sorted(maps.Keys(raw.Services)) {
		if !pveconf.GuestID.MatchString(id) {
			return State{}, fmt.Errorf("failed to parse /etc/pve/%s: invalid guest ID %q", pveconf.ManagerStatusFile, id)
		}
		s := raw.Services[id]
		ha.Guests = append(ha.Guests, Guest{
			ID: id, Node: s.Node, State: s.State, Target: s.Target, IsRunning: s.Running == "1",
			MaintenanceNode: s.MaintenanceNode,
		})
	}
	for words := range node.RowsOf(commands, 1) {
		ha.IsChanging = true
		ha.applyCommand(words)
	}
	return ha, nil
}

// applyCommand notes what the master will make of a queued command (Manager.pm, update_crm_commands).
func (ha *State) applyCommand(words []string) {
	switch verb := words[0]; {
	case (verb == "migrate" || verb == "relocate") && len(words) == 3:
		if i := ha.FindGuest(words[1]); i >= 0 && ha.Guests[i].Node != words[2] && !ha.Guests[i].IsFrozen() {
			ha.Guests[i].Target = words[2]
		}
	case verb == "enable-node-maintenance" && len(words) == 2 && ha.Disarm == "":
		ha.Nodes[words[1]] = Node{State: ha.Nodes[words[1]].State, WantsMaintenance: true}
	case verb == "disable-node-maintenance" && len(words) == 2:
		ha.Nodes[words[1]] = Node{State: ha.Nodes[words[1]].State}
	case verb == "disarm-ha" && len(words) == 2 && ha.Disarm == "":
		ha.Disarm = words[1]
	case verb == "arm-ha":
		ha.Disarm = ""
	}
}

// FindGuest returns the index of a guest in Guests, or -1.
func (ha State) FindGuest(id string) int {
	i, found := slices.BinarySearchFunc(ha.Guests, id, func(g Guest, id string) int { return strings.Compare(g.ID, id) })
	if !found {
		return -1
	}
	return i
}

// GuestIDs returns the IDs of guests.
func GuestIDs(guests []Guest) []string {
	return lists.Map(guests, func(g Guest) string { return g.ID })
}

// GuestsOn returns the HA guests of a node.
func (ha State) GuestsOn(name string) []Guest {
	return lists.Filter(ha.Guests, func(g Guest) bool { return g.Node == name })
}

// Unmanaged returns those of the guests that are outside HA. Maintenance mode does not move them.
func (ha State) Unmanaged(ids []string) []string {
	return lists.Filter(ids, func(id string) bool { return ha.FindGuest(id) < 0 })
}

// Started returns the guests that HA keeps running.
func (ha State) Started() []Guest {
	return lists.Filter(ha.Guests, func(g Guest) bool { return g.State == "started" })
}

// Moving returns the guests that move from or to these nodes, or are queued to. Without nodes, it
// returns all that move.
func (ha State) Moving(nodes ...string) []Guest {
	return lists.Filter(ha.Guests, func(g Guest) bool {
		return g.Target != "" && (len(nodes) == 0 || slices.ContainsFunc(nodes, g.Involves))
	})
}

// IsInMaintenance reports whether a node is in maintenance mode, or about to enter it.
func (ha State) IsInMaintenance(name string) bool {
	return ha.Nodes[name].WantsMaintenance || ha.Nodes[name].State == "maintenance"
}

// IsDrained reports whether a node is in maintenance mode, stays in it, and has no HA guest left
// that may run. HA does not move stopped guests.
func (ha State) IsDrained(name string) bool {
	mayRun := func(g Guest) bool { return g.Involves(name) && (g.State != "stopped" || g.Target != "") }
	return ha.Nodes[name] == Node{State: "maintenance", WantsMaintenance: true} && !slices.ContainsFunc(ha.Guests, mayRun)
}

// Pinned returns the guests that stay on a node in maintenance mode, because HA has found no other
// node for them.
func (ha State) Pinned(name string) []Guest {
	return lists.Filter(ha.GuestsOn(name), func(g Guest) bool {
		return ha.Nodes[name].WantsMaintenance && g.State == "started" && g.Target == "" && g.MaintenanceNode == name
	})
}

// activeOn returns the guests for which pve-ha-lrm of a node waits before it exits.
func (ha State) activeOn(name string) []Guest {
	return lists.Filter(ha.Guests, func(g Guest) bool { return g.Involves(name) && g.IsActive() })
}

// IgnoresGuestsOf reports whether HA is disarmed, and has not frozen the guests of a node. If
// pve-ha-lrm is told to stop there, it takes the watchdog, and waits for a freeze that never comes.
func (ha State) IgnoresGuestsOf(name string) bool {
	return ha.Disarm == "ignore" && len(ha.activeOn(name)) > 0
}

// isLeaving reports whether HA is moving a guest away from its node, or is about to.
func (ha State) isLeaving(g Guest) bool {
	isDue := ha.Nodes[g.Node].WantsMaintenance && ha.Disarm == "" && g.State == "started" && g.MaintenanceNode != g.Node
	return g.Target != "" || isDue
}

// needsNode reports whether HA is going to choose another node for a guest, because its node has failed or is being drained.
func (ha State) needsNode(g Guest) bool {
	hasFailed := slices.Contains([]string{"unknown", "fence"}, ha.Nodes[g.Node].State) && !g.IsFrozen()
	return g.Target == "" && (hasFailed || ha.isLeaving(g))
}

// Guest returns the zero value for a guest outside HA.
func (ha State) Guest(id string) Guest {
	if i := ha.FindGuest(id); i >= 0 {
		return ha.Guests[i]
	}
	return Guest{}
}

// TakesRoom reports whether a guest counts for the load and for the rules of others (Usage.pm, get_used_service_nodes).
func (g Guest) TakesRoom() bool {
	return g.State != "" && g.State != "stopped" && g.State != "request_start"
}
