package op

import (
	"strconv"
	"strings"
)

// The kinds of Op for the running corosync and its quorum device.
const (
	KindReloadConf         Kind = "reload"
	KindExpectVotes        Kind = "expect"
	KindGiveVotes          Kind = "votes"
	KindCheckKeyReload     Kind = "rekey"
	KindRetransmitAtOnce   Kind = "hasten"
	KindRereadKey          Kind = "reread"
	KindReachAddresses     Kind = "reach"
	KindInstallCertificate Kind = "certify"
	KindUnregisterDevice   Kind = "unregister"
)

var corosyncKinds = table{
	KindReloadConf:         {file: "corosync.sh", flags: SpreadsConf, effect: Reloads},
	KindExpectVotes:        {file: "corosync.sh", effect: SetsExpected},
	KindGiveVotes:          {file: "corosync.sh", effect: SetsVotes},
	KindCheckKeyReload:     {file: "corosync.sh"},
	KindRetransmitAtOnce:   {file: "corosync.sh"},
	KindRereadKey:          {file: "corosync.sh", flags: ChangesKey, effect: Reloads},
	KindReachAddresses:     {file: "reach.sh"},
	KindInstallCertificate: {file: "qdevice.sh"},
	KindUnregisterDevice:   {file: "qdevice.sh", flags: StopsUnit, effect: EndsDevice},
}

// ReloadConf makes every member read its corosync.conf.
func ReloadConf() Op { return Op{Kind: KindReloadConf} }

// ExpectVotes makes the node's partition expect so many votes.
func ExpectVotes(votes int) Op { return Op{Kind: KindExpectVotes, N: uint32(votes)} }

// TryExpectVotes is ExpectVotes, but it is no error if corosync refuses.
func TryExpectVotes(votes int) Op { return Op{Kind: KindExpectVotes, N: uint32(votes), Name: "try"} }

// MayBeRefused reports whether TryExpectVotes has made the Op.
func MayBeRefused(o Op) bool { return o.Kind == KindExpectVotes && o.Name == "try" }

// GiveVotes gives a member so many votes until the next reload. It does nothing if there is no such member.
func GiveVotes(member uint32, votes int) Op {
	return Op{Kind: KindGiveVotes, N: member, Name: strconv.Itoa(votes)}
}

// VotesOf returns the arguments of GiveVotes.
func VotesOf(o Op) (member uint32, votes int) {
	votes, _ = strconv.Atoi(o.Name)
	return o.N, votes
}

// CheckKeyReload refuses if the running corosync accepts a new key only when it starts.
func CheckKeyReload() Op { return Op{Kind: KindCheckKeyReload} }

// RetransmitAtOnce makes corosync ask for a message that it missed at the first token, until the next reload.
func RetransmitAtOnce() Op { return Op{Kind: KindRetransmitAtOnce} }

// Round is one of the two reloads that a change of the key takes.
type Round string

// The rounds of RereadKey.
const (
	SwitchKey         Round = "first"
	ProveKey          Round = "again" // shows that all members hear each other with the new key
	SwitchAndProveKey Round = ""
)

// RereadKey makes corosync run its corosync.conf with the key that has this hash. The member
// requester asks for a reload at once. The others do so only if that reload does not reach them.
func RereadKey(hash string, requester uint32, round Round) Op {
	return Op{Kind: KindRereadKey, Path: KeyPath, Blob: hash, N: requester, Name: string(round)}
}

// RoundOf returns the round of RereadKey.
func RoundOf(o Op) Round { return Round(o.Name) }

// ReachAddresses checks that each address answers.
func ReachAddresses(addresses []string) Op {
	return Op{Kind: KindReachAddresses, Name: strings.Join(addresses, " ")}
}

// AddressesOf returns the addresses of ReachAddresses.
func AddressesOf(o Op) []string { return strings.Fields(o.Name) }

// InstallCertificate installs the node's key and certificate for the quorum device as path. The executor has the
// certificates of all nodes signed for the cluster, and adds them as Blob.
func InstallCertificate(path, cluster string) Op {
	return Op{Kind: KindInstallCertificate, Path: path, Name: cluster}
}

// UnregisterDevice stops the daemon of a quorum device, and makes corosync forget the device.
func UnregisterDevice(unit string) Op { return Op{Kind: KindUnregisterDevice, Unit: unit} }
