package op

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/internal/howto"
)

// The kinds of Op for the guests of a Proxmox VE node that has failed.
const (
	KindCheckNodeDown   Kind = "nodedown"
	KindRecoverGuest    Kind = "recoverguest"
	KindRevertRecovery  Kind = "revertrecovery"
	KindDetachGuest     Kind = "detachguest"
	KindAwaitHARecovery Kind = "awaitrecovery"
	KindClaimRecovered  Kind = "claimrecovered"
	KindForgetRecovered Kind = "forgetrecovered"
)

// haRecoveryLimit allows for the locks of a lost node and of a lost master to expire, and for the guests to start.
const haRecoveryLimit = 6 * time.Minute

var lostNodeKinds = table{
	KindCheckNodeDown:  {file: "lost_ops.sh", checkName: matching(lostNodeWords, "node and addresses")},
	KindRecoverGuest:   {file: "lost_ops.sh", flags: ReliesOnLastStep, checkName: matching(recoveryWords, "guest recovery"), limit: moveLimit},
	KindRevertRecovery: {file: "lost_ops.sh", checkName: matching(recoveryWords, "guest recovery"), limit: moveLimit},
	KindDetachGuest:    {file: "lost_ops.sh", checkName: matching(recoveryWords, "guest recovery"), limit: moveLimit},
	KindAwaitHARecovery: {
		file: "lost_ops.sh", checkName: checkGuestWords, pendingLimit: haRecoveryLimit,
		remedy: howto.Step("Check the state of the guests", howto.Shell("ha-manager status")),
	},
	KindClaimRecovered:  {file: "lost_ops.sh", checkName: checkGuestWords, limit: moveLimit},
	KindForgetRecovered: {file: "lost_ops.sh", checkName: checkGuestWords, limit: moveLimit},
}

var (
	lostNodeWords = regexp.MustCompile(`^\w[\w.-]*( [\w:][\w.:%-]*| ssh=[\w:\[][\w.:%@\[\]-]*)*$`)
	plainVolume   = regexp.MustCompile(`^\w[\w.-]*:[\w./-]+$`)
	recoveryWords = regexp.MustCompile(`^(vm|ct):\d+ \w[\w.-]* (due|any) (\d+-\d+|-)( \w[\w.:/-]*)*$`)
)

// LostNode is a node that must not answer.
type LostNode struct {
	Name      string
	Addresses []string // the members try these
	Logins    []string // clusterctl itself tries these; each is [user@]host[:port]
	Guests    []string // those that are about to be recovered
}

const loginPrefix = "ssh="

// CheckNodeDown refuses if a node is a member, if one of its addresses answers, or if one of its guests runs on this node.
func CheckNodeDown(lost LostNode) Op {
	words := slices.Concat([]string{lost.Name}, lost.Addresses, lost.Guests)
	for _, login := range lost.Logins {
		words = append(words, loginPrefix+login)
	}
	return Op{Kind: KindCheckNodeDown, Name: join(words)}
}

// LostNodeOf returns the argument of CheckNodeDown.
func LostNodeOf(o Op) LostNode {
	name, rest, _ := strings.Cut(o.Name, " ")
	lost := LostNode{Name: name, Guests: GuestsOf(o)}
	for word := range strings.FieldsSeq(rest) {
		if login, isLogin := strings.CutPrefix(word, loginPrefix); isLogin {
			lost.Logins = append(lost.Logins, login)
		} else if !slices.Contains(lost.Guests, word) {
			lost.Addresses = append(lost.Addresses, word)
		}
	}
	return lost
}

// GuestRecovery is a guest that a node takes over from a lost one.
type GuestRecovery struct {
	Guest, From string
	HomeID      uint32 // the node id of From; 0 if that node has been removed, so that the guest never returns
	Starts      bool   // RunGuests will start it

	// Job is the replication job that is disabled, because it would overwrite the lost node's disks; "": there is none.
	Job string
	// Datasets are those disks. ClaimRecovered sets them aside.
	Datasets []string
}

// RecoverGuest moves the configuration of a guest to the node, with a receipt. It starts nothing.
func RecoverGuest(r GuestRecovery) Op { return r.asOp(KindRecoverGuest) }

// RevertRecovery undoes RecoverGuest, unless the guest has been started since.
func RevertRecovery(r GuestRecovery) Op { return r.asOp(KindRevertRecovery) }

// DetachGuest removes what still ties a recovered guest to its lost node: a replication job to that node, which may be "", and
// the lines of the volumes that it has left there. ClaimRecovered and ForgetRecovered restore them.
func DetachGuest(r GuestRecovery, job string, volumes []string) Op {
	r.Job, r.Datasets = job, volumes
	return r.asOp(KindDetachGuest)
}

// IsPlainVolume reports whether DetachGuest accepts the name of a volume.
func IsPlainVolume(name string) bool { return plainVolume.MatchString(name) }

func (r GuestRecovery) asOp(kind Kind) Op {
	state := "any"
	if r.Starts {
		state = "due"
	}
	return Op{Kind: kind, Name: join(slices.Concat([]string{r.Guest, r.From, state, cmp.Or(r.Job, "-")}, r.Datasets)), N: r.HomeID}
}

// RecoveryOf returns the argument of RecoverGuest or RevertRecovery. The Op must have passed Check.
func RecoveryOf(o Op) GuestRecovery {
	words := strings.Fields(o.Name)
	return GuestRecovery{
		Guest: words[0], From: words[1], HomeID: o.N, Starts: words[2] == "due", Job: strings.TrimPrefix(words[3], "-"), Datasets: words[4:],
	}
}

// AwaitHARecovery waits until HA runs the guests on nodes that are online.
func AwaitHARecovery(guests []string) Op { return Op{Kind: KindAwaitHARecovery, Name: join(guests)} }

// ClaimRecovered makes a node that has returned want its recovered guests back. It first renames the node's own disks of those
// that were recovered from a replica, because a migration would overwrite them. It then recreates their replication jobs.
func ClaimRecovered(guests []string) Op { return Op{Kind: KindClaimRecovered, Name: join(guests)} }

// ForgetRecovered enables the replication jobs that RecoverGuest has disabled, gives the guests their volumes back, and
// removes the records of the recovery.
func ForgetRecovered(guests []string) Op { return Op{Kind: KindForgetRecovered, Name: join(guests)} }
