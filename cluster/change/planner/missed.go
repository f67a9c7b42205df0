package planner

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// This file says what becomes of a node that is offline during a change, and boots with its old corosync.conf. Mostly its
// corosync meets the others and exits, or it rejoins if the file has no config_version. docs/dev/corosync.md has the cases
// in which it disturbs them. Those need consent.

// noteAbsentNodes names the nodes that miss the plan's configurations.
func (r *rollout) noteAbsentNodes() {
	absent := r.absentNodes()
	if r.count == 0 || len(absent) == 0 || r.plan.Rekeys() { // checkLockOut names those that miss a new key
		return
	}

	v := r.view
	miss := missedChange{view: v, old: v.Conf, current: r.conf, oldVersion: runningVersion(r.plan), absent: view.NamesOf(r.unreadNodes())}
	for _, n := range absent {
		kind, danger := miss.findDisturbance(n)
		if danger == "" {
			r.plan.Notes.AddNote(problem.Harmless("the node exits, stays apart or rejoins, and the members keep working"),
				problem.CodeOwed, n.Name, howto.Join(advice.HowToReach(v, n, howto.None), miss.howToUpdate(n)), "%s", describeMiss(v, n))
			continue
		}

		remedy := howto.Join(advice.HowToReach(v, n, howToBringBack(v, n.Name)),
			howto.Say("If you continue without it, update it later as follows."), miss.howToUpdateFirst(n))
		r.plan.Notes.AddHarm(kind, problem.CodeOwed, []string{n.Name}, n.Name, remedy, "%s; %s", describeMiss(v, n), danger)
	}
}

// absentNodes returns the nodes of the planned nodelist that get none of the plan's files.
func (r *rollout) absentNodes() []*view.Node {
	listed := r.conf.Config().Nodes
	return lists.Filter(r.unreadNodes(), func(n *view.Node) bool { return view.HasNodeID(listed, n.Conf.ID) })
}

// unreadNodes returns the nodes that keep their old files. That includes those which are removed while they are offline.
func (r *rollout) unreadNodes() []*view.Node {
	return lists.Filter(r.view.NodesIn(view.Unreadable, view.Unreachable), func(n *view.Node) bool {
		return !n.IsRead() && !slices.Contains(r.nodes, n.Name)
	})
}

// runningVersion returns the highest config_version that corosync ran when a plan was made.
func runningVersion(p *node.Plan) uint64 {
	version := uint64(0)
	for _, was := range p.Seen {
		version = max(version, was.Version)
	}
	return version
}

// missedChange is a change of corosync.conf that offline nodes miss.
type missedChange struct {
	view         *view.View
	old, current *corosyncconf.File
	oldVersion   uint64   // the config_version that the members ran before
	absent       []string // all nodes that keep the old file
}

// findDisturbance says how a node can disturb the cluster when it boots with the old file. danger is "" if it cannot.
func (m missedChange) findDisturbance(n *view.Node) (kind problem.HarmKind, danger string) {
	v := m.view
	last := v.LastVersion(n.Conf.ID)
	isLockedOut, wasBehind := last > 0 && v.LocksOut(last), last > 0 && last < m.oldVersion
	reached, unreached := m.splitByReach(*n.Conf)
	exits := len(reached) > 0 && !v.LacksVersion(n) && !isLockedOut && !wasBehind // otherwise this change does not make it exit

	ownQuorum := findOwnQuorum(v, m.old, m.absent)
	switch votes := m.findChangeOfVotes(); {
	case votes != "" && ownQuorum != "":
		return problem.SecondQuorum, "with the old file, " + ownQuorum
	case len(reached) == 0 && ownQuorum != "":
		return problem.SecondQuorum, "with the old file it reaches no other node, and " + ownQuorum
	case votes != "" && len(m.absent) > 1 && !isLockedOut: // corosync compares versions only when it first meets another node
		return problem.SecondQuorum, "if it meets another offline node first, both rejoin without this change (" + votes + ") and count votes differently"
	case votes != "" && v.LacksVersion(n):
		return problem.SecondQuorum, "its file has no config_version, so it would rejoin without this change (" + votes + ") and count votes differently"
	case m.freezesArbiter():
		return problem.Outage, "its old nodelist would keep the quorum device from deciding"
	case isLockedOut:
	case len(reached) > 0 && len(unreached) > 0:
		return problem.Outage, fmt.Sprintf("with the old file it cannot reach %s, which can stall the whole cluster for as long as it runs",
			problem.NamesOrCount(unreached))
	case (len(reached) == 0 || m.needsFullRestart()) && findActingPacemaker(v, m.absent) != "":
		return problem.RunsTwice, "with the old file it reaches no other node, and " + findActingPacemaker(v, m.absent)
	case exits && ownQuorum != "":
		return problem.Outage, ownQuorum + " and take over, but its corosync would exit as soon as it meets another node"
	case exits && v.OldFileDanger() != "":
		return problem.Outage, v.OldFileDanger()
	case exits && pacemaker.MembersRunSBD(v):
		return problem.Reset, "with the old file its corosync exits after the boot, and sbd may then reset the node"
	}
	return "", ""
}

// splitByReach divides the other nodes into those with which an absent node still has a link, and the rest.
func (m missedChange) splitByReach(absent corosyncconf.Node) (reached, unreached []string) {
	old, current := entriesByID(m.old), entriesByID(m.current)
	isUnchanged := func(id node.ID, link int) bool {
		return old[id].Addrs[link] != "" && old[id].Addrs[link] == current[id].Addrs[link]
	}

	conf := m.current.Config()
	oldCipher, oldHash := m.old.Config().Totem.Crypto()
	cipher, hash := conf.Totem.Crypto()
	for _, n := range conf.Nodes {
		isCommon := func(link int) bool { return isUnchanged(n.ID, link) && isUnchanged(absent.ID, link) }
		switch {
		case slices.Contains(m.absent, n.Label()):
		case cipher == oldCipher && hash == oldHash && slices.ContainsFunc(conf.Links(), isCommon):
			reached = append(reached, n.Label())
		default:
			unreached = append(unreached, n.Label())
		}
	}
	return reached, unreached
}

func entriesByID(f *corosyncconf.File) map[node.ID]corosyncconf.Node {
	entries := map[node.ID]corosyncconf.Node{}
	for _, n := range f.Config().Nodes {
		entries[n.ID] = n
	}
	return entries
}

func (m missedChange) changes() []corosyncconf.Change {
	return corosyncconf.Compare(m.old, m.current, m.view.Release())
}

func (m missedChange) needsFullRestart() bool {
	return slices.ContainsFunc(m.changes(), func(c corosyncconf.Change) bool { return c.Effect == corosyncconf.FullRestart })
}

// findChangeOfVotes describes the first change of the nodes, their votes or the rules of quorum, or returns "".
func (m missedChange) findChangeOfVotes() string {
	for _, c := range m.changes() {
		if c.Effect != corosyncconf.NoEffect && (c.Node || strings.HasPrefix(c.Path, "quorum.") || strings.HasSuffix(c.Path, ".quorum_votes")) {
			return c.Words
		}
	}
	return ""
}

// freezesArbiter reports whether an absent node would stop the arbiter from voting. It needs no authkey to reach it, and
// with ffsplit the arbiter decides nothing while its clients list different node ids.
func (m missedChange) freezesArbiter() bool {
	old, current := m.old.Config(), m.current.Config()
	usesFFSplit := func(c corosyncconf.Config) bool {
		return c.Quorum.Device != nil && c.Quorum.Device.Algorithm == "ffsplit"
	}
	return usesFFSplit(old) && usesFFSplit(current) && !slices.Equal(lists.SortedSet(idsOf(old.Nodes)), lists.SortedSet(idsOf(current.Nodes)))
}

// howToUpdate returns the remedy for a node that disturbs nobody. Without a config_version it rejoins, and then needs a reload.
func (m missedChange) howToUpdate(n *view.Node) howto.Remedy {
	if m.view.LacksVersion(n) {
		return howToSyncLater()
	}
	return advice.HowToUpdateLater(n.Name)
}

// howToUpdateFirst returns the remedy for a node that must not start corosync with the old file.
func (m missedChange) howToUpdateFirst(n *view.Node) howto.Remedy {
	v := m.view
	switch {
	case v.StateOf(n) != view.Unreachable:
		return howToSyncLater()
	case m.freezesArbiter() || findOwnQuorum(v, m.old, m.absent) != "" || findLockOutObstacle(v, m.absent) != "":
		return advice.SyncFirst(n.Name)
	}
	return howto.Join(advice.SyncFirst(n.Name), howToLockOut(v, n.Name))
}

func howToSyncLater() howto.Remedy {
	return howto.If("When the node is reachable again, update its configuration", howto.Tool("conf", "sync"))
}

// describeMiss says that a node will miss the change, and why.
func describeMiss(v *view.View, n *view.Node) string {
	if v.StateOf(n) == view.Unreachable {
		return "the node is offline and will not receive the new corosync.conf"
	}
	return fmt.Sprintf("the node will not receive the new corosync.conf (%s)", problem.OfNode(n.Name, n.Err).Message)
}

// warnOfAbsent names the nodes that a sync without a reload leaves out. They miss nothing new.
func (sy *syncing) warnOfAbsent(p *node.Plan, source *corosyncconf.File) {
	v, listed := sy.view, sy.withIDs(source).Config().Nodes
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && !n.IsRead() && view.HasNodeID(listed, n.Conf.ID) {
			later := howToSyncLater()
			if last := v.LastVersion(n.Conf.ID); last > 0 && last < source.ConfigVersion() && !v.LocksOut(last) && v.OldFileDanger() != "" {
				later = advice.SyncFirst(n.Name)
			}
			p.Notes.AddNote(problem.Harmless("the cluster keeps the file that it runs, so the node misses nothing new"),
				problem.CodeOwed, n.Name, howto.Join(advice.HowToReach(v, n, howto.None), later),
				"the node will be skipped and will keep its corosync.conf: %s", problem.OfNode(n.Name, n.Err).Message)
		}
	}
}

// LeftBehindBy names the offline nodes that have missed the rollback of a plan, which has raised the config_version.
// v is the cluster after the rollback.
func LeftBehindBy(failed *node.Plan, v *view.View) problem.Problems {
	version := v.Conf.ConfigVersion()
	for _, was := range failed.Seen {
		if was.Quorate && was.Version >= version {
			return nil
		}
	}

	v = v.WithNodeIDs()
	behind := lists.Filter(v.NodesIn(view.Unreadable, view.Unreachable), func(n *view.Node) bool {
		return !n.IsRead() && v.LastVersion(n.Conf.ID) != version
	})

	var ps problem.Problems
	for _, n := range behind {
		miss := missedChange{view: v, current: v.Conf, oldVersion: runningVersion(failed), absent: view.NamesOf(behind)}
		remedy, danger := miss.howToUpdate(n), ""
		for _, miss.old = range append(filesInstalledBy(failed), v.Conf) {
			if _, danger = miss.findDisturbance(n); danger != "" {
				remedy = miss.howToUpdateFirst(n)
				break
			}
		}
		ps.AddUndone(problem.CodeOwed, n.Name, remedy, "the node missed the rollback, which raised the config_version%s", text.OrNothing("; ", danger))
	}
	return ps
}

// filesInstalledBy returns every corosync.conf that a plan or its rollback installs. A node that has dropped out may have any of them.
func filesInstalledBy(p *node.Plan) []*corosyncconf.File {
	var files []*corosyncconf.File
	for _, hash := range lists.SortedSet(p.ConfHashes()) {
		if text, isKnown := p.Blobs[hash]; isKnown {
			f, _ := corosyncconf.Parse(node.ConfPath, text) // the planner has parsed it
			files = append(files, f)
		}
	}
	return files
}
