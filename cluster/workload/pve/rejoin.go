package pve

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// CheckRejoin checks the pmxcfs databases that the acts of a plan let meet, now or at a node's next boot. It refuses if guests or
// the cluster's own changes would be lost, and returns a harm for lesser losses. It reads nothing if no node rejoins.
func CheckRejoin(ctx context.Context, v *view.View, p *node.Plan, acts []node.Act, nodes map[string]node.Node) problem.Problems {
	if v == nil || !v.IsPVE() {
		return nil
	}

	var rejoining, running []*view.Node
	source := quorateCopy(v)
	for _, n := range slices.Concat(v.Nodes, v.Parked) {
		isInSync := source != nil && v.StateOf(&n) == view.Member && !mayHaveDiverged(&n)
		switch {
		case !n.IsRead() || n.Facts.PVE == nil || isInSync || nodes[n.Name] == nil:
		case letsRejoin(v, p, acts, &n):
			rejoining = append(rejoining, &n)
		case view.IsActive(&n) && !mayHaveDiverged(&n):
			running = append(running, &n)
		}
	}

	switch {
	case len(rejoining) == 0:
		return nil
	case source != nil:
		return checkAgainstCluster(ctx, v, source, rejoining, nodes)
	}
	return checkAgainstLeader(ctx, append(running, rejoining...), nodes)
}

// PlanDatabaseCopies makes a plan begin with a copy of each node's database. It is for a plan in which CheckRejoin has found a
// harm, because the database that is replaced may be that of a node whose corosync is already running.
func PlanDatabaseCopies(v *view.View, p *node.Plan) {
	names := nodesWithDatabase(v, p)
	p.Steps = slices.Insert(p.Steps, 0, node.Step{
		ID: "copy-databases", Class: node.ClassPrepare, What: "copy the pmxcfs database on " + problem.NamesOrCount(names),
		Do: node.ActOn(names, op.SavePmxcfsDatabase()),
	})
}

// RisksDatabase reports whether CheckRejoin has added a harm to the plan. A new node loses its own settings too, but
// its join copies the database.
func RisksDatabase(p *node.Plan) bool {
	return slices.ContainsFunc(p.Notes, func(note problem.Problem) bool {
		return note.Code == problem.CodeDiverged || note.Code == problem.CodeOwnSettings && !p.IsNew(note.Node)
	})
}

// CopyDatabases is PlanDatabaseCopies for what is left of an open operation, whose plan cannot get another step.
// The copies have a name of their own, because one from the first attempt would lack the later changes.
func CopyDatabases(ctx context.Context, v *view.View, left *node.Plan, id string, nodes map[string]node.Node) error {
	command := ssh.Command{Script: script.Change("units.sh"), Args: []string{"save_pmxcfs_database", id + "-" + rand.Text()[:4]}}
	return node.Each(remote.Connected(nodesWithDatabase(v, left), nodes), func(name string) error {
		_, err := remote.Run(ctx, nodes[name], command)
		return err
	})
}

func nodesWithDatabase(v *view.View, p *node.Plan) []string {
	return lists.Filter(p.NodeNames(), func(name string) bool {
		n := v.Node(name)
		return n != nil && n.IsRead() && n.Facts.PVE != nil
	})
}

// quorateCopy returns a member of the quorate partition that has the cluster's database, or nil.
func quorateCopy(v *view.View) *view.Node {
	if n := clusterCopy(v); n != nil && n.Facts.PVE.Writable && v.StateOf(n) == view.Member {
		return n
	}
	return nil
}

// letsRejoin reports whether the acts may bring a node's present database together with the others.
func letsRejoin(v *view.View, p *node.Plan, acts []node.Act, n *view.Node) bool {
	var isAdmitted, isStopped, connectsPartitions bool
	hasRun := view.RanCorosync(p.Seen[n.Name])
	for _, act := range acts {
		for _, o := range act.Ops {
			effect := op.EffectOf(o, hasRun)
			starts := effect == op.BeginsCorosync || effect == op.RestartsCorosync
			connectsPartitions = connectsPartitions || starts || effect == op.Reloads || o.ChangesNetwork() || o.Kind == op.KindOpenPorts
			if !slices.Contains(act.Nodes, n.Name) || o.Node != "" && o.Node != n.Name {
				continue
			}

			if o.Kind == op.KindSwitchPmxcfs && op.PmxcfsModeOf(o) != op.PmxcfsRunning {
				return false // the plan sets the database aside, or takes the node out of the cluster
			}
			startsPmxcfs := o.Kind == op.KindSwitchPmxcfs && view.IsActive(n) && !n.Facts.PVE.Mounted
			isAdmitted = isAdmitted || starts || startsPmxcfs || installsClusterFile(o)
			isStopped = isStopped || effect == op.EndsCorosync
		}
	}
	return isAdmitted || connectsPartitions && !isStopped && v.StateOf(n) == view.Apart
}

func installsClusterFile(o op.Op) bool {
	installs := op.Means(op.InstallsFile, o) || o.Kind == op.KindSwapFile
	return installs && (o.Path == node.ConfPath || o.Path == node.KeyPath)
}

// checkAgainstCluster checks nodes that join a quorate partition, whose database must survive.
func checkAgainstCluster(
	ctx context.Context, v *view.View, source *view.Node, rejoining []*view.Node, nodes map[string]node.Node,
) problem.Problems {
	var ps problem.Problems
	compared := compareWith(ctx, source, rejoining, nodes)
	for _, n := range rejoining {
		c := compared[n.Name]
		remedy := howToRejoinSafely(v, n, c)
		switch {
		case c.err != nil:
			addUncompared(&ps, n, c.err, c.isUnusable)
		case !c.hasConf: // pmxcfs stays on its own
		case c.overwritesCluster():
			ps.Add(problem.CodeDiverged, n.Name, remedy,
				"the node's /etc/pve was modified outside the cluster, and would replace the cluster's because it has more writes%s",
				text.OrNothing("; the cluster would lose ", problem.AndList(c.clusterChanges.Names())))
		case len(c.guestsAtRisk()) > 0:
			ps.Add(problem.CodeDiverged, n.Name, remedy,
				"the node would lose the configuration of %s, because the cluster's /etc/pve would replace its own",
				problem.AndList(c.guestsAtRisk()))
		case c.leads && c.differs:
			ps.AddHarm(problem.LostData, problem.CodeDiverged, []string{n.Name}, n.Name, remedy,
				"the node's /etc/pve has later changes than the cluster's, and will replace it on all nodes")
		case !c.leads && len(c.ownChanges.Files) > 0:
			addLostFiles(&ps, n, "the cluster's", c.ownChanges.Files)
		case !c.leads:
			addDoubtful(&ps, n, "the cluster's", c.doubtful, remedy)
		}
	}
	return ps
}

// checkAgainstLeader checks nodes that meet without a quorate partition, as in a cold start. Any of them may have the latest
// state, so it only asks whether the others lose something to the database that pmxcfs will choose.
func checkAgainstLeader(ctx context.Context, meeting []*view.Node, nodes map[string]node.Node) problem.Problems {
	if len(meeting) < 2 {
		return nil
	}

	var ps problem.Problems
	replicas, errs := readReplicas(ctx, meeting, nodes)
	for _, n := range meeting {
		if err := errs[n.Name]; err != nil {
			addUncompared(&ps, n, err, pmxcfs.IsUnusable(err))
		}
	}
	meeting = lists.Filter(meeting, func(n *view.Node) bool { return replicas[n.Name].Files.Has(pveconf.ConfFile) })
	if len(meeting) == 0 {
		return ps
	}

	leader := slices.MaxFunc(meeting, func(a, b *view.Node) int { return pmxcfs.CompareReplicas(replicas[a.Name], replicas[b.Name]) })
	var restored []string
	for _, n := range meeting {
		restored = append(restored, replicas[n.Name].PossibleDeletions(replicas[leader.Name])...)
		lost := replicas[n.Name].ChangesMissingFrom(replicas[leader.Name])
		if len(lost.Guests) > 0 {
			ps.Add(problem.CodeDiverged, n.Name, howToChooseSide(),
				"/etc/pve was modified separately on this node and on %s, whose copy has more writes; this node would lose %s",
				leader.Name, problem.AndList(lost.Names()))
		} else if len(lost.Files) > 0 {
			addLostFiles(&ps, n, "that of "+leader.Name, lost.Files)
		} else {
			addDoubtful(&ps, n, "that of "+leader.Name, replicas[n.Name].PossibleCreations(replicas[leader.Name]), howToChooseSide())
		}
	}
	if len(restored) > 0 && ps.Err() == nil {
		ps.AddHarm(problem.LostData, problem.CodeDiverged, []string{leader.Name}, leader.Name, howToChooseSide(),
			"the node's /etc/pve will replace copies that were modified separately, and may bring back files that were deleted there: %s",
			text.PrintableLine(problem.AndList(lists.SortedSet(restored))))
	}
	return ps
}

// addUncompared ignores a stopped pmxcfs whose own database is unusable, because that cannot reach the other nodes.
func addUncompared(ps *problem.Problems, n *view.Node, err error, isOwnUnusable bool) {
	isHarmless := isOwnUnusable && !n.Facts.PVE.Mounted
	if !isHarmless && !errors.Is(err, remote.ErrNotConnected) {
		ps.AddHarm(problem.LostData, problem.CodeDiverged, []string{n.Name}, n.Name,
			howto.Step("Check that sqlite3 is installed and that /run has free space"),
			"cannot tell whether the node's /etc/pve would replace the cluster's, or has guests that it would lose: %v", err)
	}
}

func addLostFiles(ps *problem.Problems, n *view.Node, winner string, files []string) {
	ps.AddHarm(problem.LostData, problem.CodeOwnSettings, []string{n.Name}, n.Name,
		howto.Step("Copy the files that you need out of /etc/pve on the node first"),
		"the node's /etc/pve will be replaced with %s, so its changes to these files will be lost: %s",
		winner, text.PrintableLine(problem.AndList(files)))
}

// addDoubtful adds the harms for pmxcfs.Replica.PossibleCreations. They are no refusal, because the deletion may be what the admin wants.
func addDoubtful(ps *problem.Problems, n *view.Node, winner string, doubtful pmxcfs.OwnChanges, remedy howto.Remedy) {
	if len(doubtful.Guests) > 0 {
		ps.AddHarm(problem.LostData, problem.CodeDiverged, doubtful.Guests, n.Name, remedy,
			"the node's /etc/pve will be replaced with %s, which deletes the configuration of %s; "+
				"cannot tell whether that was created while the node was apart, or destroyed on the other nodes",
			winner, problem.AndList(doubtful.Guests))
	}
	if len(doubtful.Files) > 0 {
		addLostFiles(ps, n, winner, doubtful.Files)
	}
}

// makeStandalone keeps a node's database from ever meeting another one. Its guests keep running.
const makeStandalone = "systemctl stop " + ha.LrmUnit + " " + ha.CrmUnit + " corosync pve-cluster && pmxcfs -l && " + removeOwnConf

func howToRejoinSafely(v *view.View, n *view.Node, c comparison) howto.Remedy {
	first := howto.None
	switch {
	case len(v.Operations()) > 0 || !n.Facts.PVE.Mounted || view.IsDetached(n.Facts) && n.Facts.PVE.Conf.Exists:
		script := makeStandalone
		if view.IsDetached(n.Facts) {
			script = removeOwnConf
		}
		first = howto.Step("Make /etc/pve on the node standalone", view.CommandOnNode(n, script))
	case view.IsActive(n):
		first = howto.Step("Stop the node", howto.Tool("stop", n.Name))
	}
	if len(v.Operations()) > 0 { // add would be refused
		first = howto.Join(first, howto.Step("Then run this command again"))
	}
	return howto.Join(first, c.changed.HowToDropOutdated(v),
		howto.Step("Add the node again, which gives it the cluster's /etc/pve and keeps its guests", howto.Tool("add", n.Name, "--keep-guests")))
}

func howToChooseSide() howto.Remedy {
	return howto.Join(
		howto.Step("Decide which copy of /etc/pve the cluster should keep"),
		howto.Step("On each node that has another copy, make /etc/pve standalone", howto.Shell(makeStandalone)),
		howto.Step("Start the remaining nodes, and then add the others with their guests", howto.Tool("add", "NODE", "--keep-guests")))
}

// readReplicas reads the databases of nodes in parallel. Each node is in one of the two results.
func readReplicas(ctx context.Context, of []*view.Node, nodes map[string]node.Node) (map[string]pmxcfs.Replica, map[string]error) {
	type answer struct {
		replica pmxcfs.Replica
		err     error
	}
	answers := remote.CollectAll(view.NamesOf(of), func(name string) answer {
		r, err := pmxcfs.ReadReplica(ctx, nodes[name])
		return answer{r, err}
	})

	replicas, errs := map[string]pmxcfs.Replica{}, map[string]error{}
	for _, n := range of {
		a := answers[n.Name]
		if a.err != nil {
			errs[n.Name] = a.err
			continue
		}
		if n.Conf != nil {
			a.replica.SetNode(*n.Conf)
		}
		replicas[n.Name] = a.replica
	}
	return replicas, errs
}

// compareWith compares the databases of nodes with that of source.
func compareWith(ctx context.Context, source *view.Node, others []*view.Node, nodes map[string]node.Node) Comparisons {
	replicas, errs := readReplicas(ctx, append([]*view.Node{source}, others...), nodes)
	all := Comparisons{}
	for _, n := range others {
		var running []string
		err := cmp.Or(errs[n.Name], node.WrapError(source.Name, errs[source.Name]))
		if err == nil {
			running, err = readRunningGuests(ctx, nodes[n.Name])
		}
		if err != nil {
			all[n.Name] = comparison{err: err, isUnusable: pmxcfs.IsUnusable(errs[n.Name])}
		} else {
			all[n.Name] = compareDatabase(replicas[n.Name], replicas[source.Name], n.Facts.Hostname, running)
		}
	}
	return all
}
