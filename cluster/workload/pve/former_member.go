package pve

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// A former member may join without --keep-guests if the cluster still has its guests. It then gets the cluster's copies
// of their configurations, so those must still be right.

// Divergence describes the guests that both a former member and the cluster have for that node, but not alike.
type Divergence struct {
	Guests []string // such as vm:100

	configs  []string // the paths of their configurations
	outdated []string // the paths of the cluster's files that differ from the node's
}

// findDivergence compares the configuration, the firewall rules and the storage of the guests that both sides have.
func findDivergence(own, cluster pmxcfs.Database, hostname string) Divergence {
	var d Divergence
	for _, file := range own.Files() {
		g, isGuest := pveconf.ParseGuestPath(file)
		if !isGuest || !node.IsHostname(hostname, g.Home) || !cluster.Has(file) {
			continue
		}
		differing := lists.Filter([]string{file, g.Firewall()}, func(name string) bool { return own[name] != cluster[name] })
		if len(differing) == 0 && hasSameStorage(own, cluster, g) {
			continue
		}
		d.Guests, d.configs = append(d.Guests, g.ID), append(d.configs, "/etc/pve/"+file)
		for _, name := range lists.Filter(differing, cluster.Has) {
			d.outdated = append(d.outdated, "/etc/pve/"+name)
		}
	}
	return d
}

// hasSameStorage reports whether a guest would find its volumes with the cluster's storage.cfg.
func hasSameStorage(own, cluster pmxcfs.Database, g pveconf.GuestFile) bool {
	for _, e := range own.Entries(pveconf.StorageFile) {
		isUsed := strings.Contains(own[g.Path], " "+e.ID+":") || strings.Contains(own[g.Path], "="+e.ID+":")
		if !isUsed || !e.IsForNode(g.Home) {
			continue
		}
		theirs, exists := cluster.FindEntry(pveconf.StorageFile, e.ID)
		if !exists || !theirs.IsForNode(g.Home) || !maps.Equal(pveconf.StorageLocation(e), pveconf.StorageLocation(theirs)) {
			return false
		}
	}
	return true
}

// HowToDropOutdated returns the step after which --keep-guests accepts the node's files, if one is needed.
func (d Divergence) HowToDropOutdated(v *view.View) howto.Remedy {
	member := clusterCopy(v)
	if len(d.outdated) == 0 || member == nil {
		return howto.None
	}
	return howto.If("To rejoin with the node's configuration of "+problem.AndList(d.Guests)+", first move the cluster's copy out of /etc/pve",
		view.CommandOnNode(member, moveToRoot(d.outdated)))
}

func moveToRoot(paths []string) string {
	return ssh.Quote(slices.Concat([]string{"mv", "--backup=numbered"}, paths, []string{"/root/"})...)
}

// CheckFormerMembers refuses a join without --keep-guests that would change the guests of a former member.
func CheckFormerMembers(ps *problem.Problems, j *view.Joining, d transfer.Databases) {
	if j.KeepsGuests {
		return
	}
	for _, f := range j.Facts {
		if f.PVE == nil || len(guestsAtStake(f, j.Members.PVEMember())) == len(f.PVE.Guests) { // checkNoGuests refuses those
			continue
		}
		if own, cluster, err := d.Of(f.Node); err != nil {
			ps.Add(problem.CodeGuests, f.Node, howto.Step("Check that sqlite3 is installed and that /run has free space"),
				"cannot compare the node's guests with the cluster's copies: %v", err)
		} else if changed := findDivergence(own, cluster, f.Hostname); len(changed.Guests) > 0 {
			ps.Add(problem.CodeGuests, f.Node, changed.howToRejoin(j.Members, f),
				"joining would replace the configuration, firewall rules or storage of %s with the cluster's differing copy",
				problem.AndList(changed.Guests))
		}
	}
}

func (d Divergence) howToRejoin(v *view.View, f *node.Facts) howto.Remedy {
	detach := howto.None
	if f.PVE.Conf.Exists {
		command := pmxcfs.HowToLeaveByHand(v)
		if view.IsDetached(f) {
			command = removeOwnConf
		}
		detach = howto.Step("On the node, make /etc/pve standalone", howto.Shell(command))
	}
	return howto.Join(
		detach,
		d.HowToDropOutdated(v),
		howto.Step("Run the command again with --keep-guests"),
		howto.OrIf("If the cluster's copy is the right one, move the node's out of /etc/pve on the node, and try again",
			howto.Shell(moveToRoot(d.configs))))
}
