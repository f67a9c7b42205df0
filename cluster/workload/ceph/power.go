package ceph

import (
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// HoldSteps returns the step that sets noout before the whole cluster is powered off, if it has daemons. All their nodes
// take part, because any of them may be missing at the next boot. A Ceph that does not answer must not keep the machines on.
func HoldSteps(hosts Hosts) []node.Step {
	names := hosts.withDaemons()
	if len(names) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "noout", What: "set Ceph's noout flag (cleared when all OSDs are back)", Class: node.ClassStop,
		Do:   node.Act{Nodes: names, Ops: []op.Op{op.HoldOSDs()}, Soft: true},
		Undo: []node.Act{{Nodes: names, Ops: []op.Op{op.ReleaseOSDs()}, Soft: true}},
	}}
}

// AwaitRelease returns the step that waits until the flag of a power-off is cleared, if one of these nodes still holds it.
func AwaitRelease(v *view.View, names []string) []node.Step {
	holders := lists.Filter(names, func(name string) bool { return v.Node(name).Facts.HoldsNoout })
	if len(holders) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "osds", What: "wait for Ceph's OSDs to come up, and clear noout", Class: node.ClassStart,
		Do: node.Act{Nodes: holders, Ops: []op.Op{op.ReleaseOSDs()}, Soft: true},
	}}
}

// FindHeldOSDs reports the flag of a power-off that is still set. It goes by what the nodes' units have last seen, and so
// never waits for Ceph.
func FindHeldOSDs(v *view.View) problem.Problems {
	holders := lists.Filter(v.ReachedFacts(), func(f *node.Facts) bool { return f.HoldsNoout })
	if len(holders) == 0 {
		return nil
	}
	holder := holders[max(0, slices.IndexFunc(holders, func(f *node.Facts) bool { return len(f.DownOSDs) > 0 }))]
	down := ofKinds(lists.Filter(holder.DownOSDs, op.IsCephDaemon), "osd")

	const held = "Ceph's noout flag is still set after a power-off, so Ceph will not replace a failed OSD"
	checkHealth := howto.Step("The flag is cleared automatically when all OSDs are back. On "+holder.Node+", check the health of Ceph",
		howto.On(holder.Node, "ceph health detail"))
	var ps problem.Findings
	switch {
	case len(down) > 0:
		remedy := howto.Join(checkHealth, howto.OrIf("If the disks are lost, mark the OSDs out from a Ceph admin node",
			howto.Manual("ceph osd out "+strings.Join(down, " "))))
		ps.Warn(problem.CodeCephNoout, "", remedy, "%s; still down: %s", held, problem.AndList(down))
	case holder.CephFault != "":
		ps.Warn(problem.CodeCephNoout, "", checkHealth, "%s; Ceph does not respond: %s", held, holder.CephFault)
	default:
		ps.Warn(problem.CodeCephNoout, "", checkHealth, held)
	}
	return ps.Problems
}
