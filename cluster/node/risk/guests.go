package risk

import (
	"fmt"
	"strings"
	"time"
)

// GuestOptions say what becomes of Proxmox VE's guests outside HA.
type GuestOptions struct {
	To       []string `json:"to,omitempty"`       // the only nodes to which they migrate; none: any
	Shutdown []string `json:"shutdown,omitempty"` // these are shut down and started again, not moved: 101, vm:101 or tag:NAME
	Stopped  bool     `json:"stopped,omitempty"`  // for a drain and for parking: stopped guests and templates move too

	// GuestTimeout is how long a guest may take to shut down before the run pauses; 0 means DefaultGuestTimeout.
	GuestTimeout time.Duration `json:"guest_timeout,omitempty"`
}

// DefaultGuestTimeout agrees with print_guest_timeout in script/guest_jobs.sh.
const DefaultGuestTimeout = 10 * time.Minute

// Effect is what a guest of Proxmox VE notices when its node goes out of service.
type Effect string

// The values of Effect.
const (
	Live     Effect = "live"     // it migrates while it runs
	Restarts Effect = "restart"  // it is shut down, moved and started
	ShutDown Effect = "shutdown" // it stays on its node, and is shut down
	Offline  Effect = "offline"  // it is stopped, and moves
	Stuck    Effect = "stuck"    // HA cannot move it, so the node cannot be drained
)

// Guest is a guest that runs on a node of a stop, and what becomes of it.
type Guest struct {
	ID     string `json:"id"` // vm:101 or ct:200
	Name   string `json:"name,omitempty"`
	From   string `json:"from"`
	To     string `json:"to,omitempty"` // "" if it does not move, or if HA chooses among several nodes
	Effect Effect `json:"effect"`
	Reason string `json:"reason,omitempty"` // why it cannot move

	IsHA        bool `json:"ha,omitempty"`
	IsRequested bool `json:"requested,omitempty"`  // the admin wants it shut down
	StaysAway   bool `json:"stays_away,omitempty"` // HA does not move it back
	IsPaused    bool `json:"paused,omitempty"`
	CopiesDisks bool `json:"copies_disks,omitempty"`
}

// IsMigrated reports whether clusterctl moves the guest, and not HA.
func (g Guest) IsMigrated() bool { return !g.IsHA && g.To != "" }

// Describe says in one line what becomes of the guest. comesBack is set if the same plan brings it back.
func (g Guest) Describe(comesBack bool) string {
	name, way := g.ID, "to "+g.To
	if g.Name != "" {
		name += " (" + g.Name + ")"
	}
	switch {
	case g.IsHA && g.To == "":
		way = "to a node chosen by HA"
	case g.IsHA:
		way = "by HA " + way
	}

	var notes []string
	if comesBack && g.StaysAway {
		notes, comesBack = append(notes, "will not be moved back"), false
	}
	if comesBack {
		way += " and back"
	}
	if g.CopiesDisks {
		notes = append(notes, "local disks will be copied")
	}

	format := "%s will be moved %s"
	switch {
	case g.Effect == Live:
		format = "%s will be live-migrated %s"
	case g.Effect == Offline:
		format = "%s is stopped and will be moved %s"
	case g.Effect == Restarts && comesBack:
		notes = append(notes, "requires two restarts")
	case g.Effect == Restarts:
		notes = append(notes, "requires a restart")
	case comesBack && !g.IsPaused:
		return name + " will be shut down and started again if the node reboots"
	default:
		return name + " will be shut down"
	}

	line := fmt.Sprintf(format, name, way)
	if len(notes) > 0 {
		line += " (" + strings.Join(notes, "; ") + ")"
	}
	return line
}

// UnsafeReturnError names guests that must not migrate back to their node. The others still do.
type UnsafeReturnError struct {
	Guests []string
	Err    error
}

func (e *UnsafeReturnError) Error() string { return e.Err.Error() }
