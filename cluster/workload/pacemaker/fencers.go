package pacemaker

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// CheckDisklessSBD refuses to stop corosync on a node if sbd would then reset one of those that keep running.
func CheckDisklessSBD(ps *problem.Problems, v *view.View, n *view.Node) {
	if reset := resetByStop(v, n); len(reset) > 0 {
		ps.Add(problem.CodeFence, n.Name,
			howto.Join(howto.Step("Bring any offline nodes back online, or add a quorum device", AddDevice.Commands()...),
				howto.Or("To stop the whole cluster instead, run", howto.Tool("stop", "--all"))),
			"stopping corosync on this node would cause diskless sbd to reset %s", problem.AndList(reset))
	}
}

// CheckCorosyncStop accepts sbd beside an orderly stop: it sees pacemaker shut down cleanly, and systemd
// stops it with corosync. It accepts a lock manager only if pacemaker stops it.
func CheckCorosyncStop(ps *problem.Problems, n *view.Node) {
	controllers := resourcesOn(n, crm.Resource.IsDLM)
	isManaged := len(resourcesOn(n, func(r crm.Resource) bool { return r.IsDLM() && r.Managed })) > 0
	if !isManaged && (usesDLM(n.Facts) || len(controllers) > 0) {
		refuseDLM(ps, n.Name)
	}
}

// WarnOfDisabledSBD adds the harm of a node that would return without the sbd on which its fencing relies.
// If sbd is being removed on purpose, the CIB no longer relies on it.
func WarnOfDisabledSBD(ps *problem.Problems, n *view.Node) {
	f := n.Facts
	if !runsSBD(f) || f.Units["sbd"].Enabled || f.Pacemaker == nil || !f.Pacemaker.Fencing {
		return
	}

	isSBDDevice := func(r crm.Resource) bool {
		return r.IsFenceDevice() && !r.Disabled && strings.HasSuffix(r.Agent, "sbd")
	}
	if !f.NoWatchdogFencing || slices.ContainsFunc(f.Pacemaker.Resources, isSBDDevice) {
		ps.AddHarm(problem.RunsTwice, problem.CodeFence, []string{n.Name}, n.Name,
			howto.Step("Enable sbd", view.CommandOnNode(n, "systemctl enable sbd")),
			"sbd is running but not enabled, so it will not start with corosync again, and fencing would no longer reset this node")
	}
}

func usesDLM(f *node.Facts) bool { return f.Units["dlm"].Running() || f.DLM }

func refuseDLM(ps *problem.Problems, name string) {
	ps.Add(problem.CodeFence, name,
		howto.Join(howto.Step("Stop everything on the node that uses dlm, such as shared file systems and clustered LVM"),
			howto.Step("Then stop dlm on the node (if Pacemaker manages dlm, stop Pacemaker instead)", howto.Shell("systemctl stop dlm"))),
		"the distributed lock manager (dlm) is in use")
}

// WarnOfDLMAddresses warns if a plan gives members other links or addresses while dlm keeps running. It
// reads a node's addresses only when that node joins (quorum_callback in dlm_controld/member.c).
func WarnOfDLMAddresses(p *node.Plan, v *view.View, conf corosyncconf.Config) {
	hasMoved := func(is corosyncconf.Node) bool {
		return slices.ContainsFunc(v.Nodes, func(was view.Node) bool {
			return was.Conf != nil && was.Conf.ID == is.ID && !maps.Equal(was.Conf.Addrs, is.Addrs)
		})
	}
	users := activeMembersWith(v, usesDLM)
	stopsAll := func(s risk.Stop) bool { return s.IsWholeCluster }
	if len(users) > 0 && slices.ContainsFunc(conf.Nodes, hasMoved) && !slices.ContainsFunc(p.Stops, stopsAll) {
		p.Notes.AddUndone(problem.CodeLeftToDo, "",
			howto.Join(
				howto.Step("Stop and start the whole cluster", howto.Tool("stop", "--all"), howto.Tool("start", "--all")),
				howto.Step("Until then, keep the old networks up and do not restart individual nodes")),
			"the distributed lock manager (dlm) on %s will keep using the old links and addresses", problem.NamesOrCount(users))
	}
}

// WarnOfNewClusterName warns that what uses dlm has the name of the cluster on its disks.
func WarnOfNewClusterName(ps *problem.Problems, v *view.View, name string) {
	if len(activeMembersWith(v, usesDLM)) > 0 {
		ps.AddHarm(problem.Outage, problem.CodeResource, []string{"dlm"}, "",
			howto.Join(howto.Step("First stop all GFS2 and OCFS2 file systems and shared volume groups"),
				howto.Step("Then change the cluster name stored on their disks to "+name),
				howto.Step("For GFS2, see the locktable option in tunegfs2(8)")),
			"dlm is running; GFS2, OCFS2 and shared volume groups store the cluster name on disk and will not start under a new name")
	}
}

// WarnOfIdleSBD warns that a restart of corosync on these nodes starts an sbd that does not run yet.
// Debian enables sbd when it installs it.
func WarnOfIdleSBD(ps *problem.Problems, nodes []*view.Node) {
	idle := lists.Filter(nodes, func(n *view.Node) bool { return usesSBD(n.Facts) && !runsSBD(n.Facts) })
	if len(idle) > 0 {
		ps.AddHarm(problem.Reset, problem.CodeFence, view.NamesOf(idle), "",
			howto.If("If you do not intend to use sbd, disable it on each affected node first",
				howto.OnEach(view.NamesOf(idle), "systemctl disable sbd")...),
			"sbd is enabled but not running on %s; "+
				"when corosync restarts, sbd will either arm the watchdog or prevent corosync from starting",
			problem.NamesOrCount(view.NamesOf(idle)))
	}
}

// resetByStop returns the other nodes that sbd resets if corosync stops on a node: they lose
// quorum, or one is left alone with two_node.
func resetByStop(v *view.View, stopped *view.Node) []string {
	var names []string
	model := sync.OnceValue(v.QuorumModel)
	for _, n := range v.Nodes {
		if n.Name == stopped.Name || !view.IsActive(&n) || !n.Facts.Units["sbd"].Running() || !HasDisklessSBD(n.Facts) {
			continue
		}
		rt := n.Facts.Runtime
		isStopped := func(m quorum.Member) bool { return m.NodeID == stopped.Conf.ID }
		if !rt.Quorum.Quorate || !slices.ContainsFunc(rt.Quorum.Members, isStopped) {
			continue
		}
		isPair := len(rt.Quorum.Members) == 2
		if !isPair && !stopped.Facts.Units["sbd"].Running() {
			continue // the planners count the votes
		}
		left := model().TallyWithout(v.NamesIn(v.PartitionOf(&n)), []string{stopped.Name})
		if starvesWatchdog(v, len(rt.Quorum.Members)-1, left.Quorate) {
			names = append(names, n.Name)
		}
	}
	return names
}

// starvesWatchdog reports whether sbd without a disk resets the nodes of a partition that has lost members.
func starvesWatchdog(v *view.View, size int, isQuorate bool) bool {
	return !isQuorate || size == 1 && v.Conf.Config().Quorum.TwoNode
}

// CheckSBDAndDLM refuses to stop corosync if sbd or dlm would then fence the node.
func CheckSBDAndDLM(ps *problem.Problems, f *node.Facts, name string) {
	if f.Units["sbd"].Running() {
		ps.Add(problem.CodeFence, name,
			howto.Step("Stop Pacemaker and then corosync manually on the node", howto.Shell("systemctl stop pacemaker corosync")),
			"sbd is running and may reset the node (sbd can only be stopped together with corosync)")
	}
	if usesDLM(f) {
		refuseDLM(ps, name)
	}
}

// HasDisklessSBD reports whether sbd runs without a disk, or will when corosync starts next.
// An enabled sbd counts because corosync requires it then, and votes that are set today outlast that start.
// Only root is sure to read its settings.
func HasDisklessSBD(f *node.Facts) bool {
	sbd := f.Units["sbd"]
	return (sbd.Running() || sbd.Enabled) && !f.SBDDisk && f.UID == 0
}

// Remedies for votes that sbd without a disk makes dangerous. UnsetTwoNode is a bare command.
var (
	AddDevice    = howto.Step("Add a quorum device", howto.Tool("qdevice", "add", "HOST"))
	UnsetTwoNode = howto.Tool("conf", "unset", "quorum.two_node")

	SetTieBreaker = howto.Or("Alternatively, enable auto_tie_breaker (this requires stopping the whole cluster)",
		howto.Tool("conf", "set", "quorum.two_node", "0", "quorum.auto_tie_breaker", "1", "--restart"))
)

// WithBootLoopAdvice adds to the remedy for a missing node what to do if it does not stay up. corosync exits if it joins
// with an outdated file, and sbd then resets the node before anybody can log in.
func WithBootLoopAdvice(v *view.View, code problem.Code, remedy howto.Remedy) howto.Remedy {
	aboutMissingNodes := []problem.Code{
		problem.CodeUnreachable, problem.CodeOffline, problem.CodeNotQuorate, problem.CodeQuorum, problem.CodeWaiting,
	}
	isMissing := len(v.NodesIn(view.Unreachable)) > 0 || code == problem.CodeUnreachable // it may have been reset while it was read
	if !slices.Contains(aboutMissingNodes, code) || !MembersRunSBD(v) || !isMissing {
		return remedy
	}
	return howto.Combine(remedy,
		howto.If("If sbd resets a node soon after each boot, boot it with the kernel parameter nocluster"),
		howto.If("In that case, update its corosync.conf as doctor advises, and then reboot it without that parameter"))
}
