// Package ha has the HA manager of Proxmox VE: its state, the checks that keep its watchdog from resetting a node, and the
// steps that stop and start it.
package ha
