package planner_test

import (
	"flag"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/plantest"
)

var updatePlans = flag.Bool("update", false, "write the golden files")

// commonPlans are the plans of the commands that change a running cluster.
func commonPlans() map[string]func(*testing.T, *clustertest.World) (*cluster.Plan, error) {
	type planner = func(*testing.T, *clustertest.World) (*cluster.Plan, error)
	onView := func(plan func(*cluster.View) (*cluster.Plan, error)) planner {
		return func(t *testing.T, w *clustertest.World) (*cluster.Plan, error) { return plan(w.View(t)) }
	}
	third := cluster.ServiceSpec{Nodes: []string{"n3"}}
	plans := map[string]planner{
		"add": func(t *testing.T, w *clustertest.World) (*cluster.Plan, error) { return w.PlanAdd(t, "n4") },
		"conf set, reload": onView(func(v *cluster.View) (*cluster.Plan, error) {
			return cluster.PlanConf(cluster.ConfSpec{What: "set totem.token", Edit: func(f *corosyncconf.File) error { return f.Root().Section("totem").Set("token", "5000") }}, v)
		}),
		"conf set, rolling restart": onView(func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanConf(clustertest.RestartsEach, v) }),
		"conf set, full restart":    onView(func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanConf(clustertest.StopsAll, v) }),
		"delnode": onView(func(v *cluster.View) (*cluster.Plan, error) {
			return cluster.PlanDelete(cluster.DeleteSpec{Nodes: []string{"n3"}, NewKey: clustertest.Key}, v)
		}),
		"separate":   onView(func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanSeparate("n3", clustertest.Key, v) }),
		"key rotate": onView(func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanRotate(clustertest.Key, v) }),
		"restart":    onView(func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanRestart(third, v) }),
		"stop":       onView(func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanStop(third, v) }),
		"disable":    onView(func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanEnable(third, v, false) }),
		"link remove": onView(func(v *cluster.View) (*cluster.Plan, error) {
			return cluster.PlanLinkRemove(cluster.LinkChange{Number: 1}, v)
		}),
		"link add": onView(func(v *cluster.View) (*cluster.Plan, error) {
			return cluster.PlanLinkAdd(cluster.LinkChange{Number: 2, Network: netip.MustParsePrefix("10.0.2.0/24")}, v)
		}),
	}
	for name, from := range map[string]string{"conf sync": "", "conf sync --from": "n3"} {
		plans[name] = func(t *testing.T, w *clustertest.World) (*cluster.Plan, error) {
			n3 := w.Machine("n3")
			n3.SetFile(cluster.ConfPath, edited(t, n3.File(cluster.ConfPath), 9))
			return cluster.PlanSync(cluster.SyncSpec{From: from}, w.View(t), clustertest.Key)
		}
	}
	for name, s := range map[string]cluster.ServiceSpec{"start": third, "start --all": {All: true}} {
		plans[name] = func(t *testing.T, w *clustertest.World) (*cluster.Plan, error) {
			stop, err := cluster.PlanStop(third, w.View(t))
			w.MustRun(t, stop, err)
			return cluster.PlanStart(s, w.View(t))
		}
	}
	return plans
}

// describePlan lists what each step of a plan does on which nodes, and marks the commit
// points. It leaves out the descriptions of steps, and times.
func describePlan(p *cluster.Plan) string {
	blobs := map[string]string{"": "", cluster.Absent: cluster.Absent, cluster.Hash(clustertest.Key): "KEY"}
	for hash, text := range p.Blobs {
		if f, err := corosyncconf.Parse("", text); err == nil && blobs[hash] == "" {
			blobs[hash] = fmt.Sprintf("v%d", f.ConfigVersion())
		}
	}
	var out strings.Builder
	act := func(when string, a cluster.Act) {
		var words []string
		for _, o := range a.Ops {
			op := []string{string(o.Kind), o.Path, blobs[o.Blob], o.Mode, o.Unit, o.Name}
			if o.Base != "" {
				op = append(op, "for "+blobs[o.Base])
			}
			if o.N+uint32(o.Version) > 0 {
				op = append(op, fmt.Sprint(o.N, o.Version))
			}
			words = append(words, strings.Join(slices.DeleteFunc(op, func(word string) bool { return word == "" }), " "))
		}
		if a.Want != nil {
			words = append(words, fmt.Sprintf("see %d members, without %v", len(a.Want.Members), a.Want.Gone))
		}
		fmt.Fprintf(&out, "    %s %s: %s\n", when, strings.Join(a.Nodes, ","), strings.Join(words, "; "))
	}
	for _, s := range p.Steps {
		fmt.Fprintf(&out, "  %s (%s)\n", s.ID, s.Class)
		act("do", s.Do)
		for _, a := range s.Undo {
			act("undo", a)
		}
		if s.Stands != "" {
			fmt.Fprintf(&out, "  -- commit point: %s\n", s.Stands)
		}
	}
	return out.String()
}

// The golden file shows every operation of the common plans: on plain nodes, beside
// pacemaker, and on Proxmox VE with HA. A change of how plans are made shows there what it
// changes in them. It also covers the released Plan functions.
func TestPlansHaveTheSameSteps(t *testing.T) {
	worlds := []struct {
		name string
		make func() *clustertest.World
	}{
		{"plain nodes", func() *clustertest.World { return clustertest.Running(t, 3, 4, nil) }},
		{"pacemaker", func() *clustertest.World { return clustertest.WithPacemaker(t, 3, 4) }},
		{"Proxmox VE with HA", func() *clustertest.World {
			w := clustertest.WithPVE(t, 3, 4)
			for _, m := range w.Machines()[:3] {
				m.Guard()
			}
			return w
		}},
	}
	plans, plain := commonPlans(), map[string]string{}
	var out strings.Builder
	for i, on := range worlds {
		for _, name := range slices.Sorted(maps.Keys(plans)) {
			w := on.make()
			w.Trouble = nil
			p, err := plans[name](t, w)
			if err != nil {
				t.Fatalf("%s, %s: %v", on.name, name, err)
			}
			if err := plantest.CheckPhases(p); err != nil {
				t.Errorf("%s, %s: %v", on.name, name, err)
			}
			text := describePlan(p)
			switch {
			case i == 0:
				plain[name] = text
			case text == plain[name]:
				text = "  as on plain nodes\n"
			}
			fmt.Fprintf(&out, "%s, %s\n%s", on.name, name, text)
		}
	}
	const golden = "testdata/plans.txt"
	if *updatePlans {
		if err := os.WriteFile(golden, []byte(out.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), out.String()); diff != "" {
		t.Errorf("the plans are different; if that is meant: go test ./cluster/change/planner -run %s -update (-want +got):\n%s", t.Name(), diff)
	}
}
