package crm

import (
	"encoding/xml"
	"fmt"
	"slices"
	"time"
)

// Transition is what the scheduler plans to do.
type Transition struct {
	Actions  []Action
	Fencings []PlannedFencing
	Later    []Transition // what it plans once this has succeeded, until it has nothing left to do
}

// Action is an operation of a resource on a node.
type Action struct{ Operation, Resource, Node string }

// ChangesPlacement reports whether the action changes where its resource runs, or in which role.
func (a Action) ChangesPlacement() bool {
	return slices.Contains([]string{"start", "stop", "promote", "demote", "migrate_from"}, a.Operation)
}

// PlannedFencing is a node that the scheduler wants fenced.
type PlannedFencing struct {
	Node  string
	Delay time.Duration // priority-fencing-delay, if it applies to the node
}

// graphAction is an action of a transition graph.
type graphAction struct {
	Operation string `xml:"operation,attr"`
	Node      string `xml:"on_node,attr"`
	Primitive struct {
		ID string `xml:"id,attr"`
	} `xml:"primitive"`
	Attributes struct {
		Action string `xml:"CRM_meta_stonith_action,attr"`
		Delay  int    `xml:"CRM_meta_priority_fencing_delay,attr"`
	} `xml:"attributes"`
}

// ParseTransition reads the transition graph of crm_simulate --save-graph.
func ParseTransition(text []byte) (Transition, error) {
	var t Transition
	if len(text) > MaxSize {
		return t, fmt.Errorf("the transition graph is too large (%d bytes; the limit is %d)", len(text), MaxSize)
	}
	var graph struct {
		Operations   []graphAction `xml:"synapse>action_set>rsc_op"`
		Events       []graphAction `xml:"synapse>action_set>crm_event"`
		PseudoEvents []graphAction `xml:"synapse>action_set>pseudo_event"` // the fencing of a guest node is one
	}
	if err := xml.Unmarshal(text, &graph); err != nil {
		return t, fmt.Errorf("failed to parse the transition graph: %w", err)
	}
	for _, a := range graph.Operations {
		t.Actions = append(t.Actions, Action{a.Operation, a.Primitive.ID, a.Node})
	}
	for _, a := range slices.Concat(graph.Events, graph.PseudoEvents) {
		if a.Operation == "stonith" && a.Attributes.Action != "on" { // "on" unfences a node
			t.Fencings = append(t.Fencings, PlannedFencing{a.Node, time.Duration(a.Attributes.Delay) * time.Second})
		}
	}
	return t, nil
}

// ReadLoss reads the graphs that put_losses has recorded for the loss with this number. section returns "" for one that is
// missing. The later transitions count only if they come to an end: crm_simulate repeats some actions for ever.
func ReadLoss(number int, section func(name string) string) (Transition, error) {
	name := fmt.Sprint("graph:", number)
	first, err := ParseTransition([]byte(section(name)))
	if err != nil {
		return first, err
	}
	var later []Transition
	for {
		next, err := ParseTransition([]byte(section(fmt.Sprint(name, ":", len(later)+1))))
		if err != nil {
			return first, nil
		}
		if !slices.ContainsFunc(next.Actions, Action.ChangesPlacement) {
			first.Later = later
			return first, nil
		}
		later = append(later, next)
	}
}

// ParseStops reads a transition graph, and returns by resource the nodes on which it is stopped. Only the graph shows a
// resource that restarts where it is.
func ParseStops(text []byte) (map[string][]string, error) {
	t, err := ParseTransition(text)
	if err != nil {
		return nil, err
	}
	stops := map[string][]string{}
	for _, a := range t.Actions {
		if a.Operation == "stop" {
			stops[a.Resource] = append(stops[a.Resource], a.Node)
		}
	}
	return stops, nil
}

// After returns the state when a transition has succeeded, with only the instances on the nodes for which isKept returns true.
// crm_simulate can compute that too, but rewrites the whole CIB for each action, which takes minutes for a large one.
func (s *State) After(t Transition, isKept func(node string) bool) *State {
	known := map[string]Resource{}
	for _, r := range s.Resources {
		known[r.ID] = r
	}
	after := s.afterOne(t, known, isKept)
	for _, next := range t.Later { // a restart in these may come from the history that crm_simulate makes up, so Stops stays
		after.Resources = after.afterOne(next, known, isKept).Resources
	}
	return after
}

// afterOne applies one transition. known also has the resources that do not run.
func (s *State) afterOne(t Transition, known map[string]Resource, isKept func(node string) bool) *State {
	does := map[Action]bool{}
	for _, a := range t.Actions {
		does[a] = true
	}
	roleOf := func(id, node, before string) string {
		switch {
		case does[Action{"promote", id, node}]:
			return Promoted
		case does[Action{"demote", id, node}]:
			return Unpromoted
		}
		return before
	}
	isGone := s.findGoneNodes(t, isKept)
	after := *s
	after.Resources, after.Stops = nil, map[string][]string{}
	for _, r := range s.Resources {
		for _, node := range r.Nodes {
			switch {
			case !isKept(node):
			case isGone[node] || does[Action{"stop", r.ID, node}]:
				after.Stops[r.ID] = append(after.Stops[r.ID], node)
			default:
				after.Resources = append(after.Resources, r.on(node, roleOf(r.ID, node, r.Role)))
			}
		}
	}
	for _, a := range t.Actions {
		r, isKnown := known[a.Resource]
		if isKnown && isKept(a.Node) && (a.Operation == "start" || a.Operation == "migrate_from") {
			after.Resources = append(after.Resources, r.on(a.Node, roleOf(r.ID, a.Node, "Started")))
		}
	}
	return &after
}

// findGoneNodes returns the nodes whose resources end without a stop action: those that are fenced, and the remote nodes that
// go down with a lost node. Only with fencing does the scheduler take over what runs behind a connection that it recovers.
func (s *State) findGoneNodes(t Transition, isKept func(node string) bool) map[string]bool {
	isGone, hosts := map[string]bool{}, s.placement()
	for _, f := range t.Fencings {
		isGone[f.Node] = true
	}
	isLost := func(id string) bool {
		return slices.ContainsFunc(hosts[placed{id, ""}], func(host string) bool { return isGone[host] || !isKept(host) })
	}
	for range 2 { // a container may run on a remote node
		for _, n := range s.Nodes {
			reconnects := func(a Action) bool { return s.Fencing && a.Operation == "start" && a.Resource == n.Name }
			if n.Type == "remote" && (isLost(n.Container) || isLost(n.Name) && !slices.ContainsFunc(t.Actions, reconnects)) {
				isGone[n.Name] = true
			}
		}
	}
	return isGone
}

// on returns an instance of the resource.
func (r Resource) on(node, role string) Resource {
	r.Nodes, r.Role = []string{node}, role
	return r
}
