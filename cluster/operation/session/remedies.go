package session

import (
	"clusterctl/internal/howto"
)

// This file has the remedies, and the steps of remedies, that several problems share.

// ThenRunAgain ends a remedy for an operation that is rolled back.
const ThenRunAgain = "Then run the original command again."

// ThenResume ends a remedy for a paused operation.
func ThenResume() howto.Remedy {
	return howto.Step("Then resume the operation", howto.Tool("op", "resume"))
}

// ThenUndo ends a remedy for a rollback that has stopped.
func ThenUndo() howto.Remedy {
	return howto.Step("Then retry the rollback", howto.Tool("op", "undo"))
}

// HowToFindCause is the remedy for a problem whose cause is unknown.
func HowToFindCause() howto.Remedy {
	return howto.Step("To find the cause, run", howto.Tool("doctor"))
}

// HowToReadCorosyncLog is the remedy for a node on which corosync has failed.
func HowToReadCorosyncLog() howto.Remedy {
	return howto.Step("Check the log on the node for the cause", howto.Shell("journalctl -u corosync"))
}

// HowToCheckLoad is the remedy for a node on which corosync does not answer.
func HowToCheckLoad() howto.Remedy {
	return howto.Step("Check the load and the corosync log on the node", howto.Shell("journalctl -u corosync"))
}
