package simtest

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/cluster"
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
	_, err := dryrun.Stop(cluster.ServiceSpec{Nodes: []string{"n2"}}, v)
	ps := cluster.ProblemsOf(err)
	if len(ps) != 1 || ps[0].Code != cluster.CodeNotTheNode ||
		!strings.Contains(ps[0].Message, "root@n2 points to host n2 (in cluster east)") {
		t.Errorf("got %v", err)
	}
}

// changed is a node whose facts were changed.
type changed struct {
	cluster.Node
	change func(*cluster.Facts)
}

func (n changed) Facts(ctx context.Context, names []string) (*cluster.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		n.change(f)
	}
	return f, err
}

func TestWhichMachineIsTheNode(t *testing.T) {
	otherAddress := func(f *cluster.Facts) { f.Addrs = []netip.Prefix{netip.MustParsePrefix("192.168.7.2/24")} }
	noFiles := func(f *cluster.Facts) {
		f.Conf = cluster.ConfFile{FileState: cluster.FileState{Hash: cluster.Absent}}
		f.Key = cluster.FileState{Hash: cluster.Absent}
		f.Runtime = nil
	}
	otherKey := func(f *cluster.Facts) { f.Key.Hash = "another" }
	renamed := func(f *cluster.Facts) {
		text := strings.Replace(string(f.Conf.Bytes), "cluster_name: prod", "cluster_name: west", 1)
		clustertest.Carrying(text)(f)
	}
	stopped := func(f *cluster.Facts) { f.Runtime = nil }
	cutAtName := func(rest string) func(*cluster.Facts) {
		return func(f *cluster.Facts) {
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
	otherHost := func(f *cluster.Facts) { f.Hostname = "west2" }
	for _, tt := range []struct {
		name   string
		is     bool
		change []func(*cluster.Facts)
	}{
		{"as it was", true, nil},
		{"reinstalled, at the same address", true, []func(*cluster.Facts){noFiles}},
		{"reinstalled, at another address", false, []func(*cluster.Facts){noFiles, otherAddress}},
		{"another address, the cluster's files", true, []func(*cluster.Facts){otherAddress}},
		{"another address, another key", false, []func(*cluster.Facts){otherAddress, otherKey}},
		{"its key was lost and made anew", true, []func(*cluster.Facts){otherKey}},
		{"it has missed that the cluster was renamed", true, []func(*cluster.Facts){renamed}},
		{"the same address in another cluster", false, []func(*cluster.Facts){renamed, otherKey}},
		{"another key, a file that ends before the name", true, []func(*cluster.Facts){stopped, cutBeforeName, otherKey}},
		{"another key, a file that ends within the name", true, []func(*cluster.Facts){stopped, cutInName, otherKey}},
		{"another key, a file that ends within another name", false, []func(*cluster.Facts){stopped, cutInOtherName, otherKey}},
		{"another key, a file that ends after a shorter name", false, []func(*cluster.Facts){stopped, cutAfterShorterName, otherKey}},
		{"another key, another name without a colon", false, []func(*cluster.Facts){stopped, noColon, otherKey}},
		{"another key, another name after a missing brace", false, []func(*cluster.Facts){stopped, noBrace, otherKey}},
		{"another key, another file that ends before totem", false, []func(*cluster.Facts){stopped, cutBeforeTotem, otherKey}},
		{"another key and host name, a truncated file", false, []func(*cluster.Facts){stopped, cutBeforeName, otherKey, otherHost}},
		{"running with another key and a truncated file", false, []func(*cluster.Facts){cutBeforeName, otherKey}},
		{"another address and key, a truncated file", false, []func(*cluster.Facts){stopped, cutBeforeName, otherKey, otherAddress}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			v := clustertest.ReadFrom(t, func(ctx context.Context, p cluster.PlanNode) (cluster.Node, error) {
				n, err := w.Admin.Connect(ctx, p)
				if err != nil || p.Name != "n2" {
					return n, err
				}
				return changed{n, func(f *cluster.Facts) {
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
	p, err := dryrun.Stop(cluster.ServiceSpec{Nodes: []string{"n2"}}, v)
	if err != nil {
		t.Fatal(err)
	}
	w.Trouble = func(what string) { t.Error(what) }
	w.Machine("n3").MissEnd = true // so that the operation stays open
	first := w.Nodes()
	if err := w.Executor().Run(t.Context(), p, first); err != nil {
		t.Fatal(err)
	}
	cluster.CloseAll(first)
	w.Machine("n3").MissEnd = false
	w.Machine("n2").Astray(true)
	c := &cluster.Connector{Connect: w.World.Admin(2).Connect}
	ops, nodes, _, err := c.FindOperations(t.Context(), []cluster.PlanNode{{Name: "n1", Addresses: []string{"n1"}}})
	if err != nil || len(ops) != 1 || nodes["n2"] != nil {
		t.Fatalf("operations %v, nodes %v, error %v", ops, nodes, err)
	}
	x := &cluster.Executor{User: "root", Host: "elsewhere", Grace: 1, Connect: c.Node}
	if err := x.Resume(t.Context(), ops[0], nodes); err != nil { // it is done but for its journal, and w.Trouble tells what is touched
		t.Error(err)
	}
}

func TestANameThatLeadsToAnotherMemberIsNotMixedUp(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	c := &cluster.Connector{Connect: func(ctx context.Context, p cluster.PlanNode) (cluster.Node, error) {
		if len(p.Addresses) > 0 && p.Addresses[0] == "n2" {
			p.Name = "n1"
		}
		return w.Admin.Connect(ctx, p)
	}}
	_, nodes, err := c.Look(t.Context(), []cluster.PlanNode{{Name: "n2", Addresses: []string{"n2"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.CloseAll(nodes)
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
	w.Machine("n1").SetFile(cluster.KeyPath, "")
	w.Machine("n1").SetFile(cluster.ConfPath, "totem {\n\tversion: 2\n\tcluster_name: old\n\ttransport: udp\n\tinterface {\n\t\tringnumber: 0\n\t\tbindnetaddr: 10.0.0.0\n\t}\n}\n")
	c := &cluster.Connector{Connect: w.Admin.Connect}
	v, nodes, err := c.Look(t.Context(), []cluster.PlanNode{{Name: "n1"}}) // this machine
	if err != nil {
		t.Fatal(err)
	}
	cluster.CloseAll(nodes)
	if len(v.Nodes) != 1 || v.Nodes[0].Facts == nil {
		t.Errorf("nodes %+v", v.Nodes)
	}
}

func TestAKnownClusterMayBeRenamedButNotReplaced(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	for name, renamed := range map[string]bool{"n2": true, "n7": false} {
		c := &cluster.Connector{Connect: w.Admin.Connect, Cluster: "west"}
		_, nodes, err := c.Look(t.Context(), []cluster.PlanNode{{Name: "n1", Addresses: []string{"n1"}}, {Name: name, Addresses: []string{name}}})
		cluster.CloseAll(nodes)
		if (err == nil) != renamed {
			t.Errorf("with %s: %v", name, err)
		}
	}
}

func TestAKnownClusterWithoutANameMayHaveLostANode(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	for _, name := range []string{"n1", "n2"} {
		w.Machine(name).SetFile(cluster.ConfPath, strings.Replace(w.Machine(name).Files()[cluster.ConfPath], "cluster_name: prod", "", 1))
	}
	c := &cluster.Connector{Connect: w.Admin.Connect, Cluster: "prod"}
	v, nodes, err := c.Look(t.Context(), []cluster.PlanNode{{Name: "n1", Addresses: []string{"n1"}}, {Name: "n7", Addresses: []string{"n7"}}})
	if err != nil {
		t.Fatal(err)
	}
	cluster.CloseAll(nodes)
	if name := v.Conf.Config().Totem.ClusterName; name != "" {
		t.Errorf("the cluster is named %q", name)
	}
}

// interrupted leaves an operation of n1 to n3 open, which only some of them have.
func interrupted(t *testing.T, w *clustertest.World, with ...string) {
	t.Helper()
	p, err := dryrun.Stop(cluster.ServiceSpec{Nodes: []string{"n2"}}, clustertest.ReadFrom(t, w.Admin.Connect))
	if err != nil {
		t.Fatal(err)
	}
	nodes := w.Nodes()
	defer cluster.CloseAll(nodes)
	entry := cluster.Entry{Schema: 1, ID: "20261218T000000-0001", User: "root", Host: "admin", Plan: p}
	for _, name := range with {
		err := nodes[name].Lock(t.Context(), cluster.Holder{Command: p.Command})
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
	clone := func(f *cluster.Facts) { f.Machine = "clone" }
	connect := func(ctx context.Context, p cluster.PlanNode) (cluster.Node, error) {
		n, err := w.Admin.Connect(ctx, p)
		if err != nil {
			return nil, err
		}
		return changed{n, clone}, nil
	}
	interrupted(t, w, "n1", "n2", "n3")
	c := &cluster.Connector{Connect: connect}
	ops, nodes, _, err := c.FindOperations(t.Context(), []cluster.PlanNode{{Name: "n2", Addresses: []string{"n2"}}})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.CloseAll(nodes)
	if len(ops) != 1 || nodes["n1"] == nil || nodes["n2"] == nil || nodes["n3"] == nil || nodes["n2"].Name() != "n2" {
		t.Errorf("operations %v, nodes %v", ops, nodes)
	}
}

func TestOneNodeAloneDoesNotDecideWhatIsResumed(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	interrupted(t, w, "n3")
	c := &cluster.Connector{Connect: w.Admin.Connect}
	ops, nodes, _, err := c.FindOperations(t.Context(), []cluster.PlanNode{{Name: "n3", Addresses: []string{"n3"}}})
	if err != nil || len(ops) != 1 {
		t.Fatal(ops, err)
	}
	defer cluster.CloseAll(nodes)
	err = w.Executor().Resume(t.Context(), ops[0], nodes)
	const undo = "Roll back the operation:\n  clusterctl op undo"
	if ps := cluster.ProblemsOf(err); len(ps) != 1 || !strings.HasPrefix(ps[0].Remedy, undo) || !w.Machine("n2").Active("corosync") {
		t.Errorf("got %v; corosync on n2 runs: %v", err, w.Machine("n2").Active("corosync"))
	}
}
