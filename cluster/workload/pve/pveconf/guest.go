package pveconf

import (
	"cmp"
	"path"
	"regexp"
	"strings"

	"clusterctl/cluster/format/hosts"
)

// GuestNumber returns the VMID in the path of a guest's configuration.
func GuestNumber(file string) string { return strings.TrimSuffix(path.Base(file), ".conf") }

// GuestFileName matches the file name of a guest's configuration.
var GuestFileName = regexp.MustCompile(`^\d+\.conf$`)

// CompareGuestIDs orders guests by their numbers, as Proxmox VE lists them.
func CompareGuestIDs(a, b string) int {
	_, a, _ = strings.Cut(a, ":")
	_, b, _ = strings.Cut(b, ":")
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

// GuestIDOf returns ct:200 for lxc/200.conf, and "" for a file that is no guest's configuration.
func GuestIDOf(file string) string {
	dir, base := path.Split(file)
	kind := map[string]string{"qemu-server/": "vm:", "lxc/": "ct:"}[dir]
	if kind == "" || !GuestFileName.MatchString(base) {
		return ""
	}
	return kind + strings.TrimSuffix(base, ".conf")
}

// GuestID matches the IDs of guests. Remedies have them in commands.
var GuestID = regexp.MustCompile(`^[a-z]+:[0-9]+$`)

// GuestPath matches the path of a guest's configuration below /etc/pve.
var GuestPath = regexp.MustCompile(`^nodes/([\w.-]+)/(qemu-server|lxc)/(\d+)\.conf$`)

// GuestFile is the configuration of a guest in a Database.
type GuestFile struct {
	Path   string // such as nodes/n1/lxc/200.conf
	Home   string // the node in whose directory it is
	Number string
	ID     string // such as ct:200
}

// ParseGuestPath reads a path below /etc/pve, such as nodes/n1/lxc/200.conf.
func ParseGuestPath(file string) (g GuestFile, isGuest bool) {
	match := GuestPath.FindStringSubmatch(file)
	if match == nil {
		return GuestFile{}, false
	}
	return GuestFile{Path: file, Home: match[1], Number: match[3], ID: GuestIDOf(match[2] + "/" + match[3] + ".conf")}, true
}

// WithNumber returns the file that the guest has under another VMID.
func (g GuestFile) WithNumber(number string) GuestFile {
	g, _ = ParseGuestPath(path.Dir(g.Path) + "/" + number + ".conf")
	return g
}

// Tool returns the command that manages the guest: qm or pct.
func (g GuestFile) Tool() string {
	if strings.HasPrefix(g.ID, "ct:") {
		return "pct"
	}
	return "qm"
}

// Firewall returns the path of the guest's firewall rules.
func (g GuestFile) Firewall() string { return "firewall/" + g.Number + ".fw" }

// Volume is a disk, a CD or a mount point of a guest.
type Volume struct {
	Storage string // "" for a path or the CD drive of the node
	Name    string // as in the file, such as local:iso/debian.iso

	IsCD       bool
	IsShared   bool // the admin says that all nodes have this path
	IsSmall    bool // cloud-init's drive or the state of a TPM, which move without --with-local-disks
	InSnapshot bool
	IsUnused   bool // it is detached

	SkipsReplication bool

	Content string // the content type that its storage must allow
}

// GuestAt returns a guest such as vm:100 on a node. The result has no Path.
func GuestAt(id, name string) GuestFile {
	_, number, _ := strings.Cut(id, ":")
	return GuestFile{ID: id, Number: number, Home: hosts.FirstLabel(name)}
}
