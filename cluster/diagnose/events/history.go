package events

import (
	"time"

	"clusterctl/internal/howto"
)

// Spec says which part of the past is asked for.
type Spec struct {
	Since time.Time // zero: 24 hours before Until
	Until time.Time // zero: now
	Nodes []string  // names or ids: only what concerns these nodes. The logs of all nodes are read in any case
	All   bool      // also return every event
}

// History is what the logs say about a period. Its JSON is that of `events -o json`. All times are by the clock
// of this machine, all lists are oldest first, and no text has control characters.
type History struct {
	Since     time.Time  `json:"since"`
	Until     time.Time  `json:"until"`
	Incidents []Incident `json:"incidents"`
	Events    []Event    `json:"events"` // empty without Spec.All
	Gaps      []Gap      `json:"gaps"`

	// Logs is the time that log files cover, which may lie outside the period. It is nil for a cluster.
	Logs *Span `json:"logs,omitempty"`

	// Assumptions describe what the log files leave out, such as the year, and the files that could not be read.
	Assumptions []string `json:"assumptions,omitempty"`
}

// Incident is something that went wrong or changed the cluster, or a series of like ones.
type Incident struct {
	Start      time.Time    `json:"start"`
	End        time.Time    `json:"end"` // if it is Ongoing, the end of the period that was read
	Cause      Cause        `json:"cause"`
	Nodes      []string     `json:"nodes"`       // where the cause is
	QuorumLost bool         `json:"quorum_lost"` // for some time, no partition had quorum
	Message    string       `json:"message"`     // whole sentences: the cause, then the effect
	Evidence   []string     `json:"evidence"`    // a few log lines, each with its time and node
	Remedy     string       `json:"remedy"`
	Steps      howto.Remedy `json:"steps"` // Remedy as data

	Ongoing bool   `json:"ongoing"`        // the logs do not show its end
	Link    *int   `json:"link,omitempty"` // with LinkDown, the link's number
	Times   []Span `json:"times"`          // each time that it happened; at least one
}

// Span is a stretch of time.
type Span struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

// Cause says why an incident happened.
type Cause string

// The causes of an Incident.
const (
	LinkDown     Cause = "link-down"      // a link failed, and the node stayed a member
	Network      Cause = "network"        // the node kept running and was cut off, or packets were lost
	Frozen       Cause = "frozen"         // corosync was not scheduled
	Crashed      Cause = "crashed"        // corosync was killed, failed or did not start, a daemon of Pacemaker died, or pmxcfs failed
	Stopped      Cause = "stopped"        // somebody stopped corosync
	Reboot       Cause = "reboot"         // the machine was shut down in order
	PowerOrReset Cause = "power-or-reset" // the machine's log ends without a shutdown
	Watchdog     Cause = "watchdog"       // sbd or Proxmox VE's HA had the watchdog reset the machine, or came close to it
	Fenced       Cause = "fenced"         // the node was fenced while it was a member
	Arbiter      Cause = "arbiter"        // the quorum device could not reach its arbiter
	Config       Cause = "config"         // corosync.conf or the authkey
	Operation    Cause = "operation"      // a command of clusterctl
	Unknown      Cause = "unknown"        // the logs do not decide it
)

// Event is one line of a node's log that matters to the cluster.
type Event struct {
	Time    time.Time `json:"time"`
	Node    string    `json:"node"` // whose log has it
	Kind    Kind      `json:"kind"`
	Peer    string    `json:"peer"` // the other node that it is about, or ""
	Link    *int      `json:"link"` // nil: it is not about a link
	Message string    `json:"message"`
}

// Kind says what an Event is, such as link-down, link-up, left, joined, quorum-lost or boot.
type Kind string

// Gap is a period for which a node's log could not be read.
type Gap struct {
	Node   string       `json:"node"`
	From   time.Time    `json:"from"`
	To     time.Time    `json:"to"`
	Reason string       `json:"reason"`
	Remedy string       `json:"remedy,omitempty"`
	Steps  howto.Remedy `json:"steps,omitzero"` // Remedy as data
}

func (g Gap) with(remedy howto.Remedy) Gap {
	g.Steps = remedy.For(g.Node)
	g.Remedy = g.Steps.String()
	return g
}
