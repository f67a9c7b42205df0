package advice

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// OutdatedProblems describes the nodes of View.Outdated. All have the same remedy.
func OutdatedProblems(v *view.View) problem.Problems {
	var ps problem.Problems
	outdated := v.Outdated()
	if len(outdated) == 0 {
		return nil
	}

	remedy, current := HowToUpdate(view.NamesOf(outdated)...), v.CurrentNode()
	for _, n := range outdated {
		var has []string
		if version := n.Facts.Conf.File.ConfigVersion(); version < v.Conf.ConfigVersion() {
			has = append(has, fmt.Sprintf("corosync.conf version %d instead of %d", version, v.Conf.ConfigVersion()))
		} else if view.IsActive(n) && !view.IsRunningOwnFile(n.Facts) {
			has = append(has, fmt.Sprintf("corosync running with version %d instead of %d", n.Facts.SeenState().Version, version))
		}
		if v.HaveDifferentKeys([]*view.Node{n, current}) {
			has = append(has, "an old authkey")
		}
		ps.Add(problem.CodeBehind, n.Name, remedy, "the node missed a configuration change and cannot join: it has %s", problem.AndList(has))
	}
	return ps
}

// HowToUpdate returns the remedy for nodes of View.Outdated.
func HowToUpdate(names ...string) howto.Remedy {
	return howto.Step("Bring "+problem.NamesOrCount(names)+" back with the current corosync.conf and authkey",
		howto.Tool(slices.Concat([]string{"start"}, names)...))
}

// HowToUpdateLater returns the remedy for a node that misses a change, and disturbs nobody when it boots.
func HowToUpdateLater(name string) howto.Remedy {
	return howto.If("When the node is reachable again, bring it back with the current corosync.conf and authkey", howto.Tool("start", name))
}

// SyncFirst says how a node that missed a change, and would disturb the others, can return without harm. The
// systemd unit of corosync does not start if the kernel was given nocluster. So
// the node can get the new files before its corosync joins the others.
func SyncFirst(node string) howto.Remedy {
	return howto.Join(
		howto.Step("Boot "+node+" with the kernel parameter nocluster, which prevents corosync from starting"),
		howto.Step("Then copy the current configuration to the node", howto.Tool("conf", "sync")),
		howto.Step("Finally, reboot "+node+" without that parameter"))
}

// HowToReach returns the remedy for a node that was not read. That is ifOffline, unless the node is evidently up.
func HowToReach(v *view.View, n *view.Node, ifOffline howto.Remedy) howto.Remedy {
	switch v.StateOf(n) {
	case view.Member, view.Apart, view.Unreadable:
		return cmp.Or(problem.OfNode(n.Name, n.Err).Remedy, howto.Step("Restore SSH access to the node"))
	case view.Stopped, view.Unreachable:
	}
	return ifOffline
}

// HowToBringBack returns the remedy for nodes of the nodelist that a command needs as members. It is "" if there are none.
func HowToBringBack(v *view.View, names ...string) howto.Remedy {
	var steps []howto.Remedy
	var stopped []string
	var outside []string
	var unread []string
	var offline []string
	v = v.AsIfUpdated() // start brings back outdated nodes too
	parts := view.Partitions(v)
	for _, name := range names {
		n := v.Node(name)
		if isParked := n.Conf != nil && n.Conf.Index < 0; isParked { // it has no vote to bring
			continue
		}

		switch view.StateIn(parts, n) {
		case view.Member:
			if n.IsRead() { // the command is about another partition
				outside = append(outside, name)
			} else {
				unread = append(unread, name)
			}
		case view.Apart, view.Unreadable:
			outside = append(outside, name)
		case view.Stopped:
			if v.IsNewMachine(n) {
				steps = append(steps, v.NewMachine(n).Remedy)
			} else {
				stopped = append(stopped, name)
			}
		case view.Unreachable:
			offline = append(offline, name)
		}
	}

	hasOtherFile := func(name string) bool { return !v.HasClusterFile(v.Node(name).Facts) }
	if len(steps) > 0 && slices.ContainsFunc(stopped, hasOtherFile) { // start would refuse, and only the first command is planned
		outside, stopped = append(outside, stopped...), nil
	}

	if len(stopped) > 0 {
		steps = append(steps, howto.Step("Start corosync on "+problem.NamesOrCount(stopped)+" first",
			howto.Tool(append([]string{"start"}, stopped...)...)))
	}
	if len(outside) > 0 {
		isUp := text.SingularOrPlural(len(outside), " is up but has", " are up but have")
		steps = append(steps, howto.Step("Find out why "+problem.NamesOrCount(outside)+isUp+" not joined", howto.Tool("doctor")))
	}
	if len(unread) > 0 {
		steps = append(steps, howto.Step("Restore SSH access to "+problem.NamesOrCount(unread)+" first"))
	}
	if len(offline) > 0 {
		steps = append(steps, howto.Step("Bring "+problem.NamesOrCount(offline)+" back online first"))
	}
	return howto.Join(steps...)
}
