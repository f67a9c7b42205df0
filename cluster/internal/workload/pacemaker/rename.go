package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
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
			ps.Add(problem.CodeBadName, "", "if that node is gone for good, "+howToForget(Contact(v), other),
				"pacemaker has another node called %s", other.Name)
		}
	}
	if strings.EqualFold(from, to) {
		if from != to {
			ps.Add(problem.CodeBadName, "", "rename it twice, with another name in between",
				"%s and %s are one name to pacemaker", from, to)
		}
		return crm.Renaming{}
	}
	r, err := crm.Rename(cib, from, to)
	if err != nil {
		ps.Add(problem.CodePacemaker, "", "cibadmin --query shows it", "%v", err)
	}
	for _, id := range r.Unmapped {
		ps.Add(problem.CodeCannotFence, "", "give it the plug of each node first: pcs stonith update "+id+" pcmk_host_map='NODE:PLUG;...'",
			"the fence device %s finds a node's plug by the node's name, and would not find %s", id, to)
	}
	if len(r.Claiming) > 0 && NameOf(v, n) != to {
		ps.Add(problem.CodeCannotFence, "", "if that is a former machine, remove it from pcmk_host_list and pcmk_host_map; if not, write "+
			from+" there", "these fence devices have the name %s already, and might switch off another machine: %s",
			to, problem.AndList(r.Claiming))
	}
	if len(r.Devices) > 0 {
		ps.Warn(problem.CodeResource, "", "", "pacemaker restarts the fence devices that get the new name: %s", problem.AndList(r.Devices))
	}
	if len(r.Unfencing) > 0 {
		ps.Warn(problem.CodeResource, "", "", "after a change of %s pacemaker unfences all nodes, and may restart their resources",
			problem.AndList(r.Unfencing))
	}
	for _, id := range r.Bans {
		ps.Warn(problem.CodeLeftMove, "", "when it is no longer wanted: pcs constraint delete "+id,
			"the ban %s keeps its id, so crm_resource --clear --node %s does not find it", id, to)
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

// diagnoseFormerNames finds constraints and fencing levels for nodes that Pacemaker does not have. They have no effect.
func (e Examination) diagnoseFormerNames(ps *problem.Problems, on *view.Node) {
	warnOfFormerNames(ps, on.Facts.Pacemaker, "location constraints", e.pinned)
	warnOfFormerNames(ps, on.Facts.Pacemaker, "fencing levels", e.withLevels)
}

func warnOfFormerNames(ps *problem.Problems, s *crm.State, where string, names []string) {
	for _, name := range names {
		isNode := slices.ContainsFunc(s.Nodes, func(n crm.Node) bool { return strings.EqualFold(n.Name, name) })
		if !isNode {
			ps.Warn(problem.CodeLeftover, "", "if a node had that name: "+problem.ToolCommand("rename", name, "NAME")+"; else remove them",
				"%s name %s, which is no node of the cluster", where, name)
		}
	}
}
