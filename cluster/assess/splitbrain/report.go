// Package splitbrain keeps quorum in one partition. It reports a split brain that exists (report.go), works out whether
// starting nodes could cause one (starts.go), and checks every plan for that before the admin sees it (plans.go).
package splitbrain

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/ssh"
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
		names = append(names, text.PlusList(v.NamesIn(p)))
	}
	for _, p := range slices.Backward(sides) { // the smallest comes first
		remedy = append(remedy, howToStopSide(v, p))
	}
	afterwards := howto.Step("Then repair the network, and check the data before you start those nodes again")
	if haveOtherNodelists(v) {
		afterwards = howto.Step("Then check the data, and run doctor on a node that is still running")
	}
	remedy = append(remedy, howto.If("If a partition cannot be stopped this way, power off its nodes"), howToAnnounce(sides), afterwards)

	return problem.Refusal(problem.CodeSplitBrain, "", howto.Join(remedy...), "split brain: %s each have quorum", problem.AndList(names))
}

// howToAnnounce says how the partition that is kept reclaims the addresses that several of them hold. Until then, clients may
// send to the one that was stopped. The monitor of IPaddr2 sends gratuitous ARP if arp_count_refresh is set.
func howToAnnounce(sides []*view.Partition) howto.Remedy {
	holders := map[string][]*view.Node{} // by resource
	for _, p := range sides {
		for _, n := range lists.Filter(p.Seen, pacemaker.HasJoined) {
			state := n.Facts.Pacemaker
			isHeld := func(r crm.Resource) bool {
				return strings.HasSuffix(r.Agent, ":IPaddr2") && r.RunsOn(state.Member(n.Conf.ID).Name)
			}
			for _, id := range state.IDsWhere(isHeld) {
				holders[id] = append(holders[id], n)
			}
		}
	}

	var steps []howto.Remedy
	for _, id := range slices.Sorted(maps.Keys(holders)) {
		for _, n := range holders[id] {
			announce := view.CommandOnNode(n, ssh.Quote("crm_resource", "--force-check", "--resource", id, "arp_count_refresh=3"))
			if len(holders[id]) > 1 {
				steps = append(steps, howto.If("If "+n.Name+" keeps running, announce the address "+id+" from there", announce))
			}
		}
	}
	return howto.Join(steps...)
}

// haveOtherNodelists reports whether the partitions would form again at the next boot, because one does not list the others.
func haveOtherNodelists(v *view.View) bool {
	return slices.ContainsFunc(view.Partitions(v), func(p *view.Partition) bool { return len(v.LeftOutBy(p)) > 0 })
}

// powerOffWithoutKey keeps corosync from starting at the next boot. Disabling it is not enough, because pve-cluster starts it.
// The node must go down even if the key cannot be moved.
const powerOffWithoutKey = "mv --backup=numbered " + node.KeyPath + " " + node.KeyPath + ".bak; systemctl poweroff"

// howToStopSide says what runs in a partition, and how to stop it.
func howToStopSide(v *view.View, p *view.Partition) howto.Remedy {
	side := &view.View{Conf: v.Conf}
	for _, n := range p.Seen {
		side.Nodes = append(side.Nodes, *n)
	}
	names := v.NamesIn(p)
	where := text.PlusList(names)
	q := p.QuorumStatus()
	if least, configured := view.ExpectedRange(v.EffectiveConfig(), q); q.Expected < least {
		where += fmt.Sprintf(" (expected votes lowered from %d to %d)", configured, q.Expected)
	}

	stop := append([]string{"stop"}, names...)
	commands := []howto.Command{howto.Tool(stop...)}
	var work string
	unread := unreadMembers(v, p)
	guests, resources := guestsOn(side, unread), resourcesOn(side)
	withoutPmxcfs := view.NamesOf(lists.Filter(p.Seen, hasUnknownGuests))
	mayRunGuests := len(guests) > 0 || len(withoutPmxcfs) > 0
	switch {
	case len(guests) > 0:
		work = "may be running the guests " + listWork(guests)
	case mayRunGuests:
		work = "may be running guests"
	case slices.ContainsFunc(p.Seen, func(n *view.Node) bool { return len(pacemaker.PromotedOn(side, n)) > 0 }):
		work = "is running " + listWork(resources)
		commands = []howto.Command{howto.Tool(append(stop, "--accept", string(problem.CodeNoSuccessor))...)} // no node on this side can take over
	case len(resources) > 0:
		work = "is running " + listWork(resources)
	case slices.ContainsFunc(p.Seen, hasUnknownResources):
		work = "may be running resources, but Pacemaker did not respond"
	case len(unread) > 0 && v.IsPVE():
		work = "may be running guests"
	case len(unread) > 0:
		work = "may be running services"
	case v.IsPVE():
		work = "has no guests"
	case slices.ContainsFunc(v.ReachedFacts(), pacemaker.Runs):
		work = "is running no resources"
	default:
		work = "is running only corosync"
	}

	switch {
	case v.IsPVE() && haveOtherNodelists(v):
		work += ", and would regain quorum at boot if it kept its authkey"
		commands = view.CommandOnNodes(p.Seen, powerOffWithoutKey)
	case mayRunGuests: // they would keep running without corosync
		commands = view.CommandOnNodes(p.Seen, "systemctl poweroff")
	case !canStop(v):
		commands = view.CommandOnNodes(p.Seen, "systemctl stop corosync")
	}
	if targets := pacemaker.FencingTargets(v, cmp.Or(pacemaker.Contact(side), p.Seen[0])); len(targets) > 0 {
		work += ", and cannot shut down cleanly while it is trying to fence " + problem.AndList(targets)
		commands = view.CommandOnNodes(p.Seen, pacemaker.PowerOffNow)
	}

	sentences := []string{fmt.Sprintf("Partition %s %s", where, work)}
	if len(withoutPmxcfs) > 0 {
		sentences = append(sentences, "The guests in /etc/pve could not be read on "+listWork(withoutPmxcfs))
	}
	if len(unread) > 0 { // the commands leave them out
		sentences = append(sentences, "What runs on "+listWork(unread)+" is unknown",
			"To stop the partition, power off "+listWork(unread)+", and run")
	} else {
		sentences = append(sentences, "To stop it, run")
	}
	return howto.OrIf(strings.Join(sentences, ". "), commands...) // only a person can choose
}

// unreadMembers names the members of a partition that have not reported it themselves. One that is not in the nodelist has
// only its id.
func unreadMembers(v *view.View, p *view.Partition) []string {
	unread := lists.Without(v.NamesIn(p), view.NamesOf(p.Seen))
	for _, id := range p.IDs {
		isListed := func(n view.Node) bool { return n.Conf != nil && n.Conf.ID == id }
		hasReported := func(n *view.Node) bool { return n.Facts.Runtime.Quorum.NodeID == id }
		if !slices.ContainsFunc(v.Nodes, isListed) && !slices.ContainsFunc(p.Seen, hasReported) {
			unread = append(unread, fmt.Sprintf("node id %d", id))
		}
	}
	return unread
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

// listWork lists resources, guests or nodes. Of very many it shows only the first.
func listWork(ids []string) string {
	if most := 10; len(ids) > most {
		ids = append(ids[:most-1:most-1], fmt.Sprintf("%d more", len(ids)-most+1))
	}
	return problem.AndList(ids)
}

func hasUnknownGuests(n *view.Node) bool { return n.Facts.PVE != nil && !n.Facts.PVE.Mounted }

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

// guestsOn returns the numbers of the guests that one side has by its own /etc/pve, including those of its unread members.
func guestsOn(side *view.View, unread []string) []string {
	var ids []string
	names := slices.Clone(unread)
	for _, n := range side.Nodes {
		names = append(names, n.Name)
		if n.Facts.PVE == nil {
			continue
		}
		ids = append(ids, n.Facts.PVE.Guests...)
		for _, name := range unread {
			ids = append(ids, guestNumbers(n.Facts.PVE.Homes[name])...)
		}
	}

	ha := ha.Read(side)
	for _, name := range names {
		for _, g := range ha.GuestsOn(name) {
			_, number, _ := strings.Cut(g.ID, ":")
			ids = append(ids, number)
		}
	}
	return lists.SortedSet(ids)
}

// guestNumbers returns the numbers of the guests that have their configurations among the files of a node's directory.
func guestNumbers(files []string) []string {
	var numbers []string
	for _, file := range files {
		dir, base := path.Split(file)
		if number, isConf := strings.CutSuffix(base, ".conf"); isConf && (dir == "qemu-server/" || dir == "lxc/") {
			numbers = append(numbers, number)
		}
	}
	return numbers
}
