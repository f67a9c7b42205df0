package status

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pve"
)

// HA is the state of Proxmox VE's HA manager.
type HA struct {
	Master   string      `json:"master"`
	Disarmed string      `json:"disarmed"` // freeze or ignore; "": it is armed
	Nodes    []HANode    `json:"nodes"`
	Guests   []pve.Guest `json:"guests"`
}

// HANode is a node as HA sees it.
type HANode struct {
	Name        string `json:"name"`
	State       string `json:"state"` // online, maintenance, unknown, fence or gone
	Maintenance bool   `json:"maintenance"`
	Drained     bool   `json:"drained"` // it is in maintenance mode, and its HA guests have moved away

	Drain string `json:"-"` // how far they have moved, in words
}

// addHA adds the state of HA and its problems, if this is Proxmox VE.
func (s *Status) addHA(v *view.View) {
	ha := pve.ReadHA(v)
	pve.DiagnoseHA(&s.Problems, v, ha)
	if ha.Master == "" {
		return
	}
	s.HA = &HA{Master: ha.Master, Disarmed: ha.Disarm, Nodes: []HANode{}, Guests: append([]pve.Guest{}, ha.Guests...)}
	for _, name := range v.Names() {
		n := HANode{Name: name, State: ha.Nodes[name].State, Maintenance: ha.IsInMaintenance(name), Drained: ha.IsDrained(name)}
		if n.State == "" {
			n.State = "unknown"
		}
		if n.Maintenance {
			n.Drain = ha.DescribeDrain(name)
		}
		s.HA.Nodes = append(s.HA.Nodes, n)
	}
}
