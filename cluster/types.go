package cluster

import (
	"clusterctl/cluster/access/contacts"
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/network"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pve"
)

// The requests and results of a Client. Each is defined in the package of its subject, which
// also documents its fields: go doc clusterctl/cluster/change/planner DeleteSpec

// View is a cluster as it was found: its configuration and its nodes.
type View view.View

// inner returns the View as the internal packages know it.
func (v *View) inner() *view.View { return (*view.View)(v) }

// ViewNode is one node of a View.
type ViewNode = view.Node

// NodeSpec is a node as an admin names it for create and add:
// NAME[,key=value]... with the keys that ParseNode knows.
type NodeSpec = machine.NodeSpec

// LinkSpec is one --link: the network or the interface from which each node's address is picked.
type LinkSpec = machine.LinkSpec

// Contacts is the folder in which clusterctl keeps an ssh_config for each cluster that it knows.
// An AddressBook keeps these files right.
type Contacts = contacts.Folder

// Migration describes how Proxmox VE moves guests from node to node.
type Migration = pve.Migration

// MigrationSpec is a requested change of Migration. An empty field leaves the value as it
// is.
type MigrationSpec = pve.MigrationSpec

// DeviceStatus is the state of a quorum device. Its JSON is that of `qdevice status -o json`.
type DeviceStatus = status.Device

// DeviceState says where a quorum device votes.
type DeviceState = status.DeviceState

// DeviceNode is the quorum device as one node sees it.
type DeviceNode = status.DeviceNode

// DeviceArbiter is the host of a quorum device.
type DeviceArbiter = status.DeviceArbiter

// LinkInfo is a link, or ring, of a cluster as all of its nodes see it.
type LinkInfo = status.LinkInfo

// LinkNode is a node's end of a link.
type LinkNode = status.LinkNode

// LinkPeer is the state of a link from one node to another.
type LinkPeer = status.LinkPeer

// NodeConf is the corosync.conf of one node, beside the configuration that corosync there
// runs.
type NodeConf = status.NodeConf

// ConfValues is what the nodes of a cluster have at one path of corosync.conf.
type ConfValues = status.ConfValues

// ConfDiff says how the nodes' files differ from the cluster's, and from what corosync runs.
type ConfDiff = status.ConfDiff

// ConfCheck is what is wrong with the corosync.conf of the nodes.
type ConfCheck = status.ConfCheck

// Peers holds the state of a node's link to each of the other nodes, by name:
// connected, disconnected or unknown. Its JSON is an object.
type Peers = status.Peers

// Status is the state of a cluster, combined from the reports of all its nodes. Its JSON is
// that of `status -o json`.
type Status = status.Status

// StatusCluster has the settings of the whole cluster.
type StatusCluster = status.Cluster

// StatusQuorum is the quorum state as the largest quorate partition sees it. If no
// partition is quorate, it is that of the largest one.
type StatusQuorum = status.Quorum

// StatusDevice is the quorum device in short. DeviceStatus has the rest.
type StatusDevice = status.DeviceSummary

// StatusNode is the state of one node.
type StatusNode = status.Node

// StatusPmxcfs is the state of Proxmox VE's cluster file system on a node.
type StatusPmxcfs = status.Pmxcfs

// StatusLink is one link of a node, with its state to each other node.
type StatusLink = status.Link

// AddSpec is everything that add, or join, was asked for.
type AddSpec planner.AddSpec

// ConfSpec is a change of the corosync.conf of a running cluster.
type ConfSpec = planner.ConfSpec

// DeleteSpec is what delnode was asked for.
type DeleteSpec = planner.DeleteSpec

// DeviceSpec is what qdevice add was asked for.
type DeviceSpec = planner.DeviceSpec

// ConfVersion is a corosync.conf that a cluster has or had.
type ConfVersion = planner.ConfVersion

// LinkChange is the request of link add, link remove and link set.
type LinkChange = planner.LinkChange

// ServiceSpec is what start, stop, restart, enable or disable was asked for.
type ServiceSpec = planner.ServiceSpec

// GuestOptions are the part of a request that says what becomes of Proxmox VE's guests outside HA.
type GuestOptions = risk.GuestOptions

// CreateSpec is everything that create was asked for.
type CreateSpec = planner.CreateSpec

// SyncSpec is what conf sync was asked for.
type SyncSpec = planner.SyncSpec

// Program is a clusterctl binary that is copied to nodes to measure their network.
type Program = netcheck.Program

// CheckSpec is the request of the command check.
type CheckSpec = netcheck.Spec

// Fitness is the result of a check. Its JSON is that of `check -o json`.
type Fitness = netcheck.Result

// Path is a link from one node to another. A value that could not be measured is nil, or 0
// for the MTU.
type Path = netcheck.Path

// Check is a check in progress.
type Check = netcheck.Check

// ArbiterPath is the way from a node to corosync-qnetd on the host of the quorum device. A
// time that could not be measured is nil.
type ArbiterPath = netcheck.ArbiterPath

// NodeNetwork is how the interfaces of a node are configured, and how they are now.
type NodeNetwork = network.Host

// Device is a network interface of a node as it is now.
type Device = network.Device

// NetworkAction is what a NetworkChange does with the interface.
type NetworkAction = network.Action

// NetworkChange is the request of net add, net set and net remove. What is not given stays
// as it is, or is as usual for a new interface.
//
// In Network, each node gets the host part of its address on link 0. If Network is an address,
// all nodes get that. With RemoveInterface, only the addresses in Network go. Ports are then
// the interfaces that take the place of the removed one in its bridge or bond.
type NetworkChange = network.Change

// NetworkFile is the request of net apply.
type NetworkFile = network.File

// NetworkFinding is a fault in the network of a node. Its remedy may have commands as data: see
// problem.CompleteCommands.
type NetworkFinding = network.Finding

// IPv6State says whether a node has IPv6, and what uses it.
type IPv6State = network.IPv6State

// IPv6Change is the request of net ipv6.
type IPv6Change = network.IPv6Change

// Cause is one thing to fix in an unhealthy cluster, with its evidence. Its JSON is that of
// `doctor -o json`. Code is one of CodeTable or, if the content of corosync.conf is the
// cause, one of corosyncconf's.
type Cause = doctor.Cause

// The states of a quorum device.
const (
	DeviceNone    = status.DeviceNone
	DeviceVotes   = status.DeviceVotes
	DevicePartial = status.DevicePartial
	DeviceSilent  = status.DeviceSilent
	DeviceUnknown = status.DeviceUnknown
)

// The actions of a NetworkChange.
const (
	AddInterface    = network.AddInterface
	SetInterface    = network.SetInterface
	RemoveInterface = network.RemoveInterface
)

// Files on the nodes.
const (
	PurgedDir      = pve.PurgedDir
	InterfacesPath = network.InterfacesPath
	PendingPath    = network.PendingPath
	IPv6Path       = network.IPv6Path
)

// MaxLink is the highest link number.
const MaxLink = view.MaxLink
