package doctor

import (
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// findHeldNodes finds the operations that are running, or else the nodes whose lock another clusterctl holds.
func (d *diagnosis) findHeldNodes() {
	running := lists.Filter(d.v.Operations(), func(o *operation.Operation) bool { return o.State == operation.StateRunning })
	for _, o := range running {
		d.add(problem.CodeRunning, nil, o.Remedy, "operation %s is in progress", o.ID).addEvidence(describeStart(o)).asWarning().
			explaining(problem.CodeRunning).explaining(ofOpenOperation...)
	}
	for i := range d.v.Nodes {
		if n := &d.v.Nodes[i]; n.Facts != nil && n.Facts.Holder != nil && len(running) == 0 {
			remedy := howto.Join(howto.Step("Wait for the other command to finish"),
				howto.If("If that command has lost its connection, the lock is released after 30 seconds, or when its current step ends"))
			d.add(problem.CodeHeld, n, remedy, "the node is locked by another clusterctl command").
				addEvidence(n.Facts.Holder.String()).asWarning()
		}
	}
}

// ofOpenOperation has the codes of the states through which an operation passes.
var ofOpenOperation = []problem.Code{problem.CodeConfigDrift, problem.CodeConfigPending, problem.CodeVersionDrift, problem.CodeKeyDrift}

func describeStart(o *operation.Operation) string {
	user, host, started := o.By()
	return fmt.Sprintf("%s, started by %s@%s at %s", o.Command, user, host, started.UTC().Format(time.RFC3339))
}

// findOpenOperations finds operations that were interrupted.
func (d *diagnosis) findOpenOperations() {
	for _, o := range d.v.AfterMissedRollbacks().Operations() { // findOutdated reports the others
		if o.State == operation.StateRunning || o.State == operation.StateBegun {
			continue
		}

		f, verb := fix{verb: fixUndo, op: o}, "roll back"
		if o.State == operation.StateDone {
			f.verb, verb = fixResume, "finish"
		}
		c := d.add(problem.CodeUnfinished, nil, o.Remedy, "operation %s is unfinished: it stopped at step %s", o.ID, o.Step)
		if o.State == operation.StateDone {
			c.asWarning().Message = fmt.Sprintf("operation %s has completed, but some nodes have not recorded it as finished", o.ID)
		}
		c.addEvidence(describeStart(o)).explaining(problem.CodeUnfinished, problem.CodeInactive).explaining(ofOpenOperation...)
		c.Nodes = o.Nodes
		if len(d.parts) > 1 { // neither way can end until the nodes reach each other
			c.Check = finding.Sync
		}
		if o.State == operation.StateDone && len(d.v.NodesIn(view.Unreachable, view.Unreadable)) > 0 { // those matter more
			c.Check = finding.Resilience
		}
		away := lists.Filter(o.Nodes, func(name string) bool { n := d.v.Node(name); return n != nil && !n.IsRead() })
		if len(away) > 0 && o.Check() == nil {
			c.Remedy = howto.Join(howto.Step("Restore access to "+problem.NamesOrCount(away)+" first, then run doctor again"),
				howto.OrIf("If that is impossible, "+verb+" the operation on the other nodes", f.command(d.v, howto.NoCommand)))
		} else if len(away) == 0 && !isPaused(o) {
			c.fixedByCommand(d.v, f)
			c.leadToCommand("To " + verb + " the operation, run the following command.")
			c.Remedy = c.Remedy.PreferringLast() // a script takes the way that --fix takes
		}
		for _, name := range o.Nodes {
			if log := o.Logs()[name]; len(log) > 0 {
				c.addEvidence(name + ": " + log[len(log)-1].String())
			}
		}
	}
}

// isPaused reports whether an operation waits for the admin, who may have a reason to keep a node out of service.
func isPaused(o *operation.Operation) bool {
	return o.State == operation.StateInterrupted && o.Plan().Pauses
}

func (d *diagnosis) isRollbackOpen() bool {
	return slices.ContainsFunc(d.v.Operations(), func(o *operation.Operation) bool { return o.State == operation.StateUndoing })
}
