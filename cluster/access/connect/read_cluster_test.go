package connect_test

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

// hungUp counts which nodes were closed.
type hungUp struct {
	node.Node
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

func (l *hungUp) HangUp() { _ = l.Close() }

func TestABriefLookHangsUp(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	closed, mu := map[string]int{}, &sync.Mutex{}
	c := &connect.Connector{Brief: true, Connect: func(ctx context.Context, n node.PlanNode) (node.Node, error) {
		node, err := w.Admin.Connect(ctx, n)
		if err != nil {
			return nil, err
		}
		return &hungUp{node, n.Name, mu, closed}, nil
	}}
	v, nodes, err := c.ReadCluster(t.Context(), []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}})
	if err != nil {
		t.Fatal(err)
	}
	if s := status.New(v); len(nodes) > 0 || len(s.Problems) > 0 || !maps.Equal(closed, map[string]int{"n1": 1, "n2": 1, "n3": 1}) {
		t.Errorf("nodes %v, closed %v, problems %v", nodes, closed, s.Problems)
	}
}

// outdated is a node whose answer dates from before a change of the membership.
type outdated struct {
	node.Node
	facts *node.Facts
}

func (n outdated) Facts(context.Context, []string) (*node.Facts, error) { return n.facts, nil }

// withOutdatedAnswer returns a Connector to which the first login to a node reports facts.
func withOutdatedAnswer(w *clustertest.World, name string, facts *node.Facts) *connect.Connector {
	var hasAnswered atomic.Bool
	return &connect.Connector{Connect: func(ctx context.Context, n node.PlanNode) (node.Node, error) {
		conn, err := w.Admin.Connect(ctx, n)
		if err == nil && n.Name == name && !hasAnswered.Swap(true) {
			conn = outdated{conn, facts}
		}
		return conn, err
	}}
}

func TestAJoinDuringTheReadIsNoPartition(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.WatchOnly("n1", "n2")
	w.Machine("n3").Side(1)
	w.Settle()
	before := w.Machine("n1").Facts()
	w.Mend()
	w.Settle()
	seeds := []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}

	for _, tt := range []struct {
		isBrief bool
		limit   time.Duration
	}{{}, {isBrief: true}, {limit: time.Minute}} {
		c := withOutdatedAnswer(w, "n1", before)
		c.Brief = tt.isBrief
		v, nodes, err := c.ReadClusterWithin(t.Context(), seeds, tt.limit)
		if err != nil {
			t.Fatal(err)
		}
		connect.CloseAll(nodes)
		if count := len(view.Partitions(v)); count != 1 {
			t.Errorf("the read shows %d partitions with %+v", count, tt)
		}
	}

	found, err := withOutdatedAnswer(w, "n1", before).FindOperations(t.Context(), seeds)
	if err != nil {
		t.Fatal(err)
	}
	connect.CloseAll(found.Nodes)
	if count := len(view.Partitions(found.View)); count != 1 {
		t.Errorf("FindOperations shows %d partitions", count)
	}
}
