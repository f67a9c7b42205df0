// Package pve has the membership of Proxmox VE's nodes: how they join, leave, rejoin and are renamed, whether Proxmox VE
// can use them, and what /etc/pve keeps of former nodes.
//
// The other subjects of Proxmox VE are in the packages below it. Each imports only those that follow it here:
//
//	transfer   the guests that a machine brings when it joins
//	guest      where guests run, and where they can move or be recovered
//	migration  the migration settings, and the SSH logins between members
//	ha         the HA manager
//	harm       the rules that protect the backups, permissions and storage of guests
//	pmxcfs     the database behind /etc/pve
//	pveconf    the formats of the files in /etc/pve
package pve
