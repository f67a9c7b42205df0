package planner

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/search"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// RenameSpec is what rename was asked for.
type RenameSpec struct {
	// Node is the node's name or id. If the nodelist has Name already, it may be the name that the node had before.
	Node string
	Name string // the new name. The host name keeps its domain, unless this has one

	NoOutage bool // refuse if a resource would stay down while the node restarts
}

// NameSurvey is what the nodes have, beyond their facts, that a rename changes or reports.
type NameSurvey struct {
	Hosts machine.HostsFiles
	Nodes map[string]map[string]node.Section // the answers of look_at_names in script/rename_look.sh, by node
	// Shared is the answer of look_at_shared from one member.
	Shared map[string]node.Section
	// Subject is the answer of look_at_subject from the node that is renamed.
	Subject map[string]node.Section
	Found   search.Result // the places that have its old names
	// MissedStarts has the guests with onboot that the node has not started, because it booted under its new name.
	MissedStarts []string
}

// subject returns the node that is to be renamed, and the name that the cluster has for it, or had.
func (s RenameSpec) subject(v *view.View) (n *view.Node, from string, err error) {
	var ps problem.Problems
	isOnlyDigits := strings.Trim(s.Name, "0123456789.") == ""
	isWellFormed := machine.IsNodeName(s.Name) && len(s.Name) <= 64 && !isOnlyDigits
	if !isWellFormed || node.SameLabel(s.Name, "localhost") {
		ps.Add(problem.CodeBadName, "", howto.Step("Use up to 64 letters, digits, '-' and '.', including at least one letter"),
			"invalid host name %q", s.Name)
		return nil, "", ps
	}

	// what the cluster has under the name of a parked node is no leftover
	for _, name := range []string{s.Node, s.Name} {
		if v.FindParked(name) != nil {
			advice.RefuseParked(&ps, name)
			return nil, "", ps
		}
	}

	switch i := v.FindNode(s.Node); {
	case s.isFormerName(v):
		n = v.Node(s.Name)
		from = s.Node
	case i >= 0:
		n = &v.Nodes[i]
		from = v.Nodes[i].Conf.Name
	default:
		advice.RefuseUnknownNode(&ps, v, s.Node)
		return nil, "", ps
	}

	if !advice.CheckUsable(n, &ps) {
		return nil, "", ps
	}

	name := pacemaker.NameOf(v, n)
	if name != "" && name != s.Name {
		from = name
	}
	if from == "" || from == s.Name && v.IsPVE() {
		from = hosts.FirstLabel(n.Facts.Hostname)
	}
	return n, from, nil
}

// isFormerName reports whether the node already has its new name, so that only leftovers of s.Node remain
// to be renamed.
func (s RenameSpec) isFormerName(v *view.View) bool {
	isName := machine.IsNodeName(s.Node) && !machine.IsAddress(s.Node)
	return isName && v.FindByName(s.Node) < 0 && slices.Contains(v.Names(), s.Name)
}

// SurveyNames reads what Rename needs to know. It changes nothing.
func SurveyNames(ctx context.Context, s RenameSpec, v *view.View, nodes map[string]node.Node) (NameSurvey, error) {
	var survey NameSurvey
	n, from, err := s.subject(v)
	if err != nil {
		return survey, err
	}

	read := func(name string, args ...string) (map[string]node.Section, error) {
		sections, err := runNameScript(ctx, nodes[name], args)
		if err != nil {
			return nil, node.WrapError(name, fmt.Errorf("failed to search for the name %s: %w", from, err))
		}
		return sections, nil
	}

	survey.Nodes, err = remote.Collect(v.Names(), func(name string) (remote.Sections, error) {
		return read(name, "look_at_names", hosts.FirstLabel(from), s.Name)
	})
	if err != nil {
		return survey, err
	}

	if contact := pacemaker.Contact(v); contact != nil {
		survey.Shared, err = read(contact.Name, "look_at_shared", from)
	} else if member := v.PVEMember(); member != nil {
		survey.Shared, err = read(member.Node, append([]string{"look_at_shared", from}, pve.FilesWithNames()...)...)
	}
	if err != nil {
		return survey, err
	}

	r := renaming{v: v, n: n, from: from, to: s.Name}
	survey.Found = search.Run(ctx, r.query(), nodes)
	survey.Subject, err = read(n.Name, append([]string{"look_at_subject"}, survey.agentsWithName()...)...)
	if err != nil {
		return survey, err
	}

	if home := pve.FormerHome(v, n); home == from {
		answer, err := read(n.Name, "look_at_former_home", home)
		if err != nil {
			return survey, err
		}
		survey.MissedStarts = pve.SkippedIn(answer, n)
	}

	survey.Hosts, err = machine.ReadHostsFiles(ctx, v, nodes)
	return survey, err
}

// runNameScript runs a function of script/rename_look.sh on a node. It returns nil if the node is not connected.
func runNameScript(ctx context.Context, n node.Node, args []string) (map[string]node.Section, error) {
	if n == nil {
		return nil, nil
	}

	out, err := remote.Run(ctx, n, ssh.Command{Script: script.Named("rename-look"), Args: args})
	if err != nil {
		return nil, err
	}
	return ParseNameAnswer(out)
}

// ParseNameAnswer fails if something that a rename has to change could not be read.
func ParseNameAnswer(out []byte) (map[string]node.Section, error) {
	sections, err := node.ParseSections(out)
	if err != nil {
		return nil, err
	}

	const noMatch, noFile = 1, 2
	r := node.NewReader(sections)
	r.Optional("cib", "cibadmin")
	r.Optional("pcs", "grep", noMatch, noFile)
	r.Optional("firewall", "grep", noMatch, noFile)
	r.Optional("busy", "list the locked guests")
	for _, file := range pve.FilesWithNames() {
		r.Optional("pve:"+file, "read /etc/pve/"+file)
	}
	return sections, r.Err()
}

// query returns the names to search for. If only the domain changes, Pacemaker's resources still see another name.
func (r *renaming) query() search.Query {
	names := r.formerNames()
	if len(names) == 0 && r.from != r.to {
		return search.Query{hosts.FirstLabel(r.from)}
	}
	return names
}

// agentsWithName returns the OCF agents of the resources that have the old name in a parameter.
func (s NameSurvey) agentsWithName() []string {
	var agents []string
	for _, setting := range s.Found.Settings {
		if agent := agentOf(setting.Resource); agent != "" {
			agents = lists.AppendNew(agents, agent)
		}
	}
	return agents
}

func (s NameSurvey) text(name, section string) string {
	// Unchecked: a node need not have /etc/hostname or a manager of Ceph. ParseNameAnswer has checked the rest.
	return strings.TrimSpace(s.Nodes[name][section].Unchecked())
}

func (s NameSurvey) sharedText(section string) string {
	return s.Shared[section].Unchecked() // ParseNameAnswer has checked it
}

// pveFiles returns the files of /etc/pve that may name a node.
func (s NameSurvey) pveFiles(v *view.View) map[string]string {
	files := maps.Clone(v.PVEMember().PVE.Files)
	for name := range s.Shared {
		if file, ok := strings.CutPrefix(name, "pve:"); ok {
			files[file] = s.sharedText(name)
		}
	}
	return files
}

// resolved returns the addresses that a node finds for a name, which is the new one.
func (s NameSurvey) resolved(on, name string) []netip.Addr {
	var found []netip.Addr
	for word := range strings.FieldsSeq(s.text(on, "resolve:"+name)) {
		if a, err := netip.ParseAddr(word); err == nil {
			found = append(found, a)
		}
	}
	return found
}

// check reports what the survey has found against a rename, and what the admin must change by hand.
func (s NameSurvey) check(ps *problem.Problems, v *view.View, n *view.Node, from, to string) {
	daemons := ceph.ParseHost(s.Nodes[n.Name]).Daemons
	if len(daemons) > 0 || s.text(n.Name, "ceph-managers") != "" {
		ps.Add(problem.CodeCeph, n.Name, howto.Step("Remove the Ceph daemons from the node first, and recreate them after the rename"),
			"the node has Ceph daemons (%s), which are tied to its host name", cmp.Or(problem.AndList(daemons), "a manager"))
	}

	var strangers []string
	for _, name := range v.Names() {
		found := s.resolved(name, to)
		isOwn := func(a netip.Addr) bool { return a.IsLoopback() || node.HasAddress(n.Facts, a) }
		if len(found) > 0 && !slices.ContainsFunc(found, isOwn) {
			strangers = append(strangers, name)
		}
		if v.Node(name).Facts == nil {
			ps.AddUndone(problem.CodeLeftToDo, name, howToRenameLater(from, to),
				"the node is unreachable, so its /etc/hosts will not be updated and its files will not be checked for the old name")
		}
	}

	remedy := howto.Step("Correct /etc/hosts or DNS, or choose a different name")
	const format = "on %s, the name %s resolves to an address that does not belong to %s"
	switch {
	case len(strangers) == 0:
	case v.IsPVE(): // it takes that address for the node's own
		ps.Add(problem.CodeNames, "", remedy, format, problem.NamesOrCount(strangers), to, n.Name)
	default:
		ps.AddNote(problem.Harmless("corosync and Pacemaker reach the node by its ring addresses, which stay as they are"),
			problem.CodeNames, "", remedy, format, problem.NamesOrCount(strangers), to, n.Name)
	}
}
