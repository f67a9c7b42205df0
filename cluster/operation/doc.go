// Package operation runs plans, and rolls them back if a step fails.
//
// An [Executor] locks all nodes, writes their journals and runs one Step after the other. Before a
// step that could cost quorum or the last link, it asks the nodes again.
//
// The journal of each node has the plan with all its undo acts, what was done there, and the files
// from before. So an operation can be resumed or undone from any machine. An [Operation] is what the
// journals say about one operation. A journal reserves space for its own notes. Restoring a file
// needs more, so a full disk can stop a rollback.
//
// A plan may have commit points (Step.Stands). A rollback stops at the last one that was passed, and
// the changes up to there are committed.
//
// # Where to start reading
//
// A command whose step fails, such as an add, passes through four files:
//
//	run.go              Executor.Run, runSteps, runStep; after the failure, endAfterFailure
//	run_act.go          sendStep, runAct, doOps: from a step or its undo to the shell on a node
//	rollback.go         rollBack, undoStep, undoAct: undo each act when it is safe
//	rollback_verify.go  verifyAndClose compares the nodes with their state from before
//
// The other files have the details and special cases that these four call by name:
//
//	run_lock.go run_journal.go  locks and journals
//	run_guard.go want.go        the checks before a step, and the wait for its effect
//	awaited.go remedies.go      the words for a wait, and shared remedies
//	run_*.go                    connections, and steps of particular kinds
//	service_*.go                watch resources and guests, and bring them back after a failure
//	pacemaker_guard.go          start Pacemaker only on nodes that have joined
//	guest_returns.go            check guests before they migrate back
//
//	rollback_pacemaker.go       what a rollback does differently for Pacemaker,
//	rollback_pve.go             for Proxmox VE,
//	rollback_ceph.go            and for Ceph
//	rollback_quorum.go          the checks that keep a rollback from costing quorum
//	rollback_lost_nodes.go      nodes that do not answer
//	rollback_last_resort.go     how to give up if such a node never returns
//	rollback_partial.go         continue an earlier rollback
//	rollback_verify_*.go        the individual comparisons
//
//	resume*.go                  Executor.Resume and Executor.Undo
//	operation.go agreed.go      what the journals say about an operation
package operation
