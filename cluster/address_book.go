package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/contacts"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// AddressBook keeps Contacts right when a cluster is created or changed. Its methods return
// warnings and no errors, since the change of the cluster is done by then.
type AddressBook struct {
	Contacts  contacts.Folder
	Connector *connect.Connector // the one that has carried out the task
	// Open returns a Connector that reads the given ssh_config before all others.
	Open func(ctx context.Context, sshConfig string) (*connect.Connector, error)
}

// Conflict returns why the name of a cluster that t is about to create stands for another cluster
// in Contacts. It returns "" if the name is free.
func (b AddressBook) Conflict(ctx context.Context, name string, t *Task) string {
	return b.readKnown(ctx, name, t.Plan.Nodes, true).OtherThan(t.Facts, true)
}

// Survivors returns the nodes that answer and are still in the cluster that has this name in Contacts. The machines on
// which t is about to restore that cluster do not count, and neither do parked nodes.
func (b AddressBook) Survivors(ctx context.Context, name string, t *Task) []string {
	known := b.readKnown(ctx, name, t.Plan.Nodes, true)
	known.Facts = slices.DeleteFunc(known.Facts, func(f *node.Facts) bool { return f.IsParked })
	return known.Survivors(t.Facts)
}

// NoteCreated writes down how the nodes of a new cluster are reached.
func (b AddressBook) NoteCreated(name string, nodes []node.PlanNode) problem.Problems {
	names, ends := b.endpoints(nodes)
	return notRemembered(contacts.Save(b.Contacts, name, names, ends, b.Connector.Sudo))
}

// NoteMembers writes down how the nodes of a cluster are reached after some came or left. v is the
// cluster before that. If its name stands for another cluster in Contacts, that one keeps it.
func (b AddressBook) NoteMembers(ctx context.Context, v *view.View, came []node.PlanNode, left []string) problem.Problems {
	nodes := membersAfter(v, came, left)
	name := v.Conf.Config().Totem.ClusterName
	if name == "" { // the cluster keeps the name that this account uses
		name = b.Connector.Cluster
	} else if why := b.otherCluster(ctx, name, nodes, v.ReachedFacts()); why != "" {
		return notRemembered(fmt.Errorf("the connection settings were not saved, because another cluster is already saved as %s (%s)",
			name, why))
	}

	names, ends := b.endpoints(nodes)
	ps := b.keepJumpHosts(v, name, left, names, ends)
	sudo := b.Connector.Sudo || b.Contacts.UsesSudo(name)
	return append(ps, notRemembered(contacts.Save(b.Contacts, name, names, ends, sudo))...)
}

// Follow keeps the saved cluster of the Connector up to date whenever the Connector reads the cluster. Nodes that other
// tools or admins have added are saved, and those that they have removed are forgotten.
func (b AddressBook) Follow() {
	b.Connector.OnMemberChanges = func(changes connect.MemberChanges) {
		names, ends := b.endpoints(changes.Came)
		// No command depends on this: with an outdated file, it finds the same members.
		_ = contacts.Update(b.Contacts, b.Connector.Cluster, names, ends, changes.Left)
	}
}

// keepJumpHosts rewrites the endpoints whose jump host has left the cluster, and warns of them.
// That node loses its Host block, so ProxyJump must name it by its address.
func (b AddressBook) keepJumpHosts(v *view.View, name string, left, names []string, ends []ssh.Endpoint) problem.Problems {
	var ps problem.Problems
	for _, gone := range v.Nodes {
		if !slices.Contains(left, gone.Name) || len(gone.Reach.Addresses) == 0 {
			continue
		}

		var behind []string
		jump := b.Connector.Endpoint(gone.Reach)
		for i := range ends {
			if ends[i].ProxyJump == gone.Name {
				ends[i].ProxyJump = strings.TrimPrefix(jump.ProxyJump+","+jump.Destination(), ",")
				behind = append(behind, names[i])
			}
		}
		if len(behind) > 0 {
			remedy := howto.Join(howto.Step("Before you power off this node, update HostName and ProxyJump in "+b.Contacts.Path(name)),
				howto.Or("Alternatively, use -H to connect to a member"))
			ps.AddNote(problem.Harmless("the jump host still works, and -H needs none of the saved settings"),
				"", gone.Name, remedy,
				"the node has left the cluster, but -c %s still uses it as the jump host for %s", name, problem.AndList(behind))
		}
	}
	return ps
}

// NoteNewName follows a finished plan that has renamed its cluster.
func (b AddressBook) NoteNewName(p *node.Plan) problem.Problems {
	return notRemembered(b.Contacts.Rename(p.Cluster, p.NewName()))
}

// NoteMoves writes down the new SSH addresses that a finished plan has given to nodes, and adds their host keys to
// known_hosts under these addresses. Without a Connector, that is done only for the nodes in Contacts.
func (b AddressBook) NoteMoves(ctx context.Context, p *node.Plan) problem.Problems {
	moved := lists.Filter(p.Nodes, func(n node.PlanNode) bool { return n.MovesTo.IsValid() && len(n.Addresses) != 0 })
	if len(moved) == 0 {
		return nil
	}

	var ps problem.Problems
	rememberKeys := func(c *connect.Connector, n node.PlanNode, e ssh.Endpoint) ssh.Endpoint {
		e, err := c.Dialer.RememberMove(e, n.MovesTo)
		if err != nil {
			ps.AddNote(problem.Harmless("the next login asks about the key, and trusts nothing unverified"),
				problem.CodeHostKey, n.Name, howto.Step("Accept the node's host key when you connect to its new address"), "%v", err)
		}
		return e
	}
	for _, n := range moved {
		if b.Connector != nil && b.Connector.Dialer != nil {
			rememberKeys(b.Connector, n, b.Connector.Endpoint(n))
		}
	}

	names, known := b.read(ctx, p.Cluster)
	ends := make([]ssh.Endpoint, len(names))
	hasChanged := false
	for i, name := range names {
		ends[i] = known.Dialer.Effective(name)
		for _, n := range moved { // the file may be that of another cluster with this name
			if n.Name == name && slices.Contains(n.Addresses, ends[i].Destination()) {
				ends[i] = rememberKeys(known, n, ends[i])
				hasChanged = true
			}
		}
	}
	if !hasChanged {
		return ps
	}
	return append(ps, notRemembered(b.Contacts.Write(p.Cluster, names, ends))...)
}

// read returns the nodes in the file of a cluster, and a Connector for them. A file that is missing,
// or that ssh cannot read, has no nodes.
func (b AddressBook) read(ctx context.Context, cluster string) ([]string, *connect.Connector) {
	names, err := b.Contacts.Names(cluster)
	if err != nil || len(names) == 0 {
		return nil, nil
	}
	conn, err := b.Open(ctx, b.Contacts.Path(cluster))
	if err != nil {
		return nil, nil
	}
	return names, conn
}

// otherCluster returns why name stands for another cluster than the one that has the nodes, or "".
func (b AddressBook) otherCluster(ctx context.Context, name string, nodes []node.PlanNode, facts []*node.Facts) string {
	return b.readKnown(ctx, name, nodes, false).OtherThan(facts, false)
}

// readKnown returns the cluster that name stands for. It reads those of its nodes that are not among the
// given ones, if they could belong to another cluster.
func (b AddressBook) readKnown(ctx context.Context, name string, nodes []node.PlanNode, isNew bool) contacts.Known {
	names, old := b.read(ctx, name)
	if len(names) == 0 {
		return contacts.Known{}
	}

	_, reached := b.endpoints(nodes)
	known := contacts.Known{Name: name}
	for _, n := range names {
		end := old.Dialer.Effective(n)
		if slices.ContainsFunc(reached, func(e ssh.Endpoint) bool { return isSameHost(e, end) }) {
			known.Shared = true
		} else {
			known.Nodes = append(known.Nodes, n)
		}
	}

	mayBeOtherCluster := isNew || !known.Shared
	if len(known.Nodes) > 0 && mayBeOtherCluster {
		known = readKnown(ctx, old, known)
	}
	return known
}

func (b AddressBook) endpoints(nodes []node.PlanNode) (names []string, ends []ssh.Endpoint) {
	for _, n := range nodes {
		names = append(names, n.Name)
		ends = append(ends, b.Connector.Endpoint(n))
	}
	return names, ends
}

// membersAfter returns the listed and the parked nodes of v without those that left, and the nodes that came.
func membersAfter(v *view.View, came []node.PlanNode, left []string) []node.PlanNode {
	var nodes []node.PlanNode
	add := func(n node.PlanNode) {
		isKnown := slices.ContainsFunc(nodes, func(k node.PlanNode) bool { return k.Name == n.Name })
		isReachableMember := !slices.Contains(left, n.Name) && len(n.Addresses) > 0
		if isReachableMember && !isKnown {
			nodes = append(nodes, n)
		}
	}

	for _, n := range slices.Concat(v.Nodes, v.Parked) {
		if n.Conf == nil {
			continue
		}
		// A node that came back may have a new address.
		if i := slices.IndexFunc(came, func(c node.PlanNode) bool { return c.Name == n.Name }); i >= 0 {
			n.Reach = came[i]
		}
		add(n.Reach)
	}
	for _, n := range came {
		add(n)
	}
	return nodes
}

// isSameHost reports whether two endpoints lead to the same machine, as far as that shows
// without a connection.
func isSameHost(a, b ssh.Endpoint) bool {
	return a.HostName == b.HostName && a.Port == b.Port && a.ProxyJump == b.ProxyJump
}

// notRemembered returns the warning that the file of a cluster was not written, if err is not nil.
func notRemembered(err error) problem.Problems {
	if err == nil {
		return nil
	}
	var ps problem.Problems
	ps.AddNote(problem.Harmless("the file is a shortcut on this machine, and -H works without it"),
		"", "", howto.Step("Use -H instead of -c"), "%v", err)
	return ps
}

// readKnown reads the facts of the nodes in k, and returns k with them.
func readKnown(ctx context.Context, c *connect.Connector, k contacts.Known) contacts.Known {
	targets := make([]node.PlanNode, len(k.Nodes))
	for i, name := range k.Nodes {
		targets[i] = node.PlanNode{Name: name, Addresses: []string{name}}
	}
	nodes, _ := c.All(ctx, targets) // those that do not answer are missing in Facts
	defer connect.CloseAll(nodes)
	facts, _ := connect.AllFacts(ctx, nodes, slices.Sorted(maps.Keys(nodes)), nil)
	k.Facts = slices.DeleteFunc(facts, func(f *node.Facts) bool { return f == nil })
	return k
}
