//go:build linux && node

package test

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// Without wait_for_all, one of two nodes has quorum as soon as it starts. Its Pacemaker would fence the other node.
//
//suite:containers 150s ci
func TestNodePacemakerNeverStartsAlone(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 2, Links: 1})
	const loneStarts = "--accept=second-quorum"
	s.must(cli.ExitOK, "conf", "set", "quorum.wait_for_all", "0", "--restart", "--yes", loneStarts)
	const cutOff = `nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; }'
nft add rule inet cut in iif link0 drop`
	for _, version := range []int{1, 2} {
		s.try(s.Node("n2").OfferPackage(t.Context(), version, cutOff))
	}
	s.on("n2", dependentUnits)
	checkStopped := func() {
		t.Helper()
		if got := s.on("n2", "systemctl is-active pacemaker || true"); got != "inactive\n" {
			t.Errorf("pacemaker on n2 is %s", got)
		}
		s.checkDependents("n2", "direct indirect")
	}

	s.says(s.must(cli.ExitPartial, append([]string{"upgrade", "n2", loneStarts}, quickTurns...)...), "is paused")
	undo := s.ctl("op", "undo", "--yes", loneStarts)
	checkStopped()
	s.says(undo, "could fence the other nodes", "cannot see n1", "pacemaker is no longer running", "clusterctl start n2")
	s.says(s.must(cli.ExitFailed, "start", "n2", loneStarts), "split brain")
	checkStopped()

	s.on("n2", "nft delete table inet cut")
	s.awaitWhole(1)
	s.must(cli.ExitOK, "start", "n2", loneStarts)
	s.goodStatus()
	s.checkDependents("n2", "direct indirect paced eager")
	if got := s.standbyNodes(); got != "" {
		t.Errorf("in standby: %q", got)
	}
	s.checkUnharmed()
}
