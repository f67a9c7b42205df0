package sim

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

func (sh *shell) fileHash(name string) string {
	if text, ok := sh.m.disk.readFile(name); ok {
		return node.Hash([]byte(text))
	}
	return node.Absent
}

func (sh *shell) checkUnchanged(name, base string) error {
	if base == "" && sh.isKnown(name) || sh.fileHash(name) == base {
		return nil
	}
	return fmt.Errorf("%s was modified outside this operation", name)
}

func (sh *shell) readBlob(hash string) (string, error) {
	b, ok := sh.entry.blobs[hash]
	if !ok {
		return "", fmt.Errorf("cp: cannot stat 'blobs/%s'", hash)
	}
	return string(b), nil
}

// runAll runs the steps in order, up to the first one that fails.
func runAll(steps ...func() error) error {
	for _, s := range steps {
		if err := s(); err != nil {
			return err
		}
	}
	return nil
}

// installFile is `install_blob`.
func (sh *shell) installFile(hash, name, mode string) error {
	text, err := sh.readBlob(hash)
	if err != nil {
		return err
	}
	return runAll(
		func() error { return sh.writeFile(name+".tmp", text, 0o600) },
		func() error { return sh.changeMode(name+".tmp", parseMode(mode)) },
		func() error { return sh.syncFile(name + ".tmp") },
		func() error { return sh.renameFile(name+".tmp", name) },
		func() error { return sh.syncDir(path.Dir(name)) },
	)
}

// replaceFile writes a file that only root can read, and puts it in place.
func (sh *shell) replaceFile(name, text string) error {
	return runAll(
		func() error { return sh.writeFile(name+".tmp", text, 0o600) },
		func() error { return sh.syncFile(name + ".tmp") },
		func() error { return sh.renameFile(name+".tmp", name) },
		func() error { return sh.syncDir(path.Dir(name)) },
	)
}

func parseMode(mode string) uint32 {
	m, _ := strconv.ParseUint(mode, 8, 32)
	return uint32(m)
}

// keepFile is `make_backup`.
func (sh *shell) keepFile(name string) error {
	was := sh.entry.before[name]
	if was == nil || sh.w.Broken[NoBackup] {
		return nil
	}
	return sh.copyBack(&inode{data: was.data, mode: protectIfKey(name, was.mode)}, name+".bak")
}

// protectIfKey is `protect_if_key`. It returns the new mode of a file.
func protectIfKey(name string, mode uint32) uint32 {
	if name == node.KeyPath {
		return mode &^ 0o077
	}
	return mode
}

// copyBack is `cp -a`, sync and mv of what was there before.
func (sh *shell) copyBack(was *inode, name string) error {
	return runAll(
		func() error { return sh.writeFile(name+".tmp", was.data, was.mode) },
		func() error { return sh.syncFile(name + ".tmp") },
		func() error { return sh.renameFile(name+".tmp", name) },
	)
}

// checkConfig is `test_config`, which runs corosync -t.
func (sh *shell) checkConfig(name string) error {
	if err := sh.takeStep(5*time.Millisecond, 20*time.Millisecond); err != nil {
		return err
	}
	text, _ := sh.m.disk.readFile(name)
	if why := sh.m.configFault(sh.w.parseConfig(text)); why != "" && !sh.w.Broken[NoTest] {
		return fmt.Errorf("corosync -t rejected the new configuration: %s", why)
	}
	return nil
}

// operations has the function op_... of cluster/node/script for each kind of operation.
var operations = map[op.Kind]func(*shell, op.Op) error{
	op.KindPutFile:        (*shell).opPutFile,
	op.KindStageFile:      (*shell).opStageFile,
	op.KindWriteFile:      (*shell).opWriteFile,
	op.KindNoteKeyVersion: (*shell).opNoteKeyVersion,
	op.KindNoteOldKey:     (*shell).opNoteOldKey,
	op.KindTestConf:       (*shell).opTestConf,
	op.KindUnstageFile:    (*shell).opUnstageFile,
	op.KindMoveAside:      (*shell).opMoveAside,
	op.KindSwapFile:       (*shell).opSwapFile,
	op.KindRollBackFile:   (*shell).opTakeBackFile,
	op.KindRestoreFile:    (*shell).opRestoreFile,

	op.KindBlockTraffic:   (*shell).opBlockTraffic,
	op.KindUnblockTraffic: (*shell).opUnblockTraffic,

	op.KindStartUnit:        (*shell).opStartUnit,
	op.KindStopUnit:         (*shell).opStopUnit,
	op.KindEnableUnit:       func(sh *shell, o op.Op) error { return sh.enableUnit(o.Unit, true) },
	op.KindDisableUnit:      func(sh *shell, o op.Op) error { return sh.enableUnit(o.Unit, false) },
	op.KindResetBoot:        (*shell).opResetBoot,
	op.KindResetUnit:        (*shell).opResetUnit,
	op.KindRestartUnit:      (*shell).opRestartUnit,
	op.KindStartUnitIfItRan: (*shell).opStartUnitIfItRan,
	op.KindRestoreService:   (*shell).opNothing, // simulated nodes have no such services
	op.KindStopHAService:    (*shell).opStopHAService,
	op.KindStartHAService:   (*shell).opStartHAService,

	op.KindReloadConf:       func(sh *shell, _ op.Op) error { return sh.reloadCorosync() },
	op.KindRereadKey:        (*shell).opRereadKey,
	op.KindGiveVotes:        (*shell).opGiveVotes,
	op.KindExpectVotes:      (*shell).opExpectVotes,
	op.KindNoteUsedIDs:      (*shell).opNoteUsedIDs,
	op.KindReachAddresses:   (*shell).opReachAddresses,
	op.KindCheckKeyReload:   (*shell).opNothing, // only checks; every simulated corosync can reload a key
	op.KindRetransmitAtOnce: (*shell).opNothing, // changes only how soon a lost message is sent again

	op.KindInstallCertificate: (*shell).opInstallCertificate,
	op.KindUnregisterDevice:   func(sh *shell, o op.Op) error { return sh.stopUnit(o.Unit) },

	op.KindTryNetwork:         (*shell).opTryNetwork,
	op.KindTryNetworkDetached: (*shell).opTryNetwork,
	op.KindAwaitNetwork:       (*shell).opAwaitNetwork,
	op.KindCheckPendingFile:   (*shell).opCheckPendingFile,
	op.KindKeepNetwork:        (*shell).opKeepNetwork,
	op.KindRevertNetwork:      (*shell).opRevertNetwork,
	op.KindSetPVEAddress:      (*shell).opSetPVEAddress,

	op.KindNoteResources:    (*shell).opNothing, // writes only to the journal
	op.KindMonitorResources: (*shell).opNothing, // only checks, and Pacemaker does not learn the result
	op.KindWatchResources:   (*shell).opNothing, // only checks
	op.KindRetryResources:   (*shell).opNothing, // only lets Pacemaker start again what ran before

	op.KindForgetNode:            (*shell).opForgetNode,
	op.KindForgetOnDisk:          (*shell).opForgetOnDisk,
	op.KindAwaitPacemaker:        withPacemaker((*shell).opAwaitPacemaker),
	op.KindAwaitIdle:             (*shell).opNothing, // the executor has waited before it sends this
	op.KindRestoreStandby:        withPacemaker((*shell).opRestoreStandby),
	op.KindPresetStandby:         withPacemaker((*shell).opPresetStandby),
	op.KindSetMaintenance:        withPacemaker((*shell).opSetMaintenance),
	op.KindPublishConf:           (*shell).opPublishConf,
	op.KindShareFile:             (*shell).opShareFile,
	op.KindSwitchPmxcfs:          (*shell).opSwitchPmxcfs,
	op.KindBeginPmxcfsStop:       (*shell).opSwitchPmxcfs,
	op.KindAwaitWritable:         (*shell).opAwaitWritable,
	op.KindCheckWatchdogReleased: (*shell).opCheckWatchdogReleased,
	op.KindPurgeNodeDirectory:    (*shell).opPurgeNodeDirectory,
	op.KindSetAsideNodes:         (*shell).opSetAsideNodes,
	op.KindAwaitHASettled:        (*shell).opAwaitHASettled,
	op.KindCheckNoHAGuests:       (*shell).opCheckNoHAGuests,
	op.KindBeginHAServiceStop:    (*shell).opBeginHAServiceStop,

	op.KindDisableSharedStorage:   (*shell).opDisableSharedStorage,
	op.KindReplacePVESecrets:      (*shell).opReplacePVESecrets,
	op.KindSavePmxcfsDatabase:     (*shell).opSavePmxcfsDatabase,
	op.KindDeletePacemakerSecrets: (*shell).opDeletePacemakerSecrets,

	op.KindCheckHostname:        (*shell).opCheckHostname,
	op.KindSetHostname:          (*shell).opSetHostname,
	op.KindEditCIB:              (*shell).opEditCIB,
	op.KindMoveNodeDirectory:    (*shell).opMoveNodeDirectory,
	op.KindRenewNodeCertificate: (*shell).opAwaitWritable,
	op.KindDropOldName:          (*shell).opDropOldName,

	op.KindDownloadPackages: (*shell).opNothing, // fills only the cache of the package manager
	op.KindInstallPackages:  (*shell).opNothing, // adds only missing packages, and simulated machines lack none
	op.KindRelabelFiles:     (*shell).opNothing, // changes no content
	op.KindOpenPorts:        (*shell).opNothing, // only lets more packets through
	op.KindClosePorts:       (*shell).opNothing, // removes only a rule that the same operation has added

	op.KindDownloadUpdates:  (*shell).opNothing, // fills only the cache of the package manager
	op.KindInstallUpdates:   (*shell).opInstallUpdates,
	op.KindAwaitUpdates:     (*shell).opStopStrayResources,
	op.KindReboot:           (*shell).opReboot,
	op.KindPowerOff:         (*shell).opPowerOff,
	op.KindStopAllGuests:    (*shell).opStopAllGuests,
	op.KindStopFrozenGuests: (*shell).opStopFrozenGuests,
	op.KindDrain:            withWorkload((*shell).beginMaintenance, (*shell).opDrain),
	op.KindUndrain:          withWorkload((*shell).endMaintenance, (*shell).opUndrain),
	op.KindCheckNoResources: withPacemaker((*shell).opCheckNoResources),

	op.KindAwaitCeph:         (*shell).opNothing, // only waits, and no plan has it any more
	op.KindAwaitCephOKToStop: withCeph((*shell).opAwaitCephOKToStop),
	op.KindSkipCephCheck:     (*shell).opSkipCephCheck,
	op.KindSetNoout:          withCeph((*shell).opSetNoout),
	op.KindClearNoout:        withCeph((*shell).opClearNoout),
	op.KindAwaitCephDaemons:  withCeph((*shell).opAwaitCephDaemons),
	op.KindAwaitCephClean:    withCeph((*shell).opAwaitCephClean),
	op.KindHoldOSDs:          withCeph((*shell).opHoldOSDs),
	op.KindReleaseOSDs:       withCeph((*shell).opReleaseOSDs),
	op.KindWarnOfOldCeph:     (*shell).opNothing, // only warns

	op.KindCheckNoNewGuests:   (*shell).opCheckNoOtherGuests,
	op.KindAwaitTasks:         (*shell).opAwaitTasks,
	op.KindNoteGuests:         (*shell).opNothing, // only journals of release 1.0.0 have it
	op.KindAdoptGuests:        (*shell).opNothing, // ... and only its lists lack receipts
	op.KindCheckNoOtherGuests: (*shell).opCheckNoOtherGuests,
	op.KindCheckGuestsAlive:   (*shell).opNothing, // no simulated guest crashes by itself
	op.KindQuickElection:      (*shell).opNothing, // the simulated election always takes dcDeadtime
	op.KindRenumberCIB:        (*shell).opNothing, // the simulated CIB knows machines, not ids
	op.KindForgetHomes:        (*shell).opNothing, // no scenario removes a node whose guests are away
	op.KindStopGuests:         (*shell).opStopGuests,
	op.KindMigrateGuests:      (*shell).opMigrateGuests,
	op.KindRunGuests:          (*shell).opRunGuests,
	op.KindStartGuests:        (*shell).opStartGuests,
	op.KindRunNotedGuests:     (*shell).opRunNotedGuests,
	op.KindMarkDrained:        (*shell).opMarkDrained,

	op.KindCheckNodeDown:   (*shell).opCheckNodeDown,
	op.KindRecoverGuest:    (*shell).opRecoverGuest,
	op.KindRevertRecovery:  (*shell).opRevertRecovery,
	op.KindDetachGuest:     (*shell).opDetachGuest,
	op.KindAwaitHARecovery: (*shell).opAwaitHARecovery,
	op.KindClaimRecovered:  (*shell).opClaimRecovered,
	op.KindForgetRecovered: (*shell).opForgetRecovered,

	op.KindConfineFailure: withPacemaker((*shell).opConfineFailure),
	op.KindReclaimGuest:   (*shell).opNothing, // touches only a guest that is down already, in the state error

	op.KindAddSpareVote:  (*shell).opAddSpareVote,
	op.KindDropSpareVote: (*shell).opDropSpareVote,
	op.KindCheckStaysUp:  (*shell).opCheckStaysUp,

	op.KindLoadCIB: (*shell).opLoadCIB,
	op.KindLoadPVE: (*shell).opLoadPVE,

	op.KindChangeGuestID:   (*shell).opChangeGuestID,
	op.KindRestoreGuestID:  (*shell).opRestoreGuestID,
	op.KindDissolve:        (*shell).opDissolve,
	op.KindRefound:         (*shell).opRefound,
	op.KindImportGuests:    (*shell).opImportGuests,
	op.KindWithdrawGuests:  (*shell).opWithdrawGuests,
	op.KindCheckTransfer:   (*shell).opCheckTransfer,
	op.KindSaveOwnGuests:   (*shell).opKeepOwnGuests,
	op.KindReturnOwnGuests: (*shell).opKeepOwnGuests,

	op.KindHoldUnits:    (*shell).opHoldUnits,
	op.KindReleaseUnits: (*shell).opReleaseUnits,
	op.KindSetNodeType:  withPacemaker((*shell).opSetNodeType),

	op.KindNoteResourceUnits:  (*shell).opNoteResourceUnits,
	op.KindStopStrayResources: (*shell).opStopStrayResources,
}

func (sh *shell) runOp(o op.Op) error {
	run := operations[o.Kind]
	if run == nil {
		return fmt.Errorf("op_%s: command not found", o.Kind)
	}
	return run(sh, o)
}

// opNothing succeeds unless a fault strikes. Each row that has it says why its Op can do no harm.
func (sh *shell) opNothing(op.Op) error { return sh.takeQuickStep() }

func (sh *shell) opPutFile(o op.Op) error {
	if sh.fileHash(o.Path) == o.Blob {
		return runAll(func() error { return sh.changeMode(o.Path, parseMode(o.Mode)) }, func() error { return sh.syncDir(path.Dir(o.Path)) })
	}
	return runAll(func() error { return sh.checkUnchanged(o.Path, o.Base) }, func() error { return sh.keepFile(o.Path) },
		func() error { return sh.installFile(o.Blob, o.Path, o.Mode) })
}

func (sh *shell) opWriteFile(o op.Op) error {
	if sh.fileHash(o.Path) == o.Blob {
		return nil
	}
	return runAll(func() error { return sh.checkUnchanged(o.Path, o.Base) }, func() error { return sh.installFile(o.Blob, o.Path+".new", o.Mode) })
}

func (sh *shell) opStageFile(o op.Op) error {
	if sh.fileHash(o.Path) == o.Blob {
		return nil
	}
	return runAll(func() error { return sh.opWriteFile(o) }, func() error { return sh.checkConfig(o.Path + ".new") })
}

func (sh *shell) opNoteKeyVersion(o op.Op) error {
	return sh.replaceFile(o.Path, fmt.Sprintf("%s\n%d\n", o.Blob, o.Version))
}

func (sh *shell) opNoteOldKey(o op.Op) error {
	var nodes []string
	if hash, names, _ := strings.Cut(sh.m.File(o.Path), "\n"); hash == o.Blob {
		nodes = strings.Fields(names)
	}
	for _, name := range op.KeyHoldersOf(o) {
		if !slices.Contains(nodes, name) {
			nodes = append(nodes, name)
		}
	}
	return sh.replaceFile(o.Path, o.Blob+"\n"+strings.Join(nodes, " ")+"\n")
}

func (sh *shell) opTestConf(o op.Op) error {
	if o.Blob == "" {
		return sh.checkConfig(o.Path)
	}
	return runAll(func() error { return sh.installFile(o.Blob, o.Path+".new", "0644") }, func() error { return sh.checkConfig(o.Path + ".new") },
		func() error { return sh.removeFile(o.Path + ".new") })
}

func (sh *shell) opMoveAside(o op.Op) error {
	file := sh.m.disk.files[o.Path]
	if file == nil {
		return nil
	}
	if err := sh.checkUnchanged(o.Path, ""); err != nil {
		return err
	}
	file.mode = protectIfKey(o.Path, file.mode)
	return runAll(func() error { return sh.renameFile(o.Path, o.Path+".bak") }, func() error { return sh.syncDir(path.Dir(o.Path)) })
}

func (sh *shell) opSwapFile(o op.Op) error {
	if sh.fileHash(o.Path) == o.Blob {
		return sh.syncDir(path.Dir(o.Path))
	}
	if err := sh.checkUnchanged(o.Path, o.Base); err != nil {
		return err
	}
	if sh.fileHash(o.Path+".new") != o.Blob {
		return fmt.Errorf("%s.new has changed since it was staged", o.Path)
	}
	return runAll(func() error { return sh.keepFile(o.Path) }, func() error { return sh.renameFile(o.Path+".new", o.Path) },
		func() error { return sh.syncDir(path.Dir(o.Path)) })
}

func (sh *shell) opUnstageFile(o op.Op) error {
	switch aside := o.Path + op.UnappliedSuffix; o.On("") {
	case op.SetStagedAside(o.Path, o.Blob):
		if sh.fileHash(o.Path+".new") != o.Blob {
			return nil
		}
		return runAll(func() error { return sh.renameFile(o.Path+".new", aside) }, func() error { return sh.syncDir(path.Dir(o.Path)) })
	case op.DropUnapplied(o.Path, o.Blob):
		if sh.fileHash(aside) != o.Blob {
			return nil
		}
		return sh.removeFile(aside)
	}
	if !sh.isKnown(o.Path + ".new") {
		return nil
	}
	return sh.removeFile(o.Path + ".new")
}

func (sh *shell) opTakeBackFile(o op.Op) error {
	if err := sh.checkUnchanged(o.Path, ""); err != nil {
		return err
	}
	if err := sh.opUnstageFile(o); err != nil || sh.fileHash(o.Path) != o.Base {
		return err
	}
	if was := sh.entry.before[o.Path]; o.Blob == "" || was != nil && node.Hash([]byte(was.data)) == o.Blob {
		return sh.restoreFile(o.Path)
	}
	return sh.installFile(o.Blob, o.Path, "0644")
}

func (sh *shell) opRestoreFile(o op.Op) error {
	if o.Unit != "" && sh.entry.units[o.Unit].active != "active" && sh.m.Active(o.Unit) {
		return nil
	}
	if op.RestoresOnlyPending(o) {
		return sh.restoreFiles(o.Path + ".new")
	}
	return sh.restoreFile(o.Path)
}

func (sh *shell) opStartUnit(o op.Op) error {
	return sh.startUnit(o.Unit)
}

func (sh *shell) opStopUnit(o op.Op) error {
	for _, unit := range op.UnitsDisabledBy(o) {
		if err := sh.enableUnit(unit, false); err != nil {
			return err
		}
	}
	return sh.stopUnit(o.Unit)
}

func (sh *shell) opResetBoot(o op.Op) error {
	was, ok := sh.entry.units[o.Unit]
	if !ok {
		return nil
	}
	return sh.enableUnit(o.Unit, was.enabled)
}

func (sh *shell) opResetUnit(o op.Op) error {
	if err := sh.opResetBoot(o); err != nil {
		return err
	}
	switch was, ok := sh.entry.units[o.Unit]; {
	case !ok:
		return nil
	case was.active != "active":
		return sh.stopUnit(o.Unit)
	}
	return sh.ensureRunning(o.Unit)
}

func (sh *shell) opRestartUnit(o op.Op) error {
	step := op.RequiredStepOf(o)
	if step != "" && !slices.Contains(sh.entry.readNotes(), node.Note{Phase: node.Doing, Step: step}) {
		return nil
	}
	if sh.m.Active(pacemakerUnit) {
		if err := sh.stopUnit(pacemakerUnit); err != nil {
			return err
		}
	}
	return runAll(func() error { return sh.stopUnit(o.Unit) }, func() error { return sh.startUnit(o.Unit) })
}

func (sh *shell) opStartUnitIfItRan(o op.Op) error {
	if sh.entry.units[o.Unit].active != "active" {
		return nil
	}
	return sh.ensureRunning(o.Unit)
}

// ensureRunning is `ensure_running`.
func (sh *shell) ensureRunning(unit string) error {
	if sh.m.lacksCorosync(unit) || sh.m.Active(unit) {
		return nil
	}
	return sh.startUnit(unit)
}

// lacksCorosync is `lacks_corosync`.
func (m *Machine) lacksCorosync(unit string) bool {
	return slices.Contains([]string{pacemakerUnit, qdevice, "dlm"}, unit) && m.corosync == nil
}

// stopHAUnit stops a unit of HA, which lets its watchdog go only with quorum.
func (sh *shell) stopHAUnit(o op.Op) error {
	m := sh.m
	for waited := time.Duration(0); o.Unit == "pve-ha-lrm" && m.Armed() && !m.canWritePVE(); waited += time.Second {
		if waited == time.Minute { // the watchdog does not wait for five
			m.resetAt = sh.w.now
			m.Crash()
			sh.w.runAfter(20*time.Second, m.Boot)
		}
		sh.waitFor(time.Second)
	}
	return sh.stopUnit(o.Unit)
}

func (sh *shell) opGiveVotes(o op.Op) error {
	member, votes := op.VotesOf(o)
	if err := sh.takeStep(time.Millisecond, 10*time.Millisecond); err != nil {
		return err
	}
	if sh.m.corosync != nil {
		_ = sh.m.corosync.setVotes(member, votes) // op_votes ignores a refusal
	}
	return nil
}

func (sh *shell) opExpectVotes(o op.Op) error {
	if err := sh.takeStep(time.Millisecond, 10*time.Millisecond); err != nil {
		return err
	}
	if sh.m.corosync == nil {
		return errors.New("corosync-quorumtool -e: Cannot initialize QUORUM service")
	}
	err := sh.m.corosync.setExpected(int(o.N))
	if err == nil && sh.m.corosync.waiting {
		sh.m.corosync.cancelWaiting()
	}
	if op.MayBeRefused(o) {
		return nil
	}
	return err
}

// opReachAddresses finds a machine by its number, which is in all of its addresses.
func (sh *shell) opReachAddresses(o op.Op) error {
	for _, addr := range op.AddressesOf(o) {
		for _, m := range sh.w.all {
			if strings.HasSuffix(addr, fmt.Sprintf(".%d", m.number)) && (!sh.w.areLinked(sh.m, m) || isCut(addr, false, sh.m, m)) {
				return fmt.Errorf("no response from %s", addr)
			}
		}
	}
	return sh.takeStep(time.Millisecond, 400*time.Millisecond)
}

// restoreFile is `restore_with_copies`.
func (sh *shell) restoreFile(name string) error {
	if err := sh.checkUnchanged(name, ""); err != nil {
		return err
	}
	return sh.restoreFiles(name, name+".new", name+".bak")
}

// restoreFiles is `restore_files`.
func (sh *shell) restoreFiles(names ...string) error {
	for _, p := range names {
		if !sh.isKnown(p) {
			continue
		}
		if err := sh.removeFile(p + ".tmp"); err != nil {
			return err
		}
		was, is := sh.entry.before[p], sh.m.disk.files[p]
		var err error
		switch {
		case was == nil:
			err = sh.removeFile(p)
		case is == nil || is.data != was.data || is.mode != was.mode:
			err = sh.copyBack(was, p)
		}
		if err != nil {
			return err
		}
	}
	return sh.syncDir(path.Dir(names[0]))
}

func (sh *shell) startUnit(name string) error {
	if err := sh.takeStep(100*time.Millisecond, 800*time.Millisecond); err != nil {
		return err
	}
	if sh.m.lacksCorosync(name) {
		return fmt.Errorf("cannot start %s because corosync is not running", name)
	}
	u := sh.m.units[name]
	if u.active == "active" || sh.m.isHeld(name) {
		return nil
	}
	if strings.HasPrefix(name, "pve-ha") {
		u.active = "active"
		sh.m.armWatchdog()
		return nil
	}
	if name != "corosync" {
		if sh.m.corosync == nil { // which systemd starts with it
			if err := sh.startUnit("corosync"); err != nil {
				return err
			}
		}
		defer sh.w.pacemaker.noteStartBy(sh, name)
		return sh.m.Start(name)
	}
	sh.w.noteStart(sh.m)
	if err := sh.m.startCorosync(); err != nil {
		return fmt.Errorf("systemctl start %s failed; last log lines:\n%w", name, err)
	}
	if sh.m.units[qdevice].enabled && !sh.m.Active(qdevice) {
		_ = sh.startUnit(qdevice)
	}
	return nil
}

func (sh *shell) stopUnit(name string) error {
	if err := sh.stopPacemakerFor(name); err != nil {
		return err
	}
	u := sh.m.units[name]
	if u.active != "active" {
		return nil
	}
	// The guard looks right before the act, and cannot know of a loss after that. But Pacemaker
	// may take minutes to stop, and a loss during that time is no excuse.
	asked := sh.began
	if sh.hasStoppedPacemaker {
		asked = sh.w.now
	}
	if err := sh.takeStep(50*time.Millisecond, 400*time.Millisecond); err != nil {
		return err
	}
	if name == "pacemaker" {
		sh.hasStoppedPacemaker = true
	}
	if name == "corosync" && sh.m.corosync != nil {
		if sh.w.ha.isBackingUp(sh.m) {
			sh.w.reportTrouble("corosync is stopped on %s during a backup", sh.m.name)
		}
		if sh.m.Armed() && (sh.w.ha == nil || sh.m.pve.joined) { // alone, pmxcfs needs no corosync
			sh.w.reportTrouble("corosync is stopped on %s, whose watchdog is held", sh.m.name)
		}
		if sh.m.Active("pacemaker") && sh.w.pacemaker == nil {
			sh.w.reportTrouble("corosync is stopped on %s before pacemaker", sh.m.name)
		}
		sh.w.noteStop(sh.m, asked, sh.nodes)
		sh.m.corosync.exitInOrder("inactive")
	}
	if name == qdevice {
		sh.m.endDevice("inactive")
	}
	u.active = "inactive"
	sh.m.disarmWatchdog()
	return nil
}

func (sh *shell) enableUnit(name string, on bool) error {
	u := sh.m.units[name]
	if u.enabled == on {
		return nil
	}
	if err := sh.takeStep(50*time.Millisecond, 300*time.Millisecond); err != nil {
		return err
	}
	u.enabled = on
	return nil
}

func (sh *shell) reloadCorosync() error {
	if err := sh.takeStep(time.Millisecond, 10*time.Millisecond); err != nil {
		return err
	}
	c := sh.m.corosync
	if c == nil {
		return errors.New("corosync-cfgtool -R: Could not initialize corosync configuration API error 2")
	}
	for answered := c.requestReload(sh.began); !answered(); {
		sh.waitFor(max(1, sh.w.drawTime(time.Millisecond, 10*time.Millisecond))) // without a clock, too, it comes after what was sent
		if !c.isAlive() {
			return errors.New("corosync-cfgtool -R: Could not reload configuration: CS_ERR_LIBRARY")
		}
	}
	sh.waitFor(sh.w.drawTime(33*time.Millisecond, 60*time.Millisecond))
	if c.failed != "" {
		return fmt.Errorf("corosync-cfgtool -R: Could not reload configuration: %s", c.failed)
	}
	return nil
}

// opRereadKey makes corosync run its file. The machine with the node id asks for a reload. If
// that does not reach this machine, it asks for one itself. Then it waits for the token.
func (sh *shell) opRereadKey(o op.Op) error {
	c := sh.m.corosync
	if c == nil {
		return nil
	}
	mustReload := op.RoundOf(o) == op.SwitchKey && c.id == o.N
	for late, end := sh.w.now+2*time.Second, sh.w.now+time.Minute; ; mustReload = false {
		text, _ := sh.m.disk.readFile(node.ConfPath)
		if !c.isAlive() {
			return nil
		}
		if c.conf.configVersion() == sh.w.parseConfig(text).configVersion() && c.failed == "" && !mustReload {
			break
		}
		if sh.w.now >= end {
			return fmt.Errorf("timed out waiting for corosync to load config_version %d; it is still running version %d",
				sh.w.parseConfig(text).configVersion(), c.conf.configVersion())
		}
		if c.id == o.N || sh.w.now >= late || sh.w.bubble.IsZero() {
			if err := sh.reloadCorosync(); err != nil {
				return err
			}
		}
		sh.waitFor(100 * time.Millisecond)
	}
	if sh.fileHash(o.Path) != o.Blob {
		return fmt.Errorf("%s was modified outside this operation", o.Path)
	}
	if op.RoundOf(o) == op.SwitchKey { // the next reload shows it
		return nil
	}
	for _, other := range c.members {
		if other != c && other.isAlive() && c.canReach(other) && other.key != c.key && other.conf.configVersion() == c.conf.configVersion() {
			return errors.New("timed out waiting for the token after the key change: at least one member is using a different key")
		}
	}
	return nil
}

func (sh *shell) opNoteUsedIDs(o op.Op) error {
	used := sh.m.usedIDs()
	if used.Cluster != op.ClusterOf(o) {
		used = node.UsedIDs{Cluster: op.ClusterOf(o)}
	}
	highest, version := max(o.N, used.Highest), max(o.Version, used.Version)
	if highest == used.Highest && version == used.Version {
		return nil
	}
	return sh.replaceFile(idsPath, fmt.Sprintf("%s\n%d\n%d\n", op.ClusterOf(o), highest, version))
}

func (m *Machine) usedIDs() node.UsedIDs {
	var used node.UsedIDs
	text, _ := m.disk.readFile(idsPath)
	name, numbers, _ := strings.Cut(text, "\n") // the first line is empty for a cluster without a name
	if n, _ := fmt.Sscanf(numbers, "%d\n%d\n", &used.Highest, &used.Version); n < 2 {
		return node.UsedIDs{}
	}
	used.Cluster = name
	return used
}
