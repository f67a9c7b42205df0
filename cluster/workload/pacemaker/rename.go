package pacemaker

import (
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// NameOf returns the name that Pacemaker has for a node, or "" if it is not known.
func NameOf(v *view.View, n *view.Node) string {
	if on := Contact(v); on != nil {
		return on.Facts.Pacemaker.Member(n.Conf.ID).Name
	}
	return ""
}

// EditsForRename returns the edits that give a node another name in the CIB, whose configuration section is cib. It adds
// what speaks against them to ps.
func EditsForRename(ps *problem.Problems, v *view.View, n *view.Node, cib []byte, from, to string) crm.Renaming {
	for _, other := range Contact(v).Facts.Pacemaker.Nodes {
		if other.Name != NameOf(v, n) && (strings.EqualFold(other.Name, to) || strings.EqualFold(other.Name, from)) {
			ps.Add(problem.CodeBadName, "", howToForget(Contact(v), other), "Pacemaker already has another node named %s", other.Name)
		}
	}
	if strings.EqualFold(from, to) {
		if from != to {
			ps.Add(problem.CodeBadName, "", howto.Step("Rename the node in two steps, using a temporary name"),
				"%s and %s differ only in case, and Pacemaker node names are case-insensitive", from, to)
		}
		return crm.Renaming{}
	}
	r, err := crm.Rename(cib, from, to)
	if err != nil {
		ps.Add(problem.CodePacemaker, "", howto.Step("To inspect the CIB, run this on any node", howto.OnAny("cibadmin --query")),
			"%v", err)
	}
	for _, id := range r.Unmapped {
		ps.Add(problem.CodeCannotFence, "",
			howto.Step("First map each node to its plug by running this on any node",
				howto.OnAny("pcs stonith update "+id+" pcmk_host_map='NODE:PLUG;...'")),
			"fence device %s looks up plugs by node name and would not find %s", id, to)
	}
	if len(r.Claiming) > 0 && NameOf(v, n) != to {
		ps.Add(problem.CodeCannotFence, "",
			howto.Join(howto.If("If "+to+" refers to a machine that was removed, delete the entry from pcmk_host_list and pcmk_host_map"),
				howto.Or("Otherwise, change the entry to "+from)),
			"the following fence devices already list %s and could power off the wrong machine: %s", to, problem.AndList(r.Claiming))
	}
	if len(r.Unfencing) > 0 {
		ps.AddNote(problem.Harmless("a restart is only a pause, and the plan checks that the resources run again"),
			problem.CodeResource, "", howto.Step("Rename the node at a time when the resources may restart"),
			"updating %s will cause Pacemaker to unfence all nodes, which may restart their resources",
			problem.AndList(r.Unfencing))
	}
	for _, id := range r.Bans {
		ps.AddNote(problem.Harmless("the constraint works as before, and only its id is outdated"),
			problem.CodeLeftMove, "",
			howto.If("When the ban is no longer needed, delete it by running this on any node", howto.OnAny("pcs constraint delete "+id)),
			"constraint %s will keep the old node name in its id, so crm_resource --clear --node %s will not find it", id, to)
	}
	if NameOf(v, n) == from {
		r.Edits = append(r.Edits, crm.RenameMember(n.Conf.ID, from, to)...)
	}
	return r
}

// RenameInSBD returns the settings with which sbd watches the disk slot of a node's name, to which Pacemaker writes.
// Without -n, sbd watches the slot of the host name.
func RenameInSBD(settings, name, hostname string) string {
	if len(node.ParseSBDSettings(settings).Disks) > 0 && name != hostname && !sbdOption("-n").MatchString(settings) {
		return addOption(settings, "-n "+name)
	}
	return replaceOption(settings, "-n", name)
}
