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
// # Where things are
//
//	client*.go check.go doctor.go    the calls of a Client, with the other files that are named after a command
//	types.go                         its requests and results
//	requests.go results.go           functions to make requests and to read results
//	connector.go                     the Connector, by which a Client reaches nodes
//	address_book.go                  the clusters that an account knows
//	local.go                         the machine that runs the program
//	released.go                      names that are kept for compatibility; new code does not use them
//
// The rest is in the packages below internal, one for each subject:
//
//	report        the HTML report
//	metrics       the status for Prometheus
//	apply         all plans for a cluster file
//	desired       cluster files for apply and export
//	connect       dials nodes, directly or through a member, and finds their cluster
//	events        what happened, from the logs of all nodes
//	upgrade       rolling upgrades, reboots and shutdowns
//	invite        invitations for new machines
//	prepare       packages and open ports
//	doctor        causes of problems, their order, and repairs
//	network       the nodes' own networks
//	netcheck      measures the network between nodes
//	planner       the plans for members, services, corosync.conf, links, the key and the quorum device
//	status        the state of a cluster and its problems; compares the nodes' corosync.conf
//	verdict       whether nodes may stop
//	outofservice  the order in which a node goes down and comes back
//	companion     what the services beside corosync need when a node joins or leaves
//	pacemaker     Pacemaker, sbd and dlm
//	pve           Proxmox VE's HA and pmxcfs
//	machine       whether a machine can become a node
//	view          a cluster as it was found: partitions, votes, preconditions
//	contacts      the ssh_config files of known clusters
//	local         corosync, names and key files on this machine
//
// Three more packages are public. Package operation carries plans out. Package node has the facts,
// the journal and the shell of one machine, and plans as data; its comment lists what is written on
// a node. Package problem has codes, messages and remedies.
//
// Planning is pure: a planner takes values, and returns a Plan or all the Problems at once.
// The Executor carries a Plan out over the Node interface, which package node implements for
// machines with a shell.
package cluster
