//go:build linux && node

package pacemaker

import (
	"testing"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

func pacemakerStates() []site.BrokenState {
	return []site.BrokenState{
		{Name: "Pacemaker stopped on one node, everything on another", Plant: site.Both(site.Sh("n2", "systemctl stop pacemaker"), site.Sh("n3", site.StopCleanly))},
		{Name: "all stopped, one file edited", Person: site.ChooseFile("n2"), Plant: site.Both(
			site.OnAll("systemctl stop pacemaker"), site.OnAll(site.StopCorosync), site.Sh("n1", site.AddSetting))},
		{Name: "Pacemaker masked", Plant: site.Sh("n3", "systemctl stop pacemaker; systemctl mask pacemaker 2>/dev/null")},
		{Name: "votes lowered, stopped node has another key", Plant: site.Both(
			site.Sh("n3", site.StopCleanly+site.NewKey), site.Awaiting("n3 away"), site.Sh("n1", "corosync-quorumtool -e 2"))},
		{Name: "interrupted restart, then a file edited", Plant: site.Both(
			func(s *site.Site) { s.KillMidway("n2", "restart", "n2") }, site.Sh("n3", site.AddSetting))},
		{Name: "no quorum, and a syntax error on a stopped node", Plant: site.Both(
			site.Sh("n3", site.StopCleanly+"echo 'token 5000' >>"+site.ConfFile), site.Sh("n2", site.StopCleanly), site.Awaiting("1 nodes"))},
	}
}

//suite:containers 300s
func TestNodeAScriptFollowsTheAdviceWithPacemaker(t *testing.T) {
	t.Parallel()
	states := pacemakerStates()
	for len(states) > 0 {
		t.Run("in a new lab", func(t *testing.T) {
			s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 2})
			for isRepaired := true; isRepaired && len(states) > 0; states = states[1:] {
				isRepaired = t.Run(states[0].Name, func(t *testing.T) {
					s := s.In(t)
					states[0].IsRepairedOn(s)
					s.CheckUnharmed()
				})
			}
		})
	}
}
