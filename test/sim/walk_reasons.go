package sim

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// This file finds out from the simulated machines why clusterctl could not avoid a second quorum.

// reason is why clusterctl could not avoid a second quorum.
type reason struct {
	excuse Excuse
	nodes  []string // a warning must name one of them
}

// needsWarning is false for the limits that the manual names instead.
func (r reason) needsWarning() bool { return r.excuse != RemovedNodes && r.excuse != ForcedNodes }

// reasonsFor returns why clusterctl could not avoid that both partitions have quorum, or nil if it could have.
func (w *commandWatch) reasonsFor(a, b partition) []reason {
	wasReset := func(c *corosync) bool { return w.isStarted(c) && c.m.resetAt > 0 && c.m.boots > w.history[c.m].boots }
	if booted := lists.Filter(slices.Concat(a, b), wasReset); len(booted) > 0 {
		return []reason{{AfterReset, booted.names()}}
	}

	var found []reason
	for _, p := range [][2]partition{{a, b}, {b, a}} {
		own, other := p[0], p[1]
		isLoneStart := len(own) == 1 && w.isStarted(own[0])
		switch {
		case w.wasRemoved(own, other):
			found = append(found, reason{excuse: RemovedNodes})
		case w.isUnseen(own) && w.isForced(own):
			found = append(found, reason{excuse: ForcedNodes})
		case w.isUnseen(own) && !w.overridesRunningMajority(own):
			found = append(found, reason{HiddenNodes, lists.Filter(own, func(c *corosync) bool { return c.m.isHidden() }).names()})
		case isLoneStart && slices.ContainsFunc(other, own[0].canReach), // it joins in a moment
			isLoneStart && own[0].m.name == w.sc.Severed,    // its update has cut it off
			isLoneStart && w.hadSplitBrain && !w.isNew(own): // it is restarted with a new link
			found = append(found, reason{LoneQuorum, own.names()})
		}
	}
	return found
}

func (w *commandWatch) isStarted(c *corosync) bool { return c.m.starts > w.history[c.m].starts }

// isUnseen reports whether the quorum of a partition rests on nodes that clusterctl cannot read.
func (w *commandWatch) isUnseen(p partition) bool {
	isHidden := func(c *corosync) bool { return c.m.isHidden() }
	wasSeenQuorate := func(c *corosync) bool { return !isHidden(c) && !w.isNew(partition{c}) }
	hasJoinedHidden := slices.ContainsFunc(p, w.isStarted) && !slices.ContainsFunc(p, wasSeenQuorate)
	return slices.ContainsFunc(p, isHidden) && (!w.canBeFound(p) || !p.isVisible() || hasJoinedHidden)
}

// isForced reports whether a partition has quorum only because somebody had lowered the expected votes on a member
// that clusterctl cannot read.
func (w *commandWatch) isForced(p partition) bool {
	c := p[0]
	votes := p.configuredVotes()
	if c.hasDeviceVote {
		votes += c.conf.deviceVotes()
	}
	hasEnough := c.twoNode || 2*votes > c.conf.ExpectedVotes() || c.tieBreaker != "" && 2*votes == c.conf.ExpectedVotes()
	return !hasEnough && slices.ContainsFunc(p, func(c *corosync) bool { return c.m.isHidden() && w.forced.has(c.m) })
}

// configuredVotes returns the votes that the members have in their files.
func (p partition) configuredVotes() int {
	votes := 0
	for _, c := range p {
		own, _ := c.conf.nodeNamed(c.m.name)
		votes += own.Votes
	}
	return votes
}

// overridesRunningMajority reports whether the command forces quorum without --force, although it can log in to a majority
// of the nodes, which are in p, and see that corosync is running there.
func (w *commandWatch) overridesRunningMajority(p partition) bool {
	running := lists.Filter(p, func(c *corosync) bool { return c.m.acceptsLogin() && w.command.isKnownTo(c.m) })
	return w.command.kind.name == "expected" && !w.command.has("--force") && 2*running.configuredVotes() > p[0].conf.ExpectedVotes()
}

func (m *Machine) acceptsLogin() bool { return m.up && !m.Deaf && !m.refusesLogin }

// wasRemoved reports whether the nodes of p were removed as dead from the cluster of other, and the command has only stood by.
func (w *commandWatch) wasRemoved(p, other partition) bool {
	isBystander := !w.isNew(p) || !slices.Contains(p.names(), w.command.host)
	wasKnownToBeUp := slices.ContainsFunc(p, func(c *corosync) bool { return w.removedAlive.has(c.m) })
	return isBystander && !wasKnownToBeUp && w.wasUnlisted(p, other)
}

// noteRemovedAlive notes the nodes that a command removes as dead although their sshd answers, unless the admin has
// accepted a second quorum there.
func (c *invocation) noteRemovedAlive() {
	if c.kind.name != "delnode" || !c.has("--offline") {
		return
	}
	isRival := func(p problem.Problem) bool { return p.Code == problem.CodeOnline && p.Kind == problem.SecondQuorum }
	if slices.ContainsFunc(c.said, isRival) {
		return
	}
	c.w.withLock(func() {
		for _, name := range c.args {
			if m := c.w.Machine(name); m != nil && m.up && !m.Deaf && m.refusesLogin {
				c.w.removedAlive |= setOf(m)
			}
		}
	})
}

// canBeFound reports whether the nodelists lead from the command's host to a readable member of a partition. The file of a
// removed node lacks the members that were added since.
func (w *commandWatch) canBeFound(p partition) bool {
	found := w.machineNames([]string{w.command.host})
	for i := 0; i < len(found); i++ {
		m := w.Machine(found[i])
		if !m.acceptsLogin() {
			continue
		}
		if slices.Contains(p, m.corosync) {
			return true
		}

		for _, text := range []string{w.before[m.name+" "+node.ConfPath], m.File(node.ConfPath)} {
			for _, other := range w.all {
				if _, isListed := w.parseConfig(text).nodeNamed(other.name); isListed {
					found = lists.AppendNew(found, other.name)
				}
			}
		}
	}
	return false
}

// wasUnlisted reports whether no member of other had a node of p in its corosync.conf, even before the command.
func (w *commandWatch) wasUnlisted(p, other partition) bool {
	return !slices.ContainsFunc(other, func(c *corosync) bool {
		file := w.parseConfig(w.before[c.m.name+" "+node.ConfPath])
		if file.err != nil || len(file.Nodes) == 0 {
			return true
		}
		return slices.ContainsFunc(file.Nodes, func(n corosyncconf.Node) bool {
			return slices.ContainsFunc(p, func(member *corosync) bool { return member.id == n.ID })
		})
	})
}

// isNew reports whether no member of a partition had quorum when the command began.
func (w *commandWatch) isNew(p partition) bool {
	return !slices.ContainsFunc(p, func(c *corosync) bool { return w.before[c.m.name+" has quorum"] != "" })
}
