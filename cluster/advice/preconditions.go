package advice

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// CheckAsked refuses to change a cluster that was found only through a machine
// that it no longer lists. A node that was removed while it was down returns
// with its old corosync.conf, which still names the others. The result is false
// in that case: nothing else that is wrong there matters, so planning can stop.
func CheckAsked(ps *problem.Problems, v *view.View) bool {
	conf := v.Conf.Config()
	if len(conf.Nodes) == 0 { // with multicast corosync needs no nodelist
		return true
	}
	var left *view.Node
	for i := range v.Nodes {
		n := &v.Nodes[i]
		switch {
		case !n.Asked || n.Facts == nil:
		case n.Conf != nil || view.FileID(n.Facts) == node.Hash(v.Conf.Bytes()):
			return true // this is the cluster that was meant
		default:
			left = n
		}
	}
	if left == nil {
		return true
	}
	member := conf.Nodes[0].Label()
	remedy := howto.Step("To manage the cluster, connect to one of its members, for example with -H " + member)
	ps.Add(problem.CodeNoCluster, left.Name, remedy,
		"no longer a cluster member: the node is missing from the nodelist on %s", problem.AndList(v.Names()))
	return false
}

// WarnMixedVersions warns of a plan that reloads while members have different
// versions of corosync. The authors of corosync do not support that
// (corosync-cfgtool(8)).
func WarnMixedVersions(v *view.View, p *node.Plan) {
	reloads := slices.ContainsFunc(p.Steps, func(s node.Step) bool {
		return slices.ContainsFunc(s.Do.Ops, func(o op.Op) bool { return o.Kind == op.KindReloadConf || o.Kind == op.KindRereadKey })
	})
	if !reloads {
		return
	}
	nodes := map[node.Version][]string{}
	for _, n := range v.Nodes {
		if view.IsActive(&n) {
			nodes[n.Facts.Corosync] = append(nodes[n.Facts.Corosync], n.Name)
		}
	}
	if len(nodes) < 2 {
		return
	}
	var texts []string
	for version, names := range nodes {
		texts = append(texts, fmt.Sprintf("%s on %s", version, problem.AndList(names)))
	}
	slices.Sort(texts)
	p.Notes.AddNote(problem.Harmless("each member tests the file first, and a reload that fails on one is rolled back"),
		problem.CodeVersionMix, "", howto.Step("Update corosync on all nodes first, one at a time"),
		"corosync does not support reloading while the nodes run different versions (%s)", strings.Join(texts, ", "))
}

// CheckProvider refuses a cluster that runs without a quorum provider. No node
// counts votes there, and corosync-quorumtool prints nothing. The result is
// false in that case, and planning can stop.
func CheckProvider(ps *problem.Problems, v *view.View) bool {
	for _, n := range v.Nodes {
		if view.IsActive(&n) && view.LacksProvider(&n) {
			remedy := howto.Step("Enable votequorum (this restarts corosync on all nodes)",
				howto.Tool("conf", "set", "quorum.provider", "corosync_votequorum", "--restart"))
			ps.Add(problem.CodeConfErrors, n.Name, remedy, "corosync is running without a quorum provider, so votes are not counted")
			return false
		}
	}
	return true
}

// CheckNodelist checks that corosync.conf lists the nodes of the cluster. With
// multicast corosync does not need such a list.
func CheckNodelist(ps *problem.Problems, v *view.View) bool {
	if len(v.Conf.Config().Nodes) > 0 {
		return true
	}
	ps.Add(problem.CodeConfigInvalid, "", howto.Step("Add a nodelist to corosync.conf on all nodes, with a nodeid and a ring0_addr for each node"),
		"cannot determine the cluster's nodes: corosync.conf has no nodelist")
	return false
}

// CheckNodeIDs checks that corosync.conf has the node id of every node and of every member.
func CheckNodeIDs(ps *problem.Problems, v *view.View) {
	listed := v.EffectiveConfig().Nodes
	for i, n := range v.Conf.Config().Nodes {
		switch id := listed[i].ID; {
		case n.ID != 0:
		case v.WouldRename(listed[i]):
			edit := fmt.Sprintf(`Set "nodeid: %d" and "name: %s" for it in corosync.conf on all nodes`, id, v.NameWithoutID(id))
			ps.Add(problem.CodeConfigInvalid, n.Label(), howto.Step(edit),
				"the node has no nodeid in corosync.conf, and adding one would change its name in Pacemaker from %s to %s",
				v.NameWithoutID(id), view.NameInFile(n))
		default:
			ps.Add(problem.CodeConfigInvalid, n.Label(), howto.Step("Start corosync on the node, or make its ring0_addr resolve to one IPv4 address"),
				"the node has no nodeid in corosync.conf, and the id that corosync derives for it is unknown")
		}
	}
	for _, p := range view.Partitions(v) {
		for _, id := range p.IDs {
			if !view.HasNodeID(listed, id) {
				ps.Add(problem.CodeUnknownMember, "", howto.Step("Stop corosync on that node first"),
					"node id %d is a cluster member but is not listed in corosync.conf", id)
			}
		}
	}
}

// CheckOnePartition checks that corosync runs, and that all its members are together.
func CheckOnePartition(v *view.View, ps *problem.Problems, parts []*view.Partition) bool {
	switch len(parts) {
	case 0:
		ps.Add(problem.CodeNotQuorate, "", HowToStartAll(v), "corosync is not running on any reachable node")
	case 1:
		return true
	default:
		ps.Add(problem.CodePartition, "", HowToEndSplit(v), "the cluster is split into %d partitions", len(parts))
	}
	return false
}

// CheckAway checks that the cluster can get a new configuration while the node cannot be
// reached. The rollout decides what becomes of a node that is not running.
func CheckAway(ps *problem.Problems, v *view.View, n *view.Node) {
	switch isRunning := v.StateOf(n).IsInPartition(); {
	case isRunning && n.IsLoggedIn():
		*ps = append(*ps, WhyNodeUnknown(n)...)
	case isRunning:
		p := problem.OfNode(n.Name, n.Err)
		p.Message = "this active member cannot be reached to update corosync.conf, so it would reload the old file: " + p.Message
		*ps = append(*ps, p)
	}
}

// CheckNothingPending refuses to start a node while a member has not loaded its new
// corosync.conf. The started node would be ahead of that member.
func CheckNothingPending(ps *problem.Problems, v *view.View) {
	files := NewFileChecker(v)
	for i := range v.Nodes {
		if n := &v.Nodes[i]; view.IsActive(n) && n.Conf != nil && files.Verdict(n.Facts) == view.FilePending {
			p := files.Problem(n)
			p.Message = fmt.Sprintf("%s, so any node started now would have a newer configuration than this member", p.Message)
			*ps = append(*ps, *p)
		}
	}
}

// CheckUsable checks that a node can be changed. Its files must be known, which requires root, and no
// other operation may be under way. The result is false only if the node does
// not answer.
func CheckUsable(n *view.Node, ps *problem.Problems) bool {
	if n.Facts == nil {
		*ps = append(*ps, problem.OfNode(n.Name, n.Err))
		return false
	}
	*ps = append(*ps, n.Facts.Unread(node.PartConf, node.PartKey, node.PartJournal, node.PartPmxcfs)...)
	if n.Facts.IsUnmanaged {
		*ps = append(*ps, machine.Unmanaged(n))
	}
	CheckIdle(ps, n.Facts, n.Name)
	return true
}

// CheckIdle checks that no operation is under way on the node, and that none
// was interrupted there.
func CheckIdle(ps *problem.Problems, f *node.Facts, name string) {
	if f.Holder != nil {
		ps.Add(problem.CodeHeld, name, howto.Step("Wait for the other operation to finish, then try again"), "locked by %s", f.Holder)
		return
	}
	for _, e := range f.Ops {
		if e.Touched() && e.Ended() == "" {
			command := "" // the entry of a newer clusterctl has no plan
			if e.Plan != nil {
				command = e.Plan.Command
			}
			ps.Add(problem.CodeUnfinished, name, operation.RemedyToEnd(name, e.ID),
				"operation %s %s and must be resumed or undone%s", e.ID, view.HowItStopped(e.Plan), text.OrNothing(": ", command))
		}
	}
}
