package sim_test

import (
	"flag"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"clusterctl/test/sim"
)

var everyBroken = flag.Uint64("every-broken", 97, "run one in so many scenarios from a broken state; -first shifts the sample")

// brokenStates are the beginnings of walks. LAST stands for the last member, or for the last machine if there is no cluster yet.
func brokenStates() []string {
	return []string{
		"crash LAST", "block-ssh LAST", "refuse-login LAST", "break-tools LAST", "unplug LAST 0",
		"systemctl-stop LAST", "systemctl-stop n1", "kill LAST", "edit LAST",
		"split LAST", "split n1", "split LAST; systemctl-stop LAST", "split LAST; block-ssh LAST",
		"split LAST; quorumtool-e LAST 1", "split n1; systemctl-stop n2 LAST; quorumtool-e n1 1",
		"at question split n1", "at question crash LAST", "split LAST; crash LAST; at question boot LAST",
		"interrupt 8; -H n1 scenario; split LAST; -H n1 op resume", "interrupt 8; -H n1 scenario; split LAST; -H n1 op undo",
	}
}

// Schedules begin on healthy clusters, and random walks lack commands such as create, restore, rename, renumber and net.
// This test runs the command of every scenario from broken states, with the rules of walks.
func TestScenariosFromBrokenStates(t *testing.T) {
	var lines []string
	for _, sc := range sim.Scenarios() {
		last := sc.Members
		if last == 0 {
			last = sc.Machines
		}
		for _, state := range brokenStates() {
			line := fmt.Sprintf("%s 1: %s; -H n1 scenario", sc.Name, strings.ReplaceAll(state, "LAST", fmt.Sprint("n", last)))
			isChosen := (uint64(crc32.ChecksumIEEE([]byte(line)))+*first)%*everyBroken == 0
			if isChosen && strings.Contains(line, *only) {
				lines = append(lines, line)
			}
		}
	}

	known := readKnownFailures(t)
	inParallel(t, len(lines), func(i int) (hasFailed bool) {
		return known.judge(t, t.Name()+" "+lines[i], sim.RunWalk(t, parseWalk(t, lines[i]), sim.WalkOptions{}))
	})
	t.Logf("%d walks", len(lines))
}
