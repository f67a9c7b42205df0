package op

import (
	"cmp"
	"slices"
	"time"

	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Flag is a set of properties of an Op, which say what it means for the cluster. They are not stored in journals. So the plans
// of older releases and of other programs have them too, and they stay true when a rollback leaves some Ops out.
type Flag uint64

// The properties that the table gives to a kind of Op.
const (
	StartsUnit   Flag = 1 << iota // it may start Op.Unit
	OnlyIfItRan                   // it starts the unit only if that ran when the operation began
	ResetsUnit                    // it also stops the unit if that did not run then
	StopsUnit                     // it stops Op.Unit
	RestartsUnit                  // it stops Pacemaker, and restarts Op.Unit
	StopsManager                  // it stops what manages workloads: Pacemaker, or a service of Proxmox VE's HA
	StopsPmxcfs                   // it may stop or restart pmxcfs

	InstallsFile    // it puts Op.Blob in place as Op.Path, whatever was there
	RestoresFile    // it gives Op.Path an earlier content
	ChangesKey      // it makes the running corosync use another key
	SpreadsConf     // it gives the node's corosync.conf to the running corosync, or to pmxcfs
	NeedsQuorum     // it cannot succeed without quorum
	NeedsMembership // its answer is out of date on a node that the others have taken off the nodelist

	NeedsPacemaker // it fails unless Pacemaker runs on the node
	AwaitsIdle     // it is sent only when the cluster manager is idle, as WaitOf says

	MovesWork        // the cluster manager moves the services off the node
	AdmitsWork       // the cluster manager may move services to the node
	BeginsDrain      // it is part of a drain that can be canceled if a service fails
	SpansTurns       // its effect lasts for a whole rolling run, and not for the turn of one node
	ReliesOnLastStep // it stands for a check that the step before has made, so a resume repeats that step
	MayBeSkipped     // an operation can be complete without it
	RevokesAccess    // it takes access or secrets from a node that has left, so its failure leaves the job incomplete

	RunsPackageManager // it must not be interrupted, and its output contains the remedy
	PreparesMachine    // it is sent only to the machines that need it
	InstallsUpdates    // it may leave configuration files for the admin to compare
	Reboots            // it succeeds only in the node's next boot, which may take Op.N seconds
	StaysOpen          // after its failure the operation is neither done, nor can it be rolled back

	// The properties that also depend on the other fields of the Op.

	JoinsFirst  // it is sent only when the node has joined the others
	MustSucceed // a rollback stops if it fails, even for lack of quorum
	StartsPacemaker
	StopsPacemaker
	StopsCorosync
	StopsDevice  // it stops corosync-qdevice, so the node loses the vote of the quorum device
	InstallsConf // InstallsFile, for corosync.conf
	RestoresConf // RestoresFile, for corosync.conf
)

// Traits are what the executor must know about an Op, or about a list of them.
type Traits struct {
	Flags Flag
	// PendingLimit is how long the executor sends the Op again while the node is still at work; 0: it is sent once.
	PendingLimit time.Duration
	// Remedy says what to do if the Op fails; "" if that depends on the error.
	Remedy howto.Remedy
	// Committed says what stays of the Op when the operation is rolled back; "": nothing.
	Committed string
}

// Has reports whether one of the flags is set.
func (t Traits) Has(flags Flag) bool { return t.Flags&flags != 0 }

// OutlastsCall reports whether the Ops may be sent many times, and so take longer than their TimeLimit.
func (t Traits) OutlastsCall() bool { return t.PendingLimit > 0 || t.Has(Reboots) }

// Without returns ops without those that have one of the flags.
func Without(ops []Op, flags Flag) []Op {
	return lists.Filter(ops, func(o Op) bool { return !Means(flags, o) })
}

// WithoutStarts returns ops without those that only start a unit.
func WithoutStarts(ops []Op) []Op {
	return lists.Filter(ops, func(o Op) bool { return !Means(StartsUnit, o) || Means(ResetsUnit, o) })
}

// Means reports whether any of the operations has one of the flags.
func Means(flags Flag, ops ...Op) bool {
	return slices.ContainsFunc(ops, func(o Op) bool { return o.flags()&flags != 0 })
}

// TraitsOf returns what the executor must know about the operations, taken together.
func TraitsOf(ops ...Op) Traits {
	var all Traits
	for _, o := range ops {
		kind := kinds[o.Kind]
		all.Flags |= o.flags()
		if kind.isPendingForN {
			kind.pendingLimit = time.Duration(o.N) * time.Second
		}
		all.PendingLimit = max(all.PendingLimit, kind.pendingLimit)
		all.Remedy, all.Committed = cmp.Or(all.Remedy, kind.remedy), cmp.Or(all.Committed, kind.committed)
	}
	return all
}

// flags returns the flags of the operation's kind, and those that follow from its other fields.
func (o Op) flags() Flag {
	flags := kinds[o.Kind].flags
	switch {
	case o.Unit == "pacemaker" && flags&StartsUnit != 0:
		flags |= StartsPacemaker | JoinsFirst
		if flags&OnlyIfItRan == 0 {
			flags |= AdmitsWork
		}
	case o.Unit == "pacemaker" && flags&StopsUnit != 0:
		flags |= StopsPacemaker | StopsManager | MovesWork
	case o.Unit == "corosync" && flags&StopsUnit != 0:
		flags |= StopsCorosync
	case o.Unit == "corosync-qdevice" && o.Kind == KindStopUnit:
		flags |= StopsDevice
	case o.Path == ConfPath && flags&InstallsFile != 0:
		flags |= InstallsConf
	case o.Path == ConfPath && flags&RestoresFile != 0:
		flags |= RestoresConf
	case o.Kind == KindShareFile && o.Path == "/etc/pve/priv/authorized_keys":
		flags |= RevokesAccess
	case o.Kind == KindWithdrawGuests && o.N == 1: // see Required
		flags |= MustSucceed
	case o.Kind == KindImportGuests && o.N == 1: // see HandToHA
		flags |= StaysOpen
	}
	return flags
}
