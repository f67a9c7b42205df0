package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// listImpact ends a change to a broken cluster with what is still down, so that success is not mistaken for health.
// A cluster on which nothing was down is not read again: the executor has watched its work. old may be nil.
func (c *Client) listImpact(ctx context.Context, t *Task, old *view.View) {
	if !t.Done || old == nil {
		return
	}

	// Pacemaker does not say what is down until it has quorum and is idle.
	before := status.CertainImpact(status.New(old).Impact)
	isSettled := slices.ContainsFunc(t.Plan.StepActs(), func(a node.Act) bool { return op.Means(op.AwaitsIdle, a.Ops...) })
	if !slices.ContainsFunc(before, func(i status.Impact) bool { return isSettled || i.Kind != status.ImpactQuorum }) {
		return
	}

	end := c.reporter().Reading("check what is still down")
	after := c.readImpact(ctx, t.Plan, old)
	end(nil)

	down := lists.Filter(status.CertainImpact(after), func(i status.Impact) bool {
		wasDown := slices.ContainsFunc(before, func(was status.Impact) bool { return was.Kind == i.Kind && was.ID == i.ID })
		return wasDown || isSettled
	})
	if len(down) > 0 {
		c.warn(problem.Problem{Message: "still down: " + describeImpact(down)}.
			With(howto.Step("To see the cause and the repair, run", howto.Tool("doctor"))).
			AsNote(problem.Harmless("it was down before the command, or the command's own result says so")))
	}
}

// mostImpact is how many things that are down a warning names.
const mostImpact = 4

func describeImpact(down []status.Impact) string {
	var messages []string
	for _, i := range down[:min(len(down), mostImpact)] {
		messages = append(messages, i.Message)
	}
	if more := len(down) - mostImpact; more > 0 {
		messages = append(messages, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(messages, "; ")
}

// readImpact returns what is down after a plan. It is nil if the plan has stopped the cluster, or if no node answers.
func (c *Client) readImpact(ctx context.Context, p *node.Plan, old *view.View) []status.Impact {
	var seeds []node.PlanNode
	for _, target := range p.Nodes {
		if target.MovesTo.IsValid() {
			target = target.AfterChange()
		}
		if n := old.Node(target.Name); n != nil && n.IsRead() {
			seeds = append(seeds, target)
		}
	}

	conn := c.Connector.Fresh()
	conn.OnMemberChanges = nil // the command itself updates a saved cluster
	v, nodes, err := conn.ReadCluster(ctx, seeds)
	if err != nil {
		return nil
	}
	defer connect.CloseAll(nodes)

	if len(view.Partitions(v)) == 0 {
		return nil
	}
	for _, f := range v.ReachedFacts() {
		f.Holder = nil // it is this command, and status leaves a node alone while it is being changed
	}
	return status.New(v).Impact
}
