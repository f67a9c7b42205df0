// Package metrics writes the state of a cluster as metrics for Prometheus. It is pure.
//
// A value that is not known has no series, so that no alert takes a node that is slow for one that is dead.
package metrics

import (
	"math"
	"slices"
	"strconv"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/internal/lists"
)

// Reading is one snapshot of a cluster.
type Reading struct {
	At         time.Time
	Status     *status.Status
	Links      []status.LinkInfo
	Operations []*operation.Operation // those that are open
}

// Text returns the metrics of a cluster.
func Text(r Reading) string {
	e := &exposition{cluster: r.Status.Cluster.Name}
	e.addOutcome(r.At, true, r.Status.Problems)
	e.addImpact(r.Status.Impact)
	e.addQuorum(r.Status)
	e.addNodes(r.Status)
	e.addLinks(r.Links)
	if len(r.Operations) > 0 || !slices.ContainsFunc(r.Status.Nodes, func(n status.Node) bool { return n.Incomplete }) {
		e.addOperations(r.Operations)
	}
	return e.String()
}

// FailureText returns the metrics of a cluster that could not be read. Its name may be unknown.
func FailureText(at time.Time, cluster string, why problem.Problems) string {
	e := &exposition{cluster: cluster}
	e.addOutcome(at, false, why)
	return e.String()
}

func (e *exposition) addOutcome(at time.Time, isUp bool, ps problem.Problems) {
	e.metric("up", "Whether at least one node of the cluster responded.").addBool(isUp)
	e.metric("status_timestamp_seconds", "Time at which the nodes were queried, in seconds since the Unix epoch.").add(float64(at.Unix()))
	e.metric("healthy", "Whether the cluster is healthy (the status command found no problems).").addBool(isUp && len(ps) == 0)
	counts := map[[2]string]int{}
	for _, p := range ps {
		counts[[2]string{string(p.Code), string(p.Severity())}]++
	}
	problems := e.metric("problems", "Number of problems found by the status command, by code and severity.")
	for _, p := range ps {
		code, severity := string(p.Code), string(p.Severity())
		problems.addCount(counts[[2]string{code, severity}], "code", code, "severity", severity)
	}
}

func (e *exposition) addImpact(impact []status.Impact) {
	down := e.metric("service_down", "Something that is down for clients, such as a resource or a guest. The value is always 1.")
	for _, i := range status.CertainImpact(impact) {
		down.add(1, "kind", i.Kind, "id", i.ID, "node", i.Node)
	}
}

func (e *exposition) addQuorum(s *status.Status) {
	q := s.Quorum
	e.metric("votes_expected", "Number of expected votes in the cluster.").addCount(q.ExpectedVotes)
	e.metric("votes_needed", "Number of votes required for quorum.").addCount(q.Quorum)
	if q.Unknown {
		return
	}
	e.metric("quorate", "Whether any partition of the cluster has quorum.").addBool(q.Quorate)
	e.metric("votes_present", "Number of votes in the main partition (the quorate one, or the largest if none is quorate).").
		addCount(q.TotalVotes)
	e.metric("votes_spare", "Number of votes present minus the number required for quorum.").
		addCount(quorumcheck.SpareVotes(node.QuorumPoint{Votes: q.TotalVotes, Quorum: q.Quorum}))
	e.metric("survivable_failures", "Number of additional nodes that can fail without losing quorum.").addCount(q.Survives)
	e.metric("members", "Number of nodes in the main partition.").addCount(q.Nodes)
	e.metric("partitions", "Number of partitions reported by the nodes. A value above 1 means that the cluster is split.").
		addCount(len(s.Partitions))
	e.metric("quorate_partitions", "Number of partitions that have quorum. A value above 1 means a split brain.").
		addCount(q.QuoratePartitions)
	if d := q.Device; d != nil {
		e.metric("qdevice_voting", "Whether all members are receiving the quorum device vote.").addBool(d.State == status.DeviceVotes)
		e.metric("qdevice_votes", "Number of votes configured for the quorum device.").addCount(d.Votes)
	}
}

func (e *exposition) addNodes(s *status.Status) {
	listed := lists.Filter(s.Nodes, func(n status.Node) bool { return len(n.Links) != 0 })
	e.metric("nodes", "Number of nodes in the nodelist.").addCount(len(listed))
	var (
		info      = e.metric("node_info", "Node id and corosync version, as labels. The value is always 1.")
		reachable = e.metric("node_reachable", "Whether clusterctl could log in to the node.")
		member    = e.metric("node_member", "Whether the node is in the main partition.")
		running   = e.metric("node_corosync_running", "Whether corosync is running on the node.")
		inFile    = e.metric("node_config_version_file", "The config_version in the node's corosync.conf.")
		inUse     = e.metric("node_config_version_running", "The config_version that corosync is currently using on the node.")
	)
	for _, n := range listed {
		info.add(1, "node", n.Name, "nodeid", strconv.FormatUint(uint64(n.ID), 10), "corosync_version", n.Version)
		reachable.addBool(n.Reachable, "node", n.Name)
		if n.Member || !s.Quorum.Unknown {
			member.addBool(n.Member, "node", n.Name)
		}
		if n.Corosync != "unknown" {
			running.addBool(n.Corosync == "active", "node", n.Name)
		}
		if n.ConfigSHA256 != "" {
			inFile.add(float64(n.ConfigVersionFile), "node", n.Name)
		}
		if n.ConfigVersionRunning > 0 {
			inUse.add(float64(n.ConfigVersionRunning), "node", n.Name)
		}
	}
	parked := e.metric("node_parked", "Whether the node is parked. Parked nodes have no other metrics.")
	for _, n := range s.Nodes {
		if n.Parked || len(n.Links) > 0 {
			parked.addBool(n.Parked, "node", n.Name)
		}
	}
}

func (e *exposition) addLinks(links []status.LinkInfo) {
	var (
		connected = e.metric("link_connected", "Whether the node is connected to the peer over this link.")
		latency   = e.metric("link_latency_seconds", "Average latency from the node to the peer, as measured by knet.")
		mtu       = e.metric("link_mtu_bytes", "Maximum payload size of a packet from the node to the peer, in bytes.")
		failures  = e.metric("link_failures_total", "Number of times the link to the peer has gone down since corosync started on the node.")
	)
	for _, l := range links {
		for _, from := range l.Nodes {
			for _, to := range l.Nodes {
				p, isPeer := from.Peers[to.Name]
				if !isPeer || p.State == "unknown" {
					continue
				}
				labels := []string{"link", strconv.Itoa(l.Number), "node", from.Name, "peer", to.Name}
				isConnected := p.State == "connected"
				connected.addBool(isConnected, labels...)
				if p.Failures != nil {
					failures.addCount(*p.Failures, labels...)
				}
				if isConnected && p.Latency > 0 { // knet keeps the last measurements of a link that is down
					latency.add(math.Round(p.Latency*1e3)/1e6, labels...)
				}
				if isConnected && p.MTU > 0 {
					mtu.addCount(p.MTU, labels...)
				}
			}
		}
	}
}

func (e *exposition) addOperations(ops []*operation.Operation) {
	counts := map[operation.State]int{}
	states := []operation.State{operation.StateRunning, operation.StateInterrupted}
	for _, o := range ops {
		counts[o.State]++
		states = append(states, o.State)
	}
	open := e.metric("open_operations", "Number of unfinished clusterctl operations, by state (as shown by op list).")
	for _, state := range states {
		open.addCount(counts[state], "state", string(state))
	}
}
