package verify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// staysStopped reports whether the committed steps and the rollback leave a unit stopped on a node.
func (c *Comparison) staysStopped(name, unit string) bool {
	isStopped := false
	for _, act := range c.committedActs {
		if !slices.Contains(act.Nodes, name) {
			continue
		}

		for _, o := range act.OpsFor(name) {
			if o.Unit != unit {
				continue
			}
			if op.Means(op.StopsUnit, o) {
				isStopped = true
			} else if op.Means(op.StartsUnit, o) {
				isStopped = false
			}
		}
	}
	return isStopped
}

// Add records a difference that will not go away by itself.
func (c *Comparison) Add(name string, remedy howto.Remedy, format string, args ...any) {
	c.found = append(c.found, difference{node: name, what: fmt.Sprintf(format, args...), remedy: remedy})
}

// AddTransient records a difference that may go away by itself.
func (c *Comparison) AddTransient(name string, remedy howto.Remedy, format string, args ...any) {
	c.found = append(c.found, difference{node: name, what: fmt.Sprintf(format, args...), remedy: remedy, mayHeal: true})
}

// guessBaseline substitutes for the baseline that journals of older versions lack. They record only the
// hashes of the files, whether corosync ran, and whether it had quorum.
func (c *Comparison) guessBaseline(was, is node.Seen) *node.Baseline {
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
func (c *Comparison) reinstalls(hash string) bool {
	puts := func(o op.Op) bool { return op.Means(op.InstallsFile, o) && o.Blob == hash }
	return slices.ContainsFunc(node.OpsOf(c.Plan.UndoActs()), puts)
}

func (c *Comparison) compareFiles(name string, was, is node.Seen) {
	sync := howto.Step("Synchronize the files on all nodes", howto.Tool("conf", "sync"))

	hasOtherConf := was.Conf != is.Conf && was.Baseline.Content != is.Baseline.Content
	if hasOtherConf && !c.hasForeignConfEdit(name, was) {
		backup := fmt.Sprintf("The original file is saved on the node under %s/done/%s/before.", node.JournalDir, c.ID)
		c.Add(name, howto.Join(howto.Say(backup), sync), "%s was not restored to its original content", node.ConfPath)
	}

	hasForeignKeyEdit := c.States[name].hasForeignKey && c.isSameOnMembers(func(s node.Seen) string { return s.Key })
	if was.Key != is.Key && !hasForeignKeyEdit {
		c.Add(name, sync, "the original key was not restored in %s", node.KeyPath)
	}
}

// findUnsyncedEdit reports an edit of corosync.conf that the rollback has preserved, but that not all
// members have.
func (c *Comparison) findUnsyncedEdit(name string, was node.Seen) {
	if !c.hasForeignConfEdit(name, was) || c.isSameOnMembers(func(s node.Seen) string { return s.Conf }) {
		return
	}

	newest := c.newestConfOn()
	c.Add(name, howto.Step("Copy the newest file to all nodes", howto.Tool("conf", "sync", "--from", newest)),
		"%s differs between nodes because it was modified outside this operation; %s has the newest version",
		node.ConfPath, newest)
}

// hasForeignConfEdit reports whether a node's corosync.conf has an edit by someone else that the rollback
// was right to preserve.
func (c *Comparison) hasForeignConfEdit(name string, was node.Seen) bool {
	is := c.States[name]
	return is.hasForeignConf && is.Baseline.IsInCluster == was.Baseline.IsInCluster
}

// isSameOnMembers reports whether all nodes of the cluster that have answered have one value.
func (c *Comparison) isSameOnMembers(valueOf func(node.Seen) string) bool {
	values := map[string]bool{}
	for name, is := range c.States {
		if is.Baseline != nil && is.Baseline.IsInCluster && !c.Departed[name] {
			values[valueOf(is.Seen)] = true
		}
	}
	return len(values) <= 1
}

// newestConfOn returns the node with the highest config_version among those whose corosync.conf
// someone else has edited.
func (c *Comparison) newestConfOn() string {
	edited := lists.Filter(c.Plan.NodeNames(), func(name string) bool { return c.States[name].hasForeignConf })
	byVersion := func(a, b string) int { return cmp.Compare(c.States[a].fileVersion, c.States[b].fileVersion) }
	return c.NameNow(slices.MaxFunc(edited, byVersion))
}

// NameNow returns a node's current name, which differs from that in the plan if a rename was committed.
func (c *Comparison) NameNow(name string) string {
	from, to, _ := c.Plan.RenamedNode()
	if c.HasCommitPoint && from == name {
		return to
	}
	return name
}

// compareLoaded checks that corosync and pmxcfs have loaded the node's corosync.conf.
func (c *Comparison) compareLoaded(name string, before, now node.Seen) {
	was, is := before.Baseline, now.Baseline
	sync := howto.If("Once the cluster has quorum, synchronize the configuration", howto.Tool("conf", "sync"))

	switch {
	case was.IsLoaded && !is.IsLoaded:
		c.AddTransient(name, sync, "the running config_version does not match corosync.conf")
	case c.HasCommitPoint: // the committed steps may have changed the settings
	case !was.IsLoaded && before.Version != now.Version:
		c.Add(name, sync, "corosync has loaded changes in corosync.conf that were not active before the operation")
	case was.IsLoaded && was.Content == is.Content:
		c.compareUnloaded(name, was, is)
	}

	switch {
	case was.IsMounted && !is.IsMounted:
		c.AddTransient(name, howto.Step("Restart pmxcfs on the node", howto.Shell("systemctl restart pve-cluster")),
			"pmxcfs is not responding")
	case was.IsPublished && !is.IsPublished:
		c.AddTransient(name, sync, "/etc/pve/corosync.conf differs from /etc/corosync/corosync.conf")
	}
}

// compareUnloaded detects that corosync runs different settings, although its file is unchanged.
func (c *Comparison) compareUnloaded(name string, was, is *node.Baseline) {
	switch was.Unloaded {
	case is.Unloaded:
	case "":
		c.AddTransient(name, howto.Step("Check which settings differ", howto.Tool("status")),
			"the running configuration does not match corosync.conf")
	default:
		c.Add(name, howto.If("If you do not want those changes, revert them", howto.Tool("conf", "edit")),
			"corosync has loaded changes in corosync.conf that were not active before the operation")
	}
}

func (c *Comparison) compareBoot(name string, was, is *node.Baseline) {
	if units := lists.Without(was.Enabled, is.Enabled); len(units) > 0 {
		c.Add(name, howto.Step("To restore the previous setting, run this on the node",
			howto.Shell("systemctl enable "+strings.Join(units, " "))),
			"%s will no longer start at boot", problem.AndList(units))
	}
	if units := lists.Without(is.Enabled, was.Enabled); len(units) > 0 {
		c.Add(name, howto.Step("To restore the previous setting, run this on the node",
			howto.Shell("systemctl disable "+strings.Join(units, " "))),
			"the operation left %s enabled at boot", problem.AndList(units))
	}
}

// compareAddresses applies only to plans that change the network, because a resource may move an address
// at any time. The baseline of such a plan lists only the addresses that do not move.
func (c *Comparison) compareAddresses(name string, was, is *node.Baseline) {
	if c.Plan.TrialTime() == 0 {
		return
	}
	for _, addr := range was.Addrs {
		if !slices.Contains(is.Addrs, addr) {
			c.AddTransient(name, howto.Step("Bring the interface up with ifup, or reboot the node"),
				"the node no longer has the address %s", addr)
		}
	}
}

func (c *Comparison) compareUnits(name string, was *node.Baseline, is NodeState) {
	stopped := lists.Without(was.Running, is.Baseline.Running)
	down := lists.Filter(stopped, func(unit string) bool { return !c.staysStopped(name, unit) })
	if len(down) > 0 {
		add := c.Add
		if areAllStarting := len(lists.Without(down, is.starting)) == 0; areAllStarting {
			add = c.AddTransient
		}
		add(name, c.howToStart(name, down, was.IsInCluster), "%s", NoLongerRunning(down))
	}

	_, touched := c.Plan.TouchedBy(name)
	started := lists.Without(is.Baseline.Running, was.Running)
	extra := lists.Filter(started, func(unit string) bool { return slices.Contains(touched, unit) })
	if len(extra) > 0 && !c.HasCommitPoint {
		c.Add(name, howto.If("If this is not intended, run this on the node", howto.Shell("systemctl stop "+strings.Join(extra, " "))),
			text.SingularOrPlural(len(extra), "%s is now running, but was stopped before the operation",
				"%s are now running, but were stopped before the operation"), problem.AndList(extra))
	}
}

// NoLongerRunning says that units, resources or guests ran before the operation and are down now.
func NoLongerRunning(names []string) string {
	return fmt.Sprintf(text.SingularOrPlural(len(names), "%s is no longer running", "%s are no longer running"), problem.AndList(names))
}

// howToStart returns the remedy for units that no longer run on a node. clusterctl starts the
// corosync and the pacemaker of a member, because it checks first that the node has the cluster's
// files, and has joined the others. sbd starts only with corosync.
func (c *Comparison) howToStart(name string, units []string, isInCluster bool) howto.Remedy {
	remedy := howto.Step("Check the log on the node, and fix the cause", howto.Shell("journalctl -u "+strings.Join(units, " -u ")))
	format := "Then start %s"
	switch {
	case slices.Contains(c.LateNodes, name):
		remedy = howto.Step("Services are not restarted on a node that is rolled back later than the others")
		format = "Start %s"
	case slices.Contains(c.Unjoined, name) && !slices.Contains(units, "corosync"):
		remedy = howto.Step("Find out why the node has not joined the cluster, and fix the cause", howto.Tool("doctor"))
		format = "Once the node has joined the cluster, start %s"
	}
	addStart := func(what string, command howto.Command) {
		remedy = howto.Join(remedy, howto.Step(fmt.Sprintf(format, what), command))
		format = "Then start %s"
	}

	switch {
	case isInCluster && slices.Contains(units, "corosync"):
		addStart("the cluster services", howto.Tool("start", c.NameNow(name)))
		units = lists.Without(units, []string{"corosync", "pacemaker", "sbd"})
	case isInCluster && slices.Contains(units, "pacemaker"):
		addStart("Pacemaker", howto.Tool(append([]string{"start"}, c.nodesToStartWith(name)...)...))
		units = lists.Without(units, []string{"pacemaker"})
	}
	if len(units) > 0 {
		addStart(problem.AndList(units)+" on the node", howto.Shell("systemctl start "+strings.Join(units, " ")))
	}
	return remedy
}

// nodesToStartWith returns the arguments for clusterctl start that start Pacemaker on a node. If Pacemaker
// runs nowhere, these are all nodes that run corosync: otherwise start assumes a cluster without Pacemaker.
func (c *Comparison) nodesToStartWith(name string) []string {
	var active []string
	for _, other := range c.Plan.NodeNames() {
		is := c.States[other]
		if is.Baseline == nil || !is.Baseline.IsInCluster || !is.Active {
			continue
		}
		if slices.Contains(is.Baseline.Running, "pacemaker") {
			return []string{name}
		}
		active = append(active, other)
	}
	return lists.AppendNew(active, name)
}

// howToReunite is the remedy for members that all run, but no longer meet.
var howToReunite = howto.Join(
	session.HowToFindCause(),
	howto.If("If a node loaded a pending change to corosync.conf when it restarted, revert the change and restart that node"),
	howto.Or("To keep the change instead, restart all nodes at once",
		howto.Tool("stop", "--all"), howto.Tool("start", "--all")))

// compareMembers checks that a node sees the members from before, on the links from before. A
// member that is down or unknown is reported once, as a difference of its own.
func (c *Comparison) compareMembers(name string, was *node.Baseline, is node.Seen) {
	var unseen []string
	var seen []node.Member
	isPlanned := map[node.ID]bool{}
	for _, other := range c.Plan.NodeNames() {
		peer := c.Plan.Seen[other].Baseline
		if peer == nil || peer.Membership != was.Membership {
			continue
		}
		isPlanned[peer.ID] = true
		if peer.ID == was.ID || c.Departed[other] || !c.States[other].Active {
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
		c.AddTransient(name, howToReunite, "corosync can no longer see %s", problem.NamesOrCount(unseen))
	case hasLostUnplanned && !c.HasCommitPoint:
		c.AddTransient(name, session.HowToFindCause(), "corosync can see only %d of the previous %d members", len(is.Members), was.Members)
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

func (c *Comparison) compareLinks(name string, was, is *node.Baseline, members []node.Member) {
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
			c.AddTransient(name, howto.Join(howto.Step("Check the NIC, cable and switch port of this link"), session.HowToFindCause()),
				"link %d is no longer connected to %s", link, problem.NamesOrCount(lost))
		}
	}
}

func (c *Comparison) compareVotes(name string, was, is node.Seen) {
	needsQuorum := was.Quorate && (c.committedPostcondition == nil || c.committedPostcondition.Quorate)
	if needsQuorum && !is.Quorate {
		c.AddTransient(name, howto.Step("Bring the missing members back online. To list them, run", howto.Tool("status")),
			"quorum was lost")
	}

	before, now := was.Baseline, is.Baseline
	hasLostDevice := before.HasDevice && !now.HasDevice
	if hasLostDevice && slices.Contains(now.Running, "corosync-qdevice") {
		c.AddTransient(name, howto.Step("Check the quorum device", howto.Tool("qdevice", "status")),
			"the quorum device is no longer providing a vote")
	}

	expectsOtherVotes := before.Membership == now.Membership && before.Expected != now.Expected
	if expectsOtherVotes && !c.HasCommitPoint {
		c.AddTransient(name, c.howToExpect(before.Expected),
			"expected votes changed from %d to %d", before.Expected, now.Expected)
	}
}

// howToExpect is the remedy for a node that expects other votes after a rollback than it did before.
func (rb *Rollback) howToExpect(votes int) howto.Remedy {
	if rb.HadSpareVote {
		return howto.If("Once both nodes are members, reload corosync on this node", howto.Shell("corosync-cfgtool -R"))
	}
	return howto.Step("Restore the expected votes", howto.Tool("expected", fmt.Sprint(votes)))
}
