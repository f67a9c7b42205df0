package doctor

import (
	"context"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/lists"
)

// findPacemakerFaults adds what the examination of Pacemaker has found.
func (d *diagnosis) findPacemakerFaults() {
	var found problem.Findings
	d.asked.pacemaker.Diagnose(&found, d.v)
	for _, p := range found.Problems {
		c := d.asRoot(finding.Of(p))
		if p.Code == problem.CodeCannotRun {
			c.explaining(p.Code)
		}
		d.causes = append(d.causes, c)
	}
}

// findLostGuestDisks finds guests of Proxmox VE whose local disks are gone.
func (d *diagnosis) findLostGuestDisks() {
	if d.isChanging() { // the operation may be moving guests
		return
	}
	for _, f := range d.asked.members.FindLostDisks() {
		if n := d.v.ListedNode(f.Node); n != nil && !pve.MayShowOtherGuests(d.v, n) {
			d.add(f.Code, n, f.Remedy, "%s", f.Message).addGuestsDown(f)
		}
	}
}

// readLostGuests returns where the guests of Proxmox VE's offline nodes could run.
func readLostGuests(ctx context.Context, v *view.View, nodes map[string]node.Node) []guest.Recovered {
	names := lists.Filter(view.NamesOf(v.NodesIn(view.Unreachable)), func(name string) bool { return guest.AnyOn(v, name) })
	if len(names) == 0 || !v.IsQuorate() {
		return nil
	}

	lost, err := guest.ReadLostNodes(ctx, v, nodes, names)
	if err != nil { // it is only evidence, and drain --offline reports the error
		return nil
	}
	return lost.PlaceGuests(guest.RecoveryOptions{FromReplica: true})
}

// addLostGuests adds the guests of an offline node to the cause that reports the node.
func (d *diagnosis) addLostGuests() {
	for _, c := range d.causes {
		for _, g := range d.asked.lostGuests {
			if c.Code == problem.CodeUnreachable && c.Node == g.From && !g.IsTemplate {
				c.addEvidence(g.DescribeProspect())
			}
		}
	}
}
