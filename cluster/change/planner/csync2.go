package planner

import (
	"fmt"
	"maps"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// planCsync2Removal returns the step that removes nodes from the host lists of csync2, if any has them.
// Otherwise csync2 would send them the next key, and would delete on the members what was set aside on
// them.
//
// blockers name the lists that may still have such a node afterwards. A new key is pointless while there are any.
func planCsync2Removal(v *view.View, p *node.Plan, gone []view.Node) (steps []node.Step, blockers problem.Problems) {
	if len(gone) == 0 {
		return nil, nil
	}

	var goneNames []string
	for _, n := range gone {
		goneNames = append(goneNames, n.Name)
	}

	staying := v.NodesExcept(gone)

	var do, undo node.Act
	for _, n := range v.Nodes {
		if n.Facts == nil || n.Conf == nil {
			continue
		}
		hosts, ps := csync2HostsToRemove(v, n, gone, staying)
		if !slices.Contains(goneNames, n.Name) {
			blockers = append(blockers, ps...)
		}
		if len(hosts) == 0 {
			continue
		}

		do.Nodes = append(do.Nodes, n.Name)
		edited := n.Facts.Csync2.Without(hosts)
		for _, path := range slices.Sorted(maps.Keys(edited)) {
			file := op.NewFile(path, "0644", p.AddBlob([]byte(edited[path])))
			do.Ops = append(do.Ops, file.Replace(node.Hash([]byte(n.Facts.Csync2[path].Text))).On(n.Name))
			undo.Ops = append(undo.Ops, file.TakeBack("").On(n.Name))
		}
	}

	if len(do.Nodes) == 0 {
		return nil, blockers
	}

	undo.Nodes = do.Nodes
	what := fmt.Sprintf("remove %s from the csync2 host list", problem.AndList(goneNames))
	return []node.Step{{ID: "csync2", What: what, Class: node.ClassSwitch, Do: do, Undo: []node.Act{undo}}}, blockers
}

// csync2HostsToRemove returns the entries for removed nodes that can be deleted on n, and a problem for
// each that cannot.
func csync2HostsToRemove(
	v *view.View, n view.Node, gone, staying []view.Node,
) (remove []csync2.Host, ps problem.Problems) {
	hosts, err := v.Csync2Hosts(n.Facts)
	if err != nil {
		ps.Add(problem.CodeCsync2, n.Name, howto.Step("Fix the csync2 configuration on the node"),
			"cannot check whether csync2 still lists a removed node: %v", err)
	}

	// A node that cannot be asked for its host name may be listed under any name, unless one of the
	// entries is clearly its own.
	mayHaveAnyName := func(removed view.Node) bool {
		isListed := slices.ContainsFunc(hosts, func(h csync2.Host) bool { return view.IsCsync2Host(h, removed) })
		return view.IsNameless(removed) || removed.Facts == nil && !isListed
	}

	for _, h := range hosts {
		remedy := fmt.Sprintf("Remove the host from %s.", h.Path)
		isGone := view.IsCsync2Host(h, gone...)
		isStaying := view.IsCsync2Host(h, staying...)
		mayBeGone := isGone || !isStaying && slices.ContainsFunc(gone, mayHaveAnyName)
		if !mayBeGone {
			continue
		}

		switch {
		case !isGone || isStaying:
			ps.Add(problem.CodeCsync2, n.Name,
				howto.Join(howto.Say(remedy),
					howto.If("If the host is not a removed node, add it back after the authkey has been rotated")),
				"csync2 synchronizes cluster files with %q, which may be a removed node", h.Name)
		case !n.Facts.Csync2.CanRemove(h):
			ps.Add(problem.CodeCsync2, n.Name, howto.Say(remedy),
				"csync2 lists the removed node %q in a file that clusterctl cannot edit", h.Name)
		default:
			remove = append(remove, h)
		}
	}
	return remove, ps
}

// leaveCsync2 removes the leaving nodes from csync2. If that is not possible everywhere, the key change stays pending.
func (d *deleting) leaveCsync2() error {
	gone := formerKeyHolders(d.v) // the new key must not reach these either
	for _, n := range d.leaving() {
		gone = append(gone, *n)
	}

	steps, blockers := planCsync2Removal(d.v, d.plan, gone)
	d.roll.addSteps(steps...)

	if len(blockers) == 0 {
		d.plan.Notes = slices.Concat(d.plan.Notes, advice.CompareCsync2Without(d.v, gone))
		return nil
	}

	for _, p := range blockers {
		d.plan.Notes = append(d.plan.Notes, p.AsUndone())
	}

	if d.key.changes {
		d.key.changes = false
		d.plan.Notes.AddUndone(problem.CodeKeyOwed, "",
			howto.Step("Fix the csync2 host list, then rotate the authkey", howto.Tool("key", "rotate")),
			"the authkey will not be rotated, because csync2 could copy the new key to a removed node")
	}
	return nil
}

// formerKeyHolders returns the nodes that were removed with the current key, and have not come back.
func formerKeyHolders(v *view.View) []view.Node {
	var gone []view.Node
	for _, name := range view.NodesWithOldKey(v) {
		if v.FindNode(name) < 0 && v.FindParked(name) == nil {
			gone = append(gone, view.Node{Name: name})
		}
	}
	return gone
}
