package pacemaker

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker/fencing"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Pacemaker recovers the resources of a failed node only after it has fenced that node. So a node that enters the nodelist
// gets no resources until a fence device covers it. Planners cannot decide that, because the devices are not among the facts.

// holdUnfenceable changes a plan so that the new and the unparked nodes which cannot be fenced stay drained.
// It returns the names of those nodes.
func holdUnfenceable(ctx context.Context, v *view.View, p *node.Plan, entering []*view.Node, nodes map[string]node.Node) []string {
	state := Contact(v).Facts.Pacemaker
	isUnconfigured := len(state.Resources) == 0 // the admin has yet to set up fencing for all nodes
	entering = lists.Filter(entering, func(n *view.Node) bool { return !staysInStandby(p, state, n) })
	x := newExaminer(v, nodes)
	if !state.Fencing || isUnconfigured || len(entering) == 0 || x == nil {
		return nil
	}

	var held []string
	devices, known := fencing.ReadDevices(ctx, x.fencingCluster()), withNodes(state, entering)
	for _, n := range entering {
		if member := known.Member(n.Conf.ID); !devices.Covers(ctx, member.Name) {
			keepDrained(p, n, member, lists.Without(joinedMembers(v, nil), view.NamesOf(entering)))
			held = append(held, n.Name)
		}
	}
	return held
}

// staysInStandby reports whether Pacemaker has a returning node in standby already, and the plan does not end that.
func staysInStandby(p *node.Plan, state *crm.State, n *view.Node) bool {
	return state.Member(n.Conf.ID).Standby && !slices.ContainsFunc(p.Steps, undrains(n.Name))
}

func undrains(name string) func(node.Step) bool {
	return func(s node.Step) bool { return s.Do.HasOp(op.KindUndrain) && slices.Contains(s.Do.Nodes, name) }
}

// keepDrained puts a node in standby before its Pacemaker starts, and marks it so that only undrain ends that.
func keepDrained(p *node.Plan, n *view.Node, member crm.Node, members []string) {
	own, id := []string{n.Name}, n.Conf.ID
	steps := []node.Step{{
		ID: fmt.Sprint("hold-mark-", id), What: "mark " + n.Name + " as drained", Class: node.ClassPrepare,
		Do:   node.ActOn(own, op.MarkDrained(true)),
		Undo: []node.Act{node.ActOn(own, op.MarkDrained(false))},
	}}
	if !member.Standby {
		steps = append(steps, node.Step{
			ID: fmt.Sprint("hold-", id), What: "put " + n.Name + " in standby", Class: node.ClassPrepare,
			Do:   node.Act{Nodes: members, One: true, Ops: []op.Op{op.PresetStandby(id, true)}},
			Undo: []node.Act{{Nodes: members, One: true, Soft: true, Ops: []op.Op{op.PresetStandby(id, false)}}},
		})
	}
	steps = view.InPhase("keep "+n.Name+" in standby, because it cannot be fenced", steps...)
	start := slices.IndexFunc(p.Steps, startsOn(n.Name))
	if slices.Equal(p.Steps[start].Do.Nodes, own) { // its title may say that resources move
		p.Steps[start].Phase = "start Pacemaker on " + n.Name
	}
	p.Steps = slices.Insert(p.Steps, start, steps...)

	if i := slices.IndexFunc(p.Steps, undrains(n.Name)); i >= 0 {
		undrain := &p.Steps[i]
		undrain.Do.Nodes = lists.Without(undrain.Do.Nodes, own)
		undrain.What = "take " + problem.AndList(undrain.Do.Nodes) + " out of standby"
		if len(undrain.Do.Nodes) == 0 {
			p.Steps = slices.Delete(p.Steps, i, i+1)
		}
	}

	p.Notes.AddUndone(problem.CodeCannotFence, n.Name,
		howto.Join(howto.Step("Add "+member.Name+" to a fence device, using pcs stonith or crm configure"),
			howto.Step("On any member, check that this lists the device", howto.OnAny(ssh.Quote("stonith_admin", "--list", member.Name))),
			howto.Step("Then let the node run resources", howto.Tool("undrain", n.Name))),
		"no fence device (STONITH) was found for the node, so it stays in standby; resources would stay down if it failed")
}
