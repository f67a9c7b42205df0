package connect_test

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestTheNextAddressIsTriedWhenANameLeadsToAnotherCluster(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n2").Astray(false)
	n2 := clustertest.ReadFrom(t, w.Admin.Connect).Nodes[1]
	if n2.Facts == nil || n2.Facts.Machine != "machine-n2" {
		t.Errorf("n2 is %+v, error %v", n2.Facts, n2.Err)
	}
}

func TestAMachineOfAnotherClusterIsNotStopped(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n2").Astray(true)
	v := clustertest.ReadFrom(t, w.Admin.Connect)
	_, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n2"}}, v)
	ps := problem.ProblemsOf(err)
	if len(ps) != 1 || ps[0].Code != problem.CodeNotTheNode ||
		!strings.Contains(ps[0].Message, "root@n2 points to host n2 (in cluster east)") {
		t.Errorf("got %v", err)
	}
}

// changed is a node whose facts were changed.
type changed struct {
	node.Node
	change func(*node.Facts)
}

func (n changed) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		n.change(f)
	}
	return f, err
}

func TestWhichMachineIsTheNode(t *testing.T) {
	otherAddress := func(f *node.Facts) { f.Addrs = []netip.Prefix{netip.MustParsePrefix("192.168.7.2/24")} }
	noFiles := func(f *node.Facts) {
		f.Conf = node.ConfFile{FileState: node.FileState{Hash: node.Absent}}
		f.Key = node.FileState{Hash: node.Absent}
		f.Runtime = nil
	}
	otherKey := func(f *node.Facts) { f.Key.Hash = "another" }
	renamed := func(f *node.Facts) {
		text := strings.Replace(string(f.Conf.Bytes), "cluster_name: prod", "cluster_name: west", 1)
		clustertest.Carrying(text)(f)
	}
	stopped := func(f *node.Facts) { f.Runtime = nil }
	cutAtName := func(rest string) func(*node.Facts) {
		return func(f *node.Facts) {
			head, _, _ := strings.Cut(string(f.Conf.Bytes), "cluster_name")
			clustertest.Carrying(head + rest)(f)
		}
	}
	cutBeforeName := cutAtName("")
	cutInName := cutAtName("cluster_name: pr")
	cutInOtherName := cutAtName("cluster_name: we")
	cutAfterShorterName := cutAtName("cluster_name: pr\n")
	noColon := cutAtName("cluster_name west\n}\n")
	const westNodes = "nodelist {\nnode {\nname: west2\nnodeid: 2\nring0_addr: 10.0.0.2\n}\n"
	cutBeforeTotem := clustertest.Carrying(westNodes)
	noBrace := clustertest.Carrying(westNodes + "totem {\ncluster_name: west\n}\n")
	otherHost := func(f *node.Facts) { f.Hostname = "west2" }
	for _, tt := range []struct {
		name   string
		is     bool
		change []func(*node.Facts)
	}{
		{"as it was", true, nil},
		{"reinstalled, at the same address", true, []func(*node.Facts){noFiles}},
		{"reinstalled, at another address", false, []func(*node.Facts){noFiles, otherAddress}},
		{"another address, the cluster's files", true, []func(*node.Facts){otherAddress}},
		{"another address, another key", false, []func(*node.Facts){otherAddress, otherKey}},
		{"its key was lost and made anew", true, []func(*node.Facts){otherKey}},
		{"it has missed that the cluster was renamed", true, []func(*node.Facts){renamed}},
		{"the same address in another cluster", false, []func(*node.Facts){renamed, otherKey}},
		{"another key, a file that ends before the name", true, []func(*node.Facts){stopped, cutBeforeName, otherKey}},
		{"another key, a file that ends within the name", true, []func(*node.Facts){stopped, cutInName, otherKey}},
		{"another key, a file that ends within another name", false, []func(*node.Facts){stopped, cutInOtherName, otherKey}},
		{"another key, a file that ends after a shorter name", false, []func(*node.Facts){stopped, cutAfterShorterName, otherKey}},
		{"another key, another name without a colon", false, []func(*node.Facts){stopped, noColon, otherKey}},
		{"another key, another name after a missing brace", false, []func(*node.Facts){stopped, noBrace, otherKey}},
		{"another key, another file that ends before totem", false, []func(*node.Facts){stopped, cutBeforeTotem, otherKey}},
		{"another key and host name, a truncated file", false, []func(*node.Facts){stopped, cutBeforeName, otherKey, otherHost}},
		{"running with another key and a truncated file", false, []func(*node.Facts){cutBeforeName, otherKey}},
		{"another address and key, a truncated file", false, []func(*node.Facts){stopped, cutBeforeName, otherKey, otherAddress}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			v := clustertest.ReadFrom(t, func(ctx context.Context, p node.PlanNode) (node.Node, error) {
				n, err := w.Admin.Connect(ctx, p)
				if err != nil || p.Name != "n2" {
					return n, err
				}
				return changed{n, func(f *node.Facts) {
					for _, change := range tt.change {
						change(f)
					}
				}}, nil
			})
			if n := v.Nodes[1]; (n.Facts != nil) != tt.is {
				t.Errorf("it is n2: %v, error %v", n.Facts != nil, n.Err)
			}
		})
	}
}

func TestUndoFromElsewhereDoesNotTouchAnotherCluster(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	v := clustertest.ReadFrom(t, w.Admin.Connect)
	p, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n2"}}, v)
	if err != nil {
		t.Fatal(err)
	}
	w.Trouble = func(what string) { t.Error(what) }
	w.Machine("n3").MissEnd = true // so that the operation stays open
	first := w.Nodes()
	if err := w.Executor().Run(t.Context(), p, first); err != nil {
		t.Fatal(err)
	}
	connect.CloseAll(first)
	w.Machine("n3").MissEnd = false
	w.Machine("n2").Astray(true)
	c := &connect.Connector{Connect: w.World.Admin(2).Connect}
	found, err := c.FindOperations(t.Context(), []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}})
	ops, nodes := found.Operations, found.Nodes
	if err != nil || len(ops) != 1 || nodes["n2"] != nil {
		t.Fatalf("operations %v, nodes %v, error %v", ops, nodes, err)
	}
	x := &operation.Executor{User: "root", Host: "elsewhere", Grace: 1, Connect: c.Node}
	if err := x.Resume(t.Context(), ops[0], nodes); err != nil { // it is done but for its journal, and w.Trouble tells what is touched
		t.Error(err)
	}
}

func TestANameThatLeadsToAnotherMemberIsNotMixedUp(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	c := &connect.Connector{Connect: func(ctx context.Context, p node.PlanNode) (node.Node, error) {
		if len(p.Addresses) > 0 && p.Addresses[0] == "n2" {
			p.Name = "n1"
		}
		return w.Admin.Connect(ctx, p)
	}}
	_, nodes, err := c.ReadCluster(t.Context(), []node.PlanNode{{Name: "n2", Addresses: []string{"n2"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer connect.CloseAll(nodes)
	for _, name := range []string{"n1", "n2", "n3"} {
		if nodes[name] == nil {
			t.Fatalf("%s is not connected", name)
		}
		if f, err := nodes[name].Facts(t.Context(), nil); err != nil || f.Machine != "machine-"+name {
			t.Errorf("%s is %s, error %v", name, f.Machine, err)
		}
	}
}

func TestTheOnlySeedIsNoStranger(t *testing.T) {
	w := clustertest.Running(t, 1, 1, nil)
	w.Machine("n1").SetFile(node.KeyPath, "")
	w.Machine("n1").SetFile(node.ConfPath, "totem {\n\tversion: 2\n\tcluster_name: old\n\ttransport: udp\n\tinterface {\n\t\tringnumber: 0\n\t\tbindnetaddr: 10.0.0.0\n\t}\n}\n")
	c := &connect.Connector{Connect: w.Admin.Connect}
	v, nodes, err := c.ReadCluster(t.Context(), []node.PlanNode{{Name: "n1"}}) // this machine
	if err != nil {
		t.Fatal(err)
	}
	connect.CloseAll(nodes)
	if len(v.Nodes) != 1 || v.Nodes[0].Facts == nil {
		t.Errorf("nodes %+v", v.Nodes)
	}
}

func TestAKnownClusterMayBeRenamedButNotReplaced(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	for name, renamed := range map[string]bool{"n2": true, "n7": false} {
		c := &connect.Connector{Connect: w.Admin.Connect, Cluster: "west"}
		_, nodes, err := c.ReadCluster(t.Context(), []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}, {Name: name, Addresses: []string{name}}})
		connect.CloseAll(nodes)
		if (err == nil) != renamed {
			t.Errorf("with %s: %v", name, err)
		}
	}
}

func TestAKnownClusterWithoutANameMayHaveLostANode(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	for _, name := range []string{"n1", "n2"} {
		w.Machine(name).SetFile(node.ConfPath, strings.Replace(w.Machine(name).Files()[node.ConfPath], "cluster_name: prod", "", 1))
	}
	c := &connect.Connector{Connect: w.Admin.Connect, Cluster: "prod"}
	v, nodes, err := c.ReadCluster(t.Context(), []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}, {Name: "n7", Addresses: []string{"n7"}}})
	if err != nil {
		t.Fatal(err)
	}
	connect.CloseAll(nodes)
	if name := v.Conf.Config().Totem.ClusterName; name != "" {
		t.Errorf("the cluster is named %q", name)
	}
}

// interrupted leaves an operation of n1 to n3 open, which only some of them have.
func interrupted(t *testing.T, w *clustertest.World, with ...string) {
	t.Helper()
	p, err := dryrun.Stop(planner.ServiceSpec{Nodes: []string{"n2"}}, clustertest.ReadFrom(t, w.Admin.Connect))
	if err != nil {
		t.Fatal(err)
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	entry := node.Entry{Schema: 1, ID: "20261218T000000-0001", User: "root", Host: "admin", Plan: p}
	for _, name := range with {
		err := nodes[name].Lock(t.Context(), node.Holder{Command: p.Command})
		if err == nil {
			err = nodes[name].Begin(t.Context(), entry, nil, nil, nil, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestClonedMachinesAreToldApartByTheirNames(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	clone := func(f *node.Facts) { f.Machine = "clone" }
	dial := func(ctx context.Context, p node.PlanNode) (node.Node, error) {
		n, err := w.Admin.Connect(ctx, p)
		if err != nil {
			return nil, err
		}
		return changed{n, clone}, nil
	}
	interrupted(t, w, "n1", "n2", "n3")
	c := &connect.Connector{Connect: dial}
	found, err := c.FindOperations(t.Context(), []node.PlanNode{{Name: "n2", Addresses: []string{"n2"}}})
	ops, nodes := found.Operations, found.Nodes
	if err != nil {
		t.Fatal(err)
	}
	defer connect.CloseAll(nodes)
	if len(ops) != 1 || nodes["n1"] == nil || nodes["n2"] == nil || nodes["n3"] == nil || nodes["n2"].Name() != "n2" {
		t.Errorf("operations %v, nodes %v", ops, nodes)
	}
}

func TestOneNodeAloneDoesNotDecideWhatIsResumed(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	interrupted(t, w, "n3")
	c := &connect.Connector{Connect: w.Admin.Connect}
	found, err := c.FindOperations(t.Context(), []node.PlanNode{{Name: "n3", Addresses: []string{"n3"}}})
	ops, nodes := found.Operations, found.Nodes
	if err != nil || len(ops) != 1 {
		t.Fatal(ops, err)
	}
	defer connect.CloseAll(nodes)
	err = w.Executor().Resume(t.Context(), ops[0], nodes)
	const undo = "Roll back the operation:\n  clusterctl op undo"
	if ps := problem.ProblemsOf(err); len(ps) != 1 || !strings.HasPrefix(ps[0].Remedy.String(), undo) || !w.Machine("n2").Active("corosync") {
		t.Errorf("got %v; corosync on n2 runs: %v", err, w.Machine("n2").Active("corosync"))
	}
}
