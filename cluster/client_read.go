package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/rehearsal"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// askNodes is the step of most calls that only read.
const askNodes = "query the nodes"

// Look reads the cluster that the seeds belong to. What could not be read is reported as a warning.
func (c *Client) Look(ctx context.Context, seeds []node.PlanNode) (found *view.View, err error) {
	err = c.read(ctx, seeds, askNodes, func(v *view.View, _ map[string]node.Node) error {
		found = v
		c.warnOfSplitBrain(v)
		c.warnOfUnknown(v)
		return nil
	})
	return found, err
}

// Status reads the status of the cluster that the seeds belong to.
func (c *Client) Status(ctx context.Context, seeds []node.PlanNode) (s *status.Status, err error) {
	err = c.read(ctx, seeds, askNodes, func(v *view.View, _ map[string]node.Node) error {
		s = status.New(v)
		rehearsal.NewChecker(v, nil).PointToDoctor(ctx, s.Problems)
		s.Problems = s.Problems.WithCommands(c.Complete)
		return nil
	})
	return s, err
}

// warnOfSplitBrain is for the calls that work during a split brain, and whose result has no place for it. v may be nil.
func (c *Client) warnOfSplitBrain(v *view.View) {
	for _, p := range splitbrain.Find(v) {
		c.warn(p)
	}
}

// warnOfUnknown says why a report may be incomplete.
func (c *Client) warnOfUnknown(v *view.View) {
	for _, p := range advice.WhyUnknown(v) {
		c.warn(p)
	}
}

// History lists the versions of corosync.conf that the nodes have kept, the newest first. If only
// some nodes fail, that is reported as a warning.
func (c *Client) History(ctx context.Context, seeds []node.PlanNode) (all []planner.ConfVersion, err error) {
	err = c.read(ctx, seeds, askNodes, func(v *view.View, nodes map[string]node.Node) (err error) {
		c.warnOfSplitBrain(v)
		unread := advice.WhyUnread(v, node.PartJournal)
		isJournalRead := func(f *node.Facts) bool { return f.Knows(node.PartJournal) }
		if !slices.ContainsFunc(v.ReachedFacts(), isJournalRead) {
			return unread.Err()
		}
		for _, p := range unread {
			c.warn(p)
		}

		all, err = planner.History(ctx, v, nodes)
		if err == nil || len(all) == 0 {
			return err
		}
		c.warnOfError("", err)
		return nil
	})
	return all, err
}

// Links lists the links of the cluster as its nodes see them. Missing measurements are reported as a warning.
func (c *Client) Links(ctx context.Context, seeds []node.PlanNode) (links []status.LinkInfo, err error) {
	err = c.read(ctx, seeds, askNodes, func(v *view.View, nodes map[string]node.Node) (err error) {
		c.warnOfSplitBrain(v)
		c.warnOfUnknown(v)
		if links, err = status.Links(ctx, v, nodes); err != nil {
			c.warnOfError("cannot read link latency and MTU: ", err)
		}
		return nil
	})
	return links, err
}

// DeviceStatus asks the nodes and the arbiter about the quorum device. The arbiter is not dialled
// through a member.
func (c *Client) DeviceStatus(ctx context.Context, seeds []node.PlanNode) (s *status.Device, err error) {
	err = c.read(ctx, seeds, "query the nodes and the arbiter", func(v *view.View, nodes map[string]node.Node) error {
		s = readDevice(ctx, c.Connector.Fresh(), v, nodes)
		s.Problems = s.Problems.WithCommands(c.Complete)
		return nil
	})
	return s, err
}

// read connects to the cluster and calls ask, as one step that is reported as what.
func (c *Client) read(ctx context.Context, seeds []node.PlanNode, what string, ask func(*view.View, map[string]node.Node) error) error {
	end := c.reporter().Reading(what)
	v, nodes, err := c.Connector.ReadCluster(ctx, seeds)
	if err == nil {
		defer connect.CloseAll(nodes)
		v.EachReached(c.noteReached)
		err = ask(v, nodes)
	}
	end(err)
	if err == nil && isPastDeadline(ctx) {
		c.warn(problem.New(problem.CodeTimeout, "", howto.None, "the result may be incomplete: %v", context.Cause(ctx)).
			AsNote(problem.Harmless("the command only reads")))
	}
	return err
}

// Watcher reads the status of a cluster again and again, over connections that it keeps.
type Watcher struct {
	client Client
	seeds  []node.PlanNode
	last   *status.Status
}

// Watch returns a Watcher for the cluster of the seeds. wait is how long a connected node may take
// to answer; 0 means 5 seconds. The connections are closed when ctx ends.
func (c *Client) Watch(ctx context.Context, seeds []node.PlanNode, wait time.Duration) *Watcher {
	conn := c.Connector.Fresh()
	pool := connect.NewPool(ctx, conn, cmp.Or(wait, 5*time.Second))
	context.AfterFunc(ctx, pool.Close)
	conn.Connect = pool.Connect
	return &Watcher{client: Client{Connector: conn, Complete: c.Complete}, seeds: seeds}
}

// Next reads the status. changes says what has changed since the last status that it returned,
// the most important first.
func (w *Watcher) Next(ctx context.Context) (s *status.Status, changes []string, err error) {
	if s, err = w.client.Status(ctx, w.seeds); err != nil {
		return nil, nil, err
	}

	changes = status.Changes(w.last, s)
	w.last = s
	return s, changes, nil
}
