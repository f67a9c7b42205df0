package operation

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// This file says what a wait is waiting for, in words that follow "waiting for". They are derived from the
// Ops and the Postcondition of a step, so the plans in older journals have them too.

// awaitedInStep describes what these nodes have yet to finish in a step.
func awaitedInStep(step node.Step, names []string) string {
	ops := lists.Filter(step.Do.Ops, func(o op.Op) bool { return o.Node == "" || slices.Contains(names, o.Node) })
	where := problem.AndList(names)
	return cmp.Or(op.Awaited(ops, where), fmt.Sprintf(`%s to finish the step "%s"`, where, step.What))
}

// condition is the part of a Postcondition that a member does not see yet.
type condition struct {
	what   string // "link 1 to n3"
	where  string // the format that adds the waiting members to what; "": "%s on %s"
	detail string // what the member reports instead; "" if that is obvious
	cause  string // why it will not come about, once the wait has timed out; "" if that is unknown
}

// unanswered is the condition of a member whose corosync has reported nothing so far.
func unanswered() condition { return condition{what: "corosync to respond"} }

// notStarted is the condition of a member on which corosync does not run.
func notStarted() condition { return condition{what: "corosync to start"} }

// String returns the condition for a message that already names the member.
func (c condition) String() string {
	if c.detail == "" {
		return c.what
	}
	return c.what + ": " + c.detail
}

// on returns the condition with the members that are waiting for it.
func (c condition) on(names []string) string {
	c.what = fmt.Sprintf(cmp.Or(c.where, "%s on %s"), c.what, problem.AndList(names))
	return c.String()
}

// awaitedState returns the condition for which w.WhatIsMissing has given a reason. It has the same order.
func awaitedState(plan *node.Plan, post node.Postcondition, rt *node.Runtime) condition {
	reason := post.WhatIsMissing(rt)
	switch {
	case rt == nil:
		return notStarted()
	case rt.Err != nil:
		return condition{what: "corosync to respond", detail: reason}
	}

	absent := lists.Filter(post.Members, func(m node.Member) bool { return !session.HasMember(rt.Quorum, m.ID) })
	lingering := lists.Filter(post.Gone, func(id node.ID) bool { return session.HasMember(rt.Quorum, id) })
	lacks := func(part node.Postcondition) bool {
		part.Members = post.Members
		return part.WhatIsMissing(rt) != ""
	}

	switch status := rt.Quorum; {
	case len(absent) > 0:
		return condition{what: problem.AndList(node.MemberNames(absent)) + " to join", where: "%s %s", cause: whyApart(rt, absent)}
	case len(lingering) > 0:
		return condition{what: nameOfID(plan, lingering[0]) + " to leave the membership"}
	case lacks(node.Postcondition{Exactly: post.Exactly}):
		return condition{what: "unexpected nodes to leave the membership"}
	case lacks(node.Postcondition{Quorate: post.Quorate}):
		votes := fmt.Sprintf("%d of %d votes present, %d required", status.Total, status.Expected, status.Quorum)
		return condition{what: "quorum", detail: votes}
	case lacks(node.Postcondition{Expected: post.Expected}):
		return condition{what: fmt.Sprintf("expected votes to change from %d to %d", status.Expected, post.Expected)}
	case lacks(node.Postcondition{Version: post.Version, Later: post.Later}):
		return condition{what: fmt.Sprintf("corosync to load config_version %d", post.Version), detail: reason}
	}
	return condition{what: "the new settings to take effect", detail: reason}
}

const noLinkConnected = "no link is connected"

// whyApart says what the links show about the nodes that have not joined, or returns "" if they show nothing.
func whyApart(rt *node.Runtime, absent []node.Member) string {
	var states []quorum.PeerState
	for _, link := range rt.Links.Links {
		stateTo := node.LinkStates(rt, link.Number)
		for _, m := range absent {
			states = lists.AppendNew(states, stateTo(m.ID))
		}
	}

	if !slices.Equal(states, []quorum.PeerState{quorum.Disconnected}) {
		return ""
	}
	return noLinkConnected
}

// awaitedConnection returns the condition for which w.MissingConnection has given a reason.
func awaitedConnection(post node.Postcondition, m node.Member, rt *node.Runtime) condition {
	for _, link := range post.Links {
		if (node.Postcondition{Members: post.Members, Links: []int{link}}).MissingLinks(m, rt) == "" {
			continue
		}

		stateTo := node.LinkStates(rt, link)
		down := lists.Filter(post.Members, func(other node.Member) bool {
			return other.ID != m.ID && stateTo(other.ID) != quorum.Connected
		})
		c := condition{what: fmt.Sprintf("link %d to %s", link, problem.AndList(node.MemberNames(down))), where: "%s from %s"}
		if !slices.ContainsFunc(rt.Links.Links, func(l quorum.Link) bool { return l.Number == link }) {
			c.detail = "corosync has not set up this link"
		}
		return c
	}
	return condition{what: "the quorum device to provide its vote"}
}

// nameOfID returns the name of the node with this id, as far as the plan knows it.
func nameOfID(plan *node.Plan, id node.ID) string {
	for _, m := range plan.AwaitedMembers() {
		if m.ID == id {
			return m.Name
		}
	}
	return fmt.Sprint("node id ", id)
}
