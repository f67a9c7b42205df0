package cluster

import (
	"net/netip"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/corosyncconf"
)

// What a caller needs to read the results of a Client. Nothing here connects to a node.

// Named replaces names and node ids by the names in the nodelist.
func (v *View) Named(nodes []string) []string { return v.inner().Named(nodes) }

// Release is the oldest corosync release among the nodes.
func (v *View) Release() corosyncconf.Release { return v.inner().Release() }

// Target describes the nodes, for the check of a file that is meant for all of them.
func (v *View) Target() corosyncconf.Target { return v.inner().Target() }

// Confs returns the corosync.conf of each node, in the order of the View.
func (v *View) Confs() []NodeConf { return status.Confs(v.inner()) }

// ConfValues returns what the nodes have at a path of corosync.conf, or everything if path is nil.
func (v *View) ConfValues(path *corosyncconf.KeyPath) (*ConfValues, error) {
	return status.Values(v.inner(), path)
}

// CompareConfs compares the files of the nodes, and each file with the running corosync.
func (v *View) CompareConfs() *ConfDiff { return status.CompareConfs(v.inner()) }

// CheckConfs checks the file of every node as corosync there would see it. If release is not nil,
// it replaces the releases of the nodes.
func (v *View) CheckConfs(release *corosyncconf.Release) *ConfCheck {
	return status.CheckConfs(v.inner(), release)
}

// Migration returns how guests are moved in the cluster. The error, if any, is Problems.
// The Problems returned beside it are warnings.
func (v *View) Migration() (Migration, problem.Problems, error) {
	return pve.CurrentMigration(v.inner())
}

// MigrationAddrs returns the addresses that each node has in a network, by node name. Nodes
// that were not reached are left out.
//
// The problems name the nodes to which Proxmox VE could not move guests. It needs exactly
// one address of the node in the network (pve-cluster, pvecm mtunnel).
func (v *View) MigrationAddrs(network string) (map[string][]netip.Addr, problem.Problems) {
	return pve.MigrationAddrs(v.inner(), network)
}

// PlanConf plans that a running cluster gets a changed corosync.conf, on every
// node. It chooses the least disruptive way that brings the whole change into
// effect. That is one reload, after which the running values are compared with
// the file. If s allows it, nodes may restart too.
//
// A change that makes the file worse than it was is refused. A plan without
// steps means that the file has this content already. Client.ChangeConf
// carries the plan out; PlanConf alone tries a change without connecting.
func PlanConf(s ConfSpec, v *View) (*node.Plan, error) { return planner.Conf(s, v.inner()) }

// NodeProblem makes a Problem of the error with which a node failed.
func NodeProblem(node string, err error) problem.Problem { return view.NodeProblem(node, err) }

// StillJoining returns the nodes on which pacemaker joins the others on its own when an add
// is done: see AddSpec.Wait.
func StillJoining(p *node.Plan) []string { return pacemaker.StillJoining(p) }

// WholeQuorum returns the quorum of a cluster in which every node is present.
func WholeQuorum(c corosyncconf.Config) node.QuorumPoint { return view.WholeQuorum(c) }

// PeersOf makes Peers from states by name.
func PeersOf(states map[string]string) Peers { return status.PeersOf(states) }
