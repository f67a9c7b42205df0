package planner_test

import (
	"net/netip"
	"slices"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// oneNICOn puts all addresses of one node on eth0. On the others, each address has a NIC of its own.
func oneNICOn(name string) func(*node.Facts) {
	return func(f *node.Facts) {
		f.NICs = map[netip.Addr][]string{}
		for _, p := range f.Addrs {
			f.NICs[p.Addr()] = []string{"nic of " + p.String()}
			if f.Node == name {
				f.NICs[p.Addr()] = []string{"eth0"}
			}
		}
	}
}

func TestLinksThatShareANICAreWarnedOf(t *testing.T) {
	viewOf := func(w *clustertest.World) *view.View {
		v := w.View(t)
		for _, f := range v.ReachedFacts() {
			oneNICOn("n2")(f)
		}
		return v
	}
	must := func(p *node.Plan, err error) *node.Plan {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	oneLink, twoLinks := viewOf(clustertest.Running(t, 3, 3, clustertest.OneLink)), viewOf(clustertest.Running(t, 3, 3, nil))
	second, third := netip.MustParsePrefix("10.0.1.0/24"), netip.MustParsePrefix("10.0.2.0/24")
	founders := []*node.Facts{clustertest.Machine(1, oneNICOn("n2")), clustertest.Machine(2, oneNICOn("n2"))}
	for name, tt := range map[string]struct {
		plan *node.Plan
		node string // "": no warning
	}{
		"create":               {clustertest.PlanOf(t, clustertest.Request("n1", "n2"), founders), "n2"},
		"add":                  {planN4(t, clustertest.Running(t, 3, 4, nil), oneNICOn("n4")), "n4"},
		"add beside such one":  {planN4(t, clustertest.Running(t, 3, 4, nil), oneNICOn("n2")), ""},
		"link add":             {must(dryrun.AddLink(planner.LinkChange{Number: 1, Network: second}, oneLink)), "n2"},
		"link set":             {must(dryrun.SetLink(planner.LinkChange{Number: 1, Network: third}, twoLinks)), "n2"},
		"a temporary link":     {must(dryrun.SetLink(planner.LinkChange{Number: 0, Network: second}, oneLink)), ""},
		"an unrelated setting": {must(dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), twoLinks)), ""},
	} {
		var got, want []string
		for _, p := range tt.plan.Notes {
			if p.Code == problem.CodeShared {
				got = append(got, p.Node+": "+p.Message)
			}
		}
		if tt.node != "" {
			want = []string{tt.node + ": links 0 and 1 share eth0, so a single NIC failure can take down both"}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
