package sim

import (
	"errors"
	"fmt"
	"time"
)

// FaultKind is a way for things to go wrong.
type FaultKind string

// The kinds of faults. Kill, Interrupt, Freeze and Split befall the admin whose
// call it is, the others the machine.
const (
	Kill      FaultKind = "kill"      // kill -9 of clusterctl
	Interrupt FaultKind = "interrupt" // Ctrl-C
	Freeze    FaultKind = "freeze"    // nothing comes from the admin's machine for a while
	Cut       FaultKind = "cut"       // the connection is reset
	Drop      FaultKind = "drop"      // no packets between admins and the machine for a while; the cluster has it
	Crash     FaultKind = "crash"     // a power cut; it boots after a while
	Die       FaultKind = "die"       // a power cut; it stays away until all is mended
	Halt      FaultKind = "halt"      // corosync is killed
	Isolate   FaultKind = "isolate"   // its cluster networks are cut for a while; admins reach it
	Split     FaultKind = "split"     // it is alone with the admin on one side of the network for a while
	Unplug    FaultKind = "unplug"    // its interface in the first network is cut for a while
	UnplugOut FaultKind = "unplugout" // its interfaces in the others are
	Full      FaultKind = "full"      // its disk is full for a while
	Fail      FaultKind = "fail"      // what is being done fails
	Hang      FaultKind = "hang"      // what is being done takes longer than anyone waits
	Rival     FaultKind = "rival"     // another admin does the same now
	Queue     FaultKind = "queue"     // ... and all admins wait for each other, as with --lock-timeout
	Astray    FaultKind = "astray"    // the connection is reset, and for a while its name leads to a machine of another cluster
	Twin      FaultKind = "twin"      // ... and so do its addresses
	NoStart   FaultKind = "nostart"   // the resource app starts only where it ran last; if For is long, its agent calls that fatal
	Edit      FaultKind = "edit"      // an admin edits files by hand between two steps; if For is long, clusterctl is killed first
)

// FaultKinds lists all kinds.
func FaultKinds() []FaultKind {
	return []FaultKind{Kill, Interrupt, Freeze, Cut, Drop, Crash, Die, Halt, Isolate, Split, Unplug, UnplugOut, Full, Fail, Hang, Rival, Astray, Twin, NoStart, Edit, Queue}
}

// Fault is one thing that goes wrong: when the machine handles its call number
// Call, before the small step number Point of it. Point 0 is before the call
// arrives, and one beyond the last step is before its answer leaves.
type Fault struct {
	Kind  FaultKind
	Node  string
	Call  int
	Point int
	For   time.Duration // where it is over by itself

	done      bool // it has struck, or never will
	hasStruck bool
	overAt    time.Duration // when the cluster has recovered from it
}

// forever is how long a fault lasts that only Mend ends.
const forever = 1000 * time.Hour

// duration returns how long a fault disturbs the cluster, or the admins' way to it.
func (f Fault) duration() time.Duration {
	switch f.Kind {
	case Kill, Interrupt, Cut, Fail, Rival, Queue, Edit:
		return 0
	case Full, Astray, Twin:
		return f.For
	case Die, NoStart:
		return forever
	case Halt:
		return settleTime
	}

	return f.For + settleTime
}

func (f Fault) String() string {
	return fmt.Sprintf("%s %s %d.%d %s", f.Kind, f.Node, f.Call, f.Point, f.For)
}

// Schedule plans a fault. Its Call counts from the next call of its machine.
func (w *World) Schedule(f Fault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f.Call += w.calls[f.Node]
	w.faults = append(w.faults, &f)
}

// faultsOf lists the faults that are planned for a call.
func (w *World) faultsOf(k *call) []*Fault {
	var found []*Fault
	for _, f := range w.faults {
		if f.Node == k.Node && f.Call == k.N {
			found = append(found, f)
		}
	}
	return found
}

// strikeFaults applies the faults that are due at this moment of a call. sh is nil at the
// beginning and at the end of the call.
func (w *World) strikeFaults(k *call, sh *shell) error {
	var err error
	for _, f := range k.fault {
		last := sh == nil && k.Points > 0
		if !f.done && (f.Point == k.Points || last && f.Point > k.Points) {
			f.done, f.hasStruck, f.overAt = true, true, w.now+f.duration()
			if w.afterFault != nil {
				w.afterFault(f)
			}
			if e := w.applyFault(f, k, sh); e != nil {
				err = e
			}
		}
	}
	k.Points++
	return err
}

// applyFault makes a fault befall a call, its admin or its machine.
func (w *World) applyFault(f *Fault, k *call, sh *shell) error {
	switch f.Kind {
	case Fail:
		return errors.New("it broke")
	case Hang:
		if sh != nil {
			sh.waitFor(f.For)
		}
	case NoStart:
		w.pacemaker.breakTargets(f.For > 30*time.Second)
	case Edit:
		w.strikeEdit(f, k)
	case Cut:
		k.c.breakConn()
	case Astray, Twin:
		if k.c.m != w.all[0] { // by which admins name the cluster: whoever answers there is meant
			k.c.m.leadAstray(f.For, f.Kind == Twin)
		}
		k.c.breakConn()
	case Kill, Interrupt, Freeze, Split, Rival, Queue:
		w.strikeAdmin(f, k.c.a, k.c.m)
	default:
		w.strikeMachine(f, k.c.m)
	}
	return nil
}

// strikeAdmin makes a fault befall an admin who works on m.
func (w *World) strikeAdmin(f *Fault, a *Admin, m *Machine) {
	switch f.Kind {
	case Kill:
		a.Die()
	case Interrupt:
		if a.cancel != nil {
			a.cancel(errors.New("interrupted"))
		}
	case Freeze:
		w.watch.losses++
		a.frozen = w.now + f.For
		for _, m := range w.all {
			w.endUnheard(m)
		}
	case Split:
		m.Side(m.number)
		for _, o := range w.all {
			if o != m {
				a.barred[o.name] = true
				w.endUnheard(o)
			}
		}
		w.runAfter(f.For, func() {
			m.Side(0)
			clear(a.barred)
		})
	case Rival, Queue:
		if w.rival != nil {
			w.rival()
		}
	}
}

func (w *World) strikeMachine(f *Fault, m *Machine) {
	switch f.Kind {
	case Drop:
		m.Deaf = true
		w.watch.losses++
		if m.corosync == nil { // it cannot be brought back
			delete(w.watch.fit, m)
			w.updateEntitled()
		}
		w.endUnheard(m)
		w.runAfter(f.For, func() { m.Deaf = false })
	case Crash:
		m.Crash()
		w.runAfter(f.For, m.Boot)
	case Die:
		m.Crash()
	case Halt:
		if m.corosync != nil {
			w.noteLoss(m)
			m.Kill()
		}
	case Isolate:
		m.Side(m.number)
		w.runAfter(f.For, func() { m.Side(0) })
	case Unplug:
		w.unplugFor(f.For, m, 0)
	case UnplugOut:
		w.unplugFor(f.For, m, 1, 2)
	case Full:
		m.disk.full = true
		w.runAfter(f.For, func() { m.disk.full = false })
	}
}

// unplugFor cuts the interfaces of a machine in some networks for a while.
func (w *World) unplugFor(d time.Duration, m *Machine, nets ...int) {
	m.Plug(false, nets...)
	w.runAfter(d, func() { m.Plug(true, nets...) })
}

// Mend puts right whatever went wrong: machines are up, networks whole.
func (w *World) Mend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.faults {
		f.done = true // also for a call that is under way
		f.overAt = min(f.overAt, w.now+settleTime)
	}
	w.pacemaker.repairTargets()
	for _, m := range w.all {
		m.Deaf, m.disk.full, m.hasBadUpdate, m.astrayUntil = false, false, false, 0
		m.Side(0)
		for n, nic := range m.nics {
			if nic.cut {
				m.Plug(true, n)
			}
		}
		m.Boot()
	}
}
