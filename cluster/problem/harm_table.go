package problem

// HarmInfo is one row of HarmTable.
type HarmInfo struct {
	Kind    HarmKind
	Code    Code
	Subject string // what follows the code in a word of --accept; "" if the code stands alone
	Meaning string
}

// HarmTable lists every kind of harm that each code can stand for, by kind. help accept is made from it, and a test
// compares it with the source code.
func HarmTable() []HarmInfo {
	return []HarmInfo{
		{LostData, CodeDiverged, "NODE|GUEST", "changes in one copy of /etc/pve are overwritten"},
		{LostData, CodeGuestBackups, "GUEST", "a guest's backups end, or are pruned sooner"},
		{LostData, CodeGuestID, "GUEST", "a guest's backups may be pruned under its old id"},
		{LostData, CodeGuests, "GUEST|VOLUME", "a guest is killed, or its disk may be deleted"},
		{LostData, CodeNoReplica, "GUEST", "a guest moves without its latest data"},
		{LostData, CodeNoSuccessor, "RESOURCE", "no standby can take over a promoted resource"},
		{LostData, CodeNotKnown, "ID", "whether backups or data survive is unknown"},
		{LostData, CodeOwnSettings, "NODE", "a node loses settings that only it has"},
		{LostData, CodeTimeout, "", "--within kills what has not stopped in time"},
		{LostData, CodeVersion, "NODE", "another Proxmox VE release may drop settings"},

		{SecondQuorum, CodeOnline, "NODE", "a node taken for dead is up, and may have quorum"},
		{SecondQuorum, CodeNotQuorate, "", "nodes are removed while there is no quorum"},
		{SecondQuorum, CodeOffline, "NODE", "apply removes a node that may still be running"},
		{SecondQuorum, CodeOwed, "NODE", "a node that misses the change could get quorum"},
		{SecondQuorum, CodeSecondQuorum, "NODE|CAUSE", "a second partition could get quorum"},

		{RunsTwice, CodeFence, "NODE", "a node that runs work could not be fenced"},
		{RunsTwice, CodeGuests, "GUEST|NODE", "two nodes could start the same guest"},
		{RunsTwice, CodeHADisarmed, "", "HA is disarmed, so it does not guard its guests"},
		{RunsTwice, CodeLeftover, "NAME", "a node takes over another machine's guests"},
		{RunsTwice, CodeLeftToDo, "UNIT", "a resource's unit also starts at boot"},
		{RunsTwice, CodeNoAnswer, "NODE", "what a node starts at boot is unknown"},
		{RunsTwice, CodeOnline, "NODE", "a node taken for dead is up, and may run work"},
		{RunsTwice, CodeOwed, "NODE", "a node that misses the change runs work alone"},
		{RunsTwice, CodeUnmanaged, "RESOURCE", "an unmanaged resource keeps running"},

		{Outage, CodeAddressAtBoot, "NODE", "a ring address may be missing after a reboot"},
		{Outage, CodeAddressInUse, "ID|FILE", "something still needs the old address"},
		{Outage, CodeCannotFailOver, "RESOURCE", "the resource cannot start on its new node"},
		{Outage, CodeCannotFence, "NODE", "a failed node cannot be fenced (whatif)"},
		{Outage, CodeCeph, "NODE", "Ceph daemons no longer get the cluster's files"},
		{Outage, CodeConfigPending, "", "an edit that is not loaded could split nodes"},
		{Outage, CodeLockout, "", "the firewall would block the new addresses"},
		{Outage, CodeGuests, "GUEST|CAUSE", "a guest is shut down, stranded or cut off"},
		{Outage, CodeHAGuest, "GUEST", "HA may not move or recover a guest"},
		{Outage, CodeHARule, "RULE", "HA ignores a rule for a guest (whatif)"},
		{Outage, CodeHostname, "NODE", "only corosync gets the node's new name"},
		{Outage, CodeInterfaces, "NODE", "the interfaces file gets new errors"},
		{Outage, CodeMasked, "UNIT@NODE", "a unit that was masked on purpose starts"},
		{Outage, CodeMemory, "NODE", "the other nodes lack memory for the guests"},
		{Outage, CodeNameAtBoot, "TOOL|FILE", "the next boot restores the old host name"},
		{Outage, CodeNameInUse, "ID|FILE", "something still needs the old name"},
		{Outage, CodeNeedsRestart, "", "all resources stop while corosync restarts"},
		{Outage, CodeNoSuccessor, "RESOURCE", "whether a standby can take over is unknown"},
		{Outage, CodeNotKnown, "ID", "whether the work comes back is unknown"},
		{Outage, CodeNotSurvived, "ID", "by design, a failure is not survived (whatif)"},
		{Outage, CodeOwed, "NODE", "a node that misses the change disturbs others"},
		{Outage, CodeOwnQuorum, "RESOURCE", "a service such as Galera loses its own quorum"},
		{Outage, CodePacemaker, "NODE", "the state of the node's resources is unknown"},
		{Outage, CodePowerLoss, "NODE", "a node without power cannot be fenced (whatif)"},
		{Outage, CodeQuorum, "NODE", "the node loses quorum"},
		{Outage, CodeResource, "RESOURCE", "no other node can run the resource"},
		{Outage, CodeSearchFailed, "NODE", "uses of the old name or address may be missed"},
		{Outage, CodeUnreadSetting, "SETTING", "the setting's effect on a failover is unknown"},

		{Reset, CodeConfigInvalid, "short-token", "a brief delay gets a node fenced or reset"},
		{Reset, CodeFence, "NODE", "the command could get the node fenced or reset"},
		{Reset, CodeFenced, "NODE", "Pacemaker fences a node that is unclean"},
		{Reset, CodeNameInUse, "RESOURCE", "a resource fails to stop under the new name"},
		{Reset, CodeOwed, "NODE", "sbd resets a node that misses the change"},
		{Reset, CodeSBDTimeout, "", "sbd times out before corosync has recovered"},
		{Reset, CodeTwoNode, "", "after the next failure, HA or diskless sbd (two-node:sbd) resets the surviving nodes"},

		{ExposedAccess, CodeConfigInvalid, "unencrypted", "a new file turns encryption off"},
		{ExposedAccess, CodeGuestRights, "GUEST|USER", "users or tokens gain rights to a guest"},
		{ExposedAccess, CodeGuests, "firewall", "guest firewalls are off during a rename"},
		{ExposedAccess, CodeKeyMode, "", "the key goes into a world-readable file"},
		{ExposedAccess, CodeLeftover, "NAME", "a node takes over another machine's keys"},
		{ExposedAccess, CodeLogin, "NODE", "root access outlasts a node's membership"},
		{ExposedAccess, CodeMasked, "UNIT@NODE", "a masked service accepts logins again"},
	}
}

// HarmKinds returns the kinds of harm that the code accepts as a word of its own.
func (c Code) HarmKinds() []HarmKind {
	var kinds []HarmKind
	for _, h := range HarmTable() {
		if h.Code == c {
			kinds = append(kinds, h.Kind)
		}
	}
	return kinds
}
