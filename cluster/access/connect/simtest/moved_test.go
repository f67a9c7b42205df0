package simtest

import (
	"context"
	"errors"
	"slices"
	"testing"

	"clusterctl/cluster"
	"clusterctl/test/clustertest"
)

// A node that has another address answers there, and not where corosync.conf says.
func TestANodeIsLookedForAtItsNewAddress(t *testing.T) {
	w := clustertest.Running(t, 3, 3, clustertest.OneLink)
	moved := func(ctx context.Context, n cluster.PlanNode) (cluster.Node, error) {
		if n.Name == "n2" && !slices.Contains(n.Addresses, "10.0.0.22") {
			return nil, errors.New("no route to host")
		}
		return w.Admin.Connect(ctx, n)
	}
	c := &cluster.Connector{Connect: moved}
	v, nodes, err := c.Look(t.Context(), []cluster.PlanNode{{Name: "n1", Addresses: []string{"n1"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.CloseAll(nodes)
	if v.Nodes[1].Facts != nil {
		t.Fatal("n2 answers at its old address")
	}
	c.LookAtNewAddresses(t.Context(), cluster.LinkChange{Addrs: map[string]string{"n2": "10.0.0.22"}}, v, nodes)
	if n2 := v.Nodes[1]; n2.Facts == nil || nodes["n2"] == nil || !slices.Contains(n2.Reach.Addresses, "10.0.0.22") {
		t.Errorf("n2 is not there: %+v", n2)
	}
}
