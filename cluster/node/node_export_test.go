package node

import (
	"clusterctl/cluster/node/script"
	"clusterctl/quorum"
)

// CmapOf is what a node has of corosync's cmap when that was read: each key's
// value, and the members' versions.
func CmapOf(out []byte) (func(key string) (quorum.Value, bool), map[ID]uint64, error) {
	var a AnswerCache
	var r Runtime
	var err error
	r.Cmap, r.common, err = a.splitCmap(out)
	return r.CmapValue, r.memberVersions(), err
}

// Knocks tells which of n nodes, by their index, the one with index i sends a packet to.
func Knocks(i, n int) (to []int) {
	for j := range n {
		if j != i && isPair(i, j, n) {
			to = append(to, j)
		}
	}
	return to
}

// FactsScript reads what a node is, DoctorScript its symptoms, RuntimeScript
// what corosync says there, and ChangeScript changes it.
var (
	FactsScript   = script.Named("facts_pacemaker.sh") + script.Named("facts_pve.sh") + script.Named("facts.sh")
	DoctorScript  = script.Named("doctor.sh")
	RuntimeScript = script.Named("runtime.sh")
	ChangeScript  = script.Functions("unit_ops.sh", "qdevice.sh", "pacemaker.sh", "ha.sh", "pmxcfs_service.sh", "file_ops.sh", "corosync.sh", "reach.sh")
)

// EquipmentScript reads what a machine has before it becomes a node, and PrepareScript
// changes it.
var EquipmentScript, PrepareScript = script.Named("equipment.sh"), script.Functions("prepare.sh")

// ParseRuntime makes a Runtime of what RuntimeScript prints; nil where corosync does not run.
func ParseRuntime(out []byte) (*Runtime, error) {
	sec, err := ParseSections(out)
	if _, runs := sec["quorum"]; err != nil || !runs {
		return nil, err
	}
	return parseRuntime(&AnswerCache{}, sec), nil
}

// ParseLinkStats reads what script/links.sh prints.
func ParseLinkStats(out []byte) ([]LinkStat, error) {
	sec, err := ParseSections(out)
	if err != nil {
		return nil, err
	}
	return parseLinkStats(sec)
}

// For tests of what nodes remember.
var ParseUsedIDs = parseUsedIDs

// SectionsScript has the functions with which all scripts write their answers. BondsScript reads the bonds.
var SectionsScript, BondsScript = script.Named("sections.sh"), script.Named("bonds.sh")
