package sim

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

const (
	opDir   = node.JournalDir + "/op"
	doneDir = node.JournalDir + "/done"
	idsPath = node.JournalDir + "/ids"
)

// errKilled unwinds a script whose machine or time is up.
var errKilled = errors.New("killed")

// shell runs a script on a machine, as cluster/node/script has them: one small step
// after the other, before each of which something may go wrong.
type shell struct {
	s        *session
	m        *Machine
	w        *World
	call     *call
	began    time.Duration
	routine  *coroutine
	inside   bool
	dead     bool
	finished bool
	out      any
	err      error
	entry    *entry
	phase    node.Phase
	nodes    []string // that do the same step, going forward

	isCephAsked         bool // another node has asked Ceph about this one
	hasStoppedPacemaker bool
}

// runScript runs a script. done gets its result, unless it is killed.
func (s *session) runScript(c *call, limit time.Duration, do func(*shell) (any, error), done func(any, error)) {
	sh := &shell{s: s, m: s.m, w: s.m.w, call: c, began: s.m.w.now}
	s.script = sh
	sh.routine = sh.w.takeCoroutine(func() {
		defer func() {
			if r := recover(); r != nil && r != any(errKilled) {
				panic(fmt.Sprintf("%v in %s on %s\n%s", r, c.What, s.m.name, debug.Stack())) // iter.Pull drops the stack
			}
		}()
		sh.out, sh.err = do(sh)
		sh.finished = true
	})
	over := func(out any, err error) {
		s.script = nil
		if s.ended {
			s.endWhenDone()
		}
		sh.w.editIfDue()
		done(out, err)
	}
	var step func()
	step = func() {
		if sh.dead {
			return
		}
		sh.inside = true
		d, more := sh.routine.resume()
		sh.inside = false
		switch {
		case sh.finished:
			sh.w.releaseCoroutine(sh.routine)
			over(sh.out, sh.err)
		case sh.dead || !more:
			sh.routine.stop()
		default:
			sh.w.runAfter(d, step)
		}
	}
	if limit > 0 && !sh.w.bubble.IsZero() {
		sh.w.runAfter(limit, func() {
			if s.script == sh {
				sh.killScript()
				over(nil, errors.New("timed out waiting for a command on the node"))
			}
		})
	}
	step()
}

// killScript ends the script at once.
func (sh *shell) killScript() {
	sh.dead = true
	if !sh.inside {
		sh.routine.stop()
	}
}

// takeStep is a moment at which a fault may strike, and then a step that takes a while.
func (sh *shell) takeStep(least, most time.Duration) error {
	err := sh.w.strikeFaults(sh.call, sh)
	if sh.dead {
		panic(errKilled)
	}
	if err != nil {
		return err
	}
	sh.waitFor(sh.w.drawTime(least, most))
	return nil
}

func (sh *shell) waitFor(d time.Duration) {
	if !sh.routine.yield(d) || sh.dead {
		panic(errKilled)
	}
}

// takeQuickStep is a step that takes almost no time.
func (sh *shell) takeQuickStep() error { return sh.takeStep(20*time.Microsecond, 200*time.Microsecond) }

func (sh *shell) writeFile(name, data string, mode uint32) error {
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if err := sh.m.disk.writeFile(name, data, mode); err != nil {
		return err
	}
	sh.w.noteWrite(sh.m, name)
	return nil
}

func (sh *shell) changeMode(name string, mode uint32) error {
	if sh.w.Broken[OpenKey] {
		mode = 0o644
	}
	sh.m.disk.files[name].mode = mode
	sh.w.noteWrite(sh.m, name)
	return nil
}

func (sh *shell) syncFile(name string) error {
	if err := sh.takeStep(200*time.Microsecond, 4*time.Millisecond); err != nil {
		return err
	}
	if !sh.w.Broken[NoFileSync] {
		sh.m.disk.syncFile(name)
	}
	return nil
}

func (sh *shell) syncDir(dir string) error {
	if err := sh.takeStep(200*time.Microsecond, 4*time.Millisecond); err != nil {
		return err
	}
	if !sh.w.Broken[NoFolderSync] {
		sh.m.disk.syncDir(dir)
	}
	return nil
}

func (sh *shell) renameFile(from, to string) error {
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if sh.m.disk.files[from] == nil {
		return fmt.Errorf("mv: cannot stat '%s'", from)
	}
	sh.m.disk.renameFile(from, to)
	sh.w.noteWrite(sh.m, to)
	sh.w.noteWrite(sh.m, from)
	return nil
}

func (sh *shell) removeFile(name string) error {
	if sh.m.disk.files[name] == nil {
		return nil
	}
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	sh.m.disk.removeFile(name)
	sh.w.noteWrite(sh.m, name)
	return nil
}

// entry is an operation in a machine's journal.
type entry struct {
	id      string
	pauses  bool // Plan.Pauses
	log     *inode
	linked  bool // the log's name is on the platter
	reserve bool // room for the log on a full disk
	synced  bool
	torn    bool // lost in a crash
	blobs   map[string][]byte
	before  map[string]*inode
	units   map[string]unit

	accepted []string // the hashes of other people's contents that the operation may replace
}

func (e *entry) losePower(choose interface{ IntN(int) int }) {
	if !e.synced && choose.IntN(2) == 0 {
		e.torn, e.blobs, e.before, e.units = true, nil, nil, nil
	}
	if !e.linked && choose.IntN(2) == 0 {
		e.log = &inode{}
	}
	if e.log.isDirty() {
		e.log.data = e.log.data[:len(e.log.saved)+choose.IntN(len(e.log.data)-len(e.log.saved)+1)]
		e.log.saved = e.log.data
	}
	e.linked = true
}

// readNotes reads the log. A line without its end does not count.
func (e *entry) readNotes() []node.Note {
	var notes []node.Note
	for line := range strings.Lines(e.log.data) {
		if !strings.HasSuffix(line, "\n") {
			break
		}
		if f := strings.Fields(line); len(f) == 1 {
			notes = append(notes, node.Note{Phase: node.Phase(f[0])})
		} else if len(f) == 2 {
			notes = append(notes, node.Note{Phase: node.Phase(f[0]), Step: f[1]})
		}
	}
	return notes
}

func (e *entry) isOver() bool { return (node.Entry{Log: e.readNotes()}).Ended() != "" }

// readEntry returns the entry as it is read from the journal, without blobs.
func (e *entry) readEntry(w *World) *node.Entry {
	if e.torn {
		return &node.Entry{ID: e.id, Log: e.readNotes()}
	}
	entry := *w.entries[e.id]
	plan := *entry.Plan
	entry.Plan, entry.Log = &plan, e.readNotes()
	return &entry
}

func (m *Machine) findEntry(id string) *entry {
	if i := m.disk.files[opDir+"/"+id]; i != nil {
		return i.entry
	}
	return nil
}

// writeNote is `note`. The line is on the disk when this returns.
func (sh *shell) writeNote(e *entry, words string) error {
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if sh.w.Broken[NoJournal] {
		return nil
	}
	if sh.m.disk.full {
		if !e.reserve {
			return errFull
		}
		e.reserve = false
	}
	if e.log == nil {
		e.log = &inode{}
	}
	if n := len(e.log.data); n > 0 && e.log.data[n-1] != '\n' {
		e.log.data += "\n"
	}
	e.log.data += words + "\n"
	if err := sh.takeStep(200*time.Microsecond, 4*time.Millisecond); err != nil {
		return err
	}
	if !sh.w.Broken[NoJournalSync] {
		e.log.saved = e.log.data
	}
	return nil
}

// retireOthers puts operations that are over away. It reports whether id is in the journal
// already.
func (sh *shell) retireOthers(id string) (there bool, err error) {
	for _, name := range sortedKeys(sh.m.disk.files) {
		e := sh.m.disk.files[name].entry
		if e == nil || !strings.HasPrefix(name, opDir) {
			continue
		}
		if e.id == id {
			return true, nil
		}
		if len(e.log.data) > 0 && !e.isOver() {
			return false, &node.UnfinishedError{ID: e.id}
		}
		if err := sh.retireEntry(e.id); err != nil {
			return false, err
		}
	}
	return false, nil
}

// beginEntry is `begin`.
func (sh *shell) beginEntry(x node.Entry, blobs map[string][]byte, paths, units []string, ended map[string]node.Phase) error {
	d := sh.m.disk
	for _, id := range sortedKeys(ended) {
		if e := sh.m.findEntry(id); e != nil && len(e.log.data) > 0 && !e.isOver() {
			if err := sh.writeNote(e, string(ended[id])); err != nil {
				return err
			}
		}
	}
	if there, err := sh.retireOthers(x.ID); err != nil || there {
		return err
	}
	if sh.m.Fail != nil {
		if err := sh.m.Fail(node.Note{}, op.Op{}); err != nil {
			return err
		}
	}
	if err := sh.takeStep(time.Millisecond, 5*time.Millisecond); err != nil {
		return err
	}
	if d.full {
		return errFull
	}
	e := &entry{
		id: x.ID, pauses: x.Plan.Pauses, log: &inode{}, reserve: true,
		blobs: blobs, before: map[string]*inode{}, units: map[string]unit{},
	}
	for _, p := range paths {
		for _, name := range []string{p, p + ".new", p + ".bak"} {
			if i := d.files[name]; i != nil {
				was := *i
				e.before[name] = &was
			}
		}
	}
	for _, u := range units {
		e.units[u] = *sh.m.units[u]
	}
	if err := sh.takeStep(time.Millisecond, 10*time.Millisecond); err != nil {
		return err
	}
	if !sh.w.Broken[NoJournalSync] {
		e.synced, e.linked = true, true
	}
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	sh.w.rememberEntry(x)
	d.linkFile("", opDir+"/"+x.ID, &inode{entry: e})
	return sh.syncDir(opDir)
}

// retireEntry is `retire`.
func (sh *shell) retireEntry(id string) error {
	e := sh.m.findEntry(id)
	if e == nil {
		return nil
	}
	if len(e.log.data) > 0 && !e.isOver() {
		return fmt.Errorf("operation %s has not finished", id)
	}
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	e.blobs, e.reserve = nil, false
	sh.m.disk.renameFile(opDir+"/"+id, doneDir+"/"+id)
	return sh.syncDir(opDir)
}

// runStep is `step`.
func (sh *shell) runStep(id string, note node.Note, ops []op.Op) error {
	e := sh.m.findEntry(id)
	if e == nil || e.torn {
		if i := sh.m.disk.files[doneDir+"/"+id]; i != nil && len(i.entry.log.data) > 0 {
			return node.ErrOver
		}
		if e == nil && note.Phase == node.Undoing {
			return nil
		}
		return fmt.Errorf("operation %s was not found in the journal", id)
	}
	for _, n := range e.readNotes() {
		if note.Phase == node.Doing && (n.IsUndoing() || n.Phase == node.Done) { // not a torn line
			return node.ErrOver
		}
	}
	sh.entry, sh.phase = e, note.Phase
	for _, s := range sh.w.entries[id].Plan.Steps {
		if note == (node.Note{Phase: node.Doing, Step: s.ID}) {
			sh.nodes = s.Do.Nodes
		}
	}
	if err := sh.writeNote(e, note.String()); err != nil {
		return err
	}
	for _, op := range ops {
		if sh.m.Fail != nil {
			if err := sh.m.Fail(note, op); err != nil {
				return err
			}
		}
		if err := sh.runOp(op); err != nil {
			return err
		}
	}
	after := node.Did
	if note.Phase == node.Undoing {
		after = node.Undid
	}
	return sh.writeNote(e, node.Note{Phase: after, Step: note.Step}.String())
}
