package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/internal/access/connect"
	"clusterctl/cluster/internal/assess/status"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// listImpact ends a change to a broken cluster with what is still down, so that success is not mistaken for health.
// A cluster on which nothing was down is not read again: the executor has watched its work.
func (c *Client) listImpact(ctx context.Context, t *Task) {
	if !t.Done || t.View == nil {
		return
	}

	// Pacemaker does not say what is down until it has quorum and is idle.
	before := status.FindImpact(t.View.inner())
	isSettled := slices.ContainsFunc(view.StepActs(t.Plan), func(a node.Act) bool { return op.Means(op.AwaitsIdle, a.Ops...) })
	isWork := func(i Impact) bool { return i.Kind != status.ImpactQuorum }
	if !slices.ContainsFunc(before, func(i Impact) bool { return isSettled || isWork(i) }) {
		return
	}

	down := lists.Filter(c.readImpact(ctx, t), func(i Impact) bool {
		wasDown := slices.ContainsFunc(before, func(old Impact) bool { return old.Kind == i.Kind && old.ID == i.ID })
		return wasDown || isSettled
	})
	if len(down) == 0 {
		return
	}

	var messages []string
	for _, i := range down {
		messages = append(messages, i.Message)
	}
	c.warn(problem.NewWith(problem.Warning, problem.CodeFailed, "", howto.Step("To see the cause and the repair, run", howto.Tool("doctor")),
		"still down: %s", describeImpact(messages)))
}

// mostImpact is how many things that are down a warning names.
const mostImpact = 4

func describeImpact(messages []string) string {
	named := strings.Join(messages[:min(len(messages), mostImpact)], "; ")
	if more := len(messages) - mostImpact; more > 0 {
		return fmt.Sprintf("%s; and %d more", named, more)
	}
	return named
}

// readImpact returns what is down after a task. It is nil if the task has left no node running, or if none answers.
func (c *Client) readImpact(ctx context.Context, t *Task) []Impact {
	before := t.View.inner()
	var seeds []node.PlanNode
	for _, n := range view.After(before, t.Plan, t.Facts).NodesIn(view.Member) {
		if i := slices.IndexFunc(t.Plan.Nodes, func(p node.PlanNode) bool { return p.Name == n.Name }); i >= 0 {
			seeds = append(seeds, t.Plan.Nodes[i].AfterChange())
		}
	}
	if len(seeds) == 0 {
		return nil
	}

	v, nodes, err := c.Connector.inner().ReadClusterWithin(connect.WithBriefWait(ctx), seeds, lookTime)
	if err != nil {
		return nil
	}
	defer CloseAll(nodes)
	return status.New(v).Impact
}
