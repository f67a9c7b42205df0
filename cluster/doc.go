// Package cluster is the domain of clusterctl. It finds out what the nodes of a
// cluster are, plans a change, carries the plan out, and rolls it back if a step
// fails.
//
// A program that uses this package begins with a Client. Each task is one call, such as
// Create, Delete, Stop, ChangeConf, Status or Fix. The zero values of a request are the safe ones.
//
// These nouns appear in most files:
//
//   - Facts are what clusterctl has read from one node: versions, files, services,
//     addresses, and what corosync reports there.
//   - A View is a whole cluster as it was found: the configuration that counts and,
//     for each node, its Facts or the reason why there are none.
//   - A Plan is everything that an operation will do, as plain data. It is a list of
//     Steps.
//   - A Step is one change to the cluster, such as "start corosync". It contains the
//     Act that does it and the Acts that undo it. A Step begins when the one before
//     it is done.
//   - An Act is a list of Ops and the nodes that carry them out, all at the same time.
//   - An Op is one action on one node, such as writing a file or starting a unit.
//   - A Postcondition is the state of the cluster that an Act waits for after its Ops, such as
//     a membership with quorum.
//   - An Entry is one operation in the journal of one node. It holds the Plan, who
//     began it, and a log of what was done on that node.
//   - A Problem is one thing that is wrong with a request, a node or a cluster. It has
//     a code, a message and a remedy.
//
// This package only runs the phases of each task: connect, plan, approve and execute. The work is done by the packages
// below it, which docs/dev/architecture.md lists. Only the names that the examples show stay the same in later releases.
//
// Planning is pure: a planner takes values, and returns a Plan or all the Problems at once.
// The Executor carries a Plan out over the Node interface, which package node implements for
// machines with a shell.
package cluster
