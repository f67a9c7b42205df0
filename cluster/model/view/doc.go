// Package view is a cluster as it was found: its nodes, partitions and votes, and the verdict on each node's corosync.conf
// and key. It asks no node, and leaves refusals and remedies to package advice.
package view
