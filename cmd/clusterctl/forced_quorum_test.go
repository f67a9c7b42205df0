package main

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/sim"
)

// clusterctl can log in to n2 and n3, but the cluster network keeps them from n1.
func TestExpectedLeavesNoSecondQuorumAmongReachableNodes(t *testing.T) {
	for name, test := range map[string]struct{ before, after func(*sim.Machine) }{
		"they are stopped, and boot": {
			before: func(m *sim.Machine) { m.Stop("corosync") },
			after: func(m *sim.Machine) {
				m.Crash()
				m.Boot()
			},
		},
		"they run apart, and meet": {
			before: func(m *sim.Machine) { m.Side(map[string]int{"n2": 2, "n3": 3}[m.Name()]) },
			after:  func(m *sim.Machine) { m.Side(2) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) { // a start waits in vain
				s := newScriptedCluster(t, 3, "")
				others := s.Machines()[1:]
				for _, m := range others {
					m.Enable("corosync")
					m.Side(2)
					test.before(m)
				}
				s.Settle()

				s.expect(0, "expected 1 --yes")
				s.expect(1, "start n2 n3 --timeout 10m")
				for _, m := range others {
					test.after(m)
					if s.Settle(); m.Active("corosync") {
						t.Errorf("corosync runs on %s", m.Name())
					}
				}

				for _, m := range others {
					m.Side(0)
				}
				s.expect(0, "start n2 n3")
				s.expect(0, "status")
			})
		})
	}
}

func TestExpectedDoesNotPutAnOldFileInForce(t *testing.T) {
	s := newScriptedCluster(t, 3, "")
	s.powerOff("n3")
	s.expect(0, "conf set totem.token 5000")
	s.Machine("n1").Stop("corosync")
	s.Machine("n2").Stop("corosync")
	s.Machine("n3").Enable("corosync")
	s.powerOn("n3")

	s.expect(1, "expected 1 --yes")
	s.run(s.firstAdviceOf("expected 1 --yes"))
	s.expect(0, "expected 1 --yes")
	if s.Machine("n3").File(node.ConfPath) != s.Machine("n1").File(node.ConfPath) {
		t.Error("n3 has quorum with the old file")
	}
}

func TestExpectedLeavesNodesAloneThatHaveTooFewVotes(t *testing.T) {
	s := newScriptedCluster(t, 2, "")
	n2 := s.Machine("n2")
	n2.Side(1)
	s.Settle()

	s.expect(0, "expected 1 --yes")
	n2.Side(0)
	s.Settle()
	s.expect(0, "status")
}
