package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestOnlyDefectsThatATestNoticesAreCaught(t *testing.T) {
	t.Chdir("../..")
	packages := []string{"./test/mutate/testdata/votes"}
	workDir := t.TempDir()
	defects, err := plant(packages, workDir)
	if err != nil {
		t.Fatal(err)
	}
	tests, err := buildTests(packages, workDir)
	if err != nil {
		t.Fatal(err)
	}

	reaching := testsByDefect(tests)
	var got []string
	for _, d := range defects {
		result, _, err := try(d, reaching[d.id], time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%s: %s", filepath.Base(d.name), result))
	}
	slices.Sort(got)

	want := []string{
		"votes.go:6:2 statement dropped: survived",
		"votes.go:7:15 condition negated: caught",
		"votes.go:7:20 && to ||: caught",
		"votes.go:8:11 > to >=: unreached",
		"votes.go:8:18 - to +: caught",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
