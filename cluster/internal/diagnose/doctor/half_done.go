package doctor

import (
	"fmt"
	"slices"
	"strconv"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// ofHalfDoneNode has the codes of the problems that status finds on a node that is partly in the cluster.
var ofHalfDoneNode = append([]problem.Code{
	problem.CodePmxcfs, problem.CodeReinstalled, problem.CodeEditedConfig, problem.CodeConfigInvalid, problem.CodeConfigDrift,
	problem.CodeHAOff, problem.CodeUnreachable, problem.CodeAuth, problem.CodeHostKey,
}, notThere...)

// findHalfDone finds nodes of Proxmox VE whose join, removal or separation by hand has stopped midway. Only the admin
// knows which way they are to go, so it offers both, and --fix takes neither. The other rules leave these nodes alone.
func (d *diagnosis) findHalfDone() {
	if len(d.v.Operations()) > 0 { // clusterctl's own operations pass through the same states
		return
	}
	found := pve.FindHalfDone(d.v, d.asked.members, d.asked.databases)
	for _, h := range found {
		d.halfDone = append(d.halfDone, h.Node.Name)
	}
	for _, h := range found {
		message := fmt.Sprintf("its %s is half done: %s", h.Procedure, h.State)
		if len(h.OwnGuests) > 0 {
			message += "; only its own /etc/pve has " + problem.AndList(h.OwnGuests)
		}
		if len(h.StaleGuests) > 0 {
			message += "; do not start " + describeStale(h.StaleGuests) + " there, which the cluster has on another node"
		}
		c := d.add(rankHung, problem.CodeHalfDone, h.Node, d.bothDirections(h), "%s", message)
		c.explains, c.hides = slices.Clone(ofHalfDoneNode), true
		if h.Procedure == pve.Join { // what the members remember of its id is about an earlier node
			c.explaining(problem.CodeOwed)
		}
		if h.Node.Conf == nil && view.IsActive(h.Node) { // it is a member of its own partition, under its old id
			c.explaining(problem.CodeUnknownMember)
		}
		if d.lacksOnlyHalfDone() {
			c.explaining(problem.CodeNotQuorate).Message += "; the cluster has no quorum without it"
		}
		if h.FirstScript != "" {
			c.command = view.CommandOnNode(h.Node, h.FirstScript)
		}
		if h.Unread != nil {
			c.addEvidence("its /etc/pve could not be compared with the cluster's: " + h.Unread.Error())
		} else if len(h.OwnSettings) > 0 {
			c.addEvidence("the cluster's /etc/pve lacks: " + h.OwnSettings.String())
		}
		if h.Node.Facts == nil {
			c.addEvidence(view.NodeProblem(h.Node.Name, h.Node.Err).Message)
		}
	}
}

func describeStale(guests []pve.StaleGuest) string {
	var numbers []string
	for _, g := range guests {
		numbers = append(numbers, g.Number)
	}
	return text.SingularOrPlural(len(numbers), "guest ", "guests ") + problem.AndList(numbers)
}

// lacksOnlyHalfDone reports whether the cluster has no quorum, and all nodes that it misses are half done.
func (d *diagnosis) lacksOnlyHalfDone() bool {
	away, _ := d.offlineNodes()
	return len(d.parts) > 0 && !d.parts[0].IsQuorate() && len(away) > 0 && len(lists.Without(away, d.halfDone)) == 0
}

// bothDirections says how to finish the procedure, and how to undo it.
func (d *diagnosis) bothDirections(h pve.HalfDone) string {
	text := ""
	if len(h.HAGuests) > 0 && !h.LacksOnlyCertificate {
		text = "shut down " + problem.AndList(h.HAGuests) + " there now, because the cluster's HA starts its guests on another node; "
	}
	if h.FirstScript != "" {
		text += "first " + h.FirstWhat + ", with the command below; "
	}
	switch {
	case d.lacksOnlyHalfDone():
		main := d.parts[0]
		text += "restore quorum: " + problem.ToolCommand("-H", main.Seen[0].Name, "expected", strconv.Itoa(main.QuorumStatus().Total)) + "; "
	case !d.v.IsQuorate():
		text += "restore quorum; "
	}
	in, out := d.wayIn(h), d.wayOut(h)
	if h.Procedure == pve.Join {
		return text + "to finish the join" + in + "; or, to undo it" + out
	}
	return text + "to finish the " + string(h.Procedure) + out + "; or, to undo it" + in
}

// wayIn says how the node becomes a full member, as the end of a sentence.
func (d *diagnosis) wayIn(h pve.HalfDone) string {
	n := h.Node
	switch {
	case n.Facts == nil && h.LacksOnlyCertificate:
		return ", " + onConsole(n, pve.FinishJoin)
	case n.Facts == nil:
		return ", " + onConsole(n, pve.JoinCommand(d.v))
	case h.LacksOnlyCertificate:
		return ": " + view.CommandOnNode(n, pve.FinishJoin)
	}

	effect := ", which replaces its /etc/pve with the cluster's"
	var flags []string
	if len(h.OwnGuests) > 0 {
		effect += " and brings " + problem.AndList(h.OwnGuests) + " along"
		flags = []string{"--keep-guests"}
	}
	if n.Conf == nil { // without quorum, it can neither stop HA safely nor set its stale guests aside
		join := pve.JoinCommand(d.v, flags...)
		return effect + ", finish the removal first, and then " + onConsole(n, join)
	}
	return effect + ": " + problem.ToolCommand(append([]string{"add", n.Name}, flags...)...)
}

// wayOut says how the node becomes a machine of its own, as the end of a sentence. It keeps its /etc/pve.
func (d *diagnosis) wayOut(h pve.HalfDone) string {
	switch n := h.Node; {
	case n.Conf == nil:
		return ": " + view.CommandOnNode(n, pve.HowToLeaveByHand(d.v, h.StaleGuests...))
	case n.Facts == nil && d.v.CountsMember(n.Conf.ID):
		return ", finish it first, and then run: " + problem.ToolCommand("delnode", n.Name, "--purge")
	case n.Facts == nil:
		return ": " + problem.ToolCommand("delnode", n.Name, "--offline", "--purge")
	case h.Procedure == pve.Join:
		return ": " + problem.ToolCommand("delnode", n.Name, "--purge")
	default:
		return ": " + problem.ToolCommand("separate", n.Name)
	}
}
