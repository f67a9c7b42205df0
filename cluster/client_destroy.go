package cluster

import (
	"cmp"
	"context"
	"os"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
)

// Destroy takes a cluster apart. It stops all nodes, and leaves each as Separate does. The Nodes
// of the result are those that it has cleaned up.
func (c *Client) Destroy(ctx context.Context, seeds []node.PlanNode, s planner.DestroySpec) (*Removal, error) {
	t, err := c.changeDespiteSplitBrain(ctx, seeds, func(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
		p, err := planner.Destroy(s, v)
		if err == nil {
			pve.SidesOfDestroy(v, p.NodeNames()).WarnOfHarm(ctx, &p.Notes, nodes)
		}
		return p, err
	})
	r := &Removal{Task: t}
	if t.Done {
		r.Nodes = t.Plan.NodeNames()
		r.LeftToDo = planner.LeftAfterDestroy(t.Plan, t.View, c.Complete)
	}
	return r, err
}

// NoteDestroyed renames the file of a cluster to one that ends with .bak, if the finished plan is
// that of Destroy. The file of another cluster with the same name stays.
func (b AddressBook) NoteDestroyed(ctx context.Context, p *node.Plan) problem.Problems {
	name := cmp.Or(b.Connector.Cluster, p.Cluster)
	if !planner.Destroys(p) || !machine.IsClusterName(name) {
		return nil
	}

	if b.otherCluster(ctx, name, p.Nodes, nil) != "" {
		return nil
	}

	var ps problem.Problems
	path := b.Contacts.Path(name)
	if err := os.Rename(path, path+".bak"); err != nil && !os.IsNotExist(err) {
		ps.AddNote(problem.Harmless("the file has only addresses, and no secret"),
			"", "", howto.Step("Remove the file manually"), "cannot remove the saved connection settings for cluster %s: %v", name, err)
	}
	return ps
}
