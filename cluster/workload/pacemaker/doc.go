// Package pacemaker has what clusterctl must know about Pacemaker, and about sbd and dlm, which come with it:
// its state in a cluster, its checks, the steps that stop and start it, and the forecast of its scheduler.
// Package crm reads the output of its tools.
package pacemaker
