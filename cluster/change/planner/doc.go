// Package planner makes the plans that create and change a cluster. A planner takes a request and a
// View, and returns a Plan or all Problems at once. It changes nothing. It adds its steps in the order
// in which they run.
//
//	create*.go add*.go reinstall.go delete*.go separate.go destroy.go  nodes come and go
//	service.go restart.go expected.go                       start, stop, restart, enable; expected votes
//	conf*.go sync.go history.go key.go                      corosync.conf and the authkey
//	link*.go device_*.go                                    links and the quorum device
//	rollout*.go                                             how a running cluster gets a new corosync.conf
//	two_node.go                                             what two voting nodes get
//	preconditions.go present.go                             whether the cluster is ready for a change, or has it already
//
// create.go, add.go and delete.go each list the phases of their command, and then define them in order.
// testdata/plans.txt shows common plans step by step, with their rollback and commit points.
package planner
