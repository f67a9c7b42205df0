package pacemaker

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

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
	if places, remedy := x.referencesTo("After the removal, run this on any node, unless a successor gets the same name", names...); places != "" {
		ps.WarnWith(problem.CodeLeftover, "", remedy, "Pacemaker's configuration will still refer to %s in %s", problem.OrList(names), places)
	}
}

// diagnoseFormerNames finds constraints and fencing levels for nodes that Pacemaker does not have. They have no effect.
func (e Examination) diagnoseFormerNames(ps *problem.Problems, v *view.View, on *view.Node) {
	for _, name := range crm.NodesNamedIn(e.placement) {
		isNode := slices.ContainsFunc(on.Facts.Pacemaker.Nodes, func(n crm.Node) bool { return strings.EqualFold(n.Name, name) })
		if isNode || v.FindParked(name) != nil {
			continue
		}

		if places, removal := e.referencesTo("If the node was removed, run this on any node", name); places != "" {
			ps.WarnWith(problem.CodeLeftover, "",
				howto.Join(removal, howto.OrIf("If it was renamed, update the references", howto.Tool("rename", name, "NAME"))),
				"%s is not a cluster node, but Pacemaker's configuration refers to it in %s", name, places)
		}
	}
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
		removal = howto.If(lead, commands...)
	}
	if len(withRules) > 0 {
		removal = howto.Join(removal, howto.Step("Review the rules in "+problem.AndList(withRules)))
	}
	return strings.Join(all, ", "), removal
}
