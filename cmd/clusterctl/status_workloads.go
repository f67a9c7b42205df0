package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/format/crm"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

// printPacemaker prints Pacemaker's state in a few lines, however many resources it has.
func printPacemaker(ui *console, status *status.Status) {
	s := status.Pacemaker
	if s == nil {
		return
	}

	w := ui.Out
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

	started, active := s.IDsWhere(s.IsRunning), s.IDsWhere(crm.Resource.IsActive)
	stopped := s.IDsWhere(func(r crm.Resource) bool { return !slices.Contains(active, r.ID) })
	counts, lost := fmt.Sprintf("%d started, %d stopped", len(started), len(stopped)), lists.Without(active, started)
	if len(lost) > 0 {
		counts += fmt.Sprintf(", %d on lost nodes", len(lost))
	}
	field("Resources", counts)
	field("On lost nodes", lost...)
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
func pacemakerNodesByState(st *status.Status) map[string][]string {
	s := st.Pacemaker
	byState := map[string][]string{}
	for _, n := range s.Nodes {
		state := pacemakerNodeState(n)
		isParked := func(own status.Node) bool { return own.Parked && idText(own.ID) == n.ID }
		if state == "Offline" && slices.ContainsFunc(st.Nodes, isParked) {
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
		if r.Role == crm.Promoted && s.IsRunning(r) {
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

// printHA prints the state of Proxmox VE's HA: a line for each node, with the guests that are not simply started or stopped.
func printHA(ui *console, s *status.Status) error {
	ha := s.HA
	if ha == nil {
		return nil
	}

	fmt.Fprintln(ui.Out)
	printHeading(ui.Out, "High availability")
	printField(ui.Out, "Master", cli.Lines(ha.Master))
	if ha.Disarmed == "" {
		printField(ui.Out, "Fencing", "armed")
	} else {
		printField(ui.Out, "Fencing", cli.Lines("disarmed ("+ha.Disarmed+")"))
	}

	t := cli.NewTable("NODE", "STATE", "GUESTS", "FROZEN", "MOVING")
	for _, n := range ha.Nodes {
		guests := 0
		var frozen, moving []string
		for _, g := range ha.Guests {
			if g.Node != n.Name {
				continue
			}
			guests++
			if g.IsFrozen() {
				frozen = append(frozen, g.ID)
			}
			if g.Target != "" {
				moving = append(moving, g.ID+" to "+g.Target)
			}
		}

		state := n.State
		if n.Maintenance {
			state = "maintenance, " + n.Drain
		}
		t.Row(cli.Text(n.Name), cli.Text(state), cli.Text(strconv.Itoa(guests)),
			cli.Text(firstFew(frozen)), cli.Text(firstFew(moving)))
	}
	return t.RenderFolded(ui.Streams, cli.Fold{Name: "NODE"})
}

// firstFew lists the first items, and counts the others.
func firstFew(items []string) string {
	return orDash(firstOf(items, 2))
}
