// Package view is a cluster as it was found: its nodes, partitions and votes, the verdict on each
// node's corosync.conf and key, and the preconditions that follow from these. It asks no node.
package view
