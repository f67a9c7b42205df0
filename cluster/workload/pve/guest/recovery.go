package guest

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// The times of HA, from the loss of quorum (pve-ha-manager: watchdog-mux.c, Env/PVE2.pm).
const (
	watchdogTime = time.Minute
	recoveryTime = 2*time.Minute + 10*time.Second // the lock of the lost node expires, and the master has a round
)

// recovery is the state of AddRecovery.
type recovery struct {
	*Site
	*risk.Effects
	lost    []string
	online  []string          // the nodes that take guests
	free    map[string]int    // the MiB that each of them has left
	targets map[string]string // by guest, the choice of the basic scheduler
	guesses map[string]string // by guest, the likely choice of another one
}

// AddRecovery adds what becomes of the guests when only these sides are left of the members. It asks nobody.
func (s *Site) AddRecovery(e *risk.Effects, members []string, sides []risk.Side) {
	r := recovery{Site: s, Effects: e, free: map[string]int{}, guesses: map[string]string{}}
	var running, quorate []string
	resets := FindResets(s.v, sides)
	for _, side := range sides {
		for _, name := range side.Nodes {
			if slices.Contains(resets, name) {
				e.AddFenced(name)
				e.Delay = max(e.Delay, watchdogTime)
				continue
			}
			if running = append(running, name); side.IsQuorate {
				quorate = append(quorate, name)
			}
		}
	}
	for _, name := range quorate {
		if h := s.Inventory[name]; h != nil && s.HA.Nodes[name] == (ha.Node{State: "online"}) {
			r.online, r.free[name] = append(r.online, name), h.FreeMemory
		}
	}
	e.AddChecked("HA rules and guest settings")
	e.AddUntested("the watchdog and actual guest startup")
	r.addUnknowns()
	r.lost = lists.Without(members, running)
	r.targets = s.recoveryNodes(r.lost, r.online)
	r.recoverAll(quorate)
	r.addOtherFailedJobs(r.lost)
}

// FindResets returns the nodes that HA's watchdog resets, because their side has no quorum.
func FindResets(v *view.View, sides []risk.Side) (names []string) {
	for _, side := range sides {
		for _, name := range side.Nodes {
			if f := v.Node(name).Facts; !side.IsQuorate && f != nil && f.PVE != nil && ha.CanWatchdogReset(f, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// addStoppedGuest adds a guest that stays down, under the code that ok-to-stop has for it.
func (r *recovery) addStoppedGuest(id, reason string, remedy howto.Remedy) {
	r.AddRisk(risk.Risk{Code: problem.CodeGuests, Subject: id, Resources: []string{id}, Message: reason, Remedy: remedy})
}

// addUnprotectedGuest is addStoppedGuest for a guest that the admin has not set up to fail over.
func (r *recovery) addUnprotectedGuest(id, reason string, remedy howto.Remedy) {
	r.AddRisk(risk.Risk{Code: problem.CodeGuests, Subject: id, Resources: []string{id}, Message: reason, Remedy: remedy, IsByDesign: true})
}

func (r *recovery) addGuestUnknown(id string, remedy howto.Remedy, format string, args ...any) {
	r.AddRisk(risk.Risk{Code: problem.CodeNotKnown, Subject: id, IsUnknown: true, Message: fmt.Sprintf(format, args...), Remedy: remedy})
}

func (r *recovery) addUnknowns() {
	if r.HA.Err != nil {
		r.AddUnknown(howto.Say(ha.SeeStatus), "cannot determine the HA status: %v", r.HA.Err)
	}
	var found problem.Findings
	ha.DiagnoseToken(&found, r.v)
	for _, p := range found.Problems {
		r.AddUnknown(p.Remedy, "%s", p.Message)
	}
}

// recoverAll goes through the guests of the lost nodes in the order of HA's master.
func (r *recovery) recoverAll(quorate []string) {
	hasMaster := slices.ContainsFunc(quorate, func(name string) bool { return !r.isStoppedOn(name, ha.CrmUnit) })
	var recovered []string
	guests, homes := map[string]Running{}, map[string]string{}
	for _, name := range r.lost {
		for _, g := range cmp.Or(r.Inventory[name], &Host{}).Guests {
			guests[g.ID], homes[g.ID] = g, name
		}
	}
	for _, id := range slices.Sorted(maps.Keys(guests)) {
		switch i := r.HA.FindGuest(id); {
		case i < 0:
			r.addUnmanagedGuest(guests[id], homes[id], quorate)
		case len(quorate) == 0:
			r.AddConsequence(id, "HA cannot recover guests without quorum")
		case !hasMaster:
			r.addStoppedGuest(id, "pve-ha-crm is not running on any other node",
				howto.Step("On the other nodes, enable and start pve-ha-crm", howto.Manual("systemctl enable --now pve-ha-crm")))
		case r.HA.Disarm != "":
			r.addStoppedGuest(id, "HA is disarmed", howto.Step("On any cluster node, arm HA", howto.OnAny("ha-manager crm-command arm-ha")))
		case r.HA.Guests[i].State != "started":
			r.addStoppedGuest(id, "the guest's HA state is "+r.HA.Guests[i].State, howto.Say(ha.SeeStatus))
		case !guests[id].IsKnown:
			r.AddUnknown(howto.Say(ha.SeeStatus), "cannot read the configuration of %s", id)
		default:
			recovered = append(recovered, id)
			r.recoverGuest(guests[id], r.HA.Guests[i].Node)
		}
	}
	for _, risk := range r.findUnread(recovered) {
		r.AddRisk(risk)
	}
	r.Flaws = append(r.Flaws, r.findDroppedRules(recovered)...)
}

// recoverGuest judges the node that HA chooses, and those that it would choose under another load. HA ignores disks and devices.
func (r *recovery) recoverGuest(g Running, from string) {
	choices, _ := r.ChoicesOfHA(g.ID, r.online)
	to := r.targets[g.ID]
	switch {
	case len(r.online) == 0:
		r.addStoppedGuest(g.ID, "all other nodes are offline or in maintenance mode",
			howto.Step("Bring another node back into service (see ha-manager status)"))
		return
	case !slices.Contains(r.lost, from):
		r.addGuestUnknown(g.ID, howto.Say(ha.SeeStatus), "HA expects %s to be on %s, but the guest is running on another node", g.ID, from)
		return
	case to == "":
		rule := r.rules.describeRules(g.ID)
		r.addStoppedGuest(g.ID, rule+" does not allow any other node to run the guest", howto.Say(howToRelax(rule)))
		return
	case r.mayBeCrowdedOut(g.ID, r.lost, r.online): // lost nodes are fenced in any order
		r.AddRisk(r.crowdedOut(g.ID))
	case slices.ContainsFunc(r.rules.together[g.ID], func(id string) bool { return cmp.Or(r.targets[id], to) != to }):
		r.addGuestUnknown(g.ID,
			howto.Step("List all guests that must stay together in a single HA rule"), // HA does not merge all chains of rules
			"HA rules require %s to run with other guests, but HA will first start them on different nodes and may then migrate them", g.ID)
	}
	move := risk.Move{ID: g.ID, From: from, To: to, ReplicaSeconds: r.oldestReplica(g, from, []string{to})}
	if !r.hasBasicScheduler() && len(choices) > 1 {
		r.AddUntested("the HA scheduler's choice of node")
		move.To, move.ReplicaSeconds = "", r.oldestReplica(g, from, choices)
		to = r.guessByMemory(g, choices)
	}
	r.checkReplicas(g, from, choices)
	if reason, remedy := r.whatKeepsDown(g, to); reason != "" {
		r.addStoppedGuest(g.ID, reason, remedy)
		return
	}
	for _, other := range choices {
		if reason, remedy := r.whatKeepsDown(g, other); reason != "" {
			r.addGuestUnknown(g.ID, remedy, "HA may also select %s as the target for %s, but the guest cannot start on that node: %s",
				other, g.ID, reason)
		}
	}
	for _, risk := range r.StartRisks(g, choices) {
		r.AddRisk(risk)
	}
	if i := slices.IndexFunc(g.Devices, func(d Device) bool { return d.Mapping != "" }); i >= 0 {
		r.addGuestUnknown(g.ID, howto.Step("Check the mapping under Datacenter > Resource Mappings"),
			"%s requires a free device from resource mapping %s on %s", g.ID, g.Devices[i].Mapping, to)
	}
	if i := slices.IndexFunc(g.Devices, Device.IsLeftBehindByHA); i >= 0 {
		r.AddRisk(risk.Risk{
			Code: problem.CodeGuests, Subject: g.ID, Remedy: howto.Say(howToFreeOfDevice),
			Message: fmt.Sprintf("%s will lose its local device %s", g.ID, g.Devices[i].Key),
		})
	}
	if r.free[to] -= g.Needs; r.free[to] < 0 {
		r.AddRisk(risk.Risk{
			Code: problem.CodeGuests, Subject: to, Message: to + " does not have enough memory for the recovered guests",
			Remedy: howto.Step("Add memory or run fewer guests; HA does not check available memory"),
		})
	}
	r.Moves, r.Delay = append(r.Moves, move), recoveryTime
}

// guessByMemory approximates the static and the dynamic scheduler. It returns the node with the most room among those where
// the guest can start, so that the others are only doubts. A guest follows those with which it has to stay.
func (r *recovery) guessByMemory(g Running, choices []string) string {
	if guess := r.guesses[g.ID]; slices.Contains(choices, guess) {
		return guess
	}
	guess := lowestScore(choices, func(name string) int {
		if reason, _ := r.whatKeepsDown(g, name); reason != "" {
			return math.MaxInt
		}
		return -r.free[name]
	})
	for _, partner := range r.rules.together[g.ID] {
		r.guesses[partner] = guess
	}
	return guess
}

const howToFreeOfDevice = "Use a resource mapping for the device, or remove the device from the guest."

// whatKeepsDown returns why a guest cannot start on a node while its own is lost, or "".
func (s *Site) whatKeepsDown(g Running, name string) (reason string, remedy howto.Remedy) {
	if missing := s.WhatIsMissing(g.Config, name); missing != "" {
		return missing, howto.Step("Provide the required storage, bridges and CPU on all nodes, or use an HA rule to keep the guest off that node")
	}
	if s.isStoppedOn(name, ha.LrmUnit) { // HA chooses such a node too, and freezes the guest there
		return "pve-ha-lrm is not running on " + name,
			howto.Step("On "+name+", enable and start pve-ha-lrm", howto.On(name, "systemctl enable --now pve-ha-lrm"))
	}
	for _, v := range s.neededLocalVolumes(g.Config) {
		if v.IsCD {
			return "the guest uses local CD/DVD " + v.Name, howto.Step("Eject the CD/DVD from the guest")
		}
		if reason, remedy := s.whyNoReplica(g.ID, v, name); reason != "" {
			return reason, remedy
		}
	}
	if i := slices.IndexFunc(g.Devices, func(d Device) bool { return d.Mapping == "" && !d.IsLeftBehindByHA() }); i >= 0 {
		return "the guest uses local device " + g.Devices[i].Key, howto.Say(howToFreeOfDevice)
	}
	return "", howto.None
}

// neededLocalVolumes returns the local volumes without which a guest does not start. Cloud-init's drive is recreated at each start.
func (s *Site) neededLocalVolumes(c Config) []pveconf.Volume {
	return lists.Filter(s.LocalVolumes(c), func(v pveconf.Volume) bool {
		return !v.InSnapshot && !v.IsUnused && !CloudInitDrive.MatchString(v.Name)
	})
}

// isStoppedOn reports whether a node has answered that a unit does not run.
func (s *Site) isStoppedOn(name, unit string) bool {
	f := s.v.Node(name).Facts
	return f != nil && !f.Units[unit].Running()
}

// FindGuest returns the running guest with a MAC address, or else with the name or address of a host, and its node.
// Both are "" if there is none.
func (s *Site) FindGuest(mac, host string, addr netip.Addr) (id, node string) {
	label, _, _ := strings.Cut(host, ".")
	for _, name := range slices.Sorted(maps.Keys(s.Inventory)) {
		for _, g := range s.Inventory[name].Guests {
			isHost := strings.EqualFold(g.Name, host) || strings.EqualFold(g.Name, label) || slices.Contains(g.Addrs, addr)
			if slices.Contains(g.MACs, mac) || mac == "" && isHost {
				return g.ID, name
			}
		}
	}
	return "", ""
}

// FindCaveat returns why no guest would survive the failure of a node, as far as the facts show, or "".
func FindCaveat(v *view.View) string {
	switch ha := ha.Read(v); {
	case ha.Disarm != "":
		return "HA is disarmed"
	case !ha.MayHaveGuests() && AnyIn(v):
		return "no guests are managed by HA"
	}
	return ""
}

// checkReplicas adds what is wrong with a guest's replicas on the nodes that HA may choose.
func (r *recovery) checkReplicas(g Running, from string, choices []string) {
	for _, job := range r.jobsNeededBy(g, choices) {
		r.AddChecked("replication")
		for _, risk := range job.unread {
			r.AddRisk(risk)
		}
		if fault := r.findJobFault(job, from); fault.Message != "" {
			r.AddRisk(fault)
		}
		if err := r.replicationOn(job.target).datasetsErr; err != nil {
			r.addGuestUnknown(g.ID, howto.Step("On "+job.target+", check the ZFS pools", howto.On(job.target, "zpool status")),
				"cannot list the replicas on %s: %v", job.target, err)
		}
	}
}

// jobsNeededBy returns the jobs from whose replicas a guest would start on some nodes.
func (s *Site) jobsNeededBy(g Running, nodes []string) []replicationJob {
	if !slices.ContainsFunc(s.LocalVolumes(g.Config), s.isReplicable) {
		return nil
	}
	return lists.Filter(s.jobsOf(g.ID), func(job replicationJob) bool {
		return job.isActive() && slices.Contains(nodes, job.target)
	})
}

// oldestReplica returns in seconds how much a guest loses at most if it starts on one of some nodes.
func (s *Site) oldestReplica(g Running, from string, nodes []string) (age int64) {
	for _, job := range s.jobsNeededBy(g, nodes) {
		age = max(age, s.replicationOn(from).age(job))
	}
	return age
}

// addOtherFailedJobs adds the jobs of lost nodes that fail without changing the outcome, such as those of guests outside HA.
func (r *recovery) addOtherFailedJobs(lost []string) {
	for _, name := range lost {
		if r.Inventory[name] == nil {
			continue
		}
		for _, file := range r.v.Node(name).Facts.PVE.Homes[name] {
			for _, job := range r.jobsOf(pveconf.GuestIDOf(file)) {
				fault := r.findJobFault(job, name)
				if fault.Message != "" && !slices.ContainsFunc(r.Risks, func(other risk.Risk) bool { return other.Message == fault.Message }) {
					r.Flaws = append(r.Flaws, fault)
				}
			}
		}
	}
}

// addUnmanagedGuest adds a guest outside HA whose node is lost. It recommends HA only if that would start the guest on one of
// the quorate nodes, and would reset no survivor of another failure.
func (r *recovery) addUnmanagedGuest(g Running, from string, quorate []string) {
	var reasons []string
	var remedies []howto.Remedy
	isSafe := canAffordHA(r.v)
	if !isSafe {
		reasons = append(reasons, "HA cannot be used safely with the current quorum configuration")
		remedies = append(remedies, howto.Step("Add a node or a quorum device"))
	}
	targets := quorate
	if len(targets) == 0 {
		targets = lists.Without(r.v.Names(), []string{from})
	}
	if reason, remedy := r.whatKeepsDownOnAll(g, targets); reason != "" {
		reasons, remedies = append(reasons, reason), append(remedies, remedy)
	}
	switch {
	case len(reasons) > 0:
		r.addUnprotectedGuest(g.ID, "not managed by HA, and enabling HA would not help: "+strings.Join(reasons, "; "),
			howto.Join(append(remedies, howto.Step("Do not add the guest to HA until this is fixed"))...))
	case len(quorate) == 0:
		r.addUnprotectedGuest(g.ID, "not managed by HA, and HA cannot recover guests without quorum anyway", howto.None)
	default:
		r.addUnprotectedGuest(g.ID, "not managed by HA",
			howto.Step("For each guest that must survive a node failure, enable HA from any cluster node",
				howto.OnAny("ha-manager add ID")))
	}
}

// canAffordHA reports whether one partition keeps quorum after the loss of any node. Otherwise HA's watchdog resets the
// survivors, or with two_node, HA starts the same guests on both sides of a split.
func canAffordHA(v *view.View) bool {
	conf := v.EffectiveConfig()
	var all []node.Member
	for _, n := range conf.Nodes {
		all = append(all, node.Member{Name: n.Label(), ID: n.ID})
	}
	return !conf.Quorum.TwoNode && quorumcheck.AssumePartition(conf, all).CountSurvivableNodes() > 0
}

// whatKeepsDownOnAll returns why a guest can start on none of the nodes that were read, or "".
func (s *Site) whatKeepsDownOnAll(g Running, nodes []string) (reason string, remedy howto.Remedy) {
	for _, name := range slices.Backward(nodes) {
		if s.Inventory[name] == nil {
			continue
		}
		if reason, remedy = s.whatKeepsDown(g, name); reason == "" {
			break
		}
	}
	return reason, remedy
}
