package operation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// difference is one thing that is not as it was before the operation. Its node is "" if it concerns the cluster.
type difference struct {
	node, what, remedy string
	mayHeal            bool // it may end by itself
}

// comparison compares the nodes after a rollback with Plan.Seen. What has become better does
// not count, such as a node that was offline and has joined.
type comparison struct {
	*undoState
	id     string // of the operation
	states map[string]nodeState
	found  []difference

	// What a rollback to a commit point keeps is no difference: see Step.Stands.
	hasCommitPoint bool
	keptActs       []node.Act      // the acts that stand, and then those of the rollback
	keptWant       *node.Want      // the last state that a step which stands has waited for
	left           map[string]bool // the nodes that are no members in that state
}

// compareStates returns how states differ from those before the operation with this id.
func compareStates(u *undoState, id string, states map[string]nodeState) []difference {
	c := &comparison{undoState: u, id: id, states: states}
	c.noteCommitPoint()
	for _, name := range u.plan.NodeNames() {
		if _, isKnown := u.plan.Seen[name]; isKnown && !c.left[name] && !states[name].isSuperseded {
			c.compareNode(name)
		}
	}
	if u.comparesPacemaker() {
		c.comparePacemaker()
	}
	c.findMaintenanceMode()
	c.findStandby()
	c.findKeptMaintenance()
	c.findNoout()
	return c.found
}

func (c *comparison) noteCommitPoint() {
	first, stood := c.plan.FirstToUndo(c.last)
	if c.hasCommitPoint = stood != ""; !c.hasCommitPoint {
		return
	}
	for _, step := range c.plan.Steps[:first] {
		c.keptActs = append(c.keptActs, step.Do)
		// A wait for the quorum device alone names only the nodes on which it starts.
		if want := step.Do.Want; want != nil && (want.Quorate || !want.Device) {
			c.keptWant = want
		}
	}
	for _, step := range slices.Backward(c.plan.Steps[first : c.last+1]) {
		c.keptActs = append(c.keptActs, step.Undo...)
	}
	if c.keptWant != nil {
		c.left = map[string]bool{}
		for _, name := range withoutNames(c.plan.NodeNames(), node.MemberNames(c.keptWant.Members)) {
			c.left[name] = true
		}
	}
}

// staysStopped reports whether the commit point includes that a unit is stopped on a node.
func (c *comparison) staysStopped(name, unit string) bool {
	isStopped := false
	for _, act := range c.keptActs {
		if !slices.Contains(act.Nodes, name) {
			continue
		}
		for _, o := range act.OpsFor(name) {
			if o.Unit == unit {
				isStopped = isStopped && !opHas(o, op.StartsUnit) || opHas(o, op.StopsUnit)
			}
		}
	}
	return isStopped
}

// add notes a difference that will not end by itself.
func (c *comparison) add(name, remedy, format string, args ...any) {
	c.found = append(c.found, difference{node: name, what: fmt.Sprintf(format, args...), remedy: remedy})
}

// addPassing notes a difference that may end by itself.
func (c *comparison) addPassing(name, remedy, format string, args ...any) {
	c.found = append(c.found, difference{node: name, what: fmt.Sprintf(format, args...), remedy: remedy, mayHeal: true})
}

func (c *comparison) compareNode(name string) {
	was, is := c.plan.Seen[name], c.states[name]
	switch {
	case c.leftOut[name]:
		return // the rollback reports it: see finish
	case is.err != nil:
		c.addPassing(name, "when it answers again: "+problem.ToolCommand("doctor"),
			"its state is unknown: %s", problem.ProblemsOf(is.err)[0].Message)
		return
	}
	if was.Baseline == nil {
		was.Baseline = c.guessBaseline(was, is.Seen)
	}
	if c.hasKeptConf(name, was) && !c.isSameOnMembers(func(s node.Seen) string { return s.Conf }) {
		c.add(name, "to give all nodes that file: "+problem.ToolCommand("conf", "sync", "--from", c.newestConfOn()),
			"%s is not the same on all nodes, because someone else has changed it; the newest file is on %s", node.ConfPath, c.newestConfOn())
	}
	if !c.hasCommitPoint {
		c.compareFiles(name, was, is.Seen)
		c.compareBoot(name, was.Baseline, is.Baseline)
		c.compareAddresses(name, was.Baseline, is.Baseline)
	}
	c.compareUnits(name, was.Baseline, is)
	if was.Active && is.Active {
		c.compareLoaded(name, was, is.Seen)
		c.compareMembers(name, was.Baseline, is.Seen)
		c.compareVotes(name, was, is.Seen)
	}
}

// guessBaseline stands in for the baseline that the journal of an older clusterctl lacks. Such a
// journal has only the hashes of the files, whether corosync ran, and whether it had quorum.
func (c *comparison) guessBaseline(was, is node.Seen) *node.Baseline {
	b := &node.Baseline{IsInCluster: was.Version > 0, IsLoaded: is.Baseline.IsLoaded, Enabled: is.Baseline.Enabled}
	b.Unloaded = is.Baseline.Unloaded
	if c.putsBack(is.Conf) {
		b.Content, b.IsLoaded = is.Baseline.Content, true
	}
	b.Running = withoutNames(is.Baseline.Running, []string{"corosync"})
	if was.Active {
		b.Running = append(b.Running, "corosync")
	}
	return b
}

// putsBack reports whether the rollback installs the file with this hash.
func (c *comparison) putsBack(hash string) bool {
	puts := func(o node.Op) bool { return opHas(o, op.InstallsFile) && o.Blob == hash }
	return slices.ContainsFunc(c.plan.Steps, func(s node.Step) bool {
		return slices.ContainsFunc(s.Undo, func(a node.Act) bool { return slices.ContainsFunc(a.Ops, puts) })
	})
}

func (c *comparison) compareFiles(name string, was, is node.Seen) {
	sync := problem.ToolCommand("conf", "sync") + " gives all nodes the same files"
	if !c.hasKeptConf(name, was) && was.Conf != is.Conf && was.Baseline.Content != is.Baseline.Content {
		c.add(name, "the old file is kept there, below "+node.JournalDir+"/done/"+c.id+"/before; "+sync,
			"%s is not the file from before", node.ConfPath)
	}
	isKeptKey := c.states[name].hasForeignKey && c.isSameOnMembers(func(s node.Seen) string { return s.Key })
	if was.Key != is.Key && !isKeptKey {
		c.add(name, sync, "%s is not the key from before", node.KeyPath)
	}
}

// hasKeptConf reports whether a node has a corosync.conf with someone else's change, which the rollback was right to keep.
func (c *comparison) hasKeptConf(name string, was node.Seen) bool {
	is := c.states[name]
	return is.hasForeignConf && is.Baseline.IsInCluster == was.Baseline.IsInCluster
}

// isSameOnMembers reports whether all nodes of the cluster that have answered have one value.
func (c *comparison) isSameOnMembers(valueOf func(node.Seen) string) bool {
	values := map[string]bool{}
	for name, is := range c.states {
		if is.Baseline != nil && is.Baseline.IsInCluster && !c.left[name] {
			values[valueOf(is.Seen)] = true
		}
	}
	return len(values) <= 1
}

// newestConfOn returns the node with the highest config_version among those that have someone else's corosync.conf.
func (c *comparison) newestConfOn() string {
	changed := slices.DeleteFunc(c.plan.NodeNames(), func(name string) bool { return !c.states[name].hasForeignConf })
	return c.nameNow(slices.MaxFunc(changed, func(a, b string) int { return cmp.Compare(c.states[a].fileVersion, c.states[b].fileVersion) }))
}

// nameNow returns a node's name for a command. It is not the plan's if the rollback has kept a rename.
func (c *comparison) nameNow(name string) string {
	if from, to, _ := c.plan.RenamedNode(); c.hasCommitPoint && from == name {
		return to
	}
	return name
}

// compareLoaded checks that corosync and pmxcfs have taken the node's corosync.conf.
func (c *comparison) compareLoaded(name string, before, now node.Seen) {
	was, is := before.Baseline, now.Baseline
	sync := "when the cluster has quorum: " + problem.ToolCommand("conf", "sync")
	if was.IsLoaded && !is.IsLoaded {
		c.addPassing(name, sync, "corosync runs another config_version than its corosync.conf has")
	}
	if !was.IsLoaded && before.Version != now.Version && !c.hasCommitPoint {
		c.add(name, sync, "corosync has loaded an edit of corosync.conf that it did not run before")
	}
	if was.IsLoaded && is.IsLoaded && was.Content == is.Content && !c.hasCommitPoint {
		c.compareUnloaded(name, was, is)
	}
	switch {
	case was.IsMounted && !is.IsMounted:
		c.addPassing(name, "run there: systemctl restart pve-cluster", "pmxcfs does not answer")
	case was.IsPublished && !is.IsPublished:
		c.addPassing(name, sync, "/etc/pve has another corosync.conf than corosync")
	}
}

// compareUnloaded finds that corosync runs other settings, although its file is the one from before.
func (c *comparison) compareUnloaded(name string, was, is *node.Baseline) {
	switch was.Unloaded {
	case is.Unloaded:
	case "":
		c.addPassing(name, problem.ToolCommand("status")+" names them", "corosync runs other settings than its corosync.conf has")
	default:
		c.add(name, "if that edit is not wanted, revert it: "+problem.ToolCommand("conf", "edit"),
			"corosync has loaded an edit of corosync.conf that it did not run before")
	}
}

func (c *comparison) compareBoot(name string, was, is *node.Baseline) {
	if units := withoutNames(was.Enabled, is.Enabled); len(units) > 0 {
		c.add(name, "run there: systemctl enable "+strings.Join(units, " "),
			"no longer enabled at boot: %s", problem.AndList(units))
	}
	if units := withoutNames(is.Enabled, was.Enabled); len(units) > 0 {
		c.add(name, "run there: systemctl disable "+strings.Join(units, " "),
			"enabled at boot, unlike before: %s", problem.AndList(units))
	}
}

// compareAddresses looks only after a change of the network, since a resource may move an address at any time.
// The plan of such a change has only the addresses that do not move.
func (c *comparison) compareAddresses(name string, was, is *node.Baseline) {
	if c.plan.TrialTime() == 0 {
		return
	}
	for _, addr := range was.Addrs {
		if !slices.Contains(is.Addrs, addr) {
			c.addPassing(name, "bring its interface up there with ifup, or reboot the node",
				"it no longer has the address %s", addr)
		}
	}
}

func (c *comparison) compareUnits(name string, was *node.Baseline, is nodeState) {
	down := slices.DeleteFunc(withoutNames(was.Running, is.Baseline.Running), func(unit string) bool {
		return c.staysStopped(name, unit)
	})
	if len(down) > 0 {
		add := c.add
		if len(withoutNames(down, is.starting)) == 0 {
			add = c.addPassing
		}
		add(name, c.howToStart(name, down, was.IsInCluster),
			"%s ran before, and no longer %s", problem.AndList(down), runOrRuns(down))
	}
	_, touched := c.plan.TouchedBy(name)
	extra := slices.DeleteFunc(withoutNames(is.Baseline.Running, was.Running), func(unit string) bool {
		return !slices.Contains(touched, unit)
	})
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
	case slices.Contains(c.late, name): // see lateAct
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
	if units = withoutNames(units, started); len(units) == 0 {
		return remedy
	}
	if len(started) > 0 {
		remedy += "; after that"
	}
	return remedy + ", run there: systemctl start " + strings.Join(units, " ")
}

// nodesToStartWith returns the nodes that clusterctl start must be given to start pacemaker on one of them. If
// pacemaker runs nowhere, these are all that run corosync: otherwise it takes the cluster for one without pacemaker.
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
		if peer.ID == was.ID || c.left[other] || !c.states[other].Active {
			continue
		}
		if _, isSeen := slices.BinarySearch(is.Members, peer.ID); isSeen {
			seen = append(seen, node.Member{Name: other, ID: peer.ID})
		} else {
			unseen = append(unseen, other)
		}
	}
	switch hasUnplanned := len(isPlanned) < was.Members; { // members that clusterctl has not reached are known only by their number
	case len(unseen) > 0:
		c.addPassing(name, howToReunite, "corosync no longer sees %s", problem.NamesOrCount(unseen))
	case hasUnplanned && len(is.Members) < was.Members && !c.hasCommitPoint:
		c.addPassing(name, problem.ToolCommand("doctor"),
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
			if !slices.Contains(was.Links[link], m.ID) && (!reachesAny || slices.Contains(unreached, m.ID)) {
				lost = append(lost, m.Name)
			}
		}
		if len(lost) > 0 {
			c.addPassing(name, "check its NIC, cable and switch; "+problem.ToolCommand("doctor")+" looks for the cause",
				"link %d no longer reaches %s", link, problem.NamesOrCount(lost))
		}
	}
}

func (c *comparison) compareVotes(name string, was, is node.Seen) {
	if was.Quorate && !is.Quorate && (c.keptWant == nil || c.keptWant.Quorate) {
		c.addPassing(name, "bring the missing members back; "+problem.ToolCommand("status")+" names them", "quorum is lost")
	}
	before, now := was.Baseline, is.Baseline
	if before.HasDevice && !now.HasDevice && slices.Contains(now.Running, "corosync-qdevice") {
		c.addPassing(name, problem.ToolCommand("qdevice", "status")+" shows why", "the quorum device no longer votes")
	}
	if before.Membership == now.Membership && before.Expected != now.Expected && !c.hasCommitPoint {
		c.addPassing(name, c.howToExpect(before.Expected),
			"corosync expects %s, and expected %d before", problem.CountOf(now.Expected, "vote"), before.Expected)
	}
}
