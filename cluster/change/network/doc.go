// Package network reads, checks and changes the nodes' own networks, for the command net. change.go has
// the requests, edit.go turns them into edits of /etc/network/interfaces, and trial.go into steps
// that a node rolls back by itself.
package network
