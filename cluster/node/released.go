package node

import (
	"strings"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/op"
)

// This file is frozen. It keeps the names that earlier releases exported for Ops. New code uses cluster/node/op.

// The kinds of Op that earlier releases exported.
//
// Deprecated: Step.What and Step.Class say what a step does.
const (
	OpPut        = op.KindPutFile
	OpWrite      = op.KindWriteFile
	OpStage      = op.KindStageFile
	OpUnstage    = op.KindUnstageFile
	OpPending    = op.KindCheckPendingFile
	OpTest       = op.KindTestConf
	OpSwap       = op.KindSwapFile
	OpUnswap     = op.KindRollBackFile
	OpAside      = op.KindMoveAside
	OpRestore    = op.KindRestoreFile
	OpOwe        = op.KindNoteOldKey
	OpIDs        = op.KindNoteUsedIDs
	OpStart      = op.KindStartUnit
	OpStop       = op.KindStopUnit
	OpEnable     = op.KindEnableUnit
	OpDisable    = op.KindDisableUnit
	OpReset      = op.KindResetUnit
	OpBoot       = op.KindResetBoot
	OpRevive     = op.KindStartUnitIfItRan
	OpAgain      = op.KindRestartUnit
	OpReload     = op.KindReloadConf
	OpExpect     = op.KindExpectVotes
	OpVotes      = op.KindGiveVotes
	OpRekey      = op.KindCheckKeyReload
	OpHasten     = op.KindRetransmitAtOnce
	OpReread     = op.KindRereadKey
	OpReach      = op.KindReachAddresses
	OpCertify    = op.KindInstallCertificate
	OpUnregister = op.KindUnregisterDevice
	OpForget     = op.KindForgetNode
	OpOnline     = op.KindAwaitPacemaker
	OpIdle       = op.KindAwaitIdle
	OpMaintain   = op.KindSetMaintenance
	OpPublish    = op.KindPublishConf
	OpShare      = op.KindShareFile
	OpPmxcfs     = op.KindSwitchPmxcfs
	OpUnmount    = op.KindBeginPmxcfsStop
	OpWritable   = op.KindAwaitWritable
	OpPurge      = op.KindPurgeNodeDirectory
	OpQuiet      = op.KindStopHAService
	OpRouse      = op.KindStartHAService
	OpDisarmed   = op.KindCheckWatchdogReleased
	OpSettle     = op.KindAwaitHASettled
	OpDismiss    = op.KindBeginHAServiceStop
	OpVacant     = op.KindCheckNoHAGuests
	OpStopHA     = op.KindStopFrozenGuests
	OpTry        = op.KindTryNetwork
	OpLaunch     = op.KindTryNetworkDetached
	OpAwait      = op.KindAwaitNetwork
	OpConfirm    = op.KindKeepNetwork
	OpReturn     = op.KindRevertNetwork
	OpDownload   = op.KindDownloadPackages
	OpInstall    = op.KindInstallPackages
	OpRelabel    = op.KindRelabelFiles
	OpFetch      = op.KindDownloadUpdates
	OpUpdate     = op.KindInstallUpdates
	OpUpdated    = op.KindAwaitUpdates
	OpOpen       = op.KindOpenPorts
	OpClose      = op.KindClosePorts
	OpReboot     = op.KindReboot
	OpPoweroff   = op.KindPowerOff
	OpStopAll    = op.KindStopAllGuests
	OpDrain      = op.KindDrain
	OpUndrain    = op.KindUndrain
	OpEmpty      = op.KindCheckNoResources
	OpCeph       = op.KindAwaitCeph
)

// The rounds of RereadKey.
//
// Deprecated: plans come from cluster.Client.
const (
	RereadFirst = "first"
	RereadAgain = "again"
)

// TraitsOf returns what the executor must know about the operations.
//
// Deprecated: the result is internal to clusterctl.
func TraitsOf(ops ...Op) op.Traits { return op.TraitsOf(ops...) }

// TimeLimit returns how long a node may take for the operations of one step.
//
// Deprecated: the executor applies the limits.
func TimeLimit(ops ...Op) time.Duration { return op.TimeLimit(ops...) }

// ProtectKey makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ProtectKey(hash string) Op { return op.ProtectKey(hash) }

// MoveAside makes an Op.
//
// Deprecated: plans come from cluster.Client.
func MoveAside(path string) Op { return op.MoveAside(path) }

// RestoreFile makes an Op.
//
// Deprecated: plans come from cluster.Client.
func RestoreFile(path string) Op { return op.RestoreFile(path) }

// RestoreUnlessUsed makes an Op.
//
// Deprecated: plans come from cluster.Client.
func RestoreUnlessUsed(path, unit string) Op { return op.RestoreUnlessUsed(path, unit) }

// NoteOldKey makes an Op.
//
// Deprecated: plans come from cluster.Client.
func NoteOldKey(hash string, nodes []string) Op { return op.NoteOldKey(hash, nodes) }

// StartUnit makes an Op.
//
// Deprecated: plans come from cluster.Client.
func StartUnit(unit string) Op { return op.StartUnit(unit) }

// StopUnit makes an Op.
//
// Deprecated: plans come from cluster.Client.
func StopUnit(unit string) Op { return op.StopUnit(unit) }

// StopAndDisable makes an Op.
//
// Deprecated: plans come from cluster.Client.
func StopAndDisable(unit string) Op { return op.StopAndDisable(unit) }

// StopAndDisableWith makes an Op.
//
// Deprecated: plans come from cluster.Client.
func StopAndDisableWith(unit string, others []string) Op { return op.StopAndDisableWith(unit, others) }

// EnableUnit makes an Op.
//
// Deprecated: plans come from cluster.Client.
func EnableUnit(unit string) Op { return op.EnableUnit(unit) }

// DisableUnit makes an Op.
//
// Deprecated: plans come from cluster.Client.
func DisableUnit(unit string) Op { return op.DisableUnit(unit) }

// ResetUnit makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ResetUnit(unit string) Op { return op.ResetUnit(unit) }

// ResetBoot makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ResetBoot(unit string) Op { return op.ResetBoot(unit) }

// ReviveUnit makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ReviveUnit(unit string) Op { return op.StartUnitIfItRan(unit) }

// RestartAfter makes an Op.
//
// Deprecated: plans come from cluster.Client.
func RestartAfter(step, unit string) Op { return op.RestartAfter(step, unit) }

// ExpectVotes makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ExpectVotes(votes int) Op { return op.ExpectVotes(votes) }

// TryExpectVotes makes an Op.
//
// Deprecated: plans come from cluster.Client.
func TryExpectVotes(votes int) Op { return op.TryExpectVotes(votes) }

// GiveVotes makes an Op.
//
// Deprecated: plans come from cluster.Client.
func GiveVotes(member ID, votes int) Op { return op.GiveVotes(member, votes) }

// RereadKey makes an Op.
//
// Deprecated: plans come from cluster.Client.
func RereadKey(hash string, requester ID, round string) Op {
	return op.RereadKey(hash, requester, op.Round(round))
}

// ReachAddresses makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ReachAddresses(addresses []string) Op { return op.ReachAddresses(addresses) }

// ForgetNode makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ForgetNode(name string, id ID) Op { return op.ForgetNode(name, id) }

// AwaitIdle makes an Op.
//
// Deprecated: plans come from cluster.Client.
func AwaitIdle(w crm.Wait) Op { return op.AwaitIdle(w) }

// ShareFile makes an Op.
//
// Deprecated: plans come from cluster.Client.
func ShareFile(path, before, after string) Op { return op.ShareFile(path, before, after) }

// UndoShareFile makes an Op.
//
// Deprecated: plans come from cluster.Client.
func UndoShareFile(path, before, after string) Op { return op.UndoShareFile(path, before, after) }

// LeaveCluster is StopAndDisableWith for corosync, as older journals have it.
//
// Deprecated: plans come from cluster.Client.
func LeaveCluster(others []string) Op {
	return Op{Kind: OpStop, Unit: "corosync", Name: strings.Join(append([]string{"leave"}, others...), " ")}
}

// StartPacemakerUnlessAlone does nothing. Older journals have it, and start pacemaker once more in a later step.
//
// Deprecated: the executor starts pacemaker only on a node that has joined the others.
func StartPacemakerUnlessAlone() Op { return Op{Kind: OpStart, Unit: "pacemaker", Name: "member"} }
