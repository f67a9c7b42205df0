// Package pve has the node tests whose nodes run Proxmox VE.
package pve
