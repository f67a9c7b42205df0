package op

import "strings"

// The kinds of Op for files.
const (
	KindPutFile          Kind = "put"
	KindWriteFile        Kind = "write"
	KindStageFile        Kind = "stage"
	KindUnstageFile      Kind = "unstage"
	KindCheckPendingFile Kind = "pending"
	KindTestConf         Kind = "test"
	KindSwapFile         Kind = "swap"
	KindRollBackFile     Kind = "unswap"
	KindMoveAside        Kind = "aside"
	KindRestoreFile      Kind = "restore"
	KindNoteOldKey       Kind = "owe"
	KindNoteKeyVersion   Kind = "keyversion"
	KindNoteUsedIDs      Kind = "ids"
)

var fileKinds = table{
	KindPutFile:          {file: "file_ops.sh", flags: InstallsFile, effect: ReplacesConf},
	KindWriteFile:        {file: "file_ops.sh"},
	KindStageFile:        {file: "file_ops.sh"},
	KindUnstageFile:      {file: "file_ops.sh"},
	KindCheckPendingFile: {file: "file_ops.sh"},
	KindTestConf:         {file: "file_ops.sh"},
	KindSwapFile:         {file: "file_ops.sh", effect: ReplacesConf},
	KindRollBackFile:     {file: "file_ops.sh", flags: RestoresFile, effect: ReplacesConf},
	KindMoveAside:        {file: "file_ops.sh", effect: RemovesConf},
	KindRestoreFile:      {file: "file_ops.sh", flags: RestoresFile, effect: ReplacesConf},
	KindNoteOldKey:       {file: "file_ops.sh"},
	KindNoteKeyVersion:   {file: "file_ops.sh"},
	KindNoteUsedIDs:      {file: "file_ops.sh"},
}

// The places on a node that Ops know by themselves.
const (
	ConfPath       = "/etc/corosync/corosync.conf"
	KeyPath        = "/etc/corosync/authkey"
	JournalDir     = "/var/lib/clusterctl"
	PendingKeyPath = JournalDir + "/keyowed"
	KeyVersionPath = JournalDir + "/keyversion"
)

// Absent stands for the hash of a file that does not exist.
const Absent = "absent"

// File is a file that a plan puts on nodes: its content, and where it goes.
//
// There are two ways to install it. Stage writes it beside the old file and tests it, and
// then Swap puts it in place. Put does both at once. The old file becomes Path.bak.
type File struct{ Path, mode, Hash string }

// NewFile returns the file whose content has this hash in the plan. mode is octal, as for chmod. It applies to keys
// and to new files. Other files keep their permissions: see write_replacement in script/install.sh.
func NewFile(path, mode, hash string) File { return File{path, mode, hash} }

// Replace is Put that refuses unless the old file has the hash old.
func (f File) Replace(old string) Op {
	return Op{Kind: KindPutFile, Path: f.Path, Blob: f.Hash, Base: old, Mode: f.mode}
}

// Put installs the file, unless someone else has changed the old one since the operation began.
func (f File) Put() Op { return Op{Kind: KindPutFile, Path: f.Path, Blob: f.Hash, Mode: f.mode} }

// Test lets corosync test the file, which need not be on the node yet.
func (f File) Test() Op { return Op{Kind: KindTestConf, Path: f.Path, Blob: f.Hash} }

// Stage writes the file beside the old one, and lets corosync test it. old is the hash of
// the old one. If old is "", any file may be there.
func (f File) Stage(old string) Op {
	return Op{Kind: KindStageFile, Path: f.Path, Blob: f.Hash, Base: old, Mode: f.mode}
}

// Write is Stage without the test, for a file that is no corosync.conf.
func (f File) Write(old string) Op {
	return Op{Kind: KindWriteFile, Path: f.Path, Blob: f.Hash, Base: old, Mode: f.mode}
}

// Swap puts a file in place that Stage or Write has written.
func (f File) Swap(old string) Op {
	return Op{Kind: KindSwapFile, Path: f.Path, Blob: f.Hash, Base: old}
}

// Unstage removes what Stage or Write has written.
func (f File) Unstage() Op { return UnstageFile(f.Path) }

// TakeBack replaces the file by the one with the hash old, if the file is still in place.
// If old is "", the file from when the operation began comes back.
func (f File) TakeBack(old string) Op {
	return Op{Kind: KindRollBackFile, Path: f.Path, Blob: old, Base: f.Hash}
}

// TestInstalledConf lets corosync test the node's corosync.conf as it is.
func TestInstalledConf() Op { return Op{Kind: KindTestConf, Path: ConfPath} }

// CheckPendingFile refuses if path.new has neither the hash seen, which may be Absent, nor the hash planned.
func CheckPendingFile(path, seen, planned string) Op {
	return Op{Kind: KindCheckPendingFile, Path: path, Blob: planned, Base: seen}
}

// UnstageFile removes path.new.
func UnstageFile(path string) Op { return Op{Kind: KindUnstageFile, Path: path} }

// UnappliedSuffix ends the name of a file that SetStagedAside has renamed.
const UnappliedSuffix = ".unapplied"

// SetStagedAside renames path.new to path.unapplied, if it has this hash. An earlier file of that name gets a number.
func SetStagedAside(path, hash string) Op {
	return Op{Kind: KindUnstageFile, Path: path, Blob: hash, Name: "aside"}
}

// DropUnapplied removes path.unapplied, if it has this hash.
func DropUnapplied(path, hash string) Op {
	return Op{Kind: KindUnstageFile, Path: path, Blob: hash, Name: "applied"}
}

// ProtectKey lets only root read the key, which must have this hash.
func ProtectKey(hash string) Op {
	return Op{Kind: KindPutFile, Path: KeyPath, Blob: hash, Base: hash, Mode: "0400"}
}

// MoveAside renames a file or a directory to path.bak.
func MoveAside(path string) Op { return Op{Kind: KindMoveAside, Path: path} }

// RestoreFile makes a file, with its .new and .bak, what it was when the operation began.
func RestoreFile(path string) Op { return Op{Kind: KindRestoreFile, Path: path} }

// RestoreUnlessUsed is RestoreFile, but does nothing if the unit was started meanwhile and
// runs with the file.
func RestoreUnlessUsed(path, unit string) Op {
	return Op{Kind: KindRestoreFile, Path: path, Unit: unit}
}

// RestorePendingFile is RestoreFile for path.new alone.
func RestorePendingFile(path string) Op {
	return Op{Kind: KindRestoreFile, Path: path, Name: "pending"}
}

// RestoresOnlyPending reports whether RestorePendingFile has made the Op.
func RestoresOnlyPending(o Op) bool { return o.Kind == KindRestoreFile && o.Name == "pending" }

// NoteOldKey remembers that nodes which have left still have the key with this hash.
func NoteOldKey(hash string, nodes []string) Op {
	return Op{Kind: KindNoteOldKey, Path: PendingKeyPath, Blob: hash, Name: strings.Join(nodes, " ")}
}

// KeyHoldersOf returns the nodes of NoteOldKey.
func KeyHoldersOf(o Op) []string { return strings.Fields(o.Name) }

// NoteKeyVersion remembers the config_version with which the cluster began to use the key with this hash.
func NoteKeyVersion(hash string, version uint64) Op {
	return Op{Kind: KindNoteKeyVersion, Path: KeyVersionPath, Blob: hash, Version: version}
}

// NoteUsedIDs remembers the highest node id and config_version that a cluster has used.
func NoteUsedIDs(cluster string, highestID uint32, version uint64) Op {
	return Op{Kind: KindNoteUsedIDs, Name: cluster, N: highestID, Version: version}
}

// ClusterOf returns the cluster of NoteUsedIDs or InstallCertificate.
func ClusterOf(o Op) string { return o.Name }
