package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// savedSeeds returns the nodes of a saved cluster, and a connector with the saved settings.
func (a *app) savedSeeds(ctx context.Context, name string) (*cluster.Connector, []node.PlanNode, error) {
	var ps problem.Problems
	contacts := a.contacts()
	names, err := contacts.Names(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, unknownCluster(contacts, name)
	}
	if err != nil {
		ps.Add(problem.CodeNoCluster, "", "Fix the file, or use -H to specify any node in the cluster.", "%v", err)
		return nil, nil, ps
	}

	a.useSavedSudo(name)
	conn, err := a.connector(ctx, contacts.Path(name))
	if err != nil {
		return nil, nil, err
	}
	if len(names) == 0 {
		ps.Add(problem.CodeNoCluster, "", `Add a line such as "Host n1" for each node, or use -H to specify any node in the cluster.`,
			"no nodes found in %s: the file has no Host line with a plain hostname (comments, patterns and Include are ignored)",
			contacts.Path(name))
		return nil, nil, ps
	}

	conn.Cluster = name
	if !a.dryRun {
		a.addressBook(conn).Follow()
	}
	var seeds []node.PlanNode
	for _, n := range names {
		seeds = append(seeds, node.PlanNode{Name: n, Addresses: []string{n}})
	}
	return conn, seeds, nil
}

// useSavedSudo applies the sudo setting of a saved cluster, unless the command line has its own.
func (a *app) useSavedSudo(name string) {
	if !a.hasSudoFlag && a.contacts().UsesSudo(name) {
		a.ssh.Sudo = true
	}
}

// localSeeds returns this machine as the only seed. If its cluster is saved, the sudo setting applies, and the saved
// addresses serve as a fallback. A node does not depend on that file, so a damaged one is ignored.
func (a *app) localSeeds(ctx context.Context) (*cluster.Connector, []node.PlanNode, error) {
	name, members := a.ownSavedCluster()
	if name != "" {
		a.useSavedSudo(name)
	}

	conn, err := a.connector(ctx)
	if err != nil {
		return nil, nil, err
	}
	if name != "" {
		conn.SavedAddresses = a.savedAddresses(ctx, conn, name, members)
	}
	return conn, []node.PlanNode{{Name: conn.Hostname}}, nil
}

// ownSavedCluster returns the name and the saved nodes of this machine's cluster. The name is empty if no saved cluster
// of that name lists this machine.
func (a *app) ownSavedCluster() (name string, members []string) {
	text, err := os.ReadFile(a.env.OwnConf)
	if err != nil {
		return "", nil
	}
	conf, err := corosyncconf.Parse(a.env.OwnConf, text)
	if err != nil {
		return "", nil
	}

	name = conf.Config().Totem.ClusterName
	members, _ = a.contacts().Names(name)
	hostname, _ := os.Hostname()
	if !slices.ContainsFunc(members, func(member string) bool { return node.SameHost(member, hostname) }) {
		return "", nil
	}
	return name, members
}

// savedAddresses returns the saved SSH destinations that need no jump host, and that conn does not dial anyway.
func (a *app) savedAddresses(ctx context.Context, conn *cluster.Connector, name string, members []string) map[string]string {
	saved, err := a.connector(ctx, a.contacts().Path(name))
	if err != nil {
		return nil
	}

	addresses := map[string]string{}
	for _, member := range members {
		e := saved.Dialer.Effective(member)
		isDirect := e.ProxyJump == "" && e.ProxyCommand == ""
		if isDirect && e.Destination() != conn.Dialer.Effective(member).Destination() {
			addresses[member] = e.Destination()
		}
	}
	return addresses
}
