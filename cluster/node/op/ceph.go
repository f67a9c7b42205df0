package op

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/howto"
)

// The kinds of Op for Ceph. The daemons that they name may be another node's.
const (
	KindAwaitCeph         Kind = "ceph" // waits until Ceph can do without the node; with the Name "back", for its daemons too
	KindAwaitCephOKToStop Kind = "cephspare"
	KindSkipCephCheck     Kind = "cephasked"
	KindSetNoout          Kind = "noout"
	KindClearNoout        Kind = "clearnoout"
	KindAwaitCephDaemons  Kind = "cephback"
	KindAwaitCephClean    Kind = "cephclean"
	KindWarnOfOldCeph     Kind = "cephold"
	KindHoldOSDs          Kind = "holdosds"
	KindReleaseOSDs       Kind = "releaseosds"
)

var cephKinds = table{
	KindAwaitCeph:         {file: "ceph_ops.sh", isRetired: true, pendingLimit: cephLimit, remedy: cephRemedy},
	KindAwaitCephOKToStop: {file: "ceph_ops.sh", pendingLimit: cephLimit, remedy: cephRemedy, checkName: checkCephDaemons},
	KindSkipCephCheck:     {file: "ceph_ops.sh", flags: ReliesOnLastStep},
	KindSetNoout:          {file: "ceph_ops.sh", checkName: checkCephDaemons, flags: SpansTurns},
	KindClearNoout:        {file: "ceph_ops.sh"},
	KindAwaitCephDaemons: {
		file: "ceph_ops.sh", isPendingForN: true, checkName: checkCephDaemons,
		remedy: howto.Join(
			howto.Step("Check the log on the node that hosts these daemons", howto.Manual("journalctl -b -u 'ceph*'")),
			howto.Or("To continue without an OSD whose disk has failed, mark it out from any Ceph node", howto.Manual("ceph osd out ID"))),
	},
	KindAwaitCephClean: {file: "ceph_ops.sh", pendingLimit: cephLimit, remedy: cephRemedy},
	KindWarnOfOldCeph:  {file: "ceph_ops.sh"},
	KindHoldOSDs:       {file: "ceph_noout.sh"},
	KindReleaseOSDs: {
		file: "ceph_noout.sh", pendingLimit: osdStartLimit,
		remedy: howto.Step("The flag is cleared automatically when all OSDs are back. To see what is missing, run", howto.Tool("status")),
	},
}

var cephRemedy = howto.Step("Check the health of Ceph on any Ceph node", howto.Shell("ceph health detail"))

// AwaitCephOKToStop waits until Ceph can do without the daemons.
func AwaitCephOKToStop(daemons []string) Op {
	return Op{Kind: KindAwaitCephOKToStop, Name: join(daemons)}
}

// SkipCephCheck lets Reboot of the same step go ahead without asking Ceph, because another node has asked.
func SkipCephCheck() Op { return Op{Kind: KindSkipCephCheck} }

// SetNoout sets noout for those of the OSDs that do not have it.
func SetNoout(osds []string) Op { return Op{Kind: KindSetNoout, Name: join(osds)} }

// ClearNoout clears what SetNoout has set from this node.
func ClearNoout() Op { return Op{Kind: KindClearNoout} }

// AwaitCephDaemons waits until the OSDs are up and the monitors are in the quorum, for so many seconds at most.
func AwaitCephDaemons(daemons []string, seconds uint32) Op {
	return Op{Kind: KindAwaitCephDaemons, Name: join(daemons), N: seconds}
}

// AwaitCephClean waits until at most so many placement groups are not active or lack copies.
func AwaitCephClean(degraded uint32) Op { return Op{Kind: KindAwaitCephClean, N: degraded} }

// WarnOfOldCeph warns of daemons on this node whose program an update has replaced.
func WarnOfOldCeph() Op { return Op{Kind: KindWarnOfOldCeph} }

// HoldOSDs sets noout for all OSDs before the whole cluster is powered off. After the next boot the node clears the flag by itself.
func HoldOSDs() Op { return Op{Kind: KindHoldOSDs} }

// ReleaseOSDs waits until the flag of HoldOSDs is cleared, which happens when all OSDs are up.
func ReleaseOSDs() Op { return Op{Kind: KindReleaseOSDs} }

// DaemonsOf returns the daemons that the constructor of an Op was given.
func DaemonsOf(o Op) []string { return strings.Fields(o.Name) }

var cephDaemon = regexp.MustCompile(`^(osd\.\d+|(mon|mds)\.\w[\w.-]*)$`)

// IsCephDaemon reports whether a word names one OSD, monitor or metadata server. Ceph would take "osd.all" for all of them.
func IsCephDaemon(name string) bool { return cephDaemon.MatchString(name) }

// checkCephDaemons refuses words that would mean something else to the program ceph.
func checkCephDaemons(names string) error {
	if slices.ContainsFunc(strings.Split(names, " "), func(name string) bool { return !IsCephDaemon(name) }) {
		return fmt.Errorf("invalid list of Ceph daemons %q", names)
	}
	return nil
}
