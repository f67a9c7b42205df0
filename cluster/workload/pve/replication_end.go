package pve

import (
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/cluster/workload/pve/transfer"
)

// endedReplication returns a replication job that Proxmox VE removes at its next run, without contacting the target.
//
// A job must not simply be deleted. Its last snapshot would stay on the guest's disks, and ZFS rolls back only to the newest
// snapshot (pve-guest-common 6.0.2: replicate in Replication.pm, and snapshot_rollback in AbstractConfig.pm).
func endedReplication(job pveconf.Entry) pveconf.Entry { return job.WithValue("remove_job", "local") }

func isEndedReplication(job pveconf.Entry) bool { return job.Text("remove_job") == "local" }

// replicates reports whether a replication job belongs to one of the guests with these files.
func replicates(job pveconf.Entry, guests []string) bool {
	number, _, _ := strings.Cut(job.ID, "-")
	return slices.ContainsFunc(guests, func(file string) bool { return pveconf.GuestNumber(file) == number })
}

// withoutEndedReplication returns replication.cfg without the jobs that are about to disappear.
func withoutEndedReplication(text string) (rest string) {
	for _, job := range pveconf.ParseEntries(text) {
		if !isEndedReplication(job) {
			rest += strings.Join(job.Lines, "")
		}
	}
	return rest
}

// EndReplicationSteps give each standalone node its replication jobs back as ended ones. They must follow the commit point,
// because a job cannot continue without its last snapshot.
func (s Sides) EndReplicationSteps(p *node.Plan) []node.Step {
	act := node.Act{Soft: true}
	setAside := s.setAsideAct(false).Nodes
	for _, own := range s.sides {
		var items op.Transfer
		for _, job := range pveconf.ParseEntries(own.on.Facts.PVE.Files[pveconf.ReplicationFile]) {
			if replicates(job, own.guestsIn(own.homes...)) {
				items = append(items, transfer.NewEntryItem(pveconf.ReplicationFile, endedReplication(job)))
			}
		}
		if len(items) > 0 && slices.Contains(setAside, own.on.Name) {
			act.Nodes = append(act.Nodes, own.on.Name)
			act.Ops = append(act.Ops, op.ImportGuests(own.homes[0], p.AddBlob(items.Encode())).On(own.on.Name))
		}
	}
	if len(act.Ops) == 0 {
		return nil
	}
	return []node.Step{{
		ID: "end-replication", Class: node.ClassPrepare, Do: act,
		What: "have Proxmox VE remove the replication snapshots on " + strings.Join(act.Nodes, ", "),
	}}
}
