package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// settleTime is how long a cluster takes to notice that a fault is over.
const settleTime = 30 * time.Second

// resume checks the report of an op resume. Its admin began to look for the operation at the time began.
func (p *player) resume(a *Admin, o *operation.Operation, began time.Duration, run func() error) error {
	_, planner, _ := o.By()
	expected := p.expectedRefusals()

	err := errors.New("it broke")
	if !p.Broken[NoResume] {
		err = p.spoilReport(run())
	}

	if err == nil {
		p.done = p.done || planner == p.Admin(1).name
		p.judgeSuccess(a, planner)
		return nil
	}

	p.judgeFailedResume(began, append(expected, p.expectedRefusals()...), err)

	return err
}

// refusal is a reason for which op resume may fail although all faults are over.
type refusal struct {
	codes []problem.Code     // nil: any
	text  string             // a part of the message
	isDue func(*player) bool // whether the simulated world gives that reason
}

// refusals is the complete list.
func refusals() []refusal {
	return []refusal{
		// The scenario's change cannot work, for example because corosync does not start with it.
		{isDue: func(p *player) bool { return p.sc.Refused && (p.sc.Severed == "" || p.isSplit()) }},

		// A fault has killed a corosync, and Mend does not start it. Whichever step needs it fails.
		{isDue: (*player).hasDeadCorosync},

		// A node has booted in the middle of a rollout, and its corosync has exited because of its config_version.
		{isDue: func(p *player) bool { return slices.ContainsFunc(p.machinesIn(p.watch.exited), p.wasStruck) }},

		// A node has booted after a fault, and gets no quorum while another one is stopped or dead.
		{codes: []problem.Code{problem.CodeQuorum, problem.CodeNotFormed}, isDue: (*player).hasBootedWithoutQuorum},

		// A node has booted after a fault, and PCMK_node_start_state has put it into standby.
		{codes: []problem.Code{problem.CodeResource}, text: "have not fully recovered", isDue: (*player).hasBootedIntoStandby},

		// A node has crashed with its resources, and the admin's maintenance mode keeps Pacemaker from starting them.
		{codes: []problem.Code{problem.CodeResource}, text: "have not fully recovered", isDue: (*player).hasCrashedInMaintenance},

		// The other nodes have rolled the operation back while one was away.
		{codes: []problem.Code{problem.CodeUnfinished}, text: "a rollback has already started", isDue: (*player).hasRollbackInJournal},

		// A drain was canceled because a service failed, and its rollback could not begin.
		{codes: []problem.Code{problem.CodeChanged}, text: "the drain was canceled", isDue: (*player).hasCanceledDrain},

		// Pacemaker has fenced a node. The admin must acknowledge that by clearing the fencing history.
		{codes: []problem.Code{problem.CodeFenced}, isDue: func(p *player) bool { return p.pacemaker.remembersFencing() }},

		// A machine whose journal is needed is off: the operation has switched it off, or it was reset after a fault.
		{codes: []problem.Code{problem.CodeUnreachable}, text: "cannot read the node's journal", isDue: (*player).hasMachineOff},

		// The operation's own power-off takes effect while the resume is connected.
		{codes: []problem.Code{problem.CodeUnreachable}, text: "connection lost", isDue: (*player).hasSwitchedMachineOff},

		// Some machines were switched off and on again. They would lose quorum if the rest went down now.
		{codes: []problem.Code{problem.CodeChanged}, text: "not all nodes were powered off", isDue: (*player).hasBootedAndRuns},

		// Someone has edited a file in a way that the plan cannot take over, or before the operation began on that node.
		{codes: []problem.Code{problem.CodeChanged}, text: "the change cannot be merged", isDue: (*player).hasHandEdits},
		{codes: []problem.Code{problem.CodeChanged}, text: "changed since the operation was interrupted", isDue: (*player).hasHandEdits},

		// The reload after such an edit has ended the spare vote of one of two nodes, while the other one was stopped.
		{codes: []problem.Code{problem.CodeStep}, text: "pmxcfs has no quorum", isDue: (*player).hasEditEndedSpareVote},

		// An owner has started a guest on the node that is to go down.
		{codes: []problem.Code{problem.CodeStep}, text: "is now running on this node", isDue: (*player).hasOwnersGuest},
		{codes: []problem.Code{problem.CodeGuests}, text: "was not running on this node when", isDue: (*player).hasOwnersGuest},
	}
}

func (p *player) hasDeadCorosync() bool {
	return slices.ContainsFunc(p.all, func(m *Machine) bool { return m.units["corosync"].active == "failed" && p.hasHadFault(m, Halt) })
}

func (p *player) hasMachineOff() bool {
	return slices.ContainsFunc(p.all, func(m *Machine) bool {
		wasJustOff := !m.up || m.boots > 0 && p.now-m.bootedAt < settleTime // the admin has connected a moment ago
		return wasJustOff && (m.wentDownFor != "" || p.wasStruck(m))
	})
}

func (p *player) hasSwitchedMachineOff() bool {
	return slices.ContainsFunc(p.all, func(m *Machine) bool { return !m.up && m.wentDownFor != "" })
}

func (p *player) hasBootedIntoStandby() bool {
	return p.pacemaker != nil && p.pacemaker.setup.startsInStandby && slices.ContainsFunc(p.all, func(m *Machine) bool {
		return p.wasStruck(m) && p.pacemaker.configs[m].standby.has(m)
	})
}

func (p *player) hasCrashedInMaintenance() bool {
	return p.pacemaker != nil && p.pacemaker.watch.before.maintenance &&
		slices.ContainsFunc(p.all, func(m *Machine) bool { return p.wasStruck(m) && m.boots > 0 })
}

func (p *player) hasRollbackInJournal() bool {
	return p.hasJournalEntry(func(e *entry) bool { return slices.ContainsFunc(e.readNotes(), node.Note.IsUndoing) })
}

func (p *player) hasCanceledDrain() bool {
	isGiveBack := func(n node.Note) bool { return strings.HasSuffix(n.Step, "/back") }
	return p.hasJournalEntry(func(e *entry) bool { return !e.pauses && slices.ContainsFunc(e.readNotes(), isGiveBack) })
}

func (p *player) hasJournalEntry(matches func(*entry) bool) bool {
	for _, m := range p.all {
		for _, file := range m.disk.files {
			if file.entry != nil && matches(file.entry) {
				return true
			}
		}
	}

	return false
}

func (p *player) hasBootedWithoutQuorum() bool {
	return slices.ContainsFunc(p.all, func(m *Machine) bool { return p.wasStruck(m) && m.boots > 0 && m.corosync != nil && !m.corosync.shown })
}

func (p *player) hasBootedAndRuns() bool {
	return slices.ContainsFunc(p.all, func(m *Machine) bool { return m.boots > 0 && m.corosync != nil })
}

func (p *player) hasHandEdits() bool { return p.watch.edits.files != nil }

func (p *player) hasEditEndedSpareVote() bool {
	isQuorate := func(m *Machine) bool { return m.corosync != nil && m.corosync.quorate }
	return p.watch.isPair && p.hasHandEdits() && !slices.ContainsFunc(p.all, isQuorate)
}

func (p *player) hasOwnersGuest() bool { return p.ha != nil && p.ha.hasOwnerStartedGuest }

// expectedRefusals returns those whose reason exists now.
func (p *player) expectedRefusals() []refusal {
	p.mu.Lock()
	defer p.mu.Unlock()

	return slices.DeleteFunc(refusals(), func(r refusal) bool { return !r.isDue(p) })
}

func (r refusal) matches(said problem.Problem) bool {
	return (r.codes == nil || slices.Contains(r.codes, said.Code)) && strings.Contains(said.Message, r.text)
}

// judgeFailedResume accepts the failure of an op resume only during a fault, or as one of the expected refusals.
func (p *player) judgeFailedResume(began time.Duration, expected []refusal, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	said := problem.ProblemsOf(err)
	isExpected := slices.ContainsFunc(expected, func(r refusal) bool { return slices.ContainsFunc(said, r.matches) })
	if !isExpected && !p.hasHadFaultSince(began) {
		p.Trouble(fmt.Sprintf("op resume fails although the faults are over: %v (%s)", onOneLine(err), said[0].Code))
	}

	if slices.ContainsFunc(said, func(one problem.Problem) bool {
		return strings.Contains(one.Remedy.String(), "stonith_admin --cleanup")
	}) {
		p.pacemaker.clearFencingHistory()
	}
}

// hasHadFaultSince reports whether a fault has had an effect since a moment.
func (w *World) hasHadFaultSince(moment time.Duration) bool {
	return slices.ContainsFunc(w.faults, func(f *Fault) bool { return f.hasStruck && f.overAt >= moment })
}

// remembersFencing reports whether the fencing history has an entry. p may be nil.
func (p *pacemakerCluster) remembersFencing() bool {
	return p != nil && slices.ContainsFunc(p.w.all, func(m *Machine) bool {
		return p.controllers[m] != nil && len(p.controllers[m].status.fencings) > 0
	})
}

// clearFencingHistory is stonith_admin --history '*' --cleanup.
func (p *pacemakerCluster) clearFencingHistory() {
	for _, c := range p.controllers {
		c.status.fencings = lists.Filter(c.status.fencings, func(f *fencing) bool { return f.status == "pending" })
	}
}
