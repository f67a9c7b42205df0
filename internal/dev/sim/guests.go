package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// Proxmox VE's guests outside HA, and the operations of script/guest_ops.sh.

const (
	displacedPath = cluster.JournalDir + "/displaced"
	byHandPath    = drainedPath + "-by-hand"
)

// plainGuest is a guest outside HA. It has no onboot.
type plainGuest struct {
	id         string
	home, node *Machine
	isTied     bool // it has a device of its machine
	isRunning  bool
	hasDied    bool // with its machine, in a fault
}

// migrationUnit is the unit clusterctl-migrate of a machine, which moves one guest at a time.
type migrationUnit struct {
	moves     []op.Move // the first is under way
	boot      int
	isStopped bool
}

// addPlainGuests gives machines vm:201, vm:202, ... The name of a machine ends with ! if its guest cannot move.
func (h *haManager) addPlainGuests(names string) {
	h.units = map[*Machine]*migrationUnit{}
	for i, name := range strings.Fields(names) {
		name, isTied := strings.CutSuffix(name, "!")
		m := h.w.machines[name]
		h.others = append(h.others, &plainGuest{id: fmt.Sprintf("vm:%d", 201+i), home: m, node: m, isTied: isTied, isRunning: true})
	}
}

// plainGuestsOn returns the guests whose file is on a machine. h may be nil.
func (h *haManager) plainGuestsOn(m *Machine) []*plainGuest {
	if h == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.others), func(g *plainGuest) bool { return g.node != m })
}

func (g *plainGuest) file() string { return "qemu-server/" + strings.TrimPrefix(g.id, "vm:") + ".conf" }

// endPlainGuests ends the guests of a machine that goes down.
func (h *haManager) endPlainGuests(m *Machine) {
	for _, g := range h.plainGuestsOn(m) {
		switch {
		case !g.isRunning:
		case h.w.wasStruck(m) || h.nodes[m].wasReset:
			g.hasDied = true
		case !g.isTied && !h.mayCutOffGuests(m):
			h.w.reportTrouble("%s is shut down with %s, although it can migrate", g.id, m.name)
		}
		g.isRunning = false
	}
}

// describeGuests adds the answer of look_at_guests to the sections. h may be nil.
func (h *haManager) describeGuests(m *Machine, sections map[string]string) {
	for _, name := range []string{"guests", "vm-states", "tasks", "processes", "configurations", "cpu", "interfaces"} {
		sections[name] = ""
	}
	sections["memory"], sections["qemu"] = "MemTotal: 9000000 kB\nMemAvailable: 8000000 kB", "10.0"
	for _, g := range h.plainGuestsOn(m) {
		sections["configurations"] += g.file() + ":memory: 512\n"
		if g.isTied {
			sections["configurations"] += g.file() + ":hostpci0: 01:00.0\n"
		}
		if g.isRunning {
			sections["guests"] += g.id + "\n"
		}
	}
}

// isBackingUp reports whether a backup runs on a machine. h may be nil.
func (h *haManager) isBackingUp(m *Machine) bool {
	return h != nil && m == h.backupOn && m.boots == 0 && h.w.now < h.backupEnd
}

func (sh *shell) opAwaitTasks(o cluster.Op) error {
	if op.AwaitedNodeOf(o) == sh.m.name && !sh.waitUntil(time.Minute, func() bool { return !sh.w.ha.isBackingUp(sh.m) }) {
		return node.ErrPending
	}
	return sh.takeQuickStep()
}

func (sh *shell) guestRecord() string { return cluster.JournalDir + "/guests-" + sh.entry.id }

func (sh *shell) opNoteGuests(o cluster.Op) error {
	running := ""
	for _, g := range sh.w.ha.plainGuestsOn(sh.m) {
		if g.isRunning {
			running += g.id + "\n"
		}
	}
	if running == "" {
		return sh.takeQuickStep()
	}
	add := func(file, guests string) func() error {
		return func() error { return sh.replaceFile(file, withoutWords(sh.m.File(file), guests)+guests) }
	}
	return runAll(add(sh.guestRecord(), running), add(displacedPath, withoutWords(running, strings.Join(op.GuestsOf(o), " "))))
}

func withoutWords(lines, words string) string {
	left := ""
	for word := range strings.FieldsSeq(lines) {
		if !slices.Contains(strings.Fields(words), word) {
			left += word + "\n"
		}
	}
	return left
}

func (sh *shell) opCheckNoOtherGuests(o cluster.Op) error {
	for _, g := range sh.w.ha.plainGuestsOn(sh.m) {
		if g.isRunning && !slices.Contains(op.GuestsOf(o), g.id) {
			return fmt.Errorf("the plan did not say that %s is shut down", g.id)
		}
	}
	return sh.takeQuickStep()
}

func (sh *shell) opStopGuests(o cluster.Op) error {
	for _, g := range sh.w.ha.plainGuestsOn(sh.m) {
		g.isRunning = g.isRunning && !slices.Contains(op.GuestsOf(o), g.id)
	}
	return sh.takeStep(time.Second, 3*time.Second)
}

func (sh *shell) opMigrateGuests(o cluster.Op) error {
	h, m := sh.w.ha, sh.m
	isIdle := func() bool { u := h.units[m]; return u == nil || u.boot != m.boots || len(u.moves) == 0 }
	if !isIdle() {
		h.units[m].isStopped = true
	}
	sh.waitUntil(30*time.Minute, isIdle)
	migration := op.MigrationOf(o)
	dueMoves := func() (due []op.Move) {
		for _, move := range migration.Moves {
			isDue := func(g *plainGuest) bool {
				return g.id == move.Guest && (g.isRunning || migration.AlsoStopped)
			}
			if slices.ContainsFunc(h.plainGuestsOn(m), isDue) && (!sh.isUndoing() || sh.w.machines[move.To].up) {
				due = append(due, move)
			}
		}
		return due
	}
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	h.units[m] = &migrationUnit{moves: dueMoves(), boot: m.boots}
	h.migrateNext(m, h.units[m])
	sh.waitUntil(30*time.Minute, isIdle)
	if left := dueMoves(); len(left) > 0 {
		return fmt.Errorf("%s has not migrated", left[0].Guest)
	}
	return nil
}

func (sh *shell) isUndoing() bool { return len(sh.nodes) == 0 }

// migrateNext goes on without the shell. A migration fails unless both machines have quorum at its end.
func (h *haManager) migrateNext(m *Machine, u *migrationUnit) {
	if len(u.moves) == 0 {
		return
	}
	h.w.runAfter(4*time.Second, func() {
		id, name := u.moves[0].Guest, u.moves[0].To
		for _, g := range h.plainGuestsOn(m) {
			if to := h.w.machines[name]; g.id == id && u.boot == m.boots && h.isOnline(m) && h.isOnline(to) {
				g.node = to
			}
		}
		if u.moves = u.moves[1:]; u.isStopped {
			u.moves = nil
		}
		h.migrateNext(m, u)
	})
}

func (sh *shell) opRunGuests(o cluster.Op) error {
	for _, g := range sh.w.ha.plainGuestsOn(sh.m) {
		if !slices.Contains(op.GuestsOf(o), g.id) {
			continue
		}
		if err := sh.opAwaitWritable(o); err != nil {
			return err
		}
		g.isRunning = true
	}
	return sh.takeQuickStep()
}

func (sh *shell) opRunNotedGuests(o cluster.Op) error {
	guests := sh.m.File(sh.guestRecord())
	isAny := op.RunsDisplacedGuests(o)
	if isAny {
		guests = sh.m.File(displacedPath)
	}
	if err := sh.opRunGuests(op.RunGuests(strings.Fields(guests))); err != nil || guests == "" {
		return err
	}
	for _, g := range sh.w.ha.others {
		if g.node != sh.m && (!isAny || slices.Contains(op.GuestsOf(o), g.id)) {
			guests = withoutWords(guests, g.id)
		}
	}
	return runAll(
		func() error { return sh.replaceFile(displacedPath, withoutWords(sh.m.File(displacedPath), guests)) },
		func() error { return sh.replaceFile(sh.guestRecord(), "") },
	)
}

func (sh *shell) opMarkDrained(o cluster.Op) error {
	if op.SwitchesOn(o) {
		return sh.replaceFile(byHandPath, sh.entry.id)
	}
	return runAll(func() error { return sh.removeFile(byHandPath) }, func() error { return sh.syncDir(cluster.JournalDir) })
}

// Drain is `clusterctl drain`.
func Drain(names ...string) Command {
	return withScripts(throughClient((*cluster.Client).Drain, cluster.ServiceSpec{Nodes: names}))
}

// undrainAtTheEnd runs undrain for the machines that status calls drained: after drain, or after a fault.
func (p *player) undrainAtTheEnd(ctx context.Context) {
	var names []string
	p.mu.Lock()
	for _, m := range p.all {
		if m.File(byHandPath) != "" || m.File(displacedPath) != "" {
			names = append(names, m.name)
		}
	}
	if len(names) > 0 && !p.sc.drains && !p.wasStruck(nil) && !p.hasHadFault(nil) {
		p.Trouble(fmt.Sprintf("%v are left drained", names))
	}
	p.mu.Unlock()
	if len(names) == 0 {
		return
	}
	undrain := throughClient((*cluster.Client).Undrain, cluster.ServiceSpec{Nodes: names})
	if err := p.Admin(51).Run(ctx, undrain); err != nil {
		p.Trouble("undrain: " + err.Error())
	}
}

// judgePlainGuests checks that each guest runs on its own machine, unless it has died in a fault.
func (p *player) judgePlainGuests() {
	for _, g := range p.ha.others {
		if (g.node != g.home || !g.isRunning && !p.ha.isFullPowerOff) && !g.hasDied {
			p.Trouble(fmt.Sprintf("%s of %s is on %s; it runs: %t", g.id, g.home.name, g.node.name, g.isRunning))
		}
	}
}
