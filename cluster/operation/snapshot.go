package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// restartByHand is the remedy for a node on which a rollback cannot restart corosync itself.
var restartByHand = "make sure that nothing fences the node, run systemctl restart corosync there, and then: " + problem.ToolCommand("op", "undo")

// snapshot is what nodes reported about corosync when they were all asked at once,
// by name. Its methods decide without asking again.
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
func (r *run) askWith(ctx context.Context, nodes []string, read func(context.Context, node.Node) (*node.Runtime, error)) snapshot {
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
	return &problem.NodeError{Node: name, Code: problem.CodeNoAnswer, Remedy: "check the load there, and journalctl -u corosync",
		Err: fmt.Errorf("corosync did not answer, so its quorum is unknown: %w", why)}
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
		if slices.ContainsFunc(s.quorumStatus(name).Members, func(m quorum.Member) bool { return slices.Contains(ids, m.NodeID) }) {
			return true
		}
	}
	return false
}

// groupByMembership groups nodes by the membership that they are in. Nodes that run no
// corosync are in none.
func (s snapshot) groupByMembership(nodes []string) [][]string {
	var groups [][]string
	index := map[string]int{}
	for _, name := range nodes {
		if !s.isRunning(name) {
			continue
		}
		ring := s.quorumStatus(name).RingID
		if _, known := index[ring]; !known {
			index[ring] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[ring]] = append(groups[index[ring]], name)
	}
	return groups
}

// missingLink returns the first member that is not connected to all others on a link, and
// why, or "".
func (s snapshot) missingLink(link int, members []node.Member) string {
	want := node.Want{Members: members, Links: []int{link}}
	for _, m := range members {
		missing := "corosync does not answer"
		if rt := s[m.Name].rt; rt != nil && rt.Err == nil {
			missing = want.MissingLinks(m, rt)
		}
		if missing != "" {
			return m.Name + ": " + missing
		}
	}
	return ""
}

// checkLinkLoss returns the reason why a rollback must not remove other links than those
// that stay, or nil. Members that run no corosync or are alone have no link to lose.
//
// A member that was cut off during an earlier reload may run none of the links that stay.
// No reload gives it one: corosync must be restarted there.
func (s snapshot) checkLinkLoss(stay []int, members []node.Member) error {
	members = lists.Filter(members, func(m node.Member) bool { return s.isRunning(m.Name) && !s.isAlone(m.Name) })
	for _, m := range members {
		rt := s[m.Name].rt
		if rt.Err == nil && len(rt.Links.Links) > 0 &&
			!slices.ContainsFunc(rt.Links.Links, func(l quorum.Link) bool { return slices.Contains(stay, l.Number) }) {
			return (&problem.NodeError{Node: m.Name, Code: problem.CodeLinkDown,
				Err: errors.New("corosync runs there on none of the links that stay")}).Advise(restartByHand)
		}
	}
	return checkLinkRemoval(stay, members, s)
}

// checkReloadQuorum returns the reason why a reload of conf would cost quorum now, or nil.
// nodes are those that could be asked for the reload, and away are members that keep
// their old file.
//
// A membership may lose quorum only if another one keeps it: each half of a two_node
// cluster has quorum, for example.
func (s snapshot) checkReloadQuorum(conf corosyncconf.Config, waits bool, nodes []string, away []node.ID) error {
	var keepers [][]quorum.Member // memberships that keep quorum
	refusals := map[string]error{}
	for _, name := range nodes {
		status := s.quorumStatus(name)
		if !status.Quorate {
			continue // it has no quorum to lose
		}
		votes := countReloadVotes(status, conf, waits, func(m quorum.Member, planned int) int {
			if slices.Contains(away, m.NodeID) {
				return min(m.Votes, planned)
			}
			return planned // a rollback returns votes before it raises the expected votes
		})
		running, _ := s[name].rt.Cmap.Uint("totem.config_version")
		if running == conf.Totem.ConfigVersion || votes.present >= votes.needed {
			keepers = append(keepers, status.Members)
		} else {
			refusals[name] = votes.asError(name)
		}
	}
	for _, name := range nodes {
		own := s.quorumStatus(name).Members
		if refusals[name] != nil && !slices.ContainsFunc(keepers, func(others []quorum.Member) bool { return !haveCommonMember(own, others) }) {
			return refusals[name]
		}
	}
	return nil
}

func haveCommonMember(a, b []quorum.Member) bool {
	return slices.ContainsFunc(a, func(m quorum.Member) bool {
		return slices.ContainsFunc(b, func(o quorum.Member) bool { return o.NodeID == m.NodeID })
	})
}
