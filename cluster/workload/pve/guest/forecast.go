package guest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Forecast says what becomes of the guests that run on the nodes of a stop.
type Forecast struct {
	Guests []risk.Guest
	// Uncertainties are warnings, and errors for a node that gets more guests from HA than it has memory for.
	Uncertainties problem.Problems
	Risks         []risk.Risk // a guest may fail or lose a device, depending on what HA does
}

// Place chooses a node for each guest of a stop that is to migrate, among preferred if possible. It returns the stop
// with Guests and Parallel set.
func (s *Site) Place(stop risk.Stop, preferred []string) risk.Stop {
	stop.Guests = s.forecast(stop, preferred, nil).Guests
	if stop.Migrate {
		stop.Parallel = cmp.Or(stop.Parallel, s.MaxWorkers())
	}
	return stop
}

// MaxWorkers returns how many migrations datacenter.cfg allows at a time. If it says nothing, that is one: they may
// share their network with corosync.
func (s *Site) MaxWorkers() int {
	_, text := s.datacenter.LastLine("max_workers")
	workers, _ := strconv.Atoi(text)
	return min(max(workers, 1), risk.MaxParallel)
}

// Forecast returns what becomes of the guests of a stop. With isPlanned, those outside HA move only as Stop.Guests says.
func (s *Site) Forecast(stop risk.Stop, isPlanned bool) Forecast {
	if !isPlanned {
		return s.forecast(stop, nil, nil)
	}
	planned := map[string]risk.Guest{}
	for _, g := range stop.Guests {
		planned[g.ID] = g
	}
	return s.forecast(stop, nil, planned)
}

// placement is the state of one forecast.
type placement struct {
	*Site
	Forecast
	stop      risk.Stop
	preferred []string
	planned   map[string]risk.Guest // nil: the targets are still to be chosen
	free      map[string]int        // the MiB that each node has left
}

// reservedShare is the part of a node's memory that a plan leaves free. A later check does without it, so
// that a small change does not pause the run.
const reservedShare = 20

func (s *Site) newPlacement(stop risk.Stop, preferred []string, planned map[string]risk.Guest) *placement {
	p := &placement{Site: s, stop: stop, preferred: preferred, planned: planned, free: map[string]int{}}
	for name, h := range s.Inventory {
		if p.free[name] = h.FreeMemory; planned == nil {
			p.free[name] -= h.TotalMemory / reservedShare
		}
	}
	return p
}

func (s *Site) forecast(stop risk.Stop, preferred []string, planned map[string]risk.Guest) Forecast {
	p := s.newPlacement(stop, preferred, planned)
	for _, name := range stop.Nodes { // HA does not ask us, so its guests get their memory first
		p.placeHAGuests(name)
	}
	for _, name := range stop.Nodes {
		p.placeOthers(name)
	}
	slices.SortFunc(p.Guests, func(a, b risk.Guest) int {
		return cmp.Or(strings.Compare(a.From, b.From), pveconf.CompareGuestIDs(a.ID, b.ID))
	})
	return p.Forecast
}

func (p *placement) hostOf(name string) *Host { return cmp.Or(p.Inventory[name], &Host{}) }

func (p *placement) placeHAGuests(name string) {
	online := p.onlineWithout(p.stop.Nodes)
	running := map[string]Running{}
	for _, g := range p.hostOf(name).Guests {
		running[g.ID] = g
	}
	for _, managed := range p.HA.GuestsOn(name) {
		g, isRunning := running[managed.ID]
		switch g.ID = managed.ID; {
		case managed.Target != "" || len(online) == 0: // CheckDrain refuses a node that is alone
		case managed.State == "started":
			p.Guests = append(p.Guests, p.placeHAGuest(g, name, online))
		case isRunning && (managed.IsFrozen() || managed.State == "error"):
			fate := p.moving(g, name)
			fate.IsHA = true
			p.Guests = append(p.Guests, staying(fate, risk.Stuck,
				"the guest is running in HA state "+managed.State+", which prevents migration"))
		}
	}
}

func (p *placement) placeHAGuest(g Running, from string, online []string) risk.Guest {
	fate := p.moving(g, from)
	fate.IsHA, fate.StaysAway = true, p.staysAway(g.ID)
	choices, rule := p.ChoicesOfHA(g.ID, online)
	if len(choices) == 1 {
		fate.To = choices[0]
	}
	if rule != "" {
		return staying(fate, risk.Stuck, rule+" does not allow any other node to run the guest")
	}
	if !g.IsKnown {
		return fate
	}
	if reason := p.whatTies(g, true); reason != "" {
		return staying(fate, risk.Stuck, reason)
	}
	fit, reasons := p.fitting(g, from, choices, true)
	if len(fit) == 0 {
		return staying(fate, risk.Stuck, strings.Join(reasons, "; "))
	}
	_, onTheWay := p.fitting(g, from, p.stopoversOfHA(g.ID, from, p.stop.Nodes), true)
	if reasons = append(reasons, onTheWay...); len(reasons) > 0 {
		p.Risks = append(p.Risks, risk.Risk{
			Code: problem.CodeNotKnown, Subject: g.ID, IsUnknown: true, Remedy: howto.Step("Use an HA rule to keep the guest off unsuitable nodes"),
			Message: fmt.Sprintf("HA may select a node that %s cannot migrate to: %s", g.ID, strings.Join(reasons, "; ")),
		})
	}
	if i := slices.IndexFunc(g.Devices, Device.IsLeftBehindByHA); i >= 0 {
		p.Risks = append(p.Risks, risk.Risk{
			Code: problem.CodeGuests, Subject: g.ID, Remedy: howto.Say(howToFreeOfDevice),
			Message: fmt.Sprintf("HA will migrate %s without its device %s", g.ID, g.Devices[i].Key),
		})
	}
	likely := p.roomiest(fit)
	if p.free[likely] -= g.Needs; p.free[likely] < 0 {
		p.Uncertainties.Add(problem.CodeHAGuest, from, howto.Step("Free up memory on the other nodes first; HA does not check available memory"),
			"HA will migrate %s even though no other node has the required %d MiB of free memory", g.ID, g.Needs)
	}
	return fate
}

// placeOthers places the guests outside HA, the largest first.
func (p *placement) placeOthers(from string) {
	guests := lists.Filter(p.hostOf(from).Guests, func(g Running) bool { return p.HA.FindGuest(g.ID) < 0 })
	slices.SortStableFunc(guests, func(a, b Running) int { return cmp.Compare(b.Needs, a.Needs) })
	targets := p.availableTargets()
	for _, g := range guests {
		fate, reason := p.moving(g, from), ""
		fate.IsRequested = p.isShutdownRequested(g)
		if p.stop.Migrate && !fate.IsRequested {
			fate.To, reason = p.chooseTarget(g, from, targets)
		}
		if fate.To == "" {
			fate = staying(fate, risk.ShutDown, reason)
		}
		p.Guests = append(p.Guests, fate)
	}
	p.placeStopped(from, targets)
}

// availableTargets returns the nodes that may get guests outside HA.
func (p *placement) availableTargets() []string {
	return slices.DeleteFunc(p.v.WritableMembers(), func(name string) bool {
		return slices.Contains(p.stop.Nodes, name) || isOutOfService(p.v.Node(name), p.HA) || !p.isAllowedTarget(name)
	})
}

// whyNoTargets returns the reason if there are no availableTargets.
func (p *placement) whyNoTargets() string {
	if len(p.stop.To) > 0 {
		return "none of the nodes specified with --to is available as a target"
	}
	return "no other node is in service"
}

// isOutOfService reports whether a node is to get no guests. It must have answered.
func isOutOfService(n *view.Node, ha ha.State) bool {
	return n.Facts.IsDrainedByHand || ha.IsInMaintenance(n.Name)
}

// chooseTarget returns the node to which a guest outside HA goes, or why there is none.
func (p *placement) chooseTarget(g Running, from string, targets []string) (target, reason string) {
	if was, isPlanned := p.planned[g.ID]; p.planned != nil {
		switch {
		case !isPlanned:
			return "", "the guest was not running on this node when the operation was planned"
		case !was.IsMigrated():
			return "", cmp.Or(was.Reason, "the guest was managed by HA when the operation was planned")
		case !slices.Contains(targets, was.To):
			return "", was.To + " is out of service"
		}
		targets = []string{was.To}
	}
	switch reason := p.whatTies(g, false); {
	case reason != "":
		return "", reason
	case !slices.Contains(p.v.WritableMembers(), from):
		return "", from + " has no quorum"
	case slices.Contains(p.offNetwork, from):
		return "", from + " does not have exactly one address in the migration network, so the guest could not migrate back"
	}
	if p.hasLocalDisks(g.Config) && !p.stop.WithLocalDisks {
		return "", needsLocalDisks
	}
	fit, reasons := p.fitting(g, from, targets, false)
	roomy := lists.Filter(fit, func(name string) bool { return p.free[name] >= g.Needs })
	switch {
	case len(targets) == 0:
		return "", p.whyNoTargets()
	case len(fit) == 0:
		return "", strings.Join(reasons, "; ")
	case len(roomy) == 0:
		return "", fmt.Sprintf("no suitable node has %d MiB of free memory", g.Needs)
	}
	return p.takeRoom(g, roomy), ""
}

// takeRoom chooses the best of the nodes that can take a guest, and reserves its memory there.
func (p *placement) takeRoom(g Running, roomy []string) string {
	if active := lists.Filter(roomy, func(name string) bool { return p.whyStorageIsNotReady(g, name) == "" }); len(active) > 0 {
		roomy = active // otherwise MigrationRisks reports the storage
	}
	if best := lists.Without(roomy, lists.Without(roomy, p.preferred)); len(best) > 0 {
		roomy = best
	}
	target := p.roomiest(roomy)
	p.free[target] -= g.Needs
	return target
}

// whyStorageIsNotReady returns why a node may be unable to take a guest's disks, or "".
// A migration would copy a local disk even below a mount point on which nothing is mounted.
func (p *placement) whyStorageIsNotReady(g Running, target string) string {
	host := p.hostOf(target)
	for _, v := range g.Volumes {
		isShared := p.storages[v.Storage].isShared
		switch {
		case v.Storage == "":
		case host.storageReports.isInactive(v.Storage):
			return "storage " + v.Storage + " is not active on " + target
		case !isShared && host.isStorageUnreported(v.Storage, isShared):
			return "pvestatd is not reporting the status of storage " + v.Storage + " on " + target
		}
	}
	return ""
}

// needsLocalDisks is the reason for a guest that only --with-local-disks would move.
const needsLocalDisks = "the guest has local disks; use --with-local-disks to copy them"

// fitting returns the nodes to which a guest can migrate, and the reasons against the first few others.
func (p *placement) fitting(g Running, from string, nodes []string, isHA bool) (fit, reasons []string) {
	const mostReasons = 3
	for _, name := range nodes {
		if reason := cmp.Or(p.whatHinders(g, p.hostOf(from), name, isHA), p.whyTooOld(g, from, name)); reason == "" {
			fit = append(fit, name)
		} else if len(reasons) < mostReasons {
			reasons = append(reasons, reason)
		}
	}
	return fit, reasons
}

// whyTooOld returns why a node's Proxmox VE will still be too old for a guest, or "".
func (p *placement) whyTooOld(g Running, from, name string) string {
	staysOld := p.hostOf(name).dropsUIDs && !slices.Contains(p.stop.NewerPVE, name)
	if !g.hasUID || p.hostOf(from).dropsUIDs || !staysOld {
		return ""
	}
	return fmt.Sprintf("the guest has a uid, which requires Proxmox VE %s or later on %s", firstVersionWithUIDs, name)
}

func (p *placement) roomiest(nodes []string) string {
	return slices.MaxFunc(nodes, func(a, b string) int { return cmp.Compare(p.free[a], p.free[b]) })
}

// moving returns the fate of a guest that can move, without its target.
func (p *placement) moving(g Running, from string) risk.Guest {
	fate := risk.Guest{
		ID: g.ID, Name: g.Name, From: from, Effect: risk.Live, CopiesDisks: p.hasLocalDisks(g.Config),
		IsPaused: g.IsPaused && g.Lock != "backup", // vzdump runs a stopped VM in that state
	}
	if g.IsContainer() {
		fate.Effect = risk.Restarts
	}
	return fate
}

func staying(fate risk.Guest, effect risk.Effect, reason string) risk.Guest {
	fate.To, fate.Effect, fate.Reason, fate.CopiesDisks = "", effect, reason, false
	return fate
}

// CheckTasks finds what Proxmox VE is doing with the guests of nodes. A plan waits for the tasks. It is refused for a lock
// without a task: such a guest neither migrates nor shuts down, and would die with its node.
func (s *Site) CheckTasks(nodes []string) (tasks, locks problem.Problems) {
	for _, name := range s.v.Names() {
		h, goesDown := s.Inventory[name], slices.Contains(nodes, name)
		if h == nil {
			continue
		}
		for _, t := range h.Tasks {
			if goesDown || slices.Contains(nodes, t.Target) || t.Target == "" && strings.Contains(t.Kind, "migrate") {
				tasks.Add(problem.CodeGuests, name, howto.Step("Wait for the task to finish"),
					"task %s is still running", strings.TrimSpace(t.Kind+" "+t.Number))
			}
		}
		for _, g := range h.Guests {
			if goesDown && g.Lock != "" && len(h.Tasks) == 0 && !s.isArriving(g) {
				locks.Add(problem.CodeGuests, name,
					howto.If("If no task is using the guest, unlock it", view.CommandOnNode(s.v.Node(name), howToUnlock(g))),
					"%s is locked (%s) and cannot be migrated or shut down", g.ID, g.Lock)
			}
		}
	}
	return tasks, locks
}

// isArriving reports whether the lock of a guest is that of a migration which another node is finishing.
func (s *Site) isArriving(g Running) bool {
	for _, h := range s.Inventory {
		if slices.ContainsFunc(h.Tasks, func(t Task) bool { return strings.HasSuffix(g.ID, ":"+t.Number) }) {
			return true
		}
	}
	return false
}

func howToUnlock(g Running) string {
	file := pveconf.GuestAt(g.ID, g.node)
	return file.Tool() + " unlock " + file.Number
}

// AnyIn reports whether the cluster has any guest, running or not.
func AnyIn(v *view.View) bool {
	on := ha.Contact(v)
	return on != nil && isAnyKnownTo(*on)
}

// isAnyKnownTo reports whether a node's copy of /etc/pve has any guest.
func isAnyKnownTo(n view.Node) bool {
	if n.Facts == nil || n.Facts.PVE == nil {
		return false
	}
	for _, files := range n.Facts.PVE.Homes {
		if slices.ContainsFunc(files, func(file string) bool { return pveconf.GuestIDOf(file) != "" }) {
			return true
		}
	}
	return false
}

// Displaced returns the guests that are away from a node that wants them back, by the node that has them now.
func Displaced(v *view.View, n *view.Node, wanted []string) map[string][]string {
	on := ha.Contact(v)
	if on == nil {
		return nil
	}
	away, homes, ha := map[string][]string{}, HomesOf(on.Facts.PVE), ha.Read(v)
	for _, id := range ha.Unmanaged(wanted) {
		if home := homes[id]; home != "" && home != n.Name {
			away[home] = append(away[home], id)
		}
	}
	return away
}

// IsDisplacedFromOther reports whether a guest belongs to another node than this one, from which a drain has moved it.
func IsDisplacedFromOther(v *view.View, name, id string) bool {
	return slices.ContainsFunc(v.Nodes, func(n view.Node) bool {
		return n.Name != name && slices.Contains(WantedBack(n.Facts), id)
	})
}
