package machine

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/howto"
)

// Unmanaged returns the problem of a node whose corosync systemd has not started, and so cannot stop or restart.
func Unmanaged(n *view.Node) problem.Problem {
	// Unlike a signal, this request is refused while Pacemaker or dlm depends on corosync.
	const handOver = `pid=$(cat /run/corosync.pid) && corosync-cfgtool -H && tail --pid=$pid -f /dev/null && systemctl start corosync`

	sentence := "Restart corosync under systemd (the node will leave the cluster for a few seconds)"
	if isNeededForQuorum(n) {
		sentence = "Restart corosync under systemd during a maintenance window (the cluster will lose quorum for a few seconds)"
	}
	return problem.New(problem.CodeOutsideSystemd, n.Name, howto.Step(sentence, view.CommandOnNode(n, handOver)),
		"corosync is running outside systemd; it was probably started manually")
}

// isNeededForQuorum reports whether the partition of a node may lose quorum without it.
func isNeededForQuorum(n *view.Node) bool {
	if n.Conf == nil || !view.IsActive(n) {
		return false
	}
	runtime := n.Facts.Runtime
	return runtime.Err != nil || runtime.Quorum.Quorate && !votequorum.CanSpare(runtime.Quorum, n.Conf.Votes)
}
