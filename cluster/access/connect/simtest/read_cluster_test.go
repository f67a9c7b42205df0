package simtest

import (
	"context"
	"maps"
	"sync"
	"testing"

	"clusterctl/cluster"
	"clusterctl/test/clustertest"
)

// hungUp counts which nodes were closed.
type hungUp struct {
	cluster.Node
	name   string
	mu     *sync.Mutex
	closed map[string]int
}

func (l *hungUp) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed[l.name]++
	return l.Node.Close()
}

func TestABriefLookHangsUp(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	closed, mu := map[string]int{}, &sync.Mutex{}
	c := &cluster.Connector{Brief: true, Connect: func(ctx context.Context, n cluster.PlanNode) (cluster.Node, error) {
		node, err := w.Admin.Connect(ctx, n)
		if err != nil {
			return nil, err
		}
		return &hungUp{node, n.Name, mu, closed}, nil
	}}
	v, nodes, err := c.Look(t.Context(), []cluster.PlanNode{{Name: "n1", Addresses: []string{"n1"}}})
	if err != nil {
		t.Fatal(err)
	}
	if s := cluster.NewStatus(v); len(nodes) > 0 || len(s.Problems) > 0 || !maps.Equal(closed, map[string]int{"n1": 1, "n2": 1, "n3": 1}) {
		t.Errorf("nodes %v, closed %v, problems %v", nodes, closed, s.Problems)
	}
}
