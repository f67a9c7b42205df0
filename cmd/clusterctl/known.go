package main

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/cluster"
	"clusterctl/ssh"
)

// checkNewName refuses to create a cluster if this account knows another one by the same name.
// On a terminal it asks instead. nodes are those of the new cluster, and facts describe them.
func (a *app) checkNewName(ctx context.Context, conn *cluster.Connector, name string, nodes []cluster.PlanNode, facts []*cluster.Facts) error {
	why := a.otherCluster(ctx, conn, name, nodes, facts, true)
	if why == "" {
		return nil
	}
	path := a.contacts().Path(name)
	if !a.yes && (a.dryRun || !a.streams.InTTY || !a.streams.ErrTTY) {
		return cluster.Problems{{Severity: cluster.Error, Code: cluster.CodeNameTaken,
			Message: fmt.Sprintf("this account knows another cluster %s, and %s", name, why),
			Remedy:  fmt.Sprintf("choose another name; or add --yes, and -c %s means the new cluster (%s is kept as .bak)", name, path)}}
	}
	if err := a.askToContinue(ctx, fmt.Sprintf("This account knows another cluster %s, and %s. From now on -c %s would mean the new one. Create it?",
		name, why, name)); err != nil {
		return err
	}
	if a.dryRun {
		return nil
	}
	return a.contacts().Keep(name)
}

// otherCluster returns why name stands for another cluster in this account than the one that
// has the nodes. It returns "" if name does not.
func (a *app) otherCluster(
	ctx context.Context, conn *cluster.Connector, name string, nodes []cluster.PlanNode, facts []*cluster.Facts, isNew bool,
) string {
	contacts := a.contacts()
	names, err := contacts.Names(name)
	if err != nil || len(names) == 0 {
		return ""
	}
	old, err := a.connector(ctx, contacts.Path(name))
	if err != nil {
		return "" // ssh cannot read the file, so the name leads nowhere
	}
	reached := make([]ssh.Endpoint, len(nodes))
	for i, n := range nodes {
		reached[i] = conn.Endpoint(n)
	}
	known := cluster.Known{Name: name}
	for _, n := range names {
		if end := old.Dialer.Effective(n); slices.ContainsFunc(reached, func(e ssh.Endpoint) bool { return isSameHost(e, end) }) {
			known.Shared = true
		} else {
			known.Nodes = append(known.Nodes, n)
		}
	}
	if len(known.Nodes) > 0 && (isNew || !known.Shared) {
		known = old.Known(ctx, known)
	}
	return known.OtherThan(facts, isNew)
}

// isSameHost reports whether two endpoints lead to the same machine, as far as that shows
// without a connection.
func isSameHost(a, b ssh.Endpoint) bool {
	return a.HostName == b.HostName && a.Port == b.Port && a.ProxyJump == b.ProxyJump
}

// checkKnownName checks the name of a cluster that was changed, before its nodes are written
// down under it. It refuses a name by which this account knows another cluster, which keeps the
// name.
func (a *app) checkKnownName(conn *cluster.Connector, v *cluster.View, nodes []cluster.PlanNode) error {
	var facts []*cluster.Facts
	for _, n := range v.Nodes {
		if n.Facts != nil {
			facts = append(facts, n.Facts)
		}
	}
	name := v.Conf.Config().Totem.ClusterName
	// The change is done, so this is not worth a longer wait.
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.connect)
	defer cancel()
	if why := a.otherCluster(ctx, conn, name, nodes, facts, false); why != "" {
		return fmt.Errorf("-c %s still means another cluster here, and %s", name, why)
	}
	return nil
}

// rememberMoves writes down the new SSH addresses that a finished plan has given to nodes.
func (a *app) rememberMoves(ctx context.Context, plan *cluster.Plan) {
	contacts := a.contacts()
	names, err := contacts.Names(plan.Cluster)
	if err != nil || !slices.ContainsFunc(plan.Nodes, func(n cluster.PlanNode) bool { return n.MovesTo.IsValid() }) {
		return
	}
	known, err := a.connector(ctx, contacts.Path(plan.Cluster))
	if err != nil {
		return // ssh cannot read the file, so the name leads nowhere
	}
	ends, hasChanged := make([]ssh.Endpoint, len(names)), false
	for i, name := range names {
		ends[i] = known.Dialer.Effective(name)
		for _, n := range plan.Nodes { // the file may be that of another cluster with this name
			if n.Name == name && n.MovesTo.IsValid() && slices.Contains(n.Addresses, ends[i].Destination()) {
				ends[i], hasChanged = ends[i].MovedTo(n.MovesTo), true
			}
		}
	}
	if !hasChanged {
		return
	}
	if err := contacts.Write(plan.Cluster, names, ends); err != nil {
		a.warnNotRemembered(err)
	}
}

// warnNotRemembered warns that the contacts file of a cluster was not written.
func (a *app) warnNotRemembered(err error) {
	a.printProblems(cluster.Problems{{Severity: cluster.Warning, Message: err.Error(), Remedy: "use -H in place of -c"}})
}
