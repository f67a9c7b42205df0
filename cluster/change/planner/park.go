package planner

import (
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// ParkSpec is what park was asked for.
type ParkSpec struct {
	Nodes    []string // names or node ids
	PowerOff bool     // switch the machines off in the end
	risk.Options
}

// Park plans that nodes go out of service for long. A plan without steps means that they are parked already.
//
// The nodes are drained, and then leave the nodelist by the steps of Delete. So the votes follow the same
// rules, also with two voters or a quorum device, and no other plan needs to know of parked nodes. But
// they keep their files, their entries move to another section of corosync.conf, and their services are
// held in place of being disabled.
func Park(s ParkSpec, v *view.View, guests guest.Inventory) (*node.Plan, error) {
	v = v.WithNodeIDs()
	var ps problem.Problems
	if !advice.CheckAsked(&ps, v) {
		return nil, ps
	}

	nodes := findToPark(&ps, v, s)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	if len(nodes) == 0 {
		p := v.NewPlan()
		p.Notes = ps
		p.Quorum = v.UnchangedQuorum(v.Conf.Config())
		return p, nil
	}

	spec := DeleteSpec{Nodes: view.NamesOf(nodes), NoOutage: s.NoOutage}
	s.Migrate = true
	stop := guest.NewSite(v, guests).Place(risk.Stop{Purpose: risk.Park, Nodes: spec.Nodes, Options: s.Options}, nil)
	verdict.Check(&ps, v, stop)
	checkReadyWithout(v, &ps, spec, nodes)
	pacemaker.CheckPark(&ps, v, nodes)
	for _, n := range nodes {
		checkGuestsCanLeave(&ps, v, n, stop.Guests)
	}
	if err := ps.Err(); err != nil {
		return nil, ps
	}

	p, err := planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = slices.Clone(ps)
		p.Stops = []risk.Stop{stop}
		d := newDeleting(spec, v, p, nodes, rollouts)
		d.parking = &parking{deleting: d, stop: stop, powersOff: s.PowerOff}
		return d.roll, planPhases(
			d.parking.drain,
			d.removeStoppedNodes,
			d.removeRunningNodes,
			d.roll.unpinVotes,
			d.roll.dropTwoNode(),
			d.parking.finish,
		)
	})
	if err != nil {
		return nil, problem.ProblemsOf(err)
	}
	return p, nil
}

// checkGuestsCanLeave refuses a node of Proxmox VE whose guests no drain would move.
func checkGuestsCanLeave(ps *problem.Problems, v *view.View, n *view.Node, guests []risk.Guest) {
	if !view.IsActive(n) || !n.Facts.Units[ha.LrmUnit].Running() {
		ha.CheckNoGuests(ps, v, n)
	}
	runsThere := func(g risk.Guest) bool { return g.From == n.Name && !g.IsHA }
	if !view.IsActive(n) && slices.ContainsFunc(guests, runsThere) {
		ps.Add(problem.CodeGuests, n.Name, howToStartFirst(n.Name),
			"corosync is not running, so the node's guests cannot be migrated or shut down")
	}
}

// checkParkedKeepName refuses to rename a cluster that has parked nodes. After a change of the key, only
// the cluster's name shows that they belong to it.
func checkParkedKeepName(v *view.View, ps *problem.Problems, wanted corosyncconf.Config) {
	if v.Conf.Config().Totem.ClusterName == wanted.Totem.ClusterName {
		return
	}
	for _, n := range view.ParkedIn(v.Conf) {
		advice.RefuseParked(ps, n.Label())
	}
}

// findToPark returns the nodes of the request that are not parked yet.
func findToPark(ps *problem.Problems, v *view.View, s ParkSpec) []*view.Node {
	var nodes []*view.Node
	for _, name := range s.Nodes {
		switch i := v.FindNode(name); {
		case v.FindParked(name) != nil && s.PowerOff:
			ps.AddUndone(problem.CodeParked, v.FindParked(name).Label(),
				howto.If("If the node is still powered on, run this command on it", howto.Shell("systemctl poweroff")),
				"already parked; the node will not be powered off")
		case v.FindParked(name) != nil:
		case i < 0:
			advice.RefuseUnknownNode(ps, v, name)
		case !v.Nodes[i].IsRead():
			p := problem.OfNode(v.Nodes[i].Name, v.Nodes[i].Err)
			powerOn := howto.Join(howto.Step("Power on the node first, so that clusterctl can prevent corosync from starting on it"), p.Remedy)
			p.SetRemedy(advice.HowToReach(v, &v.Nodes[i], powerOn))
			*ps = append(*ps, p)
		case v.IsNewMachine(&v.Nodes[i]):
			*ps = append(*ps, v.NewMachine(&v.Nodes[i]))
		case !slices.Contains(nodes, &v.Nodes[i]):
			nodes = append(nodes, &v.Nodes[i])
		}
	}

	if len(*ps) == 0 && len(s.Nodes) == 0 {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify the nodes to park", howto.Tool("park", "NODE...")), "no node specified")
	}
	if len(nodes) > 0 && len(v.RunningMembers(view.NamesOf(nodes))) == 0 {
		ps.Add(problem.CodeLast, "",
			howto.Join(howto.Step("Start another node first"), howto.If("To stop the whole cluster, run", howto.Tool("stop", "--all"))),
			"cannot park the last node that is running corosync")
	}
	return nodes
}

// parking has the parts in which Park differs from Delete.
type parking struct {
	*deleting
	stop      risk.Stop
	powersOff bool
}

// request returns the request that takes some of the nodes out of service.
func (p *parking) request(id string, nodes []*view.Node) outofservice.Request {
	r := outofservice.Request{Stop: p.stop, ID: id}
	r.Nodes = view.NamesOf(nodes)
	back := pacemaker.RestoreTypeAct(p.v, op.MemberNode, view.IDsOf(nodes), p.stop.Nodes)
	if len(back.Nodes) > 0 { // after the start of corosync, or Pacemaker may not have seen them
		r.AfterUndo = []node.Act{back}
	}
	return r
}

// drain moves the work away, and stops HA and Pacemaker. The nodes that run no corosync are held at once.
func (p *parking) drain() error {
	members := p.request("", p.alive)
	all := outofservice.For(p.v, p.request("parking", p.leaving()))
	drain := append(outofservice.For(p.v, members).Drain, outofservice.GuestSteps(p.v, members)...)
	p.roll.addSteps(slices.Concat(drain, all.StopHA, all.StopPacemaker)...)
	if len(p.down) > 0 {
		hold := outofservice.For(p.v, p.request("down", p.down)).StopCorosync
		p.roll.addSteps(view.InPhase("prevent corosync from starting on "+problem.AndList(view.NamesOf(p.down)), hold...)...)
	}
	return nil
}

// record writes the entries of nodes that leave the nodelist into the parked section.
func (p *parking) record(f *corosyncconf.File, nodes []*view.Node) error {
	for _, n := range nodes {
		if err := view.RecordParked(f, p.v.Conf, *n.Conf, pacemaker.CanChangeCIB(p.v, p.stop.Nodes)); err != nil {
			return err
		}
	}
	return nil
}

// finish gives the nodes the file that says that they are parked. It does not list them, so corosync could not even be
// started there by hand. Pacemaker is notified last: it could not stop on a node that has become a remote one.
func (p *parking) finish() error {
	names := problem.AndList(p.stop.Nodes)
	p.roll.addSteps(node.Step{
		ID: "parked", What: "copy the new corosync.conf to " + names, Class: node.ClassSwitch,
		Do:   node.ActOn(p.stop.Nodes, p.plan.ConfFile(p.roll.conf).Put()),
		Undo: []node.Act{node.ActOn(p.stop.Nodes, op.RestoreFile(node.ConfPath))},
	})
	if spare := pacemaker.SetTypeAct(p.v, op.RemoteNode, view.IDsOf(p.leaving()), p.stop.Nodes); len(spare.Nodes) > 0 {
		p.roll.addSteps(node.Step{ID: "spare", What: "tell Pacemaker not to fence " + names, Class: node.ClassPrepare, Do: spare})
	}
	if p.powersOff {
		p.roll.addCommitPoint(p.commitText())
		off := outofservice.MachineStep(p.v, p.request("", p.leaving()), "power off %s", op.PowerOff())
		p.roll.addSteps(view.ThenCommit("the machines are being powered off", off)...)
	}
	return nil
}
