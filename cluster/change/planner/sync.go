package planner

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// SyncSpec is what conf sync was asked for.
type SyncSpec struct {
	From string // the node, by name or id, whose file is right; "": the file that the quorate partition runs is right
}

// withSource returns the request with the source that the nodes' records show, if there is no quorate partition to go by.
func (s SyncSpec) withSource(v *view.View) SyncSpec {
	if s.From == "" && !v.IsQuorate() && len(v.Outdated()) > 0 && v.AsIfUpdated().HaveOneFile() {
		s.From = v.CurrentNode().Name
	}
	return s
}

// Sync plans that every reached node gets the cluster's corosync.conf and
// key. This is for nodes that were down during a change, and for files that
// were changed by hand. key is the cluster's authkey.
//
// If all members run that configuration already, only files are put in place.
// Otherwise one reload, under a new config_version, makes them run it. A plan
// without steps means that all nodes are equal.
func Sync(s SyncSpec, v *view.View, key []byte) (*node.Plan, error) {
	var ps problem.Problems
	if !checkAnswers(&ps, v) {
		return nil, ps
	}

	s = s.withSource(v)
	if p, err := syncWithRestart(s, v, key); p != nil || err != nil {
		return p, err
	}

	sy := newSyncing(v)
	source := sy.chooseSource(&ps, s.From)
	if source == nil {
		return nil, ps
	}

	source, err := sy.withOwnVersion(source)
	if err != nil {
		return nil, err
	}

	sy.chooseNodes(&ps, source, key)
	newVotes{view: v, after: sy.withIDs(source).Config()}.check(&ps)
	checkWatchdogs(&ps, v, source, nil)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	p := v.NewPlan()
	p.Notes = ps
	p.Quorum = v.UnchangedQuorum(sy.withIDs(source).Config())
	if sy.reload {
		sy.planKey(p, key)
		err = sy.planReload(p, source)
		advice.WarnMixedVersions(v, p)
	} else {
		sy.planFiles(p, source, key)
	}

	WarnOfManagedConf(p, source)
	return p, err
}

// syncing is the state of Sync while it plans.
type syncing struct {
	view   *view.View
	parts  []*view.Partition
	runs   []*view.Node    // members of the main partition: one for each different file that runs there
	from   string          // a node that has the chosen file
	nodes  []string        // nodes that are to have the files
	confs  []string        // those of nodes whose corosync.conf is different
	keys   []string        // those of nodes whose key is different
	reload bool            // a member runs another configuration, so a reload is needed
	edits  []view.Unloaded // what the members have to load
}

func newSyncing(v *view.View) *syncing {
	sy := &syncing{view: v, parts: view.Partitions(v)}
	if sy.mainPartition() == nil {
		return sy
	}

	for _, n := range view.WithoutUnversioned(sy.mainPartition().Seen) {
		if !view.IsRunningOwnFile(n.Facts) {
			continue
		}
		switch i := slices.IndexFunc(sy.runs, func(o *view.Node) bool { return view.FileID(o.Facts) == view.FileID(n.Facts) }); {
		case i < 0:
			sy.runs = append(sy.runs, n)
		case sy.runs[i].Facts.Conf.SameAs != "": // of equivalent files, the commonest is copied
			sy.runs[i] = n
		}
	}
	return sy
}

// withIDs returns a copy of a file that has the ids which corosync derives.
func (sy *syncing) withIDs(f *corosyncconf.File) *corosyncconf.File {
	with := f.Clone()
	if sy.view.WriteNodeIDs(with) != nil {
		return f
	}
	return with
}

// mainPartition returns the partition that speaks for the cluster, or nil if
// there is none.
func (sy *syncing) mainPartition() *view.Partition {
	if len(sy.parts) == 0 {
		return nil
	}
	return sy.parts[0]
}

// chooseSource returns the configuration that all nodes are to have, or nil if
// it finds a problem.
func (sy *syncing) chooseSource(ps *problem.Problems, from string) *corosyncconf.File {
	if from != "" {
		sy.from = from
		return fileOf(sy.view, ps, from)
	}

	remedy := howto.Join(
		howto.Step("Find out which node has the correct corosync.conf", howto.Tool("status")),
		howto.Step("Then synchronize from that node", howto.Tool("conf", "sync", "--from", "NODE")),
	)
	if sy.mainPartition() == nil || !sy.mainPartition().IsQuorate() {
		ps.Add(problem.CodeNotQuorate, "", remedy,
			"cannot determine which corosync.conf is correct: no partition is quorate")
		return nil
	}
	if rivals := sy.rivalsWithQuorum(); len(rivals) > 0 {
		ps.Add(problem.CodeConfigDrift, "",
			howto.Join(howto.Step("First reconnect the partitions, or stop corosync on the side that has the wrong file"), remedy),
			"%s and %s are both quorate, but have different corosync.conf files with the same config_version",
			sy.runs[0].Name, rivals[0].Name)
		return nil
	}

	if len(sy.runs) == 1 {
		sy.from = sy.runs[0].Name
		return sy.runs[0].Facts.Conf.File
	}
	if sy.view.SyncSource() != nil {
		remedy = advice.HowToSync(sy.view, "corosync.conf")
	}
	if len(sy.runs) == 0 {
		ps.Add(problem.CodeConfigPending, "", remedy,
			"corosync.conf has been modified on every member since corosync loaded it")
	} else {
		ps.Add(problem.CodeConfigDrift, "", remedy,
			"%s and %s have different corosync.conf files, although both match the running config_version", sy.runs[0].Name, sy.runs[1].Name)
	}
	return nil
}

// rivalsWithQuorum returns the nodes of other partitions with quorum that have another file under the same
// config_version. With two_node, both sides of a split have quorum.
func (sy *syncing) rivalsWithQuorum() (rivals []*view.Node) {
	if len(sy.runs) == 0 {
		return nil
	}

	own := sy.runs[0].Facts.Conf
	for _, p := range sy.parts[1:] {
		for _, n := range p.Seen {
			c := n.Facts.Conf
			hasOtherFile := view.IsRunningOwnFile(n.Facts) && view.FileID(n.Facts) != view.FileID(sy.runs[0].Facts) &&
				c.File.ConfigVersion() == own.File.ConfigVersion()
			if hasOtherFile && p.IsQuorate() {
				rivals = append(rivals, n)
			}
		}
	}
	return rivals
}

// fileOf returns the corosync.conf of a node, given by its name or id. It returns nil if that
// file cannot be the cluster's.
func fileOf(v *view.View, ps *problem.Problems, name string) *corosyncconf.File {
	i := v.FindNode(name)
	if i < 0 {
		advice.RefuseUnknownNode(ps, v, name)
		return nil
	}

	n := &v.Nodes[i]
	if n.Facts == nil {
		*ps = append(*ps, problem.OfNode(n.Name, n.Err))
		return nil
	}

	files := advice.NewFileChecker(v)
	switch files.Verdict(n.Facts) {
	case view.FileMissing, view.FileDefault, view.FileInvalid:
		p := files.Problem(n)
		p.SetRemedy(howto.Step("Choose a different source node, or fix corosync.conf on this one"))
		*ps = append(*ps, *p)
		return nil
	}
	return n.Facts.Conf.File
}

// chooseNodes finds out which nodes need the file or the key, and reports what
// prevents the sync.
func (sy *syncing) chooseNodes(ps *problem.Problems, source *corosyncconf.File, key []byte) {
	want := node.Hash(source.Bytes())
	listed := sy.withIDs(source).Config().Nodes
	for i := range sy.view.Nodes {
		n := &sy.view.Nodes[i]
		isListed := n.Conf != nil && view.HasNodeID(listed, n.Conf.ID)
		if !sy.checkGetsFiles(ps, n, isListed) {
			continue
		}
		sy.nodes = append(sy.nodes, n.Name)
		if n.Facts.Conf.Hash != want {
			sy.confs = append(sy.confs, n.Name)
		}
		if len(key) > 0 && hasOtherKey(n, node.Hash(key)) {
			sy.keys = append(sy.keys, n.Name)
		}

		isAnswering := view.IsActive(n) && n.Facts.Runtime.Err == nil
		if isAnswering && n.Facts.SeenState().Version != source.ConfigVersion() {
			sy.reload = true
		}
	}

	if sy.mainPartition() != nil && (len(sy.runs) != 1 || sy.runs[0].Facts.Conf.Hash != want) {
		sy.reload = true // this file is not the one that runs, even if it has the same version
	}
	if main := sy.mainPartition(); main != nil {
		sy.edits = view.FindUnloaded(sy.view, main.Seen, source)
	}
	if len(sy.edits) > 0 {
		sy.reload = true
	}

	if sy.reload {
		sy.checkReload(ps, source)
	}
}

// checkGetsFiles reports whether a node is to have the same files as the others, and adds the
// reason to ps if not. isListed says whether the chosen configuration lists the node.
func (sy *syncing) checkGetsFiles(ps *problem.Problems, n *view.Node, isListed bool) bool {
	if n.Facts == nil {
		return false
	}
	if !isListed {
		checkUnlisted(n, ps)
		return false
	}
	if !advice.CheckUsable(n, ps) {
		return false
	}
	if sy.view.IsNewMachine(n) {
		*ps = append(*ps, sy.view.NewMachine(n).AsUndone())
		return false
	}

	machine.CheckCorosync(ps, n.Facts, n.Name)
	return true
}

// checkUnlisted refuses to continue without a member that the configuration does not list.
func checkUnlisted(n *view.Node, ps *problem.Problems) {
	if view.IsActive(n) && n.Conf != nil {
		ps.Add(problem.CodeUnknownMember, n.Name,
			howto.Join(
				howto.Step("Remove the node from the cluster first", howto.Tool("delnode", n.Name)),
				howto.Or("Alternatively, choose a different source node"),
			),
			"the node is a cluster member, but is not listed in the source corosync.conf")
		return
	}
	ps.AddNote(problem.Harmless("the machine is no node of this cluster, and is left alone"), problem.CodeEditedConfig, n.Name,
		howto.Join(howto.Step("Add the node", howto.Tool("add", n.Name)),
			howto.Or("Alternatively, remove it", howto.Tool("delnode", n.Name))),
		"skipping this node: it is not listed in the source corosync.conf")
}

// checkReload refuses a reload that would cut off members, or that would not activate
// the source file.
func (sy *syncing) checkReload(ps *problem.Problems, source *corosyncconf.File) {
	advice.CheckRingNames(ps, sy.view)
	separatedNodes := lists.Filter(sy.keys, func(name string) bool { return view.IsActive(sy.view.Node(name)) })
	switch {
	case len(sy.parts) > 1:
		ps.Add(problem.CodePartition, "", advice.HowToEndSplit(sy.view),
			"the cluster is split into %d partitions with different configurations", len(sy.parts))
	case len(separatedNodes) > 0 && (sy.view.NeedsKeyFile(sy.view.Conf) || sy.view.NeedsKeyFile(source)):
		ps.Add(problem.CodeKeyDrift, "",
			howto.Step("Stop corosync on "+problem.AndList(separatedNodes)+" first, then run this command again",
				howto.Tool(append([]string{"stop"}, separatedNodes...)...)),
			"a reload would disconnect %s because of an authkey mismatch", problem.AndList(separatedNodes))
	}

	if len(sy.runs) == 1 { // it is known which file runs
		halfAdded, _ := sy.view.HalfAdded()
		for _, c := range corosyncconf.Compare(sy.withIDs(sy.runs[0].Facts.Conf.File), sy.withIDs(source), sy.view.Release()) {
			if c.Effect > corosyncconf.Reload || c.Node && len(halfAdded) == 0 {
				ps.Add(problem.CodeNeedsRestart, "",
					howto.Join(
						howto.Step("To revert the file, synchronize without --from", howto.Tool("conf", "sync")),
						howto.Or("To make this kind of change, use the link, add and delnode commands, or run",
							howto.Tool("conf", "set", "--restart", "PATH", "VALUE")),
					),
					"%s: a reload is not enough to apply this change (required action: %s)", c.Words, c.Effect)
			}
		}
	}
	if !ps.HasCode(problem.CodeNeedsRestart, "") {
		sy.checkEdits(ps)
	}

	for _, n := range sy.view.Nodes {
		if noAnswer := n.Facts.NoAnswer(); noAnswer != nil && n.Conf != nil { // it may have a partition of its own
			*ps = append(*ps, *noAnswer)
		}
		if !n.IsRead() && sy.view.StateOf(&n).IsInPartition() {
			p := problem.OfNode(n.Name, n.Err)
			p.Message = "this member is unreachable and would reload its old corosync.conf: " + p.Message
			*ps = append(*ps, p)
		}
	}
}

// checkEdits refuses a reload that is not enough for an edit that no member has loaded, or
// that would take a running member off the nodelist.
func (sy *syncing) checkEdits(ps *problem.Problems) {
	if len(sy.edits) != 1 || len(sy.edits[0].Nodes) < len(sy.mainPartition().Seen) {
		return // some members run the file, and the others are behind
	}

	u := sy.edits[0]
	if slices.ContainsFunc(u.Changes, func(c corosyncconf.Change) bool { return c.Node }) {
		advice.CheckNodeIDs(ps, sy.view.WithNodeIDs())
	}
	if u.IsReloadable() {
		return
	}

	p := beyondReloadProblem(sy.view, u)
	p.Code = problem.CodeNeedsRestart
	// restart refuses while the files differ, or have a version that does not run. Then the
	// reload has to come first.
	if !u.SplitsCluster() && len(view.SyncedMembers(sy.view)) < len(u.Nodes) {
		p = p.AsUndone()
	}
	*ps = append(*ps, p)
}

// isVersionAmbiguous reports whether a node of a stopped cluster has another usable file under the
// same config_version. An offline node could join with that file. On Proxmox VE, the file in /etc/pve
// decides what a version stands for.
func (sy *syncing) isVersionAmbiguous(source *corosyncconf.File) bool {
	version := source.ConfigVersion()
	hash := node.Hash(source.Bytes())
	if sy.mainPartition() != nil || sy.view.IsPVE() || version == 0 {
		return false
	}

	return slices.ContainsFunc(sy.view.Nodes, func(n view.Node) bool {
		if n.Conf == nil || n.Facts == nil || n.Facts.Conf.File == nil {
			return false
		}
		c := n.Facts.Conf
		isRival := c.File.ConfigVersion() == version && c.Hash != hash
		return isRival && c.Err == nil && view.FirstRefusal(c.File, n.Facts) == nil
	})
}

// withOwnVersion returns the configuration that the nodes get. Normally that is the source file. If its version
// is ambiguous, or pmxcfs would replace it by the file that it has itself, it gets a higher
// version.
func (sy *syncing) withOwnVersion(source *corosyncconf.File) (*corosyncconf.File, error) {
	if !pve.HasNewerConf(sy.view, source) && !sy.isVersionAmbiguous(source) {
		return source, nil
	}
	return setVersion(source.Clone(), sy.view.HighestVersion()+1)
}

// planKey plans that nodes with a missing or different key get the cluster's.
func (sy *syncing) planKey(p *node.Plan, key []byte) {
	if len(sy.keys) > 0 {
		p.Steps = append(p.Steps, node.Step{
			ID: "key", What: "copy the cluster's authkey to " + problem.AndList(sy.keys), Class: node.ClassSwitch,
			Do:   node.ActOn(sy.keys, p.KeyFile(key).Put()),
			Undo: []node.Act{node.ActOn(sy.keys, op.RestoreUnlessUsed(node.KeyPath, "corosync"))},
		})
	}
}

// planFiles plans that nodes get the files that the members run already. A node
// that boots meanwhile becomes a member with them, and keeps them if this is
// undone.
func (sy *syncing) planFiles(p *node.Plan, source *corosyncconf.File, key []byte) {
	sy.planConfCopy(p, source)
	sy.planKey(p, key) // second, so that a locked-out node which boots in between stays out
	pve.SyncConf(sy.view, p, source)
	sy.warnOfAbsent(p, source)
}

// planConfCopy plans that the nodes with another corosync.conf get source.
func (sy *syncing) planConfCopy(p *node.Plan, source *corosyncconf.File) {
	p.Diff += sy.diffOverwritten(sy.confs, source)
	if len(sy.confs) > 0 {
		file := p.ConfFile(source)
		p.Steps = append(p.Steps, node.Step{
			ID:    "conf",
			What:  fmt.Sprintf("copy corosync.conf (version %d) to %s", source.ConfigVersion(), problem.AndList(sy.confs)),
			Class: node.ClassSwitch,
			Do:    node.ActOn(sy.confs, file.Test(), file.Put(), sy.view.RememberIDs(source, sy.view.UsedIDs().Version)),
			Undo:  []node.Act{node.ActOn(sy.confs, op.RestoreUnlessUsed(node.ConfPath, "corosync"))},
		})
	}
}

// diffOverwritten returns what changes in the files of some nodes.
func (sy *syncing) diffOverwritten(names []string, with *corosyncconf.File) string {
	var diff string
	for _, name := range names {
		diff += corosyncconf.UnifiedDiff(name+":"+node.ConfPath, node.ConfPath, sy.view.Node(name).Facts.Conf.Bytes, with.Bytes())
	}
	return diff
}

// planReload plans that every node gets the file under a new version, and that
// every member runs it. The nodes may have had different files, so there is no
// common state to restore. An undo puts the same content on every node, under a
// still higher version.
func (sy *syncing) planReload(p *node.Plan, source *corosyncconf.File) error {
	v := sy.view
	is, again := source.Clone(), source.Clone()
	for i, f := range []*corosyncconf.File{is, again} {
		if err := v.WriteNodeIDs(f); err != nil {
			return err
		}
		if err := f.SetConfigVersion(max(v.HighestVersion(), source.ConfigVersion()) + 1 + uint64(i)); err != nil {
			return fmt.Errorf("failed to edit corosync.conf: %w", err)
		}
	}

	r := newRollout(v, p, 1)
	r.count = 1
	if len(sy.runs) == 1 {
		r.conf = sy.runs[0].Facts.Conf.File
	}
	if err := r.prepareLinks(nil, is); err != nil {
		return err
	}

	r.commitPoint = "the nodes have the same corosync.conf" // the undo of the reload finishes it
	chosen := r.chooseOrder(is)
	do := r.reloadAct(r.members, "", r.confIsLoaded(is), chosen.forward...)
	do.Carry = carryingLinks(r.members, r.linksBefore, r.linksAfter)
	hasOwnFile := func(name string) bool { return !v.HasClusterFile(v.Node(name).Facts) }
	p.Diff = corosyncconf.UnifiedDiff(node.ConfPath, node.ConfPath+".new", v.Conf.Bytes(), is.Bytes()) +
		sy.diffOverwritten(lists.Filter(sy.confs, hasOwnFile), is)
	after := r.tallyWith(is.Config(), r.members)
	p.Quorum.After = view.QuorumPoint(after)
	view.NoteLowest(r.plan, after)
	if err := r.checkOrder("load this configuration on all members", chosen); err != nil {
		return sy.withColdSync(problem.ProblemsOf(err))
	}

	file, back := p.ConfFile(is), p.ConfFile(again)
	do.Conf = file.Hash
	phase := fmt.Sprintf("load the same corosync.conf on all nodes as version %d", is.ConfigVersion())
	p.Steps = append(p.Steps,
		node.Step{
			ID: "stage-1", What: "validate corosync.conf", Class: node.ClassPrepare, Phase: phase,
			Do: node.ActOn(sy.nodes, v.RememberIDs(is, again.ConfigVersion()), back.Test(), file.Test()),
		},
		node.Step{
			ID: "swap-1", What: "install the new corosync.conf", Class: node.ClassSwitch, Phase: phase,
			Do:   node.ActOn(sy.nodes, file.Put()),
			Undo: []node.Act{node.ActOn(sy.nodes, file.TakeBack(""))},
		},
	)
	reload := node.Step{
		ID: "reload-1", What: "reload corosync on all members", Class: node.ClassReload,
		Do: do,
		Undo: append([]node.Act{
			node.ActOn(sy.nodes, back.Put()),
			node.ActOn(node.MemberNames(r.members), op.StartUnit("corosync")),
			r.reloadAct(r.members, back.Hash, r.confIsLoaded(again), chosen.back...),
		}, r.publishActs(back.Hash)...),
	}
	p.Steps = append(p.Steps, view.InPhase(phase, r.withPublish(reload, file.Hash, "")...)...)
	if len(sy.edits) > 0 {
		p.Changes = sy.edits[0].Changes
	}
	r.nodes, r.conf = sy.nodes, is
	r.noteAbsentNodes()
	return nil
}

// withColdSync adds a last resort to the refusal of a reload for lack of votes. The missing nodes may be unable to join
// until the members have reloaded.
func (sy *syncing) withColdSync(refusals problem.Problems) problem.Problems {
	reached := view.NamesOf(lists.Filter(sy.view.NodesIn(view.Member, view.Apart, view.Stopped), (*view.Node).IsRead))
	if len(reached) < len(sy.view.Names()) && !sy.view.QuorumModel().HasQuorumAfterColdStart(reached, false) { // the outage would last
		return refusals
	}

	copyFiles := howto.Tool("conf", "sync", "--from", sy.from)
	if len(sy.confs)+len(sy.keys) == 0 {
		copyFiles = howto.NoCommand
	}
	coldSync := howto.OrIf("If the missing nodes cannot join, restart the whole cluster with this configuration, which causes an outage",
		howto.Tool("stop", "--all"), copyFiles, howto.Tool("start", "--all"))
	for i, p := range refusals {
		refusals[i].SetRemedy(howto.Join(p.Remedy, coldSync))
	}
	return refusals
}

// SyncKey reads the authkey that all nodes are to have. It comes from the
// running members, or from the node whose file is right. The result is nil if
// there is no key.
func SyncKey(ctx context.Context, s SyncSpec, v *view.View, nodes map[string]node.Node) ([]byte, error) {
	s = s.withSource(v)
	i := v.FindNode(s.From)
	if s.From == "" || i < 0 {
		if err := checkMembersShareKey(v); err != nil {
			return nil, err
		}
		return SharedKey(ctx, v, nodes)
	}

	n := &v.Nodes[i]
	hasReadableKey := n.Facts != nil && n.Facts.Key.Exists && n.Facts.UID == 0
	if !hasReadableKey {
		return nil, nil
	}
	if view.UsesInlineKey(v.Conf) && view.UsesInlineKey(n.Facts.Conf.File) {
		return nil, nil
	}
	if err := checkKeyOfOutsider(v, n); err != nil {
		return nil, err
	}

	key, err := nodes[n.Name].Key(ctx)
	return key, node.WrapError(n.Name, err)
}

// checkMembersShareKey refuses a main partition whose members have different key files.
func checkMembersShareKey(v *view.View) error {
	main := newSyncing(v).mainPartition()
	if main == nil || !v.NeedsKeyFile(v.Conf) {
		return nil
	}

	hashes := map[string]bool{}
	for _, n := range main.Seen {
		if n.Facts.Knows(node.PartKey) {
			hashes[n.Facts.Key.Hash] = true
		}
	}

	if len(hashes) <= 1 {
		return nil
	}

	return problem.Refusal(problem.CodeKeyDrift, "", advice.HowToSyncKey(v),
		"cannot determine which authkey is correct: the members have different keys")
}

// checkKeyOfOutsider refuses to spread the key of a node outside the main partition, if the members
// run with another key. Each member that restarted would drop out.
func checkKeyOfOutsider(v *view.View, n *view.Node) error {
	main := newSyncing(v).mainPartition()
	if main == nil || !v.EffectiveConfig().Totem.Encrypted() {
		return nil
	}
	if len(main.IDs) <= 1 || slices.Contains(main.Seen, n) || !n.Facts.Knows(node.PartKey) {
		return nil
	}

	differs := func(m *view.Node) bool { return hasOtherKey(m, n.Facts.Key.Hash) }
	if !slices.ContainsFunc(main.Seen, differs) {
		return nil
	}

	return problem.Refusal(problem.CodeKeyDrift, n.Name,
		howto.Step("First copy the cluster's authkey to the node, then synchronize again with that node as the source",
			advice.SyncCommand(v), howto.Tool("conf", "sync", "--from", n.Name)),
		"the node's authkey differs from the one that the members are using")
}

// hasOtherKey reports whether a node is known to lack the key with this hash. If its key could not be
// read, Sync refuses for that reason instead.
func hasOtherKey(n *view.Node, hash string) bool {
	return n.Facts.Knows(node.PartKey) && n.Facts.Key.Hash != hash
}
