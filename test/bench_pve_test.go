//go:build linux && node

package test

import (
	"testing"
	"time"

	"clusterctl/internal/cli"
)

// TestBenchPVEDrain is what make bench-pve runs. It has the form of a test because the lab's guests need one, and judges no time.
func TestBenchPVEDrain(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n1", 102: "n1", 103: "n1"})
	s.must(cli.ExitOK, "drain", "n3") // pvenode has one target
	timed := func(work func()) time.Duration {
		began := time.Now()
		work()
		return time.Since(began)
	}
	ours := timed(func() { s.must(cli.ExitOK, "drain", "n1", "--parallel", "2") })
	for _, vm := range s.vms {
		s.keptRunning("n2", vm)
	}
	theirs := timed(func() { s.on("n2", "pvenode migrateall n1 --maxworkers 2") })
	s.allAtHome()
	t.Logf("four VMs, two at a time: drain %.1f s, pvenode migrateall %.1f s, ratio %.2f", ours.Seconds(), theirs.Seconds(), ours.Seconds()/theirs.Seconds())
}
