package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/test/sim"
)

// InBubble runs a test in which time passes only when all wait.
func InBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// World is a simulated world in which everything happens at once, and an admin.
type World struct {
	*sim.World
	Admin *sim.Admin

	hadTwoNode bool // Running has formed it with two_node
}

func NewWorld(names ...string) *World {
	w := sim.New(names...)
	return &World{World: w, Admin: w.Admin(1)}
}

func (w *World) Nodes() map[string]node.Node { return w.Admin.Nodes() }

// State is what an admin would compare: files and services of every machine.
func (w *World) State() map[string]string {
	out := map[string]string{}
	for _, m := range w.Machines() {
		out[m.Name()] = fmt.Sprint(m.Files())
		for _, unit := range []string{"corosync", "pacemaker"} {
			out[m.Name()] += fmt.Sprintf(" %s: active %v, enabled %v", unit, m.Active(unit), m.Enabled(unit))
		}
	}
	return out
}

// Open lists the machines on which an operation is open.
func (w *World) Open() []string {
	var names []string
	for _, m := range w.Machines() {
		if len(m.Open()) > 0 {
			names = append(names, m.Name())
		}
	}
	slices.Sort(names)
	return names
}

// Facts are those of all machines that answer, sorted by name.
func (w *World) Facts() []*node.Facts {
	w.Settle()
	var all []*node.Facts
	for _, m := range w.Machines() {
		if !m.Deaf {
			all = append(all, m.Facts())
		}
	}
	return all
}

// Executor carries plans out in the world.
func (w *World) Executor() *operation.Executor {
	return &operation.Executor{
		User: "root", Host: "admin", Grace: time.Nanosecond,
		Connect: func(ctx context.Context, n node.PlanNode) (node.Node, error) { return w.Admin.Connect(ctx, n) },
	}
}

func Parsed(text string) corosyncconf.Config {
	f, _ := corosyncconf.Parse("", []byte(text))
	return f.Config()
}

// ReadFrom finds the cluster of n1.
func ReadFrom(t *testing.T, dial func(context.Context, node.PlanNode) (node.Node, error)) *view.View {
	t.Helper()
	c := &connect.Connector{Connect: dial}
	v, nodes, err := c.ReadCluster(t.Context(), []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}})
	if err != nil {
		t.Fatal(err)
	}
	connect.CloseAll(nodes)
	return v
}

// ViewWithoutQuorum is what Look finds also where no node has quorum: the nodes of the first
// machine's file.
func (w *World) ViewWithoutQuorum() *view.View {
	w.Settle()
	first := w.Machines()[0].Facts()
	conf := first.Conf.File.Config()
	v := &view.View{Conf: first.Conf.File}
	for i := range conf.Nodes {
		n := view.Node{Name: conf.Nodes[i].Label(), Conf: &conf.Nodes[i], Err: errors.New("no route")}
		n.Reach = node.PlanNode{Name: n.Name, Addresses: []string{n.Name}}
		if m := w.Machine(n.Name); !m.Deaf {
			n.Facts, n.Err = m.Facts(), nil
		}
		v.Nodes = append(v.Nodes, n)
	}
	return v
}

// Unplug cuts machines off from the network of link 0.
func (w *World) Unplug(names ...string) {
	for _, name := range names {
		w.Machine(name).Plug(false, 0)
	}
	w.Settle()
}

// WatchOnly reports lost quorum of these machines alone.
func (w *World) WatchOnly(names ...string) {
	watch := w.Trouble
	w.Trouble = func(what string) {
		if name, _, _ := strings.Cut(what, " "); slices.Contains(names, name) {
			watch(what)
		}
	}
}

// Install puts a version of corosync on all machines.
func (w *World) Install(v node.Version) *World {
	for _, m := range w.Machines() {
		m.Install(v)
	}
	return w
}

// Lose takes machines away; what their absence means for quorum is not told.
func (w *World) Lose(names ...string) {
	trouble := w.Trouble
	w.Trouble = nil
	for _, name := range names {
		w.Machine(name).Deaf = true
		w.Machine(name).Stop("corosync")
	}
	w.Settle()
	w.Trouble = trouble
}

// ByName is a cluster whose nodes have names for ring addresses. The name of n2 stands
// for now, while corosync uses 10.0.0.2.
func ByName(t *testing.T, now string) *view.View {
	w := Running(t, 3, 3, func(f *corosyncconf.File) error {
		for _, n := range f.Root().Section("nodelist").Sections("node") {
			name, _ := n.Get("name")
			if err := n.Set("ring0_addr", name+"-ring"); err != nil {
				return err
			}
		}
		return OneLink(f)
	})
	v := w.View(t)
	for _, n := range v.Nodes {
		n.Facts.Resolved = map[string][]netip.Addr{
			"n1-ring": {netip.MustParseAddr("10.0.0.1")}, "n2-ring": {netip.MustParseAddr(now)}, "n3-ring": {netip.MustParseAddr("10.0.0.3")},
		}
		for id, ip := range map[string]string{"1": "10.0.0.1", "2": "10.0.0.2", "3": "10.0.0.3"} {
			n.Facts.Runtime.Cmap["runtime.members."+id+".ip"] = quorum.Value{Type: "str", Text: "r(0) ip(" + ip + ") "}
		}
	}
	return v
}

// Reloaded are the addresses on link 0 in each configuration that a plan has the members
// reload.
func Reloaded(p *node.Plan) []string {
	var all []string
	for _, s := range p.Steps {
		if s.Class != node.ClassReload {
			continue
		}
		var addrs []string
		for _, n := range Parsed(string(p.Blobs[s.Do.Conf])).Nodes {
			addrs = append(addrs, n.Addrs[0])
		}
		all = append(all, strings.Join(addrs, " "))
	}
	return all
}

// WriteConf writes a corosync.conf by hand.
func (w *World) WriteConf(text string, names ...string) {
	for _, n := range names {
		w.Machine(n).SetFile(node.ConfPath, text)
	}
}
