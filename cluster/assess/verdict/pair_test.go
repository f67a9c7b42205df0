package verdict_test

import (
	"strings"
	"testing"

	"clusterctl/test/clustertest"
)

func TestOKToStopPointsToTheRebootOfOneOfTwoNodes(t *testing.T) {
	s := &site{World: clustertest.WithPVE(t, 2, 2)}
	mentions(t, "ok-to-stop", s.okToStop(t, "n2"), "would lose quorum", "clusterctl reboot n2", "clusterctl park n2")
	for _, command := range []string{"reboot", "restart", "restart --all", "conf set --restart"} {
		p, err := s.plan(t, command, "n2", noOutage)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		if low := p.Quorum.Lowest; low.Votes < low.Quorum {
			t.Errorf("%s: %+v", command, low)
		}
	}
}

func TestNobodyIsToldToBringBackNodesThatRun(t *testing.T) {
	_, err := newSite(t, 2, "quorum.two_node=", "quorum.wait_for_all=1").plan(t, "restart", "n2", asUsual)
	mentions(t, "restart", err, "would lose quorum", "qdevice add")
	if err != nil && strings.Contains(err.Error(), "offline") {
		t.Error(err)
	}
}

func TestARestartIsNoOutageForGuests(t *testing.T) {
	s := &site{World: clustertest.WithPVE(t, 3, 3), guests: map[string]string{"n2": "vm:900"}}
	mentions(t, "ok-to-stop", s.okToStop(t, "n2"), "vm:900")
	if _, err := s.plan(t, "restart --all", "n2", noOutage); err != nil {
		t.Error(err)
	}
}
