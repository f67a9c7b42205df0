package pacemaker

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// usesSBD reports whether sbd runs on a node, or will when corosync starts next.
func usesSBD(f *node.Facts) bool { return f.Units["sbd"].Running() || f.Units["sbd"].Enabled }

func runsSBD(f *node.Facts) bool { return f.Units["sbd"].Running() }

// MembersRunSBD reports whether new nodes need sbd. That it is enabled says little: Debian enables
// it when it installs it.
func MembersRunSBD(v *view.View) bool { return len(activeMembersWith(v, runsSBD)) > 0 }

func activeMembersWith(v *view.View, has func(*node.Facts) bool) []string {
	var names []string
	for _, n := range v.Nodes {
		if n.Conf != nil && view.IsActive(&n) && has(n.Facts) {
			names = append(names, n.Name)
		}
	}
	return names
}

// sbdModel returns the member whose settings of sbd new nodes get, or nil.
func (h Handover) sbdModel() *inventory {
	if i := slices.IndexFunc(h.members, func(m inventory) bool { return runsSBD(m.facts) }); i >= 0 {
		return &h.members[i]
	}
	return nil
}

func sbdQuestions(s node.SBDSettings) []question {
	all := []question{{"watchdog", s.Watchdog}}
	for _, disk := range s.Disks {
		all = append(all, question{"disk", disk})
	}
	return all
}

// decideSBD gives a new node sbd if a member runs it, and refuses one on which sbd could not run.
// If stonith-watchdog-timeout is set, pacemaker shuts down on a node without sbd
// (lib/common/watchdog.c). If it is not set, nobody could fence the node.
func (h Handover) decideSBD(ps *problem.Problems, members *view.View, f *node.Facts, g *nodeFiles) {
	sbd, model := f.Units["sbd"], h.sbdModel()
	switch {
	case !MembersRunSBD(members):
		if len(h.members) == 0 {
			return
		}
		if sbd.Enabled { // it would have the only armed watchdog
			g.sbdBoot = op.KindDisableUnit
		}
		if idle := activeMembersWith(members, usesSBD); len(idle) > 0 {
			ps.AddNote(problem.Harmless("the new node matches the members as they run now, and no corosync restarts"),
				problem.CodeLeftToDo, f.Node,
				howto.Join(howto.If("If you intend to use sbd, configure it on this node as well"),
					howto.Or("Otherwise, disable sbd on "+problem.NamesOrCount(idle), howto.OnEach(idle, "systemctl disable sbd")...)),
				"skipping sbd setup because no member is running sbd; however, sbd is enabled on %s and will start when corosync restarts",
				problem.NamesOrCount(idle))
		}
	case !sbd.Loaded:
		ps.Add(problem.CodeNotInstalled, f.Node, howToInstall(f, "sbd"),
			"sbd is not installed, but the cluster uses it; %s", withoutSBD)
	case model != nil:
		own := h.newNodes[f.Node]
		g.sbdPath, g.sbdBoot = "/etc/sysconfig/sbd", op.KindEnableUnit
		if own.isDebian {
			g.sbdPath = "/etc/default/sbd"
		}
		g.sbd = []byte(adaptSBD(*model, own))
		checkSBDDevices(ps, *model, own, g)
	default: // the settings of the members are not known
		CheckHasSBD(ps, members, f)
	}
}

const withoutSBD = "without sbd, Pacemaker would either shut down or be unable to fence the node"

// CheckHasSBD refuses a node that would join without sbd, if the members run it.
func CheckHasSBD(ps *problem.Problems, members *view.View, f *node.Facts) {
	if MembersRunSBD(members) && !f.Units["sbd"].Enabled {
		ps.Add(problem.CodeFence, f.Node,
			howto.Step("Configure sbd on the node to match the existing members, then enable it", howto.Shell("systemctl enable sbd")),
			"sbd is not enabled, but the cluster uses it; %s", withoutSBD)
	}
}

// sbdOption matches an option in SBD_OPTS with its argument. Its group ends before the argument.
func sbdOption(flag string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^([ \t]*SBD_OPTS=["']?(?:.*[ \t])?` + flag + `[ \t]*)[^\s"']+`)
}

// replaceOption gives an option in SBD_OPTS another argument, if it is there.
func replaceOption(text, flag, argument string) string {
	return sbdOption(flag).ReplaceAllString(text, "${1}"+strings.ReplaceAll(argument, "$", "$$"))
}

var sbdOptions = regexp.MustCompile(`(?m)^[ \t]*SBD_OPTS=(.*)`)

// addOption appends an option to SBD_OPTS.
func addOption(text, option string) string {
	options := ""
	for _, match := range sbdOptions.FindAllStringSubmatch(text, -1) { // the last one counts
		options = strings.Trim(match[1], "\"' \t")
	}
	return setVariable(text, "SBD_OPTS", strings.TrimSpace(options+" "+option))
}

// keepsWatchdog reports whether a node keeps the watchdog of its own settings: somebody has chosen
// it, or the node lacks that of the members. sbd takes /dev/null for no watchdog at all.
func (i inventory) keepsWatchdog(theirs string) bool {
	ours := i.facts.SBDSettings.Watchdog
	if ours == theirs || ours == "/dev/null" || !i.has(question{"watchdog", ours}) {
		return false
	}
	return ours != "/dev/watchdog" || !i.has(question{"watchdog", theirs})
}

// adaptSBD returns the settings of a member for a new node. They differ where pcs lets them differ
// (create_sbd_config in pcs/lib/sbd.py): in the node's name, its watchdog and the paths of the disks.
// A node keeps the disks of its own settings only if the member's do not work there.
func adaptSBD(model, own inventory) string {
	text := RenameInSBD(string(model.sbd), view.JoiningServiceName(own.facts), own.facts.Hostname)
	theirs, ours := model.facts.SBDSettings, own.facts.SBDSettings
	if own.keepsWatchdog(theirs.Watchdog) {
		text = setVariable(replaceOption(text, "-w", ours.Watchdog), "SBD_WATCHDOG_DEV", ours.Watchdog)
	}
	isWrong := func(disk string) bool { return !own.hasDiskOf(model, disk) }
	if slices.ContainsFunc(theirs.Disks, isWrong) && len(ours.Disks) == len(theirs.Disks) && !slices.ContainsFunc(ours.Disks, isWrong) {
		text = setVariable(text, "SBD_DEVICE", strings.Join(ours.Disks, ";"))
	}
	return text
}

// setVariable replaces the lines that set a variable by one at the end.
func setVariable(text, name, value string) string {
	var kept strings.Builder
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(strings.TrimSpace(line), name+"=") {
			kept.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return kept.String() + name + `="` + value + "\"\n"
}

// hasDiskOf reports whether a path leads to one of the member's sbd disks. If the member could not
// read all of its own, any disk with the member's path will do.
func (i inventory) hasDiskOf(model inventory, path string) bool {
	header, exists := i.found[question{"disk", path}]
	return exists && slices.ContainsFunc(model.facts.SBDSettings.Disks, func(disk string) bool {
		theirs := model.found[question{"disk", disk}]
		return theirs == "" && disk == path || theirs != "" && theirs == header
	})
}

// checkSBDDevices refuses a node that lacks the watchdog or a disk of its new settings.
func checkSBDDevices(ps *problem.Problems, model, own inventory, g *nodeFiles) {
	s, name := node.ParseSBDSettings(string(g.sbd)), own.facts.Node
	if !own.has(question{"watchdog", s.Watchdog}) {
		ps.Add(problem.CodeFence, name,
			howto.Join(howto.Step("Load the watchdog driver on the node, and add it to /etc/modules-load.d so that it loads at boot"),
				howto.If("If the device has a different name on this node, set SBD_WATCHDOG_DEV in "+g.sbdPath)),
			"the cluster uses sbd, but watchdog device %s does not exist, so fencing this node would fail", s.Watchdog)
	}
	for _, disk := range s.Disks {
		format := "the cluster uses sbd, but sbd disk %s does not exist, so fencing this node would fail"
		if own.has(question{"disk", disk}) {
			format = "the cluster uses sbd, but %s is unreadable or is not the shared sbd disk, so fencing this node would fail"
		}
		if !own.hasDiskOf(model, disk) {
			remedy := howto.Join(howto.Step("Attach the shared disk to the node"),
				howto.If("If the disk has a different path on this node, set SBD_DEVICE in "+g.sbdPath))
			ps.Add(problem.CodeFence, name, remedy, format, disk)
		}
	}
}

// FirstSteps returns the step that disables an sbd which is enabled on new nodes but does not run. It
// comes before all others, so that a rollback enables sbd last: the old corosync and Pacemaker would
// start it.
func (files HandoverFiles) FirstSteps() []node.Step {
	var nodes []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if g := files[name]; g.sbdBoot != "" && g.hasIdleSBD {
			nodes = append(nodes, name)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "disable-sbd", What: "disable the inactive sbd service on " + problem.AndList(nodes), Class: node.ClassPrepare,
		Do:   node.ActOn(nodes, op.DisableUnit("sbd")),
		Undo: []node.Act{node.ActOn(nodes, op.ResetBoot("sbd"))},
	}}
}

// WithoutOwnSBD returns the facts of the new nodes without an sbd that the plan replaces or
// disables. From then on, that of the members counts.
func (files HandoverFiles) WithoutOwnSBD(facts []*node.Facts) []*node.Facts {
	all := slices.Clone(facts)
	for i, f := range facts {
		if files[f.Node].sbdBoot != "" {
			changed := *f
			changed.Units = maps.Clone(f.Units)
			delete(changed.Units, "sbd")
			all[i] = &changed
		}
	}
	return all
}
