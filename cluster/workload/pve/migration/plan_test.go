package migration_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/migration"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestMigrationIsSetOnEveryNode(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("datacenter.cfg", "keyboard: de\nhttp_proxy: http://u:secret@proxy\n")
	spec := migration.Spec{Network: "10.0.2.7/24"}
	p, now, err := dryrun.SetMigration(spec, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if now.Type != "secure" || now.Network != "10.0.2.0/24" || strings.Contains(p.Diff, "secret") || !strings.Contains(p.Diff, "+migration: secure,network=10.0.2.0/24\n") {
		t.Errorf("%+v\n%s", now, p.Diff)
	}
	for _, name := range p.NodeNames() {
		if paths, _ := (*node.Plan).TouchedBy(p, name); len(paths) > 0 {
			t.Errorf("%s keeps %q in its journal", name, paths)
		}
	}
	w.MustRun(t, p, nil)
	for _, m := range w.Machines() {
		if want := "keyboard: de\nhttp_proxy: http://u:secret@proxy\nmigration: secure,network=10.0.2.0/24\n"; m.Shared("datacenter.cfg") != want {
			t.Errorf("%s: %q", m.Name(), m.Shared("datacenter.cfg"))
		}
	}
	if p, _, err = dryrun.SetMigration(spec, w.View(t)); err != nil || len(p.Steps) > 0 {
		t.Errorf("once more: %v, %v", p, err)
	}
}

func TestMigrationDropsAnOptionThatVoidsTheLine(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("datacenter.cfg", "migration: secure,foo=1\n")
	p, now, err := dryrun.SetMigration(migration.Spec{Type: "insecure"}, w.View(t))
	if err != nil || now.Type != "insecure" || now.Err != nil {
		t.Fatalf("%+v, %v", now, err)
	}
	if len(p.Notes) != 0 || !strings.Contains(p.Diff, "-migration: secure,foo=1") {
		t.Errorf("%v", p.Notes)
	}
}

func TestMigrationIsRefused(t *testing.T) {
	spec := migration.Spec{Network: "10.0.2.0/24"}
	tests := []struct {
		name string
		with func(*view.View)
		want []string
	}{
		{"where nodes have no address in the network, or several", func(v *view.View) {
			v.Nodes[0].Facts.Addrs = []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24")}
			v.Nodes[1].Facts.Addrs = append(v.Nodes[1].Facts.Addrs, netip.MustParsePrefix("10.0.2.99/24"))
		}, []string{"address n1", "address n2"}},
		{"without quorum", func(v *view.View) {
			for _, n := range v.Nodes {
				n.Facts.PVE.Writable = false
			}
		}, []string{"pmxcfs "}},
		{"on another cluster", func(v *view.View) {
			for _, n := range v.Nodes {
				n.Facts.PVE = nil
			}
		}, []string{"layout "}},
		{"while an operation is open, or without root", func(v *view.View) {
			v.Nodes[1].Facts.UID = 1000
			v.Nodes[2].Facts.Holder = &node.Holder{}
		}, []string{"held n3", "not-root n2"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			v := clustertest.WithPVE(t, 3, 3).View(t)
			tt.with(v)
			_, _, err := dryrun.SetMigration(spec, v)
			var got []string
			for _, p := range problem.ProblemsOf(err) {
				got = append(got, string(p.Code)+" "+p.Node)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%v (-want +got):\n%s", err, diff)
			}
		})
	}
}

// A network that is there already counts like one that is given now, if only since it
// has a type.
func TestMigrationNetworkThatIsThereIsChecked(t *testing.T) {
	for _, text := range []string{"migration: network=10.9.0.0/16\n", "migration: secure,network=10.9.0.0/16\n"} {
		w := clustertest.WithPVE(t, 3, 3)
		w.Machine("n1").SetShared("datacenter.cfg", text)
		_, _, err := dryrun.SetMigration(migration.Spec{Type: "insecure"}, w.View(t))
		if ps := problem.ProblemsOf(err); len(ps) != 3 || ps[0].Code != problem.CodeAddress || !strings.Contains(ps[0].Message, "10.9.0.0/16") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// The remedy is a command that can be run.
func TestMigrationThatIsLeftOutIsMended(t *testing.T) {
	for text, want := range map[string]string{
		"migration: network=10.1.2.0/24\n":          "clusterctl pve migration set --type secure --network 10.1.2.0/24",
		"migration: plain\nmigration_unsecure: 1\n": "clusterctl pve migration set --type insecure",
	} {
		w := clustertest.WithPVE(t, 3, 3)
		w.Machine("n1").SetShared("datacenter.cfg", text)
		_, ps, err := migration.Current(w.View(t))
		if err != nil || len(ps) == 0 || !slices.Equal(ps[0].Remedy.Lines(), []string{want}) {
			t.Errorf("%s: %v, %v", text, ps, err)
		}
	}
}

// A node that is away cannot be asked for its address, and is named.
func TestMigrationIsSetWithoutANodeThatIsAway(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	v := w.View(t)
	v.Nodes[2].Facts, v.Nodes[2].Err = nil, errors.New("no route to host")
	for _, s := range []migration.Spec{{Network: "10.0.2.0/24"}, {Type: "insecure"}} {
		p, _, err := dryrun.SetMigration(s, v)
		if err != nil || len(p.Steps) != 1 || p.Notes.HasCode(problem.CodeUnreachable, "n3") != (s.Network != "") {
			t.Errorf("%v, %v", p, err)
		}
	}
}

func TestMigrationIsNotSetWhenTheFileHasChanged(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	p, _, err := dryrun.SetMigration(migration.Spec{Type: "insecure"}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").SetShared("datacenter.cfg", "keyboard: de\n")
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); !errors.As(err, &undone) {
		t.Errorf("got %v", err)
	}
	if got := w.Machine("n1").Shared("datacenter.cfg"); got != "keyboard: de\n" {
		t.Errorf("got %q", got)
	}
}
