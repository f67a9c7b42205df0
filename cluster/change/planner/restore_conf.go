package planner

import (
	"errors"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// editConf adapts v.Conf, a copy of the backup's corosync.conf, to the nodes of v.
func (r *Restoring) editConf(ps *problem.Problems, v *view.View) error {
	f := v.Conf
	f.EditFor(v.Release())
	err := errors.Join(
		r.editNodes(ps, v),
		r.editLinks(ps, v),
		r.editQuorum(ps, v),
		unsetPath(f, "totem.key"), // the new key is in the usual file
		unsetPath(f, "totem.keyfile"),
		f.SetConfigVersion(max(f.ConfigVersion(), r.Backup.HighestVersion)+1),
	)
	if err != nil {
		return err
	}

	reportNewFindings(ps, r.Backup.Conf, f, v.Target())
	v.Conf, err = corosyncconf.Parse(node.ConfPath, f.Bytes())
	return err
}

// editNodes removes the nodes that are left out, and gives the others their votes.
func (r *Restoring) editNodes(ps *problem.Problems, v *view.View) (err error) {
	// it may have survived, and its CIB or /etc/pve must not replace the restored one
	for _, old := range view.ParkedIn(r.Backup.Conf) {
		ps.AddNote(problem.Harmless("a parked node had neither work nor a vote"),
			problem.CodeAfterRestore, old.Label(),
			howto.If("Reinstall the node, then add it again", howto.Tool("add", old.Label())),
			"the node will not be restored, because it was parked")
		view.DropParked(v.Conf, old.Label())
	}

	for _, old := range r.Backup.Conf.Config().Nodes {
		n := v.ByID(old.ID)
		if n == nil {
			ps.AddNote(problem.Harmless("the admin has chosen the nodes, and the votes are checked without this one"),
				problem.CodeAfterRestore, old.Label(),
				howto.If("Add the node once a replacement machine is available", howto.Tool("add", old.Label())),
				"the node will not be restored, because it was not specified")
			err = errors.Join(err, v.Conf.RemoveNode(old.ID))
			continue
		}
		if n.Conf.Votes != old.Votes {
			err = errors.Join(err, v.Conf.SetNodeVotes(old.ID, n.Conf.Votes))
		}
		if old.Name == "" { // Pacemaker knows it by ring0_addr if that is a name, and else by its host name
			name := old.Label()
			if _, parseErr := netip.ParseAddr(name); parseErr == nil {
				name = n.Facts.Hostname
			}
			err = errors.Join(err, setPath(v.Conf, name, "nodelist.node[%d].name", old.ID))
		}
	}
	return err
}

// editLinks writes the addresses of the machines, and removes the links on which none has one. Names give way to
// addresses, because fresh machines may not resolve them.
func (r *Restoring) editLinks(ps *problem.Problems, v *view.View) (err error) {
	old := v.Conf.Config()
	if slices.ContainsFunc(old.Nodes, func(n corosyncconf.Node) bool { return n.Name == "" }) {
		return errors.New("the nodelist contains a node without a name")
	}

	for link := range view.MaxLink + 1 {
		addrs := map[node.ID]string{}
		for _, n := range v.Nodes {
			if addr, hasLink := n.Conf.Addrs[link]; hasLink {
				addrs[n.Conf.ID] = addr
			}
		}
		switch {
		case len(addrs) > 0:
			l := linkPlan{LinkChange: LinkChange{Number: link}, v: v, conf: old}
			err = errors.Join(err, l.writeLink(v.Conf, addrs))
		case slices.Contains(old.Links(), link):
			ps.AddUndone(problem.CodeAfterRestore, "",
				howto.If("To add the link later, run", howto.Tool("link", "add", strconv.Itoa(link), "CIDR")),
				"link %d will not be restored: no addresses were specified, and none could be chosen unambiguously from the link's network",
				link)
			err = errors.Join(err, dropLink(v.Conf, link))
		}
	}

	if len(v.Conf.Config().Interfaces) > 0 && !slices.Equal(old.Links(), v.Conf.Config().Links()) {
		err = errors.Join(err, pve.AdaptLinks(v, v.Conf))
	}
	return err
}

// editQuorum removes a quorum device that cannot be used. If the votes are not the old ones, the rules of create apply.
func (r *Restoring) editQuorum(ps *problem.Problems, v *view.View) (err error) {
	f := v.Conf
	old := r.Backup.Conf.Config()
	device := old.Quorum.Device
	if device != nil && !r.HasArbiter() {
		ps.AddUndone(problem.CodeAfterRestore, "",
			howto.If("To add a quorum device later, run", howto.Tool("qdevice", "add", "HOST", "--prepare")),
			"the quorum device will not be restored: it requires two or more nodes and a reachable arbiter (%s) with corosync-qnetd",
			device.Host)
		err = unsetPath(f, "quorum.device")
	}

	conf := f.Config()
	hasSameVotes := func(a, b corosyncconf.Node) bool { return a.Votes == b.Votes }
	isDeviceUnchanged := (old.Quorum.Device == nil) == (conf.Quorum.Device == nil)
	if slices.EqualFunc(old.Nodes, conf.Nodes, hasSameVotes) && isDeviceUnchanged {
		return err
	}
	if conf.CountVoters() == 0 {
		ps.Add(problem.CodeBadVotes, "", howto.Step("Give at least one node a vote, as in NAME,votes=1"),
			"no node has a vote, so the cluster could never be quorate")
	}

	err = errors.Join(err, unsetPath(f, "quorum.expected_votes")) // corosync counts the votes of the nodelist
	setup := NodeSetup{pve: v.IsPVE(), disklessSBD: r.Handover.HasDisklessSBD()}
	setup.fencingOn = r.Backup.CIB != nil && r.Backup.CIB.EnablesFencing()
	setup.pveHA = len(pveconf.ParseEntries(string(r.Backup.Below(backupfile.PVEDir)[pveconf.HAResourcesFile]))) > 0
	conf = f.Config()
	switch {
	case setup.wantsTwoNode(conf) || conf.Quorum.TwoNode && conf.CountVoters() != 2:
		err = errors.Join(err, f.SetTwoNode(setup.wantsTwoNode(conf)))
	case lacksTieBreaker(conf) && setup.wantsTieBreaker(conf):
		err = errors.Join(err, setPath(f, "1", "quorum.auto_tie_breaker"))
	}

	if risk := setup.RiskOf(f.Config()); risk != NoVoteRisk {
		*ps = append(*ps, risk.inPlaceOf(setup.RiskOf(old)))
	}
	return err
}
