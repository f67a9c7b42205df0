package session

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// Snapshot is what the nodes reported about corosync when they were all asked at once, by name. Its
// methods never call a node.
type Snapshot map[string]Reply

// Reply is a node's answer to ReadRuntime.
type Reply struct {
	Runtime *node.Runtime
	Err     error

	Conf     *corosyncconf.File // see AddConfs
	ConfHash string
}

// AskNodes asks nodes what corosync reports there.
func (s *Session) AskNodes(ctx context.Context, nodes []string) Snapshot {
	return s.AskWith(ctx, nodes, RuntimeOf)
}

// AskWith is AskNodes with RuntimeOf or VotesOf.
func (s *Session) AskWith(
	ctx context.Context, nodes []string, read func(context.Context, node.Node) (*node.Runtime, error),
) Snapshot {
	return remote.CollectAll(nodes, func(name string) Reply {
		rt, err := s.ReadWith(ctx, name, read)
		return Reply{Runtime: rt, Err: err}
	})
}

// AddConfs adds to a snapshot the corosync.conf of those nodes that can be read.
func (s *Session) AddConfs(ctx context.Context, seen Snapshot, nodes []string) {
	read := func(_ string, n node.Node) (*node.Facts, error) { return n.Facts(ctx, nil) }
	facts, _ := FromEachNode(ctx, s, nodes, read) // the act fails on a node that cannot be read
	for name, f := range facts {
		if f.Conf.IsOfCluster() {
			seen.setConf(name, f.Conf.Hash, f.Conf.File)
		}
	}
}

// SetConf adds to a snapshot a corosync.conf that nodes are known to have.
func (s Snapshot) SetConf(nodes []string, hash string, text []byte) {
	f, _ := corosyncconf.Parse(node.ConfPath, text) // the nodes have tested it
	for _, name := range nodes {
		s.setConf(name, hash, f)
	}
}

func (s Snapshot) setConf(name, hash string, f *corosyncconf.File) {
	reply := s[name]
	reply.Conf, reply.ConfHash = f, hash
	s[name] = reply
}

// RuntimeOf reads what corosync reports on a node, or nil if it does not run for the
// cluster. A machine that was reinstalled may run it with the package's own file.
func RuntimeOf(ctx context.Context, n node.Node) (*node.Runtime, error) {
	rt, err := n.Runtime(ctx)
	if rt != nil && rt.IsDefault() {
		rt = nil
	}
	return rt, err
}

// VotesOf is like RuntimeOf, but the result may have only members and votes. It reads
// everything if the timeouts of the cluster are not known yet. It also does so if the node sees
// no other member, because then corosync may hang, be stopped or run with the package's file.
func (s *Session) VotesOf(ctx context.Context, n node.Node) (*node.Runtime, error) {
	if s.knowsTimeouts.Load() {
		status, err := n.Votes(ctx)
		if err != nil {
			return nil, err
		}
		if len(status.Members) > 1 {
			return &node.Runtime{Quorum: status}, nil
		}
	}
	return RuntimeOf(ctx, n)
}

// ReadRuntime reads what corosync reports on a node. It fails if corosync does not
// run there.
func (s *Session) ReadRuntime(ctx context.Context, name string) (*node.Runtime, error) {
	return s.ReadWith(ctx, name, RuntimeOf)
}

// ReadWith is ReadRuntime with RuntimeOf or VotesOf.
func (s *Session) ReadWith(
	ctx context.Context, name string, read func(context.Context, node.Node) (*node.Runtime, error),
) (*node.Runtime, error) {
	n, err := s.Node(ctx, name)
	if err != nil {
		return nil, err
	}
	rt, err := read(ctx, n)
	switch {
	case err != nil:
		return nil, err
	case rt == nil:
		return nil, NotRunning(name)
	}
	s.NoteTimeouts(rt)
	return rt, nil
}

// NotRunning returns the error for a node on which corosync has stopped.
func NotRunning(node string) error {
	return (&problem.NodeError{Node: node, Code: problem.CodeNoRunning,
		Err: errors.New("corosync is no longer running")}).With(howto.Step("Start the node", howto.Tool("start", node)))
}

// HasMember reports whether a membership includes the node with this id.
func HasMember(s quorum.Status, id node.ID) bool {
	return slices.ContainsFunc(s.Members, func(m quorum.Member) bool { return m.NodeID == id })
}

// SilentNodes returns the nodes that did not answer, sorted.
func (s Snapshot) SilentNodes() []string {
	var silent []string
	for name := range s {
		if !s.IsRunning(name) && !s.IsStopped(name) {
			silent = append(silent, name)
		}
	}
	slices.Sort(silent)
	return silent
}

// QuorumStatus returns what a node reports about quorum. If corosync does not run there, or
// does not answer, the status is empty.
func (s Snapshot) QuorumStatus(node string) quorum.Status {
	if rt := s[node].Runtime; rt != nil && rt.Err == nil {
		return rt.Quorum
	}
	return quorum.Status{}
}

// CheckAnswered returns an error for the first of the nodes whose corosync runs, but did not answer.
func (s Snapshot) CheckAnswered(nodes []string) error {
	for _, name := range nodes {
		if rt := s[name].Runtime; rt != nil && rt.Err != nil {
			return NoAnswer(name, rt.Err)
		}
	}
	return nil
}

// NoAnswer returns the error for a node whose corosync runs, but does not answer.
func NoAnswer(name string, why error) error {
	return (&problem.NodeError{Node: name, Code: problem.CodeNoAnswer, Err: fmt.Errorf("cannot determine whether the node has quorum: %w", why)}).With(HowToCheckLoad())
}

// IsRunning reports whether a node has said that corosync runs.
func (s Snapshot) IsRunning(node string) bool { return s[node].Runtime != nil }

// IsStopped reports whether a node has said that corosync does not run.
func (s Snapshot) IsStopped(name string) bool { return node.IsNotRunning(s[name].Err) }

// IsAlone reports whether a node sees no other member and has no quorum.
func (s Snapshot) IsAlone(node string) bool {
	status := s.QuorumStatus(node)
	return len(status.Members) == 1 && !status.Quorate
}

// HasQuorum reports whether at least one of the nodes has quorum.
func (s Snapshot) HasQuorum(nodes ...string) bool {
	return slices.ContainsFunc(nodes, func(name string) bool { return s.QuorumStatus(name).Quorate })
}

// SeesMember reports whether one of the nodes has a member with one of these ids.
func (s Snapshot) SeesMember(ids []node.ID) bool {
	for name := range s {
		if slices.ContainsFunc(ids, func(id node.ID) bool { return HasMember(s.QuorumStatus(name), id) }) {
			return true
		}
	}
	return false
}

// GroupByMembership groups the nodes that run corosync by the membership that they are in.
func (s Snapshot) GroupByMembership(nodes []string) [][]string {
	ringOf := func(name string) string { return s.QuorumStatus(name).RingID }
	return lists.GroupBy(lists.Filter(nodes, s.IsRunning), ringOf)
}

// BestPartition returns a member of the partition with the most votes, and its status. A quorate
// partition beats any other. name is "" if no member reports any votes or quorum.
func (s Snapshot) BestPartition(members []node.Member) (name string, best quorum.Status) {
	for _, m := range members {
		status := s.QuorumStatus(m.Name)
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

// MissingLink returns the first member that is not connected to all others on a link, and
// why, or "".
func (s Snapshot) MissingLink(link int, members []node.Member) string {
	post := node.Postcondition{Members: members, Links: []int{link}}
	for _, m := range members {
		missing := "corosync is not responding"
		if rt := s[m.Name].Runtime; rt != nil && rt.Err == nil {
			missing = post.MissingLinks(m, rt)
		}
		if missing != "" {
			return m.Name + ": " + missing
		}
	}
	return ""
}
