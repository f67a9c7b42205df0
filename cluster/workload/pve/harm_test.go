package pve

import (
	"fmt"
	"slices"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
)

func describeHarm(found []Harm) (all []string) {
	kinds := map[harmKind]string{uncovered: "uncovered", prunedMore: "pruned", disksExposed: "exposed", unstartable: "unstartable"}
	for _, h := range found {
		all = append(all, fmt.Sprint(h.guest, " ", kinds[h.kind], " ", h.where))
	}
	return all
}

func TestAMoveThatCostsAGuestItsBackupsIsFound(t *testing.T) {
	const all, onN1, cron = "vzdump: a\n\tall 1\n", "\tnode n1\n\n", "0 2 * * 6 root "
	const lost = "vm:100 uncovered n2"
	for name, tt := range map[string]struct {
		jobs, want string
		n1, n2     texts
	}{
		"the job runs on every node":       {jobs: all},
		"no job covered the guest":         {jobs: all + "\texclude 100\n" + onN1},
		"the job is bound to its node":     {jobs: all + onN1, want: lost},
		"the target lacks its storage":     {jobs: all + "\tstorage tank\n", want: lost},
		"a job for its pool covers it":     {jobs: all + onN1 + "vzdump: b\n\tpool web\n", n1: texts{"access": "pool:web::100::"}},
		"it is not in the job's pool":      {jobs: all + onN1 + "vzdump: b\n\tpool web\n", n1: texts{"access": "pool:web::101::"}, want: lost},
		"the target's job keeps fewer":     {jobs: all + onN1 + "vzdump: b\n\tall 1\n\tnode n2\n\tprune-backups keep-last=1\n", want: "vm:100 pruned b"},
		"the target's job is switched off": {jobs: all + onN1 + "vzdump: b\n\tall 1\n\tenabled 0\n", want: lost},
		"the target's default keeps fewer": {jobs: all, n2: texts{"vzdump": "prune-backups: keep-last=1"}, want: "vm:100 pruned a"},
		"the target ignores maxfiles":      {jobs: all, n2: texts{"vzdump": "maxfiles: 1", "release": "9.1"}},

		"an old job is bound to its node": {n1: texts{"cron-jobs": cron + "vzdump 99 100 --quiet 1 --node n1"}, want: lost},
		"an old job with other syntax":    {n1: texts{"cron-jobs": cron + "/usr/bin/vzdump --all -node=n1"}, want: lost},
		"an old job excludes it":          {n1: texts{"cron-jobs": cron + "vzdump --all 1 --exclude '99,100' --node n1"}},
		"an old job covers it everywhere": {jobs: all + onN1, n1: texts{"cron-jobs": cron + "vzdump --notes-template 'a --node n1' 100"}},
		"that old job is switched off":    {jobs: all + onN1, n1: texts{"cron-jobs": cron + "#vzdump 100"}, want: lost},
	} {
		s := siteOf(t, texts{JobsFile: tt.jobs, StorageFile: "dir: local\n\tpath /var/lib/vz\n\ndir: tank\n\tpath /tank\n\tnodes n1\n"}, tt.n1, tt.n2)
		got := describeHarm(s.EstateOn(s.v.PVEMember()).FindHarmOfMove(GuestAt("vm:100", "n1"), []string{"n2"}))
		if fmt.Sprint(got) != "["+tt.want+"]" {
			t.Errorf("%s: got %v, want %q", name, got, tt.want)
		}
	}
}

func TestARecoveryNamesTheGuestsThatLoseTheirBackups(t *testing.T) {
	const guest, keepsOne = "vm:1\nonboot: 1\nscsi0: nas:1/a.raw", "prune-backups: keep-last=1"
	boundCron := texts{"cron-jobs": "0 2 * * 6 root vzdump --all 1 --node n3"}
	for name, tt := range map[string]struct {
		files, n1 texts
		isNamed   bool
	}{
		"a job of the lost node":      {files: texts{JobsFile: "vzdump: a\n\tall 1\n\tnode n3\n"}, isNamed: true},
		"its job is for other guests": {files: texts{JobsFile: "vzdump: a\n\tvmid 2\n\tnode n3\n"}},
		"a job in vzdump.cron":        {n1: boundCron, isNamed: true},
		"HA recovers the guest":       {files: texts{HAResourcesFile: "vm: 1\n"}, n1: boundCron, isNamed: true},
		"a default retention":         {files: texts{JobsFile: "vzdump: a\n\tall 1\n"}, n1: texts{"vzdump": keepsOne}},
	} {
		lost := lostN3(t, tt.files, nil, nil, guest)
		lost.site.Inventory["n1"] = hostOf("n1", tt.n1)
		var ps problem.Problems
		if lost.WarnOfHarm(&ps, lost.PlaceGuests(RecoveryOptions{To: []string{"n1"}})); ps.HasCode(problem.CodeGuestBackups, "") != tt.isNamed {
			t.Errorf("%s: got %v", name, ps)
		}
	}
}

func TestARemovalNamesTheGuestsThatLoseTheirBackupsForGood(t *testing.T) {
	const forAll, forOne = "vzdump: a\n\tall 1\n\tnode n3\n", "vzdump: a\n\tvmid 1\n\tnode n3\n"
	for name, tt := range map[string]struct {
		jobs    string
		edit    func(s *Site, member, leaving *node.PVE)
		isNamed bool
	}{
		"it has never been there": {jobs: forAll},
		"the job lists it":        {jobs: forOne, isNamed: true},
		"another job covers it":   {jobs: forOne + "\nvzdump: b\n\tall 1\n"},
		"it was drained":          {forAll, func(_ *Site, _, leaving *node.PVE) { leaving.Displaced = []string{"vm:1"} }, true},
		"it was recovered":        {forAll, func(_ *Site, member, _ *node.PVE) { member.RecoveredByNode = map[node.ID][]string{3: {"vm:1"}} }, true},
		"HA will recover it": {forAll, func(s *Site, member, _ *node.PVE) {
			member.Homes = map[string][]string{"n3": member.Homes["n1"]}
			s.HA.Guests, s.v.Node("n3").Facts = []Guest{{ID: "vm:1", Node: "n3", State: "fence"}}, nil
		}, true},
	} {
		s := siteOf(t, texts{JobsFile: tt.jobs}, nil, nil, nil)
		member := s.v.PVEMember().PVE
		member.Homes["n1"] = []string{"qemu-server/1.conf"}
		if tt.edit != nil {
			tt.edit(s, member, s.v.Node("n3").Facts.PVE)
		}
		if got := describeHarm(s.findHarmOfRemoval([]string{"n3"})); (len(got) > 0) != tt.isNamed {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestASeparationNamesTheGuestsThatDependOnSharedStorage(t *testing.T) {
	const onNAS, onTank = "vm:2\nscsi0: nas:2/a.raw", "vm:2\nscsi0: tank:vm-2-disk-0"
	const shutOut = "user:bob@pve:\nacl:1:/:bob@pve:PVEAdmin:\nacl:1:/vms/2:bob@pve:NoAccess:\n"
	job := func(storage string) string { return "vzdump: " + storage + "\n\tall 1\n\tstorage " + storage + "\n\n" }
	for name, tt := range map[string]struct {
		guest, jobs, access string
		want                []string
	}{
		"everything is local":      {guest: onTank, jobs: job("local"), access: shutOut},
		"its backups are shared":   {guest: onTank, jobs: job("nas"), want: []string{"vm:2 uncovered n2"}},
		"it has local backups too": {guest: onTank, jobs: job("nas") + job("local")},
		"its disk is shared":       {guest: onNAS, want: []string{"vm:2 unstartable nas"}},
		"a user was shut out":      {guest: onNAS, access: shutOut, want: []string{"vm:2 unstartable nas", "vm:2 exposed nas"}},
	} {
		n1 := running("vm:1\nscsi0: nas:1/a.raw")
		n1["access"] = tt.access
		s := siteOf(t, texts{JobsFile: tt.jobs}, n1, running(tt.guest))
		if got := describeHarm(SidesOfSeparation(s.v, s.v.Node("n2")).findHarm(s)); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
		if got := describeHarm(SidesOfDestroy(s.v, s.v.Names()).findHarm(s)); !slices.Contains(got, "vm:1 unstartable nas") {
			t.Errorf("%s: after destroy, got %v", name, got)
		}
	}
}

func TestAGuestThatWasSkippedIsNotReportedAsMoved(t *testing.T) {
	planned := []risk.Recovery{
		{ID: "vm:1", From: "n3", To: "n1", Way: risk.OnShared}, {ID: "vm:2", From: "n3", To: "n1", Way: risk.OnShared},
		{ID: "vm:3", From: "n3", To: "n1", Way: risk.FromReplica}, {ID: "vm:4", From: "n3", Way: risk.ByHA, Starts: true},
	}
	after := &node.PVE{Homes: map[string][]string{"n1": {"qemu-server/1.conf", "qemu-server/4.conf"}, "n3": {"qemu-server/2.conf"}}}
	var got []risk.RecoveryWay
	for _, g := range ConfirmRecoveries(planned, after) {
		got = append(got, g.Way)
	}
	if want := []risk.RecoveryWay{risk.OnShared, risk.NotRecovered, risk.NotRecovered, risk.ByHA}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
