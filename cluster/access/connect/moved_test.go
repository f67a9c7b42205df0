package connect_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

// A node that has another address answers there, and not where corosync.conf says.
func TestANodeIsLookedForAtItsNewAddress(t *testing.T) {
	w := clustertest.Running(t, 3, 3, clustertest.OneLink)
	moved := func(ctx context.Context, n node.PlanNode) (node.Node, error) {
		if n.Name == "n2" && !slices.Contains(n.Addresses, "10.0.0.22") {
			return nil, errors.New("no route to host")
		}
		return w.Admin.Connect(ctx, n)
	}
	c := &connect.Connector{Connect: moved}
	v, nodes, err := c.ReadCluster(t.Context(), []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer connect.CloseAll(nodes)
	if v.Nodes[1].Facts != nil {
		t.Fatal("n2 answers at its old address")
	}
	c.ReadNewAddresses(t.Context(), map[string]string{"n2": "10.0.0.22"}, v, nodes)
	if n2 := v.Nodes[1]; n2.Facts == nil || nodes["n2"] == nil || !slices.Contains(n2.Reach.Addresses, "10.0.0.22") {
		t.Errorf("n2 is not there: %+v", n2)
	}
}
