// Package schema has the versions and names of the formats in which clusterctl stores data on nodes.
package schema

// Journal is the schema in which clusterctl writes entries of the journal, and the newest one that it reads.
// Raise it whenever an older clusterctl would accept a new plan, but carry it out wrongly.
//
// A plan of schema 2 relies on the executor to hold Pacemaker back until its node has joined the others.
const Journal = 2

// ParkedSection is the section of corosync.conf that has the nodelist entries of parked nodes.
const ParkedSection = "clusterctl_parked"
