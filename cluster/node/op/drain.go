package op

import "clusterctl/internal/howto"

// The kinds of Op for taking the work off a node.
const (
	KindDrain              Kind = "drain"
	KindUndrain            Kind = "undrain"
	KindCheckNoResources   Kind = "empty"
	KindMarkDrained        Kind = "markdrained"
	KindNoteResourceUnits  Kind = "inventory"
	KindStopStrayResources Kind = "strays"
)

var drainKinds = table{
	KindDrain:   {file: "drain.sh", limit: haLimit, flags: MovesWork | BeginsDrain},
	KindUndrain: {file: "drain.sh", limit: haLimit, flags: AdmitsWork},
	KindCheckNoResources: {
		file: "drain.sh",
		remedy: howto.Join(howto.Step("List the resources on the node", howto.Shell("crm_mon -1")),
			howto.If("If a resource is unmanaged or blocked, let Pacemaker manage it again or stop it manually")),
	},
	KindMarkDrained:       {file: "drain.sh"},
	KindNoteResourceUnits: {file: "resources.sh"},
	KindStopStrayResources: {
		file: "resources.sh", limit: moveLimit,
		remedy: howto.Join(howto.Step("Check the data of these resources, because they may have been active on two nodes at once"),
			howto.If("If any of these resources are still running on this node, stop them")),
	},
}

// Drain begins Pacemaker's standby or Proxmox VE's maintenance mode, unless the node is in it.
func Drain() Op { return Op{Kind: KindDrain} }

// Drainer says who has drained a node.
type Drainer string

// The drains that Undrain ends.
const (
	ByThisOperation Drainer = ""
	ByAnyOperation  Drainer = "any"
	ByAnybody       Drainer = "always"
)

// Undrain ends standby or maintenance mode, if that drainer has begun it.
func Undrain(by Drainer) Op { return Op{Kind: KindUndrain, Name: string(by)} }

// DrainerOf returns the argument of Undrain.
func DrainerOf(o Op) Drainer { return Drainer(o.Name) }

// CheckNoResources refuses if Pacemaker still has resources on the node.
func CheckNoResources() Op { return Op{Kind: KindCheckNoResources} }

// MarkDrained notes that the admin has drained the node, or removes that note.
func MarkDrained(isOn bool) Op { return Op{Kind: KindMarkDrained, Name: onOrOff(isOn)} }

// NoteResourceUnits notes Pacemaker's resources and their units, while it runs on the drained node.
func NoteResourceUnits() Op { return Op{Kind: KindNoteResourceUnits} }

// StopStrayResources stops the noted resources that run on the node outside Pacemaker, and fails if there were any.
func StopStrayResources() Op { return Op{Kind: KindStopStrayResources} }
