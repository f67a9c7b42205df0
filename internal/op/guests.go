package op

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The kinds of Op for Proxmox VE's guests outside HA. Each acts only on the guests that are on its node.
const (
	KindAwaitTasks         Kind = "awaittasks"
	KindMigrateGuests      Kind = "migrate"
	KindCheckNoOtherGuests Kind = "onlyguests"
	KindNoteGuests         Kind = "noteguests"
	KindStopGuests         Kind = "stopguests"
	KindRunGuests          Kind = "runguests"
	KindRunNotedGuests     Kind = "reviveguests"
)

var guestKinds = table{
	KindAwaitTasks: {
		file: "guest_ops.sh", checkName: checkGuestWords, pendingLimit: migrationLimit,
		remedy: "pvenode task list --source active shows it",
	},
	KindMigrateGuests: {
		file: "guest_ops.sh", flags: StaysOpen, checkName: checkGuestWords, pendingLimit: migrationLimit,
		limit: moveLimit, remedy: "fix the cause, or migrate the guest by hand",
	},
	KindCheckNoOtherGuests: {
		file: "guest_ops.sh", flags: StaysOpen, checkName: checkGuestWords, remedy: "migrate it, or shut it down",
	},
	KindNoteGuests:     {file: "guest_ops.sh", checkName: checkGuestWords},
	KindStopGuests:     {file: "guest_ops.sh", checkName: checkGuestWords, limit: moveLimit},
	KindRunGuests:      {file: "guest_ops.sh", checkName: checkGuestWords, limit: moveLimit, remedy: guestRemedy},
	KindRunNotedGuests: {file: "guest_ops.sh", checkName: checkGuestWords, limit: moveLimit, remedy: guestRemedy},
}

const guestRemedy = "start it with qm start or pct start, which show the reason"

// AwaitTasks waits for backups and migrations that involve a node.
func AwaitTasks(node string) Op { return Op{Kind: KindAwaitTasks, Name: node} }

// AwaitedNodeOf returns the argument of AwaitTasks.
func AwaitedNodeOf(o Op) string { return o.Name }

// NoteGuests remembers which guests run, for RunNotedGuests. It remembers the visitors only until the operation ends.
func NoteGuests(visitors []string) Op { return Op{Kind: KindNoteGuests, Name: join(visitors)} }

// CheckNoOtherGuests refuses if other guests run than these.
func CheckNoOtherGuests(guests []string) Op {
	return Op{Kind: KindCheckNoOtherGuests, Name: join(guests)}
}

// StopGuests shuts down the guests.
func StopGuests(guests []string) Op { return Op{Kind: KindStopGuests, Name: join(guests)} }

// RunGuests unlocks, resumes or starts the guests, if they need that.
func RunGuests(guests []string) Op { return Op{Kind: KindRunGuests, Name: join(guests)} }

// RunNotedGuests is RunGuests for those that NoteGuests of this operation has seen. It remembers those that have not returned.
func RunNotedGuests() Op { return Op{Kind: KindRunNotedGuests} }

// RunDisplacedGuests is RunNotedGuests for the guests of any operation. It goes on remembering only those in later.
func RunDisplacedGuests(later []string) Op {
	return Op{Kind: KindRunNotedGuests, Name: join(append([]string{"any"}, later...))}
}

// RunsDisplacedGuests reports whether RunDisplacedGuests has made the Op.
func RunsDisplacedGuests(o Op) bool {
	return o.Kind == KindRunNotedGuests && strings.HasPrefix(o.Name, "any")
}

// GuestsOf returns the guests that the constructor of an Op was given, such as vm:100.
func GuestsOf(o Op) []string {
	if RunsDisplacedGuests(o) {
		return strings.Fields(o.Name)[1:]
	}
	return strings.Fields(o.Name)
}

// Move is a guest, and the node that it goes to.
type Move struct{ Guest, To string }

// Migration has the arguments of MigrateGuests.
type Migration struct {
	Moves       []Move
	Parallel    int  // how many guests move at a time; 0: one
	WithDisks   bool // copy local disks
	AlsoStopped bool // move guests that do not run, too
}

// MigrateGuests ends the node's earlier migrations, and then moves guests, in a systemd unit.
func MigrateGuests(m Migration) Op {
	var words []string
	for _, move := range m.Moves {
		words = append(words, move.Guest+"="+move.To)
	}
	if m.WithDisks {
		words = append(words, "disks")
	}
	if m.AlsoStopped {
		words = append(words, "stopped")
	}
	return Op{Kind: KindMigrateGuests, Name: join(words), N: uint32(cmp.Or(m.Parallel, 1))}
}

// MigrationOf returns the argument of MigrateGuests.
func MigrationOf(o Op) Migration {
	words := strings.Fields(o.Name)
	m := Migration{Parallel: int(o.N), WithDisks: slices.Contains(words, "disks"), AlsoStopped: slices.Contains(words, "stopped")}
	for _, word := range words {
		if guest, to, isMove := strings.Cut(word, "="); isMove {
			m.Moves = append(m.Moves, Move{guest, to})
		}
	}
	return m
}

// guestWord matches a guest, a node, a move or an option.
var guestWord = regexp.MustCompile(`^((vm|ct):\d+(=\w[\w.-]*)?|\w[\w.-]*)$`)

// checkGuestWords refuses words that would mean something else to qm, or name other files.
func checkGuestWords(words string) error {
	if slices.ContainsFunc(strings.Fields(words), func(word string) bool { return !guestWord.MatchString(word) }) {
		return fmt.Errorf("%q are no guests and nodes", words)
	}
	return nil
}
