package network

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// renumbering is a Renumbering while it is being planned.
type renumbering struct {
	RenumberFacts
	v       *view.View
	rules   []addressRule
	nodes   []*renumberedNode
	moves   map[netip.Addr]netip.Addr // the new address for each old one
	confirm time.Duration
	plan    *node.Plan
	ps      problem.Problems
}

// PlanRenumbering plans to give nodes new addresses. Everything moves while they have both, so nothing is interrupted.
// confirm is how long a node waits for clusterctl before it rolls a change of its addresses back.
func PlanRenumbering(s Renumbering, v *view.View, facts RenumberFacts, confirm time.Duration) (*node.Plan, error) {
	v = v.WithNodeIDs()
	r := &renumbering{RenumberFacts: facts, v: v, confirm: confirm, moves: map[netip.Addr]netip.Addr{}}
	r.rules, r.ps = s.parse()
	if planner.CheckReadyForChange(v, &r.ps, false); r.ps.Err() != nil {
		return nil, r.ps
	}
	if r.findMoves(s.Gateway); r.ps.Err() != nil {
		return nil, r.ps
	}
	withBoth := r.forecastBoth()
	var err error
	if r.plan, err = planner.RenumberLinks(withBoth, r.moves); err != nil {
		return nil, err
	}
	p, linkSteps := r.plan, r.plan.Steps
	p.RecordPreconditions(v.ReachedFacts()...)
	forgetFloatingAddresses(p, v, r.Networks)
	r.checkLockManager(len(linkSteps) > 0 && !p.StopsAll())
	moving := slices.Concat(r.planAdding(), linkSteps, r.planNames(), r.planMigration(withBoth))
	p.Steps = r.withProof(moving, r.planRemoving())
	r.Found.CheckComplete(&r.ps)
	r.checkUses()
	r.checkResources()
	r.checkFiles()
	r.checkFirewall()
	for _, rule := range r.rules {
		p.Retires = append(p.Retires, rule.String())
	}
	if err := r.ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = append(p.Notes, r.ps...)
	return p, nil
}

// findMoves finds the addresses that change, and checks that they may.
func (r *renumbering) findMoves(gateway netip.Addr) {
	r.nodes = findRenumberedNodes(r.v, &r.ps, r.rules, r.Networks)
	checkOwners(&r.ps, r.nodes, r.Networks)
	r.checkParked()
	if chooseGateways(&r.ps, r.nodes, gateway); r.ps.Err() != nil {
		return
	}
	var moving []string
	for _, n := range r.nodes {
		for _, m := range n.moves {
			r.moves[m.old.Addr()] = m.new.Addr()
		}
		n.prepare(&r.ps)
		if n.movesTo.IsValid() {
			moving = append(moving, n.Node)
		}
	}
	if len(moving) > 0 {
		r.ps.AddNote(problem.Harmless("the admin has asked for the addresses, and each node keeps its own only if clusterctl can log in there"),
			problem.CodeLeftToDo, "", howto.Step("Afterwards, update DNS. On other machines, also update /etc/hosts and your SSH configuration"),
			"the SSH address of %s will change", problem.NamesOrCount(moving))
	}
}

// forecastBoth returns the cluster as it is when the nodes have their new addresses beside the old ones.
func (r *renumbering) forecastBoth() *view.View {
	both := &view.View{Conf: r.v.Conf, Nodes: slices.Clone(r.v.Nodes)}
	for _, n := range r.nodes {
		f := *n.view.Facts
		for _, m := range n.moves {
			if !node.HasAddress(&f, m.new.Addr()) {
				f.Addrs = append(slices.Clone(f.Addrs), m.new)
			}
		}
		both.Node(n.Node).Facts = &f
	}
	return both
}

// checkLockManager refuses to move links under dlm, which reads a node's addresses only when that node joins.
func (r *renumbering) checkLockManager(linksMove bool) {
	for _, f := range r.v.ReachedFacts() {
		if linksMove && (f.DLM || f.Units["dlm"].Running()) {
			r.ps.Add(problem.CodeNetwork, f.Node,
				howto.Step("First stop dlm on all nodes, along with the shared file systems and clustered LVM that depend on it"),
				"the distributed lock manager (dlm) is running and would keep using the old addresses")
		}
	}
}

// planAdding returns the steps in which each node gets its new addresses and gateway, and clusterctl follows it.
func (r *renumbering) planAdding() (steps []node.Step) {
	p := r.plan
	var earlier []*nodeChange
	for i, n := range r.nodes {
		p.Nodes[slices.Index(p.NodeNames(), n.Node)].MovesTo = n.movesTo
		var turn []node.Step
		switch {
		case n.byHand == nil:
			p.Diff += corosyncconf.UnifiedDiff(n.Node+":"+node.InterfacesPath, n.Node+":"+node.InterfacesPath, n.File.Bytes(), n.file.Bytes())
			var added, gateways []op.AddressChange
			var texts []string
			for _, m := range n.moves {
				added = append(added, op.AddAddress(m.device, m.new))
				if m.newGateway != m.gateway {
					gateways = append(gateways, op.SwitchGateway(m.gateway, m.newGateway))
				}
				texts = append(texts, fmt.Sprintf("%s alongside %s", m.new, m.old.Addr())+m.describeGateway(" (gateway %s)"))
			}
			t := r.newAddressTrial(n, n.File.Bytes(), n.both, slices.Concat(added, gateways), n.describeNeighbours(earlier))
			t.MovesSSH = n.movesTo.IsValid()
			try, keep := trialSteps(r.v, i+1, []op.Trial{t}, r.confirm)
			turn = view.InPhase(fmt.Sprintf("add %s on %s", problem.AndList(texts), n.Node), try, keep)
		case n.movesTo.IsValid():
			turn = []node.Step{{
				ID: fmt.Sprintf("follow-%d", i+1), What: fmt.Sprintf("reconnect to %s at %s", n.Node, n.movesTo), Class: node.ClassPrepare,
				Do: node.ActOn([]string{n.Node}, op.ReachAddresses([]string{n.movesTo.String()})),
			}}
		}
		steps, earlier = append(steps, turn...), append(earlier, n.nodeChange)
	}
	return steps
}

// planRemoving returns the steps in which each node gives up its old addresses.
func (r *renumbering) planRemoving() (steps []node.Step) {
	for i, n := range r.nodes {
		if n.byHand != nil {
			n.warnOfOldAddresses(&r.ps)
			continue
		}
		var removed []op.AddressChange
		var gone []op.Condition
		var texts []string
		for _, m := range n.moves {
			removed, gone = append(removed, op.RemoveAddress(m.device, m.old)), append(gone, op.LacksAddress(m.device, m.old))
			texts = append(texts, m.old.Addr().String())
		}
		t := r.newAddressTrial(n, n.both, n.file.Bytes(), removed, gone)
		try, keep := trialSteps(r.v, len(r.nodes)+i+1, []op.Trial{t}, r.confirm)
		if unit := "corosync-qdevice"; n.view.Facts.Units[unit].Running() {
			// Its connection to the arbiter would hang, and the arbiter refuses a second one until that has timed out.
			try.Do.Ops = []op.Op{op.StopUnit(unit), t.Try(), op.StartUnit(unit)}
			try.Undo[0].Ops = append(try.Undo[0].Ops, op.StartUnitIfItRan(unit))
			r.checkDeviceRestart(n)
		}
		steps = append(steps, view.InPhase(fmt.Sprintf("remove %s from %s", problem.AndList(texts), n.Node), try, keep)...)
	}
	return steps
}

// checkDeviceRestart refuses to restart the daemon of the quorum device while quorum needs its vote.
func (r *renumbering) checkDeviceRestart(n *renumberedNode) {
	without := view.TallyWith(r.v.EffectiveConfig(), r.v.RunningMembers(nil))
	if view.NoteLowest(r.plan, without); !without.Quorate {
		r.ps.Add(problem.CodeQuorum, n.Node, howto.Step("Bring the missing nodes back online first"),
			"the node would lose quorum while it reconnects to the arbiter")
	}
}

// newAddressTrial returns the trial that changes only addresses.
// The node must then have its new addresses and its gateways, and what checks lists.
func (r *renumbering) newAddressTrial(n *renumberedNode, from, to []byte, changes []op.AddressChange, checks []op.Condition) op.Trial {
	diff := r.plan.Diff // the admin is not shown the file in between
	t := newTrial(r.plan, n.Node, node.InterfacesPath, node.Hash(from), from, to, r.confirm)
	r.plan.Diff = diff
	t.Changes = changes
	for _, m := range n.moves {
		t.Conditions = append(t.Conditions, op.HasAddress(m.device, m.new))
		if m.newGateway.IsValid() {
			t.Conditions = append(t.Conditions, op.HasGateway(m.device, m.newGateway))
		}
	}
	t.Conditions = append(t.Conditions, checks...)
	return t
}

// planNames returns the steps after which the nodes' names stand for the new addresses: in /etc/hosts, and for Proxmox VE.
func (r *renumbering) planNames() []node.Step {
	edit := r.HostsFiles.PlanEdit(r.plan, "hosts", "update the addresses in "+hosts.Path,
		func(_ string, text []byte) []byte { return hosts.ReplaceAddresses(text, r.moves) })
	for _, s := range edit {
		for _, name := range s.Do.Nodes {
			boot := machine.Boot{Node: r.v.Node(name), Answer: r.Uses[name].boot, Problems: &r.ps}
			boot.CheckKeeps("the new addresses", func(string) bool { return false })
		}
	}
	restarts, back := pve.PlanAddresses(r.v, &r.ps, r.HostsFiles, r.moves)
	if len(restarts) == 0 {
		return edit
	}
	edit[0].Undo = append(edit[0].Undo, back...)
	var names []string
	for _, s := range restarts {
		names = append(names, s.Do.Nodes...)
	}
	stopHA, startHA := outofservice.HAAround(r.v, names) // its watchdog would reset a node whose pmxcfs does not return
	waits := outofservice.For(r.v, outofservice.Request{Stop: risk.Stop{Purpose: risk.Disconnect, Nodes: names}, ID: "names"})
	return slices.Concat(waits.Tasks, stopHA, waits.LateTasks, waits.StopHAAgain, edit, restarts, startHA)
}

// planMigration returns the step that moves Proxmox VE's migration network along, if nodes leave it.
func (r *renumbering) planMigration(withBoth *view.View) []node.Step {
	current, _, err := migration.Current(r.v)
	if err != nil {
		return nil
	}
	network, _ := netip.ParsePrefix(current.Network)
	for _, n := range r.nodes {
		for _, m := range n.moves {
			if network.Contains(m.old.Addr()) && !network.Contains(m.new.Addr()) {
				return r.planMigrationTo(withBoth, n.Node, network, m.new.Masked())
			}
		}
	}
	return nil
}

// planMigrationTo refuses unless all nodes follow the one that leaves the migration network.
func (r *renumbering) planMigrationTo(withBoth *view.View, leaving string, from, to netip.Prefix) []node.Step {
	if _, wrong := migration.Addrs(withBoth, to.String()); wrong.Err() != nil {
		remedy := howto.Join(howto.Step("Renumber all nodes at the same time"),
			howto.Or("Alternatively, choose a different migration network first",
				howto.Tool("pve", "migration", "set", "--network", "CIDR")))
		r.ps.Add(problem.CodeMigration, "", remedy,
			"%s would have no address in the migration network %s", leaving, from)
		return nil
	}
	p, _, err := migration.Plan(migration.Spec{Network: to.String()}, withBoth)
	if err != nil {
		r.ps = append(r.ps, problem.ProblemsOf(err)...)
		return nil
	}
	r.ps = append(r.ps, p.Notes...)
	for _, text := range p.Blobs {
		r.plan.AddBlob(text)
	}
	r.plan.Diff += p.Diff
	return p.Steps
}

// withProof returns all steps of the plan. The workloads are checked before the old addresses are removed, and again
// afterwards. If a check fails, the run rolls back.
func (r *renumbering) withProof(moving, removing []node.Step) []node.Step {
	const withNew = "verify that the workloads are running with the new addresses"
	const withoutOld = "verify that the workloads are running without the old addresses"
	first, last := outofservice.ProofSteps(r.v, "compare-new", false), outofservice.ProofSteps(r.v, "compare", false)
	if p := pacemaker.NewProof(r.v); p.HasResources() && len(moving) > 0 {
		note := p.NoteStep()
		first = slices.Concat(first, []node.Step{p.MonitorStep("monitor-new")})
		last = slices.Concat([]node.Step{p.MonitorStep("monitor"), p.WatchStep()}, last)
		if len(removing) > 0 { // the resources need not wait for the rest of the rollback
			removing[0].Undo = append(removing[0].Undo, p.RetryActs()...)
		}
		if r.changesGateway() {
			note.Undo = p.RetryActs()
		}
		moving = slices.Insert(moving, 0, note)
	}
	if len(removing) == 0 {
		last = nil
	}
	return slices.Concat(moving, view.InPhase(withNew, first...), removing, view.InPhase(withoutOld, last...))
}

func (r *renumbering) changesGateway() bool {
	return slices.ContainsFunc(r.nodes, func(n *renumberedNode) bool {
		return n.byHand == nil && slices.ContainsFunc(n.moves, func(m addressMove) bool { return m.gateway != m.newGateway })
	})
}
