package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
	"clusterctl/ssh"
)

// Pacemaker fences a name, whichever machine has it by then. It also fences an unclean node that is back in corosync's
// membership, as long as Pacemaker has not joined there (determine_online_status_fencing in unpack.c).

// fencingStage is how far Pacemaker has come with the fencing of a node.
type fencingStage int

const (
	fencingNotDue fencingStage = iota
	fencingAwaitsQuorum
	fencingDue
	fencingPending
	fencingFailed // Pacemaker may try again at any time
)

// dueFencing is a fencing that would hit a node while it joins.
type dueFencing struct {
	stage  fencingStage
	target string     // the node's name in Pacemaker
	on     *view.Node // the member that reports it
}

func findDueFencing(v *view.View, entry corosyncconf.Node) dueFencing {
	on := Contact(v)
	if on == nil {
		return dueFencing{}
	}
	s := on.Facts.Pacemaker
	member := s.Member(entry.ID)
	f := dueFencing{target: member.Name, on: on}
	if f.target == "" { // a fencing outlasts the removal of its node
		f.target = entry.Label()
	}
	hasAttempt := func(status string) bool {
		return slices.ContainsFunc(s.FenceEvents, func(e crm.FenceEvent) bool {
			return strings.EqualFold(e.Target, f.target) && e.Status == status && e.Action != "on"
		})
	}

	// Before the first election all nodes are unclean. Pacemaker fences only for the sake of a managed resource.
	isManaging := !s.Maintenance && slices.ContainsFunc(s.Resources, func(r crm.Resource) bool { return r.Managed })
	wantsFencing := member.Unclean && s.Fencing && s.DC != "" && isManaging
	mayFenceNow := v.IsQuorate() || s.ActsWithoutQuorum

	switch {
	case hasAttempt("pending"):
		f.stage = fencingPending
	case !wantsFencing:
	case !mayFenceNow && member.IsExpectedUp: // a node that it has never seen gets time to join
		f.stage = fencingAwaitsQuorum
	case !mayFenceNow:
	case hasAttempt("failed"):
		f.stage = fencingFailed
	default:
		f.stage = fencingDue
	}
	return f
}

// FencingTargets returns the nodes that Pacemaker is trying to fence in the partition of n.
func FencingTargets(v *view.View, n *view.Node) []string {
	own := &view.View{Conf: v.Conf, Nodes: []view.Node{*n}}
	var targets []string
	for _, entry := range v.EffectiveConfig().Nodes {
		if f := findDueFencing(own, entry); f.stage != fencingNotDue && f.stage != fencingAwaitsQuorum {
			targets = append(targets, f.target)
		}
	}
	return targets
}

// PowerOffNow powers a node off without waiting for its units, and so without waiting for Pacemaker.
const PowerOffNow = "systemctl poweroff --force"

// CheckStopInSplitBrain refuses to stop a DC that is trying to fence the other side. The scheduler orders the DC's
// shutdown after all fencing, so the stop would either hang, or end with both sides down.
func CheckStopInSplitBrain(ps *problem.Problems, v *view.View, n *view.Node) {
	if targets := FencingTargets(v, n); len(targets) > 0 && isDC(n) {
		ps.Add(problem.CodeFence, n.Name, howto.Step("Power off the node instead", view.CommandOnNode(n, PowerOffNow)),
			"Pacemaker will not shut down until it has fenced %s", problem.AndList(targets))
	}
}

// CheckJoinFencing refuses a machine that Pacemaker would fence while it joins under this entry of the nodelist.
func CheckJoinFencing(ps *problem.Problems, v *view.View, entry corosyncconf.Node) {
	f := findDueFencing(v, entry)
	f.refuse(ps, entry.Label(), "make sure that the machine that used to be "+f.target+" is powered off or has been reinstalled")
}

// CheckStartFencing refuses a node that Pacemaker would fence while it starts. It is only a harm if the fencing has failed or
// awaits quorum. The start may then be the only way to recover the node's resources, and is safer than a confirmation.
func CheckStartFencing(ps *problem.Problems, v *view.View, n *view.Node) {
	if Runs(n.Facts) {
		return
	}
	f := findDueFencing(v, *n.Conf)
	precaution := "reboot " + f.target + " if it has not booted since it failed, so that none of its resources is still running"
	switch f.stage {
	case fencingAwaitsQuorum:
		ps.AddHarm(problem.Reset, problem.CodeFenced, []string{n.Name}, n.Name, f.howToConfirm("To avoid this, "+precaution),
			"the node is unclean, so Pacemaker may fence it as soon as the cluster has quorum")
	case fencingFailed:
		ps.AddHarm(problem.Reset, problem.CodeFenced, []string{n.Name}, n.Name, f.howToConfirm("To avoid this, "+precaution),
			"the node is unclean and fencing has failed; Pacemaker may try again until the node has joined")
	case fencingNotDue, fencingDue, fencingPending:
		f.refuse(ps, n.Name, precaution)
	}
}

// refuse adds the problem of a node whose fencing is due. precaution is what makes it safe to confirm the fencing.
func (f dueFencing) refuse(ps *problem.Problems, name, precaution string) {
	fenceOrConfirm := func(first string) howto.Remedy {
		return howto.Join(howto.Step(first, f.command("--reboot")), f.howToConfirm("Alternatively, "+precaution).AsAlternative(""),
			howto.Step("Then try again"))
	}

	switch f.stage {
	case fencingNotDue:
	case fencingPending:
		ps.Add(problem.CodeFenced, name,
			howto.Step("Try again when the fencing has finished and the node has booted. To check on the fencing, run",
				f.command("--history")),
			"Pacemaker is fencing this node, which would interrupt it while it joins the cluster")
	case fencingDue:
		ps.Add(problem.CodeFenced, name, fenceOrConfirm("Wait for Pacemaker to fence the node, or fence it now"),
			"the node is unclean, so Pacemaker would fence it while it joins the cluster")
	case fencingFailed:
		ps.Add(problem.CodeFenced, name, fenceOrConfirm("Fix the fence device, and fence the node"),
			"the node is unclean and fencing has failed; Pacemaker could try again while the node joins the cluster")
	case fencingAwaitsQuorum:
		ps.Add(problem.CodeFenced, name, howto.Join(f.howToConfirm("First, "+precaution), howto.Step("Then try again")),
			"the node is unclean, so Pacemaker could fence it as soon as the cluster has quorum")
	}
}

func (f dueFencing) howToConfirm(precaution string) howto.Remedy {
	return howto.Step(precaution+". Only after that, confirm the fencing", f.command("--confirm"))
}

func (f dueFencing) command(option string) howto.Command {
	return view.CommandOnNode(f.on, ssh.Quote("stonith_admin", option, f.target))
}

// WarnOfRivalFencing warns of the stop of a node in a split brain if the other side, which cannot see that stop, may fence it.
func WarnOfRivalFencing(ps *problem.Problems, v *view.View, n *view.Node) {
	mayFence := func(o *view.Node) bool { return Runs(o.Facts) && o.Facts.Fencing != node.FencingOff }
	for _, p := range view.QuoratePartitions(view.Partitions(v)) {
		if !p.Has(n) && slices.ContainsFunc(p.Seen, mayFence) {
			ps.AddNote(problem.Harmless("the split brain has made the other side want that, and the stop adds nothing to it"),
				problem.CodeFence, n.Name, howto.Step("To be safe, keep the node powered off until the network is repaired"),
				"Pacemaker on %s may still fence this node, which could then boot into a split brain again", text.PlusList(v.NamesIn(p)))
		}
	}
}
