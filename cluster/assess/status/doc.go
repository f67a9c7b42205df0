// Package status is the state of a cluster, its links and its quorum device, with the problems that
// status reports. Begin with New.
package status
