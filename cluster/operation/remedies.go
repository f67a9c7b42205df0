package operation

import (
	"clusterctl/internal/howto"
)

// This file has the remedies, and the steps of remedies, that several problems share.

const (
	thenRunAgain     = "Then run the original command again."
	bringMembersBack = "Bring the offline members back online."
)

func thenResume() howto.Remedy {
	return howto.Step("Then resume the operation", howto.Tool("op", "resume"))
}

func thenUndo() howto.Remedy {
	return howto.Step("Then retry the rollback", howto.Tool("op", "undo"))
}

func howToStartOver(id string) howto.Remedy {
	return howto.Join(howto.Step("Roll back the operation", howto.Tool("op", "undo", id)), howto.Say(thenRunAgain))
}

func howToFindCause() howto.Remedy {
	return howto.Step("To find the cause, run", howto.Tool("doctor"))
}

func howToReadCorosyncLog() howto.Remedy {
	return howto.Step("Check the log on the node for the cause", howto.Shell("journalctl -u corosync"))
}

func howToCheckLoad() howto.Remedy {
	return howto.Step("Check the load and the corosync log on the node", howto.Shell("journalctl -u corosync"))
}

func howToCleanUp() howto.Remedy {
	return howto.Step("Fix the cause, then clear the failure on any member", howto.OnAny("crm_resource --cleanup"))
}

func howToUndrain(name string) howto.Remedy {
	return howto.Step("Return the node to service", howto.Tool("undrain", name))
}

func howToStartRepaired(name string) howto.Remedy {
	return howto.If("Once the node is repaired and back online, start it", howto.Tool("start", name))
}
