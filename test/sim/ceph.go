package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
)

// What script/ceph_ops.sh does. Each machine has one OSD with a copy of all data, and I/O stops when two copies are missing.

const (
	cephFSID     = "00000000-0000-0000-0000-00000000ceff"
	osdStartTime = 15 * time.Second // after a boot
	recoveryTime = 2 * time.Minute  // after a boot, until the OSD has what was written meanwhile
)

// osd is a machine's part of Ceph.
type osd struct {
	name     string
	hasKey   bool // the machine can ask Ceph
	hasNoout bool

	hasNooutUnit, runsNooutUnit bool // it clears the flag of a power-off
}

// cephScenarios take machines down that have OSDs. With cephadm, only the first machine can ask Ceph.
func cephScenarios() []Scenario {
	with := func(name, keys string, command Command) Scenario {
		return Scenario{Name: name, Machines: 3, Members: 3, Plan: command, cephKeys: keys}
	}
	park := withScripts(throughClient((*cluster.Client).Park, planner.ParkSpec{Nodes: []string{"n3"}, PowerOff: true}))
	park = expecting(park, areParked([]string{"n3"}), areGoingDown([]string{"n3"}))
	return []Scenario{
		with("ceph-upgrade", "n1 n2 n3", upgradeNodes("always", "n2", "n3")),
		with("cephadm-upgrade", "n1", upgradeNodes("always", "n3")),
		with("ceph-poweroff", "n1 n2 n3", powerOff("n3")),
		with("ceph-park-poweroff", "n1 n2 n3", park),
		{
			Name: "ceph-poweroff-all", Machines: 3, Members: 3, Stops: true, Plan: powerOffAll("n1"), cephKeys: "n1 n2",
			shutdown: &shutdownSetup{monitor: "n2", last: "n1"},
		},
	}
}

// startCeph gives all machines an OSD, unless no machine has a key.
func (w *World) startCeph(keys string) {
	if keys == "" {
		return
	}
	for _, m := range w.all {
		m.osd = &osd{name: fmt.Sprint("osd.", m.number), hasKey: slices.Contains(strings.Fields(keys), m.name)}
	}
}

func (m *Machine) hasBeenUpFor(d time.Duration) bool {
	return m.up && (m.boots == 0 || m.w.now >= m.bootedAt+d)
}

func (m *Machine) lacksCopy() bool { return !m.hasBeenUpFor(recoveryTime) }

func (m *Machine) hasDaemonIn(daemons []string) bool { return slices.Contains(daemons, m.osd.name) }

// canCephSpare is ceph osd ok-to-stop.
func (w *World) canCephSpare(daemons ...string) bool {
	missing := 0
	for _, m := range w.all {
		if m.lacksCopy() || m.hasDaemonIn(daemons) {
			missing++
		}
	}
	return missing < 2 || w.Broken[NoCephWait]
}

// degradedGroups counts one placement group for each copy that is missing.
func (w *World) degradedGroups() (count uint32) {
	for _, m := range w.all {
		if m.lacksCopy() && !w.Broken[NoCephWait] {
			count++
		}
	}
	return count
}

// describeCeph adds the answers of look_at_work and ceph_look.sh to the sections. args are those of the script.
func (m *Machine) describeCeph(args []string, sections map[string]string) {
	if m.osd == nil {
		return
	}
	sections["ceph-daemons"], sections["ceph-fsids"] = m.osd.name, cephFSID
	if m.w.shutdown != nil && m.w.shutdown.monitor == m.name {
		sections["ceph-daemons"] += "\nmon." + m.name
	}
	if !m.osd.hasKey {
		sections["unknown"] = errNoCephKey.Error()
		return
	}
	sections["fsid"], sections["degraded"] = cephFSID, fmt.Sprint(m.w.degradedGroups(), " active+undersized")
	sections["down-osds"], sections["down-monitors"] = strings.Join(m.w.downOSDs(args), "\n"), ""
	if m.w.canCephSpare(args...) {
		sections["yes"] = ""
	} else {
		sections["no"] = "unsafe to stop osd(s)"
	}
}

func (w *World) downOSDs(daemons []string) (down []string) {
	for _, m := range w.all {
		if m.hasDaemonIn(daemons) && !m.hasBeenUpFor(osdStartTime) {
			down = append(down, m.osd.name)
		}
	}
	return down
}

// withCeph returns an operation that does nothing on a machine without an OSD. Plain tests imitate Ceph by themselves.
func withCeph(run func(*shell, op.Op) error) func(*shell, op.Op) error {
	return func(sh *shell, o op.Op) error {
		if sh.m.osd == nil {
			return sh.opNothing(o)
		}
		return run(sh, o)
	}
}

var errNoCephKey = errors.New("ceph: no keyring")

func (sh *shell) askCeph() error {
	if !sh.m.osd.hasKey {
		return errNoCephKey
	}
	return sh.takeStep(200*time.Millisecond, time.Second)
}

// awaitCeph is `await_ceph`.
func (sh *shell) awaitCeph(holds func() bool) error {
	if sh.askCeph() != nil || !sh.waitUntil(10*time.Second, holds) {
		return node.ErrPending
	}
	return nil
}

func (sh *shell) opAwaitCephOKToStop(o op.Op) error {
	return sh.awaitCeph(func() bool { return sh.w.canCephSpare(op.DaemonsOf(o)...) })
}

func (sh *shell) opAwaitCephDaemons(o op.Op) error {
	return sh.awaitCeph(func() bool { return len(sh.w.downOSDs(op.DaemonsOf(o))) == 0 })
}

func (sh *shell) opAwaitCephClean(o op.Op) error {
	return sh.awaitCeph(func() bool { return sh.w.degradedGroups() <= o.N })
}

func (sh *shell) opSkipCephCheck(op.Op) error {
	sh.isCephAsked = true
	return nil
}

// checkCephSparesNode is `can_ceph_spare_node`.
func (sh *shell) checkCephSparesNode() error {
	if sh.m.osd == nil || sh.isCephAsked {
		return nil
	}
	if err := sh.askCeph(); err != nil || sh.w.canCephSpare(sh.m.osd.name) {
		return err
	}
	return errors.New("stopping this node now may not be safe for Ceph")
}

func (sh *shell) nooutRecord() string { return node.JournalDir + "/noout-" + sh.entry.id }

func (sh *shell) opSetNoout(o op.Op) error {
	if sh.m.File(sh.nooutRecord()) == "" {
		var osds []string
		for _, m := range sh.w.all {
			if m.hasDaemonIn(op.DaemonsOf(o)) && !m.osd.hasNoout {
				osds = append(osds, m.osd.name)
			}
		}
		if err := sh.replaceFile(sh.nooutRecord(), strings.Join(osds, " ")); err != nil {
			return err
		}
	}
	return sh.switchNoout(true)
}

func (sh *shell) opClearNoout(op.Op) error {
	if sh.m.File(sh.nooutRecord()) == "" {
		return nil
	}
	if err := sh.switchNoout(false); err != nil {
		return fmt.Errorf("failed to clear the noout flag: %w", err)
	}
	return runAll(func() error { return sh.removeFile(sh.nooutRecord()) }, func() error { return sh.syncDir(node.JournalDir) })
}

func (sh *shell) switchNoout(isOn bool) error {
	if err := sh.askCeph(); err != nil {
		return err
	}
	for _, m := range sh.w.all {
		if m.hasDaemonIn(strings.Fields(sh.m.File(sh.nooutRecord()))) {
			m.osd.hasNoout = isOn
		}
	}
	return nil
}

func (sh *shell) opHoldOSDs(op.Op) error {
	sh.m.osd.runsNooutUnit = false
	if err := sh.askCeph(); err != nil {
		return err
	}
	sh.m.osd.hasNooutUnit, sh.w.holdsOSDs = true, true
	return nil
}

func (sh *shell) opReleaseOSDs(op.Op) error {
	sh.m.osd.runsNooutUnit = sh.m.osd.hasNooutUnit
	sh.w.releaseOSDs()
	if sh.phase == node.Doing && !sh.waitUntil(10*time.Second, func() bool { return !sh.m.osd.hasNooutUnit }) {
		return node.ErrPending
	}
	return nil
}

// startNooutUnit is part of a boot. The units of all machines look again when the machine's OSD has started.
func (m *Machine) startNooutUnit() {
	if m.w.shutdown != nil {
		m.osd.runsNooutUnit = m.osd.hasNooutUnit
		m.w.runAfter(osdStartTime, m.w.releaseOSDs)
	}
}

// releaseOSDs is `release_osds` on all machines that run it.
func (w *World) releaseOSDs() {
	isAnyDown := slices.ContainsFunc(w.all, func(m *Machine) bool { return !m.hasBeenUpFor(osdStartTime) })
	for _, m := range w.all {
		if m.up && m.osd.runsNooutUnit && !isAnyDown {
			w.holdsOSDs, m.osd.hasNooutUnit, m.osd.runsNooutUnit = false, false, false
		}
	}
}

// judgeCephStop reports a machine that clusterctl takes down while another copy is missing. Nobody can know of a loss after
// the step was sent, or just before that.
func (m *Machine) judgeCephStop(asked time.Duration) {
	if m.osd == nil || m.w.shutdown != nil {
		return
	}
	for _, other := range m.w.all {
		isUnforeseen := m.w.wasStruck(other) && other.downAt+askedYet >= asked
		if other != m && other.lacksCopy() && !isUnforeseen {
			m.w.reportTrouble("Ceph's I/O stops: %s goes down while %s has not recovered", m.name, other.osd.name)
		}
	}
}

// wasToldToClearNoout reports whether a rollback has failed, and named the command that clears the flag of an OSD.
func (p *player) wasToldToClearNoout(m *Machine) bool {
	return slices.ContainsFunc(p.reported, func(said problem.Problem) bool {
		return said.Code == problem.CodeNotRestored && proposes(said.Remedy.String(), "ceph osd unset-group noout "+m.osd.name)
	})
}

// judgeNoout reports a flag that is left without the admin's knowledge, because Ceph would never replace that OSD.
func (p *player) judgeNoout() {
	isInStatus := func(m *Machine) bool { return m.osd.hasNooutUnit }
	if p.holdsOSDs && (!p.hasHadFault(nil) || !slices.ContainsFunc(p.all, isInStatus)) {
		p.Trouble("the noout flag of the power-off is left")
	}
	for _, m := range p.all {
		if m.osd != nil && m.osd.hasNoout && !p.wasToldToClearNoout(m) {
			p.Trouble("noout is left on " + m.osd.name)
		}
	}
}
