package cluster

import (
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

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
	OpAgain           = node.OpAgain
	OpAside           = node.OpAside
	OpBoot            = node.OpBoot
	OpCertify         = node.OpCertify
	OpDisable         = node.OpDisable
	OpDisarmed        = node.OpDisarmed
	OpEnable          = node.OpEnable
	OpExpect          = node.OpExpect
	OpForget          = node.OpForget
	OpIDs             = node.OpIDs
	OpOnline          = node.OpOnline
	OpOwe             = node.OpOwe
	OpPmxcfs          = node.OpPmxcfs
	OpPublish         = node.OpPublish
	OpPurge           = node.OpPurge
	OpPut             = node.OpPut
	OpQuiet           = node.OpQuiet
	OpReach           = node.OpReach
	OpRekey           = node.OpRekey
	OpHasten          = node.OpHasten
	OpReload          = node.OpReload
	OpReread          = node.OpReread
	OpReset           = node.OpReset
	OpRestore         = node.OpRestore
	OpRevive          = node.OpRevive
	OpRouse           = node.OpRouse
	OpShare           = node.OpShare
	OpStage           = node.OpStage
	OpStart           = node.OpStart
	OpStop            = node.OpStop
	OpSwap            = node.OpSwap
	OpTest            = node.OpTest
	OpTry             = node.OpTry
	OpConfirm         = node.OpConfirm
	OpLaunch          = node.OpLaunch
	OpAwait           = node.OpAwait
	OpPending         = node.OpPending
	OpReturn          = node.OpReturn
	OpUnregister      = node.OpUnregister
	OpUnstage         = node.OpUnstage
	OpUnswap          = node.OpUnswap
	OpVotes           = node.OpVotes
	OpWritable        = node.OpWritable
	OpWrite           = node.OpWrite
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
