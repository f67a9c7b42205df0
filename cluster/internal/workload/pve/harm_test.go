package pve

import (
	"slices"
	"testing"

	"clusterctl/internal/risk"
)

func TestAMoveThatCostsAGuestItsBackupsIsFound(t *testing.T) {
	const all, onN1 = "vzdump: a\n\tall 1\n", "\tnode n1\n\n"
	for name, tt := range map[string]struct {
		jobs string
		want []harmKind
	}{
		"the job runs on every node":       {all, nil},
		"no job covered the guest":         {all + "\texclude 100\n" + onN1, nil},
		"the job is bound to its node":     {all + onN1, []harmKind{uncovered}},
		"the target lacks its storage":     {all + "\tstorage tank\n", []harmKind{uncovered}},
		"a job for a pool may cover it":    {all + onN1 + "vzdump: b\n\tpool web\n", nil},
		"the target's job keeps fewer":     {all + onN1 + "vzdump: b\n\tall 1\n\tnode n2\n\tprune-backups keep-last=1\n", []harmKind{prunedMore}},
		"the target's job is switched off": {all + onN1 + "vzdump: b\n\tall 1\n\tenabled 0\n", []harmKind{uncovered}},
	} {
		files := map[string]string{jobsFile: tt.jobs, storageFile: "dir: tank\n\tpath /tank\n\tnodes n1\n"}
		var got []harmKind
		for _, h := range findHarmOfMove(files, risk.Guest{ID: "vm:100", From: "n1"}, []string{"n2"}) {
			got = append(got, h.kind)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
