// Package migration has what Proxmox VE needs to move a guest between nodes: the settings in datacenter.cfg, and root's SSH
// logins between the members.
package migration
