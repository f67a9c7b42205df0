package cluster

import (
	"context"
	"time"

	"clusterctl/cluster/internal/queue"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
)

// attempt plans a change for the cluster in t, and carries it out. Its caller closes the nodes.
type attempt func(t *Task, nodes map[string]node.Node) error

func (c *Client) newPlace() *queue.Place {
	return &queue.Place{Deadline: time.Now().Add(c.LockTimeout), Look: c.Connector.inner().Look, Close: CloseAll, Tell: c.reporter().Warn}
}

// whenFree makes a change when no other one is running: see LockTimeout.
func (c *Client) whenFree(ctx context.Context, seeds []node.PlanNode, change attempt) (*Task, error) {
	return c.tryInTurn(ctx, c.newPlace(), seeds, change)
}

func (c *Client) tryInTurn(ctx context.Context, place *queue.Place, seeds []node.PlanNode, change attempt) (*Task, error) {
	for {
		t := &Task{}
		nodes, err := c.readInto(t, func() (*view.View, map[string]node.Node, error) { return place.AwaitTurn(ctx, seeds) })
		if err == nil {
			err = change(t, nodes)
		}
		CloseAll(nodes)
		isRefused := err != nil && t.View != nil && t.Plan == nil
		wasDisturbed := isRefused && place.WasDisturbed(ctx, seeds, t.View.inner())
		if place.Leave(); err == nil || t.Done || t.Committed || !wasDisturbed && !place.MayTryAgain(ctx, err) {
			return t, err
		}
	}
}

// awaitOthers is for tasks that read the cluster in a way of their own. They also report what keeps it from being read.
func (c *Client) awaitOthers(ctx context.Context, seeds []node.PlanNode) {
	if c.LockTimeout > 0 && len(seeds) > 0 {
		_, nodes, _ := c.newPlace().AwaitTurn(ctx, seeds)
		CloseAll(nodes)
	}
}
