package crm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Wait describes a wait until nodes have joined and Pacemaker is idle.
type Wait struct {
	Nodes []uint32 // corosync's ids of the nodes that must have joined
	Known []string // the keys of the incidents from before the operation; any other one ends the wait

	IgnoresIncidents bool // for rollbacks, which go on whatever has failed
	IfRunning        bool // there is nothing to wait for where Pacemaker is stopped
	IfMaintenance    bool // there is nothing to wait for outside maintenance mode
}

func (w *Wait) flags() []waitFlag {
	return []waitFlag{{"ignore-incidents", &w.IgnoresIncidents}, {"if-running", &w.IfRunning}, {"if-maintenance", &w.IfMaintenance}}
}

type waitFlag struct {
	word  string
	isSet *bool
}

// String returns the wait as words, which is how a journal keeps it.
func (w Wait) String() string {
	var words []string
	for _, id := range w.Nodes {
		words = append(words, fmt.Sprint("node=", id))
	}
	for _, key := range w.Known {
		words = append(words, "known="+key)
	}
	for _, f := range w.flags() {
		if *f.isSet {
			words = append(words, f.word)
		}
	}
	return strings.Join(words, " ")
}

// ParseWait reads what Wait.String returns.
func ParseWait(text string) (Wait, error) {
	var w Wait
	flags := w.flags()
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		id, err := strconv.ParseUint(value, 10, 32)
		switch flag := slices.IndexFunc(flags, func(f waitFlag) bool { return f.word == word }); {
		case flag >= 0:
			*flags[flag].isSet = true
		case name == "known":
			w.Known = append(w.Known, value)
		case name == "node" && err == nil:
			w.Nodes = append(w.Nodes, uint32(id))
		default:
			return Wait{}, fmt.Errorf("invalid Pacemaker wait condition %q", word)
		}
	}
	return w, nil
}

// Incident is a failed action, or a node that is fenced.
type Incident struct {
	Key    string // the same on all nodes, and if the same action fails on the same node again
	Text   string
	Fenced string // the node that was fenced, or is about to be; "": none
}

// Incidents returns all that the state remembers. A fencing that is only planned comes before those that have begun.
func (s *State) Incidents() []Incident {
	var all []Incident
	add := func(what, text, fenced string) { all = append(all, Incident{incidentKey(what), text, fenced}) }
	for _, f := range s.Failures {
		all = append(all, Incident{Key: f.key(), Text: f.String()})
	}
	for _, n := range s.Nodes {
		if n.Unclean && n.Online && s.Fencing && s.DC != "" {
			add(n.Name, "Pacemaker is about to fence "+n.Name, n.Name)
		}
	}
	texts := map[string]string{"success": "Pacemaker has fenced ", "failed": "Pacemaker failed to fence ", "pending": "Pacemaker is fencing "}
	count := map[string]int{} // events are counted, because each node prints their times in its own way
	for _, e := range s.FenceEvents {
		if text := texts[e.Status]; text != "" && e.Action != "on" { // "on" lets a node that starts use the shared disks
			count[e.Target]++
			add(fmt.Sprint(e.Target, " ", count[e.Target]), text+e.Target, e.Target)
		}
	}
	return all
}

// FencingsSince returns the fencings that an earlier state did not have.
func (s *State) FencingsSince(earlier *State) []Incident {
	var known Wait
	for _, i := range earlier.Incidents() {
		known.Known = append(known.Known, i.Key)
	}
	return slices.DeleteFunc(known.NewIncidents(s), func(i Incident) bool { return i.Fenced == "" })
}

func incidentKey(what string) string {
	sum := sha256.Sum256([]byte(what))
	return fmt.Sprintf("%x", sum[:5])
}

func (f Failure) key() string { return incidentKey(f.Resource + " " + f.Action + " " + f.Node) }

// NewIncidents returns the incidents that end the wait.
func (w Wait) NewIncidents(s *State) []Incident {
	return slices.DeleteFunc(s.Incidents(), func(i Incident) bool { return w.IgnoresIncidents || slices.Contains(w.Known, i.Key) })
}

// Missing says who has not joined yet, as in "waiting for n3 to join". It returns "" if all have.
func (w Wait) Missing(s *State) string {
	if !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Name == s.DC && n.Online }) {
		return "a DC to be elected"
	}
	for _, id := range w.Nodes {
		if name := s.Member(id).Name; name == "" {
			return fmt.Sprintf("node id %d to join", id)
		} else if !s.HasJoined(id) {
			return name + " to join"
		}
	}
	return ""
}

// Activity says what Pacemaker is doing, as in "waiting for app (starting on n1)". It returns ""
// if no action is known to run.
func (s *State) Activity() string {
	var busy []string
	for _, e := range s.FenceEvents {
		if e.Status == "pending" {
			busy = append(busy, "the fencing of "+e.Target)
		}
	}
	for _, r := range s.Resources {
		if r.Pending != "" {
			action := strings.ToLower(r.Pending)
			if r.IsActive() {
				action += " on " + r.Nodes[0]
			}
			busy = append(busy, r.ID+" ("+action+")")
		}
	}
	const most = 3
	if len(busy) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(busy[:most], ", "), len(busy)-most)
	}
	return strings.Join(busy, ", ")
}
