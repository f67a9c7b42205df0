// Package cluster is the domain of clusterctl. It finds out what the nodes of a
// cluster are, plans a change, carries the plan out, and rolls it back if a step
// fails.
//
// A program that uses this package begins with a Client. Each task is one call: Create,
// Add, Status, or Change with a planner such as PlanDelete.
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
//   - A Want is the state of the cluster that an Act waits for after its Ops, such as
//     a membership with quorum.
//   - An Entry is one operation in the journal of one node. It holds the Plan, who
//     began it, and a log of what was done on that node.
//   - A Problem is one thing that is wrong with a request, a node or a cluster. It has
//     a code, a message and a remedy.
//
// # Where things are
//
//	client.go                          whole tasks, for other programs
//	connect.go view.go                 connect to nodes, and find out what their cluster is
//	contacts.go known.go               the clusters that an account knows
//
// Plans:
//
//	add.go create.go service.go ...    plan one task each: PlanAdd, PlanCreate, PlanStop
//	rollout.go                         brings a new corosync.conf to all nodes
//	link*.go                           links and rings, and nodes whose addresses have changed
//	device_*.go                        quorum devices
//	network*.go                        the nodes' own networks; network_trial.go has the order of the nodes
//	prepare.go preparation.go          packages and open ports of new machines
//	companion*.go                      services beside corosync; whether a stop would fence a node
//
// Checks:
//
//	machine_checks.go                  whether a machine can become a node
//	file_verdict.go                    how a node's corosync.conf compares with the cluster's
//	status*.go                         the state of a cluster, and its problems
//	doctor*.go                         causes of problems, their order, and repairs
//	fitness*.go                        the network between nodes, for the command check
//
// The file names.go has aliases for what the packages below export.
//
// Below are three packages. Package operation carries plans out. Package node has the facts,
// the journal and the shell of one machine, and plans as data. Package problem has codes,
// messages and remedies.
//
// Planning is pure: functions such as PlanCreate, PlanStart and PlanStop take values.
// They return a Plan, or all the Problems at once. The Executor carries a Plan out
// over the Node interface, which package node implements for machines with a shell.
package cluster
