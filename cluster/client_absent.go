package cluster

import (
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// errOnlySlow ends an attempt whose plan has taken a slow node for offline.
var errOnlySlow = errors.New("the node is up but slow to respond, and the plan assumed that it was offline")

// confirmAbsent waits the full timeout for the nodes that got only the short one. It does so if they would miss a change, or
// if the plan is safe only while they are off. If one of them answers, it returns errOnlySlow.
func (c *Client) confirmAbsent(ctx context.Context, t *Task) error {
	if t.isAbsenceConfirmed || len(t.Plan.Steps) == 0 {
		return nil
	}

	asked := t.asked
	if t.View != nil {
		asked = t.View.Nodes
	}
	absent := lists.Filter(asked, func(n view.Node) bool { return connect.WasHurried(n) && t.needsOff(n) })
	if len(absent) == 0 {
		return nil
	}

	names := lists.Map(absent, func(n view.Node) string { return n.Name })
	end := c.start("wait longer for " + problem.NamesOrCount(names) + " to respond")
	err := node.Each(absent, func(n view.Node) error {
		if !c.Connector.IsOnlySlow(ctx, n) {
			return nil
		}
		slow := &problem.NodeError{Node: n.Name, Code: problem.CodeOnline, Err: errOnlySlow}
		return slow.With(howto.Step("Run the command again with --connect-timeout 1m"))
	})
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	end(err)
	t.isAbsenceConfirmed = err == nil
	return err
}

// needsOff reports whether a node that was not reached would miss a change, or the plan could do harm if that node is running.
func (t *Task) needsOff(n view.Node) bool {
	p := t.Plan
	isWarnedOf := slices.ContainsFunc(p.Notes, func(note problem.Problem) bool {
		isSubject := slices.Contains(note.Harm.Words(), problem.AcceptWord(note.Code, n.Name))
		return note.Code == problem.CodeSecondQuorum || note.Harm != "" && (isSubject || note.Node == n.Name)
	})
	isDeclaredOff := slices.ContainsFunc(declaredOff([]string{n.Name}), func(word string) bool { return slices.Contains(p.Accepted, word) })
	takesGuests := slices.ContainsFunc(p.StepActs(), func(a node.Act) bool { return a.HasOp(op.KindCheckNodeDown) })
	takesPart := slices.Contains(p.NodeNames(), n.Name) // as in an operation that is resumed or undone without it
	if isWarnedOf || p.Notes.HasCode(problem.CodeOwed, n.Name) || isDeclaredOff || takesGuests || takesPart || planner.Destroys(p) {
		return true
	}
	if t.View == nil || n.Conf == nil {
		return false
	}

	model, planned := t.View.QuorumModel(), p.PlannedConf()
	isRemoved := planned != nil && !view.HasNodeID(planned.Config().Nodes, n.Conf.ID)
	return isRemoved || t.View.StateOf(&n).IsInPartition() || model.CouldHaveQuorum(model.Unread(), false)
}
