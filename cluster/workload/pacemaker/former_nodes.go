package pacemaker

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// saveCIB keeps a copy that only root can read, since fence devices have passwords.
const saveCIB = `cibadmin --query >"$(mktemp /root/cib-XXXXXX.xml)"`

// WarnOfReferences warns of what the CIB will still say about nodes after their removal.
func WarnOfReferences(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node, leaving []string) {
	x := newExaminer(v, nodes)
	if x == nil {
		return
	}

	var names []string
	for _, name := range leaving {
		if i := v.FindNode(name); i >= 0 && v.Nodes[i].Conf != nil {
			names = append(names, cmp.Or(NameOf(v, &v.Nodes[i]), v.Nodes[i].Name))
		}
	}
	x.readPlacement(ctx)
	if x.constraintsErr != nil {
		ps.AddNote(problem.Harmless("a reference to a node that does not exist has no effect"),
			problem.CodeLeftover, "", howto.Step("After the removal, run", howto.Tool("doctor")),
			"cannot determine whether Pacemaker's configuration refers to %s: %v", problem.OrList(names), x.constraintsErr)
		return
	}

	const lead = "After the removal, delete the references on any node, unless a successor gets the same name"
	if places, remedy := x.referencesTo(lead, names...); places != "" {
		ps.AddNote(problem.Harmless("a reference to a node that does not exist has no effect"),
			problem.CodeLeftover, "", remedy, "Pacemaker's configuration will still refer to %s in %s", problem.OrList(names), places)
	}
}

// diagnoseFormerNames finds constraints and fencing levels for nodes that Pacemaker does not have. They have no effect.
func (e Examination) diagnoseFormerNames(ps *problem.Findings, v *view.View, on *view.Node) {
	former := slices.DeleteFunc(crm.NodesNamedIn(e.placement), func(name string) bool {
		isNode := slices.ContainsFunc(on.Facts.Pacemaker.Nodes, func(n crm.Node) bool { return strings.EqualFold(n.Name, name) })
		return isNode || v.FindParked(name) != nil
	})
	places, removal := e.referencesTo("Only after a removal, delete the references on any node", former...)
	if places == "" {
		return
	}

	var renames []howto.Command
	for _, name := range former {
		renames = append(renames, howto.Tool("rename", name, "NAME"))
	}
	ps.Warn(problem.CodeLeftover, "", howto.Join(removal, howto.OrIf("If a node was renamed, update them instead", renames...)),
		"%s %s, but Pacemaker's configuration has references in %s", problem.AndList(former),
		text.SingularOrPlural(len(former), "is not a cluster node", "are not cluster nodes"), places)
}

// referencesTo lists the places that name nodes, and says how to remove the names. lead introduces the commands.
func (e Examination) referencesTo(lead string, names ...string) (places string, removal howto.Remedy) {
	var all, withRules []string
	var commands []howto.Command
	for _, r := range crm.ReferencesTo(e.placement, names...) {
		all = append(all, r.Kind+" "+r.ID)
		if r.Removal == nil {
			withRules = append(withRules, r.ID)
		}
		for _, words := range r.Removal {
			commands = append(commands, howto.OnAny(ssh.Quote(words...)))
		}
	}

	if len(commands) > 0 {
		removal = howto.If(lead, append([]howto.Command{howto.OnAny(saveCIB)}, commands...)...)
	}
	if len(withRules) > 0 {
		removal = howto.Join(removal, howto.Step("Review the rules in "+problem.AndList(withRules)))
	}
	return strings.Join(all, ", "), removal
}
