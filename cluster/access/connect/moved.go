package connect

import (
	"context"
	"slices"
	"sync"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

// ReadNewAddresses tries new addresses, by node name, for nodes which do not answer at those
// in corosync.conf. If the machine that answers is the node meant, it is added to v and
// nodes.
func (c *Connector) ReadNewAddresses(ctx context.Context, addrs map[string]string, v *view.View, nodes map[string]node.Node) {
	r := &nodeReader{Connector: c}
	isMeant := isListedAs(node.NewIdentity(v.Conf, v.ReachedFacts()))
	var seeds []node.PlanNode
	for _, n := range v.Nodes {
		if n.Asked {
			seeds = append(seeds, n.Reach)
		}
	}
	var mu sync.Mutex
	var visits sync.WaitGroup
	for name, addr := range addrs {
		i := v.FindNode(name)
		if i < 0 || v.Nodes[i].Facts != nil || slices.Contains(v.Nodes[i].Reach.Addresses, addr) {
			continue
		}
		visits.Go(func() {
			target := node.PlanNode{Name: v.Nodes[i].Name, Addresses: []string{addr}}
			found, conn := r.findMachine(ctx, r.loginLike(seeds, target), isMeant)
			if conn == nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			n := &v.Nodes[i]
			n.Facts, n.Err, n.Reach = found.Facts, nil, found.Reach
			nodes[n.Name] = conn
		})
	}
	visits.Wait()
}
