package planner

import (
	"cmp"
	"fmt"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

const howToAllowFullRestart = "Use --restart to stop corosync on all nodes and then start it again."

func howToRegainVotes(v *view.View) howto.Remedy {
	return cmp.Or(advice.HowToBringBack(v, v.MissingNodes()...), howToSeeStatus())
}

// howToGainQuorum advises lowering the expected votes on host only if none of the missing nodes may be running corosync.
func howToGainQuorum(v *view.View, host string, votes int) howto.Remedy {
	up := view.NamesOf(v.NodesIn(view.Apart, view.Unreadable))
	return cmp.Or(advice.HowToBringBack(v, up...), operation.RemedyForQuorum(host, votes))
}

func howToSeeStatus() howto.Remedy {
	return howto.Step("Check the cluster status for details", howto.Tool("status"))
}

func howToStartFirst(name string) howto.Remedy {
	return howto.Step("Start corosync on the node first", howto.Tool("start", name))
}

func howToStopFirst(name string) howto.Remedy {
	return howto.Step("Stop corosync on the node first", howto.Tool("stop", name))
}

// howToBringBack returns the remedy for nodes that are missing, and may be dead.
func howToBringBack(v *view.View, names ...string) howto.Remedy {
	return howto.Join(advice.HowToBringBack(v, names...), howToRemoveDead(v, names...))
}

// howToRemoveDead says how to remove those of the nodes that may be dead. It returns "" if all of them are up.
func howToRemoveDead(v *view.View, names ...string) howto.Remedy {
	unreachable := v.NodesIn(view.Unreachable)
	names = lists.Filter(names, func(name string) bool { return view.IsAmong(unreachable, name) })
	if len(names) == 0 {
		return howto.None
	}
	format := text.SingularOrPlural(len(names), "If %s has failed permanently, remove it", "If %s have failed permanently, remove them")
	return howto.OrIf(fmt.Sprintf(format, problem.AndList(names)), howto.Tool(append([]string{"delnode", "--offline"}, names...)...))
}

func howToRemoveDeadDevice() howto.Remedy {
	return howto.OrIf("If the arbiter has failed permanently, remove the quorum device",
		howto.Tool("qdevice", "remove", "--host-gone"))
}

func howToAddDeviceInstead() howto.Remedy {
	return howto.Or("Alternatively, add a quorum device", howto.Tool("qdevice", "add", "HOST"))
}

func howToStartPacemaker() howto.Remedy {
	return howto.Step("Start Pacemaker on all nodes first", howto.Tool("start", "--all", "--wait"))
}

func howToListLinks() howto.Remedy {
	return howto.Step("To list the existing links, run", howto.Tool("link", "list"))
}

func howToRenameLater(from, to string) howto.Remedy {
	return howto.If("When the node is back online, repeat the rename", howto.Tool("rename", from, to))
}
