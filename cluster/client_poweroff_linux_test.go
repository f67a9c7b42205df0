package cluster_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

// timerNode is a simulated node that records the timers that it is given. It runs none of them.
type timerNode struct {
	node.Node
	record func(name string, times []string)
}

func (n timerNode) StartProgram(ctx context.Context, _ string, args ...string) (*ssh.Program, error) {
	n.record(n.Name(), args[1:])
	return ssh.Local(n.Name(), false).Program(ctx, "echo armed")
}

func TestTheNodesTakeOverAPowerOffThatCannotBeFinished(t *testing.T) {
	fails := func(context.Context, context.CancelFunc) error { return io.ErrUnexpectedEOF }
	succeeds := func(context.Context, context.CancelFunc) error { return nil }
	hangs := func(ctx context.Context, _ context.CancelFunc) error { <-ctx.Done(); return ctx.Err() }
	isInterrupted := func(ctx context.Context, cancel context.CancelFunc) error { cancel(); return ctx.Err() }
	for _, tt := range []struct {
		name   string
		within time.Duration
		plan   func(context.Context, context.CancelFunc) error // nil: the answer is no
		want   []string                                        // the timers of each node
		err    error
	}{
		{"the answer is no", time.Hour, nil, nil, nil},
		{"the plan works", time.Hour, succeeds, []string{"later, forced"}, nil},
		{"the plan fails", time.Hour, fails, []string{"later, forced", "now, forced"}, nil},
		{"the plan hangs", 10 * time.Second, hangs, []string{"now, forced", "now, forced"}, nil},
		{"Ctrl-C", time.Hour, isInterrupted, []string{"later, forced", "now, forced"}, nil},
		{"no limit", 0, succeeds, nil, nil},
		{"no limit, and the plan fails", 0, fails, []string{"now"}, nil},
		{"no limit, and Ctrl-C", 0, isInterrupted, nil, context.Canceled},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, c := runningCluster(t)
			var mu sync.Mutex
			timers := map[string][]string{}
			record := func(name string, times []string) {
				mu.Lock()
				defer mu.Unlock()
				timer := "later"
				if times[0] == "0" {
					timer = "now"
				}
				if times[2] != "never" {
					timer += ", forced"
				}
				timers[name] = append(timers[name], timer)
			}
			c.Connector.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
				n, err := w.Admin.Connect(ctx, target)
				return timerNode{n, record}, err
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			c.Approve = func(context.Context, *cluster.Task) (bool, error) { return tt.plan != nil, nil }
			c.Execute = func(ctx context.Context, _ *node.Plan, _ map[string]node.Node) error { return tt.plan(ctx, cancel) }
			task, err := c.PowerOff(ctx, fromN1, cluster.ServiceSpec{All: true, Within: tt.within})
			if !errors.Is(err, tt.err) || task.Done != (tt.plan != nil && tt.err == nil) {
				t.Errorf("done: %v; error: %v", task.Done, err)
			}
			for _, name := range []string{"n1", "n2", "n3", "n4"} {
				if !slices.Equal(timers[name], tt.want) {
					t.Errorf("%s has the timers %q, want %q", name, timers[name], tt.want)
				}
			}
		})
	}
}
