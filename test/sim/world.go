package sim

import (
	"cmp"
	"container/heap"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/quorum"
)

// World is some machines, the networks between them and the admins who reach
// them. It may be changed by its methods while no call of a Node is under way,
// and from the functions that it calls itself (Fail, Trouble).
type World struct {
	// Trouble is told what must never be: a quorate cluster without quorum, a
	// half-written file, a key that others can read.
	Trouble func(what string)
	// Broken names what does not work as it should: for tests of the tests.
	Broken map[Defect]bool
	// ArbiterDead: nobody reaches the host of the quorum device.
	ArbiterDead bool

	mu     sync.Mutex
	rng    *rand.Rand
	now    time.Duration
	queue  events
	count  int // of events
	wake   chan struct{}
	ended  chan struct{}
	bubble time.Time // when the bubble's clock was looked at first; zero: there is none
	closed bool
	idle   []*coroutine

	machines         map[string]*Machine
	all              []*Machine            // by name
	aliases          map[string]*Machine   // by their OtherNames
	hosts            map[string]netip.Addr // what those resolve to
	rings            int
	faults           []*Fault
	trace            *[]Call
	calls            map[string]int
	configs          map[string]*config
	hashes           map[string]string
	entries          map[string]*node.Entry
	rival            func()
	logCallResult    func(*call, error)
	beforeCall       func(*call)  // may be nil
	afterFault       func(*Fault) // may be nil
	afterEvent       func()       // may be nil
	keepsMachinesOff bool         // nobody switches a machine on after clusterctl has switched it off

	shutdown  *shutdownSetup // nil: the machines may go down in any order
	holdsOSDs bool           // a power-off has set noout for all OSDs

	watch     watch
	ha        *haManager        // nil: HA has no guests
	pacemaker *pacemakerCluster // nil: Pacemaker has no resources
}

// Defect is something that can be broken on purpose.
type Defect string

// The defects, each of which a run of schedules must notice: those of a machine,
// and those of a clusterctl that leaves out what it should do.
const (
	NoFileSync    Defect = "the content of files is not flushed"
	NoFolderSync  Defect = "the names of files are not flushed"
	NoJournalSync Defect = "the journal is not flushed"
	NoJournal     Defect = "steps are not noted before they are done"
	NoLock        Defect = "the lock is granted to everyone"
	NoBackup      Defect = "what is replaced is not kept"
	OpenKey       Defect = "the key can be read by everyone"
	NoVerify      Defect = "what was done is not verified"
	NoGuard       Defect = "reloads are not held against the votes present"
	NoLook        Defect = "nobody looks again when the nodes are locked"
	NoTest        Defect = "corosync is not asked whether it takes a file"
	NoUndo        Defect = "nothing is taken back"
	NoRevive      Defect = "what was stopped is not started again"
	NoCompare     Defect = "members and links are not compared after a rollback"
	NoReturn      Defect = "a node does not return from a network that nobody has confirmed"
	NoKeep        Defect = "files are put back without a look at what others have changed"
	NoSteps       Defect = "a plan is not carried out, and reports success"
	NoFailure     Defect = "a rollback reports success"
	NoResume      Defect = "op resume fails before its steps"
	NoQueue       Defect = "the lock timeout is ignored"

	NoStopOrder   Defect = "corosync is stopped before pacemaker"
	NoMaintenance Defect = "maintenance mode is left out"
	NoUndrain     Defect = "standby is not ended"
	NoFencing     Defect = "the fence device only says that it has reset the node"

	NoCephWait    Defect = "nobody waits until Ceph has recovered"
	NoNoout       Defect = "noout is not set"
	NoNooutEnd    Defect = "noout is not cleared"
	NoPowerOrder  Defect = "the machines of a power-off do not wait for each other"
	NoTaskWait    Defect = "nobody waits for a backup"
	NoGuestStop   Defect = "guests outside HA are not shut down before a power-off"
	NoHAGuestStop Defect = "HA guests are not shut down before a power-off"
	NoReceipts    Defect = "guests are taken back by their ids alone"
	NoNameCheck   Defect = "the old name is dropped although it is also the new one"
)

// Defects lists all defects.
func Defects() []Defect {
	return []Defect{NoFileSync, NoFolderSync, NoJournalSync, NoJournal, NoLock, NoBackup, OpenKey,
		NoVerify, NoGuard, NoLook, NoTest, NoUndo, NoRevive, NoCompare, NoReturn, NoKeep, NoSteps, NoFailure, NoResume, NoQueue,
		NoStopOrder, NoMaintenance, NoUndrain, NoFencing,
		NoCephWait, NoNoout, NoNooutEnd, NoPowerOrder, NoTaskWait, NoGuestStop, NoHAGuestStop, NoReceipts, NoNameCheck}
}

// New returns a world of machines without a cluster, for plain tests.
func New(names ...string) *World {
	w := &World{
		rng: rand.New(rand.NewPCG(1, 2)), machines: map[string]*Machine{}, calls: map[string]int{}, Broken: map[Defect]bool{},
		configs: map[string]*config{}, entries: map[string]*node.Entry{}, wake: make(chan struct{}, 1), ended: make(chan struct{}),
		hashes: map[string]string{}, aliases: map[string]*Machine{}, hosts: map[string]netip.Addr{},
	}
	for i, name := range names {
		m := newMachine(w, name, i+1)
		w.machines[name] = m
		w.all = append(w.all, m)
	}
	slices.SortFunc(w.all, func(a, b *Machine) int { return a.number - b.number })
	return w
}

// Time makes everything take the time that the seed gives, from now on. It is for a bubble
// of testing/synctest. Close must end it.
func (w *World) Time(seed uint64) {
	w.Settle()
	w.rng = rand.New(rand.NewPCG(seed, 0x5eed))
	w.now, w.bubble = 0, time.Now()
	go w.runEvents()
}

// Record appends all calls that end from now on to a list.
func (w *World) Record(calls *[]Call) { w.trace = calls }

// Close ends a world that has Time.
func (w *World) Close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.wakeUp()
	<-w.ended
	for _, m := range w.all {
		m.endSessions()
	}
	for _, c := range w.idle {
		c.stop()
	}
	w.idle = nil
}

// Machine returns the machine of that name, or nil.
func (w *World) Machine(name string) *Machine {
	return cmp.Or(w.machines[machineName(name)], w.aliases[name])
}

// Machines returns all machines in order.
func (w *World) Machines() []*Machine { return w.all }

// event is something that happens at a moment.
type event struct {
	at    time.Duration
	who   int // what is due at one instant happens in this order, then as it was asked for
	count int
	do    func()
}

type events []event

func (q events) Len() int { return len(q) }
func (q events) Less(i, j int) bool {
	if q[i].at != q[j].at {
		return q[i].at < q[j].at
	}
	if q[i].who != q[j].who {
		return q[i].who < q[j].who
	}
	return q[i].count < q[j].count
}
func (q events) Swap(i, j int) { q[i], q[j] = q[j], q[i] }

// Push and Pop are for container/heap.
func (q *events) Push(e any) { *q = append(*q, e.(event)) }

// Pop takes the last one.
func (q *events) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = event{}
	*q = (*q)[:last]
	return e
}

// runAfter runs a function after a while.
func (w *World) runAfter(d time.Duration, do func()) { w.addEvent(d, 0, do) }

func (w *World) addEvent(d time.Duration, who int, do func()) {
	w.count++
	heap.Push(&w.queue, event{w.now + d, who, w.count, do})
}

// postEvent runs a function now, on behalf of a client. who is the client.
func (w *World) postEvent(who int, do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.bubble.IsZero() {
		w.addEvent(0, who, do)
		w.runAllEvents()
		return
	}
	w.count++
	heap.Push(&w.queue, event{time.Since(w.bubble), who, w.count, do})
	w.wakeUp()
}

func (w *World) wakeUp() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Settle runs everything that follows from what was done, without a clock.
func (w *World) Settle() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.runAllEvents()
}

func (w *World) runAllEvents() {
	for len(w.queue) > 0 {
		w.runNextEvent()
	}
}

func (w *World) runNextEvent() {
	e := heap.Pop(&w.queue).(event)
	w.now = max(w.now, e.at)
	e.do()
	if w.afterEvent != nil {
		w.afterEvent()
	}
}

// runEvents runs each event at its time. Before each one it waits until every client
// waits. So what they request at the same instant happens in a fixed order.
func (w *World) runEvents() {
	defer close(w.ended)
	timer := time.NewTimer(0)
	timer.Stop()
	for {
		synctest.Wait()
		w.mu.Lock()
		if w.closed {
			w.mu.Unlock()
			return
		}
		wait := time.Duration(-1)
		if len(w.queue) > 0 {
			if wait = w.queue[0].at - time.Since(w.bubble); wait <= 0 {
				w.runNextEvent()
				w.mu.Unlock()
				continue
			}
		}
		w.mu.Unlock()
		if wait < 0 {
			<-w.wake
			continue
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-w.wake:
			timer.Stop()
		}
	}
}

// Now returns how long the world has existed.
func (w *World) Now() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now
}

// drawTime draws a time between two limits.
func (w *World) drawTime(least, most time.Duration) time.Duration {
	if w.bubble.IsZero() {
		return 0
	}
	return least + time.Duration(w.rng.Int64N(int64(most-least)))
}

// tokenLost is how long corosync takes to notice that a node is gone.
func (w *World) tokenLost() time.Duration {
	return w.drawTime(1000*time.Millisecond, 1700*time.Millisecond)
}

// areLinked reports whether the cluster networks connect two machines.
func (w *World) areLinked(a, b *Machine) bool {
	return a.up && b.up && a.side == b.side
}

// netOf returns the number of the network that an address is in, or -1 if that network
// cannot be cut.
func netOf(addr string) int {
	rest, isOurs := strings.CutPrefix(addr, "10.0.")
	if !isOurs {
		return -1
	}
	number, _, _ := strings.Cut(rest, ".")
	if n, err := strconv.Atoi(number); err == nil && n < networks {
		return n
	}
	return -1
}

// isCut reports whether the network of an address is cut at one of the machines. If shown
// is set, knet must have noticed it.
func isCut(addr string, shown bool, ms ...*Machine) bool {
	n := netOf(addr)
	return n >= 0 && slices.ContainsFunc(ms, func(m *Machine) bool { return m.nics[n].cut && (!shown || m.nics[n].shown) })
}

// corosyncOn returns the corosync of the machine with that name, or nil if it does not
// run.
func (w *World) corosyncOn(name string) *corosync {
	if m := w.Machine(name); m != nil {
		return m.corosync
	}
	return nil
}

// parseConfig parses each corosync.conf once.
func (w *World) parseConfig(text string) *config {
	c := w.configs[text]
	if c == nil {
		read := node.ParseConf(node.Section{Out: []byte(text)})
		c = &config{text: text, asRead: read, err: read.Err, Config: read.File.Config(), cmap: quorum.Cmap{}}
		c.links, c.Nodes = c.Links(), slices.Clone(c.Nodes)
		fillCmap(c.cmap, read.File.Root(), "")
		for i, n := range c.Nodes {
			c.Nodes[i] = w.resolveEntry(n, c)
		}
		w.configs[text] = c
	}
	return c
}

// hashOf hashes each text once.
func (w *World) hashOf(text string) string {
	hash, isKnown := w.hashes[text]
	if !isKnown {
		hash = node.Hash([]byte(text))
		w.hashes[text] = hash
	}
	return hash
}

func (w *World) reportTrouble(format string, args ...any) {
	if w.Trouble != nil {
		w.Trouble(fmt.Sprintf(format, args...))
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// Form makes a running cluster of machines, as if it had existed for long.
func (w *World) Form(conf, key string, names ...string) error {
	for _, name := range names {
		m := w.machines[name]
		m.SetFile(node.ConfPath, conf)
		m.SetFile(node.KeyPath, key)
		m.Enable("corosync")
		if err := m.Start("corosync"); err != nil {
			return err
		}
		if m.pve != nil {
			m.pve.db, m.pve.writes = conf, 5
			m.startPmxcfs()
		}
	}
	w.Settle()
	return nil
}
