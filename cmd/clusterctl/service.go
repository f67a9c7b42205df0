package main

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/op"
)

// forceSkipsTasks continues the help for --force of stop and restart.
const forceSkipsTasks = "also skip waiting for Proxmox VE tasks (this can leave a migrating VM paused)"

// changeServices changes the services of nodes, and prints which nodes that were.
func (a *app) changeServices(ctx context.Context, verb string, s cluster.ServiceSpec, call changeCall[cluster.ServiceSpec]) error {
	t, err := callCluster(ctx, a, withRequest(call, s), a.asking(func(t *cluster.Task) string {
		if verb == "stop" && s.All {
			return fmt.Sprintf("Stop corosync on all nodes of cluster %s?", t.Plan.Cluster)
		}
		return ""
	}))
	if err != nil || a.dryRun {
		return err
	}
	nodes := []string{}
	for _, n := range t.View.Nodes { // in the order of the cluster
		touched := func(s node.Step) bool { return slices.Contains(s.Do.Nodes, n.Name) && !isClusterWide(s) }
		if t.Done && slices.ContainsFunc(t.Plan.Steps, touched) {
			nodes = append(nodes, n.Name)
		}
	}
	if len(t.Facts) > 0 { // these were parked; the other nodes have only reloaded
		nodes = nil
		for _, f := range t.Facts {
			nodes = append(nodes, f.Node)
		}
	}
	if a.json() {
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: nodes, Changed: t.Done})
	}
	if !t.Done {
		_, err = fmt.Fprintf(a.messages(), "nothing to %s\n", verb)
	} else {
		past := map[string]string{"start": "started", "stop": "stopped", "restart": "restarted", "enable": "enabled", "disable": "disabled"}[verb]
		_, err = fmt.Fprintf(a.messages(), "%s: %s\n", past, a.nodeList(nodes, ", "))
	}
	return err
}

// isClusterWide reports whether a step waits for Proxmox VE's tasks or for Pacemaker, or sets Pacemaker's mode. That
// changes no node's services.
func isClusterWide(s node.Step) bool {
	return s.Do.HasOp(op.KindAwaitTasks) || s.Do.One && (s.Do.HasOp(op.KindAwaitIdle) || s.Do.HasOp(op.KindSetMaintenance))
}
