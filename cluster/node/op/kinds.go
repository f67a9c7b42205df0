package op

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"clusterctl/cluster/node/script"
	"clusterctl/internal/howto"
)

// kindSpec says how operations of one kind are carried out.
type kindSpec struct {
	file      string                  // of package script; it has the function op_KIND
	limit     time.Duration           // how long it may take on a node; 0: usualLimit
	checkName func(name string) error // refuses an Op.Name that would do harm; nil: none does

	// What the executor must know: see Traits.
	flags        Flag
	effect       Effect // what it does to votequorum, unless its flags say that: see EffectOf
	pendingLimit time.Duration
	remedy       howto.Remedy
	committed    string

	isPendingForN bool // Op.N has the pendingLimit, in seconds

	// isIrreversible is set if a rollback leaves the effect in place. A step with such an
	// operation is a commit point as soon as it has begun.
	isIrreversible bool

	isRetired bool // only older journals have the kind, so it has no constructor
}

// Limits for the time that a step may take on one node.
const (
	usualLimit   = 2 * time.Minute  // systemd's own limit for starting a unit is 90 s
	pveLimit     = 4 * time.Minute  // pmxcfs removes a stale lock, or joins the cluster
	networkLimit = 5 * time.Minute  // ifupdown2 has 60 s, waits for another one that runs, and may have to do it twice
	haLimit      = 7 * time.Minute  // pve-ha-lrm has 5 min to freeze its guests, and pve-ha-crm stops after it
	packageLimit = 20 * time.Minute // a slow mirror
	moveLimit    = 31 * time.Minute // pacemaker moves its resources to other nodes; the limit of its unit is 30 min
)

// Limits for the time that the executor keeps sending a step that is still at work.
const (
	updateLimit    = 4 * time.Hour    // the package manager is never ended; the run only stops waiting for it
	migrationLimit = 24 * time.Hour   // local disks are copied
	cephLimit      = 30 * time.Minute // Ceph recovers what was written while a node was down
	osdStartLimit  = 2 * time.Minute  // the OSDs of machines that have booted
)

type table map[Kind]kindSpec

// kinds has every kind of Op. Check refuses any other.
var kinds = merge(
	fileKinds, unitKinds, corosyncKinds, pacemakerKinds, parkKinds, pmxcfsKinds, haKinds, drillKinds, networkKinds,
	proofKinds, packageKinds, firewallKinds, powerKinds, drainKinds, guestKinds, recoveryKinds, restoreKinds, renameKinds, cephKinds,
	transferKinds, guestIDKinds, dissolveKinds, majorityKinds, lostNodeKinds,
)

func merge(subjects ...table) table {
	all := table{}
	for _, subject := range subjects {
		maps.Copy(all, subject)
	}
	return all
}

// Kinds returns all kinds, sorted.
func Kinds() []Kind { return slices.Sorted(maps.Keys(kinds)) }

// ScriptFor returns the script that has the functions for the operations.
func ScriptFor(ops []Op) string {
	var files []string
	for _, o := range ops {
		if kind, isKnown := kinds[o.Kind]; isKnown {
			files = append(files, kind.file)
		}
	}
	return script.Change(files...)
}

// TimeLimit returns how long a node may take for the operations of one step, if corosync runs
// with its usual timeouts.
func TimeLimit(ops ...Op) time.Duration {
	limit := usualLimit
	for _, o := range ops {
		limit = max(limit, kinds[o.Kind].limit)
		if o.flags()&StopsPacemaker != 0 {
			limit = max(limit, moveLimit)
		}
	}
	return limit
}

// IsIrreversible reports whether a rollback leaves the effect of the Op in place.
func IsIrreversible(o Op) bool { return kinds[o.Kind].isIrreversible }

var (
	contentHash = regexp.MustCompile(`^(|` + Absent + `|[0-9a-f]{64})$`)
	fileMode    = regexp.MustCompile(`^(|0[0-7]{3})$`)
)

// matching returns a check that refuses an Op.Name unless it matches a pattern. noun says what the name stands for.
func matching(pattern *regexp.Regexp, noun string) func(string) error {
	return func(words string) error {
		if !pattern.MatchString(words) {
			return fmt.Errorf("invalid %s %q", noun, words)
		}
		return nil
	}
}

// Check refuses an unknown or malformed Op. A journal is not trusted, so arguments can name only what plans name.
func Check(o Op) error {
	kind, isKnown := kinds[o.Kind]
	switch {
	case !isKnown:
		return fmt.Errorf("unknown action %q", o.Kind)
	case !contentHash.MatchString(o.Blob), !contentHash.MatchString(o.Base):
		return fmt.Errorf("invalid file hash %q or %q", o.Blob, o.Base)
	case !fileMode.MatchString(o.Mode):
		return fmt.Errorf("invalid file mode %q", o.Mode)
	case kind.checkName != nil:
		return kind.checkName(o.Name)
	}
	return nil
}
