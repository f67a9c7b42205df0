// Package quorum reads what corosync's tools say about votes, members and links: corosync-quorumtool, corosync-cfgtool and
// corosync-cmapctl, versions 2.4 to 3.1. Everything here takes values and returns values.
package quorum
