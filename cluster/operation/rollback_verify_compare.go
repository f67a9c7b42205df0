package operation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// staysStopped reports whether the committed steps and the rollback leave a unit stopped on a node.
func (c *comparison) staysStopped(name, unit string) bool {
	isStopped := false
	for _, act := range c.committedActs {
		if !slices.Contains(act.Nodes, name) {
			continue
		}

		for _, o := range act.OpsFor(name) {
			if o.Unit != unit {
				continue
			}
			if opHas(o, op.StopsUnit) {
				isStopped = true
			} else if opHas(o, op.StartsUnit) {
				isStopped = false
			}
		}
	}
	return isStopped
}

// add records a difference that will not go away by itself.
func (c *comparison) add(name, remedy, format string, args ...any) {
	c.found = append(c.found, difference{node: name, what: fmt.Sprintf(format, args...), remedy: remedy})
}

// addTransient records a difference that may go away by itself.
func (c *comparison) addTransient(name, remedy, format string, args ...any) {
	c.found = append(c.found, difference{node: name, what: fmt.Sprintf(format, args...), remedy: remedy, mayHeal: true})
}

// guessBaseline substitutes for the baseline that journals of older versions lack. They record only the
// hashes of the files, whether corosync ran, and whether it had quorum.
func (c *comparison) guessBaseline(was, is node.Seen) *node.Baseline {
	b := &node.Baseline{IsInCluster: was.Version > 0, IsLoaded: is.Baseline.IsLoaded, Enabled: is.Baseline.Enabled}
	b.Unloaded = is.Baseline.Unloaded
	if c.reinstalls(is.Conf) {
		b.Content = is.Baseline.Content
		b.IsLoaded = true
	}
	b.Running = lists.Without(is.Baseline.Running, []string{"corosync"})
	if was.Active {
		b.Running = append(b.Running, "corosync")
	}
	return b
}

// reinstalls reports whether the rollback installs the file with this hash.
func (c *comparison) reinstalls(hash string) bool {
	puts := func(o node.Op) bool { return opHas(o, op.InstallsFile) && o.Blob == hash }
	return slices.ContainsFunc(c.plan.Steps, func(s node.Step) bool {
		return slices.ContainsFunc(s.Undo, func(a node.Act) bool { return slices.ContainsFunc(a.Ops, puts) })
	})
}

func (c *comparison) compareFiles(name string, was, is node.Seen) {
	sync := problem.ToolCommand("conf", "sync") + " gives all nodes the same files"

	hasOtherConf := was.Conf != is.Conf && was.Baseline.Content != is.Baseline.Content
	if hasOtherConf && !c.hasForeignConfEdit(name, was) {
		c.add(name, "the old file is kept there, below "+node.JournalDir+"/done/"+c.id+"/before; "+sync,
			"%s is not the file from before", node.ConfPath)
	}

	hasForeignKeyEdit := c.states[name].hasForeignKey && c.isSameOnMembers(func(s node.Seen) string { return s.Key })
	if was.Key != is.Key && !hasForeignKeyEdit {
		c.add(name, sync, "%s is not the key from before", node.KeyPath)
	}
}

// findUnsyncedEdit reports an edit of corosync.conf that the rollback has preserved, but that not all
// members have.
func (c *comparison) findUnsyncedEdit(name string, was node.Seen) {
	if !c.hasForeignConfEdit(name, was) || c.isSameOnMembers(func(s node.Seen) string { return s.Conf }) {
		return
	}

	newest := c.newestConfOn()
	c.add(name, "to give all nodes that file: "+problem.ToolCommand("conf", "sync", "--from", newest),
		"%s is not the same on all nodes, because someone else has changed it; the newest file is on %s",
		node.ConfPath, newest)
}

// hasForeignConfEdit reports whether a node's corosync.conf has an edit by someone else that the rollback
// was right to preserve.
func (c *comparison) hasForeignConfEdit(name string, was node.Seen) bool {
	is := c.states[name]
	return is.hasForeignConf && is.Baseline.IsInCluster == was.Baseline.IsInCluster
}

// isSameOnMembers reports whether all nodes of the cluster that have answered have one value.
func (c *comparison) isSameOnMembers(valueOf func(node.Seen) string) bool {
	values := map[string]bool{}
	for name, is := range c.states {
		if is.Baseline != nil && is.Baseline.IsInCluster && !c.departed[name] {
			values[valueOf(is.Seen)] = true
		}
	}
	return len(values) <= 1
}

// newestConfOn returns the node with the highest config_version among those whose corosync.conf
// someone else has edited.
func (c *comparison) newestConfOn() string {
	edited := lists.Filter(c.plan.NodeNames(), func(name string) bool { return c.states[name].hasForeignConf })
	byVersion := func(a, b string) int { return cmp.Compare(c.states[a].fileVersion, c.states[b].fileVersion) }
	return c.nameNow(slices.MaxFunc(edited, byVersion))
}

// nameNow returns a node's current name, which differs from that in the plan if a rename was committed.
func (c *comparison) nameNow(name string) string {
	from, to, _ := c.plan.RenamedNode()
	if c.hasCommitPoint && from == name {
		return to
	}
	return name
}

// compareLoaded checks that corosync and pmxcfs have loaded the node's corosync.conf.
func (c *comparison) compareLoaded(name string, before, now node.Seen) {
	was, is := before.Baseline, now.Baseline
	sync := "when the cluster has quorum: " + problem.ToolCommand("conf", "sync")

	switch {
	case was.IsLoaded && !is.IsLoaded:
		c.addTransient(name, sync, "corosync runs another config_version than its corosync.conf has")
	case c.hasCommitPoint: // the committed steps may have changed the settings
	case !was.IsLoaded && before.Version != now.Version:
		c.add(name, sync, "corosync has loaded an edit of corosync.conf that it did not run before")
	case was.IsLoaded && was.Content == is.Content:
		c.compareUnloaded(name, was, is)
	}

	switch {
	case was.IsMounted && !is.IsMounted:
		c.addTransient(name, "run there: systemctl restart pve-cluster", "pmxcfs does not answer")
	case was.IsPublished && !is.IsPublished:
		c.addTransient(name, sync, "/etc/pve has another corosync.conf than corosync")
	}
}

// compareUnloaded detects that corosync runs different settings, although its file is unchanged.
func (c *comparison) compareUnloaded(name string, was, is *node.Baseline) {
	switch was.Unloaded {
	case is.Unloaded:
	case "":
		c.addTransient(name, problem.ToolCommand("status")+" names them",
			"corosync runs other settings than its corosync.conf has")
	default:
		c.add(name, "if that edit is not wanted, revert it: "+problem.ToolCommand("conf", "edit"),
			"corosync has loaded an edit of corosync.conf that it did not run before")
	}
}

func (c *comparison) compareBoot(name string, was, is *node.Baseline) {
	if units := lists.Without(was.Enabled, is.Enabled); len(units) > 0 {
		c.add(name, "run there: systemctl enable "+strings.Join(units, " "),
			"no longer enabled at boot: %s", problem.AndList(units))
	}
	if units := lists.Without(is.Enabled, was.Enabled); len(units) > 0 {
		c.add(name, "run there: systemctl disable "+strings.Join(units, " "),
			"enabled at boot, unlike before: %s", problem.AndList(units))
	}
}

// compareAddresses applies only to plans that change the network, because a resource may move an address
// at any time. The baseline of such a plan lists only the addresses that do not move.
func (c *comparison) compareAddresses(name string, was, is *node.Baseline) {
	if c.plan.TrialTime() == 0 {
		return
	}
	for _, addr := range was.Addrs {
		if !slices.Contains(is.Addrs, addr) {
			c.addTransient(name, "bring its interface up there with ifup, or reboot the node",
				"it no longer has the address %s", addr)
		}
	}
}

func (c *comparison) compareUnits(name string, was *node.Baseline, is nodeState) {
	stopped := lists.Without(was.Running, is.Baseline.Running)
	down := lists.Filter(stopped, func(unit string) bool { return !c.staysStopped(name, unit) })
	if len(down) > 0 {
		add := c.add
		if areAllStarting := len(lists.Without(down, is.starting)) == 0; areAllStarting {
			add = c.addTransient
		}
		add(name, c.howToStart(name, down, was.IsInCluster),
			"%s ran before, and no longer %s", problem.AndList(down), runOrRuns(down))
	}

	_, touched := c.plan.TouchedBy(name)
	started := lists.Without(is.Baseline.Running, was.Running)
	extra := lists.Filter(started, func(unit string) bool { return slices.Contains(touched, unit) })
	if len(extra) > 0 && !c.hasCommitPoint {
		c.add(name, "if that is not wanted, run there: systemctl stop "+strings.Join(extra, " "),
			"%s did not run before, and %s now", problem.AndList(extra), runOrRuns(extra))
	}
}

func runOrRuns(units []string) string {
	if len(units) == 1 {
		return "runs"
	}
	return "run"
}

// howToStart returns the remedy for units that no longer run on a node. clusterctl starts the
// corosync and the pacemaker of a member, because it checks first that the node has the cluster's
// files, and has joined the others. sbd starts only with corosync.
func (c *comparison) howToStart(name string, units []string, isInCluster bool) string {
	remedy := "journalctl -u " + strings.Join(units, " -u ") + " there shows why; when that is fixed"
	switch {
	case c.isLateNode(name): // see lateAct
		remedy = "nothing is started on a node that is rolled back after the others"
	case slices.Contains(c.unjoined, name) && !slices.Contains(units, "corosync"):
		remedy = "when the node has joined the others (" + problem.ToolCommand("doctor") + " looks for the cause)"
	}
	var started []string
	switch {
	case isInCluster && slices.Contains(units, "corosync"):
		remedy += ": " + problem.ToolCommand("start", c.nameNow(name))
		started = []string{"corosync", "pacemaker", "sbd"}
	case isInCluster && slices.Contains(units, "pacemaker"):
		remedy += ": " + problem.ToolCommand(append([]string{"start"}, c.nodesToStartWith(name)...)...)
		started = []string{"pacemaker"}
	}

	units = lists.Without(units, started)
	if len(units) == 0 {
		return remedy
	}
	if len(started) > 0 {
		remedy += "; after that"
	}
	return remedy + ", run there: systemctl start " + strings.Join(units, " ")
}

// nodesToStartWith returns the arguments for clusterctl start that start Pacemaker on a node. If Pacemaker
// runs nowhere, these are all nodes that run corosync: otherwise start assumes a cluster without Pacemaker.
func (c *comparison) nodesToStartWith(name string) []string {
	var active []string
	for _, other := range c.plan.NodeNames() {
		is := c.states[other]
		if is.Baseline == nil || !is.Baseline.IsInCluster || !is.Active {
			continue
		}
		if slices.Contains(is.Baseline.Running, "pacemaker") {
			return []string{name}
		}
		active = append(active, other)
	}
	if !slices.Contains(active, name) {
		active = append(active, name)
	}
	return active
}

// howToReunite is the remedy for members that all run, but no longer meet.
var howToReunite = problem.ToolCommand("doctor") + " looks for the cause; " +
	"if a restart has activated an earlier edit of corosync.conf, " +
	"either revert the edit and restart that node, or restart all nodes at once: " +
	problem.ToolCommand("stop", "--all") + ", then " + problem.ToolCommand("start", "--all")

// compareMembers checks that a node sees the members from before, on the links from before. A
// member that is down or unknown is reported once, as a difference of its own.
func (c *comparison) compareMembers(name string, was *node.Baseline, is node.Seen) {
	var unseen []string
	var seen []node.Member
	isPlanned := map[node.ID]bool{}
	for _, other := range c.plan.NodeNames() {
		peer := c.plan.Seen[other].Baseline
		if peer == nil || peer.Membership != was.Membership {
			continue
		}
		isPlanned[peer.ID] = true
		if peer.ID == was.ID || c.departed[other] || !c.states[other].Active {
			continue
		}
		if _, isSeen := slices.BinarySearch(is.Members, peer.ID); isSeen {
			seen = append(seen, node.Member{Name: other, ID: peer.ID})
		} else {
			unseen = append(unseen, other)
		}
	}

	// Of the members that clusterctl has not reached, only the number is known.
	hasLostUnplanned := len(isPlanned) < was.Members && len(is.Members) < was.Members
	switch {
	case len(unseen) > 0:
		c.addTransient(name, howToReunite, "corosync no longer sees %s", problem.NamesOrCount(unseen))
	case hasLostUnplanned && !c.hasCommitPoint:
		c.addTransient(name, problem.ToolCommand("doctor"),
			"corosync sees %d of the %d members from before", len(is.Members), was.Members)
	}
	if was.Membership == is.Baseline.Membership {
		for _, id := range is.Members {
			if !isPlanned[id] {
				seen = append(seen, node.Member{Name: fmt.Sprint("node id ", id), ID: id})
			}
		}
	}
	c.compareLinks(name, was, is.Baseline, seen)
}

func (c *comparison) compareLinks(name string, was, is *node.Baseline, members []node.Member) {
	for _, link := range slices.Sorted(maps.Keys(was.Links)) {
		unreached, reachesAny := is.Links[link]
		var lost []string
		for _, m := range members {
			wasReached := !slices.Contains(was.Links[link], m.ID)
			isReached := reachesAny && !slices.Contains(unreached, m.ID)
			if wasReached && !isReached {
				lost = append(lost, m.Name)
			}
		}

		if len(lost) > 0 {
			c.addTransient(name, "check its NIC, cable and switch; "+problem.ToolCommand("doctor")+" looks for the cause",
				"link %d no longer reaches %s", link, problem.NamesOrCount(lost))
		}
	}
}

func (c *comparison) compareVotes(name string, was, is node.Seen) {
	needsQuorum := was.Quorate && (c.committedWant == nil || c.committedWant.Quorate)
	if needsQuorum && !is.Quorate {
		c.addTransient(name, "bring the missing members back; "+problem.ToolCommand("status")+" names them",
			"quorum is lost")
	}

	before, now := was.Baseline, is.Baseline
	hasLostDevice := before.HasDevice && !now.HasDevice
	if hasLostDevice && slices.Contains(now.Running, "corosync-qdevice") {
		c.addTransient(name, problem.ToolCommand("qdevice", "status")+" shows why", "the quorum device no longer votes")
	}

	expectsOtherVotes := before.Membership == now.Membership && before.Expected != now.Expected
	if expectsOtherVotes && !c.hasCommitPoint {
		c.addTransient(name, c.howToExpect(before.Expected),
			"corosync expects %s, and expected %d before", problem.CountOf(now.Expected, "vote"), before.Expected)
	}
}
