package harm

import (
	"errors"
	"fmt"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/test/pvetest"
)

func retentionOf(t *testing.T, answer pvetest.Texts) string {
	t.Helper()
	sections, sectionsErr := node.ParseSections(pvetest.Answer(answer))
	defaults, err := pmxcfs.ParseVzdumpDefaults(sections)
	if err = errors.Join(sectionsErr, err); err != nil {
		t.Fatal(err)
	}
	return defaults.Retention
}

func describeHarm(found []BrokenRule) (all []string) {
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
		n1, n2     pvetest.Texts
	}{
		"the job runs on every node":       {jobs: all},
		"no job covered the guest":         {jobs: all + "\texclude 100\n" + onN1},
		"the job is bound to its node":     {jobs: all + onN1, want: lost},
		"the target lacks its storage":     {jobs: all + "\tstorage tank\n", want: lost},
		"a job for its pool covers it":     {jobs: all + onN1 + "vzdump: b\n\tpool web\n", n1: pvetest.Texts{"access": "pool:web::100::"}},
		"it is not in the job's pool":      {jobs: all + onN1 + "vzdump: b\n\tpool web\n", n1: pvetest.Texts{"access": "pool:web::101::"}, want: lost},
		"the target's job keeps fewer":     {jobs: all + onN1 + "vzdump: b\n\tall 1\n\tnode n2\n\tprune-backups keep-last=1\n", want: "vm:100 pruned b"},
		"the target's job is switched off": {jobs: all + onN1 + "vzdump: b\n\tall 1\n\tenabled 0\n", want: lost},
		"the target's default keeps fewer": {jobs: all, n2: pvetest.Texts{"vzdump": "prune-backups: keep-last=1"}, want: "vm:100 pruned a"},
		"the target ignores maxfiles":      {jobs: all, n2: pvetest.Texts{"vzdump": "maxfiles: 1", "release": "9.1"}},

		"an old job is bound to its node": {n1: pvetest.Texts{"cron-jobs": cron + "vzdump 99 100 --quiet 1 --node n1"}, want: lost},
		"an old job with other syntax":    {n1: pvetest.Texts{"cron-jobs": cron + "/usr/bin/vzdump --all -node=n1"}, want: lost},
		"an old job excludes it":          {n1: pvetest.Texts{"cron-jobs": cron + "vzdump --all 1 --exclude '99,100' --node n1"}},
		"an old job covers it everywhere": {jobs: all + onN1, n1: pvetest.Texts{"cron-jobs": cron + "vzdump --notes-template 'a --node n1' 100"}},
		"that old job is switched off":    {jobs: all + onN1, n1: pvetest.Texts{"cron-jobs": cron + "#vzdump 100"}, want: lost},
	} {
		e := Estate{
			DB: pmxcfs.Database{
				pveconf.StorageFile: "dir: local\n\tpath /var/lib/vz\n\ndir: tank\n\tpath /tank\n\tnodes n1\n",
				pveconf.JobsFile:    tt.jobs, pveconf.CronFile: tt.n1["cron-jobs"], pveconf.UsersFile: tt.n1["access"],
			},
			Retentions: map[string]string{"n1": retentionOf(t, tt.n1), "n2": retentionOf(t, tt.n2)},
		}
		got := describeHarm(e.FindHarmOfMove(pveconf.GuestAt("vm:100", "n1"), []string{"n2"}))
		if fmt.Sprint(got) != "["+tt.want+"]" {
			t.Errorf("%s: got %v, want %q", name, got, tt.want)
		}
	}
}

func TestAGuestCannotStartWithoutTheBaseOfItsStorage(t *testing.T) {
	const group, san = "lvm: vg\n\tvgname vg\n\tbase san:lun0\n\n", "nvmeof: san\n\tsubsysnqn nqn.2026-01.org.example:a\n"
	before := Estate{DB: pmxcfs.Database{pveconf.StorageFile: group + san}}
	for option, want := range map[string]string{
		"":              "[]",
		"\tdisable 1\n": "[vm:100 unstartable vg]",
		"\tnodes n2\n":  "[vm:100 unstartable vg]",
	} {
		after := Estate{DB: pmxcfs.Database{pveconf.StorageFile: group + san + option}}
		got := describeHarm(ToStart(before, after, pveconf.GuestAt("vm:100", "n1"), []pveconf.Volume{{Storage: "vg"}}))
		if fmt.Sprint(got) != want {
			t.Errorf("%q: got %v, want %s", option, got, want)
		}
	}
}
