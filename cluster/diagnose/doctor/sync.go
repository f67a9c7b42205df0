package doctor

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// findOutdatedApart finds nodes that have missed a change, and run on their own.
func (d *diagnosis) findOutdatedApart() {
	remedy := advice.HowToRejoin(d.v)
	for _, n := range slices.DeleteFunc(view.OutdatedApart(d.parts), d.isOutdated) {
		d.add(problem.CodeBehind, n, remedy,
			"the node missed a configuration change and is running config_version %d in a separate partition", n.Facts.SeenState().Version).
			explaining(notThere...).explaining(problem.CodeConfigDrift, problem.CodeVersionDrift, problem.CodeKeyDrift, problem.CodeDeviceSilent)
	}
}

// findOtherVersions finds nodes whose file is older or newer than the cluster's.
func (d *diagnosis) findOtherVersions() {
	files := advice.NewFileChecker(d.v)
	runs := d.status.Cluster.ConfigVersion
	current := max(runs, d.v.Conf.ConfigVersion())
	if member := d.v.PVEMember(); member != nil && member.PVE.Writable && member.PVE.Conf.Hash == files.Hash {
		current = d.v.Conf.ConfigVersion() // /etc/pve decides, whatever a node has loaded
	}
	d.eachExamined(func(n *view.Node, s *node.Symptoms) {
		if files.Verdict(n.Facts) != view.FileDiffers || slices.Contains(d.overwritten, n.Name) || d.fails(n, finding.Files) || d.isOutdated(n) {
			return
		}
		has := n.Facts.Conf.File.ConfigVersion()
		ended := lastLogLines(s, "different than my config version")
		sync := func(cause *RootCause) {
			if d.fixBySync(cause, n); len(d.parts) == 0 {
				cause.Remedy = advice.WhoseFile(d.v)
				cause.Nodes = nil // corosync runs nowhere because it is undecided which file is right, so the cause is the cluster's
				cause.explaining(problem.CodeNotQuorate, problem.CodeInactive, problem.CodeConfigDrift)
			} else if !d.v.IsQuorate() && cause.Code != problem.CodeAhead && len(d.overwritten) == 0 {
				cause.Remedy = files.Problem(n).Remedy
			}
		}
		switch {
		case !view.IsActive(n) && len(ended) > 0:
			sync(d.add(problem.CodeBehind, n, howto.Step("Copy the cluster's corosync.conf to the node, then start corosync"),
				"corosync exited at startup because its config_version (%d) was outdated%s",
				has, text.OrNothing("; ", d.v.OldFileDanger())).
				addEvidence(ended...).explaining(notThere...).explaining(problem.CodeConfigDrift))
		case has > current:
			keep := howto.If("If all nodes should use the changed file of "+n.Name+", copy it to them",
				howto.Tool("conf", "sync", "--from", n.Name))
			sync(d.add(problem.CodeAhead, n, otherwise(keep, "Revert the change on this node."),
				"the node has config_version %d, but the cluster has %d; after a full restart, corosync would exit on the other nodes",
				has, current).
				explaining(problem.CodeConfigDrift, problem.CodeConfigPending))
			if view.IsActive(n) && view.IsRunningOwnFile(n.Facts) {
				d.causes[len(d.causes)-1].explaining(problem.CodeVersionDrift)
			}
		case !view.IsActive(n):
			danger := ""
			if runs > has {
				danger = text.OrNothing("; ", d.v.OldFileDanger())
			}
			difference := fmt.Sprintf("(version %d) differs from the cluster's (version %d)", has, d.v.Conf.ConfigVersion())
			if has == d.v.Conf.ConfigVersion() {
				difference = "differs from the cluster's, but not in config_version"
			}
			sync(d.add(problem.CodeConfigDrift, n,
				howto.Step("Copy the cluster's corosync.conf to the node, then start corosync"),
				"corosync is not running, and the node's corosync.conf %s%s", difference, danger).
				explaining(notThere...).explaining(problem.CodeConfigDrift))
		}
	})
}

// hasUndecidedEdit reports whether somebody has edited corosync.conf, and no member of the quorate partition runs the result.
// conf sync would either discard the edit or load it, and only the admin knows which is right.
func hasUndecidedEdit(v *view.View) bool {
	if halfAdded, _ := v.HalfAdded(); !v.IsQuorate() || len(halfAdded) > 0 { // whoever has prepared a new node has decided
		return false
	}

	members := view.Partitions(v)[0].Seen
	var running uint64
	for _, n := range members {
		running = max(running, n.Facts.SeenState().Version)
	}
	isUnloadedEverywhere := func(u view.Unloaded) bool { return len(u.Nodes) == len(members) }
	if running < v.Conf.ConfigVersion() || slices.ContainsFunc(view.FindUnloaded(v, members, v.Conf), isUnloadedEverywhere) {
		return true
	}

	files := v.NewFileJudge()
	return slices.ContainsFunc(v.NodesIn(view.Member, view.Apart, view.Stopped), func(n *view.Node) bool {
		if !n.IsRead() || files.Verdict(n.Facts) != view.FileDiffers || view.FirstRefusal(n.Facts.Conf.File, n.Facts) != nil {
			return false
		}
		version := n.Facts.Conf.File.ConfigVersion()
		return version > running || version == running && slices.Contains(members, n)
	})
}

// findShortNodelists finds the side of a split brain that has quorum because its nodelist leaves out the others.
func (d *diagnosis) findShortNodelists() {
	if d.v.QuorumState() != view.SplitBrain {
		return
	}
	for _, p := range view.QuoratePartitions(d.parts) {
		missing := view.NamesOf(d.v.LeftOutBy(p))
		if len(missing) == 0 {
			continue
		}
		for _, n := range p.Seen {
			d.add(problem.CodeConfigDrift, n, howto.Step("End the split brain first. Then, to see how to fix this, run", howto.Tool("doctor")),
				"the node's nodelist leaves out %s, so it has quorum without the rest of the cluster", problem.NamesOrCount(missing)).
				explaining(problem.CodePartition, problem.CodeLinkDown, problem.CodeConfigDrift, problem.CodeVersionDrift)
		}
	}
}

// findOutdated finds the nodes that cannot join because they missed a change.
func (d *diagnosis) findOutdated() {
	outdated := advice.OutdatedProblems(d.v)
	if len(outdated) == 0 {
		return
	}

	updated := d.v.AsIfUpdated()
	afterStart, _ := updated.QuorumModel().TallyAfterStart(updated.MainIDs(), view.NamesOf(d.v.Outdated()))
	for _, p := range outdated {
		n := d.v.Node(p.Node)
		remedy := howto.Step("Bring the node back with the current corosync.conf and authkey")
		c := d.add(problem.CodeBehind, n, remedy, "%s", p.Message).
			explaining(notThere...).explaining(problem.CodeBehind, problem.CodeDeviceSilent)
		c.Hides = true // status says the same
		if afterStart.Quorate {
			c.explaining(problem.CodeNotQuorate, problem.CodeWaiting)
		}
		if s := n.Facts.Symptoms; s != nil && !view.IsActive(n) {
			c.addEvidence(lastLogLines(s, "different than my config version")...)
		}
		c.fixedByCommand(d.v, fix{verb: fixStart, nodes: []string{n.Name}})
		for _, o := range d.v.Operations() {
			if o.ID == d.v.MissedRollback(n) { // --fix takes the two parts of that start one at a time
				c.fixedBy(fix{verb: fixUndo, op: o}, c.command)
			}
		}
	}
}

func (d *diagnosis) isOutdated(n *view.Node) bool {
	return slices.Contains(d.v.Outdated(), n)
}

// fixBySync makes --fix give a node, or all nodes, the file that the quorate partition
// runs. If a member has a different file under the same version, the file that most nodes
// have is used.
func (d *diagnosis) fixBySync(c *RootCause, n *view.Node) {
	if len(d.parts) == 0 || !d.parts[0].IsQuorate() || len(d.overwritten) > 0 {
		return
	}
	f := fix{verb: fixSync}
	if slices.Contains(view.WithoutUnversioned(d.parts[0].Seen), n) && view.IsRunningOwnFile(n.Facts) && !d.v.HasClusterFile(n.Facts) {
		for _, o := range d.parts[0].Seen {
			if d.v.HasClusterFile(o.Facts) && f.from == "" {
				f.from = o.Name
			}
		}
	}
	if source := d.v.SyncSource(); source != nil && f.from == "" {
		if !d.hasFilesOfMost(source) { // only the admin can say which files are right
			c.Remedy = advice.HowToSync(d.v, "files")
			return
		}
		f.from = source.Name
	}
	c.fixedByCommand(d.v, f)
}

// hasFilesOfMost reports whether more than half of the members have the same corosync.conf and key as a node.
func (d *diagnosis) hasFilesOfMost(n *view.Node) bool {
	alike := 0
	for _, m := range d.parts[0].Seen {
		if view.FileID(m.Facts) == view.FileID(n.Facts) && m.Facts.Key.Hash == n.Facts.Key.Hash {
			alike++
		}
	}
	return 2*alike > len(d.parts[0].IDs)
}
