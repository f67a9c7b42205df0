package main

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
	"clusterctl/internal/crm"
)

// printPacemaker prints Pacemaker's state in a few lines, however many resources it has.
func (a *app) printPacemaker(status *cluster.Status) {
	s := status.Pacemaker
	if s == nil {
		return
	}

	w := a.env.Out
	field := func(name string, items ...string) {
		if len(items) > 0 {
			printField(w, name, cli.Clean(firstOf(items, 6)))
		}
	}

	fmt.Fprintln(w)
	printHeading(w, "Pacemaker")
	if s.DC == "" {
		field("DC", "none elected yet")
	} else {
		field("DC", s.DC+" (version "+s.Version+")")
	}
	if s.Fencing {
		field("Fencing", "enabled")
	} else {
		field("Fencing", "disabled")
	}

	byState := pacemakerNodesByState(status)
	for _, state := range []string{"Online", "Standby", "Maintenance", "Joining", "Offline", "Parked", "Unclean"} {
		field(state, byState[state]...)
	}

	started := s.IDsWhere(crm.Resource.IsActive)
	stopped := s.IDsWhere(func(r crm.Resource) bool { return !r.IsActive() && !slices.Contains(started, r.ID) })
	field("Resources", fmt.Sprintf("%d started, %d stopped", len(started), len(stopped)))
	field("Promoted", describePromoted(s)...)
	field("Unpromoted", describeCandidates(s)...)
	field("Stopped", stopped...)
	if !s.Maintenance {
		field("Unmanaged", s.IDsWhere(func(r crm.Resource) bool { return !r.Managed })...)
	}

	var failures []string
	for _, f := range s.Failures {
		failures = append(failures, f.Resource+" on "+f.Node)
	}
	field("Failed actions", slices.Compact(failures)...)
	if activity := s.Activity(); activity != "" {
		field("Waiting for", activity)
	}
}

// pacemakerNodesByState groups the names of Pacemaker's nodes by the state that status shows.
func pacemakerNodesByState(status *cluster.Status) map[string][]string {
	s := status.Pacemaker
	byState := map[string][]string{}
	for _, n := range s.Nodes {
		state := pacemakerNodeState(n)
		isParked := func(own cluster.StatusNode) bool { return own.Parked && idText(own.ID) == n.ID }
		if state == "Offline" && slices.ContainsFunc(status.Nodes, isParked) {
			state = "Parked"
		}
		byState[state] = append(byState[state], n.Name)
	}

	if s.Maintenance {
		byState["Maintenance"] = slices.Insert(byState["Maintenance"], 0, "the whole cluster")
	}
	return byState
}

func describePromoted(s *crm.State) []string {
	var texts []string
	for _, r := range s.Resources {
		if r.Role == crm.Promoted && r.IsActive() {
			texts = append(texts, r.ID+" on "+r.Nodes[0])
		}
	}
	return texts
}

func describeCandidates(s *crm.State) []string {
	var texts []string
	for _, c := range s.Candidates {
		texts = append(texts, c.Resource+" on "+c.String())
	}
	return texts
}

func pacemakerNodeState(n crm.Node) string {
	switch {
	case n.Unclean:
		return "Unclean"
	case n.Pending:
		return "Joining"
	case !n.Online:
		return "Offline"
	case n.Maintenance:
		return "Maintenance"
	case n.Standby:
		return "Standby"
	}
	return "Online"
}

// firstOf lists at most so many items, and counts the others.
func firstOf(items []string, most int) string {
	if len(items) > most {
		return fmt.Sprintf("%s, +%d", strings.Join(items[:most], ", "), len(items)-most)
	}
	return strings.Join(items, ", ")
}
