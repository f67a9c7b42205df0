// Package netcheck measures the network between nodes and judges it, for the command check. check.go
// measures, survey.go reads the nodes' interfaces, and findings.go judges.
package netcheck
