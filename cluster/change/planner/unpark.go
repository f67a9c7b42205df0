package planner

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// UnparkKey reads the key that parked nodes get. It is nil if clusterctl does not manage the cluster's key.
func UnparkKey(ctx context.Context, v *view.View, nodes map[string]node.Node) ([]byte, error) {
	if len(view.Partitions(v)) == 0 || v.EffectiveConfig().Totem.KeyFile != node.KeyPath { // Unpark refuses the first
		return nil, nil
	}
	return SharedKey(ctx, v, nodes)
}

// Unpark plans that parked nodes return to a running cluster. They join by the steps of Add: a reload
// lists them without votes, they start with the cluster's files, and another reload returns their votes.
// That is a commit point. Then Pacemaker or HA starts, and their drain ends; Start can repeat that part.
func Unpark(s ServiceSpec, v *view.View, parked []*view.Node, key []byte) (*node.Plan, error) {
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	checkOthersRun(&ps, v, s, parked)
	var facts []*node.Facts
	for _, n := range parked {
		answers := checkParked(&ps, v, n)
		if answers {
			pacemaker.CheckHasSBD(&ps, v, n.Facts)
			pacemaker.CheckFeatureSet(&ps, v, n.Facts)
			checkReturnOfGuests(&ps, v, n)
			pacemaker.CheckStartFencing(&ps, v, n)
			facts = append(facts, n.Facts)
		}
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}

	entries := placeParked(&ps, v, parked, facts)
	join := view.NewJoining(v, facts)
	join.IsUnparking = true
	join.OffAtBoot = unitsOffAtBoot(v.ReachedFacts())
	companion.CheckJoin(&ps, join)
	machine.CheckSideBySide(&ps, append(v.ReachedFacts(), facts...))
	if err := ps.Err(); err != nil {
		return nil, err
	}

	return planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = slices.Clone(ps)
		join.Added = nil
		p.RecordPreconditions(facts...)
		a := &adding{
			v:     v,
			plan:  p,
			roll:  newRollout(v, p, rollouts),
			nodes: entries,
			facts: facts,
			key:   key,
			join:  join,
		}
		a.roll.joining = facts
		for i, n := range parked {
			p.Nodes = append(p.Nodes, n.Reach)
			a.returning = append(a.returning, &entries[i])
		}

		a.roll.addSteps(companion.BeforeJoin(&p.Notes, join)...)
		return a.roll, planPhases(
			func() error { return a.listInBatches(entries) },
			a.roll.dropTwoNode(),
			func() error { return a.putBackIntoService(s) },
		)
	})
}

// checkOthersRun refuses a request that also names nodes which have to be started in the usual way.
func checkOthersRun(ps *problem.Problems, v *view.View, s ServiceSpec, parked []*view.Node) {
	for _, name := range s.Nodes {
		switch i := v.FindNode(name); {
		case v.FindParked(name) != nil:
		case i < 0:
			advice.RefuseUnknownNode(ps, v, name)
		case !view.IsActive(&v.Nodes[i]):
			ps.Add(problem.CodeBadOption, name, howto.Step("Start this node separately first", howto.Tool("start", name)),
				"cannot be started in the same command as the parked node %s", parked[0].Name)
		}
	}
}

// checkParked checks that a parked node can return. The result is false if it does not answer.
func checkParked(ps *problem.Problems, v *view.View, n *view.Node) bool {
	if !n.IsRead() {
		p := problem.OfNode(n.Name, n.Err)
		p.SetRemedy(advice.HowToReach(v, n,
			howto.Join(howto.Step("Power on the node"), howToEditRecord("If its address has changed, correct it in the %s section"))))
		*ps = append(*ps, p)
		return false
	}

	machine.CheckMachine(ps, n.Facts, n.Name)
	advice.CheckIdle(ps, n.Facts, n.Name)
	switch other := v.ByID(n.Conf.ID); {
	case !n.Facts.Conf.IsOfCluster():
		ps.Add(problem.CodeReinstalled, n.Name,
			howto.Step("Remove the node, then add it again", howto.Tool("delnode", n.Name), howto.Tool("add", n.Name)),
			"the node was reinstalled or lost its cluster configuration while it was parked")
	case n.Facts.MayRunCorosync():
		ps.Add(problem.CodeCorosync, n.Name, howto.Step("Stop corosync first", view.CommandOnNode(n, "systemctl stop corosync")),
			"corosync is running even though the node is parked")
	case other != nil:
		ps.Add(problem.CodeDuplicate, n.Name, howToEditRecord("Assign the parked node an unused id in the %s section").AsAlternative(""),
			"node id %d is now used by %s", n.Conf.ID, other.Name)
	case v.FindParked(n.Name).IsRemoteInCIB && !pacemaker.CanChangeCIB(v, nil):
		ps.Add(problem.CodePacemaker, n.Name, howToStartPacemaker(),
			"cannot unpark the node: this requires a CIB update, but Pacemaker is not running on any member")
	}
	return true
}

// howToEditRecord returns the remedy that edits the entry of a parked node. format has a %s for the section's name.
func howToEditRecord(format string) howto.Remedy {
	return howto.If(fmt.Sprintf(format, op.ParkedSection), howto.Tool("conf", "edit"))
}

// placeParked returns the entries under which parked nodes return. Links may have come, gone or moved meanwhile.
func placeParked(ps *problem.Problems, v *view.View, parked []*view.Node, facts []*node.Facts) []corosyncconf.Node {
	conf := v.Conf.Config()
	all := append(v.ReachedFacts(), facts...)
	networks := machine.MemberNetworks(v)
	var entries []corosyncconf.Node
	for _, n := range parked {
		entry := v.FindParked(n.Name).Node
		entry.Addrs = map[int]string{}
		var moved []int
		for _, link := range conf.Links() {
			if old := n.Conf.Addrs[link]; stillFits(old, n.Facts, networks[link]) {
				entry.Addrs[link] = old
			} else {
				moved = append(moved, link)
			}
		}
		var found problem.Problems
		maps.Copy(entry.Addrs, machine.AddressesBeside(machine.NodeSpec{Name: n.Name}, &found, moved, networks, n.Facts, all))
		for _, p := range found {
			p.SetRemedy(howto.Join(
				howto.Step("Give the node an address in the link's network"),
				howToEditRecord("Alternatively, set the correct address in the %s section").AsAlternative(""),
			))
			*ps = append(*ps, p)
		}
		if was := v.FindParked(n.Name).Label(); len(found) == 0 && entry.Label() != was {
			ps.Add(problem.CodeParked, n.Name, howToEditRecord("Give the node a name in the %s section"),
				"the node has no name, and its first address would change to %s", entry.Label())
		}
		if view.NeedsEqualVotes(conf) {
			entry.Votes = conf.Nodes[0].Votes
		}
		entries = append(entries, entry)
	}

	machine.CheckMTUs(ps, entries, conf.Nodes, all)
	return entries
}

// stillFits reports whether a machine still has the address that it had on a link, and the link is still there.
func stillFits(ring string, f *node.Facts, network machine.LinkNetwork) bool {
	return ring != "" && slices.ContainsFunc(f.Addrs, func(p netip.Prefix) bool {
		return f.IsRingAddress(ring, p.Addr()) && network.MayHave(p.Addr())
	})
}

// expectInPacemaker returns the step that makes parked nodes members of Pacemaker's cluster again, once
// corosync runs there.
func (a *adding) expectInPacemaker(nodes []corosyncconf.Node) []node.Step {
	if !pacemaker.CanChangeCIB(a.v, nil) {
		return nil
	}
	return []node.Step{{
		ID: a.roll.stepID("member"), Class: node.ClassPrepare,
		What: fmt.Sprintf("mark %s as active again in Pacemaker", problem.AndList(view.LabelsOf(nodes))),
		Do:   pacemaker.SetTypeAct(a.v, op.MemberNode, idsOf(nodes), nil),
		Undo: []node.Act{pacemaker.RestoreTypeAct(a.v, op.RemoteNode, idsOf(nodes), nil)},
	}}
}

// putBackIntoService plans what Start does after corosync runs.
func (a *adding) putBackIntoService(s ServiceSpec) error {
	names := view.LabelsOf(a.nodes)
	format := text.SingularOrPlural(len(names), "%s is back in the cluster", "%s are back in the cluster")
	a.roll.addCommitPoint(fmt.Sprintf(format, problem.AndList(names)))
	a.roll.addSteps(outofservice.ReleaseStep(names, a.roll.nodes)) // so all journals show that the commit point is passed
	v := &view.View{Conf: a.roll.conf, Nodes: slices.Clone(a.v.Nodes)}
	for i, f := range a.facts {
		if f.Units[companion.QdeviceUnit].Enabled && !v.HasDevice() { // the device was removed meanwhile
			a.roll.addSteps(node.Step{
				ID:    "no-qdevice-" + fmt.Sprint(a.nodes[i].ID),
				What:  "disable corosync-qdevice on " + names[i],
				Class: node.ClassPrepare,
				Do:    node.ActOn(names[i:i+1], op.DisableUnit(companion.QdeviceUnit)),
			})
		}
		started := *f
		started.Units = maps.Clone(f.Units)
		started.Units[companion.QdeviceUnit] = node.Unit{Active: "active"} // it has started with corosync
		v.Nodes = append(v.Nodes, view.Node{Name: names[i], Conf: &a.nodes[i], Facts: &started})
	}

	up := outofservice.For(v, outofservice.Request{Stop: s.stopOf(risk.Start, names), Back: a.roll.membersAreTogether()})
	a.roll.addSteps(slices.Concat(up.StartServices, up.StartHA)...)

	wait := pacemaker.AwaitStarted(v, names)
	if s.Wait && len(wait) > 0 {
		a.roll.addCommitPoint("the nodes are running")
		a.roll.addSteps(wait...)
	}
	if len(up.Undrain) > 0 {
		a.roll.addCommitPoint("the started services keep running")
		a.roll.addSteps(up.Undrain...)
	}
	return nil
}
