package op

import (
	"regexp"
	"strings"

	"clusterctl/internal/howto"
)

// The kinds of Op for renaming a node.
const (
	KindSetHostname          Kind = "hostname"
	KindCheckHostname        Kind = "keptname"
	KindEditCIB              Kind = "editcib"
	KindMoveNodeDirectory    Kind = "rehome"
	KindRenewNodeCertificate Kind = "nodecert"
	KindDropOldName          Kind = "dropname"
)

var renameKinds = table{
	KindSetHostname:          {file: "rename.sh", limit: pveLimit, checkName: checkHostNames, flags: StopsPmxcfs},
	KindCheckHostname:        {file: "rename.sh", checkName: checkHostNames, remedy: nameRemedy},
	KindEditCIB:              {file: "rename.sh", limit: pveLimit, checkName: checkHostNames},
	KindMoveNodeDirectory:    {file: "rename.sh", limit: pveLimit, checkName: checkRehoming},
	KindRenewNodeCertificate: {file: "rename.sh", limit: pveLimit},
	KindDropOldName:          {file: "rename.sh", checkName: checkNamePair},
}

var nameRemedy = howto.Join(
	howto.Step("Restore the host name with hostnamectl set-hostname, and check /etc/hosts"),
	howto.Step("Disable anything that changes the host name or /etc/hosts at boot, such as cloud-init"))

// SetHostname gives the running system a host name, and restarts what Proxmox VE runs under another.
func SetHostname(name string) Op { return Op{Kind: KindSetHostname, Name: name} }

// CheckHostname fails unless the running system still has this host name. It warns of another domain.
func CheckHostname(name string) Op { return Op{Kind: KindCheckHostname, Name: name} }

// EditCIB makes the edits with this hash: see crm.Edits. Then it drops a node's name from Pacemaker's caches, unless that is "".
func EditCIB(edits, staleName string) Op {
	return Op{Kind: KindEditCIB, Blob: edits, Name: staleName}
}

// NodeNameOf returns the name that SetHostname, CheckHostname, EditCIB, ForgetNode, PurgeNodeDirectory or the Op of a
// Transfer was given.
func NodeNameOf(o Op) string { return o.Name }

// MoveNodeDirectory gives the guests and files of /etc/pve/nodes/FROM to TO, also in HA's status. staying are files of
// guests, such as lxc/200.conf.
func MoveNodeDirectory(from, to string, staying []string) Op {
	return Op{Kind: KindMoveNodeDirectory, Name: join(append([]string{from, to}, staying...))}
}

// RenewNodeCertificate lets Proxmox VE make the node's certificate and ssh_known_hosts again.
func RenewNodeCertificate() Op { return Op{Kind: KindRenewNodeCertificate} }

// DropOldName replaces a node's name in what pcs and Proxmox VE keep on each node. With replacesStatistics, the
// statistics of the new name have only just begun, and those of the old one replace them.
func DropOldName(from, to string, replacesStatistics bool) Op {
	return Op{Kind: KindDropOldName, Name: from + " " + to, N: oneIf(replacesStatistics)}
}

// NamesOf returns the old and the new name of MoveNodeDirectory or DropOldName.
func NamesOf(o Op) (from, to string) {
	from, rest, _ := strings.Cut(o.Name, " ")
	to, _, _ = strings.Cut(rest, " ")
	return from, to
}

// StayingFilesOf returns the files that MoveNodeDirectory leaves.
func StayingFilesOf(o Op) []string {
	words := strings.Fields(o.Name)
	return words[min(2, len(words)):]
}

// The Ops of a rename put names into paths and into programs for sed.
const plainName = `\w[\w.-]*`

var (
	checkHostNames = matching(regexp.MustCompile(`^(`+plainName+`)?$`), "node names")
	checkNamePair  = matching(regexp.MustCompile(`^`+plainName+` `+plainName+`$`), "node names")
	checkRehoming  = matching(regexp.MustCompile(`^\w[\w-]* \w[\w-]*( (qemu-server|lxc)/\d+\.conf)*$`), "node names")
)
