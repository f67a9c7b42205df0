package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/contacts"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// savedSeeds returns the nodes of a saved cluster, and a connector with the saved settings.
func (conns *connections) savedSeeds(ctx context.Context, name string) (*connect.Connector, []node.PlanNode, error) {
	contacts := conns.target.contacts()
	names, err := contacts.Names(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, unknownCluster(contacts, name)
	}
	if err != nil {
		remedy := howto.Step("Fix the file, or use -H to specify any node in the cluster")
		return nil, nil, problem.Refusal(problem.CodeNoCluster, "", remedy, "%v", err)
	}

	conns.target.useSavedLogin(name)
	conn, err := conns.connector(ctx, contacts.Path(name))
	if err != nil {
		return nil, nil, err
	}
	if len(names) == 0 {
		remedy := howto.Step(`Add a line such as "Host n1" for each node, or use -H to specify any node in the cluster`)
		return nil, nil, problem.Refusal(problem.CodeNoCluster, "", remedy,
			"no nodes found in %s: the file has no Host line with a plain hostname (comments, patterns and Include are ignored)",
			contacts.Path(name))
	}

	conn.Cluster, conns.target.readsSavedCluster = name, true
	if !conns.dryRun {
		conns.addressBook(conn).Follow()
	}
	var seeds []node.PlanNode
	for _, n := range names {
		seeds = append(seeds, node.PlanNode{Name: n, Addresses: []string{n}})
	}
	return conn, seeds, nil
}

// useSavedLogin applies the sudo setting of a saved cluster, unless the command line has its own. The user of its nodes
// becomes the default for machines that the file does not list, such as a new node.
func (target *clusterTarget) useSavedLogin(name string) {
	if !target.hasSudoFlag && target.contacts().UsesSudo(name) {
		target.ssh.Sudo, target.isSudoSaved = true, true
	}
	target.ssh.DefaultLogin = target.contacts().Login(name)
}

// hostSeeds returns the host of -H as the only seed. If that machine is a node of a saved cluster, the saved login applies.
func (conns *connections) hostSeeds(ctx context.Context) (*connect.Connector, []node.PlanNode, error) {
	host := conns.target.host
	if saved, _ := conns.target.contacts().Clusters(); len(saved) > 0 {
		if name := conns.target.contacts().ClusterAt(conns.target.ownEndpoint(host)); name != "" {
			conns.target.useSavedLogin(name)
		}
	}
	conn, err := conns.connector(ctx)
	return conn, []node.PlanNode{{Name: host, Addresses: []string{host}}}, err
}

// localSeeds returns this machine as the only seed. If its cluster is saved, the saved login applies, and the saved
// addresses serve as a fallback. A node does not depend on that file, so a damaged one is ignored.
func (conns *connections) localSeeds(ctx context.Context) (*connect.Connector, []node.PlanNode, error) {
	name, members := conns.target.ownSavedCluster()
	if name != "" {
		conns.target.useSavedLogin(name)
	}

	conn, err := conns.connector(ctx)
	if err != nil {
		return nil, nil, err
	}
	if name != "" {
		conn.SavedAddresses = conns.savedAddresses(ctx, conn, name, members)
	}
	return conn, []node.PlanNode{{Name: conn.Hostname}}, nil
}

// ownSavedCluster returns the name and the saved nodes of this machine's cluster. The name is empty if no saved cluster
// of that name lists this machine.
func (target *clusterTarget) ownSavedCluster() (name string, members []string) {
	text, err := os.ReadFile(target.env.OwnConf)
	if err != nil {
		return "", nil
	}
	conf, err := corosyncconf.Parse(target.env.OwnConf, text)
	if err != nil {
		return "", nil
	}

	name = conf.Config().Totem.ClusterName
	members, _ = target.contacts().Names(name)
	hostname, _ := os.Hostname()
	if !slices.ContainsFunc(members, func(member string) bool { return node.SameHost(member, hostname) }) {
		return "", nil
	}
	return name, members
}

// savedAddresses returns the saved SSH destinations that need no jump host, and that conn does not dial anyway.
func (conns *connections) savedAddresses(ctx context.Context, conn *connect.Connector, name string, members []string) map[string]string {
	saved, err := conns.connector(ctx, conns.target.contacts().Path(name))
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

// unknownCluster returns the error for a cluster if no file lists its nodes.
func unknownCluster(contacts contacts.Folder, name string) error {
	remedy := howto.Step("Use -H to specify any node in the cluster")
	if known, _ := contacts.Clusters(); len(known) > 0 {
		remedy = howto.Join(howto.Step(fmt.Sprintf("Select one of the saved clusters: %s", strings.Join(known, ", "))),
			howto.Step("For any other cluster, use -H to specify one of its nodes"))
	}
	return problem.Refusal(problem.CodeNoCluster, "", remedy, "unknown cluster %s: %s does not exist", name, contacts.Path(name))
}

// addressBook returns what keeps the files of known clusters right. conn has carried out the task.
// It may be nil if no nodes came or left.
func (conns *connections) addressBook(conn *connect.Connector) cluster.AddressBook {
	open := func(ctx context.Context, sshConfig string) (*connect.Connector, error) {
		return conns.connector(ctx, sshConfig)
	}
	return cluster.AddressBook{Contacts: conns.target.contacts(), Connector: conn, Open: open}
}

// rememberMembers writes down how the nodes of a cluster are reached after some came or left.
func (conns *connections) rememberMembers(conn *connect.Connector, v *view.View, came []node.PlanNode, left []string) {
	// The change is done, so this is not worth a longer wait.
	ctx, cancel := context.WithTimeout(context.Background(), 2*conns.timeout)
	defer cancel()
	conns.ui.printProblems(conns.addressBook(conn).NoteMembers(ctx, v, came, left))
}

// checkNewName refuses to create a cluster if this account knows another one by the same name.
// On a terminal it asks instead.
func (conns *connections) checkNewName(ctx context.Context, conn *connect.Connector, name string, t *cluster.Task) error {
	why := conns.addressBook(conn).Conflict(ctx, name, t)
	if why == "" {
		return nil
	}
	path := conns.target.contacts().Path(name)
	if !conns.prompt.yes && (conns.dryRun || !conns.prompt.canInteract()) {
		remedy := howto.Join(howto.Step("Choose a different name"),
			howto.Or(fmt.Sprintf("Alternatively, use --yes to replace the saved connection settings. The old file is kept as %s.bak", path)))
		return problem.Refusal(problem.CodeNameTaken, "", remedy, "you already have a saved cluster named %s (%s)", name, why)
	}
	question := fmt.Sprintf(
		"You already have a saved cluster named %s (%s). Create the new cluster and replace the saved connection settings?", name, why)
	if err := conns.prompt.askToContinue(ctx, question); err != nil {
		return err
	}
	if conns.dryRun {
		return nil
	}
	return conns.target.contacts().Keep(name)
}

// checkKnownNodesGone refuses to restore a cluster while one of its saved nodes answers. It may have joined after the backup.
func (conns *connections) checkKnownNodesGone(ctx context.Context, conn *connect.Connector, name string, t *cluster.Task) error {
	var ps problem.Problems
	for _, survivor := range conns.addressBook(conn).Survivors(ctx, name, t) {
		remedy := howto.Join(howto.Step("Power off the node"),
			howto.OrIf(fmt.Sprintf("If the node belongs to a different cluster with the same name, rename the file %s instead",
				conns.target.contacts().Path(name))))
		ps.Add(problem.CodeExists, survivor, remedy, "the node is reachable and still belongs to cluster %s", name)
	}
	return ps.Err()
}

// forgetDestroyed forgets how the nodes are reached, if the finished plan has destroyed their cluster.
func (conns *connections) forgetDestroyed(conn *connect.Connector, p *node.Plan) {
	// The change is done, so this is not worth a longer wait.
	ctx, cancel := context.WithTimeout(context.Background(), 2*conns.timeout)
	defer cancel()
	conns.ui.printProblems(conns.addressBook(conn).NoteDestroyed(ctx, p))
}
