package pve_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/test/pvetest"
)

func TestASeparationNamesTheGuestsThatDependOnSharedStorage(t *testing.T) {
	const onNAS, onTank = "vm:2\nscsi0: nas:2/a.raw", "vm:2\nscsi0: tank:vm-2-disk-0"
	const shutOut = "user:bob@pve:\nacl:1:/:bob@pve:PVEAdmin:\nacl:1:/vms/2:bob@pve:NoAccess:\n"
	job := func(storage string) string { return "vzdump: " + storage + "\n\tall 1\n\tstorage " + storage + "\n\n" }
	for name, tt := range map[string]struct {
		guest, jobs, access string
		want                []string
	}{
		"everything is local":      {guest: onTank, jobs: job("local"), access: shutOut},
		"its backups are shared":   {guest: onTank, jobs: job("nas"), want: []string{"guest-backups:vm:2"}},
		"it has local backups too": {guest: onTank, jobs: job("nas") + job("local")},
		"its disk is shared":       {guest: onNAS, want: []string{"guests:vm:2"}},
		"a user was shut out":      {guest: onNAS, access: shutOut, want: []string{"guests:vm:2", "guest-rights:vm:2"}},
	} {
		v := pvetest.View(t, 2, pvetest.Texts{pveconf.JobsFile: tt.jobs})
		nodes := map[string]node.Node{"n1": runningGuest("vm:1\nscsi0: nas:1/a.raw", tt.access), "n2": runningGuest(tt.guest, "")}
		for _, n := range v.Nodes {
			n.Facts.PVE.Homes = map[string][]string{"n1": {"qemu-server/1.conf"}, "n2": {"qemu-server/2.conf"}}
		}
		harmsOf := func(sides pve.Sides) (harms []string) {
			var ps problem.Problems
			sides.WarnOfHarm(t.Context(), &ps, nodes)
			for _, p := range ps {
				harms = append(harms, string(p.Harm))
			}
			return harms
		}

		if got := harmsOf(pve.SidesOfSeparation(v, v.Node("n2"))); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
		stopsVM1 := func(harm string) bool { return strings.HasPrefix(harm, "guests:vm:1") }
		if got := harmsOf(pve.SidesOfDestroy(v, v.Names())); !slices.ContainsFunc(got, stopsVM1) {
			t.Errorf("%s: after destroy, got %v", name, got)
		}
	}
}

// runningGuest returns a node with one guest, and with this user.cfg.
func runningGuest(file, access string) node.Node {
	sections := pvetest.Texts{"access": access, "qemu": "", "memory": "", "cpu": "", "interfaces": "", "tasks": "", "processes": "", "vm-states": ""}
	maps.Copy(sections, pvetest.Running(file))
	return pvetest.Node{Answer: pvetest.Answer(sections)}
}
