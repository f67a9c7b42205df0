package verdict

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/howto"
)

// readGuests returns the guests of Proxmox VE if any of the stops affects them, and nil otherwise.
func readGuests(ctx context.Context, v *view.View, stops []risk.Stop, nodes map[string]node.Node) (*guest.Site, error) {
	if !v.IsPVE() || !slices.ContainsFunc(stops, isAboutMachines) {
		return nil, nil
	}
	inventory, err := guest.ReadInventory(ctx, v, nodes)
	return guest.NewSite(v, inventory), err
}

// leavesGuestsAlone reports whether all guests keep running where they are, including those of HA.
func leavesGuestsAlone(s risk.Stop) bool { return s.SparesMachine && !s.Drains() }

// judgeGuests finds the guests of Proxmox VE that cannot move, and the tasks that a plan has to wait for.
func (j *judge) judgeGuests() {
	site := j.evidence.Guests

	areGuestsUnread := site == nil && j.v.IsPVE()
	if !j.evidence.IsDuringRun && !areGuestsUnread {
		j.Refusals = append(j.Refusals, site.CheckGuestOptions(j.stop)...)
	}
	if site == nil || !isAboutMachines(j.stop) {
		return
	}

	if leavesGuestsAlone(j.stop) {
		tasks, _ := site.CheckTasks(j.stop.Nodes) // a task needs /etc/pve, but a lock is no obstacle
		j.Delays = append(j.Delays, tasks...)
		return
	}
	if !j.stop.SparesMachine || j.stop.Migrate {
		tasks, locks := site.CheckTasks(j.stop.Nodes)
		j.Delays = append(j.Delays, tasks...)
		j.Refusals = append(j.Refusals, locks...)
	}

	forecast := site.Forecast(j.stop, j.stop.Purpose != risk.Shutdown)
	forecast = j.judgeHA(site, forecast)
	j.judgeMigrations(site, forecast)
	j.judgeUnmovedGuests(forecast.Guests)
}

// judgeMigrations records what could go wrong with the guests that move.
func (j *judge) judgeMigrations(site *guest.Site, forecast guest.Forecast) {
	for _, p := range forecast.Uncertainties {
		if p.Severity() == problem.Error {
			j.addHarm([]string{risk.LackOfMemory}, acceptedAs(problem.CodeMemory, p.Node, p))
		} else {
			j.addProblems(problem.Problems{p})
		}
	}

	risks, warnings := site.MigrationRisks(forecast.Guests, j.stop.Nodes)
	j.addRisks(append(forecast.Risks, risks...))
	j.addProblems(warnings)
}

// judgeUnmovedGuests refuses guests that can neither move nor shut down, and adds outages for those that shut down.
func (j *judge) judgeUnmovedGuests(guests []risk.Guest) {
	outsideHA := map[string][]string{} // by node
	for _, g := range guests {
		switch {
		case g.Effect == risk.Stuck:
			j.Refusals.Add(problem.CodeHAGuest, g.From,
				howto.Join(howto.Step("Resolve the problem that prevents the migration"),
					howto.Or("Alternatively, shut down the guest first by running this on the node",
						howto.Shell("ha-manager set "+g.ID+" --state stopped"))),
				"HA cannot move %s off this node: %s", g.ID, g.Reason)
		case g.Effect != risk.ShutDown || j.stop.SparesMachine:
			// The guest does not have to shut down.
		case g.IsPaused && (j.stop.Drains() || g.IsRequested):
			j.Refusals.Add(problem.CodeGuests, g.From, howto.Step("Resume, hibernate or stop the guest first"),
				"%s will not be migrated, and cannot be shut down because it is paused", g.ID)
		case g.IsRequested:
			// The admin has asked for this shutdown, so it is not an outage.
		case j.stop.Migrate:
			j.addOutage([]string{g.ID}, problem.CodeGuests, g.From, howto.None,
				"%s cannot be migrated and will be shut down: %s", g.ID, g.Reason)
		default:
			outsideHA[g.From] = append(outsideHA[g.From], g.ID)
		}
	}

	for _, name := range j.stop.Nodes {
		if ids := outsideHA[name]; len(ids) > 0 {
			j.addHarmlessOutage(problem.Harmless("either the machine stays up, or the admin has asked for this with --migrate=false"),
				ids, problem.CodeGuests, name, j.howToMigrate(name),
				"non-HA guests are not migrated, and will be shut down if the machine goes down: %s", problem.AndList(ids))
		}
	}
}

func (j *judge) howToMigrate(name string) howto.Remedy {
	switch {
	case j.evidence.IsDuringRun:
		return howto.Step("Migrate the guests, or shut them down")
	case j.stop.Drains():
		return howto.If("To keep the guests running, omit --migrate=false")
	}
	return howToDrain(name)
}

func howToDrain(name string) howto.Remedy {
	return howto.If("To keep the guests running, migrate them first", howto.Tool("drain", name))
}

// checkGuestReturns returns a risk.UnsafeReturnError if an act would migrate VMs back to a processor on which they
// could crash. It refuses an undrain that would let HA do the same, or that would break a replication.
func checkGuestReturns(ctx context.Context, v *view.View, act node.Act, nodes map[string]node.Node) error {
	if act.HasOp(op.KindUndrain) {
		return checkReturnsOfHA(ctx, v, act.Nodes, nodes)
	}

	inventory, err := guest.ReadInventory(ctx, v, nodes)
	if err != nil {
		return err
	}

	var ps problem.Problems
	var guests []string
	for _, move := range op.MigrationOf(act.Ops[0]).Moves {
		reason := inventory.WhyNotBack(move.Guest, act.Nodes[0], move.To)
		if reason == "" {
			continue
		}

		guests = append(guests, move.Guest)
		vmid := strings.TrimPrefix(move.Guest, "vm:")
		remedy := howto.Join(
			howto.If(fmt.Sprintf("To move the VM back, shut it down and migrate it offline by running this on %s", act.Nodes[0]),
				howto.On(act.Nodes[0], fmt.Sprintf("qm shutdown %[1]s && qm migrate %[1]s %[2]s", vmid, move.To))),
			howto.If(fmt.Sprintf("Then start the VM on %s", move.To), howto.On(move.To, "qm start "+vmid)))
		ps.Add(problem.CodeGuests, act.Nodes[0], remedy, "%s will stay on this node: %s", move.Guest, reason)
	}

	if len(guests) == 0 {
		return nil
	}
	return &risk.UnsafeReturnError{Guests: guests, Err: ps}
}

// checkReturnsOfHA checks the guests that HA would move back to the undrained nodes. It reads the inventory only if
// a VM is among them: a container restarts when it moves, so a different processor does it no harm.
func checkReturnsOfHA(ctx context.Context, v *view.View, undrained []string, nodes map[string]node.Node) (err error) {
	var inventory guest.Inventory
	if guest.MayHAReturnAVM(v, undrained) {
		inventory, err = guest.ReadInventory(ctx, v, nodes)
		if err != nil {
			return err
		}
	}

	var ps problem.Problems
	guest.CheckReturnsOfHA(&ps, v, undrained, inventory)
	return ps.Err()
}
