package planner

import (
	"context"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/internal/lists"
)

// This file brings back outdated nodes: they stop, get the cluster's files, and start.

// StartConnected is Start that also brings back outdated nodes. It reads the key from nodes. If that is nil, the
// plan is only for showing.
func StartConnected(ctx context.Context, s ServiceSpec, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
	if newer := nodesWithNewerFile(v, v.Conf.ConfigVersion()); len(newer) > 0 && !v.IsQuorate() && !s.All { // Start checks all files
		return nil, problem.Refusal(problem.CodeConfigDrift, newer[0].Name, advice.WhoseFile(v),
			"the node has a newer corosync.conf than the others, and nothing shows whether the cluster has used it")
	}

	outdated := v.Outdated()
	if len(outdated) == 0 {
		return Start(s, v)
	}

	chosen := ChooseNodes(s, &problem.Problems{}, v, "start") // Start reports what is wrong with the request
	returning := lists.Filter(outdated, func(n *view.Node) bool { return view.IsAmong(chosen, n.Name) })
	if left := lists.Without(settledOutdated(v, outdated), view.NamesOf(chosen)); len(left) > 0 && !v.IsQuorate() {
		return nil, problem.Refusal(problem.CodeBehind, "", advice.HowToUpdate(slices.Concat(view.NamesOf(chosen), left)...),
			"corosync is running on %s with an outdated corosync.conf, and would keep using it", problem.NamesOrCount(left))
	}

	back := newReturn(v, returning)
	if len(returning) == 0 {
		return back.plan(s, &node.Plan{})
	}

	current, sy := v.CurrentNode(), &syncing{view: v}
	for _, n := range returning {
		if n.Facts.Conf.Hash != current.Facts.Conf.Hash {
			sy.confs = append(sy.confs, n.Name)
		}
		if v.HaveDifferentKeys([]*view.Node{n, current}) {
			sy.keys = append(sy.keys, n.Name)
		}
	}

	var key []byte
	if len(sy.keys) > 0 && nodes[current.Name] != nil {
		var err error
		if key, err = nodes[current.Name].Key(ctx); err != nil {
			return nil, node.WrapError(current.Name, err)
		}
	}

	files := v.NewPlan()
	sy.planConfCopy(files, current.Facts.Conf.File)
	sy.planKey(files, key)
	return back.plan(s, files)
}

// nodesWithNewerFile returns the listed nodes whose corosync.conf has a higher config_version.
func nodesWithNewerFile(v *view.View, version uint64) []*view.Node {
	return lists.Filter(v.NodesIn(view.Member, view.Apart, view.Stopped), func(n *view.Node) bool {
		return n.IsRead() && !v.IsNewMachine(n) && n.Facts.Conf.Err == nil && n.Facts.Conf.File != nil &&
			n.Facts.Conf.ClusterName() == v.Conf.Config().Totem.ClusterName && n.Facts.Conf.File.ConfigVersion() > version
	})
}

// settledOutdated returns the outdated nodes that would join a current one with their old file. corosync compares versions
// only when it first meets another node, and these have met each other.
func settledOutdated(v *view.View, outdated []*view.Node) []string {
	current := v.CurrentNode()
	return view.NamesOf(lists.Filter(outdated, func(n *view.Node) bool {
		return len(n.Facts.SeenState().Members) > 1 && !v.HaveDifferentKeys([]*view.Node{n, current})
	}))
}

// syncWithRestart is Sync for a cluster in which outdated nodes are running. It returns nil if there are none, or if the
// members need a reload too.
func syncWithRestart(s SyncSpec, v *view.View, key []byte) (*node.Plan, error) {
	running := lists.Filter(v.Outdated(), view.IsActive)
	if len(running) == 0 || key != nil && node.Hash(key) != v.CurrentNode().Facts.Key.Hash {
		return nil, nil
	}

	back := newReturn(v, running)
	files, err := Sync(s, back.stopped, key)
	if err != nil {
		return nil, err
	}
	if planned := files.PlannedConf(); planned == nil || planned.ConfigVersion() != v.Conf.ConfigVersion() {
		return nil, nil
	}
	return back.plan(ServiceSpec{Nodes: view.NamesOf(running)}, files)
}

// outdatedReturn is the return of outdated nodes.
type outdatedReturn struct {
	view    *view.View
	stop    risk.Stop // of those on which corosync runs
	down    []node.Step
	stopped *view.View // the cluster after down
}

func newReturn(v *view.View, nodes []*view.Node) outdatedReturn {
	r := outdatedReturn{view: v, stopped: v}
	mayRunCorosync := func(n *view.Node) bool { return n.Facts.MayRunCorosync() } // corosync-qdevice keeps starting it again
	r.stop = risk.Stop{Purpose: risk.Rejoin, Nodes: view.NamesOf(lists.Filter(nodes, mayRunCorosync))}
	if len(r.stop.Nodes) == 0 {
		return r
	}

	r.down = outofservice.For(v, outofservice.Request{Stop: r.stop, ID: "apart", Back: &node.Postcondition{}}).Down()
	withCorosync := node.Step{Do: node.ActOn(r.stop.Nodes, op.StopUnit(companion.QdeviceUnit))} // systemd does that
	r.stopped = view.AfterStop(v, &node.Plan{Steps: append(slices.Clone(r.down), withCorosync)})
	return r
}

// plan returns the plan that stops the nodes, takes the steps of files, and then carries out a start. It takes the other
// outdated nodes for stopped, because they stay apart or exit.
func (r outdatedReturn) plan(start ServiceSpec, files *node.Plan) (*node.Plan, error) {
	p, err := Start(start, r.stopped.AsIfUpdated())
	if err != nil {
		return nil, err
	}
	if len(r.down) > 0 {
		verdict.Add(&p.Notes, r.view, p, r.stop)
		if err := p.Notes.Err(); err != nil {
			return nil, err
		}
	}

	p.RecordPreconditions(lists.Filter(r.view.ReachedFacts(), func(f *node.Facts) bool { return slices.Contains(p.NodeNames(), f.Node) })...)
	for _, blob := range files.Blobs {
		p.AddBlob(blob)
	}
	p.Diff = files.Diff
	p.Notes = slices.Concat(files.Notes, p.Notes)
	update := slices.Concat(r.down, files.Steps)
	if len(update) > 0 { // a failed start must not bring the old files back
		update = view.ThenCommit("the outdated nodes have the current corosync.conf and authkey", update...)
	}
	p.Steps = append(update, p.Steps...)
	return p, nil
}
