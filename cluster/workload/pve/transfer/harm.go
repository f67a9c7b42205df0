package transfer

import (
	"maps"
	"slices"

	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/harm"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/lists"
)

// origin is an estate before a join, with the guests that come from it.
type origin struct {
	harm.Estate
	guests   []pveconf.GuestFile
	subjects []string // its users and tokens that exist after the join
}

// noteOrigin records the machine as it was, but with the ids and storage names that it has in the cluster.
func (t *transfer) noteOrigin() {
	own := harm.Estate{DB: t.own, Homes: []string{t.home}, Retentions: map[string]string{t.home: t.data.Retention}}
	t.origins = append(t.origins, origin{Estate: own, guests: t.guests, subjects: t.subjects})
}

// warnOfHarm checks the rules for the guests of all sides of a join.
func (m *merger) warnOfHarm(ps *problem.Problems, before, after pmxcfs.Database) {
	if len(m.origins) == 0 {
		return
	}

	retentions := map[string]string{}
	for _, home := range m.oldHomes {
		retentions[home] = m.memberData.Retention
	}
	cluster := origin{Estate: harm.Estate{DB: before, Homes: m.oldHomes, Retentions: retentions}, subjects: before.Access().Subjects()}
	cluster.guests = slices.SortedFunc(maps.Values(before.Guests()), func(a, b pveconf.GuestFile) int { return pveconf.CompareGuestIDs(a.ID, b.ID) })
	for _, machine := range m.origins {
		maps.Copy(retentions, machine.Retentions)
	}

	joined := harm.Estate{DB: after, Homes: m.allHomes, Retentions: retentions}
	found := cluster.findHarmOfJoin(joined, lists.Without(m.allHomes, m.oldHomes)) // a gap on the cluster's own nodes is not new
	for _, machine := range m.origins {
		found = append(found, machine.findHarmOfJoin(joined, m.allHomes)...)
	}
	harm.Report(ps, found)
}

// findHarmOfJoin checks the guests of an origin, with their backups on some nodes. The origin's own users and tokens get
// no more than they had: see accessTransfer.
func (o origin) findHarmOfJoin(joined harm.Estate, homes []string) (found []harm.BrokenRule) {
	was, is := o.DB.Access(), joined.DB.Access()
	strangers := lists.Without(is.Subjects(), o.subjects)
	for _, g := range o.guests {
		volumes := configOf(o.DB, g).Volumes
		found = slices.Concat(found,
			harm.ToBackups(o.Estate, joined, g, homes),
			harm.ToAccess(was, is, strangers, g, volumes),
			harm.ToStart(o.Estate, joined, g, volumes))
	}
	return found
}
