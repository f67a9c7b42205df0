package planner

import (
	"cmp"
	"fmt"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

const howToAllowFullRestart = "Use --restart to stop corosync on all nodes and then start it again."

func howToRegainVotes(v *view.View) string {
	return cmp.Or(v.HowToBringBack(v.MissingNodes()...), howToSeeStatus())
}

// howToGainQuorum advises lowering the expected votes on host only if none of the missing nodes may be running corosync.
func howToGainQuorum(v *view.View, host string, votes int) string {
	up := view.NamesOf(v.NodesIn(view.Apart, view.Unreadable))
	return cmp.Or(v.HowToBringBack(up...), operation.HowToReachQuorum(host, votes))
}

func howToSeeStatus() string {
	return howto.Step("Check the cluster status for details", problem.ToolCommand("status"))
}

func howToStartFirst(name string) string {
	return howto.Step("Start corosync on the node first", problem.ToolCommand("start", name))
}

func howToStopFirst(name string) string {
	return howto.Step("Stop corosync on the node first", problem.ToolCommand("stop", name))
}

// howToBringBack returns the remedy for nodes that are missing, and may be dead.
func howToBringBack(v *view.View, names ...string) string {
	return howto.Join(v.HowToBringBack(names...), howToRemoveDead(v, names...))
}

// howToRemoveDead says how to remove those of the nodes that may be dead. It returns "" if all of them are up.
func howToRemoveDead(v *view.View, names ...string) string {
	unreachable := v.NodesIn(view.Unreachable)
	names = lists.Filter(names, func(name string) bool { return view.IsAmong(unreachable, name) })
	if len(names) == 0 {
		return ""
	}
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
