package op

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
)

// The kinds of Op for Pacemaker.
const (
	KindForgetNode     Kind = "forget"
	KindAwaitPacemaker Kind = "online"
	KindAwaitIdle      Kind = "idle"
	KindSetMaintenance Kind = "maintain"
	KindRestoreStandby Kind = "standby"
	KindPresetStandby  Kind = "presetstandby"
	KindQuickElection  Kind = "deadtime"
	KindRenumberCIB    Kind = "cibids"
	KindForgetOnDisk   Kind = "cibforget"

	KindDeletePacemakerSecrets Kind = "pcmksecrets"
)

var pacemakerKinds = table{
	KindForgetNode:     {file: "pacemaker.sh", isIrreversible: true, committed: "the nodes are no longer in the cluster"},
	KindAwaitPacemaker: {file: "pacemaker.sh", flags: NeedsPacemaker},
	KindAwaitIdle:      {file: "pacemaker.sh", limit: moveLimit, checkName: checkWait, flags: AwaitsIdle},
	KindSetMaintenance: {file: "pacemaker.sh"},
	KindRestoreStandby: {file: "pacemaker.sh", flags: NeedsPacemaker},
	KindPresetStandby:  {file: "pacemaker.sh"},
	KindQuickElection:  {file: "pacemaker.sh"},
	KindRenumberCIB:    {file: "pacemaker.sh", checkName: checkIDPairs},
	KindForgetOnDisk:   {file: "pacemaker.sh", isIrreversible: true, committed: "the nodes are no longer in the cluster"},

	KindDeletePacemakerSecrets: {file: "secrets.sh", flags: RevokesAccess},
}

// DeletePacemakerSecrets deletes pcsd's tokens for other nodes, and the authkey of Pacemaker that MoveAside has renamed.
func DeletePacemakerSecrets() Op { return Op{Kind: KindDeletePacemakerSecrets} }

// ForgetNode makes pacemaker forget a node.
func ForgetNode(name string, id uint32) Op { return Op{Kind: KindForgetNode, Name: name, N: id} }

// ForgetOnDisk is ForgetNode where Pacemaker is stopped. It edits the CIB's file.
func ForgetOnDisk(name string, id uint32) Op { return Op{Kind: KindForgetOnDisk, Name: name, N: id} }

// AwaitPacemaker waits until Pacemaker has joined the other nodes.
func AwaitPacemaker() Op { return Op{Kind: KindAwaitPacemaker} }

// AwaitIdle waits until pacemaker has joined and is idle. It must be the first operation of its act.
func AwaitIdle(w crm.Wait) Op { return Op{Kind: KindAwaitIdle, Name: w.String()} }

// WaitOf returns the argument of AwaitIdle.
func WaitOf(o Op) (crm.Wait, error) { return crm.ParseWait(o.Name) }

func checkWait(words string) error {
	_, err := crm.ParseWait(words)
	return err
}

// SetMaintenance switches Pacemaker's maintenance mode on or off.
func SetMaintenance(isOn bool) Op { return Op{Kind: KindSetMaintenance, Name: onOrOff(isOn)} }

// RestoreStandby switches standby on or off, if PCMK_node_start_state has overridden it at Pacemaker's start.
func RestoreStandby(isOn bool) Op { return Op{Kind: KindRestoreStandby, Name: onOrOff(isOn)} }

// PresetStandby switches standby on or off for another node, which is a corosync member and has yet to start Pacemaker.
func PresetStandby(id uint32, isOn bool) Op {
	return Op{Kind: KindPresetStandby, Name: onOrOff(isOn), N: id}
}

// QuickElection shortens the wait for the first DC of a new cluster. Switched on, it gives a stopped Pacemaker that has no CIB
// an empty one with a short dc-deadtime. Switched off, it deletes that setting, for which Pacemaker must have joined.
func QuickElection(isOn bool) Op { return Op{Kind: KindQuickElection, Name: onOrOff(isOn)} }

// RenumberCIB replaces node ids in the CIB of a stopped Pacemaker. ids has the new id for each old one.
func RenumberCIB(ids map[uint32]uint32) Op {
	var pairs []string
	for _, old := range slices.Sorted(maps.Keys(ids)) {
		pairs = append(pairs, fmt.Sprintf("%d=%d", old, ids[old]))
	}
	return Op{Kind: KindRenumberCIB, Name: strings.Join(pairs, " ")}
}

var checkIDPairs = matching(regexp.MustCompile(`^[0-9]+=[0-9]+( [0-9]+=[0-9]+)*$`), "node ids")
