package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// Machine is a machine that can be a node: its disk, its services, and who is
// connected to it.
type Machine struct {
	// Fail is asked before each operation of a step, and with zero values before
	// a journal is begun; its error is that operation's.
	Fail func(note node.Note, op op.Op) error
	// Deaf: no admin reaches it. The cluster does.
	Deaf bool
	// MissEnd: it is cut off when it is to be told that an operation is over.
	MissEnd bool

	refusesLogin   bool // its sshd answers, and rejects the admins' keys
	hasBrokenTools bool // corosync's tools fail, although corosync may be running

	otherNames OtherNames

	astrayUntil time.Duration // until then its name leads to a namesake
	alike       bool          // ... and so do its addresses

	w        *World
	name     string
	hostname string // if not its name
	number   int
	id       uint32       // if not that of its configuration
	lastID   uint32       // with which corosync last started
	version  node.Version // of corosync
	up       bool
	buried   bool   // it stays down
	blocked  *[]int // the networks that a drill cuts; nil: there is none
	picky    bool   // its corosync knows few timeouts
	balks    bool   // ... and starts neither with links in active mode nor with a small MTU
	side     int    // of the cluster networks: machines of one side reach each other
	nics     [networks]nic
	addrs    []netip.Prefix
	disk     *disk
	units    map[string]*unit
	corosync *corosync
	pve      *pmxcfs         // nil: no machine of Proxmox VE
	guests   *ownGuests      // nil: it has none of its own
	osd      *osd            // nil: there is no Ceph
	peers    map[uint32]bool // whom pacemaker knows
	trial    *trial          // the new network that it tries; nil: none
	holder   *session        // who holds the lock
	head     queueHead
	sessions []*session

	hasBadUpdate     bool   // its next update cuts it off the cluster networks
	isBlocked        bool   // an update keeps the units of Pacemaker's resources from starting
	inventoryFor     string // the operation that has noted these units
	boots            int
	starts           int // of corosync
	updates          int // of its packages
	shutdowns        int // that clusterctl has requested, even if one was already under way
	bootedAt, downAt time.Duration
	noClusterWith    string        // the admin boots it with nocluster until it has another corosync.conf than this
	resetAt          time.Duration // when Pacemaker or a watchdog last reset it; 0: never
	wentDownFor      string        // the operation that has last rebooted it or switched it off
	isGoingDown      bool          // systemd has been asked to reboot or to power off
	afterUnlock      func()        // what waits for the lock; nil: nothing

	hasFailedSinceStart bool // it has lost power or its corosync since clusterctl last started that

	lacksHostsLine   bool // only pmxcfs still knows the address of its name
	followsFile      bool // eno1 has only the addresses that its interfaces file gives it
	parsedAddresses  map[string][]netip.Prefix
	pveAddress       netip.Addr // what its name stood for when pmxcfs started
	certifiedAddress netip.Addr // the address in its certificate of Proxmox VE
	isToldToCertify  bool       // it had no quorum to renew that, and the admin was told how to do it later

}

// networks is how many a machine has an interface in: 10.0.0.0/24 and on.
const networks = 3

// nic is a machine's interface in one network.
type nic struct {
	cut   bool          // nothing passes
	shown bool          // ... and knet has noticed
	at    time.Duration // when it was cut
	turns int           // how often it was cut, or connected again
}

// unit is a systemd unit.
type unit struct {
	active  string
	enabled bool
	loaded  bool
}

func newMachine(w *World, name string, number int) *Machine {
	addr := func(text string) netip.Prefix { return netip.MustParsePrefix(fmt.Sprintf(text, number)) }
	return &Machine{w: w, name: name, number: number, version: node.Version{Major: 3, Minor: 1, Patch: 7}, up: true, disk: newDisk(),
		addrs: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8"),
			addr("10.0.0.%d/24"), addr("10.0.1.%d/24"), addr("10.0.2.%d/24"), addr("fd00::%d/64")},
		units: map[string]*unit{"corosync": {active: "inactive", loaded: true}, "pacemaker": {active: "inactive"},
			qdevice: {active: "inactive", loaded: true}, "sbd": {active: "inactive"}}}
}

// Name is the machine's name.
func (m *Machine) Name() string { return m.name }

// Install puts another version of corosync than 3.1.7 on the machine.
func (m *Machine) Install(v node.Version) { m.version = v }

// File returns the content of a file, or "" if there is none.
func (m *Machine) File(name string) string {
	text, _ := m.disk.readFile(name)
	return text
}

// SetFile gives a file its content, by hand. "" removes it.
func (m *Machine) SetFile(name, text string) {
	if text == "" {
		m.disk.dropFile(name)
		return
	}
	mode := uint32(0o644)
	if name == node.KeyPath {
		mode = 0o400
	}
	m.disk.putSaved(name, text, mode)
}

// Files returns all files but those of the journal, by name.
func (m *Machine) Files() map[string]string {
	all := map[string]string{}
	for name, i := range m.disk.files {
		if i.entry == nil && !strings.HasPrefix(name, node.JournalDir) {
			all[name] = i.data
		}
	}
	return all
}

// Up reports whether the machine is on.
func (m *Machine) Up() bool { return m.up }

// Active reports whether a unit runs.
func (m *Machine) Active(unit string) bool { return m.units[unit].active == "active" }

// Enabled reports whether a unit is started at boot.
func (m *Machine) Enabled(unit string) bool { return m.units[unit].enabled }

// Enable makes a unit start at boot.
func (m *Machine) Enable(unit string) { m.units[unit].enabled = true }

// Start starts a unit by hand.
func (m *Machine) Start(unit string) error {
	if m.isHeld(unit) {
		return errHeld
	}
	if m.corosync == nil { // pacemaker requires it
		if err := m.startCorosync(); err != nil || unit == "corosync" {
			return err
		}
	}
	if unit == "pacemaker" && !m.Active(unit) {
		m.beginPacemaker()
	}
	if unit == qdevice {
		return m.startDevice()
	}
	m.units[unit].active = "active"
	return nil
}

// Stop stops a unit by hand.
func (m *Machine) Stop(unit string) {
	if c := m.corosync; unit == "corosync" && c != nil {
		c.exitInOrder("inactive")
	}
	if unit == qdevice {
		m.endDevice("inactive")
	}
	m.units[unit].active = "inactive"
}

// Reload is corosync-cfgtool -R by hand.
func (m *Machine) Reload() {
	if m.corosync != nil {
		m.corosync.requestReload(m.w.now)
		m.w.Settle()
	}
}

// Kill ends corosync as SIGKILL does.
func (m *Machine) Kill() {
	if m.corosync != nil {
		m.corosync.dieSilently("failed")
	}
}

// RunningKey returns the key with which corosync encrypts, or "" if it does not run.
func (m *Machine) RunningKey() string {
	if m.corosync == nil {
		return ""
	}
	return m.corosync.key
}

// Running returns the configuration that corosync runs, or "" if it does not run.
func (m *Machine) Running() string {
	if m.corosync == nil {
		return ""
	}
	return m.corosync.conf.text
}

// Runtime returns what corosync reports, or nil if it does not run.
func (m *Machine) Runtime() *node.Runtime {
	if m.corosync == nil {
		return nil
	}
	return m.corosync.readRuntime()
}

// askCorosync returns what corosync's tools report, or nil if it does not run.
func (m *Machine) askCorosync() *node.Runtime {
	if m.corosync != nil && m.hasBrokenTools {
		return &node.Runtime{Err: errors.New("corosync-quorumtool: command not found")}
	}
	return m.Runtime()
}

// Pretend gives the machine another node id than its file has, from the next start of
// corosync.
func (m *Machine) Pretend(id uint32) { m.id = id }

// Crash simulates a power cut.
func (m *Machine) Crash() {
	if !m.up {
		return
	}
	m.up, m.trial, m.downAt = false, nil, m.w.now
	m.unblock()
	m.w.noteLoss(m)
	m.w.pacemaker.notePowerOff(m)
	if m.corosync != nil {
		m.corosync.dieSilently("inactive")
	}
	if m.pve != nil {
		m.pve.held = false
		m.w.ha.notePowerOff(m)
	}
	m.endSessions()
	m.disk.losePower(m.w.rng)
	m.w.noteWrite(m, "a crash")
}

// Bury simulates a power cut after which the machine never returns.
func (m *Machine) Bury() {
	m.Crash()
	m.buried = true
}

// endSessions ends everything that runs on the machine for admins.
func (m *Machine) endSessions() {
	for _, s := range m.sessions {
		s.killNow()
	}
	m.sessions, m.holder = nil, nil
}

// Boot starts the machine after a Crash, with the units that are enabled.
func (m *Machine) Boot() {
	if m.up || m.buried {
		return
	}
	m.up, m.boots, m.isGoingDown, m.afterUnlock = true, m.boots+1, false, nil
	m.bootedAt = m.w.now
	m.startNooutUnit()
	m.isBlocked, m.hostname = false, strings.TrimSpace(m.File(hostnamePath))
	for _, name := range sortedKeys(m.units) {
		u := m.units[name]
		switch u.active = "inactive"; {
		case m.noClusterWith != "":
		case name == "pve-cluster":
			if m.corosync == nil && m.File(node.ConfPath) != "" { // its unit wants that of corosync, enabled or not
				_ = m.startCorosync() // its state tells
			}
			m.startPmxcfs()
		case strings.HasPrefix(name, "pve-ha"):
			if u.enabled && !m.isHeld(name) {
				u.active = "active"
			}
		case u.enabled:
			_ = m.Start(name) // its state tells
		}
	}
}

// Side puts the machine on one side of the cluster networks. All begin on side 0.
func (m *Machine) Side(side int) {
	if m.side == side {
		return
	}
	m.side = side
	m.w.noteSeparated()
	m.w.cutOff()
	m.w.reformAfter(m.w.tokenLost())
}

// Plug connects the machine's interfaces in some networks, or cuts them. Knet notices either
// after a moment.
func (m *Machine) Plug(in bool, nets ...int) {
	notice := m.w.tokenLost()
	for _, n := range nets {
		nic := &m.nics[n]
		nic.turns++
		if !in && !nic.cut {
			nic.cut, nic.at = true, m.w.now
		}
		turn := nic.turns
		m.w.runAfter(notice, func() {
			if nic.turns == turn {
				nic.cut, nic.shown = !in, !in
			}
			if in && m.corosync != nil { // some may hear it again, and others not
				m.w.noteUnplugged(m)
			}
		})
	}
	if !in {
		m.w.noteSeparated()
		m.w.noteUnplugged(m)
	}
	m.w.reformAfter(notice)
}

// Facts returns what the scripts that read a node would find.
func (m *Machine) Facts() *node.Facts {
	f := &node.Facts{
		Node: m.name, Hostname: m.uname(), Machine: "machine-" + m.name, OS: "Debian GNU/Linux 12 (bookworm)", Systemd: true,
		Clock: time.Unix(1e9, 0).Add(m.w.now), Corosync: m.version,
		Conf:     node.ConfFile{FileState: node.FileState{Hash: node.Absent}},
		Key:      node.FileState{Hash: node.Absent},
		Units:    map[string]node.Unit{},
		Addrs:    slices.Concat(m.addrs, m.fileAddresses()),
		Resolved: map[string][]netip.Addr{m.name: {netip.MustParseAddr("127.0.1.1")}},
		FreeKB:   map[string]int64{"/etc": 1 << 20, "/var/lib": 1 << 20},
	}
	f.SBDSettings = node.ParseSBDSettings("")
	f.FQDN = m.otherNames.FQDN
	for name, address := range m.w.hosts {
		f.Resolved[name] = []netip.Addr{address}
	}
	if m.pve != nil {
		f.PVE = &node.PVE{Mounted: m.Active("pve-cluster"), Writable: m.canWritePVE(), Conf: node.FileState{Hash: node.Absent}}
		f.PVE.Files, f.PVE.Homes = m.pve.sharedFiles()
		if m.guests != nil {
			for _, file := range f.PVE.Homes[m.name] {
				f.PVE.Guests = append(f.PVE.Guests, strings.TrimSuffix(path.Base(file), ".conf"))
			}
		}
		if m.lacksHostsLine {
			f.PVE.Addresses = map[string]string{m.name: m.addressIn(oldNetwork).String()}
		}
		f.PVE.Peers, f.PVE.CA = m.pvePeers(), m.pve.files["pve-root-ca.pem"]
		f.PVE.FormerCA, _, _ = strings.Cut(m.pve.files[op.DepartureFile], "\n")
		f.PVE.LRM, f.PVE.LRMMode, f.PVE.Watchdog = "wait_for_agent_lock", "active", m.Armed()
		if m.Armed() && m.Active("pve-ha-lrm") {
			f.PVE.LRM = "active"
		}
		m.w.ha.addToFacts(m, f.PVE)
		if text := m.Published(); text != "" {
			f.PVE.Conf, f.PVE.Version = node.FileState{Exists: true, Hash: m.w.hashOf(text)}, m.w.parseConfig(text).configVersion()
		}
		if text := m.Shared("datacenter.cfg"); text != "" {
			f.PVE.Datacenter = []byte(text)
		}
	}
	if m.disk.full {
		f.FreeKB["/etc"], f.FreeKB["/var/lib"] = 0, 0
	}
	if text, ok := m.disk.readFile(node.ConfPath); ok {
		f.Conf = m.w.parseConfig(text).asRead
		f.Conf.Bytes = []byte(text)
	}
	if text, ok := m.disk.readFile(node.KeyPath); ok {
		f.Key = node.FileState{Exists: true, Hash: m.w.hashOf(text)}
	}
	for name, u := range m.units {
		f.Units[name] = node.Unit{Loaded: u.loaded, Active: u.active, Enabled: u.enabled}
	}
	_, f.CIB = m.disk.readFile(node.CIBPath)
	_, f.Certified = m.disk.readFile(node.CertificatePath)
	f.DrainedBy, f.IsDrained = m.disk.readFile(drainedPath)
	_, f.IsDrainedByHand = m.disk.readFile(byHandPath)
	f.IsParked = len(m.heldUnits()) > 0
	m.w.pacemaker.addToFacts(m, f)
	f.Runtime = m.askCorosync()
	f.IDs = m.usedIDs()
	if hash, names, ok := strings.Cut(m.File(node.OwedPath), "\n"); ok {
		f.Owed = node.KeyOwed{Hash: hash, Nodes: strings.Fields(names)}
	}
	f.KeySince = node.ParseKeyVersion(m.File(op.KeyVersionPath))
	f.Ended = map[string]node.Phase{}
	for _, name := range sortedKeys(m.disk.files) {
		e := m.disk.files[name].entry
		switch {
		case e == nil:
		case strings.HasPrefix(name, doneDir):
			if log := e.readNotes(); len(log) > 0 {
				f.Ended[e.id] = log[len(log)-1].Phase
			}
		default:
			f.Ops = append(f.Ops, *e.readEntry(m.w))
		}
	}
	slices.SortFunc(f.Ops, func(a, b node.Entry) int { return strings.Compare(a.ID, b.ID) })
	if m.holder != nil {
		h := m.holder.who
		f.Holder = &h
	}
	return f
}

// Open lists the operations that are open on the machine.
func (m *Machine) Open() []string {
	var ids []string
	for name, i := range m.disk.files {
		if i.entry != nil && strings.HasPrefix(name, opDir) {
			ids = append(ids, i.entry.id)
		}
	}
	slices.Sort(ids)
	return ids
}
