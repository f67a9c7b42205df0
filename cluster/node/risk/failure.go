package risk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Side is a partition that is left after a failure.
type Side struct {
	Nodes     []string
	IsQuorate bool
	Unpowered []string // the lost nodes that have no power, so that their BMCs do not answer

	CutAddresses []string // the addresses of its nodes on the links that have failed
}

// Has reports whether a node is on this side.
func (s Side) Has(name string) bool { return slices.Contains(s.Nodes, name) }

// Move is a resource or guest that is started again. From equals To if it restarts where it is.
type Move struct {
	ID   string `json:"id"`
	From string `json:"from"`
	To   string `json:"to"`             // "" if Proxmox VE's HA chooses by the load at that time
	Role string `json:"role,omitempty"` // Promoted if only that role moves

	// ReplicaSeconds is the age of the replica from which a guest starts. It loses what it has written since.
	ReplicaSeconds int64 `json:"replica_seconds,omitempty"`
}

// String is "app: n3 -> n1".
func (m Move) String() string {
	switch {
	case m.From == m.To:
		return m.ID + ": restarts on " + m.To
	case m.Role != "":
		return m.ID + " (promoted): " + m.From + " -> " + m.To
	}
	text := m.ID + ": " + m.From + " -> " + cmp.Or(m.To, "HA's choice")
	if m.ReplicaSeconds > 0 {
		text += " (replica " + DescribeAge(m.ReplicaSeconds) + " old)"
	}
	return text
}

// DescribeAge returns seconds as "12 min", "5 h" or "3 days". Minutes are rounded up.
func DescribeAge(seconds int64) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch {
	case seconds < 2*hour:
		return fmt.Sprintf("%d min", (seconds+minute-1)/minute)
	case seconds < 2*day:
		return fmt.Sprintf("%d h", seconds/hour)
	}
	return fmt.Sprintf("%d days", seconds/day)
}

// Stopped is a resource, its promoted role or a guest that runs nowhere afterwards.
type Stopped struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// Effects is what a failure does to the work of a cluster.
type Effects struct {
	Fenced   []string // also those that a watchdog resets
	Moves    []Move
	Stops    []Stopped
	Harms    []string // what else is not survived, such as a resource that runs twice
	Unknown  []string
	Remedies []howto.Remedy
	Risks    []Risk // the causes of Stops, Harms and Unknown
	Flaws    []Risk // faults that do not change the outcome, such as one broken fence device of two

	// Checked is what a yes rests on, and Untested what it takes for granted. Both are short phrases without names of nodes.
	Checked, Untested []string
	// LeftOff has the fenced nodes that are switched off, and not on again.
	LeftOff []string

	// Delay is the time from the new membership until the work is started elsewhere.
	Delay time.Duration
	// NeedsNoQuorum is set if the work continues without quorum.
	NeedsNoQuorum bool
}

// AddRisk adds a reason why the failure is not survived, or may not be.
func (e *Effects) AddRisk(r Risk) {
	switch {
	case r.IsUnknown:
		e.Unknown = appendText(e.Unknown, r.Message)
	case len(r.Resources) == 0:
		e.Harms = appendText(e.Harms, r.Message)
	default:
		for _, id := range r.Resources {
			e.AddConsequence(id, r.Message)
		}
	}
	if r.Node != "" {
		r.Remedy = r.Remedy.For(r.Node)
	}
	e.Risks = append(e.Risks, r)
	e.AddRemedy(r.Remedy)
}

// AddConsequence adds something that stays down because of another risk, such as a node that cannot be fenced.
func (e *Effects) AddConsequence(id, reason string) {
	if !slices.ContainsFunc(e.Stops, func(s Stopped) bool { return s.ID == id }) {
		e.Stops = append(e.Stops, Stopped{id, reason})
	}
}

// AddStop adds something that has no other node, which may be on purpose.
func (e *Effects) AddStop(id, reason string, remedy howto.Remedy) {
	e.AddRisk(Risk{Code: problem.CodeResource, Subject: id, Resources: []string{id}, Message: reason, Remedy: remedy})
}

// AddHarm adds what --accept never covers: lost quorum, lost data or a split brain.
func (e *Effects) AddHarm(remedy howto.Remedy, format string, args ...any) {
	e.AddRisk(Risk{Message: fmt.Sprintf(format, args...), Remedy: remedy})
}

// AddUnknown adds an uncertainty that --accept never covers, because it may hide one of those harms.
func (e *Effects) AddUnknown(remedy howto.Remedy, format string, args ...any) {
	e.AddRisk(Risk{Message: fmt.Sprintf(format, args...), Remedy: remedy, IsUnknown: true})
}

// AddChecked adds to Checked, such as "fence device logins".
func (e *Effects) AddChecked(phrase string) { e.Checked = appendText(e.Checked, phrase) }

// AddUntested adds to Untested, such as "actual fencing".
func (e *Effects) AddUntested(phrase string) { e.Untested = appendText(e.Untested, phrase) }

// Basis returns Checked and Untested as one line.
func (e *Effects) Basis() string {
	line := "checked: " + strings.Join(e.Checked, ", ")
	if len(e.Untested) > 0 {
		line += "; not tested: " + strings.Join(e.Untested, ", ")
	}
	return line
}

// AddRemedy adds a remedy, unless it is empty or there already.
func (e *Effects) AddRemedy(remedy howto.Remedy) {
	if remedy != howto.None {
		e.Remedies = lists.AppendNew(e.Remedies, remedy)
	}
}

// AddFenced adds a node to Fenced, once.
func (e *Effects) AddFenced(name string) { e.Fenced = appendText(e.Fenced, name) }

// appendText appends a text unless it is empty or the list has it.
func appendText(list []string, text string) []string {
	if text == "" {
		return list
	}
	return lists.AppendNew(list, text)
}
