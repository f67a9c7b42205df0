// Package clustertest has what the tests of several packages share: simulated clusters, faults and
// assertions.
package clustertest
