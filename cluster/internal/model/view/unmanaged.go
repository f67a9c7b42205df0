package view

import "clusterctl/cluster/problem"

// Unmanaged returns the problem of a node whose corosync systemd has not started, and so cannot stop or restart.
func Unmanaged(n *Node) problem.Problem {
	// Unlike a signal, this request is refused while Pacemaker or dlm depends on corosync.
	const handOver = `pid=$(cat /run/corosync.pid) && corosync-cfgtool -H && tail --pid=$pid -f /dev/null && systemctl start corosync`

	remedy := "restart it under systemd; the node leaves the cluster for a few seconds: "
	if isNeededForQuorum(n) {
		remedy = "restart it under systemd in a maintenance window, because the cluster loses quorum for a few seconds: "
	}
	return problem.New(problem.Error, problem.CodeOutsideSystemd, n.Name, remedy+CommandOnNode(n, handOver),
		"corosync is running outside systemd, probably started by hand")
}

// isNeededForQuorum reports whether the partition of a node may lose quorum without it.
func isNeededForQuorum(n *Node) bool {
	if n.Conf == nil || !IsActive(n) {
		return false
	}
	runtime := n.Facts.Runtime
	return runtime.Err != nil || runtime.Quorum.Quorate && runtime.Quorum.Total-n.Conf.Votes < runtime.Quorum.Quorum
}
