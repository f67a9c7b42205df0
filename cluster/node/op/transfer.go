package op

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"

	"clusterctl/internal/howto"
)

// The kinds of Op by which a machine of Proxmox VE brings its guests into a cluster.
const (
	KindImportGuests    Kind = "importguests"
	KindWithdrawGuests  Kind = "withdrawguests"
	KindCheckTransfer   Kind = "checktransfer"
	KindSaveOwnGuests   Kind = "saveguests"
	KindReturnOwnGuests Kind = "returnguests"
)

var transferKinds = table{
	KindImportGuests:    {file: "transfer.sh", limit: 2 * pveLimit, checkName: checkNodeDirectory},
	KindWithdrawGuests:  {file: "transfer.sh", limit: 2 * pveLimit, checkName: checkNodeDirectory, flags: NeedsQuorum, remedy: withdrawRemedy},
	KindCheckTransfer:   {file: "transfer.sh", checkName: checkNodeDirectory},
	KindSaveOwnGuests:   {file: "transfer.sh", checkName: checkNodeDirectory},
	KindReturnOwnGuests: {file: "transfer.sh", checkName: checkNodeDirectory},
}

var withdrawRemedy = howto.If("If the cluster has no quorum, bring back its missing members. " +
	"If they have failed for good, lower the votes with pvecm expected")

// Each of these Ops takes the machine's directory in /etc/pve/nodes, and the hash of its encoded Transfer.

// ImportGuests writes the files and entries of a Transfer into the cluster's /etc/pve. It overwrites nothing, except
// for a ChangedList that is still as planned, and an OldLoginKey.
func ImportGuests(home, hash string) Op { return Op{Kind: KindImportGuests, Name: home, Blob: hash} }

// HandToHA is an ImportGuests at the end of a join that puts guests under HA. If it fails, the operation stays open,
// because only its journal still has the HA resources.
func HandToHA(home, hash string) Op { return Op{Kind: KindImportGuests, Name: home, Blob: hash, N: 1} }

// WithdrawGuests undoes ImportGuests, and removes what the machine has added by joining. It keeps copies in purged/ in JournalDir.
func WithdrawGuests(home, hash string) Op {
	return Op{Kind: KindWithdrawGuests, Name: home, Blob: hash}
}

// Required returns a WithdrawGuests that a rollback must not skip for lack of quorum.
func Required(withdraw Op) Op {
	withdraw.N = 1
	return withdraw
}

// CheckTransfer fails on the machine if its guests have changed since the Transfer was made.
func CheckTransfer(home, hash string) Op { return Op{Kind: KindCheckTransfer, Name: home, Blob: hash} }

// CheckArrival fails on the machine that has joined if the cluster's /etc/pve lacks its guests, storage or jobs.
func CheckArrival(home, hash string) Op {
	return Op{Kind: KindCheckTransfer, Name: home, Blob: hash, N: 1}
}

// SaveOwnGuests saves the machine's guests as they are in the cluster, before it gets its old database back.
// It fails if a guest has moved to or from the machine.
func SaveOwnGuests(home, hash string) Op { return Op{Kind: KindSaveOwnGuests, Name: home, Blob: hash} }

// ReturnOwnGuests writes what SaveOwnGuests has saved into the machine's old database.
func ReturnOwnGuests(home, hash string) Op {
	return Op{Kind: KindReturnOwnGuests, Name: home, Blob: hash}
}

// Transfer lists what a machine brings into the cluster's /etc/pve, in the order in which it is written.
type Transfer []TransferItem

// TransferItem is one line of a Transfer.
type TransferItem struct {
	Kind TransferKind
	File string // below /etc/pve; it has no spaces
	ID   string // see the kinds; it has no spaces
	Text string
}

// TransferKind says what a TransferItem stands for.
type TransferKind string

// The kinds of TransferItem.
const (
	SourceFile    TransferKind = "source"   // the machine's File has the hash ID, or is Absent
	OwnGuest      TransferKind = "own"      // File is the machine's guest with the number ID
	ResidentGuest TransferKind = "resident" // the cluster has guest ID in the machine's directory already, as File
	GuestConfig   TransferKind = "guest"    // File of guest ID is created with Text
	GuestFirewall TransferKind = "firewall" // the same for its firewall
	Credential    TransferKind = "secret"   // File of storage ID is created with Text
	NewEntry      TransferKind = "entry"    // File gets the section Text, whose name is ID
	ExtendedEntry TransferKind = "extend"   // the section ID in File gets the machine in its list of nodes
	NodeFile      TransferKind = "file"     // File, which has settings or a certificate of the machine, is created with Text
	NewLines      TransferKind = "lines"    // File, which has users or their secrets, gets the lines of Text
	ChangedList   TransferKind = "list"     // the section ID in File gets another list; Text is "KEY BEFORE AFTER", with - for none
	OldLoginKey   TransferKind = "oldkey"   // the line Text, with the key ID of the machine's earlier installation, is removed from File
	RenamedEntry  TransferKind = "renamed"  // the machine's guests know the cluster's storage Text by the name ID
	NewDirectory  TransferKind = "home"     // the cluster lacks the machine's directory File
	NewLoginKey   TransferKind = "key"      // the cluster lacks the machine's public key ID in File
)

// ACMEDir has the accounts with which certificates are renewed. A NodeFile is either there or in the machine's directory.
const ACMEDir = "priv/acme/"

// Encode returns the content that the Ops read: a line for each item, with Text in base64.
func (t Transfer) Encode() []byte {
	var lines []byte
	for _, item := range t {
		lines = fmt.Appendln(lines, item.Kind, item.File, item.ID, base64.StdEncoding.EncodeToString([]byte(item.Text)))
	}
	return lines
}

// DecodeTransfer reads what Encode returns.
func DecodeTransfer(content string) (Transfer, error) {
	var t Transfer
	for line := range strings.Lines(content) {
		words := append(strings.Fields(line), "", "", "", "")
		text, err := base64.StdEncoding.DecodeString(words[3])
		if err != nil {
			return nil, fmt.Errorf("failed to decode %s: %w", words[1], err)
		}
		t = append(t, TransferItem{TransferKind(words[0]), words[1], words[2], string(text)})
	}
	return t, nil
}

// The kinds of Op that make a machine standalone before it brings its guests.
const (
	KindDissolve Kind = "dissolve"
	KindRefound  Kind = "refound"
)

var dissolveKinds = table{
	KindDissolve: {file: "dissolve.sh", limit: pveLimit, flags: StopsPmxcfs},
	KindRefound:  {file: "dissolve.sh", limit: pveLimit, flags: StopsPmxcfs},
}

// Dissolve moves corosync.conf and HA's resources and state out of /etc/pve, and restarts pmxcfs outside its cluster. It refuses
// a cluster of several nodes, and an ha/resources.cfg that does not have the hash resources. HA must be stopped.
func Dissolve(resources string) Op { return Op{Kind: KindDissolve, Base: resources} }

// Refound undoes Dissolve, and waits until /etc/pve is writable. corosync must be running as before, and HA must be stopped.
func Refound() Op { return Op{Kind: KindRefound} }

const onStoppedNode = "stopped"

// Detach is Dissolve for a node of a larger cluster. It refuses while corosync runs.
func Detach(resources string) Op { return Op{Kind: KindDissolve, Base: resources, Name: onStoppedNode} }

// Reattach undoes Detach. It refuses while corosync runs, because pmxcfs would join the other nodes.
func Reattach() Op { return Op{Kind: KindRefound, Name: onStoppedNode} }

// NeedsStoppedCorosync reports whether Detach or Reattach has made the Op.
func NeedsStoppedCorosync(o Op) bool { return o.Name == onStoppedNode }

// The kinds of Op that give a guest of a standalone machine another id.
const (
	KindChangeGuestID  Kind = "changeguestid"
	KindRestoreGuestID Kind = "restoreguestid"
)

var guestIDKinds = table{
	KindChangeGuestID:  {file: "guest_id.sh", limit: moveLimit, checkName: checkIDChange},
	KindRestoreGuestID: {file: "guest_id.sh", limit: moveLimit, checkName: checkIDChange},
}

// IDChange is a guest that gets another id.
type IDChange struct {
	Type      string // vm or ct
	Old, New  string
	Config    string // the hash of its configuration before
	IsRunning bool   // it may be shut down
}

func (c IDChange) name() string { return c.Type + ":" + c.Old + ":" + c.New }

// ChangeGuestID protects the guest's backups and reserves the new id. It then shuts the guest down, renames its volumes and
// files, updates its linked clones, and starts it again if it ran.
func ChangeGuestID(c IDChange) Op {
	return Op{Kind: KindChangeGuestID, Name: c.name(), Base: c.Config, N: oneIf(c.IsRunning)}
}

// RestoreGuestID undoes ChangeGuestID from any point. It includes the volumes that the guest has got since.
func RestoreGuestID(c IDChange) Op { return Op{Kind: KindRestoreGuestID, Name: c.name()} }

var idChangeName = regexp.MustCompile(`^(vm|ct):(\d+):(\d+)$`)

// IDChangeOf returns the argument of ChangeGuestID or RestoreGuestID.
func IDChangeOf(o Op) IDChange {
	match := idChangeName.FindStringSubmatch(o.Name) // Check refuses anything else
	return IDChange{Type: match[1], Old: match[2], New: match[3], Config: o.Base, IsRunning: o.N == 1}
}

var checkIDChange = matching(idChangeName, "change of a guest ID")
