package cluster

import (
	"context"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/diagnose/events"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/internal/poll"
)

// EventsSpec says which part of the past Events reports.
type EventsSpec = events.Spec

// EventHistory is what the logs of the nodes say about a period. Its JSON is that of `events -o json`.
type EventHistory = events.History

// Incident is something that went wrong or changed the cluster, with its cause.
type Incident = events.Incident

// Event is one line of a node's log that matters to the cluster.
type Event = events.Event

// Gap is a period for which a node's log could not be read.
type Gap = events.Gap

// Events reports what has happened in the cluster of the seeds. It fails if no node's log can be read.
func (c *Client) Events(ctx context.Context, seeds []node.PlanNode, s EventsSpec) (*EventHistory, error) {
	end := c.startReading("read the logs")
	v, nodes, err := c.Connector.Fresh().ReadClusterEvenIfBroken(ctx, seeds)
	var h *EventHistory
	if err == nil {
		defer connect.CloseAll(nodes)
		v.EachReached(c.noteReached)
		c.warnOfSplitBrain(v)
		h, err = events.Read(ctx, v, nodes, s)
	}
	end(err)
	if err != nil {
		return nil, err
	}
	h.CompleteCommands(c.complete)
	return h, nil
}

// LogFiles names log files, folders or archives that are read in place of a cluster.
type LogFiles = events.Files

// EventsFromFiles is Events for logs in files. It connects to no node, and writes nothing. The zero times of s stand for
// all of the files' time. It fails if a path cannot be opened, or if the files exceed a limit or have no log.
func (c *Client) EventsFromFiles(ctx context.Context, files LogFiles, s EventsSpec) (*EventHistory, error) {
	b, err := events.ReadFiles(ctx, files, s)
	if err != nil {
		return nil, err
	}
	b.CompleteCommands(c.complete)
	return b.History, nil
}

// FollowEvents calls notify with the events since s.Since. Then it calls notify every two seconds with the new events,
// even if there are none. It reconnects to nodes that were unreachable. It returns when ctx ends, when notify fails, or
// if the first attempt can read no log.
func (c *Client) FollowEvents(ctx context.Context, seeds []node.PlanNode, s EventsSpec, notify func(*EventHistory) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	conn := c.Watch(ctx, seeds, 0).client.Connector
	follower := events.NewFollower(s)
	for isFirst := true; ; isFirst = false {
		v, nodes, err := conn.ReadClusterEvenIfBroken(ctx, seeds)
		if err == nil && isFirst {
			c.warnOfSplitBrain(v)
		}
		if err == nil {
			seeds = seedsOf(v)
			err = c.reportNext(ctx, follower, v, nodes, notify)
		} else if !isFirst {
			err = nil // all nodes are down; their logs will show why
		}
		if err != nil && ctx.Err() == nil {
			return err
		}

		if !poll.Sleep(ctx, 2*time.Second) {
			return context.Cause(ctx)
		}
	}
}

func (c *Client) reportNext(
	ctx context.Context, f *events.Follower, v *view.View, nodes map[string]node.Node, notify func(*EventHistory) error,
) error {
	h, err := f.Next(ctx, v, nodes)
	connect.CloseAll(nodes)
	if err != nil {
		return err
	}
	h.CompleteCommands(c.complete)
	return notify(h)
}

// seedsOf returns all nodes of a cluster as seeds, so that it is found whichever of them is down.
func seedsOf(v *view.View) []node.PlanNode {
	var seeds []node.PlanNode
	for _, n := range v.Nodes {
		seeds = append(seeds, n.Reach)
	}
	return seeds
}
