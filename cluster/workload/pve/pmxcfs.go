package pve

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// PublishStep returns the step that puts a configuration into /etc/pve. By then
// every node has it as a file. So pmxcfs finds nothing to copy, and reloads
// nothing.
func PublishStep(id, blob, base string, nodes []string) node.Step {
	return node.Step{
		ID: id, What: "write corosync.conf to /etc/pve", Class: node.ClassSwitch,
		Do: node.Act{Nodes: nodes, One: true, Ops: []op.Op{op.PublishConf(blob, base)}},
	}
}

// CheckWritable checks that /etc/pve has the configuration that the cluster runs, and
// that it can be written. Then it is one more copy of the file, and is kept equal.
func CheckWritable(ps *problem.Problems, v *view.View) {
	if !v.IsPVE() || !v.IsQuorate() {
		return
	}
	writable := false
	for _, n := range v.Nodes {
		if n.Facts == nil || n.Facts.PVE == nil || !view.IsActive(&n) {
			continue
		}
		if CheckConf(v, ps, &n) && n.Facts.PVE.Writable {
			writable = true
		}
	}
	if !writable && ps.Err() == nil {
		ps.Add(problem.CodePmxcfs, "", pmxcfs.HowToCheck(), "%s is not writable on any node", node.PVEConfPath)
	}
}

// CheckConf checks that /etc/pve on a node is that of the cluster, and has the cluster's
// corosync.conf.
func CheckConf(v *view.View, ps *problem.Problems, n *view.Node) bool {
	p := n.Facts.PVE
	if !p.CheckPmxcfs(ps, n.Name) || !n.Facts.CheckJoined(ps, n.Name) {
		return false
	}
	if n.Facts.Knows(node.PartPmxcfs) && p.Conf.Hash != node.Hash(v.Conf.Bytes()) {
		ps.Add(problem.CodeConfigDrift, n.Name, howto.Step("Synchronize the configuration", advice.SyncCommand(v)),
			"%s (version %d) differs from the cluster's configuration (version %d)", node.PVEConfPath, p.Version, v.Conf.ConfigVersion())
		return false
	}
	return true
}

// SyncConf puts the file into /etc/pve if another one is there.
func SyncConf(v *view.View, p *node.Plan, conf *corosyncconf.File) {
	differs := func(f *node.Facts) bool {
		return f.PVE != nil && f.PVE.Mounted && f.Knows(node.PartPmxcfs) && !f.HasLonePmxcfs() && f.PVE.Conf.Hash != node.Hash(conf.Bytes())
	}
	for _, n := range v.Nodes {
		if n.Facts != nil && n.Facts.HasLonePmxcfs() {
			p.Notes.AddNote(problem.Harmless("the node is in this state already, and gets the members' /etc/pve when its pmxcfs rejoins"),
				problem.CodePmxcfs, n.Name, howto.Step("To diagnose the problem, run", howto.Tool("doctor")),
				"pmxcfs is not connected to the cluster, so the node does not receive changes to /etc/pve")
		}
	}
	switch {
	case !slices.ContainsFunc(v.ReachedFacts(), differs):
	case v.IsQuorate() && !slices.ContainsFunc(view.Partitions(v)[0].Seen, func(n *view.Node) bool { return differs(n.Facts) }):
		// The other nodes get the members' file when they join.
	case !v.IsQuorate():
		p.Notes.AddUndone(problem.CodePmxcfs, "",
			howto.If("Once quorum is restored, synchronize the configuration", howto.Tool("conf", "sync")),
			"/etc/pve contains a different corosync.conf, which cannot be updated without quorum")
	default:
		writers := v.WritableMembers()
		if placed := lists.Without(writers, view.NamesOf(v.NodesIn(view.Unreadable))); len(placed) > 0 { // the others may be cut off
			writers = placed
		}
		p.Steps = append(p.Steps, PublishStep("publish", p.AddBlob(conf.Bytes()), "", writers))
	}
}

// HasNewerConf reports whether /etc/pve has another file whose version is not lower. pmxcfs
// puts it in place of conf when it starts. On quorate members, /etc/pve gets conf before that. But the database of another
// node may replace theirs when it joins.
func HasNewerConf(v *view.View, conf *corosyncconf.File) bool {
	return slices.ContainsFunc(v.Nodes, func(n view.Node) bool {
		f := n.Facts
		if !n.IsRead() || f.PVE == nil || !f.PVE.Conf.Exists || f.PVE.Conf.Hash == node.Hash(conf.Bytes()) {
			return false
		}
		if v.IsQuorate() {
			return n.Conf != nil && v.StateOf(&n) != view.Member && f.PVE.Version > conf.ConfigVersion()
		}
		return f.PVE.Version >= conf.ConfigVersion()
	})
}

// AdaptLinks makes every link have an interface section, or none of them, as Proxmox VE's
// tools expect it.
func AdaptLinks(v *view.View, conf *corosyncconf.File) error {
	if !v.IsPVE() {
		return nil
	}
	return conf.EvenInterfaces()
}

// CheckPmxcfsJoin checks that the nodes can take over an /etc/pve in place of their own. It is
// that of the members, or that of the first node of a new cluster.
func CheckPmxcfsJoin(ps *problem.Problems, j *view.Joining) {
	if len(j.Facts) == 0 {
		return
	}
	source, all := j.Facts[0], j.Facts
	if j.Members != nil {
		source, all = j.Members.PVEMember(), append(j.Members.ReachedFacts(), j.Facts...)
	}
	checkSameLayout(ps, all)
	for _, f := range j.Facts {
		if f.PVE == nil {
			continue
		}
		checkDatabase(j, ps, f)
		if f != source && !j.KeepsGuests {
			checkNoGuests(j, ps, f, source)
		}
		if f != source {
			checkNoStrayGuests(ps, f, source)
			warnOfLostKeys(ps, f, source)
		}
	}
}

// checkDatabase checks that pmxcfs of a new node runs and is in no cluster. With force, the
// node may have files of an old cluster in /etc/pve, which are set aside. It must not be a
// live member of that cluster.
func checkDatabase(j *view.Joining, ps *problem.Problems, f *node.Facts) {
	if !f.PVE.CheckPmxcfs(ps, f.Node) || !f.PVE.Conf.Exists || slices.Contains(j.Rejoining, f.Node) {
		return
	}
	if j.Dissolves(f) {
		if j.KeepsGuests { // otherwise checkNoGuests refuses the node
			ps.AddNote(problem.Harmless("that cluster has no other node, and --keep-guests brings its guests along"),
				problem.CodeOtherCluster, f.Node, howto.None,
				"cluster %s, which has only this node, will be dissolved", f.Conf.ClusterName())
		}
		return
	}
	remedy := howto.Step("Remove the node from that cluster first")
	isLive := machine.LiveWith(f) > 0
	if j.Members != nil && !isLive {
		remedy = howto.Join(remedy, howto.If("If the node has already left, use --force to back up and replace its /etc/pve"))
	}
	if !j.Force {
		ps.Add(problem.CodeOtherCluster, f.Node, remedy,
			"the node already belongs to a Proxmox VE cluster (%s exists)", node.PVEConfPath)
	}
	switch {
	case isLive: // that is reported already
	case f.Runtime != nil && f.Runtime.Quorum.Quorate:
		ps.Add(problem.CodeLiveMember, f.Node,
			howto.If("If that cluster is no longer needed, stop corosync on the node", howto.Shell("systemctl stop corosync")),
			"the node is running its own Proxmox VE cluster, which has quorum")
	case j.Force:
		ps.AddNote(problem.Harmless("--force asks for this, guests have their own check, and the database is kept"),
			problem.CodeOtherCluster, f.Node, howto.None,
			"the node's /etc/pve will be replaced with the cluster's; the old database will be saved in /var/lib/pve-cluster/backup")
	}
}

// ExplainRefusedLogin changes the remedy for a login that a node has refused, if the plan stops pmxcfs there.
// That happens if sshd does not read the copy of the keys that op.SwitchPmxcfs makes. The unit of pmxcfs must not
// be started: with corosync running, an old database could replace that of the cluster.
func ExplainRefusedLogin(p *problem.Problem, plan *node.Plan) {
	stopsPmxcfs := func(s node.Step) bool {
		return (s.Do.HasOp(op.KindSwitchPmxcfs) || s.Do.HasOp(op.KindBeginPmxcfsStop)) && slices.Contains(s.Do.Nodes, p.Node)
	}
	if p.Code == problem.CodeAuth && slices.ContainsFunc(plan.Steps, stopsPmxcfs) {
		p.SetRemedy(howto.Join(
			howto.Step("The operation may have left pmxcfs stopped, which makes root's authorized_keys in /etc/pve unavailable"),
			howto.Step("At the node's console, start pmxcfs in local mode", howto.Shell("pmxcfs -l")),
			howto.Step("Then try again")))
	}
}

// WarnOfDisable warns that corosync starts at boot on a node of Proxmox VE, even if it is disabled.
func WarnOfDisable(ps *problem.Problems, n *view.Node) {
	if n.Facts.PVE != nil {
		ps.AddUndone(problem.CodeDisabled, n.Name,
			howto.If("To take the node out of the cluster until its next boot, run", howto.Tool("stop", n.Name)),
			"corosync will still start at boot, because pve-cluster.service starts it on Proxmox VE")
	}
}

// checkSameLayout refuses to mix nodes with and without Proxmox VE.
func checkSameLayout(ps *problem.Problems, facts []*node.Facts) {
	var with, without []string
	for _, f := range facts {
		if f.PVE != nil {
			with = append(with, f.Node)
		} else {
			without = append(without, f.Node)
		}
	}
	if len(with) > 0 && len(without) > 0 {
		ps.Add(problem.CodeLayout, "", howto.Step("Use Proxmox VE on all nodes or on none of them"),
			"cannot mix node types in one cluster: Proxmox VE is installed on %s but not on %s", problem.AndList(with), problem.AndList(without))
	}
}

// checkNoGuests refuses nodes that have guests. The cluster's /etc/pve replaces
// that of a node that joins.
func checkNoGuests(j *view.Joining, ps *problem.Problems, f, source *node.Facts) {
	keep := howto.If("To keep the guests, use --keep-guests with create, add or join")
	conflicts := lists.Filter(j.GuestConflicts, func(p problem.Problem) bool { return p.Node == f.Node })
	if len(conflicts) > 0 {
		keep = howto.If("To keep the guests, first resolve the node's other problems, and then use --keep-guests with create, add or join")
	}
	remedy := howto.Join(keep,
		howto.Or("Alternatively, move the guests with backup and restore, or make this node the first node of the cluster"))
	if moved := guestsMovedFrom(f, source); len(moved) > 0 {
		conflicts = nil
		remedy = howto.Join(
			howto.Step(fmt.Sprintf("These guest IDs are now in use on other cluster nodes, possibly by the same guests: %s", problem.AndList(moved))),
			howto.Step("Do not start those guests on this node"),
			howto.If("If they are the same guests, run the doctor command on this node. It shows how to move their stale configuration files away"),
			howto.Or("Otherwise, back up all guests, reinstall the node, and restore only the guests that the cluster does not have, using free IDs"))
	}
	guests := f.PVE.Guests
	if j.Members != nil {
		guests = guestsAtStake(f, source)
	}
	if len(guests) > 0 {
		ps.Add(problem.CodeGuests, f.Node, remedy,
			"the configuration of %s (%s) would be lost, because joining replaces the node's /etc/pve with the cluster's",
			problem.CountOf(len(guests), "guest"), problem.AndList(guests))
		*ps = append(*ps, conflicts...)
	}
}

// guestsMovedFrom returns the guests that a former member still lists, but that the cluster has on other nodes.
func guestsMovedFrom(f, source *node.Facts) (ids []string) {
	if source == nil || source.PVE == nil || !f.PVE.HasHadCA(source.PVE.CA) {
		return nil
	}
	for name := range source.PVE.Homes {
		for _, file := range guest.FilesOn(source.PVE, name) {
			if id := pveconf.GuestNumber(file); !node.IsHostname(f.Hostname, name) && slices.Contains(f.PVE.Guests, id) {
				ids = append(ids, id)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// warnOfLostKeys warns of login keys that stop working on a node when it joins.
// authorized_keys is in /etc/pve, which the cluster's replaces. member is a
// node that shows which keys the cluster has.
func warnOfLostKeys(ps *problem.Problems, f, member *node.Facts) {
	if member == nil || member.PVE == nil || !member.PVE.Mounted {
		return
	}
	keys, names := f.PVE.SSHKeys()
	known, _ := member.PVE.SSHKeys()
	var lost []string
	for i, key := range keys {
		if key != f.PVE.Key && names[i] != "root@"+f.Node && !slices.Contains(known, key) { // the node's own key is added to the cluster's
			lost = append(lost, names[i])
		}
	}
	if n := len(lost); n > 0 {
		noun := text.SingularOrPlural(n, "the SSH key", "the SSH keys")
		ps.AddNote(problem.Harmless("the cluster's keys work on the node afterwards, and the old ones are in the saved database"),
			problem.CodeLogin, f.Node,
			howto.Join(
				howto.Step(fmt.Sprintf("Before the node joins, add %s to /etc/pve/%s on %s", noun, node.PVEAuthorizedKeys, member.Node)),
				howto.Or(fmt.Sprintf("To grant access to this node only, add %s to its /root/.ssh/authorized_keys2 instead", noun))),
			text.SingularOrPlural(n,
				"the node's authorized_keys will be replaced with the cluster's, so the SSH key of %s will no longer be accepted",
				"the node's authorized_keys will be replaced with the cluster's, so the SSH keys of %s will no longer be accepted"),
			problem.AndList(lost))
	}
}

// HasOldDatabase reports whether pmxcfs of a new node has the database of an old cluster. That includes a former member
// which returns to guests that the cluster still has for it.
func HasOldDatabase(j *view.Joining, node string) bool {
	f := j.All.Node(node).Facts
	p := f.PVE
	return p != nil && !j.Dissolves(f) && (p.Conf.Exists || j.Members != nil && !j.KeepsGuests && len(p.Guests) > 0)
}

// StopOldDatabases ends pmxcfs on nodes that have the database of an old cluster. With it pmxcfs
// would join the cluster's, and all nodes take the database that was written most often.
func StopOldDatabases(j *view.Joining) []node.Step {
	var nodes []string
	for _, f := range j.Facts {
		if HasOldDatabase(j, f.Node) {
			nodes = append(nodes, f.Node)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "database", What: fmt.Sprintf("stop pmxcfs on %s and back up the database", problem.AndList(nodes)), Class: node.ClassStop,
		Do:   node.ActOn(nodes, op.SwitchPmxcfs(op.PmxcfsStopped)),
		Undo: append([]node.Act{node.ActOn(nodes, restorePmxcfsOps()...)}, ha.RestartActs(j, nodes)...),
	}}
}

// JoinPmxcfs makes pmxcfs of new nodes that of the cluster. In a new cluster, the database
// of the first node becomes the cluster's.
func JoinPmxcfs(j *view.Joining, nodes []string, id string, conf op.File) []node.Step {
	switch {
	case !j.All.IsPVE():
		return nil
	case j.Members != nil:
		return []node.Step{joinPmxcfs(j, "pmxcfs-"+id, conf.Hash, false, nodes)}
	case len(nodes) == 1:
		return []node.Step{joinPmxcfs(j, "pmxcfs", conf.Hash, true, nodes)}
	}
	first, others := joinPmxcfs(j, "pmxcfs", conf.Hash, true, nodes[:1]), joinPmxcfs(j, "pmxcfs-others", conf.Hash, false, nodes[1:])
	return slices.Concat([]node.Step{first}, transfer.ImportSteps(j, nodes[:1]), []node.Step{others})
}

// joinPmxcfs returns the step that makes pmxcfs of nodes that of the cluster,
// once corosync runs on them. If keeps is set, the node is the first one, and
// its database becomes the cluster's. The databases of the others are set
// aside, as pvecm does, and restored by an undo.
func joinPmxcfs(j *view.Joining, id, blob string, keeps bool, nodes []string) node.Step {
	what, how := fmt.Sprintf("replace /etc/pve on %s with the cluster's", problem.AndList(nodes)), op.JoinWithoutDatabase
	if keeps {
		what, how = fmt.Sprintf("use /etc/pve from %s for the whole cluster", problem.AndList(nodes)), op.JoinWithDatabase
	}
	var undo []node.Act
	leave := func(nodes []string, ops ...op.Op) {
		if len(nodes) > 0 {
			undo = append(undo, ha.LeaveIfVacantAct(j, nodes, append(ha.StopIfInUseOps(j, nodes), ops...)...))
		}
	}
	fresh := lists.Filter(nodes, func(name string) bool { return j.Members == nil || !HasOldDatabase(j, name) })
	leave(fresh, slices.Concat(transfer.Ops(j, fresh, op.SaveOwnGuests), restorePmxcfsOps(), transfer.Ops(j, fresh, op.ReturnOwnGuests))...)
	leave(lists.Without(nodes, fresh), op.SwitchPmxcfs(op.PmxcfsStopped)) // their own databases come back when corosync no longer runs
	before := append(ha.StopIfInUseOps(j, nodes), transfer.Ops(j, nodes, op.CheckTransfer)...)
	do := node.ActOn(nodes, slices.Concat(before, []op.Op{op.JoinPmxcfs(how, blob)}, transfer.Ops(j, nodes, op.CheckArrival))...)
	return node.Step{ID: id, What: what, Class: node.ClassStart, Do: do, Undo: undo}
}

// restorePmxcfsOps makes pmxcfs of a new node run with its database from before. The operation
// may have stopped pmxcfs without having copied the database.
func restorePmxcfsOps() []op.Op {
	return []op.Op{op.SwitchPmxcfs(op.PmxcfsAsBefore), op.SwitchPmxcfs(op.PmxcfsRunning)}
}

// AwaitWritable returns the step that waits until /etc/pve can be written on nodes
// where corosync was started. Until then Proxmox VE does not count them as
// back. There is no such step on other nodes.
func AwaitWritable(v *view.View, id string, names []string) []node.Step {
	names = lists.Filter(names, func(name string) bool {
		f := v.Nodes[v.FindNode(name)].Facts
		return f.PVE != nil && f.PVE.Mounted
	})
	if len(names) == 0 {
		return nil
	}
	return []node.Step{{
		ID: id, What: "check that /etc/pve is writable on " + problem.AndList(names), Class: node.ClassStart,
		Do: node.Act{Nodes: names, Ops: []op.Op{op.AwaitWritable()}, Soft: true},
	}}
}
