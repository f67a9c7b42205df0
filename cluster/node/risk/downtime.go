package risk

import "time"

// Purpose says what nodes go out of service for.
type Purpose string

// The values of Purpose.
const (
	StayOff    Purpose = "stay-off"   // corosync stops, and stays off
	Leave      Purpose = "leave"      // corosync stops for good, and does not start at boot
	Park       Purpose = "park"       // the machine is drained, gives up its votes, and corosync cannot start there
	Restart    Purpose = "restart"    // corosync stops, and starts again
	Rejoin     Purpose = "rejoin"     // Restart for nodes that are cut off from the cluster
	Disconnect Purpose = "disconnect" // corosync keeps running, and may lose its links for a moment
	Maintain   Purpose = "maintain"   // the machine is drained, updated or rebooted, and comes back
	PowerOff   Purpose = "power-off"  // the machine is drained, and switched off
	Shutdown   Purpose = "shutdown"   // the machine goes down without a drain: what ok-to-stop asks about
	Drain      Purpose = "drain"      // the work moves away until Undrain, and nothing else stops
	Undrain    Purpose = "undrain"    // the nodes run, and get their work back
	Start      Purpose = "start"      // the nodes are out of service already, and come back
)

// Stop is some nodes that go out of service at the same time.
type Stop struct {
	Purpose Purpose  `json:"purpose"`
	Nodes   []string `json:"nodes"`

	IsWholeCluster   bool `json:"whole_cluster,omitempty"`     // no node stays in service, and the admin knows that
	KeepsResources   bool `json:"keeps_resources,omitempty"`   // Pacemaker is in maintenance mode meanwhile
	UpdatesPacemaker bool `json:"updates_pacemaker,omitempty"` // the nodes come back with a newer Pacemaker
	SparesMachine    bool `json:"spares_machine,omitempty"`    // with Maintain or Restart: there is no reboot
	ShiftsMajority   bool `json:"shifts_majority,omitempty"`   // the other node of a pair has a spare vote meanwhile
	Options

	// NewerPVE has the nodes that accept guests with a uid after an earlier turn. Only planning needs it, so it is not stored.
	NewerPVE []string `json:"-"`

	Guests []Guest `json:"guests,omitempty"` // those of Proxmox VE that ran on the nodes when the plan was made
}

// Options are what the admin accepts.
type Options struct {
	NoOutage bool `json:"no_outage,omitempty"` // no resource or guest may stay down
	Force    bool `json:"force,omitempty"`     // a promoted resource may lack a successor

	// PromoteTimeout is how long a rolling run waits for a successor; 0 means DefaultPromoteTimeout.
	PromoteTimeout time.Duration `json:"promote_timeout,omitempty"`

	Migrate        bool `json:"migrate,omitempty"`          // Proxmox VE's guests outside HA move away
	WithLocalDisks bool `json:"with_local_disks,omitempty"` // also those whose disks have to be copied
	Parallel       int  `json:"parallel,omitempty"`         // so many at a time; 0 means what datacenter.cfg allows
	GuestOptions
}

// MaxParallel is the most workers that Proxmox VE allows itself.
const MaxParallel = 64

// DefaultPromoteTimeout leaves a standby time to catch up with what was written during its reboot.
const DefaultPromoteTimeout = 30 * time.Minute

// NoSuccessorError is a refusal that ends by itself when the standby of a promoted resource has caught up.
type NoSuccessorError struct {
	Until string // such as "db can be promoted on n2 (score -1000)"
	Err   error
}

func (e *NoSuccessorError) Error() string { return e.Err.Error() }

func (e *NoSuccessorError) Unwrap() error { return e.Err }

// DownError is the part of a failure that says which services are still down.
type DownError struct {
	What string // such as "db is down, for 13s so far, and could not be brought back"
	Err  error
}

func (e *DownError) Error() string { return e.Err.Error() }

func (e *DownError) Unwrap() error { return e.Err }

// Drains reports whether the work moves away before anything stops.
func (s Stop) Drains() bool {
	return (s.Purpose == Maintain || s.Purpose == PowerOff || s.Purpose == Drain || s.Purpose == Park) && !s.IsWholeCluster
}

// GivesUpVotes reports whether the plan takes the votes of the nodes, and counts the others at each reload.
func (s Stop) GivesUpVotes() bool { return s.Purpose == Leave || s.Purpose == Park }

// ComesBack reports whether the same plan brings the nodes back into service.
func (s Stop) ComesBack() bool {
	return s.Purpose == Restart || s.Purpose == Rejoin || s.Purpose == Disconnect || s.Purpose == Maintain
}

// Outages are those that a plan has announced, by the names of the resources and guests.
type Outages struct {
	Names []string `json:"names,omitempty"`
	// Failing are the resources that are expected to fail where they move. If they do, they are still brought back.
	Failing []string `json:"failing,omitempty"`
}

// Names for outages that do not belong to a particular resource or guest. They are a stored format, and must not be
// reworded: a resume compares them with the plan in the journal.
const (
	UnknownResources  = "unknown resources" // Pacemaker's scheduler could not be asked
	OldPacemaker      = "old pacemaker"
	UnjoinedPacemaker = "unjoined pacemaker"
	LackOfMemory      = "lack of memory"
)

// Work is what ran before a plan, apart from Pacemaker's resources, which are in the plan's baseline.
type Work struct {
	// RollsBack is set if a rollback is what brings missing work back. Otherwise the run pauses.
	RollsBack bool `json:"rolls_back,omitempty"`

	Guests []string `json:"guests,omitempty"` // those of Proxmox VE's HA
	// AreUnfrozen also requires that HA manages the guests again. It leaves them frozen if it has a wrong name for their node.
	AreUnfrozen bool `json:"are_unfrozen,omitempty"`
}
