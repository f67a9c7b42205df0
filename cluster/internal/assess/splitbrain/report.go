// Package splitbrain keeps quorum in one partition. It reports a split brain that exists (report.go), works out whether
// starting nodes could cause one (votes.go), and checks every plan for that before the admin sees it (plans.go).
package splitbrain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/howto"
)

// Find returns one error if several partitions have quorum, and otherwise nothing. v may be nil.
func Find(v *view.View) problem.Problems {
	if v == nil || v.Conf == nil || v.QuorumState() != view.SplitBrain {
		return nil
	}

	var names []string
	remedy := []howto.Remedy{howto.Step("Stop all but one of these partitions now, because each may be writing to the same data")}
	sides := view.QuoratePartitions(view.Partitions(v))
	for _, p := range sides {
		names = append(names, view.PlusList(v.NamesIn(p)))
	}
	for _, p := range slices.Backward(sides) { // the smallest comes first
		remedy = append(remedy, howToStopSide(v, p))
	}
	remedy = append(remedy,
		howto.If("If a partition cannot be stopped this way, power off its nodes"),
		howto.Step("Then repair the network, and check the data before you start those nodes again"))

	var ps problem.Problems
	ps.AddWith(problem.CodeSplitBrain, "", howto.Join(remedy...), "split brain: %s each have quorum", problem.AndList(names))
	return ps
}

// howToStopSide says what runs in a partition, and how to stop it.
func howToStopSide(v *view.View, p *view.Partition) howto.Remedy {
	side := &view.View{Conf: v.Conf}
	for _, n := range p.Seen {
		side.Nodes = append(side.Nodes, *n)
	}
	names := v.NamesIn(p)
	where := view.PlusList(names)
	if q, configured := p.QuorumStatus(), v.EffectiveConfig().ExpectedVotes(); q.Expected < configured {
		where += fmt.Sprintf(" (expected votes lowered from %d to %d)", configured, q.Expected)
	}

	stop := append([]string{"stop"}, names...)
	commands := []howto.Command{howto.Tool(stop...)}
	var work string
	guests, resources := guestsOn(side), resourcesOn(side)
	switch {
	case len(guests) > 0: // they would keep running without corosync
		work = "may be running the guests " + listWork(guests)
		commands = onEachNode(p, "systemctl poweroff")
	case slices.ContainsFunc(p.Seen, func(n *view.Node) bool { return len(pacemaker.PromotedOn(side, n)) > 0 }):
		work = "is running " + listWork(resources)
		commands = []howto.Command{howto.Tool(append(stop, "--force")...)} // no node on this side can take over
	case len(resources) > 0:
		work = "is running " + listWork(resources)
	case slices.ContainsFunc(p.Seen, hasUnknownResources):
		work = "may be running resources, but Pacemaker did not respond"
	case v.IsPVE():
		work = "has no guests"
	case slices.ContainsFunc(v.ReachedFacts(), pacemaker.Runs):
		work = "is running no resources"
	default:
		work = "is running only corosync"
	}

	if len(guests) == 0 && !canStop(v) {
		commands = onEachNode(p, "systemctl stop corosync")
	}
	if targets := pacemaker.FencingTargets(v, cmp.Or(pacemaker.Contact(side), p.Seen[0])); len(targets) > 0 {
		work += ", and cannot shut down cleanly while it is trying to fence " + problem.AndList(targets)
		commands = onEachNode(p, pacemaker.PowerOffNow)
	}
	return howto.OrIf(fmt.Sprintf("Partition %s %s. To stop it, run", where, work), commands...) // only a person can choose
}

// canStop reports whether the command stop can end a split brain. It knows only the nodes of the nodelist, counts no vote of a
// member that it cannot read, and does not run beside an open operation.
func canStop(v *view.View) bool {
	isUnlisted := func(n view.Node) bool { return n.Conf == nil && (n.Asked || view.IsActive(&n)) }
	isUnread := func(n *view.Node) bool { return !n.IsRead() }
	for _, p := range view.Partitions(v) {
		if len(v.NamesIn(p)) < len(p.IDs) {
			return false
		}
	}
	return !slices.ContainsFunc(v.Nodes, isUnlisted) && !slices.ContainsFunc(v.NodesIn(view.Member, view.Apart), isUnread) &&
		len(v.Operations()) == 0
}

// listWork lists resources or guests. Of very many it shows only the first.
func listWork(ids []string) string {
	if most := 10; len(ids) > most {
		ids = append(ids[:most-1:most-1], fmt.Sprintf("%d more", len(ids)-most+1))
	}
	return problem.AndList(ids)
}

func onEachNode(p *view.Partition, script string) []howto.Command {
	var commands []howto.Command
	for _, n := range p.Seen {
		commands = append(commands, view.CommandOnNode(n, script))
	}
	return commands
}

func hasUnknownResources(n *view.Node) bool {
	return pacemaker.Runs(n.Facts) && n.Facts.Pacemaker == nil
}

// resourcesOn returns the resources that Pacemaker runs on one side. Its state still lists those of the other side until it
// has fenced their nodes.
func resourcesOn(side *view.View) []string {
	on := pacemaker.Contact(side)
	if on == nil {
		return nil
	}

	state := on.Facts.Pacemaker
	return state.IDsWhere(func(r crm.Resource) bool {
		return !r.IsFenceDevice() && slices.ContainsFunc(state.Nodes, func(n crm.Node) bool { return n.Online && r.RunsOn(n.Name) })
	})
}

// guestsOn returns the numbers of the guests that the nodes of one side have, by their own /etc/pve.
func guestsOn(side *view.View) []string {
	var ids []string
	ha := pve.ReadHA(side)
	for _, n := range side.Nodes {
		if n.Facts.PVE != nil {
			ids = append(ids, n.Facts.PVE.Guests...)
		}
		for _, g := range ha.GuestsOn(n.Name) {
			_, number, _ := strings.Cut(g.ID, ":")
			ids = append(ids, number)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
