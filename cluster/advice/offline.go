package advice

import (
	"cmp"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// LockedOutProblem describes a node of LockedOut.
func LockedOutProblem(v *view.View, n *view.Node) problem.Problem {
	return problem.New(problem.Error, problem.CodeBehind, n.Name, HowToLetIn(n.Name),
		"the node missed a configuration change and is locked out: it has the old authkey and corosync.conf version %d, "+
			"but the cluster is at version %d", n.Facts.Conf.File.ConfigVersion(), v.Conf.ConfigVersion())
}

// HowToLetIn returns the remedy for nodes of LockedOut.
func HowToLetIn(names ...string) howto.Remedy {
	return howto.Step("Bring "+problem.NamesOrCount(names)+" back with the current corosync.conf and authkey",
		howto.Tool(slices.Concat([]string{"start"}, names)...))
}

// HowToLetInLater returns the remedy for a node that is locked out and cannot be reached.
func HowToLetInLater(name string) howto.Remedy {
	return howto.If("When the node is reachable again, bring it back with the current corosync.conf and authkey", howto.Tool("start", name))
}

// SyncFirst says how a node that missed a change, and is not locked out, can return without harm. The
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
