package problem

// Code names a kind of problem. Scripts rely on the codes, so codes may be added but never
// changed or removed.
type Code string

// Class says what a Code means for the whole run.
type Class int

// The classes of codes.
const (
	Refused     Class = iota // the request cannot be carried out in the present state
	Usage                    // the request itself is wrong
	Unreachable              // a node cannot be reached
	Finding                  // status or check found a fault
)

// Codes of problems. CodeTable has their meanings.
const (
	CodeFailed Code = "failed"

	CodeUsage          Code = "usage"
	CodeTimeout        Code = "timeout"
	CodeBadName        Code = "bad-name"
	CodeBadNodeSpec    Code = "bad-node-spec"
	CodeBadLink        Code = "bad-link"
	CodeBadID          Code = "bad-nodeid"
	CodeBadVotes       Code = "bad-votes"
	CodeBadOption      Code = "bad-option"
	CodeBadFile        Code = "bad-cluster-file"
	CodeDuplicate      Code = "duplicate"
	CodeNoSuchNode     Code = "no-such-node"
	CodeNoSuchVersion  Code = "no-such-version"
	CodeNeedsRestart   Code = "needs-restart"
	CodeNeedsYes       Code = "needs-yes"
	CodeBadPath        Code = "bad-path"
	CodeNotSet         Code = "not-set"
	CodeConfFile       Code = "conf-file"
	CodeConfEdit       Code = "conf-edit"
	CodeConfErrors     Code = "conf-errors"
	CodeNoCluster      Code = "no-cluster"
	CodeUnevenLinks    Code = "uneven-links"
	CodeMixedFamily    Code = "mixed-families"
	CodeAddress        Code = "address"
	CodeResolve        Code = "resolve"
	CodeLoopback       Code = "loopback"
	CodeHostname       Code = "hostname"
	CodeSameMachine    Code = "same-machine"
	CodeExists         Code = "cluster-exists"
	CodeDifferent      Code = "cluster-differs"
	CodeOtherCluster   Code = "other-cluster"
	CodeLiveMember     Code = "live-member"
	CodeLeftToDo       Code = "left-to-do"
	CodeBadBackup      Code = "bad-backup"
	CodeAfterRestore   Code = "after-restore"
	CodeSBDTimeout     Code = "sbd-timeout"
	CodeKeyExists      Code = "key-exists"
	CodeNotInstalled   Code = "not-installed"
	CodeNoSystemd      Code = "no-systemd"
	CodeNotRoot        Code = "not-root"
	CodeVersion        Code = "version"
	CodeVersionMix     Code = "version-mix"
	CodeMulticastName  Code = "multicast-name"
	CodeClock          Code = "clock"
	CodeDiskFull       Code = "disk-full"
	CodeLayout         Code = "layout"
	CodePmxcfs         Code = "pmxcfs"
	CodeGuests         Code = "guests"
	CodeOwnSettings    Code = "own-settings"
	CodeLogin          Code = "login"
	CodeLeftover       Code = "leftover"
	CodeMigration      Code = "migration"
	CodeSharedStore    Code = "shared-storage"
	CodeUnusable       Code = "unusable"
	CodeHalfDone       Code = "half-done"
	CodeHAOff          Code = "ha-off"
	CodeHADisarmed     Code = "ha-disarmed"
	CodeHAMaintenance  Code = "ha-maintenance"
	CodeHAGuest        Code = "ha-guest"
	CodeHARule         Code = "ha-rule"
	CodeNoReplica      Code = "no-replica"
	CodeHATimeout      Code = "ha-timeout"
	CodeHeld           Code = "held"
	CodeQuorum         Code = "quorum"
	CodeFence          Code = "fence"
	CodeUnmanaged      Code = "unmanaged"
	CodeFenced         Code = "fenced"
	CodeCannotFence    Code = "cannot-fence"
	CodeCannotRun      Code = "cannot-run"
	CodeLeftMove       Code = "leftover-move"
	CodeDrained        Code = "drained"
	CodePacemaker      Code = "pacemaker"
	CodeResource       Code = "resource"
	CodeNoSuccessor    Code = "no-successor"
	CodeNotSurvived    Code = "not-survived"
	CodePowerLoss      Code = "power-loss"
	CodeCannotFailOver Code = "cannot-fail-over"
	CodeOwnQuorum      Code = "own-quorum"
	CodeUnreadSetting  Code = "unread-setting"
	CodeNotKnown       Code = "not-known"
	CodeOutsideSystemd Code = "outside-systemd"
	CodeStep           Code = "step"
	CodeNotFormed      Code = "not-formed"
	CodeOutcome        Code = "outcome-unknown"
	CodeDevice         Code = "quorum-device"
	CodeOwed           Code = "owed"
	CodeOffline        Code = "offline"
	CodeOnline         Code = "not-offline"
	CodeParked         Code = "parked"
	CodeLast           Code = "last-node"
	CodeNoRunning      Code = "not-running"
	CodeChanged        Code = "changed"
	CodeFinished       Code = "finished"
	CodeKeyUnused      Code = "key-unused"
	CodeKeyElsewhere   Code = "key-elsewhere"
	CodeNameInUse      Code = "name-in-use"
	CodeNameAtBoot     Code = "name-at-boot"
	CodeAddressAtBoot  Code = "address-at-boot"
	CodeAddressInUse   Code = "address-in-use"
	CodeSearchFailed   Code = "search-failed"
	CodeLockout        Code = "firewall-lockout"
	CodeNotNeeded      Code = "accept-unused"
	CodeNameTaken      Code = "name-taken"
	CodeJournal        Code = "journal"
	CodePackages       Code = "packages"
	CodeNewRelease     Code = "new-release"
	CodeCeph           Code = "ceph"
	CodeNetwork        Code = "network"

	CodeUnreachable Code = "unreachable"
	CodeNotTheNode  Code = "other-machine"
	CodeAuth        Code = "auth"
	CodeHostKey     Code = "host-key"
	CodeFacts       Code = "facts"

	CodeNotQuorate    Code = "not-quorate"
	CodePartition     Code = "partition"
	CodeAbsent        Code = "absent"
	CodeInactive      Code = "inactive"
	CodeCorosync      Code = "corosync-failed"
	CodeConfigInvalid Code = "config-invalid"
	CodeConfigDrift   Code = "config-drift"
	CodeConfigPending Code = "config-pending"
	CodeWatchdog      Code = "watchdog"
	CodeVersionDrift  Code = "version-drift"
	CodeKeyDrift      Code = "key-drift"
	CodeKeyOwed       Code = "key-owed"
	CodeUnknownMember Code = "unknown-member"
	CodeLinkDown      Code = "link-down"
	CodeExpected      Code = "expected-votes"
	CodeDeviceSilent  Code = "device-silent"
	CodeUnfinished    Code = "unfinished"
	CodeRunning       Code = "operation-running"
	CodeEditedConfig  Code = "not-this-cluster"

	CodeReinstalled Code = "reinstalled"
	CodeOldAddress  Code = "old-address"
	CodeBehind      Code = "node-behind"
	CodeAhead       Code = "node-ahead"
	CodeDisabled    Code = "disabled"
	CodeMasked      Code = "masked"
	CodeKeyMode     Code = "key-readable"
	CodeKeyMissing  Code = "key-missing"
	CodeFirewall    Code = "firewall"
	CodeIfaceDown   Code = "interface-down"
	CodeNoCarrier   Code = "no-carrier"
	CodeNoAddr      Code = "address-missing"
	CodeWrongNode   Code = "address-elsewhere"
	CodeMTU         Code = "mtu"
	CodeNames       Code = "names-differ"
	CodeHung        Code = "hung"
	CodeWaiting     Code = "waiting"
	CodeUnscheduled Code = "not-scheduled"
	CodePort        Code = "port-blocked"
	CodeLoss        Code = "packet-loss"
	CodeLatency     Code = "latency"
	CodeMulticast   Code = "multicast"
	CodeUnmeasured  Code = "unmeasured"
	CodeBond        Code = "bond-mode"
	CodeInterfaces  Code = "interfaces"
	CodeShared      Code = "shared-interface"
	CodeMemory      Code = "memory"

	CodeTwoNode      Code = "two-node"
	CodeNotRestored  Code = "not-restored"
	CodeNoAnswer     Code = "no-answer"
	CodeCannotStart  Code = "cannot-start"
	CodeKnetPlugin   Code = "knet-plugin"
	CodeCsync2       Code = "csync2-hosts"
	CodeNotWritable  Code = "not-writable"
	CodeManaged      Code = "managed-file"
	CodeNeighbour    Code = "arp-entry"
	CodeRoute        Code = "route"
	CodeCertificate  Code = "certificate"
	CodeBondDegraded Code = "bond-degraded"
	CodeNextCorosync Code = "next-corosync"
	CodeAutoUpdates  Code = "automatic-updates"
)

// CodeInfo is one row of CodeTable.
type CodeInfo struct {
	Code    Code
	Class   Class
	Meaning string
}

// CodeTable lists every Code with its meaning. docs/codes.md is made from it.
func CodeTable() []CodeInfo {
	return []CodeInfo{
		{CodeFailed, Refused, "something failed that has no code of its own"},
		{CodeUsage, Usage, "a command line that cannot be understood"},
		{CodeTimeout, Refused, "the time given with --timeout has passed; as a warning: what happens when that of --within has"},
		{CodeBadName, Usage, "a cluster or node name that cannot be used"},
		{CodeBadNodeSpec, Usage, "a node argument that cannot be understood, or an unknown key in it"},
		{CodeBadLink, Usage, "a link number over 7, or a link address or network that cannot be understood"},
		{CodeBadID, Usage, "a node id outside 1..65535"},
		{CodeBadVotes, Usage, "votes that are negative or no number"},
		{CodeBadOption, Usage, "an option value that cannot be used, or options that exclude each other"},
		{CodeBadFile, Usage, "a mistake in the cluster file of apply; the message begins with its line and column"},
		{CodeDuplicate, Usage, "the same name, id or address given twice"},
		{CodeNoSuchNode, Usage, "a node that is not in the cluster's nodelist"},
		{CodeNoSuchVersion, Usage, "a version of corosync.conf that is not kept on the nodes"},
		{CodeNeedsRestart, Refused, "a change of corosync.conf that a reload does not bring into effect"},
		{CodeNeedsYes, Usage, "the command asks for confirmation, and there is no terminal to ask on"},
		{CodeBadPath, Usage, "a path or key that corosync.conf does not have, or a value that the key does not take"},
		{CodeNotSet, Refused, "a key that is not set in corosync.conf"},
		{CodeConfFile, Refused, "a file that cannot be read or written, or is no corosync.conf"},
		{CodeConfEdit, Refused, "a change that cannot be made in this corosync.conf"},
		{CodeConfErrors, Refused, "corosync.conf has errors that stand in the way, or the change would make some"},
		{CodeNoCluster, Refused, "no cluster was named, and none is found here"},
		{CodeUnevenLinks, Refused, "links that are not the same on all nodes"},
		{CodeMixedFamily, Refused, "a link with IPv4 on one node and IPv6 on another"},
		{CodeAddress, Refused, "an address that the node does not have, or a network in which it has none or several"},
		{CodeResolve, Refused, "a name that does not resolve to exactly one address of the node"},
		{CodeLoopback, Refused, "a name that resolves to a loopback address only"},
		{CodeHostname, Refused, "a node name that is not the machine's own name"},
		{CodeSameMachine, Refused, "two node names that reach one machine"},
		{CodeExists, Refused, "the cluster exists already"},
		{CodeJournal, Refused, "an operation that cannot be resumed or undone: its journal is damaged, differs between nodes, or is a newer clusterctl's"},
		{CodeNetwork, Refused, "the interfaces of a node cannot be changed like this"},
		{CodeNameInUse, Refused, "a resource, a mount, the next boot or the login depends on the name that a node would lose"},
		{CodeNameAtBoot, Refused, "something sets a node's host name or writes its /etc/hosts at boot, such as cloud-init"},
		{CodeAddressAtBoot, Refused, "NetworkManager or netplan will not, or may not, give a node its ring address at the next boot"},
		{CodeAddressInUse, Refused, "a resource, a mount, the next boot or the login depends on an address that a node would lose"},
		{CodeSearchFailed, Refused, "the search for an old name or address failed or timed out on a node"},
		{CodeLockout, Refused, "with the new addresses, Proxmox VE's firewall would lock out this computer or other nodes"},
		{CodeNotNeeded, Refused, "as a warning: a word of --accept that covers nothing"},
		{CodeNameTaken, Refused, "a cluster name that stands for another cluster in this account"},
		{CodeDifferent, Refused, "the cluster exists already and is not as asked"},
		{CodeOtherCluster, Refused, "a node that carries the configuration of another cluster"},
		{CodeLiveMember, Refused, "a node that is still a running member, of this cluster or another"},
		{CodeLeftToDo, Refused, "something is left that only the admin can do, such as pcs host auth for a new node"},
		{CodeBadBackup, Refused, "a backup that is damaged, truncated, too large or not of clusterctl, or that cannot be decrypted"},
		{CodeAfterRestore, Finding, "what restore leaves to the admin, such as starting resources and guests"},
		{CodeSBDTimeout, Finding, "a timeout of sbd is too short for corosync's token timeout"},
		{CodeKeyExists, Refused, "a node that carries a cluster key, or a key file that is there already"},
		{CodeNotInstalled, Refused, "a needed program is not installed on the node"},
		{CodeCeph, Refused, "Ceph cannot do without the daemons of a node now, or cannot be asked"},
		{CodePackages, Refused, "a package cannot be installed: it is held, its source is missing, or the package manager has failed"},
		{CodeNewRelease, Refused, "an upgrade would install a new release of the distribution, of Proxmox VE or of Ceph"},
		{CodeNoSystemd, Refused, "the node is not run by systemd"},
		{CodeNotRoot, Refused, "the login on the node is not root, and --sudo was not given"},
		{CodeVersion, Refused, "a corosync version that cannot do what is asked, or a pacemaker that is too old to join"},
		{CodeVersionMix, Refused, "versions of corosync, or feature sets of pacemaker, that differ between nodes"},
		{CodeMulticastName, Refused, "with multicast, what else in the network would disturb the cluster"},
		{CodeClock, Refused, "clocks that are apart"},
		{CodeDiskFull, Refused, "no room for the configuration and the journal on a node"},
		{CodeLayout, Refused, "nodes of Proxmox VE and others in one cluster, or a command for Proxmox VE on another cluster"},
		{CodePmxcfs, Refused, "Proxmox VE's cluster file system does not run, or cannot be written"},
		{CodeGuests, Refused, "a node of Proxmox VE has guests that would be shut down, cannot move, or would lose their configuration"},
		{CodeOwnSettings, Finding, "a machine that joins Proxmox VE loses settings that only its own /etc/pve has"},
		{CodeLogin, Refused, "an SSH login to a node of Proxmox VE fails or would be lost, or an invitation cannot be used"},
		{CodeLeftover, Refused, "what a node that left leaves behind in /etc/pve"},
		{CodeMigration, Refused, "what Proxmox VE's datacenter.cfg says of migration does not do what it seems to"},
		{CodeSharedStore, Refused, "storage that a node which is separated would share with the cluster"},
		{CodeUnusable, Finding, "a member lacks files, a valid certificate or a service that Proxmox VE needs"},
		{CodeHalfDone, Finding, "the manual join, removal or separation of a Proxmox VE node has stopped midway"},
		{CodeHAOff, Finding, "HA of Proxmox VE does not run on a node, and is started at boot there or on others"},
		{CodeHADisarmed, Finding, "HA of Proxmox VE is disarmed: it fences no node, and recovers no guest"},
		{CodeHAMaintenance, Finding, "a node of Proxmox VE is in HA maintenance mode"},
		{CodeHAGuest, Finding, "an HA guest of Proxmox VE is frozen, has failed, or keeps pve-ha-lrm from stopping"},
		{CodeHARule, Finding, "Proxmox VE's HA ignores a rule, because it conflicts with others or cannot be met"},
		{CodeNoReplica, Refused, "a replicated guest of Proxmox VE may move to a node without a current replica"},
		{CodeHATimeout, Refused, "corosync's token timeout and consensus are too long for the watchdog of Proxmox VE's HA"},
		{CodeHeld, Refused, "another operation holds a node"},
		{CodeQuorum, Refused, "a step that would cost the cluster its quorum"},
		{CodeFence, Refused, "something on the node would fence it for what is asked"},
		{CodeUnmanaged, Refused, "resources that pacemaker does not stop or move: they are unmanaged, blocked or in maintenance mode"},
		{CodeFenced, Refused, "pacemaker has fenced a node during the operation, or waits for the fencing of an unclean node"},
		{CodeCannotFence, Finding, "fencing is enabled, but pacemaker has no working fence device for a node, or has failed to fence one"},
		{CodeCannotRun, Finding, "all nodes are in standby, or no node may run a resource of pacemaker"},
		{CodeLeftMove, Finding, "a cli-ban or cli-prefer constraint is left from a move of a resource"},
		{CodeDrained, Finding, "upgrade, reboot or stop --poweroff has left a node in standby"},
		{CodePacemaker, Refused, "pacemaker has failed, does not answer, has not joined or still knows a removed node"},
		{CodeResource, Refused, "a resource of pacemaker has failed, or it is unknown what happens to it"},
		{CodeNotSurvived, Refused, "the cluster may not survive a failure"},
		{CodePowerLoss, Finding, "a node that loses power cannot be fenced, because its fence device loses power with it"},
		{CodeCannotFailOver, Refused, "the node that would take over a resource lacks something that the resource needs"},
		{CodeOwnQuorum, Refused, "a service with a quorum of its own, such as Galera, may lose it although corosync keeps quorum"},
		{CodeUnreadSetting, Refused, "a setting whose effect on a failover clusterctl does not know"},
		{CodeNotKnown, Refused, "a check has failed, or a failover depends on something that cannot be foreseen"},
		{CodeNoSuccessor, Refused, "no other node can take over a promoted resource, such as the primary of a database"},
		{CodeStep, Refused, "a step failed on a node"},
		{CodeNotFormed, Refused, "the nodes did not form one cluster in time"},
		{CodeOutcome, Unreachable, "the connection was lost during a step: whether it was carried out is not known"},
		{CodeDevice, Refused, "a quorum device stands in the way"},
		{CodeOwed, Refused, "a node that is offline does not get the change, and must get it before it is started"},
		{CodeOffline, Refused, "a node that is down is left out, or is removed without being stopped and locked out"},
		{CodeOnline, Refused, "--offline was given for a node that answers"},
		{CodeParked, Refused, "a node is parked"},
		{CodeLast, Refused, "no node would be left"},
		{CodeChanged, Refused, "someone else has changed a node or a file since clusterctl read it"},
		{CodeFinished, Refused, "the operation that was to be undone had been finished"},
		{CodeKeyUnused, Refused, "the cluster does not encrypt, so that it has no key to change"},
		{CodeKeyElsewhere, Refused, "the cluster's key is not in the file that clusterctl changes"},
		{CodeNoRunning, Refused, "corosync does not run where it is needed"},
		{CodeUnreachable, Unreachable, "a node does not answer"},
		{CodeNotTheNode, Unreachable, "the addresses of a node lead to other machines"},
		{CodeAuth, Unreachable, "a node does not accept the login"},
		{CodeHostKey, Unreachable, "a node's host key is unknown or has changed"},
		{CodeFacts, Unreachable, "a node was reached but could not be examined"},
		{CodeNotQuorate, Finding, "no partition has quorum"},
		{CodePartition, Finding, "the active nodes are not all in one membership"},
		{CodeAbsent, Finding, "a configured node is not a member"},
		{CodeInactive, Finding, "corosync is not running on a node"},
		{CodeCorosync, Finding, "corosync failed on a node, or does not answer"},
		{CodeConfigInvalid, Finding, "a corosync.conf is missing or corosync would refuse it"},
		{CodeConfigDrift, Finding, "the nodes do not have the same corosync.conf"},
		{CodeWatchdog, Finding, "HA's watchdog is about to reset a node that is without quorum"},
		{CodeConfigPending, Finding, "a node does not run what its corosync.conf or authkey says"},
		{CodeVersionDrift, Finding, "members run different config_versions"},
		{CodeKeyDrift, Finding, "the nodes do not have the same authkey"},
		{CodeKeyOwed, Finding, "the authkey is still the one that a removed node has"},
		{CodeUnknownMember, Finding, "a member that corosync.conf does not list"},
		{CodeLinkDown, Finding, "a link between two members is down"},
		{CodeExpected, Finding, "the expected votes are not what the file says"},
		{CodeDeviceSilent, Finding, "the quorum device does not vote on a node, or something can keep it from voting"},
		{CodeUnfinished, Finding, "an operation was interrupted and is neither finished nor undone"},
		{CodeRunning, Finding, "an operation is going on"},
		{CodeEditedConfig, Finding, "a machine is not in the nodelist, or a node has the default corosync.conf or another cluster's"},
		{CodeReinstalled, Finding, "a node was reinstalled: it has nothing of the cluster"},
		{CodeOldAddress, Finding, "corosync uses an address that the name in corosync.conf no longer stands for"},
		{CodeBehind, Finding, "a node came up with an older corosync.conf than the others run, and so exited or stays apart"},
		{CodeAhead, Finding, "a node has a newer corosync.conf than the cluster runs: after a start of all nodes the others would end"},
		{CodeDisabled, Finding, "corosync starts at boot on some nodes, and not on others"},
		{CodeMasked, Finding, "corosync's unit is masked on a node, so that it cannot be started"},
		{CodeKeyMode, Finding, "others than root can read the authkey"},
		{CodeKeyMissing, Finding, "a node has no authkey, or one that corosync does not take"},
		{CodeFirewall, Finding, "a packet filter keeps corosync's packets away from a node"},
		{CodeIfaceDown, Finding, "the interface with a node's address on a link is down"},
		{CodeNoCarrier, Finding, "the interface with a node's address on a link has no carrier: a cable, or what it ends in"},
		{CodeNoAddr, Finding, "a node does not have the address that corosync.conf gives it on a link"},
		{CodeWrongNode, Finding, "the address that corosync.conf gives a node is on another node"},
		{CodeMTU, Finding, "packets of the size that an interface sends do not get through, or interfaces of a link differ in it"},
		{CodeNames, Finding, "a name of a ring address stands for different addresses on different nodes"},
		{CodeHung, Finding, "corosync's process is there and does nothing"},
		{CodeWaiting, Finding, "votes are enough, and corosync waits until all nodes have been there once (wait_for_all)"},
		{CodeUnscheduled, Finding, "corosync did not get processor time for long enough to lose its token"},
		{CodePort, Finding, "what one node sends to the UDP port of a link on another does not get there"},
		{CodeLoss, Finding, "packets are lost between two nodes"},
		{CodeLatency, Finding, "packets take too long between two nodes"},
		{CodeMulticast, Finding, "multicast, which the transport needs, does not get from one node to another"},
		{CodeUnmeasured, Finding, "something that could not be measured"},
		{CodeInterfaces, Finding, "the node's /etc/network/interfaces has a fault; `net check` shows all"},
		{CodeBond, Finding, "a link goes over a bond in a mode that does not work well with corosync"},
		{CodeShared, Finding, "a link shares its network interface with other traffic, or with another link"},
		{CodeMemory, Finding, "there is little memory left, and corosync locks what it uses"},
		{CodeTwoNode, Finding, "with two voting nodes, one failure can cause a split brain or reset the node that survives"},
		{CodeNotRestored, Refused, "a rollback ended, and the cluster is not as it was before"},
		{CodeNoAnswer, Finding, "a tool on a node is missing, failed or timed out, so part of the node's state is unknown"},
		{CodeOutsideSystemd, Finding, "corosync is running on a node, but systemd did not start it"},
		{CodeCannotStart, Refused, "corosync could not start again on a node, so it is not stopped there"},
		{CodeKnetPlugin, Refused, "a node lacks the knet plugin for crypto_model or knet_compression_model"},
		{CodeCsync2, Refused, "the host list of csync2, which crmsh uses, differs from the nodelist or cannot be read"},
		{CodeNotWritable, Refused, "a file that has to be replaced is a mount point, immutable, read-only or no plain file"},
		{CodeManaged, Finding, "configuration management, such as Ansible or Puppet, also writes corosync.conf"},
		{CodeNeighbour, Finding, "a node has a wrong ARP or neighbour entry for another node"},
		{CodeRoute, Finding, "a node has no route to another node, or one through the wrong interface"},
		{CodeCertificate, Finding, "the arbiter and a node do not trust the same certificate authority"},
		{CodeNextCorosync, Finding, "a setting with which the next release of corosync does not start"},
		{CodeAutoUpdates, Finding, "automatic package updates may restart corosync"},
		{CodeBondDegraded, Finding, "a bond has a port without carrier, or no LACP partner"},
	}
}

// Class returns the class of c; an unknown code is Refused.
func (c Code) Class() Class {
	for _, i := range CodeTable() {
		if i.Code == c {
			return i.Class
		}
	}
	return Refused
}
