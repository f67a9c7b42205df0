package operation

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// snapshot is what the nodes reported about corosync when they were all asked at once, by name. Its
// methods never call a node.
type snapshot map[string]reply

// reply is a node's answer to readRuntime.
type reply struct {
	rt  *node.Runtime
	err error
}

// askNodes asks nodes what corosync reports there.
func (r *run) askNodes(ctx context.Context, nodes []string) snapshot {
	return r.askWith(ctx, nodes, runtimeOf)
}

// askWith is askNodes with runtimeOf or votesOf.
func (r *run) askWith(
	ctx context.Context, nodes []string, read func(context.Context, node.Node) (*node.Runtime, error),
) snapshot {
	seen := snapshot{}
	var mu sync.Mutex
	_ = node.Each(nodes, func(name string) error {
		rt, err := r.readWith(ctx, name, read)
		mu.Lock()
		defer mu.Unlock()
		seen[name] = reply{rt, err}
		return nil
	})
	return seen
}

// silentNodes returns the nodes that did not answer, sorted.
func (s snapshot) silentNodes() []string {
	var silent []string
	for name := range s {
		if !s.isRunning(name) && !s.isStopped(name) {
			silent = append(silent, name)
		}
	}
	slices.Sort(silent)
	return silent
}

// quorumStatus returns what a node reports about quorum. If corosync does not run there, or
// does not answer, the status is empty.
func (s snapshot) quorumStatus(node string) quorum.Status {
	if rt := s[node].rt; rt != nil && rt.Err == nil {
		return rt.Quorum
	}
	return quorum.Status{}
}

// checkAnswered returns an error for the first of the nodes whose corosync runs, but did not answer.
func (s snapshot) checkAnswered(nodes []string) error {
	for _, name := range nodes {
		if rt := s[name].rt; rt != nil && rt.Err != nil {
			return noAnswer(name, rt.Err)
		}
	}
	return nil
}

func noAnswer(name string, why error) error {
	return (&problem.NodeError{Node: name, Code: problem.CodeNoAnswer, Err: fmt.Errorf("cannot determine whether the node has quorum: %w", why)}).With(howToCheckLoad())
}

func (s snapshot) isRunning(node string) bool { return s[node].rt != nil }

func (s snapshot) isStopped(name string) bool { return node.IsNotRunning(s[name].err) }

// isAlone reports whether a node sees no other member and has no quorum.
func (s snapshot) isAlone(node string) bool {
	status := s.quorumStatus(node)
	return len(status.Members) == 1 && !status.Quorate
}

// hasQuorum reports whether at least one of the nodes has quorum.
func (s snapshot) hasQuorum(nodes ...string) bool {
	return slices.ContainsFunc(nodes, func(name string) bool { return s.quorumStatus(name).Quorate })
}

// seesMember reports whether one of the nodes has a member with one of these ids.
func (s snapshot) seesMember(ids []node.ID) bool {
	for name := range s {
		if slices.ContainsFunc(ids, func(id node.ID) bool { return hasMember(s.quorumStatus(name), id) }) {
			return true
		}
	}
	return false
}

// groupByMembership groups the nodes that run corosync by the membership that they are in.
func (s snapshot) groupByMembership(nodes []string) [][]string {
	ringOf := func(name string) string { return s.quorumStatus(name).RingID }
	return lists.GroupBy(lists.Filter(nodes, s.isRunning), ringOf)
}

// bestPartition returns a member of the partition with the most votes, and its status. A quorate
// partition beats any other. name is "" if no member reports any votes or quorum.
func (s snapshot) bestPartition(members []node.Member) (name string, best quorum.Status) {
	for _, m := range members {
		status := s.quorumStatus(m.Name)
		isBetter := status.Quorate
		if status.Quorate == best.Quorate {
			isBetter = status.Total > best.Total
		}
		if isBetter {
			name, best = m.Name, status
		}
	}
	return name, best
}

// missingLink returns the first member that is not connected to all others on a link, and
// why, or "".
func (s snapshot) missingLink(link int, members []node.Member) string {
	want := node.Want{Members: members, Links: []int{link}}
	for _, m := range members {
		missing := "corosync is not responding"
		if rt := s[m.Name].rt; rt != nil && rt.Err == nil {
			missing = want.MissingLinks(m, rt)
		}
		if missing != "" {
			return m.Name + ": " + missing
		}
	}
	return ""
}
