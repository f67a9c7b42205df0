package main

import (
	"cmp"
	"context"
	"fmt"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
)

// changeConf carries out a change of corosync.conf on the running cluster.
func (a *app) changeConf(ctx context.Context, s cluster.ConfSpec) error {
	return a.runConfChange(ctx, withRequest((*cluster.Client).ChangeConf, s), describeNewConf, func(t *cluster.Task) string {
		if t.Plan.StopsAll() {
			return fmt.Sprintf("Stop corosync on all nodes of cluster %s, %s, and then start corosync again?", t.Plan.Cluster, s.What)
		}
		return ""
	})
}

// runConfChange makes a call that changes corosync.conf. If the call changes anything, the last line is its summary.
func (a *app) runConfChange(
	ctx context.Context, call clientCall[*cluster.Task], summary func(*node.Plan) string, question func(*cluster.Task) string,
) error {
	t, err := callCluster(ctx, a, call, a.asking(question))
	if hasChanged(t) {
		a.printProblems(a.addressBook(nil).NoteNewName(t.Plan))
	}
	if err != nil || a.dryRun {
		return err
	}
	version := t.View.Conf.ConfigVersion()
	if t.Done {
		version = t.Plan.Version()
	}
	if a.json() {
		return cli.JSON(a.env.Out, confChangeDocument{Cluster: t.Plan.Cluster, Changed: t.Done, ConfigVersion: version})
	}
	if !t.Done {
		_, err = fmt.Fprintf(a.messages(), "nothing to change: cluster %s already has this configuration (config_version %d)\n",
			t.Plan.Cluster, version)
	} else {
		_, err = fmt.Fprintln(a.messages(), summary(t.Plan))
	}
	return err
}

// describeNewConf says what the cluster runs after a plan, which may have renamed it.
func describeNewConf(p *node.Plan) string {
	return fmt.Sprintf("cluster %s is now running config_version %d", cmp.Or(p.NewName(), p.Cluster), p.Version())
}
