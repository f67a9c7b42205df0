package planner

import (
	"fmt"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// Remedies that several planners share.
const (
	howToRegainVotes      = "Bring the offline nodes back online first."
	howToAllowFullRestart = "Use --restart to stop corosync on all nodes and then start it again."
)

func howToSeeStatus() string {
	return howto.Step("Check the cluster status for details", problem.ToolCommand("status"))
}

func howToStartFirst(name string) string {
	return howto.Step("Start corosync on the node first", problem.ToolCommand("start", name))
}

func howToStopFirst(name string) string {
	return howto.Step("Stop corosync on the node first", problem.ToolCommand("stop", name))
}

// howToBringBack returns the remedy for nodes that are offline, and may be dead.
func howToBringBack(names ...string) string {
	return howto.Join(fmt.Sprintf("Bring %s back online first.", problem.AndList(names)), howToRemoveDead(names...))
}

func howToRemoveDead(names ...string) string {
	format := text.SingularOrPlural(len(names), "If %s has failed permanently, remove it", "If %s have failed permanently, remove them")
	return howto.Step(fmt.Sprintf(format, problem.AndList(names)), problem.ToolCommand(append([]string{"delnode", "--offline"}, names...)...))
}

func howToRemoveDeadDevice() string {
	return howto.Step("If the arbiter has failed permanently, remove the quorum device",
		problem.ToolCommand("qdevice", "remove", "--host-gone"))
}

func howToAddDeviceInstead() string {
	return howto.Step("Alternatively, add a quorum device", problem.ToolCommand("qdevice", "add", "HOST"))
}

func howToStartPacemaker() string {
	return howto.Step("Start Pacemaker on all nodes first", problem.ToolCommand("start", "--all", "--wait"))
}

func howToListLinks() string {
	return howto.Step("To list the existing links, run", problem.ToolCommand("link", "list"))
}

func howToRenameLater(from, to string) string {
	return howto.Step("When the node is back online, repeat the rename", problem.ToolCommand("rename", from, to))
}
