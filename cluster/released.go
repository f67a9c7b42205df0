package cluster

import (
	"context"

	"clusterctl/cluster/internal/doctor"
	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/netcheck"
	"clusterctl/cluster/internal/network"
	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/status"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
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

// PlanMigration plans to change how guests are moved, and returns the new Migration. The
// plan has no steps if nothing needs to change. The error, if any, is Problems.
func PlanMigration(s MigrationSpec, v *View) (*Plan, Migration, error) {
	return pve.PlanMigration(s, v.inner())
}

// Changes describes what has changed in a cluster from one status to the next,
// the most important first. If old is nil, nothing has changed.
func Changes(old, now *Status) []string { return status.Changes(old, now) }

// Links asks the nodes of v about the links of the cluster. The error, if any, names the
// nodes that did not report their measurements. Only these measurements are then missing.
func Links(ctx context.Context, v *View, nodes map[string]Node) ([]LinkInfo, error) {
	return status.Links(ctx, v.inner(), nodes)
}

// NewStatus makes the Status of a View.
func NewStatus(v *View) *Status { return status.New(v.inner()) }

// PlanAdd plans that nodes join a running cluster. The facts are those of
// s.Nodes, in that order. The key is the cluster's authkey, or nil if it has
// none. The error, if any, is Problems.
//
// A first reload lists the new nodes without votes. They start and become
// members before a second reload gives them their votes. So quorum never
// depends on a node that is not there. With last_man_standing all votes must be
// equal at all times, so there the nodes are listed with their votes. Either
// way, one reload adds only as many votes as the cluster can take without
// losing quorum (see countAffordable).
//
// A listed node that was reinstalled keeps its node id and its votes. If its
// addresses are the same, no other node changes.
func PlanAdd(s AddSpec, v *View, facts []*Facts, key []byte) (*Plan, error) {
	return planner.Add(planner.AddSpec(s), v.inner(), facts, key)
}

// SharedKey reads the cluster's authkey from a member. It returns nil if the
// cluster does not encrypt, or has its key in corosync.conf.
func SharedKey(ctx context.Context, v *View, nodes map[string]Node) ([]byte, error) {
	return planner.SharedKey(ctx, v.inner(), nodes)
}

// PlanCreate plans a new cluster. The facts are those of s.Nodes, in that
// order. The key is a new authkey. The error, if any, is Problems, with every
// reason why the cluster cannot be created.
func PlanCreate(s CreateSpec, facts []*Facts, key []byte) (*Plan, error) {
	return planner.Create(s, facts, key)
}

// PlanDelete plans that nodes leave a running cluster. The error, if any, is
// Problems.
//
// A first reload takes the votes of the nodes. Then they are stopped and locked
// out, and a second reload takes them off the list. So quorum never depends on
// a node that is leaving. Nodes that run no corosync are taken off the list at
// once, by the first reload.
//
// With last_man_standing all votes must be equal at all times. There the nodes
// keep their votes until they are off the list. Only as many leave at a time as
// the remaining votes allow.
//
// At the end the remaining nodes change their key. If that fails, only the change of the
// key is rolled back (Step.Stands): the nodes stay out.
func PlanDelete(s DeleteSpec, v *View) (*Plan, error) { return planner.Delete(s, v.inner()) }

// PlanDevice plans that a running cluster gets a quorum device. arbiter is what its host
// says of itself, and seen is what the nodes say, by name. The error, if any, is Problems.
//
// The daemons on the nodes can start only when the device is in corosync.conf. With
// ffsplit, the cluster expects its vote from then on, before it has the vote. With lms it
// would expect one vote less than there are nodes, which can cost quorum. So there the
// device comes without votes first, and gets them when it works.
func PlanDevice(s DeviceSpec, v *View, arbiter *Arbiter, seen map[string]*DeviceMember) (*Plan, error) {
	return planner.AddDevice(s, v.inner(), arbiter, seen)
}

// PlanNoDevice plans that a running cluster loses its quorum device. The host of the device
// is not asked. If hostGone is set, it is dead for good, and the cluster need not have
// quorum: no other node can have the vote of the device. The error, if any, is Problems.
//
// The device leaves corosync.conf before its daemons are stopped. The other way round, the
// last node that is left would lose quorum in between.
func PlanNoDevice(hostGone bool, v *View) (*Plan, error) {
	return planner.RemoveDevice(hostGone, v.inner())
}

// PlanExpected plans that a partition expects another number of votes. It is
// the only partition, or the one of the node that was asked for. The error, if
// any, is Problems.
//
// votequorum refuses a number below the votes that are present. While it is
// quorate, it also refuses a number so high that quorum would be lost. (See
// exec/votequorum.c, message_handler_req_lib_votequorum_setexpected, since
// 2.4.6 and 3.0.4.) Both are checked here for all versions.
func PlanExpected(votes int, v *View) (*Plan, error) { return planner.Expected(votes, v.inner()) }

// History reads from the nodes of v which configurations the cluster has had,
// the newest first. For the last 50 operations of clusterctl, a node keeps the
// file that it had when the operation began.
func History(ctx context.Context, v *View, nodes map[string]Node) ([]ConfVersion, error) {
	return planner.History(ctx, v.inner(), nodes)
}

// FindVersion returns the version that an admin means by its Label. The
// config_version is enough if only one file has it.
func FindVersion(all []ConfVersion, label string) (*ConfVersion, error) {
	return planner.FindVersion(all, label)
}

// PlanRestore plans that a running cluster returns to an earlier configuration,
// by the rules of PlanConf. restart allows changes that need a restart of
// corosync.
func PlanRestore(was *ConfVersion, restart bool, v *View) (*Plan, error) {
	return planner.Restore(was, restart, v.inner())
}

// PlanRotate plans that a running cluster changes its key. The error, if any,
// is Problems.
//
// Every node gets the new key beside the old one, and then in its place. One
// reload makes all members take it. Each member first decrypts with both keys,
// then encrypts with the new one, and then drops the old one (exec/cfg.c of
// corosync 3.1, message_handler_req_exec_cfg_reconfig_crypto). A member whose
// reload fails breaks the ring for all. So everything that a reload reads is
// tested on every node first. The change is refused unless every node can be
// reached: none may be left behind with the old key.
//
// The members do not wait for each other. A member that reads its files a
// moment later misses what the others already send with the new key. Its own
// message to change over then waits behind the messages that it missed. It asks
// for those only at the fifth token (miss_count_const). By then the others have
// dropped the old key, with which it still sends. So the configuration that
// comes with the key makes members ask at the first token. One more reload
// resets that.
//
// If a member falls out all the same, it has the new key too. It returns on its
// own after the token timeout and the consensus timeout. The plan waits for the
// member. Going back to the old key would separate the members once more.
func PlanRotate(key []byte, v *View) (*Plan, error) { return planner.RotateKey(key, v.inner()) }

// PlanLinkAdd plans to add a link to a running cluster. One write gives every node its
// address, and a name if it has none. With knet one reload activates the link, and all
// members must then be connected on it. A second ring of corosync 2 needs a stop and start
// of all nodes.
func PlanLinkAdd(s LinkChange, v *View) (*Plan, error) { return planner.AddLink(s, v.inner()) }

// PlanLinkRemove plans to remove a link from a running cluster. Another link must connect
// all members meanwhile.
func PlanLinkRemove(s LinkChange, v *View) (*Plan, error) { return planner.RemoveLink(s, v.inner()) }

// PlanLinkSet plans to give a link of a running cluster other addresses, another port or
// another priority.
//
// corosync cannot move a knet link. One reload removes the link and a second one adds it
// again, while another link connects all members. If no other link does, the plan adds a
// temporary link on the new addresses. The old addresses then go only after the new ones
// have worked. A new priority alone takes one reload. Links of other transports need a stop
// and start of all nodes.
func PlanLinkSet(s LinkChange, v *View) (*Plan, error) { return planner.SetLink(s, v.inner()) }

// PlanRestart plans a restart of corosync on one node after the other, and of
// its companions there. Each node is a member again before the next one
// is stopped. Nodes on which corosync does not run are left alone. A plan
// without steps means that it runs on none of them.
func PlanRestart(s ServiceSpec, v *View) (*Plan, error) { return planner.Restart(s, v.inner()) }

// PlanEnable plans that corosync starts at boot, or no longer does. The same
// goes for its companions that are installed. A plan without steps means that
// nothing has to change.
func PlanEnable(s ServiceSpec, v *View, enable bool) (*Plan, error) {
	return planner.Enable(s, v.inner(), enable)
}

// PlanSeparate plans that a node leaves a running cluster and can be used on
// its own afterwards. It leaves as with PlanDelete. The state that corosync and
// pacemaker keep of the cluster is set aside too, as if the node had never been
// in one. newKey is the authkey that the remaining nodes change to. The error,
// if any, is Problems.
func PlanSeparate(name string, newKey []byte, v *View) (*Plan, error) {
	return planner.Separate(name, newKey, v.inner())
}

// LeftToDo lists what only the admin can do after a node was separated. It is
// about the things that the node and the cluster still share.
func LeftToDo(node string, v *View) []string { return planner.LeftToDo(node, v.inner()) }

// LeftToDoBy is LeftToDo with completed commands.
func LeftToDoBy(node string, v *View, complete CompleteCommand) []string {
	return planner.LeftToDoBy(node, v.inner(), complete)
}

// PlanStart plans the start of nodes. A plan without steps means that all of
// them run already.
func PlanStart(s ServiceSpec, v *View) (*Plan, error) { return planner.Start(s, v.inner()) }

// PlanStop plans the stop of nodes. A plan without steps means that none of
// them runs.
//
// A node may be stopped if the others keep quorum, and if the stop does not make
// anything fence the node. Both are checked here (the second by checkFencingAtStop).
// Both are checked again right before the stop: the votes by guardStop in package operation,
// fencing by the operations that checkBeforeStop adds.
func PlanStop(s ServiceSpec, v *View) (*Plan, error) { return planner.Stop(s, v.inner()) }

// PlanSync plans that every reached node gets the cluster's corosync.conf and
// key. This is for nodes that were down during a change, and for files that
// were changed by hand. key is the cluster's authkey.
//
// If all members run that configuration already, only files are put in place.
// Otherwise one reload, under a new config_version, makes them run it. A plan
// without steps means that all nodes are equal.
func PlanSync(s SyncSpec, v *View, key []byte) (*Plan, error) { return planner.Sync(s, v.inner(), key) }

// SyncKey reads the authkey that all nodes are to have. It comes from the
// running members, or from the node whose file is right. The result is nil if
// there is no key.
func SyncKey(ctx context.Context, s SyncSpec, v *View, nodes map[string]Node) ([]byte, error) {
	return planner.SyncKey(ctx, s, v.inner(), nodes)
}

// CheckCluster begins a check of the cluster's own nodes and links.
func CheckCluster(s CheckSpec, v *View) *Check { return netcheck.OfCluster(s, v.inner()) }

// Networks reads the networks of all nodes, in the order of the view.
func Networks(ctx context.Context, v *View, nodes map[string]Node) []NodeNetwork {
	return network.ReadAll(ctx, v.inner(), nodes)
}

// PlanNetwork plans a change of one interface on each node.
func PlanNetwork(s NetworkChange, v *View, networks []NodeNetwork) (*Plan, error) {
	return network.PlanChange(s, v.inner(), networks)
}

// PlanNetworkFile plans to give nodes a whole new file.
func PlanNetworkFile(s NetworkFile, v *View, networks []NodeNetwork) (*Plan, error) {
	return network.PlanFile(s, v.inner(), networks)
}

// CheckNetworks finds what is wrong with the networks of the nodes: faults in each file, and
// what only the machines show. A node that was not read, or that has another program for its
// network, has one finding that says so.
func CheckNetworks(v *View, all []NodeNetwork) []NetworkFinding { return network.Check(v.inner(), all) }

// PlanIPv6 plans to turn IPv6 on or off, now and at each start. It is turned off only if nothing
// uses it. So all nodes try that at once.
func PlanIPv6(s IPv6Change, v *View, networks []NodeNetwork) (*Plan, error) {
	return network.PlanIPv6(s, v.inner(), networks)
}

// Diagnose finds out why a cluster is unhealthy. Its nodes must have been examined. The
// most likely cause comes first. Problems that follow from a cause become its evidence. The
// result is empty if nothing is wrong.
func Diagnose(v *View) []Cause { return doctor.Diagnose(v.inner()) }

// PlanFix plans the fix of a cause that Diagnose found in v. nodes are the connected nodes
// of v.
func PlanFix(ctx context.Context, c *Cause, v *View, nodes map[string]Node) (*Plan, error) {
	return doctor.PlanFix(ctx, c, v.inner(), nodes)
}

// PlanMend plans the repair of a cluster in which corosync runs nowhere because it refuses
// the corosync.conf of every node. All nodes get the file that lastGood returns, and all
// are started. Nodes that start keep running even if others fail. The error, if any, is
// Problems.
func PlanMend(v *View) (*Plan, error) { return doctor.PlanMend(v.inner()) }
