package planner

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// A node that boots with an old corosync.conf joins the others and exits, or stalls their messages: see View.OldFileDanger.
// With an old authkey too, it reaches nobody. So a rollout that a node misses also changes the key.

// keyRollouts is the number of configurations that planRekey installs at most.
const keyRollouts = 2

// lockOutAbsent is the phase that follows the last configuration of a plan. It changes the key if nodes have missed the plan,
// or if newKey is set. Nodes that cannot safely be locked out are a harm, and the key stays.
//
// planTwice calls it unless the plan has done so. A plan with long steps after its rollouts calls it before those.
func (r *rollout) lockOutAbsent() error {
	if r.isKeyDecided || r.count == 0 {
		return nil
	}
	r.isKeyDecided = true

	absent := r.absentNodes()
	if len(absent) == 0 {
		if r.newKey == nil {
			return nil
		}
		return r.planRekey(r.newKey)
	}

	if obstacle := r.findLockOutObstacle(runningVersion(r.plan), r.view.Conf); obstacle != "" {
		r.noteUnprotected(absent, obstacle)
		return nil
	}
	for _, n := range absent {
		r.plan.Notes.Warn(problem.CodeOwed, n.Name, howto.Join(advice.HowToReach(r.view, n, howto.None), advice.HowToLetInLater(n.Name)),
			"%s, so it will be locked out with a new authkey", describeMiss(r.view, n))
	}
	return r.planLockOut()
}

// planLockOut plans the change of the key that leaves the absent nodes behind.
func (r *rollout) planLockOut() error {
	key := r.newKey
	if key == nil { // no decision depends on its value
		key = make([]byte, node.KeySize)
		_, _ = rand.Read(key) // it never fails
	}

	r.locksOut, r.isKeyDecided = true, true
	r.before = r.members // new nodes are still running when the key is rolled back
	r.commitPoint, r.values = "", nil
	return r.planRekey(key)
}

// absentNodes returns the nodes of the planned nodelist that get none of the plan's files.
func (r *rollout) absentNodes() []*view.Node {
	listed := r.conf.Config().Nodes
	return lists.Filter(r.unreadNodes(), func(n *view.Node) bool { return view.HasNodeID(listed, n.Conf.ID) })
}

// unreadNodes returns the nodes that keep their old files. That includes those which are removed while they are offline.
func (r *rollout) unreadNodes() []*view.Node {
	return lists.Filter(r.view.NodesIn(view.Unreadable, view.Unreachable), func(n *view.Node) bool {
		return !n.IsRead() && !slices.Contains(r.nodes, n.Name)
	})
}

// findLockOutObstacle says why the absent nodes cannot be locked out, or must not be. It returns "" if they can.
// A node that was a member at the config_version since has one of the files in held.
func (r *rollout) findLockOutObstacle(since uint64, held ...*corosyncconf.File) string {
	if r.plan.KeepsKey {
		return "--keep-key was given"
	}

	var ps problem.Problems
	advice.CheckRekeyable(&ps, r.view, lists.Filter(r.view.NodesIn(view.Member, view.Apart, view.Stopped), func(n *view.Node) bool {
		return !slices.Contains(r.nodes, n.Name) || !view.IsActive(n) && r.plan.Blobs[r.keyHash()] != nil // it leaves, or gets the key
	}))
	planned := &view.View{Conf: r.conf}
	for _, f := range r.joining {
		withKey := *f
		withKey.Key.Exists = true
		planned.Nodes = append(planned.Nodes, view.Node{Name: f.Node, Conf: &corosyncconf.Node{}, Facts: &withKey})
	}
	if len(ps) == 0 {
		advice.CheckRekeyable(&ps, planned, nil)
	}

	switch {
	case len(ps) > 0:
		return ps[0].Message
	case r.mayLeakKey():
		return "csync2 could copy a new authkey to a removed node"
	case len(r.members) == 0 || r.plan.StopsAll():
		return "the authkey can be rotated only while corosync keeps running"
	case len(r.chooseOrder(r.conf).losses) > 0:
		return "the reload for a new authkey would cause a loss of quorum"
	}

	for _, conf := range held {
		if obstacle := cmp.Or(r.findOwnQuorum(conf), r.findFrozenArbiter(conf)); obstacle != "" {
			return obstacle
		}
	}
	return cmp.Or(r.findUnknownFile(since), findActingPacemaker(r.view, view.NamesOf(r.unreadNodes())))
}

// runningVersion returns the highest config_version that corosync ran when a plan was made.
func runningVersion(p *node.Plan) uint64 {
	version := uint64(0)
	for _, was := range p.Seen {
		version = max(version, was.Version)
	}
	return version
}

// findUnknownFile names an absent node that left before a config_version and has kept a valid key, or returns "". Nothing is
// known of what its file would let it do.
func (r *rollout) findUnknownFile(since uint64) string {
	for _, n := range r.absentNodes() {
		if last := r.view.LastVersion(n.Conf.ID); last > 0 && last < since && !r.view.LocksOut(last) {
			return n.Name + " has missed an earlier change, and might get quorum with its older corosync.conf"
		}
	}
	return ""
}

// findFrozenArbiter says how absent nodes with the file conf would stop the arbiter from voting, or returns "". They need no
// authkey to reach it, and with ffsplit it decides nothing while its clients list different node ids.
func (r *rollout) findFrozenArbiter(conf *corosyncconf.File) string {
	old, planned := conf.Config(), r.conf.Config()
	usesFFSplit := func(c corosyncconf.Config) bool {
		return c.Quorum.Device != nil && c.Quorum.Device.Algorithm == "ffsplit"
	}
	if !usesFFSplit(old) || !usesFFSplit(planned) || slices.Equal(lists.SortedSet(idsOf(old.Nodes)), lists.SortedSet(idsOf(planned.Nodes))) {
		return ""
	}
	return "the old nodelist on " + problem.NamesOrCount(view.NamesOf(r.absentNodes())) + " would keep the quorum device from deciding"
}

// mayLeakKey reports whether csync2 is in use, and nodes have left with the key. The absent nodes may still list those as hosts.
func (r *rollout) mayLeakKey() bool {
	parked := view.ParkedIn(r.conf)
	isRemoved := func(name string) bool {
		return !slices.ContainsFunc(parked, func(e view.ParkedEntry) bool { return e.Label() == name })
	}
	usesCsync2 := func(f *node.Facts) bool {
		hosts, err := r.view.Csync2Hosts(f)
		return len(hosts) > 0 || err != nil
	}
	haveNodesLeft := slices.ContainsFunc(r.leaving, isRemoved) || len(formerKeyHolders(r.view)) > 0
	return haveNodesLeft && slices.ContainsFunc(r.view.ReachedFacts(), usesCsync2)
}

// findOwnQuorum says how the unread nodes could have quorum with the file conf, or returns "". With the cluster's key, they
// would at least exit when they meet the others. With another key, the split brain would last.
func (r *rollout) findOwnQuorum(conf *corosyncconf.File) string {
	model, names := r.view.QuorumModel(), view.NamesOf(r.unreadNodes())
	mayRun := view.NamesOf(r.absentNodes()) // the admin has declared the others dead, so they can only boot
	who, own := problem.NamesOrCount(names), text.SingularOrPlural(len(names), "its own", "their own")
	switch unknown := model.Unmodelled(); {
	case model.MayGainQuorumAlone(conf, names, false):
		return fmt.Sprintf("%s would have quorum on %s", who, own)
	case model.MayKeepQuorumAlone(conf, mayRun, false):
		return fmt.Sprintf("%s may still be running with quorum in a separate partition", problem.NamesOrCount(mayRun))
	case model.MayGainQuorumAlone(conf, names, true), model.MayKeepQuorumAlone(conf, mayRun, true):
		return fmt.Sprintf("%s could get quorum from the quorum device", who)
	case len(unknown) > 0:
		return fmt.Sprintf("%s might get quorum on %s with %s", who, own, problem.AndList(unknown))
	}
	return ""
}

// findActingPacemaker says how Pacemaker on nodes could act without quorum, or returns "". It would start every resource, and
// fence the members, which it has never seen.
func findActingPacemaker(v *view.View, names []string) string {
	who := problem.NamesOrCount(names)
	mayStartPacemaker := func(f *node.Facts) bool { return pacemaker.Runs(f) || f.CIB && f.Units[pacemaker.Unit].Enabled }
	switch contact := pacemaker.Contact(v); {
	case contact != nil && contact.Facts.Pacemaker.ActsWithoutQuorum:
		return fmt.Sprintf("Pacemaker on %s would act without quorum (no-quorum-policy=%s)", who, contact.Facts.Pacemaker.NoQuorumPolicy)
	case contact == nil && slices.ContainsFunc(v.ReachedFacts(), mayStartPacemaker):
		return fmt.Sprintf("Pacemaker on %s might act without quorum, and no member reports its no-quorum-policy", who)
	}
	return ""
}

// noteUnprotected adds the harm of nodes that miss a change and keep a valid key.
func (r *rollout) noteUnprotected(absent []*view.Node, obstacle string) {
	v := r.view
	for _, n := range absent {
		danger, later := v.OldFileDanger(), advice.SyncFirst(n.Name)
		if v.LacksVersion(n) {
			danger = "its file has no config_version, so corosync will start with the old settings and rejoin if they allow it"
		}
		if v.LacksVersion(n) || v.StateOf(n) != view.Unreachable {
			later = howToSyncLater()
		}

		remedy := howto.Join(advice.HowToReach(v, n, howto.Step("Bring the node back online first")),
			howto.Say("If you continue without it, update it later as follows."), later)
		r.plan.Notes.AddHarm(problem.Outage, problem.CodeOwed, []string{n.Name}, n.Name, remedy,
			"%s, and cannot be locked out (%s)%s", describeMiss(v, n), obstacle, text.OrNothing("; ", danger))
	}

	if r.newKey != nil {
		r.plan.Notes.AddUndone(problem.CodeKeyOwed, "",
			howto.Step("Rotate the authkey once all nodes are reachable", howto.Tool("key", "rotate")),
			"the authkey known to %s will not be rotated, because %s %s unreachable",
			problem.AndList(r.leaving), problem.AndList(view.NamesOf(absent)), text.SingularOrPlural(len(absent), "is", "are"))
	}
}

func howToSyncLater() howto.Remedy {
	return howto.If("When the node is reachable again, update its configuration", howto.Tool("conf", "sync"))
}

// describeMiss says that a node will miss the change, and why.
func describeMiss(v *view.View, n *view.Node) string {
	if v.StateOf(n) == view.Unreachable {
		return "the node is offline and will not receive the new corosync.conf"
	}
	return fmt.Sprintf("the node will not receive the new corosync.conf (%s)", problem.OfNode(n.Name, n.Err).Message)
}

// lockOutAfterSync is lockOutAbsent for conf sync, which plans its own rollout. That gives nodes the file conf, and uses the
// versions up to highest.
func (r *rollout) lockOutAfterSync(nodes []string, conf *corosyncconf.File, highest uint64) error {
	r.nodes, r.conf, r.linksBefore = nodes, conf, r.linksAfter
	r.version, r.back, r.top = highest, highest+2*keyRollouts, highest+2*keyRollouts

	synced := len(r.plan.Steps)
	err := r.lockOutAbsent()
	if r.locksOut { // the rollback of the sync has a lower version than the new key
		view.ThenCommit("the nodes have the same corosync.conf", r.plan.Steps[:synced]...)
	}
	return err
}

// warnOfAbsent names the nodes that a sync without a reload leaves out. They miss nothing new.
func (sy *syncing) warnOfAbsent(p *node.Plan, source *corosyncconf.File) {
	v, listed := sy.view, sy.withIDs(source).Config().Nodes
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && !n.IsRead() && view.HasNodeID(listed, n.Conf.ID) {
			later := howToSyncLater()
			if last := v.LastVersion(n.Conf.ID); last > 0 && last < source.ConfigVersion() && !v.LocksOut(last) {
				later = advice.SyncFirst(n.Name)
			}
			p.Notes.Warn(problem.CodeOwed, n.Name, howto.Join(advice.HowToReach(v, n, howto.None), later),
				"the node will be skipped and will keep its corosync.conf: %s", problem.OfNode(n.Name, n.Err).Message)
		}
	}
}

// LeftBehindBy returns the offline nodes that have missed a config_version of a plan which has failed, and are not locked out.
// v is the cluster after the rollback.
func LeftBehindBy(failed *node.Plan, v *view.View) []string {
	version := v.Conf.ConfigVersion()
	for _, was := range failed.Seen {
		if was.Quorate && was.Version >= version {
			return nil
		}
	}
	if v.LocksOut(version - min(version, keyRollouts)) { // the last change was a new key
		return nil
	}

	return view.NamesOf(lists.Filter(v.NodesIn(view.Unreadable, view.Unreachable), func(n *view.Node) bool {
		return !n.IsRead() && v.LastVersion(n.Conf.ID) != version
	}))
}

// LockOutAfter plans a new key that locks out the nodes of LeftBehindBy. The error, if any, is Problems.
func LockOutAfter(failed *node.Plan, v *view.View) (*node.Plan, error) {
	v = v.WithNodeIDs()
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	held, err := filesInstalledBy(failed)
	if err != nil {
		ps.Add(problem.CodeOwed, "", howto.None, "%v", err)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}

	return planTwice(func(rollouts int) (*rollout, error) {
		r := newRollout(v, v.NewPlan(), rollouts)
		r.plan.Command, r.plan.KeepsKey = failed.Command+" (lock-out after its rollback)", failed.KeepsKey
		if obstacle := r.findLockOutObstacle(runningVersion(failed), append(held, v.Conf)...); obstacle != "" {
			return nil, problem.Refusal(problem.CodeOwed, "", howto.None, "%s", obstacle)
		}
		return r, r.planLockOut()
	})
}

// filesInstalledBy returns every corosync.conf that a plan or its rollback installs. A node that has dropped out may have any of them.
func filesInstalledBy(p *node.Plan) ([]*corosyncconf.File, error) {
	var hashes []string
	for _, act := range slices.Concat(p.StepActs(), p.UndoActs()) {
		for _, o := range act.Ops {
			if o.Installs(node.ConfPath) {
				hashes = append(hashes, o.Blob)
			}
		}
	}

	var files []*corosyncconf.File
	for _, hash := range lists.SortedSet(hashes) {
		text, isKnown := p.Blobs[hash]
		f, err := corosyncconf.Parse(node.ConfPath, text)
		if !isKnown || err != nil {
			return nil, errors.New("a corosync.conf of the failed operation cannot be read")
		}
		files = append(files, f)
	}
	return files, nil
}
