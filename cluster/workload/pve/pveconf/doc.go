// Package pveconf parses the files in Proxmox VE's /etc/pve: sections such as those of storage.cfg, lists and options, the
// paths of guests, and firewall rules.
package pveconf
