// Package pve has what clusterctl must know about Proxmox VE: the state, checks and steps of its HA and of
// pmxcfs, what /etc/pve keeps of former nodes, and the settings for migrations.
package pve
