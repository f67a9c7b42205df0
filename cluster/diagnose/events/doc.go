// Package events reconstructs what has happened in a cluster, from the logs of its nodes.
//
// Read fetches the lines that match the table in patterns.go, and ReadFiles has package logfile find them in files.
// Then parse turns lines into events, and explain turns events into incidents with a cause. Both are pure.
package events
