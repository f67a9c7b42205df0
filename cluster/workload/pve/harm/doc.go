// Package harm finds what a change of /etc/pve does to guests.
//
// Whatever changes /etc/pve or moves a guest keeps three rules:
//
//  1. A guest that a backup job covered is still covered, wherever it may run. No job prunes more of its backups than before.
//  2. Nobody has rights to more guests or disks than before.
//  3. Every guest can still be started, stopped and rolled back to its snapshots with Proxmox VE's own tools.
//
// The planners keep these rules where they can. This package compares /etc/pve before and after, independently of how they did
// it, and names the guests for which a rule is broken. Packages transfer, guest and pve apply it to each join, move, separation
// and removal. In package pve, endedReplication and hasResourcesToIgnore keep the part of the third rule that is about
// replication and HA.
package harm
