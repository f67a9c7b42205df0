package clustertest

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/plantest"
	"clusterctl/test/sim"
)

// Disconnected is a view in which no node hears another on the link.
func (w *World) Disconnected(t *testing.T, link int) *view.View {
	v := w.View(t)
	for i := range v.Nodes {
		for j, l := range v.Nodes[i].Facts.Runtime.Links.Links {
			for k, p := range l.Peers {
				if l.Number == link && p.State == quorum.Connected {
					v.Nodes[i].Facts.Runtime.Links.Links[j].Peers[k].State = quorum.Disconnected
				}
			}
		}
	}
	return v
}

// Change edits a node's corosync.conf by hand.
func (w *World) Change(t *testing.T, name string, edit func(*corosyncconf.File) error) {
	t.Helper()
	m := w.Machine(name)
	f, err := corosyncconf.Parse("", []byte(m.File(node.ConfPath)))
	if err == nil {
		err = edit(f)
	}
	if err != nil {
		t.Fatal(err)
	}
	m.SetFile(node.ConfPath, string(f.Bytes()))
}

// SetPath is a change of one value.
func SetPath(t *testing.T, path, value string) planner.ConfSpec {
	t.Helper()
	p, err := corosyncconf.ParsePath(path)
	if err != nil {
		t.Fatal(err)
	}
	return planner.ConfSpec{What: "set " + path + " to " + value, Edit: func(f *corosyncconf.File) error {
		if value == "" {
			_, err := f.Unset(p)
			return err
		}
		return f.Set(p, value)
	}}
}

// PlanDevice plans a quorum device as the host and the nodes say that it is possible. edit
// may change what is asked for and what they say.
func (w *World) PlanDevice(t *testing.T, edit func(*planner.DeviceSpec, *node.Arbiter, map[string]*node.DeviceMember)) (*node.Plan, error) {
	t.Helper()
	spec := planner.DeviceSpec{
		Host:    node.PlanNode{Name: sim.ArbiterName, Addresses: []string{sim.ArbiterName}},
		Address: sim.ArbiterName, Algorithm: "ffsplit", TLS: "required",
	}
	arbiter := &node.Arbiter{Facts: &node.Facts{Machine: "another"}, Installed: true, Active: true, TLS: "Supported", Authority: "its own"}
	seen := map[string]*node.DeviceMember{}
	for _, m := range w.Machines() {
		seen[m.Name()] = &node.DeviceMember{Reached: true}
	}
	if edit != nil {
		edit(&spec, arbiter, seen)
	}
	return planner.AddDevice(spec, w.View(t), arbiter, seen)
}

// Running is a world in which the first m of n machines are a cluster, made by
// create, with comments of an admin's hand in its file.
func Running(t *testing.T, m, n int, edit func(*corosyncconf.File) error) *World {
	t.Helper()
	var names []string
	for i := 1; i <= n; i++ {
		names = append(names, fmt.Sprintf("n%d", i))
	}
	w := NewWorld(names...)
	var facts []*node.Facts
	for i := 1; i <= m; i++ {
		facts = append(facts, Machine(i))
	}
	request := Request(names[:m]...)
	if m == 2 {
		request.TwoNode = "yes"
	}
	conf := NewConf(t, PlanOf(t, request, facts))
	if edit != nil {
		if err := edit(conf); err != nil {
			t.Fatal(err)
		}
	}
	w.hadTwoNode = conf.Config().Quorum.TwoNode
	text := strings.Replace(string(conf.Bytes()), "nodelist {", "# The nodes of rack 7.\nnodelist {", 1)
	if err := w.Form(text, string(Key), names[:m]...); err != nil {
		t.Fatal(err)
	}
	w.Trouble = func(trouble string) { t.Errorf("quorum: %s", trouble) }
	return w
}

// View is what Look would find in the world; the deaf are not reached.
func (w *World) View(t *testing.T) *view.View {
	t.Helper()
	v := &view.View{}
	var config corosyncconf.Config
	for _, f := range w.Facts() {
		if f.Conf.Exists && f.Conf.File.Config().Totem.ClusterName == "prod" && f.Runtime != nil && f.Runtime.Quorum.Quorate {
			v.Conf = f.Conf.File
			config = v.Conf.Config()
		}
	}
	if v.Conf == nil {
		t.Fatal("no quorate machine")
	}
	for i := range config.Nodes {
		n := view.Node{Name: config.Nodes[i].Label(), Conf: &config.Nodes[i], Err: errors.New("no route")}
		n.Reach = node.PlanNode{Name: n.Name, Addresses: []string{n.Name}}
		for _, f := range w.Facts() {
			if f.Node == n.Name {
				n.Facts, n.Err = f, nil
			}
		}
		v.Nodes = append(v.Nodes, n)
	}
	return v
}

// CarryOut runs a plan in the world.
func (w *World) CarryOut(t *testing.T, p *node.Plan) error {
	t.Helper()
	if err := plantest.CheckPhases(p); err != nil {
		t.Error(err)
	}
	for _, s := range p.Steps { // nothing in memory takes as long as a membership
		for _, act := range append([]node.Act{s.Do}, s.Undo...) {
			if act.Postcondition != nil {
				act.Postcondition.Deadline = 3 * time.Second
			}
		}
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	return w.Executor().Run(t.Context(), p, nodes)
}

func (w *World) PlanAdd(t *testing.T, names ...string) (*node.Plan, error) {
	t.Helper()
	return w.PlanSpec(t, planner.AddSpec{}, names...)
}

func (w *World) PlanSpec(t *testing.T, s planner.AddSpec, names ...string) (*node.Plan, error) {
	t.Helper()
	v := w.View(t)
	s.Nodes, _ = machine.ParseNodes(names)
	var facts []*node.Facts
	for _, n := range s.Nodes {
		i := slices.IndexFunc(w.Facts(), func(f *node.Facts) bool { return f.Node == n.Name })
		facts = append(facts, w.Facts()[i])
	}
	s.Links, _ = machine.ParseLinks([]string{"10.0.0.0/24", "10.0.1.0/24"})
	given := Key
	if !v.Conf.Config().Totem.Encrypted() {
		given = nil
	}
	return dryrun.Add(s, v, facts, given)
}

// SettledOn checks that exactly these machines are one quorate cluster with one
// file, whose version is what runs.
func (w *World) SettledOn(t *testing.T, names ...string) {
	t.Helper()
	first := w.Machine(names[0])
	for _, name := range names {
		b := w.Machine(name)
		if b.File(node.ConfPath) != first.File(node.ConfPath) || b.Running() != b.File(node.ConfPath) {
			t.Errorf("%s has or runs another file than %s", name, names[0])
		}
		if r := b.Runtime(); r == nil || !r.Quorum.Quorate || len(r.Quorum.Members) != len(names) {
			t.Errorf("%s: %+v", name, r)
		}
	}
	conf := Parsed(first.File(node.ConfPath))
	var listed []string
	for _, n := range conf.Nodes {
		listed = append(listed, n.Name)
		if n.Votes != 1 {
			t.Errorf("%s has %d votes", n.Name, n.Votes)
		}
	}
	slices.Sort(listed)
	slices.Sort(names)
	if diff := cmp.Diff(names, listed); diff != "" {
		t.Errorf("nodelist (-want +got):\n%s", diff)
	}
	if conf.Quorum.TwoNode != (len(names) == 2 && w.hadTwoNode) { // without fencing, a pair keeps it, but never gets it
		t.Errorf("two_node is %v with %d nodes", conf.Quorum.TwoNode, len(names))
	}
	if !strings.Contains(first.File(node.ConfPath), "# The nodes of rack 7.\nnodelist {") {
		t.Error("the admin's comment is gone or has moved")
	}
}

func NodeNames(from, to int) []string {
	var names []string
	for i := from; i <= to; i++ {
		names = append(names, fmt.Sprintf("n%d", i))
	}
	return names
}

// SameButVersion checks that every machine has what it had, save that the
// members' files have one higher version, which runs.
func (w *World) SameButVersion(t *testing.T, before, content map[string]string) {
	t.Helper()
	first := ""
	for _, b := range w.Machines() {
		name := b.Name()
		now := b.File(node.ConfPath)
		if b.Active("corosync") {
			if b.Running() != now {
				t.Errorf("%s does not run the file it has", name)
			}
			if first == "" {
				first = now
			}
			if now != first {
				t.Errorf("%s has another file than the others", name)
			}
			if Parsed(now).Totem.ConfigVersion < Parsed(content[name]).Totem.ConfigVersion {
				t.Errorf("%s: config_version went back", name)
			}
		}
		f, _ := corosyncconf.Parse("", []byte(now))
		if old := Parsed(content[name]).Totem.ConfigVersion; old > 0 {
			if err := f.SetConfigVersion(old); err != nil {
				t.Fatal(err)
			}
		}
		b.SetFile(node.ConfPath, string(f.Bytes()))
		b.SetFile(node.ConfPath+".bak", "") // the file from before, once one was replaced
	}
	if diff := cmp.Diff(before, w.State()); diff != "" {
		t.Errorf("not as before (-before +after):\n%s", diff)
	}
	if open := w.Open(); len(open) > 0 {
		t.Errorf("still open on %v", open)
	}
}

// NewKey is what keys are changed to.
var NewKey = bytes.Repeat([]byte{8}, node.KeySize)

// HaveKey checks that these machines have a key and, where they run, use it.
func (w *World) HaveKey(t *testing.T, want []byte, names ...string) {
	t.Helper()
	for _, name := range names {
		m := w.Machine(name)
		if m.File(node.KeyPath) != string(want) || m.Active("corosync") && m.RunningKey() != string(want) {
			t.Errorf("%s has another key, or uses another", name)
		}
	}
}

// Restart starts corosync anew everywhere, by hand.
func (w *World) Restart() {
	trouble := w.Trouble
	w.Trouble = nil
	for _, do := range []func(*sim.Machine){func(m *sim.Machine) { m.Stop("corosync") }, func(m *sim.Machine) { _ = m.Start("corosync") }} {
		for _, m := range w.Machines() {
			do(m)
		}
	}
	w.Settle()
	w.Trouble = trouble
}

// HasPendingKey tells whether status says that n3 still has the key.
func (w *World) HasPendingKey(t *testing.T) bool {
	t.Helper()
	return slices.ContainsFunc(status.New(w.View(t)).Problems, func(p problem.Problem) bool {
		return p.Code == problem.CodeKeyOwed && strings.Contains(p.Message, "n3")
	})
}

// Addresses are those of a link, in the order of the nodelist.
func (w *World) Addresses(link int) []string {
	var all []string
	for _, n := range Parsed(w.Machine("n1").Running()).Nodes {
		if a, ok := n.Addrs[link]; ok {
			all = append(all, a)
		}
	}
	return all
}

// RunToAgreement runs a plan that is to succeed, and checks that all agree.
func (w *World) RunToAgreement(t *testing.T, p *node.Plan, err error) {
	t.Helper()
	if err == nil {
		err = w.CarryOut(t, p)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
}

// OneLink leaves a cluster its link 0.
func OneLink(f *corosyncconf.File) error {
	for _, n := range f.Root().Section("nodelist").Sections("node") {
		n.Unset("ring1_addr")
	}
	return nil
}

var Network1 = netip.MustParsePrefix("10.0.1.0/24")

// OnLink1 tells whether a machine runs on link 1 alone.
func (w *World) OnLink1(m *sim.Machine) bool {
	return slices.Equal(Parsed(m.Running()).Links(), []int{1})
}

// CountStops is how often corosync is stopped on a node.
func CountStops(p *node.Plan) int {
	n := 0
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			if o.Kind == op.KindStopUnit {
				n++
			}
		}
	}
	return n
}

func Ptr[T any](v T) *T { return &v }

// Leaves has n3 leave, and plans to purge what is left of it then.
func (w *World) Leaves(t *testing.T) (planner.DeleteSpec, *node.Plan) {
	t.Helper()
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, w.View(t))
	w.MustRun(t, p, err)
	spec := planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}
	if p, err = dryrun.Delete(spec, w.View(t)); err != nil {
		t.Fatal(err)
	}
	return spec, p
}

// Reinstall makes a machine what it is after a new installation: without the
// cluster's files, and perhaps with the distribution's corosync running alone.
func (w *World) Reinstall(t *testing.T, name string, runs bool) {
	t.Helper()
	trouble := w.Trouble
	w.Trouble = nil // it stops without a word
	defer func() { w.Trouble = trouble }()
	m := w.Machine(name)
	m.Stop("corosync")
	for path := range m.Files() {
		m.SetFile(path, "")
	}
	if runs {
		m.SetFile(node.ConfPath, DebianDefault)
		if err := m.Start("corosync"); err != nil {
			t.Fatal(err)
		}
	}
	w.Settle()
}

// AddAgain plans and carries out an add of nodes, without any other word of them.
func (w *World) AddAgain(t *testing.T, names ...string) *node.Plan {
	t.Helper()
	p, err := w.PlanAgain(t, names...)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	return p
}

func (w *World) PlanAgain(t *testing.T, names ...string) (*node.Plan, error) {
	t.Helper()
	specs, ps := machine.ParseNodes(names)
	if len(ps) > 0 {
		t.Fatal(ps)
	}
	var facts []*node.Facts
	for _, n := range specs {
		facts = append(facts, w.Machine(n.Name).Facts())
	}
	return dryrun.Add(planner.AddSpec{Nodes: specs}, w.View(t), facts, Key)
}

// IDOf is the node id that a machine has in the file of another one.
func (w *World) IDOf(t *testing.T, name, by string) uint32 {
	t.Helper()
	for _, n := range Parsed(w.Machine(by).File(node.ConfPath)).Nodes {
		if n.Name == name {
			return n.ID
		}
	}
	t.Fatalf("%s is not on the list of %s", name, by)
	return 0
}
