package cluster

import (
	"context"
	"slices"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// Rename gives a node another name: as its host name, in /etc/hosts on all nodes, and in corosync, Pacemaker and
// Proxmox VE. It also finishes a rename that was begun by hand.
func (c *Client) Rename(ctx context.Context, seeds []node.PlanNode, s planner.RenameSpec) (*Task, error) {
	return c.Change(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		survey, err := planner.SurveyNames(ctx, s, v, nodes)
		if err != nil {
			return nil, err
		}
		return planner.Rename(s, v, survey)
	})
}

// NoteRenamed renames a node in the file of its cluster, if the finished plan is that of Rename. The node keeps its
// address and its host key there.
func (b AddressBook) NoteRenamed(ctx context.Context, p *node.Plan) problem.Problems {
	from, to, isRename := p.RenamedNode()
	if !isRename {
		return nil
	}

	names, known := b.read(ctx, p.Cluster)
	at := slices.Index(names, from)
	if at < 0 || slices.Contains(names, to) {
		return nil
	}
	if why := b.otherCluster(ctx, p.Cluster, p.Nodes, nil); why != "" {
		return nil
	}

	ends := make([]ssh.Endpoint, len(names))
	for i, name := range names {
		ends[i] = known.Dialer.Effective(name)
		if ends[i].ProxyJump == from {
			ends[i].ProxyJump = to
		}
	}
	names[at] = to

	var ps problem.Problems
	old := ends[at].HostName
	if node.SameLabel(old, from) && !node.SameLabel(old, to) {
		ps.AddNote(problem.Harmless("the old name still leads to the node, and its host key is verified"),
			"", "", howto.Say("When the old name stops resolving on this machine, update HostName in "+b.Contacts.Path(p.Cluster)+"."),
			"-c %s still connects to %s by its old name %s", p.Cluster, to, old)
	}
	return append(ps, notRemembered(b.Contacts.Write(p.Cluster, names, ends))...)
}
