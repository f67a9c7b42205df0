// Package pmxcfs reads the database behind a node's /etc/pve, with its users and backup jobs, and compares the databases of
// two nodes.
package pmxcfs
