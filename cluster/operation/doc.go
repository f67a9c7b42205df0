// Package operation carries plans out, and rolls them back if a step fails.
//
// An Executor takes the locks of all nodes, writes the journals and does one Step after the
// other. Before a step that could cost quorum or the last link, it asks the nodes again.
//
// The journal of each node has the plan with all its undo acts, what was done there, and the
// files from before. So an operation can be resumed or undone from any machine. An Operation
// has what the journals say about one operation. A journal reserves space for its own notes.
// Putting a file back needs more, so a full disk can stop a rollback.
//
//	exec.go run_*.go       carry a plan out: lock, journal, guards, steps
//	run_steps.go           one step after the other, and what happens if one fails
//	run_nodes.go           connect again, and check that the machine is still the node
//	run_trial.go           find a node again whose network changes
//	want.go                wait for the effect of a step
//	undo.go                roll a plan back
//	undo_decide.go         decide what a rollback does, from what the nodes report
//	undo_last_resort.go    say how to give up if a rollback needs a dead node
//	restored*.go           check after a rollback that the cluster is as it was
//	snapshot.go            what the nodes report at one moment
//	operation.go agreed.go what the journals say of an operation
package operation
