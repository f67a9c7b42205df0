package doctor_test

import (
	"net/netip"
	"slices"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func causesWithOneNIC(t *testing.T, w *clustertest.World) []doctor.Cause {
	v := w.ExaminedView(t)
	f := v.Nodes[1].Facts
	f.NICs = map[netip.Addr][]string{}
	for _, p := range f.Addrs {
		f.NICs[p.Addr()] = []string{"eth0"}
	}
	return clustertest.Diagnose(v)
}

func TestLinksThatShareANICAreMentioned(t *testing.T) {
	clustertest.WantCause(t, causesWithOneNIC(t, clustertest.Running(t, 3, 3, nil)), problem.CodeShared, "",
		"warning shared-interface n2: links 0 and 1 share eth0")
}

func TestTheTemporaryLinkOfLinkSetMayShareANIC(t *testing.T) {
	w := clustertest.Running(t, 3, 3, clustertest.OneLink)
	p, err := dryrun.SetLink(planner.LinkChange{Network: netip.MustParsePrefix("10.0.1.0/24")}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	clustertest.KillAtStep(t, w, p, "n2", "stage-2")
	causes := causesWithOneNIC(t, w)
	if len(causes) == 0 || slices.ContainsFunc(causes, func(c doctor.Cause) bool { return c.Code == problem.CodeShared }) {
		t.Errorf("got\n%s", clustertest.Describe(causes))
	}
}
