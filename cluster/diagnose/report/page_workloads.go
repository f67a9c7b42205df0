package report

import (
	"cmp"
	"fmt"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/internal/lists"
)

func (p *page) addPacemaker() {
	s := p.Status.Pacemaker
	p.add(`<dl>`)
	p.addFact("Designated controller (DC)", s.DC)
	p.addFact("Pacemaker", cmp.Or(s.Version, "?"))
	fencing, maintenance := badge(bad, "disabled"), badge(good, "off")
	if s.Fencing {
		fencing = badge(good, "enabled")
	}
	if s.Maintenance {
		maintenance = badge(warning, "on")
	}
	p.addFact("Fencing (STONITH)", fencing)
	p.addFact("Maintenance mode", maintenance)
	p.add(`</dl>`)
	p.beginTable("Nodes", "Type", "State")
	for _, alike := range lists.GroupBy(s.Nodes, func(n crm.Node) string { return n.Type + string(pacemakerStateOf(n)) }) {
		p.row(namesOf(alike, func(n crm.Node) string { return n.Name }), alike[0].Type, pacemakerStateOf(alike[0]))
	}
	p.endTable()
	p.addResources(s.Resources)
	if len(s.Failures) > 0 {
		p.add(`<h3>Failed actions</h3>`)
		p.beginTable("Resource", "Action", "Node", "Exit code", "Reason")
		for _, f := range s.Failures {
			p.row(f.Resource, f.Action, f.Node, f.ExitCode, f.Reason)
		}
		p.endTable()
	}
	if len(s.FenceEvents) > 0 {
		p.add(`<h3>Fencing history</h3>`)
		p.beginTable("Target", "Action", "Result")
		for _, e := range s.FenceEvents {
			p.row(e.Target, e.Action, badge(cmp.Or(map[string]tone{"success": good, "failed": bad}[e.Status], warning), e.Status))
		}
		p.endTable()
	}
}

// badgeIf returns a further badge, or nothing.
func badgeIf(isSo bool, t tone, text string) markup {
	if !isSo {
		return ""
	}
	return " " + badge(t, text)
}

func pacemakerStateOf(n crm.Node) markup {
	return badgeIf(n.Online, good, "online") + badgeIf(!n.Online, bad, "offline") + badgeIf(n.Unclean, bad, "unclean") +
		badgeIf(n.Pending, warning, "pending") + badgeIf(n.Standby, planned, "standby") +
		badgeIf(n.Maintenance, planned, "maintenance") + badgeIf(n.Shutdown, planned, "shutting down")
}

// addResources adds a row for each resource. The instances of a clone that are in the same state share one.
func (p *page) addResources(resources []crm.Resource) {
	if len(resources) == 0 {
		p.add(`<p>No resources are configured.</p>`)
		return
	}
	p.add(`<h3>Resources</h3>`)
	p.beginTable("Resource", "Part of", "Agent", "State", "Nodes")
	for _, alike := range lists.GroupBy(resources, func(r crm.Resource) string { return fmt.Sprint(r.ID, " ", r.Parent, resourceStateOf(r)) }) {
		var nodes []string
		for _, r := range alike {
			nodes = append(nodes, r.Nodes...)
		}
		r := alike[0]
		p.row(htmlf(`<b>%s</b>`, r.ID), r.Parent, htmlf(`<code>%s</code>`, r.Agent), resourceStateOf(r), strings.Join(nodes, ", "))
	}
	p.endTable()
}

func resourceStateOf(r crm.Resource) markup {
	t := warning
	switch {
	case r.Failed:
		t = bad
	case r.IsActive():
		t = good
	case r.Disabled:
		t = planned
	}
	return badge(t, r.Role) + badgeIf(r.Pending != "" && r.Pending != r.Role, warning, r.Pending) + badgeIf(r.Failed, bad, "failed") +
		badgeIf(r.Blocked, bad, "blocked") + badgeIf(r.Disabled, planned, "disabled") + badgeIf(!r.Managed, warning, "unmanaged")
}

// haTone colours the state of a node or a guest in Proxmox VE's HA.
func haTone(state string) tone {
	switch state {
	case "online", "started":
		return good
	case "maintenance", "stopped", "disabled", "ignored":
		return planned
	case "fence", "recovery", "error", "gone":
		return bad
	}
	return warning
}

func (p *page) addHA() {
	ha := p.Status.HA
	p.add(`<dl>`)
	p.addFact("Master", ha.Master)
	p.addFact("Fencing", cmp.Or(badgeIf(ha.Disarmed != "", warning, "disarmed: "+ha.Disarmed), badge(good, "armed")))
	p.add(`</dl>`)
	p.beginTable("Node", "State")
	for _, n := range ha.Nodes {
		p.row(htmlf(`<b>%s</b>`, n.Name), badge(haTone(n.State), n.State)+
			badgeIf(n.Maintenance && n.State != "maintenance", planned, "maintenance")+badgeIf(n.Drained, planned, "drained"))
	}
	p.endTable()
	if len(ha.Guests) == 0 {
		p.add(`<p>No guests are managed by HA.</p>`)
		return
	}
	p.add(`<h3>Guests</h3>`)
	p.beginTable("Guest", "State", "Node", "Moves to")
	for _, g := range ha.Guests {
		p.row(htmlf(`<b>%s</b>`, g.ID), badge(haTone(g.State), g.State), g.Node, g.Target)
	}
	p.endTable()
}
