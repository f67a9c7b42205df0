//go:build linux && node

package main

import "testing"

var suites = []string{"bookworm", "trixie"}

// TestNodeCorosyncAgrees asks about the same configurations each time. make oracle asks
// about new ones. What it finds goes to testdata: test/oracle --seed S --from N --n 1 --save.
//
//suite:containers 1s short
func TestNodeCorosyncAgrees(t *testing.T) { corosyncAgrees(t, "bookworm", 100) }

func corosyncAgrees(t *testing.T, suite string, n int) {
	const seed = 749887910
	r, err := compareAll(t.Context(), job{Suite: suite, Seed: seed, N: n, Samples: "../../testdata/conf"})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range r.Differ {
		t.Errorf("seed %d number %d on %s: corosync %s says %s, corosyncconf %s:\n%s\n%s", seed, d.Number, d.Hostname, r.Corosync, d.Theirs, d.Ours, d.Conf, d.Output)
	}
}
