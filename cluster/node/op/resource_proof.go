package op

import (
	"regexp"
	"time"

	"clusterctl/internal/howto"
)

// The kinds of Op for proving that Pacemaker's resources work after a change of addresses or names.
const (
	KindNoteResources    Kind = "noteresources"
	KindMonitorResources Kind = "monitorresources"
	KindWatchResources   Kind = "watchresources"
	KindRetryResources   Kind = "retryresources"
)

var proofKinds = table{
	KindNoteResources: {file: "resource_proof.sh", checkName: CheckResourceWords, limit: moveLimit},
	KindMonitorResources: {
		file: "resource_proof.sh", checkName: CheckResourceWords, limit: moveLimit, remedy: howto.Say(proofRemedy),
	},
	KindWatchResources: {file: "resource_proof.sh", limit: 2 * time.Minute, remedy: howto.Say(proofRemedy)},
	KindRetryResources: {file: "resource_proof.sh", checkName: CheckResourceWords, limit: moveLimit},
}

const proofRemedy = "Update any setting that ties the resource to the old address or name, or stop the resource during the change."

// Monitor names a resource whose monitor is run.
type Monitor string

// ResourceMonitor is the monitor of a resource that is no fence device.
func ResourceMonitor(id string) Monitor { return Monitor(id) }

// FenceMonitor is the monitor of a fence device.
func FenceMonitor(id string) Monitor { return Monitor("fence:" + id) }

// NoteResources notes in the journal which of the monitors pass, and all fail counts.
func NoteResources(monitors []Monitor) Op { return Op{Kind: KindNoteResources, Name: join(monitors)} }

// MonitorResources runs the monitors that have passed, and fails if one no longer does.
func MonitorResources(monitors []Monitor) Op {
	return Op{Kind: KindMonitorResources, Name: join(monitors)}
}

// WatchResources waits for a round of Pacemaker's own monitors, and fails at a new fail count.
func WatchResources() Op { return Op{Kind: KindWatchResources} }

// RetryResources clears the node's new failures that keep one of the resources from running.
func RetryResources(ids []string) Op { return Op{Kind: KindRetryResources, Name: join(ids)} }

// CheckResourceWords checks the Name of these Ops.
var CheckResourceWords = matching(regexp.MustCompile(`^([\pL_][\pL\pN_.:-]*( |$))*$`), "list of resources")
