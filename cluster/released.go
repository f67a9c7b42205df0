package cluster

import (
	"context"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/network"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
)

// This file is frozen. It keeps the names that earlier releases exported, for programs that were
// written against them. New code calls a Client, and uses the packages node, operation and problem.

// Types of package problem.
type (
	Class           = problem.Class
	Code            = problem.Code
	CodeInfo        = problem.CodeInfo
	Command         = problem.Command
	CompleteCommand = problem.CompleteCommand
	NodeError       = problem.NodeError
	Problem         = problem.Problem
	Problems        = problem.Problems
	Severity        = problem.Severity
)

// Constants of package problem.
const (
	CodeAbsent        = problem.CodeAbsent
	CodeAddress       = problem.CodeAddress
	CodeAhead         = problem.CodeAhead
	CodeAuth          = problem.CodeAuth
	CodeBadID         = problem.CodeBadID
	CodeBadLink       = problem.CodeBadLink
	CodeBadName       = problem.CodeBadName
	CodeBadNodeSpec   = problem.CodeBadNodeSpec
	CodeBadOption     = problem.CodeBadOption
	CodeBadPath       = problem.CodeBadPath
	CodeBadVotes      = problem.CodeBadVotes
	CodeBehind        = problem.CodeBehind
	CodeBond          = problem.CodeBond
	CodeNetwork       = problem.CodeNetwork
	CodeInterfaces    = problem.CodeInterfaces
	CodeChanged       = problem.CodeChanged
	CodeClock         = problem.CodeClock
	CodeConfEdit      = problem.CodeConfEdit
	CodeConfErrors    = problem.CodeConfErrors
	CodeConfFile      = problem.CodeConfFile
	CodeConfigDrift   = problem.CodeConfigDrift
	CodeConfigInvalid = problem.CodeConfigInvalid
	CodeConfigPending = problem.CodeConfigPending
	CodeCorosync      = problem.CodeCorosync
	CodeDevice        = problem.CodeDevice
	CodeDeviceSilent  = problem.CodeDeviceSilent
	CodeDifferent     = problem.CodeDifferent
	CodeDisabled      = problem.CodeDisabled
	CodeDiskFull      = problem.CodeDiskFull
	CodeDuplicate     = problem.CodeDuplicate
	CodeEditedConfig  = problem.CodeEditedConfig
	CodeExists        = problem.CodeExists
	CodeExpected      = problem.CodeExpected
	CodeFacts         = problem.CodeFacts
	CodeFailed        = problem.CodeFailed
	CodeFence         = problem.CodeFence
	CodeFinished      = problem.CodeFinished
	CodeFirewall      = problem.CodeFirewall
	CodeGuests        = problem.CodeGuests
	CodeHAOff         = problem.CodeHAOff
	CodeHeld          = problem.CodeHeld
	CodeHostKey       = problem.CodeHostKey
	CodeHostname      = problem.CodeHostname
	CodeHung          = problem.CodeHung
	CodeIfaceDown     = problem.CodeIfaceDown
	CodeInactive      = problem.CodeInactive
	CodeJournal       = problem.CodeJournal
	CodeKeyDrift      = problem.CodeKeyDrift
	CodeKeyElsewhere  = problem.CodeKeyElsewhere
	CodeKeyExists     = problem.CodeKeyExists
	CodeKeyMissing    = problem.CodeKeyMissing
	CodeKeyMode       = problem.CodeKeyMode
	CodeKeyOwed       = problem.CodeKeyOwed
	CodeKeyUnused     = problem.CodeKeyUnused
	CodeLast          = problem.CodeLast
	CodeLatency       = problem.CodeLatency
	CodeLayout        = problem.CodeLayout
	CodeLeftover      = problem.CodeLeftover
	CodeLinkDown      = problem.CodeLinkDown
	CodeLiveMember    = problem.CodeLiveMember
	CodeLogin         = problem.CodeLogin
	CodeLoopback      = problem.CodeLoopback
	CodeLoss          = problem.CodeLoss
	CodeMTU           = problem.CodeMTU
	CodeMasked        = problem.CodeMasked
	CodeMemory        = problem.CodeMemory
	CodeMigration     = problem.CodeMigration
	CodeMixedFamily   = problem.CodeMixedFamily
	CodeMulticast     = problem.CodeMulticast
	CodeMulticastName = problem.CodeMulticastName
	CodeNameTaken     = problem.CodeNameTaken
	CodeNames         = problem.CodeNames
	CodeNeedsRestart  = problem.CodeNeedsRestart
	CodeNeedsYes      = problem.CodeNeedsYes
	CodeNoAddr        = problem.CodeNoAddr
	CodeNoCarrier     = problem.CodeNoCarrier
	CodeNoCluster     = problem.CodeNoCluster
	CodeNoRunning     = problem.CodeNoRunning
	CodeNoSuchNode    = problem.CodeNoSuchNode
	CodeNoSuchVersion = problem.CodeNoSuchVersion
	CodeNoSystemd     = problem.CodeNoSystemd
	CodeNotFormed     = problem.CodeNotFormed
	CodeNotInstalled  = problem.CodeNotInstalled
	CodeNotQuorate    = problem.CodeNotQuorate
	CodeNotRoot       = problem.CodeNotRoot
	CodeNotSet        = problem.CodeNotSet
	CodeNotTheNode    = problem.CodeNotTheNode
	CodeOffline       = problem.CodeOffline
	CodeOldAddress    = problem.CodeOldAddress
	CodeOnline        = problem.CodeOnline
	CodeOtherCluster  = problem.CodeOtherCluster
	CodeOutcome       = problem.CodeOutcome
	CodeOwed          = problem.CodeOwed
	CodePackages      = problem.CodePackages
	CodePartition     = problem.CodePartition
	CodePmxcfs        = problem.CodePmxcfs
	CodePort          = problem.CodePort
	CodeQuorum        = problem.CodeQuorum
	CodeReinstalled   = problem.CodeReinstalled
	CodeResolve       = problem.CodeResolve
	CodeRunning       = problem.CodeRunning
	CodeSameMachine   = problem.CodeSameMachine
	CodeShared        = problem.CodeShared
	CodeSharedStore   = problem.CodeSharedStore
	CodeStep          = problem.CodeStep
	CodeTimeout       = problem.CodeTimeout
	CodeUnevenLinks   = problem.CodeUnevenLinks
	CodeUnfinished    = problem.CodeUnfinished
	CodeUnknownMember = problem.CodeUnknownMember
	CodeUnmanaged     = problem.CodeUnmanaged
	CodeUnmeasured    = problem.CodeUnmeasured
	CodeUnreachable   = problem.CodeUnreachable
	CodeUnscheduled   = problem.CodeUnscheduled
	CodeUsage         = problem.CodeUsage
	CodeVersion       = problem.CodeVersion
	CodeVersionDrift  = problem.CodeVersionDrift
	CodeVersionMix    = problem.CodeVersionMix
	CodeWaiting       = problem.CodeWaiting
	CodeWatchdog      = problem.CodeWatchdog
	CodeWrongNode     = problem.CodeWrongNode
	Error             = problem.Error
	Finding           = problem.Finding
	Refused           = problem.Refused
	Unreachable       = problem.Unreachable
	Usage             = problem.Usage
	Warning           = problem.Warning
)

// Types of package node.
type (
	Act             = node.Act
	Arbiter         = node.Arbiter
	ArbiterClient   = node.ArbiterClient
	CmapValue       = node.CmapValue
	ConfFile        = node.ConfFile
	DeviceMember    = node.DeviceMember
	Entry           = node.Entry
	Facts           = node.Facts
	Fencing         = node.Fencing
	FileState       = node.FileState
	Filter          = node.Filter
	HeldError       = node.HeldError
	Holder          = node.Holder
	ID              = node.ID
	Interface       = node.Interface
	KeyOwed         = node.KeyOwed
	Knock           = node.Knock
	LinkStat        = node.LinkStat
	LogLine         = node.LogLine
	Member          = node.Member
	Node            = node.Node
	Note            = node.Note
	Op              = node.Op
	OpKind          = node.OpKind
	PVE             = node.PVE
	PVEPeer         = node.PVEPeer
	Past            = node.Past
	Phase           = node.Phase
	Plan            = node.Plan
	PlanNode        = node.PlanNode
	QuorumPoint     = node.QuorumPoint
	QuorumRange     = node.QuorumRange
	Runtime         = node.Runtime
	Seen            = node.Seen
	Signs           = node.Signs
	Step            = node.Step
	UnfinishedError = node.UnfinishedError
	Unit            = node.Unit
	UsedIDs         = node.UsedIDs
	Version         = node.Version
	Want            = node.Want
)

// Deprecated: Step.What and Step.Class say what a step does.
const (
	OpAgain      = op.KindRestartUnit
	OpAside      = op.KindMoveAside
	OpBoot       = op.KindResetBoot
	OpCertify    = op.KindInstallCertificate
	OpDisable    = op.KindDisableUnit
	OpDisarmed   = op.KindCheckWatchdogReleased
	OpEnable     = op.KindEnableUnit
	OpExpect     = op.KindExpectVotes
	OpForget     = op.KindForgetNode
	OpIDs        = op.KindNoteUsedIDs
	OpOnline     = op.KindAwaitPacemaker
	OpOwe        = op.KindNoteOldKey
	OpPmxcfs     = op.KindSwitchPmxcfs
	OpPublish    = op.KindPublishConf
	OpPurge      = op.KindPurgeNodeDirectory
	OpPut        = op.KindPutFile
	OpQuiet      = op.KindStopHAService
	OpReach      = op.KindReachAddresses
	OpRekey      = op.KindCheckKeyReload
	OpHasten     = op.KindRetransmitAtOnce
	OpReload     = op.KindReloadConf
	OpReread     = op.KindRereadKey
	OpReset      = op.KindResetUnit
	OpRestore    = op.KindRestoreFile
	OpRevive     = op.KindStartUnitIfItRan
	OpRouse      = op.KindStartHAService
	OpShare      = op.KindShareFile
	OpStage      = op.KindStageFile
	OpStart      = op.KindStartUnit
	OpStop       = op.KindStopUnit
	OpSwap       = op.KindSwapFile
	OpTest       = op.KindTestConf
	OpTry        = op.KindTryNetwork
	OpConfirm    = op.KindKeepNetwork
	OpLaunch     = op.KindTryNetworkDetached
	OpAwait      = op.KindAwaitNetwork
	OpPending    = op.KindCheckPendingFile
	OpReturn     = op.KindRevertNetwork
	OpUnregister = op.KindUnregisterDevice
	OpUnstage    = op.KindUnstageFile
	OpUnswap     = op.KindRollBackFile
	OpVotes      = op.KindGiveVotes
	OpWritable   = op.KindAwaitWritable
	OpWrite      = op.KindWriteFile
)

// Constants of package node.
const (
	Absent            = node.Absent
	CIBPath           = node.CIBPath
	CertificatePath   = node.CertificatePath
	ClassPrepare      = node.ClassPrepare
	ClassReload       = node.ClassReload
	ClassStart        = node.ClassStart
	ClassStop         = node.ClassStop
	ClassSwitch       = node.ClassSwitch
	ConfPath          = node.ConfPath
	Did               = node.Did
	Doing             = node.Doing
	Done              = node.Done
	FencingOff        = node.FencingOff
	FencingOn         = node.FencingOn
	FencingUnknown    = node.FencingUnknown
	JournalDir        = node.JournalDir
	KeyPath           = node.KeyPath
	KeySize           = node.KeySize
	MaxKeySize        = node.MaxKeySize
	MinKeySize        = node.MinKeySize
	OwedPath          = node.OwedPath
	PVEConfPath       = node.PVEConfPath
	PVEDatacenterPath = node.PVEDatacenterPath
	Undid             = node.Undid
	Undoing           = node.Undoing
	Undone            = node.Undone
)

// Errors of package node.
var (
	ErrGone           = node.ErrGone
	ErrOutcomeUnknown = node.ErrOutcomeUnknown
	ErrOver           = node.ErrOver
)

// Types of package operation.
type (
	Executor          = operation.Executor
	Operation         = operation.Operation
	Reporter          = operation.Reporter
	State             = operation.State
	UndoneError       = operation.UndoneError
	UnfinishedOpError = operation.UnfinishedOpError
)

// Constants of package operation.
const (
	StateBegun       = operation.StateBegun
	StateDone        = operation.StateDone
	StateInterrupted = operation.StateInterrupted
	StateRefused     = operation.StateRefused
	StateRunning     = operation.StateRunning
	StateUndoing     = operation.StateUndoing
)

// CodeTable is problem.CodeTable.
func CodeTable() []CodeInfo { return problem.CodeTable() }

// Hash is node.Hash.
func Hash(data []byte) string { return node.Hash(data) }

// Operations is operation.Operations.
func Operations(facts []*Facts) []*Operation { return operation.Operations(facts) }

// ProblemsOf is problem.ProblemsOf.
func ProblemsOf(err error) Problems { return problem.ProblemsOf(err) }

// Stood is operation.Stood.
func Stood(err error) string { return operation.Stood(err) }

// EachReached calls f for each node that was read over the network, with the address
// at which it was reached.
func (v *View) EachReached(f func(name, address string)) { v.inner().EachReached(f) }

// ReachedFacts returns the facts of all nodes that were read. A nil View has none.
func (v *View) ReachedFacts() []*Facts { return v.inner().ReachedFacts() }

// Planned is called when the plan is made. It frees data that only planning needs:
// what corosync reports about links and keys. That data grows with the square of
// the number of nodes.
func (v *View) Planned() { v.inner().Planned() }

// Operations returns the operations that are open on the cluster's nodes.
func (v *View) Operations() []*Operation { return v.inner().Operations() }

// Targets returns how to reach the nodes of a request.
func Targets(specs []NodeSpec) []PlanNode { return machine.Targets(specs) }

// Deprecated: use Client.SetMigration.
func PlanMigration(s MigrationSpec, v *View) (*Plan, Migration, error) {
	return pve.PlanMigration(s, v.inner())
}

// Changes describes what has changed in a cluster from one status to the next,
// the most important first. If old is nil, nothing has changed.
func Changes(old, now *Status) []string { return status.Changes(old, now) }

// Deprecated: use Client.Links.
func Links(ctx context.Context, v *View, nodes map[string]Node) ([]LinkInfo, error) {
	return status.Links(ctx, v.inner(), nodes)
}

// Deprecated: use Client.Status.
func NewStatus(v *View) *Status { return status.New(v.inner()) }

// Deprecated: use Client.Add.
func PlanAdd(s AddSpec, v *View, facts []*Facts, key []byte) (*Plan, error) {
	return planner.Add(planner.AddSpec(s), v.inner(), facts, key)
}

// Deprecated: use Client.Add.
func SharedKey(ctx context.Context, v *View, nodes map[string]Node) ([]byte, error) {
	return planner.SharedKey(ctx, v.inner(), nodes)
}

// Deprecated: use Client.Create.
func PlanCreate(s CreateSpec, facts []*Facts, key []byte) (*Plan, error) {
	return planner.Create(s, facts, key)
}

// Deprecated: use Client.Delete.
func PlanDelete(s DeleteSpec, v *View) (*Plan, error) { return planner.Delete(s, v.inner()) }

// Deprecated: use Client.AddDevice.
func PlanDevice(s DeviceSpec, v *View, arbiter *Arbiter, seen map[string]*DeviceMember) (*Plan, error) {
	return planner.AddDevice(s, v.inner(), arbiter, seen)
}

// Deprecated: use Client.RemoveDevice.
func PlanNoDevice(hostGone bool, v *View) (*Plan, error) {
	return planner.RemoveDevice(hostGone, v.inner())
}

// Deprecated: use Client.Expected.
func PlanExpected(votes int, v *View) (*Plan, error) { return planner.Expected(votes, v.inner()) }

// Deprecated: use Client.History.
func History(ctx context.Context, v *View, nodes map[string]Node) ([]ConfVersion, error) {
	return planner.History(ctx, v.inner(), nodes)
}

// FindVersion returns the version that an admin means by its Label. The
// config_version is enough if only one file has it.
func FindVersion(all []ConfVersion, label string) (*ConfVersion, error) {
	return planner.FindVersion(all, label)
}

// Deprecated: use Client.RestoreConf.
func PlanRestore(was *ConfVersion, restart bool, v *View) (*Plan, error) {
	return planner.Restore(was, ConfSpec{Restart: restart}, v.inner())
}

// Deprecated: use Client.RotateKey.
func PlanRotate(key []byte, v *View) (*Plan, error) { return planner.RotateKey(key, v.inner()) }

// Deprecated: use Client.AddLink.
func PlanLinkAdd(s LinkChange, v *View) (*Plan, error) { return planner.AddLink(s, v.inner()) }

// Deprecated: use Client.RemoveLink.
func PlanLinkRemove(s LinkChange, v *View) (*Plan, error) { return planner.RemoveLink(s, v.inner()) }

// Deprecated: use Client.SetLink.
func PlanLinkSet(s LinkChange, v *View) (*Plan, error) { return planner.SetLink(s, v.inner()) }

// Deprecated: use Client.Restart.
func PlanRestart(s ServiceSpec, v *View) (*Plan, error) { return planner.Restart(s, v.inner()) }

// Deprecated: use Client.Enable or Client.Disable.
func PlanEnable(s ServiceSpec, v *View, enable bool) (*Plan, error) {
	return planner.Enable(s, v.inner(), enable)
}

// Deprecated: use Client.Separate.
func PlanSeparate(name string, newKey []byte, v *View) (*Plan, error) {
	return planner.Separate(SeparateSpec{Node: name}, newKey, v.inner())
}

// Deprecated: use Client.Separate.
func LeftToDo(node string, v *View) []string { return textsOf(planner.LeftToDo(node, v.inner())) }

// Deprecated: use Client.Separate.
func LeftToDoBy(node string, v *View, complete CompleteCommand) []string {
	return textsOf(planner.LeftToDoBy(node, v.inner(), complete))
}

// Deprecated: use Client.Start.
func PlanStart(s ServiceSpec, v *View) (*Plan, error) { return planner.Start(s, v.inner()) }

// Deprecated: use Client.Stop.
func PlanStop(s ServiceSpec, v *View) (*Plan, error) { return planner.Stop(s, v.inner()) }

// Deprecated: use Client.SyncConf.
func PlanSync(s SyncSpec, v *View, key []byte) (*Plan, error) { return planner.Sync(s, v.inner(), key) }

// Deprecated: use Client.SyncConf.
func SyncKey(ctx context.Context, s SyncSpec, v *View, nodes map[string]Node) ([]byte, error) {
	return planner.SyncKey(ctx, s, v.inner(), nodes)
}

// Deprecated: use Client.Check.
func CheckCluster(s CheckSpec, v *View) *Check { return netcheck.OfCluster(s, v.inner()) }

// Deprecated: use Client.Networks.
func Networks(ctx context.Context, v *View, nodes map[string]Node) []NodeNetwork {
	return network.ReadAll(ctx, v.inner(), nodes)
}

// Deprecated: use Client.ChangeNetwork.
func PlanNetwork(s NetworkChange, v *View, networks []NodeNetwork) (*Plan, error) {
	return network.PlanChange(s, v.inner(), networks)
}

// Deprecated: use Client.ApplyNetwork.
func PlanNetworkFile(s NetworkFile, v *View, networks []NodeNetwork) (*Plan, error) {
	return network.PlanFile(s, v.inner(), networks)
}

// CheckNetworks finds what is wrong with the networks of the nodes: faults in each file, and
// what only the machines show. A node that was not read, or that has another program for its
// network, has one finding that says so.
func CheckNetworks(v *View, all []NodeNetwork) []NetworkFinding { return network.Check(v.inner(), all) }

// Deprecated: use Client.SetIPv6.
func PlanIPv6(s IPv6Change, v *View, networks []NodeNetwork) (*Plan, error) {
	return network.PlanIPv6(s, v.inner(), networks)
}

// Deprecated: use Client.Diagnose.
func Diagnose(v *View) []Cause { return doctor.ForOutput(doctor.Diagnose(v.inner()), nil) }

// Deprecated: use Client.Fix.
func PlanFix(ctx context.Context, c *Cause, v *View, nodes map[string]Node) (*Plan, error) {
	return doctor.PlanFix(ctx, c, v.inner(), nodes)
}

// Deprecated: use Client.Fix.
func PlanMend(v *View) (*Plan, error) { return doctor.PlanMend(v.inner()) }
