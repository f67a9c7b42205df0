package clustertest

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// FixAll does what doctor --fix does until nothing is left that it can mend.
func (w *World) FixAll(t *testing.T) []doctor.Cause {
	t.Helper()
	for range 6 {
		v := w.ExaminedView(t)
		causes := Diagnose(v)
		i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Fixable() })
		if i < 0 {
			return causes
		}
		nodes := w.Nodes()
		p, err := doctor.PlanFix(t.Context(), &causes[i], v, nodes)
		connect.CloseAll(nodes)
		if err != nil {
			t.Fatalf("%s: %v", causes[i].Code, err)
		}
		if err := w.CarryOut(t, p); err != nil {
			t.Fatalf("%s: %v", causes[i].Code, err)
		}
	}
	t.Fatal("it goes on and on")
	return nil
}

// StopAll stops corosync on every machine.
func (w *World) StopAll() {
	for _, m := range w.Machines() {
		m.Stop("corosync")
	}
}

var FiveNames = []string{"n1", "n2", "n3", "n4", "n5"}

// Versions are the config_versions of the files on the machines.
func (w *World) Versions() map[string]string {
	out := map[string]string{}
	for _, m := range w.Machines() {
		_, rest, _ := strings.Cut(m.File(node.ConfPath), "config_version: ")
		out[m.Name()], _, _ = strings.Cut(rest, "\n")
	}
	return out
}

// FirstFix carries out the first cause that can be mended.
func (w *World) FirstFix(t *testing.T) error {
	t.Helper()
	v := w.ExaminedView(t)
	causes := Diagnose(v)
	i := slices.IndexFunc(causes, func(c doctor.Cause) bool { return c.Fixable() })
	if i < 0 {
		t.Fatalf("nothing to mend:\n%s", Describe(causes))
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	p, err := doctor.PlanFix(t.Context(), &causes[i], v, nodes)
	if err != nil {
		t.Fatal(err)
	}
	return w.CarryOut(t, p)
}

// WantCause checks the first cause. Its message, evidence and remedy must contain all texts.
func WantCause(t *testing.T, causes []doctor.Cause, code problem.Code, command string, texts ...string) {
	t.Helper()
	if len(causes) == 0 {
		t.Fatal("nothing is wrong")
	}
	first := Describe(causes[:1])
	lacksText := slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(first, s) })
	if causes[0].Code != code || causes[0].Command != command || lacksText {
		t.Errorf("want %s with the command %q and %q, got\n%s", code, command, texts, Describe(causes))
	}
}

func WantNothingFixed(t *testing.T, causes []doctor.Cause) {
	t.Helper()
	if slices.ContainsFunc(causes, func(c doctor.Cause) bool { return c.Fixable() }) {
		t.Errorf("--fix would act:\n%s", Describe(causes))
	}
}

// ExaminedView is the view of a world whose nodes were examined: the largest
// partition speaks for the cluster.
func (w *World) ExaminedView(t *testing.T) *view.View {
	t.Helper()
	var seeds []node.PlanNode
	for _, m := range w.Machines() {
		seeds = append(seeds, node.PlanNode{Name: m.Name()})
	}
	c := &connect.Connector{Examine: true, Connect: w.Admin.Connect}
	v, nodes, err := c.ReadCluster(t.Context(), seeds)
	if err != nil {
		t.Fatal(err)
	}
	connect.CloseAll(nodes)
	for i := range v.Nodes {
		f := v.Nodes[i].Facts
		if f == nil {
			continue
		}
		f.Symptoms = &node.Symptoms{Result: "success", KeyMode: "400", KeyOwner: "root", KeySize: 256}
		if !f.Key.Exists {
			f.Symptoms.KeyMode, f.Symptoms.KeySize = "", 0
		}
		for n, a := range f.Addrs[1:3] {
			f.Symptoms.Interfaces = append(f.Symptoms.Interfaces, node.Interface{
				Name: fmt.Sprintf("eth%d", n), Up: true, Carrier: true, MTU: 1500, Addrs: []netip.Prefix{a},
			})
		}
	}
	return v
}

// Replacing changes the text of a machine's corosync.conf.
func Replacing(w *World, old, new string, nodes ...string) {
	for _, n := range nodes {
		w.Machine(n).SetFile(node.ConfPath, strings.Replace(w.Machine(n).File(node.ConfPath), old, new, 1))
	}
}

func Describe(causes []doctor.Cause) string {
	var b strings.Builder
	for _, c := range causes {
		fmt.Fprintf(&b, "%s %s %s: %s\n  %s\n  -> %s\n  $ %s\n",
			c.Severity, c.Code, c.Node, c.Message, strings.Join(c.Evidence, "\n  "), c.Remedy, c.Command)
	}
	return b.String()
}

// Diagnose returns the causes that doctor finds without asking the nodes further questions.
func Diagnose(v *view.View) []doctor.Cause { return doctor.ForOutput(doctor.Diagnose(v), nil) }
