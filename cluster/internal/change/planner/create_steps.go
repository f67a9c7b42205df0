package planner

import (
	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/op"
)

// founding is the state of Create, or of Restore, while it plans.
type founding struct {
	spec    CreateSpec
	plan    *node.Plan
	conf    *corosyncconf.File
	join    *view.Joining
	members []node.Member
	names   []string
	running []string // the nodes on which corosync runs with another configuration

	highestID node.ID // that a restored cluster has used before
}

func newFounding(s CreateSpec, p *node.Plan, conf *corosyncconf.File, nodes []corosyncconf.Node, facts []*node.Facts) founding {
	f := founding{spec: s, plan: p, conf: conf, join: view.NewJoining(nil, facts)}
	f.join.Wait, f.join.Enable = s.Wait, !s.NoEnable
	for i, n := range nodes {
		f.names, f.members = append(f.names, n.Name), append(f.members, node.Member{Name: n.Name, ID: n.ID})
		if facts[i].Units["corosync"].Running() {
			f.running = append(f.running, n.Name)
		}
	}
	return f
}

// planDefaultStop returns the step that stops corosync and its companions on nodes that
// run another configuration, such as the distribution's default.
func planDefaultStop(nodes []string) []node.Step {
	if len(nodes) == 0 {
		return nil
	}
	var none *view.View // that configuration has no quorum device
	return []node.Step{{
		ID: "quiet", What: "stop corosync on " + problem.AndList(nodes) + " (it runs another configuration)", Class: node.ClassStop,
		Do:   node.ActOn(nodes, outofservice.StopUnitsOps(none)...),
		Undo: []node.Act{node.ActOn(nodes, append([]node.Op{op.ResetUnit("corosync")}, companion.OnUnits(none, op.ResetUnit)...)...)},
	}}
}

// writeFiles gives the nodes corosync.conf, and the key if the cluster encrypts.
func (f founding) writeFiles(key []byte) []node.Step {
	phase, what := "write corosync.conf", "write corosync.conf.new and test it with corosync"
	var putKey, restoreKey []node.Op
	if f.spec.isEncrypted() {
		phase, what = phase+" and a new authkey", "install a new authkey, "+what
		putKey, restoreKey = []node.Op{f.plan.KeyFile(key).Put()}, []node.Op{op.RestoreFile(node.KeyPath)}
	}
	file, used := f.plan.ConfFile(f.conf), view.NoteUsedIDs(f.conf, f.highestID, 0)
	return view.InPhase(phase, node.Step{
		ID: "stage", What: what, Class: node.ClassPrepare,
		Do:   node.ActOn(f.names, append(putKey, file.Stage(""))...),
		Undo: []node.Act{node.ActOn(f.names, append(restoreKey, op.RestoreFile(node.ConfPath))...)},
	}, node.Step{
		ID: "swap", What: "put corosync.conf in place", Class: node.ClassSwitch,
		Do: node.ActOn(f.names, file.Swap(""), used),
		// Proxmox VE starts corosync at boot if there is a configuration
		Undo: []node.Act{node.ActOn(f.names, op.StopUnit("corosync"), op.RestoreFile(node.ConfPath))},
	})
}

// startCorosync starts it now and at boot, as far as the request asks for these.
func (f founding) startCorosync() []node.Step {
	boot := node.Step{
		ID: "enable", What: "start corosync at boot", Class: node.ClassPrepare,
		Do:   node.ActOn(f.names, op.EnableUnit("corosync")),
		Undo: []node.Act{node.ActOn(f.names, op.ResetBoot("corosync"), op.StopUnit("corosync"))}, // a reboot may have started it
	}
	formed := &node.Want{
		Members: f.members, Exactly: true, Quorate: true, Links: view.MonitoredLinks(f.conf.Config()), Deadline: view.FormTime(len(f.names)),
	}
	start := node.Step{
		ID: "start", What: "start corosync and wait until the nodes form one cluster", Class: node.ClassStart, Phase: "start corosync",
		Do:   node.Act{Nodes: f.names, Ops: []node.Op{op.StartUnit("corosync")}, Want: formed},
		Undo: []node.Act{node.ActOn(f.names, op.StopUnit("corosync"))},
	}
	switch {
	case f.spec.NoStart && f.spec.NoEnable:
		return nil
	case f.spec.NoStart:
		return []node.Step{boot}
	case !f.spec.NoEnable: // the nodes look for each other while systemd enables the unit
		start.Phase += ", now and at boot"
		start.What = "start corosync, also at boot, and wait until the nodes form one cluster"
		start.Do.Ops, start.Undo = append(start.Do.Ops, boot.Do.Ops...), boot.Undo
	}
	return []node.Step{start}
}

func (f founding) startCompanions() []node.Step {
	if f.spec.NoStart {
		return nil
	}
	if f.spec.Pacemaker && f.spec.NoEnable { // Debian enables it when it installs it, and at boot it would start corosync
		f.join.OffAtBoot = []string{"pacemaker"}
	}
	return append(companion.JoinCluster(f.join, f.names, "", f.plan.ConfFile(f.conf)), companion.AfterJoin(&f.plan.Notes, f.join)...)
}
