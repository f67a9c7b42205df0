package doctor

import (
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findPmxcfsFaults finds faults of Proxmox VE's cluster file system on a node. A read-only
// /etc/pve without quorum is normal, and no cause of its own.
func (d *diagnosis) findPmxcfsFaults() {
	d.eachExamined(func(n *view.Node, s *node.Signs) {
		p, local := n.Facts.PVE, n.Facts.Conf
		if p == nil {
			return
		}
		runs := view.IsActive(n) && n.Facts.Runtime.Err == nil
		tells := func(c *Cause, texts ...string) *Cause {
			return c.explaining(problem.CodePmxcfs, problem.CodeConfigDrift).addEvidence(lastLogLines(&node.Signs{Log: s.PVELog}, texts...)...)
		}
		switch {
		case !p.Mounted:
			c := tells(d.add(rankHung, problem.CodePmxcfs, n, "start it again; if it ends again, its log says why: journalctl -u pve-cluster",
				"pmxcfs does not run there, or does not answer: there is no /etc/pve, and no guest can be started or changed"))
			for _, line := range s.PVELog[max(0, len(s.PVELog)-3):] {
				c.addEvidence(line.String())
			}
			c.command = view.CommandOnNode(n, "systemctl restart pve-cluster")
			if !view.IsActive(n) { // the unit of pve-cluster wants corosync's unit, and would start it
				c.command = view.CommandOnNode(n, "systemctl restart --job-mode=ignore-dependencies pve-cluster")
			}
			if risk := d.asked.databases.WhatARestartRisks(n.Name); risk != "" {
				c.addEvidence(risk).remedy += "; if its files were changed with pmxcfs -l, do not start it, because one /etc/pve " +
					"replaces the other: stop HA there, run pmxcfs -l, and ask again"
			}
			if n.Facts.Units["pve-cluster"].Active == "inactive" && len(d.v.Names()) > 1 {
				c.remedy += "; or, if you stopped it to separate the node, finish that: " + problem.ToolCommand("separate", n.Name)
			}
		case !runs:
		case n.Facts.HasLonePmxcfs(): // no other node has shown the cluster's /etc/pve, or this would be half done
			tells(d.add(rankHung, problem.CodePmxcfs, n, d.howToShareAgain(n),
				"pmxcfs runs on its own there, although corosync runs in the cluster"), "local mode")
		case !p.Conf.Exists:
			d.fixByPublishing(tells(d.add(rankVersion, problem.CodeConfigDrift, n, "",
				"there is no %s, so pmxcfs leaves the cluster at its next start", node.PVEConfPath)))
		case p.Conf.Hash == local.Hash || p.Conf.Hash == node.Hash(d.v.Conf.Bytes()):
			if !p.Writable && n.Facts.Runtime.Quorum.Quorate {
				tells(d.add(rankHung, problem.CodePmxcfs, n, "wait some seconds; if it stays so, restart pmxcfs",
					"corosync is quorate there, but /etc/pve cannot be written"),
					"cpg_", "sync", "leader").command = view.CommandOnNode(n, "systemctl restart pve-cluster")
			}
		case d.hasOtherFileInPVE([]string{n.Name}): // findOtherVersions reports the local file
		case local.File != nil && p.Version < local.File.ConfigVersion():
			d.fixByPublishing(tells(d.add(rankVersion, problem.CodeConfigDrift, n, "",
				"its corosync.conf (version %d) is newer than that in /etc/pve (version %d), "+
					"which pmxcfs therefore does not put in its place: what Proxmox VE changes does not get there",
				local.File.ConfigVersion(), p.Version), "local corosync.conf is newer"))
		default:
			d.fixByPublishing(tells(d.add(rankVersion, problem.CodeConfigDrift, n, "",
				"%s (version %d) is not that of the cluster (version %d), and may take its place when pmxcfs starts",
				node.PVEConfPath, p.Version, d.v.Conf.ConfigVersion()), "unable to parse cluster config_version"))
		}
	})
}

// howToShareAgain is the remedy for a pmxcfs on its own whose database could not be compared with the cluster's.
func (d *diagnosis) howToShareAgain(n *view.Node) string {
	isUnseen := func(other view.Node) bool { return other.Conf != nil && !view.IsDetached(other.Facts) }
	if slices.ContainsFunc(d.v.Nodes, isUnseen) {
		return "do not restart it yet, or one /etc/pve replaces the other; make pmxcfs answer on another node, and ask again"
	}
	script := node.RejoinPmxcfs
	if !n.Facts.PVE.Conf.Exists {
		script = "cp " + node.ConfPath + " " + node.PVEConfPath + "; " + script
	}
	return "on the one node whose /etc/pve is to be the cluster's, and on no other, run: " + script + "; then ask again"
}

// fixByPublishing makes --fix put the configuration that the cluster runs into /etc/pve.
// Without quorum, the remedy says how to get there.
func (d *diagnosis) fixByPublishing(c *Cause) {
	if d.v.IsQuorate() {
		c.remedy = "put what the cluster runs into /etc/pve"
		d.fixBySync(c, nil)
		return
	}
	c.remedy = "without quorum /etc/pve cannot be written: have one corosync.conf on all nodes first, with " + problem.ToolCommand("conf", "sync",
		"--from", "NODE") + ", the one whose file is right; then start them, and when there is quorum: " + problem.ToolCommand("conf", "sync")
}

// findHAPauses finds nodes in maintenance mode, and frozen guests.
func (d *diagnosis) findHAPauses() {
	for _, p := range pve.FindHAPauses(d.v) {
		d.add(rankRisk, p.Code, d.v.Node(p.Node), p.Advice(), "%s", p.Message).asWarning()
	}
}

// findFormerNames finds names in /etc/pve that no node has.
func (d *diagnosis) findFormerNames() {
	if d.hasCode(problem.CodeRunning) || d.hasCode(problem.CodeUnfinished) { // the operation may be a rename
		return
	}
	for _, p := range pve.FindFormerNames(d.v) {
		d.add(rankRisk, p.Code, nil, p.Advice(), "%s", p.Message).asWarning()
	}
}

// findStrayGuests finds guests that are configured on a node which the cluster does not have.
func (d *diagnosis) findStrayGuests() {
	for _, p := range pve.FindStrayGuests(d.v) {
		d.add(rankRisk, p.Code, nil, p.Advice(), "%s", p.Message).asWarning()
	}
}

// findLeftKeyCopies finds the copy of root's keys that an interrupted operation has left behind.
func (d *diagnosis) findLeftKeyCopies() {
	if d.hasCode(problem.CodeRunning) || d.hasCode(problem.CodeUnfinished) { // the operation removes it when it ends
		return
	}
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		if p := n.Facts.PVE; p == nil || !p.HasKeyCopy {
			return
		}
		c := d.add(rankRisk, problem.CodePmxcfs, n, "remove the copy",
			"an interrupted operation has left a copy of root's keys in authorized_keys2, so a key that you revoke in /etc/pve still works")
		c.command = view.CommandOnNode(n, "sed -i /clusterctl-while-pmxcfs-is-off/d /root/.ssh/authorized_keys2")
		c.asWarning()
	})
}
