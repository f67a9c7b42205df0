// Package pveha has the status file of Proxmox VE's HA manager, which planners and the executor both read.
package pveha

import "encoding/json"

// StatusFile is its name below /etc/pve. The master writes it every ten seconds.
const StatusFile = "ha/manager_status"

// ManagerStatus is the JSON of manager_status. Perl may write a number as a string.
type ManagerStatus struct {
	Master   string            `json:"master_node"`
	Nodes    map[string]string `json:"node_status"`
	Requests map[string]struct {
		Maintenance json.Number `json:"maintenance"`
	} `json:"node_request"`
	Services map[string]struct {
		Node            string      `json:"node"`
		State           string      `json:"state"`
		Target          string      `json:"target"`
		Running         json.Number `json:"running"`
		MaintenanceNode string      `json:"maintenance_node"`
		FailedNodes     []string    `json:"failed_nodes"`
	} `json:"service_status"`
	Disarm struct {
		Mode  string `json:"mode"`
		State string `json:"state"`
	} `json:"disarm"`
}
