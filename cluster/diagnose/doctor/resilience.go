package doctor

import (
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/bootnet"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// findBootFaults finds nodes that differ from the others in whether corosync starts at boot.
// Many clusters disable it on purpose, so that a fenced node does not rejoin. So --fix
// enables it only where most nodes have it enabled.
func (d *diagnosis) findBootFaults() {
	var enabled, disabled []string
	d.eachExamined(func(n *view.Node, _ *node.Symptoms) {
		switch u := n.Facts.Units["corosync"]; {
		case n.Facts.PVE != nil: // pve-cluster.service starts corosync, enabled or not
		case u.Enabled:
			enabled = append(enabled, n.Name)
		case u.Loaded && !u.Masked:
			disabled = append(disabled, n.Name)
		}
	})
	switch {
	case len(enabled) == 0 || len(disabled) == 0:
	case 2*len(enabled) > len(d.conf.Nodes):
		for _, name := range disabled {
			d.add(problem.CodeDisabled, d.v.Node(name), howto.Step("Enable corosync at boot to match the other nodes"),
				"corosync is not enabled at boot").
				asWarning().fixedByCommand(d.v, fix{verb: fixEnable, nodes: []string{name}})
		}
	default:
		remedy := howto.Join(
			howto.If("If corosync is disabled on purpose, disable it on all nodes",
				howto.Tool(append([]string{"disable"}, enabled...)...)),
			howto.Or("Otherwise, enable it on all nodes", howto.Tool(append([]string{"enable"}, disabled...)...)))
		d.add(problem.CodeDisabled, nil, remedy, "corosync is enabled at boot on %s, but not on %s",
			problem.AndList(enabled), problem.AndList(disabled)).asWarning()
	}
}

// findClockFaults finds clocks that differ too much.
func (d *diagnosis) findClockFaults() {
	var ps problem.Problems
	machine.CheckClocks(&ps, d.v.ReachedFacts())
	for _, p := range ps {
		d.add(problem.CodeClock, d.v.Node(p.Node), p.Remedy, "%s", p.Message).asWarning()
	}
}

// findLogFaults finds faults that only the log shows. It considers the last hour.
func (d *diagnosis) findLogFaults() {
	d.eachExamined(func(n *view.Node, s *node.Symptoms) {
		var paused *node.LogLine
		for i, l := range s.Log {
			switch {
			case n.Facts.Clock.Sub(l.At) > time.Hour:
			case strings.Contains(l.Text, "was not scheduled"):
				paused = &s.Log[i]
			case paused != nil && l.At.Sub(paused.At) < 30*time.Second && strings.Contains(l.Text, "Members left"):
				remedy := howto.Join(howto.Step("Give the machine more CPU, or reduce the load on its host"),
					howto.Step("As a workaround, increase totem.token"))
				d.add(problem.CodeUnscheduled, n, remedy, "corosync was starved of CPU time and lost the token").
					addEvidence(paused.String(), l.String()).asWarning()
				return
			}
		}
	})
}

// findFailedTools says what was not examined, so that its faults do not seem to be absent.
func (d *diagnosis) findFailedTools() {
	d.eachExamined(func(n *view.Node, s *node.Symptoms) {
		for _, failure := range s.FailedTools {
			d.add(problem.CodeNoAnswer, n, howto.Step("Run that tool on the node to see why it fails"),
				"some checks were skipped because a tool failed: %s", failure).asWarning()
		}
	})
}

// findUpdateRisks finds what a package update would break.
func (d *diagnosis) findUpdateRisks() {
	d.findRefusedByNextCorosync()
	d.eachExamined(func(n *view.Node, s *node.Symptoms) {
		if s.AutoUpdater != "" {
			d.add(problem.CodeAutoUpdates, n, d.howToExempt(s.AutoUpdater),
				"%s may restart corosync at any time, possibly on several nodes at once", s.AutoUpdater).asWarning()
		}
	})
}

// howToExempt returns the remedy for a program that updates packages.
func (d *diagnosis) howToExempt(updater string) howto.Remedy {
	apt, dnf := `"corosync"; "libknet";`, "corosync* libknet*"
	for _, unit := range []string{"pacemaker", "sbd"} {
		if slices.ContainsFunc(d.v.ReachedFacts(), func(f *node.Facts) bool { return f.Units[unit].Loaded }) {
			apt, dnf = apt+` "`+unit+`";`, dnf+" "+unit+"*"
		}
	}

	switch updater {
	case "unattended-upgrades":
		return howto.Step("On each node, exclude the cluster packages from automatic updates",
			howto.Shell("echo 'Unattended-Upgrade::Package-Blacklist {"+apt+"};' >/etc/apt/apt.conf.d/51cluster"))
	case "dnf-automatic":
		return howto.Step("On each node, add this line to the [base] section of /etc/dnf/automatic.conf", howto.Manual("exclude="+dnf))
	}
	return howto.Step("On each node, disable automatic updates", howto.Shell("systemctl disable --now os-update.timer"))
}

func (d *diagnosis) findRefusedByNextCorosync() {
	if refused, remedy := advice.RefusedByNextCorosync(d.v, d.conf); refused != "" {
		d.add(problem.CodeNextCorosync, nil, remedy,
			"corosync releases after 3.1 do not support %s, so an upgraded node would be unable to join the cluster", refused).asWarning()
	}
}

// biting has the codes of findings that corosync accepts, but that explain trouble.
var biting = []corosyncconf.Code{
	corosyncconf.CodeShortToken, corosyncconf.CodeTimersMismatch, corosyncconf.CodeExpectedVotes, corosyncconf.CodeLinkPriority,
	corosyncconf.CodePingTimers, corosyncconf.CodeTrailing, corosyncconf.CodeZeroVotes, corosyncconf.CodeSharedAddr, corosyncconf.CodeInvisible,
}

// findRisks finds settings in corosync.conf that may cause trouble later.
func (d *diagnosis) findRisks() {
	for _, f := range d.v.Conf.Check(d.v.Target()) {
		if f.Code.PVE() && f.Code != corosyncconf.CodePVEComment && f.Code != corosyncconf.CodePVEName {
			d.add(problem.Code(f.Code), nil, howto.Say(f.Remedy), "%s", f.Message).
				addEvidence(quotedLine(node.ConfFile{Bytes: d.v.Conf.Bytes()}, f)).asWarning()
		}
		if f.RefusedBy == corosyncconf.Accepted && f.Severity == corosyncconf.Warning && slices.Contains(biting, f.Code) {
			c := d.add(problem.Code(f.Code), nil, howto.Say(f.Remedy), "%s", f.Message).
				addEvidence(quotedLine(node.ConfFile{Bytes: d.v.Conf.Bytes()}, f)).asWarning()
			c.command = unsetCommand(d.v.Conf, f)
			c.leadToCommand(leadToUnset)
		}
	}
}

// findCsync2Drift finds host lists of csync2 that differ from the nodelist.
func (d *diagnosis) findCsync2Drift() {
	if slices.ContainsFunc(d.v.ReachedFacts(), func(f *node.Facts) bool { return f.UID != 0 }) {
		return // findLoginFaults reports why files cannot be read
	}
	d.addRisks(nil, advice.CompareCsync2(d.v))
}

// findOtherHostnames finds machines whose host name is not the one in corosync.conf.
func (d *diagnosis) findOtherHostnames() {
	for i := range d.v.Nodes {
		n := &d.v.Nodes[i]
		if n.Conf != nil && n.Facts != nil && n.Conf.Name != "" && !node.SameLabel(n.Facts.Hostname, n.Conf.Name) && !d.v.NamesAreAliases() {
			d.addOtherHostname(n)
		}
	}
}

// addOtherHostname adds the cause that a machine's own name is not the one in corosync.conf.
func (d *diagnosis) addOtherHostname(n *view.Node) {
	if d.fails(n, finding.Files, finding.Pmxcfs) { // the name may be why
		return
	}
	own := n.Facts.Hostname
	if !strings.Contains(n.Conf.Name, ".") {
		own, _, _ = strings.Cut(own, ".")
	}
	rename := howto.None
	if d.v.HasOwnHostname(n) {
		rename = howto.If("If the machine should keep its new host name, rename the node", howto.Tool("rename", n.Name, own))
	}
	remedy := otherwise(rename, "Change the host name back to the name in corosync.conf, also in /etc/hosts.")
	d.add(problem.CodeHostname, n, remedy, "the host name %s does not match the node name in corosync.conf", n.Facts.Hostname).
		addEvidence("uname -n: " + n.Facts.Hostname).
		asWarning().command = view.CommandOnNode(n, ssh.Quote("hostnamectl", "set-hostname", n.Conf.Name))
}

// findBondFaults finds bonds that have lost their redundancy. Corosync notices nothing until the
// last port fails.
func (d *diagnosis) findBondFaults() {
	d.eachExamined(func(n *view.Node, s *node.Symptoms) {
		for _, f := range s.BondFaults {
			d.add(problem.CodeBondDegraded, n, howto.Say(f.Remedy), "%s", f.Message).asWarning()
		}
	})
}

// findSharedNICs finds links that are not redundant, because they go over the same NIC.
func (d *diagnosis) findSharedNICs() {
	if d.isChanging() { // link set has a temporary link on the same NIC
		return
	}
	d.eachExamined(func(n *view.Node, _ *node.Symptoms) {
		var found problem.Problems
		machine.WarnOfSharedNICs(&found, *n.Conf, n.Facts)
		d.addRisks(n, found)
	})
}

// findUnsavedAddresses finds ring addresses that will be gone after the next boot.
func (d *diagnosis) findUnsavedAddresses() {
	d.eachExamined(func(n *view.Node, _ *node.Symptoms) {
		for _, l := range d.asked.bootNetworks[n.Name].Losses(n, bootnet.RingAddresses(n)...) {
			d.add(problem.CodeAddressAtBoot, n, l.Advice, "%s", l.Message).asWarning().command = l.Command
		}
	})
}

// WithoutAccepted leaves out the unsaved addresses that the admin has accepted, with the words that reboot takes for them.
func WithoutAccepted(causes []RootCause, accepted *risk.Accepted) []RootCause {
	return slices.DeleteFunc(causes, func(c RootCause) bool {
		isOpen := func(name string) bool { return !accepted.Covers(c.Code, name) }
		return c.Code == problem.CodeAddressAtBoot && !slices.ContainsFunc(c.Nodes, isOpen)
	})
}

// findWatchdogTimeouts finds timeouts of sbd and of Proxmox VE's HA that are too short for corosync's token timeout.
func (d *diagnosis) findWatchdogTimeouts() {
	var found problem.Findings
	pacemaker.CheckSBDTimeouts(&found.Problems, d.v, d.v.Conf)
	ha.DiagnoseToken(&found, d.v)
	d.addRisks(nil, found.Problems)
}

// findDrainedNodes finds the nodes that upgrade, reboot or stop --poweroff has left in Pacemaker's standby. --fix leaves
// them there: the work on them may not be over. findHAPauses reports the maintenance mode of Proxmox VE.
func (d *diagnosis) findDrainedNodes() {
	on := pacemaker.Contact(d.v)
	if on == nil || d.status.Problems.HasCode(problem.CodeRunning, "") {
		return
	}
	d.eachExamined(func(n *view.Node, _ *node.Symptoms) {
		if !n.Facts.IsDrained || n.Facts.IsDrainedByHand || !on.Facts.Pacemaker.Member(n.Conf.ID).Standby { // an admin may have ended it by hand
			return
		}
		remedy := howto.If("When maintenance is finished, bring the node back into service", howto.Tool("start", n.Name))
		if d.isChanging() {
			remedy = howto.Join(howto.Step("First resume the unfinished operation", howto.Tool("op", "resume")),
				howto.Or("Alternatively, roll it back", howto.Tool("op", "undo")))
		}
		d.add(problem.CodeDrained, n, remedy,
			"%s is still in standby after an upgrade, reboot or power-off, so it cannot run resources", n.Name).asWarning()
	})
}

// findHAPauses finds nodes in maintenance mode, and frozen guests.
func (d *diagnosis) findHAPauses() {
	for _, p := range ha.FindPauses(d.v) {
		d.add(p.Code, d.v.Node(p.Node), p.Remedy, "%s", p.Message).asWarning()
	}
}

// findFormerNames finds names in /etc/pve that no node has.
func (d *diagnosis) findFormerNames() {
	if d.isChanging() { // the operation may be a rename
		return
	}
	d.addRisks(nil, pve.FindFormerNames(d.v))
}

// findStrayGuests finds guests that are configured on a node which the cluster does not have.
func (d *diagnosis) findStrayGuests() {
	d.addRisks(nil, pve.FindStrayGuests(d.v))
}

// findLeftKeyCopies finds the copy of root's keys that an interrupted operation has left behind.
func (d *diagnosis) findLeftKeyCopies() {
	if d.isChanging() { // the operation removes it when it ends
		return
	}
	d.eachExamined(func(n *view.Node, _ *node.Symptoms) {
		if p := n.Facts.PVE; p == nil || !p.HasKeyCopy {
			return
		}
		c := d.add(problem.CodePmxcfs, n, howto.Step("Remove the copied keys"),
			"an interrupted operation left a copy of root's SSH keys in authorized_keys2, so keys revoked in /etc/pve will still work")
		c.command = view.CommandOnNode(n, "sed -i /clusterctl-while-pmxcfs-is-off/d /root/.ssh/authorized_keys2")
		c.asWarning()
	})
}
