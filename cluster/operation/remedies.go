package operation

import (
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// This file has the remedies, and the steps of remedies, that several problems share.

const (
	thenRunAgain     = "Then run the original command again."
	bringMembersBack = "Bring the offline members back online."
)

func thenResume() string {
	return howto.Step("Then resume the operation", problem.ToolCommand("op", "resume"))
}

func thenUndo() string {
	return howto.Step("Then retry the rollback", problem.ToolCommand("op", "undo"))
}

func howToStartOver(id string) string {
	return howto.Join(howto.Step("Roll back the operation", problem.ToolCommand("op", "undo", id)), thenRunAgain)
}

func howToFindCause() string {
	return howto.Step("To find the cause, run", problem.ToolCommand("doctor"))
}

func howToReadCorosyncLog() string {
	return howto.Step("Check the log on the node for the cause", "journalctl -u corosync")
}

func howToCheckLoad() string {
	return howto.Step("Check the load and the corosync log on the node", "journalctl -u corosync")
}

func howToCleanUp() string {
	return howto.Step("Fix the cause, then clear the failure on any member", "crm_resource --cleanup")
}

func howToUndrain(name string) string {
	return howto.Step("Return the node to service", problem.ToolCommand("undrain", name))
}

func howToStartRepaired(name string) string {
	return howto.Step("Once the node is repaired and back online, start it", problem.ToolCommand("start", name))
}
