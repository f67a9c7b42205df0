// Package operation runs plans, and rolls them back if a step fails.
//
// An [Executor] locks all nodes, writes their journals and runs one Step after the other. Before a
// step that could cost quorum or the last link, it asks the nodes again.
//
// The journal of each node has the plan with all its undo acts, what was done there, and the files
// from before. So an operation can be resumed or undone from any machine. An [Operation] is what the
// journals say about one operation. A journal reserves 4 KiB for its own notes. Deleting a new
// file or keeping an unchanged one needs no space. So a full disk stops a rollback only if a replaced file has to be
// put back, or if another program takes the space that the journal has freed.
//
// A plan may have commit points (Step.CommitPoint). A rollback stops at the last one that was passed, and
// the changes up to there are committed.
//
// # Where to start reading
//
// A command whose step fails, such as an add, passes through three files:
//
//	run.go       Executor.Run, runSteps, runStep; after the failure, endAfterFailure
//	run_act.go   sendStep, doOps: from a step or its undo to the shell on a node
//	rollback.go  rollBack, undoStep, undoAct: undo each act when it is safe; then verifyAndClose
//
// The other files have the details and special cases that these three call by name:
//
//	run_lock.go run_journal.go  locks and journals
//	run_guard.go                the checks before a step
//	postcondition.go            the wait for its effect
//	run_*.go                    steps of particular kinds
//	rollback_quorum.go          the checks that keep a rollback from costing quorum
//	rollback_lost_nodes.go      nodes that do not answer
//	rollback_partial.go         continue an earlier rollback
//	resume.go                   Executor.Resume and Executor.Undo
//	operation.go agreed.go      what the journals say about an operation
//
// The executor knows corosync, but no workload. It leaves resources, guests and storage to the internal package
// watch. Its other subpackages have its connections (session), the comparison after a
// rollback (verify), and the merge of other people's edits (foreign).
package operation
