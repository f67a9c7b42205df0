package advice

import (
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/howto"
)

// ReloadRisk returns a warning if quorum depends on votes or expected votes that were set at runtime. A reload replaces
// both with the values in corosync.conf.
func ReloadRisk(v *view.View) (problem.Problem, bool) {
	conf, parts := v.EffectiveConfig(), view.Partitions(v)
	if len(parts) == 0 || !parts[0].IsQuorate() || conf.ExpectedVotes() == 0 {
		return problem.Problem{}, false
	}
	now := parts[0].QuorumStatus()
	absent := namesOutside(v, parts[0].IDs)
	if len(absent) == 0 || survivesReload(v, parts[0]) {
		return problem.Problem{}, false
	}

	var remove howto.Remedy
	if unreachable := view.NamesOf(v.NodesIn(view.Unreachable)); len(unreachable) > 0 {
		remove = howto.Step("Remove any node that has failed permanently",
			howto.Tool(append([]string{"delnode", "--offline"}, unreachable...)...))
	}
	advise := func(restore howto.Remedy) howto.Remedy {
		return howto.Join(
			howto.Step("Do not reload or restart corosync, and do not edit corosync.conf, until enough nodes are back for quorum"),
			restore, remove)
	}
	loss := "a reload would cause a loss of quorum"
	if slices.ContainsFunc(v.ReachedFacts(), view.HasArmedWatchdog) {
		loss += " and a reset by HA"
	}

	if holder := v.SpareVoteHolder(); holder != nil && slices.Contains(parts[0].IDs, holder.Conf.ID) {
		restore := howto.If(fmt.Sprintf("When %s is back online, start it, which also removes the spare vote", absent[0]),
			howto.Tool("start", absent[0]))
		return problem.New(problem.CodeExpected, holder.Name, advise(restore),
			"the node is quorate without %s only because of a temporary spare vote; %s", absent[0], loss), true
	}
	configured := conf.ExpectedVotes()
	restore := howto.If("When the nodes are back, reset the expected votes", howto.Tool("expected", fmt.Sprint(configured)))
	return problem.New(problem.CodeExpected, "", advise(restore),
		"corosync currently expects %s, but corosync.conf specifies %d; %s", problem.CountOf(now.Expected, "vote"), configured, loss), true
}

// survivesReload reports whether a partition has quorum once its members have loaded their files again.
func survivesReload(v *view.View, p *view.Partition) bool {
	hasQuorum := func(s votequorum.State) bool { return s.HasQuorum(p.IDs) }
	now := v.QuorumModel().State
	return !hasQuorum(now) || slices.ContainsFunc(now.Reload(p.QuorumStatus().NodeID, false), hasQuorum)
}

// namesOutside returns the listed nodes that have none of these ids.
func namesOutside(v *view.View, ids []node.ID) []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Conf != nil && !slices.Contains(ids, n.Conf.ID) {
			names = append(names, n.Name)
		}
	}
	return names
}
