package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
)

// This file judges the files in which the search has found the old name. rename_resources.go judges the CIB.

var (
	// A machine looks for its own host name in these files. Their copies on other nodes do not resolve it.
	ownNameFile = regexp.MustCompile(`^/etc/(drbd|sudoers|lvm/|ocfs2/)|^/var/lib/linstor\.d/`)
	// These files grant access, and may list both names.
	accessFile = regexp.MustCompile(`^/etc/(exports|lvm/)`)
	// The other settings of storage.cfg name pools and volume groups. The default one, like the default
	// node, is called pve.
	storageServer = regexp.MustCompile(`^\s*(\w*(server|portal|host|controller|address|url)\w*)\s`)
)

// checkFiles refuses to take a name away that something important depends on, and lists the other files that have it.
func (r *renaming) checkFiles() {
	var breaking, others []search.Line
	for _, l := range r.survey.Found.Lines {
		switch {
		case r.isEdited(l), r.isRefusedElsewhere(l):
		case r.wouldBreak(l):
			breaking = append(breaking, l)
		default:
			others = append(others, l)
		}
	}

	for _, f := range search.ByFile(breaking) {
		r.problems.AddHarm(problem.Outage, problem.CodeNameInUse, []string{f[0].Path}, "", r.remedyForFile(f[0]),
			"%s contains the name %s, and %s depends on this file", f, problem.AndList(f.Words()), f.Dependent())
	}

	var paths []string
	for _, f := range search.ByFile(others) {
		paths = append(paths, f[0].Path)
	}

	if len(paths) > 0 {
		r.problems.AddNote(problem.Harmless("no resource, mount or login depends on these files"),
			problem.CodeLeftToDo, "", howto.Step("If these files refer to the node, edit them manually"),
			"the following files mention %s and will not be changed: %s", problem.AndList(r.query()), problem.AndList(paths))
	}
}

// isEdited reports whether the plan takes the name out of a line.
func (r *renaming) isEdited(l search.Line) bool {
	switch l.Path {
	case hosts.Path, hostnamePath, node.ConfPath, node.PVEConfPath, "/var/lib/pcsd/known-hosts":
		return true
	}

	_, isSBD := r.sbdFiles()[l.Path]
	if isSBD && l.Node == r.n.Name {
		return true
	}
	return pve.RenamesLine(l.Path, l.Text, r.from, r.to)
}

// isRefusedElsewhere reports whether another check knows more about a line.
func (r *renaming) isRefusedElsewhere(l search.Line) bool {
	isSame := func(other search.Line) bool {
		return other.Node == l.Node && other.Path == l.Path && other.Text == l.Text
	}
	return slices.ContainsFunc(r.refusedLines, isSame)
}

func (r *renaming) wouldBreak(l search.Line) bool {
	switch {
	case l.Use() == search.Unknown, !hasOneOf(l.Matches, r.lostHostnames):
		return false
	case l.Path == "/etc/pve/storage.cfg":
		return storageServer.MatchString(l.Text)
	case ownNameFile.MatchString(l.Path) && (l.Node != r.n.Name || strings.Contains(l.Text, "system_id")):
		return false
	}
	return !grantsAccess(l) || !r.hasNewName(l.Text)
}

func grantsAccess(l search.Line) bool {
	return l.Use() == search.ForLogin || accessFile.MatchString(l.Path)
}

// hasOneOf reports whether one of the names was found as a whole. With another domain, it may be the node's BMC.
func hasOneOf(matches []search.Match, names []string) bool {
	return slices.ContainsFunc(matches, func(m search.Match) bool {
		return !m.IsPart && slices.ContainsFunc(names, func(name string) bool {
			return strings.EqualFold(name, m.Word)
		})
	})
}

func (r *renaming) hasNewName(text string) bool {
	return slices.ContainsFunc(search.Query{hosts.FirstLabel(r.to)}.Find(text), func(m search.Match) bool {
		return !m.IsPart
	})
}

// noteLostHostnames notes the names that an edit removes from an /etc/hosts.
func (r *renaming) noteLostHostnames(old, edited []byte) {
	after := hosts.Entries(edited)
	for i, e := range hosts.Entries(old) {
		r.lostHostnames = append(r.lostHostnames, slices.DeleteFunc(e.Names, after[i].HasName)...)
	}
}

func (r *renaming) remedyForFile(l search.Line) howto.Remedy {
	switch {
	case grantsAccess(l):
		return howto.Join(howto.Say(r.resolveFirst()),
			howto.Step(fmt.Sprintf("Add %s next to the old name on the same line, and reload the service that reads the file", r.to)))
	case ownNameFile.MatchString(l.Path):
		return r.whileDrained(fmt.Sprintf("Replace the old name with %s in this file on all nodes.", r.hostname()))
	}
	return r.generalRemedy()
}

// generalRemedy is for a place that may need the name either to reach the node or to identify it.
func (r *renaming) generalRemedy() howto.Remedy {
	return howto.Join(
		howto.Step("Replace the name with the node's IP address"),
		howto.OrIf("If a name is required, follow these steps instead"),
		howto.Say(r.resolveFirst()),
		r.whileDrained(fmt.Sprintf("Replace the old name with %s.", r.to)),
	)
}

// resolveFirst returns the first step of a remedy that uses the new name before the rename.
func (r *renaming) resolveFirst() string {
	if slices.ContainsFunc(r.plan.NodeNames(), func(name string) bool { return len(r.survey.resolved(name, r.to)) == 0 }) {
		return fmt.Sprintf("First map %s to the node's address in DNS, or in /etc/hosts on all nodes.", r.to)
	}
	return ""
}

// whileDrained returns the steps for an edit after which the node must run no resources until it has its new name.
func (r *renaming) whileDrained(edit string) howto.Remedy {
	if pacemaker.Contact(r.v) == nil {
		return howto.Join(howto.Say(edit), howto.Step("Rename the node immediately afterwards"))
	}
	return r.stepsAround(howto.Say(edit), howto.None)
}

// stepsAround returns the remedy that renames a drained node, with the admin's own steps before and after the rename.
func (r *renaming) stepsAround(before, after howto.Remedy) howto.Remedy {
	return howto.Join(
		howto.Step("Drain the node", howto.Tool("drain", r.n.Name)),
		before,
		howto.Step("Rename the node", howto.Tool("rename", r.n.Name, r.to)),
		after,
		howto.Step("Return the node to service", howto.Tool("undrain", r.to)),
	)
}
