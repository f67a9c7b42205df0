package crm

import (
	"maps"
	"slices"

	"clusterctl/internal/lists"
)

// Baseline is what a journal keeps of the state before an operation, to detect after a rollback
// what has become worse. A move is no damage.
type Baseline struct {
	Running  map[string]int `json:"running,omitempty"`  // the number of working instances, by resource
	Promoted []string       `json:"promoted,omitempty"` // resources
	Failures []string       `json:"failures,omitempty"` // see attemptKey
	Unclean  []string       `json:"unclean,omitempty"`  // nodes
	Fenced   map[string]int `json:"fenced,omitempty"`   // how often, by node

	Promotable map[string][]string `json:"promotable,omitempty"` // by resource, the nodes on which it was promoted or could be
	ServedOn   map[string][]string `json:"served_on,omitempty"`  // ServingNodes, without plain clones; older journals lack it
}

// Baseline returns the baseline of a state.
func (s *State) Baseline() *Baseline {
	b := &Baseline{Running: map[string]int{}, Fenced: map[string]int{}, Promotable: map[string][]string{}}
	for _, r := range s.Resources {
		if r.works() {
			b.Running[r.ID]++
		}
		if r.Role == Promoted {
			b.Promotable[r.ID] = append(b.Promotable[r.ID], r.Nodes...)
		}
	}
	for _, c := range s.Candidates {
		if c.IsPromotable() {
			b.Promotable[c.Resource] = append(b.Promotable[c.Resource], c.Node)
		}
	}
	b.Promoted = s.IDsWhere(func(r Resource) bool { return r.works() && (r.Role == Promoted || r.Role == "Promoting") })
	b.ServedOn = b.ServingNodes(s)
	maps.DeleteFunc(b.ServedOn, func(id string, nodes []string) bool { return len(nodes) > 1 && !slices.Contains(b.Promoted, id) })
	for _, f := range s.Failures {
		b.Failures = append(b.Failures, f.attemptKey())
	}
	for _, n := range s.Nodes {
		if n.Unclean {
			b.Unclean = append(b.Unclean, n.Name)
		}
		if count := s.CountFencings(n.Name, "success"); count > 0 {
			b.Fenced[n.Name] = count
		}
	}
	return b
}

// attemptKey tells a failure from an earlier one of the same action on the same node.
func (f Failure) attemptKey() string { return f.key() + "/" + f.Call }

// works reports whether an instance runs or is starting, and has not failed.
func (r Resource) works() bool {
	return !r.Failed && r.Pending != "Stopping" && (r.IsActive() || r.Pending == "Starting")
}

// CountFencings returns how many attempts to fence a node have a status.
func (s *State) CountFencings(node, status string) int {
	count := 0
	for _, e := range s.FenceEvents {
		if e.Target == node && e.Status == status && e.Action != "on" {
			count++
		}
	}
	return count
}

// Damage is what has become worse since a Baseline.
type Damage struct {
	Fencings []Fencing
	Outages  []Outage
	Stopped  []string // other resources that ran and now run nowhere, if there was a new failure or fencing
}

// Fencing is a node that Pacemaker has fenced, or wants to.
type Fencing struct {
	Node   Node
	Text   string
	IsOver bool
}

// Outage is a resource that has not recovered from its failures.
type Outage struct {
	Resource string
	Failures []Failure
	RunsOn   []string // the nodes on which other instances of a clone still work
}

// NewFailures returns the failed actions of s that b does not know.
func (b *Baseline) NewFailures(s *State) []Failure {
	return lists.Filter(s.Failures, func(f Failure) bool { return !slices.Contains(b.Failures, f.attemptKey()) })
}

// ShortfallIn returns the resources that have fewer instances in a later state, or no longer a promoted one. It leaves out
// those that an admin has disabled or deleted since, unless they have failed.
func (b *Baseline) ShortfallIn(s *State) []string {
	now := s.Baseline()
	return s.IDsWhere(func(r Resource) bool {
		return (r.Failed || !r.Disabled) && (now.Running[r.ID] < b.Running[r.ID] || b.isDemotedIn(now, r.ID))
	})
}

func (b *Baseline) isDemotedIn(now *Baseline, id string) bool {
	return slices.Contains(b.Promoted, id) && !slices.Contains(now.Promoted, id)
}

// DamageIn compares a later state with the baseline. That state must have a DC.
func (b *Baseline) DamageIn(s *State) Damage {
	var d Damage
	for _, n := range s.Nodes {
		if f := b.findFencing(s, n); f.Text != "" && !slices.Contains(b.Unclean, n.Name) {
			d.Fencings = append(d.Fencings, f)
		}
	}
	failures, now := b.NewFailures(s), s.Baseline()
	if len(failures)+len(d.Fencings) == 0 {
		return d
	}
	for _, id := range b.ShortfallIn(s) {
		o := Outage{Resource: id, RunsOn: s.workingNodes(id)}
		for _, f := range failures {
			if f.Resource == id && (b.isDemotedIn(now, id) || !slices.Contains(o.RunsOn, f.Node)) {
				o.Failures = append(o.Failures, f)
			}
		}
		if len(o.Failures) > 0 {
			d.Outages = append(d.Outages, o)
		} else if now.Running[id] == 0 {
			d.Stopped = append(d.Stopped, id)
		}
	}
	return d
}

// findFencing returns how far the fencing of a node has come. Its Text is "" if there is none.
func (b *Baseline) findFencing(s *State, n Node) Fencing {
	switch isUnclean := n.Unclean && s.Fencing; {
	case s.CountFencings(n.Name, "pending") > 0:
		return Fencing{Node: n, Text: "Pacemaker is fencing " + n.Name}
	case isUnclean && s.CountFencings(n.Name, "failed") > 0:
		return Fencing{Node: n, Text: n.Name + " is unclean, and Pacemaker failed to fence it"}
	case isUnclean:
		return Fencing{Node: n, Text: n.Name + " is unclean, and Pacemaker is about to fence it"}
	case s.CountFencings(n.Name, "success") > b.Fenced[n.Name]:
		return Fencing{Node: n, Text: "Pacemaker has fenced " + n.Name, IsOver: true}
	}
	return Fencing{}
}

func (s *State) workingNodes(id string) []string {
	var nodes []string
	for _, r := range s.Resources {
		if r.ID == id && r.works() {
			nodes = append(nodes, r.Nodes...)
		}
	}
	slices.Sort(nodes)
	return nodes
}
