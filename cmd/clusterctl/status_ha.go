package main

import (
	"fmt"
	"strconv"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

// printHA prints the state of Proxmox VE's HA: a line for each node, with the guests that are not simply started or stopped.
func (a *app) printHA(s *cluster.Status) error {
	ha := s.HA
	if ha == nil {
		return nil
	}

	fmt.Fprintln(a.env.Out)
	printHeading(a.env.Out, "High availability")
	printField(a.env.Out, "Master", cli.Lines(ha.Master))
	if ha.Disarmed == "" {
		printField(a.env.Out, "Fencing", "armed")
	} else {
		printField(a.env.Out, "Fencing", cli.Lines("disarmed ("+ha.Disarmed+")"))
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
	return t.RenderFolded(a.streams, cli.Fold{Name: "NODE"})
}

// firstFew lists the first items, and counts the others.
func firstFew(items []string) string {
	return orDash(firstOf(items, 2))
}
