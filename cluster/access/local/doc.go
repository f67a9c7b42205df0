// Package local reads and writes what is on the machine that runs clusterctl: its corosync, its
// names and accounts, and a key file.
package local
