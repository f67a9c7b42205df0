package pveconf

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// IsForNode reports whether a storage's list of nodes, if it has one, includes this one. Proxmox VE ignores that of local.
func (e Entry) IsForNode(hostname string) bool {
	nodes := SplitList(e.Text("nodes"))
	isItself := func(name string) bool { return node.IsHostname(hostname, name) }
	return len(nodes) == 0 || e.ID == LocalStorage || slices.ContainsFunc(nodes, isItself)
}

// BaseStorage returns the storage that has the volume on which this one is built, as LVM may be on iSCSI, or "".
func (e Entry) BaseStorage() string {
	id, _, _ := strings.Cut(e.Text("base"), ":")
	return id
}

// IsShared reports whether several machines can use a storage.
func (e Entry) IsShared() bool {
	return slices.Contains(ShareableTypes, e.Kind) || StorageOptions(e)["shared"] != ""
}

var (
	// SharedTypes are the types of storage that Proxmox VE treats as shared, even if their entry does not say so (Storage/Plugin.pm).
	SharedTypes = []string{"nfs", "cifs", "glusterfs", "cephfs", "rbd", "iscsi", "iscsidirect", "zfs", "pbs", "nvmeof"}
	// ShareableTypes are all types that several machines can use. drbd needs a plugin, and esxi is only a source of imports.
	ShareableTypes = slices.Concat(SharedTypes, []string{"drbd", "esxi"})
)

// StorageOptions returns the options of a storage in one spelling, without its list of nodes.
func StorageOptions(e Entry) map[string]string {
	options := e.Options()
	delete(options, "nodes")
	for key, value := range options {
		options[key] = cmp.Or(value, "1")
	}
	for _, offByDefault := range []string{"shared", "disable", "snapshot-as-volume-chain"} {
		if !IsTrue(options[offByDefault]) {
			delete(options, offByDefault)
		}
	}
	if content, isSet := options["content"]; isSet {
		options["content"] = strings.Join(slices.Sorted(slices.Values(SplitList(content))), ",")
	}
	return options
}

// StorageContent returns the options of a storage in a form that is equal for equal storage.
func StorageContent(e Entry) string { return JoinOptions(StorageOptions(e)) }

// LocalPlace returns what a node must have to use a local storage, as the arguments of find_place in joining_look.sh.
// The place is "" for other storage, and for a directory that Proxmox VE creates on its own.
func (e Entry) LocalPlace() (kind, place string) {
	options := StorageOptions(e)
	mount := options["is_mountpoint"]
	switch {
	case e.IsShared() || e.ID == LocalStorage || options["disable"] != "":
	case e.Kind == "lvm":
		return e.Kind, options["vgname"]
	case e.Kind == "lvmthin":
		return e.Kind, options["vgname"] + "/" + options["thinpool"]
	case e.Kind == "zfspool":
		return e.Kind, options["pool"]
	case IsTrue(mount):
		return "mount", path.Clean(options["path"])
	case path.IsAbs(mount):
		return "mount", path.Clean(mount)
	case e.Kind == "btrfs", options["create-base-path"] == "0", options["mkdir"] == "0":
		return "directory", options["path"]
	}
	return "", ""
}

// MayBeMountedByHand reports whether a storage is a directory that may be on a server, although its entry does not say so.
func (e Entry) MayBeMountedByHand() bool { return e.Kind == "dir" && e.ID != LocalStorage }

// IsSamePlace reports whether two entries have the same volumes, wherever they are mounted and whoever logs in.
func (e Entry) IsSamePlace(other Entry) bool {
	if e.Kind != other.Kind {
		return false
	}
	a, b := StorageLocation(e), StorageLocation(other)
	ignored := []string{
		"shared", "mountpoint", "username", "domain", "port", "encryption-key", "master-pubkey", "portals", "managed-multipath",
	}
	if directory := e.diskDirectory(); directory != "" && directory == other.diskDirectory() {
		ignored = append(ignored, "content-dirs", "snapshot-as-volume-chain") // each would list the other's disks
	}
	if slices.Contains(ShareableTypes, e.Kind) {
		ignored = append(ignored, "path")
	}
	for _, key := range ignored {
		delete(a, key)
		delete(b, key)
	}
	return maps.Equal(a, b)
}

// MayBeSamePlace is IsSamePlace if the servers are the same. One server can have several addresses, and two can have equal
// exports or iSCSI targets.
func (e Entry) MayBeSamePlace(other Entry) bool {
	anywhere := func(e Entry) Entry { return e.WithValue("server", "").WithValue("portal", "") }
	return anywhere(e).IsSamePlace(anywhere(other))
}

// narrowContent has the content types into which pve-storage 9.1.17 and later divide a generic one.
var narrowContent = map[string][]string{"images": {"vm-vol", "vm-state"}, "rootdir": {"ct-vol"}}

// GenericContent returns the content type that includes the given one.
func GenericContent(content string) string {
	for generic, narrow := range narrowContent {
		if slices.Contains(narrow, content) {
			return generic
		}
	}
	return content
}

// AllowsContent reports whether the content types of a storage include the given one.
func AllowsContent(allowed []string, content string) bool {
	if narrow, isGeneric := narrowContent[content]; isGeneric && len(lists.Without(narrow, allowed)) == 0 {
		return true
	}
	return slices.Contains(allowed, content) || slices.Contains(allowed, GenericContent(content))
}

// diskDirectory returns the subdirectory in which a storage keeps the disks of guests, or "" if it takes none.
func (e Entry) diskDirectory() string {
	content := lists.Map(SplitList(cmp.Or(e.Text("content"), "images")), GenericContent)
	if !slices.Contains(content, "images") && !slices.Contains(content, "rootdir") {
		return ""
	}
	for _, override := range SplitList(e.Text("content-dirs")) {
		if directory, isForDisks := strings.CutPrefix(override, "images="); isForDisks {
			return path.Clean(directory)
		}
	}
	return "images"
}

// DiffersInChains reports whether only one of two entries keeps snapshots as volume chains. Proxmox VE cannot change that
// option, because it would no longer find the existing snapshots.
func (e Entry) DiffersInChains(other Entry) bool {
	return StorageOptions(e)["snapshot-as-volume-chain"] != StorageOptions(other)["snapshot-as-volume-chain"]
}

// StorageLocation returns the options that say which storage an entry means.
func StorageLocation(e Entry) map[string]string {
	options := StorageOptions(e)
	maps.DeleteFunc(options, func(key, _ string) bool { return slices.Contains(storageTuning, key) })
	if slices.Contains(ShareableTypes, e.Kind) {
		delete(options, "shared")
	}
	for _, key := range []string{"path", "export", "subdir"} {
		if options[key] != "" {
			options[key] = path.Clean(options[key])
		}
	}
	if options["mountpoint"] == "/"+options["pool"] {
		delete(options, "mountpoint")
	}
	return options
}

// JoinOptions returns the options as key=value words, sorted by key.
func JoinOptions(options map[string]string) string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(options)) {
		words = append(words, key+"="+options[key])
	}
	return strings.Join(words, " ")
}

// storageTuning lists the options that have no bearing on where a storage finds its volumes. Any other option has.
var storageTuning = []string{
	"content", "disable", "prune-backups", "maxfiles", "max-protected-backups", "bwlimit", "preallocation", "format", "sparse",
	"blocksize", "mkdir", "create-base-path", "create-subdirs", "is_mountpoint", "options", "smbversion", "fingerprint", "krbd",
	"nocow", "saferemove", "saferemove_throughput", "saferemove-stepsize", "on-volume-remove", "fast-io-fail-tmo",
}

// CephKeyringOf returns the file below /etc/pve that has the key of a Ceph storage.
func CephKeyringOf(storage string) string { return "priv/ceph/" + storage + ".keyring" }

// CephConfOf returns the file in which QEMU finds the path of an external RBD storage's keyring (CephConfig.pm,
// ceph_create_configuration).
func CephConfOf(storage string) string { return "priv/ceph/" + storage + ".conf" }
