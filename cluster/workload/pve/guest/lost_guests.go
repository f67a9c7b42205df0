package guest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file decides what becomes of the guests of lost nodes.

// RecoveryOptions are the admin's choices for the guests of lost nodes.
type RecoveryOptions struct {
	To          []string // the only targets; none: any member
	FromReplica bool
}

// Recovered is the fate of one guest of a lost node.
type Recovered struct {
	risk.Recovery
	IsTemplate bool
	StaysDown  bool         // it is meant to run, and will not
	Remedy     howto.Remedy // for a guest that does not move, or stays down
	Risks      []risk.Risk  // why it may fail to start

	Job      string   // the active job that has made its replica; "": none
	Datasets []string // those of its replica

	RemovedJob  string   // the job, active or not, by which a migration would overwrite the lost node's disks; "": none
	LeftVolumes []string // the local volumes that it starts without
}

// lostPlacement is the state of PlaceGuests.
type lostPlacement struct {
	*placement
	*LostNodes
	RecoveryOptions
	pve *node.PVE // of a member
}

// PlaceGuests sorts the guests of the lost nodes, and chooses a target for each that can move. The result is ordered by node and ID.
func (l *LostNodes) PlaceGuests(o RecoveryOptions) []Recovered {
	stop := risk.Stop{Options: risk.Options{GuestOptions: risk.GuestOptions{To: o.To}}}
	p := lostPlacement{l.site.newPlacement(stop, nil, nil), l, o, l.site.v.PVEMember().PVE}

	var fates []Recovered
	var others []Running
	for _, lost := range l.Nodes {
		for _, c := range lost.guests {
			g := asOffline(c, lost.Name)
			if p.isManaged(g.ID) { // HA does not ask us, so its guests get their memory first
				fates = append(fates, p.leaveToHA(g))
			} else {
				others = append(others, g)
			}
		}
	}

	slices.SortStableFunc(others, func(a, b Running) int { return cmp.Compare(b.Memory, a.Memory) })
	for _, g := range others {
		fates = append(fates, p.placeLostGuest(g))
	}
	slices.SortFunc(fates, func(a, b Recovered) int {
		return cmp.Or(cmp.Compare(a.From, b.From), pveconf.CompareGuestIDs(a.ID, b.ID))
	})
	return fates
}

func (p lostPlacement) isManaged(id string) bool {
	_, isListed := p.rules.resources[id]
	return p.HA.FindGuest(id) >= 0 || isListed && ha.RequestedState(p.pve, id) != "ignored"
}

// leaveToHA returns the fate of a guest that HA manages. Only HA may move it.
func (p lostPlacement) leaveToHA(g Running) Recovered {
	requested := ha.RequestedState(p.pve, g.ID)
	fate := Recovered{Recovery: risk.Recovery{ID: g.ID, Name: g.Name, From: g.node, Way: risk.ByHA}}
	online := lists.Filter(p.v.WritableMembers(), func(name string) bool { return !p.HA.IsInMaintenance(name) })
	choices, rule := p.ChoicesOfHA(g.ID, online)

	if reason := p.whyHAIgnores(g.ID, rule); reason != "" {
		fate.Way, fate.Reason, fate.StaysDown = risk.NotRecovered, reason, requested == "started"
		fate.Remedy = HowToRecoverWithoutHA(p.pve, g.ID, g.node)
		return fate
	}
	if requested != "started" {
		fate.Reason = "its requested HA state is " + requested
		return fate
	}

	fit := lists.Filter(choices, func(name string) bool {
		fate.Reason, fate.Remedy = p.whatKeepsDown(g, name)
		return fate.Reason == ""
	})
	if len(fit) == 0 {
		fate.Reason, fate.Remedy, fate.StaysDown = cmp.Or(fate.Reason, "all other nodes are in maintenance mode"), howto.Say(ha.SeeStatus), true
		return fate
	}
	p.free[p.roomiest(fit)] -= g.Memory
	fate.Starts, fate.Reason, fate.Remedy = true, "", howto.None
	return fate
}

// whyHAIgnores returns why HA leaves one of its guests on a lost node, or "". rule is the one that allows no other node, if any.
func (p lostPlacement) whyHAIgnores(id, rule string) string {
	hasMaster := slices.ContainsFunc(p.v.WritableMembers(), func(name string) bool { return !p.isStoppedOn(name, ha.CrmUnit) })
	switch g := p.HA.Guest(id); {
	case p.HA.Disarm != "":
		return "the guest is managed by HA, which is disarmed"
	case !hasMaster:
		return "the guest is managed by HA, but pve-ha-crm is not running on any member"
	case g.IsFrozen(), g.State == "error":
		return "HA does not recover a guest in state " + g.State
	case ha.RequestedState(p.pve, id) == "disabled":
		return "HA does not recover a guest that is disabled"
	case rule != "":
		return rule + " does not allow any other node to run the guest"
	}
	return ""
}

// placeLostGuest returns the fate of a guest outside HA.
func (p lostPlacement) placeLostGuest(g Running) Recovered {
	fate := Recovered{Recovery: risk.Recovery{ID: g.ID, Name: g.Name, From: g.node, Way: risk.NotRecovered}}
	fate.IsTemplate, fate.StaysDown = g.IsTemplate, g.StartsAtBoot && !g.IsTemplate
	if fate.Reason, fate.Remedy = p.whatTiesLostGuest(g); fate.Reason != "" {
		return fate
	}

	ages, reason := p.findTargets(g)
	if len(ages) == 0 {
		fate.Reason, fate.Remedy = reason, howto.Step("Repair "+g.node+", or restore the guest from a backup")
		return fate
	}

	fate.ReplicaSeconds = slices.Min(slices.Collect(maps.Values(ages)))
	freshest := lists.Filter(slices.Sorted(maps.Keys(ages)), func(name string) bool { return ages[name] == fate.ReplicaSeconds })
	if fate.ReplicaSeconds > 0 && !p.FromReplica {
		fate.Reason = fmt.Sprintf("it has only a replica on %s, which is %s old", freshest[0], risk.DescribeAge(fate.ReplicaSeconds))
		fate.Remedy = howto.If("To run the guest without the changes made since the last replication, run",
			howto.Tool("drain", g.node, "--offline", "--from-replica"))
		return fate
	}

	p.chooseLostTarget(&fate, g, freshest)
	fate.Way = risk.OnShared
	if fate.ReplicaSeconds > 0 {
		p.useReplica(&fate, g)
	}
	fate.LeftVolumes = p.findLeftVolumes(g, fate.To)
	return fate
}

// findLeftVolumes returns the volumes that a guest's target lacks: detached disks, those of snapshots, and cloud-init's drive.
// No migration would work without them (QemuMigrate.pm, scan_local_volumes).
func (p lostPlacement) findLeftVolumes(g Running, target string) (names []string) {
	needed := p.neededLocalVolumes(g.Config)
	for _, v := range p.LocalVolumes(g.Config) {
		isNeeded := slices.ContainsFunc(needed, func(other pveconf.Volume) bool { return other.Name == v.Name })
		_, hasReplica := p.members[target].replicaAges[p.datasetOf(v)]
		if !isNeeded && !v.IsCD && !hasReplica && op.IsPlainVolume(v.Name) {
			names = lists.AppendNew(names, v.Name)
		}
	}
	return names
}

// chooseLostTarget sets To and Starts. A guest for which no node has room still moves, so that the admin can make room.
func (p lostPlacement) chooseLostTarget(fate *Recovered, g Running, fit []string) {
	roomy := lists.Filter(fit, func(name string) bool { return p.free[name] >= g.Memory })
	switch {
	case g.IsTemplate:
		fate.Reason = "it is a template"
	case !g.StartsAtBoot:
		fate.Reason = "onboot is not set"
	case len(roomy) == 0:
		fate.Reason = fmt.Sprintf("no suitable node has %d MiB of free memory", g.Memory)
		fate.Remedy = howto.Step("Free up memory, and then start the guest")
	default:
		g.Needs, fit = g.Memory, roomy
		fate.Starts, fate.StaysDown = true, false
	}

	fate.To = p.takeRoom(g, fit)
	if fate.Starts {
		fate.Risks = p.StartRisks(g, []string{fate.To})
	}
}

func (p lostPlacement) useReplica(fate *Recovered, g Running) {
	fate.Way = risk.FromReplica
	for _, v := range p.LocalVolumes(g.Config) {
		if p.isReplicable(v) {
			fate.Datasets = lists.AppendNew(fate.Datasets, p.datasetOf(v))
		}
	}
	job := p.findJobToLostNode(g, fate.To)
	if job.isActive() {
		fate.Job = job.id
	}
	if !g.IsTemplate && !job.isBeingRemoved { // the disks of a template never change
		fate.RemovedJob = job.id
	}
}

// whatTiesLostGuest returns why no node can take a guest, whatever disks it has, or "".
func (p lostPlacement) whatTiesLostGuest(g Running) (reason string, remedy howto.Remedy) {
	for _, name := range p.v.WritableMembers() {
		if slices.Contains(p.members[name].running, g.ID) {
			return "a process of the guest is running on " + name,
				howto.Step("Find out why the guest is running on " + name + " without its configuration")
		}
	}

	removeLine := howto.If(fmt.Sprintf(
		"If the guest can do without that setting, remove it from the guest's file in /etc/pve/nodes/%s, and run the command again", g.node))
	if g.Lock != "" && g.Lock != "backup" { // the other tasks may have left the disks half changed
		return "the guest is locked (" + g.Lock + ")", howto.If(fmt.Sprintf(
			"If the interrupted task has done no harm, remove the lock from the guest's file in /etc/pve/nodes/%s, and run the command again", g.node))
	}
	for _, v := range p.neededLocalVolumes(g.Config) {
		switch {
		case v.IsCD:
			return "the guest uses local CD/DVD " + v.Name, removeLine
		case v.Storage == "":
			return "the guest uses local path " + v.Name, removeLine
		}
	}
	if i := slices.IndexFunc(g.Devices, func(d Device) bool { return d.Mapping == "" }); i >= 0 {
		return "the guest uses local device " + g.Devices[i].Key, removeLine
	}
	return "", howto.None
}

// findTargets returns the nodes that can run a guest, each with the age of its replica in seconds, or 0 if it needs none.
// If there is no such node, it returns the reason.
func (p lostPlacement) findTargets(g Running) (ages map[string]int64, reason string) {
	const mostReasons = 3
	var reasons []string
	ages = map[string]int64{}
	for _, name := range p.availableTargets() {
		age, reason := p.replicaAge(g, name)
		if reason = cmp.Or(reason, p.WhatIsMissing(g.Config, name)); reason == "" {
			ages[name] = age
		} else if len(reasons) < mostReasons {
			reasons = lists.AppendNew(reasons, reason)
		}
	}
	if len(reasons) == 0 {
		return ages, p.whyNoTargets()
	}
	return ages, strings.Join(reasons, "; ")
}

// replicaAge returns the age of the oldest replica that a guest needs on a node, or why one is missing. It goes by the node's
// snapshots, because the state of the job is on the lost node.
func (p lostPlacement) replicaAge(g Running, name string) (seconds int64, reason string) {
	there := p.members[name]
	job, hasJob := p.findJobBetween(g, name)
	isFormerHome := slices.Contains(RecoveredFrom(p.v, name), g.ID) // its job was removed, but it still has its own disks
	for _, v := range p.neededLocalVolumes(g.Config) {
		age, exists := there.replicaAges[p.datasetOf(v)]
		switch {
		case !p.isReplicable(v) || len(p.ReplicasOf(g.ID)) == 0 && !isFormerHome:
			return 0, fmt.Sprintf("disk %s exists only on %s", v.Name, g.node)
		case !hasJob && !isFormerHome || job.isBeingRemoved:
			return 0, fmt.Sprintf("local disk %s is not replicated to %s", v.Name, name)
		case there.replicasErr != nil:
			return 0, fmt.Sprintf("cannot list the replicas on %s: %v", name, there.replicasErr)
		case !exists:
			return 0, fmt.Sprintf("the replica of %s is missing on %s", v.Name, name)
		}
		seconds = max(seconds, age)
	}
	return seconds, ""
}

// findJobBetween returns the job between a guest's node and another. Proxmox VE may have reversed it during a recovery that was undone.
func (p lostPlacement) findJobBetween(g Running, name string) (replicationJob, bool) {
	if job, exists := p.findJob(g.ID, g.node); exists && job.source == name {
		return job, true
	}
	return p.findJob(g.ID, name)
}

// findJobToLostNode returns the job that would overwrite the lost node's disks once a guest is on its target. Proxmox VE reverses
// the job to that target, unless it has already reversed another one during a recovery that was undone (ReplicationState.pm, job_status).
func (p lostPlacement) findJobToLostNode(g Running, target string) replicationJob {
	job, exists := p.findJob(g.ID, g.node)
	if !exists {
		job, _ = p.findJob(g.ID, target)
	}
	return job
}

// ConfirmRecoveries corrects the forecast of a finished plan by a member's /etc/pve. Other people may have got in its way.
// It also fills in the nodes that HA has chosen.
func ConfirmRecoveries(planned []risk.Recovery, after *node.PVE) []risk.Recovery {
	homes := HomesOf(after)
	confirmed := slices.Clone(planned)
	for i, g := range planned {
		if g.Way == risk.ByHA && homes[g.ID] != g.From {
			confirmed[i].To = homes[g.ID]
		}
		if g.IsMoved() && homes[g.ID] != g.To {
			confirmed[i] = risk.Recovery{
				ID: g.ID, Name: g.Name, From: g.From, Way: risk.NotRecovered, Reason: "it was changed outside this operation",
			}
		}
	}
	return confirmed
}

// HowToRecover offers drain --offline for a node that has failed, or has been removed.
func HowToRecover(name string) howto.Remedy {
	return howto.If("Once "+name+" is powered off, recover its guests on the other nodes", howto.Tool("drain", name, "--offline"))
}

// HowToRecoverWithoutHA is HowToRecover for a guest that HA manages, but does not recover. The master has a round every ten seconds.
func HowToRecoverWithoutHA(p *node.PVE, id, name string) howto.Remedy {
	_, number, _ := strings.Cut(id, ":")
	isPeer := slices.ContainsFunc(p.Peers, func(peer node.PVEPeer) bool { return peer.Name == name })
	undrain := howto.None
	if isPeer && len(parseReplication(p).jobs[number]) > 0 { // until then, HA would find no replica to recover the guest from
		undrain = howto.If("When "+name+" is back, move the guest back and resume its replication", howto.Tool("undrain", name))
	}
	return howto.Join(
		howto.Step("On any member, make HA release the guest", howto.OnAny("ha-manager set "+id+" --state ignored && sleep 25")),
		HowToRecover(name),
		undrain,
		howto.If("Then return the guest to HA", howto.OnAny("ha-manager set "+id+" --state "+ha.RequestedState(p, id))))
}

// WarnOfRecovery adds what the admin must know before the guests are recovered. With noOutage, a guest that stays down is refused.
func WarnOfRecovery(ps *problem.Problems, fates []Recovered, noOutage bool) {
	stuck := lists.Filter(fates, func(g Recovered) bool { return g.Remedy != howto.None })
	for _, alike := range lists.GroupBy(stuck, func(g Recovered) string { return g.From + g.Remedy.String() }) {
		isRefused := noOutage && slices.ContainsFunc(alike, func(g Recovered) bool { return g.StaysDown })
		report := ps.AddUndone
		if isRefused {
			report = ps.Add
		}
		report(problem.CodeGuests, alike[0].From, alike[0].Remedy, "%s will stay down", problem.AndList(RecoveredIDs(alike)))
	}

	var risks []risk.Risk
	for _, g := range fates {
		risks = appendNewRisks(risks, g.Risks)
	}
	for _, r := range risks {
		ps.AddNote(problem.Harmless("the guest is down already, and a start that fails is reported"),
			r.Code, "", r.Remedy, "%s", r.Message)
	}
}

// RecoveredIDs returns the IDs of guests.
func RecoveredIDs(guests []Recovered) []string {
	return lists.Map(guests, func(g Recovered) string { return g.ID })
}
