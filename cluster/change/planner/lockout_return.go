package planner

import (
	"context"
	"slices"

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

// This file brings back the nodes that were locked out: they stop, get the cluster's files, and start.

// StartConnected is Start that also brings back nodes which are locked out. It reads the key from nodes. If that is nil, the
// plan is only for showing.
func StartConnected(ctx context.Context, s ServiceSpec, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
	lockedOut := v.LockedOut()
	if len(lockedOut) == 0 {
		return Start(s, v)
	}

	chosen := ChooseNodes(s, &problem.Problems{}, v, "start") // Start reports what is wrong with the request
	returning := lists.Filter(lockedOut, func(n *view.Node) bool { return view.IsAmong(chosen, n.Name) })
	back := newReturn(v, returning)
	if len(returning) == 0 {
		return back.plan(s, &node.Plan{})
	}

	var key []byte
	if source := v.KeySource(); nodes[source.Name] != nil {
		var err error
		if key, err = nodes[source.Name].Key(ctx); err != nil {
			return nil, node.WrapError(source.Name, err)
		}
	}

	files := v.NewPlan()
	sy := &syncing{view: v, confs: view.NamesOf(returning), keys: view.NamesOf(returning)}
	sy.planConfCopy(files, v.KeySource().Facts.Conf.File)
	sy.planKey(files, key)
	return back.plan(s, files)
}

// syncWithRestart is Sync for a cluster in which locked-out nodes are running. It returns nil if there are none, or if the
// members need a reload too.
func syncWithRestart(s SyncSpec, v *view.View, key []byte) (*node.Plan, error) {
	running := lists.Filter(v.LockedOut(), view.IsActive)
	if len(running) == 0 || node.Hash(key) != v.KeySource().Facts.Key.Hash {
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

// lockedOutReturn is the return of nodes that are locked out.
type lockedOutReturn struct {
	view    *view.View
	stop    risk.Stop // of those on which corosync runs
	down    []node.Step
	stopped *view.View // the cluster after down
}

func newReturn(v *view.View, nodes []*view.Node) lockedOutReturn {
	r := lockedOutReturn{view: v, stopped: v}
	r.stop = risk.Stop{Purpose: risk.Rejoin, Nodes: view.NamesOf(lists.Filter(nodes, view.IsActive))}
	if len(r.stop.Nodes) == 0 {
		return r
	}

	r.down = outofservice.For(v, outofservice.Request{Stop: r.stop, ID: "apart", Back: &node.Postcondition{}}).Down()
	withCorosync := node.Step{Do: node.ActOn(r.stop.Nodes, op.StopUnit(companion.QdeviceUnit))} // systemd does that
	r.stopped = view.AfterStop(v, &node.Plan{Steps: append(slices.Clone(r.down), withCorosync)})
	return r
}

// plan returns the plan that stops the nodes, takes the steps of files, and then carries out a start. Other nodes that are
// locked out cannot disturb that start, so it takes them for stopped.
func (r lockedOutReturn) plan(start ServiceSpec, files *node.Plan) (*node.Plan, error) {
	p, err := Start(start, r.stopped.AsIfLetIn())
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
	p.Steps = slices.Concat(r.down, files.Steps, p.Steps)
	return p, nil
}
