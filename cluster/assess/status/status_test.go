package status_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// saying gives a machine what corosync's tools said, from files in testdata.
func saying(t *testing.T, status, links string) func(*node.Facts) {
	t.Helper()
	read := func(name string) []byte {
		out, err := os.ReadFile(filepath.Join("..", "..", "..", "testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	q, err := quorum.ParseStatus(read("quorumtool/" + status))
	if err != nil {
		t.Fatal(err)
	}
	l, err := quorum.ParseLinks(read("cfgtool/" + links))
	if err != nil {
		t.Fatal(err)
	}
	return func(f *node.Facts) {
		f.Runtime = &node.Runtime{Quorum: q, Links: l, Cmap: quorum.Cmap{"totem.config_version": {Type: "u64", Text: "1"}}}
		f.Units["corosync"] = node.Unit{Loaded: true, Active: "active"}
	}
}

// viewOf is the view of a cluster of machines that all have one file.
func viewOf(t *testing.T, text string, facts ...*node.Facts) *view.View {
	t.Helper()
	f, err := corosyncconf.Parse(node.ConfPath, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	v := &view.View{Conf: f}
	for i, n := range f.Config().Nodes {
		clustertest.Carrying(text)(facts[i])
		v.Nodes = append(v.Nodes, view.Node{Name: facts[i].Node, Conf: &n, Facts: facts[i]})
	}
	return v
}

// rings is a file of corosync 2 that leaves to defaults what it can.
const rings = "totem {\n\tversion: 2\n\tcluster_name: old\n\tconfig_version: 1\n\trrp_mode: passive\n}\nquorum {\n\tprovider: corosync_votequorum\n}\n" +
	"nodelist {\n\tnode {\n\t\tname: n1\n\t\tnodeid: 1\n\t\tring0_addr: 10.0.0.1\n\t\tring1_addr: 10.0.1.1\n\t}\n" +
	"\tnode {\n\t\tname: n2\n\t\tnodeid: 2\n\t\tring0_addr: 10.0.0.2\n\t\tring1_addr: 10.0.1.2\n\t}\n" +
	"\tnode {\n\t\tname: n3\n\t\tnodeid: 3\n\t\tring0_addr: 10.0.0.3\n\t\tring1_addr: 10.0.1.3\n\t}\n}\n"

func TestStatusOfCorosync2(t *testing.T) {
	tests := []struct {
		links    string
		ring1    string // of n1 to n2
		problems []string
	}{
		{"2.4.6/rrp-3-nodes.txt", "connected", nil},
		{"2.4.6/rrp-faulty.txt", "disconnected", []string{"ring 1 is marked faulty on n1, n2 and n3 and is not in use"}},
	}
	for _, tt := range tests {
		t.Run(tt.links, func(t *testing.T) {
			facts := clustertest.Corosync2()
			for _, f := range facts {
				saying(t, "2.4.6/udpu-3-nodes.txt", tt.links)(f)
			}
			s := status.New(viewOf(t, rings, facts...))
			if s.Cluster.Transport != "udp" || s.Cluster.CryptoCipher+"/"+s.Cluster.CryptoHash != "aes256/sha1" {
				t.Errorf("cluster: %+v", s.Cluster)
			}
			for number, want := range []string{"connected", tt.ring1} {
				if got := s.Nodes[0].Links[number].Peers["n2"]; got != want {
					t.Errorf("ring %d of n1 to n2 is %s, want %s", number, got, want)
				}
			}
			var problems []string
			for _, p := range s.Problems {
				problems = append(problems, p.Message)
			}
			if !slices.Equal(problems, tt.problems) {
				t.Errorf("problems: %s", strings.Join(problems, "; "))
			}
		})
	}
}

// Votes enough, and yet no quorum.
func TestStatusTellsThatAllAreWaitedFor(t *testing.T) {
	for state, want := range map[string]string{
		"3.1.7/two-node-waiting.txt":      "no quorum: 1 of 2 votes present, but wait_for_all requires all nodes; missing: n2, n3",
		"3.0.3/wait-for-all-reloaded.txt": "no quorum: 2 of 3 votes present, but wait_for_all requires all nodes; missing: n3",
		"2.4.6/rrp-alone.txt":             "no quorum: 1 of 3 votes present, 2 required; missing: n2, n3",
	} {
		facts := clustertest.ThreeMachines()
		saying(t, state, "3.1.7/two-node-waiting.txt")(facts[0])
		if s := status.New(viewOf(t, rings, facts...)); s.Problems[0].Message != want {
			t.Errorf("%s: got %q, want %q", state, s.Problems[0].Message, want)
		}
	}
}

// Nor are votes said to be missing that are there, while quorum is on its way.
func TestStatusTellsOfNoVotesTooFewWhereThereAreEnough(t *testing.T) {
	facts := clustertest.ThreeMachines()
	saying(t, "3.0.3/wait-for-all-reloaded.txt", "3.1.7/two-node-waiting.txt")(facts[0])
	facts[0].Runtime.Quorum.Flags = nil
	const want = "no quorum: 2 of 3 votes present, 2 required; missing: n3"
	if s := status.New(viewOf(t, rings, facts...)); s.Problems[0].Message != want {
		t.Errorf("got %q, want %q", s.Problems[0].Message, want)
	}
}

func TestWithoutQuorumARemovalIsNotTheFirstStep(t *testing.T) {
	facts := clustertest.ThreeMachines()
	saying(t, "2.4.6/rrp-alone.txt", "3.1.7/two-node-waiting.txt")(facts[0])
	v := viewOf(t, rings, facts...)
	for i := 1; i < len(v.Nodes); i++ {
		v.Nodes[i].Facts = nil
		v.Nodes[i].Err = &problem.NodeError{Node: v.Nodes[i].Name, Code: problem.CodeUnreachable, Err: syscall.ECONNREFUSED}
	}

	ps := status.New(v).Problems
	if len(ps) != 3 || !strings.Contains(ps[0].Remedy.String(), "clusterctl doctor") || !strings.Contains(ps[1].Remedy.String(), "that the cluster has quorum") {
		t.Errorf("got %v", ps)
	}
}

// multicast is a file of corosync 2 that does not say who is in the cluster.
const multicast = "totem {\n\tversion: 2\n\tinterface {\n\t\tringnumber: 0\n\t\tbindnetaddr: 10.0.0.0\n\t}\n}\n" +
	"quorum {\n\tprovider: corosync_votequorum\n\texpected_votes: 3\n}\n"

func TestAFileWithoutANodelistIsToldAndNotChanged(t *testing.T) {
	v := viewOf(t, multicast)
	n1 := clustertest.Corosync2()[0]
	clustertest.Carrying(multicast)(n1)
	saying(t, "2.4.6/udpu-3-nodes.txt", "2.4.6/udpu-3-nodes.txt")(n1)
	v.Nodes = []view.Node{{Name: "n1", Facts: n1, Asked: true}}
	const want = "cannot determine the cluster's nodes: corosync.conf has no nodelist"
	if s := status.New(v); len(s.Problems) != 1 || s.Problems[0].Message != want {
		t.Errorf("status: %v", s.Problems)
	}
	_, expected := dryrun.Expected(4, v)
	_, del := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"2"}}, v)
	_, add := dryrun.Add(planner.AddSpec{}, v, nil, nil)
	for what, err := range map[string]error{"expected": expected, "delnode": del, "add": add} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: want %q, got %v", what, want, err)
		}
	}
}

// With udp and udpu a file may leave node ids out, by which it is changed.
func TestNodesWithoutANodeidAreNotChanged(t *testing.T) {
	text := strings.NewReplacer("\t\tnodeid: 1\n", "", "\t\tnodeid: 2\n", "", "\t\tnodeid: 3\n", "").Replace(rings)
	facts := clustertest.Corosync2()
	v := viewOf(t, text, facts...)
	_, err := planner.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, v) // a Client would report only that corosync is stopped
	if err == nil || !strings.Contains(err.Error(), "n1: the node has no nodeid in corosync.conf") {
		t.Errorf("delnode: %v", err)
	}
}

// A node that came back with its old file after it was removed is no split network.
func TestStatusOfANodeThatWasRemoved(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Machine("n3").Side(1)
	v := w.View(t)
	v.Nodes[2].Conf = nil
	ps := status.New(v).Problems
	i := slices.IndexFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodePartition })
	if i < 0 || !strings.HasPrefix(ps[i].Remedy.String(), "Stop and disable corosync on the nodes that are not in the cluster's nodelist (n3)") {
		t.Errorf("got %v", ps)
	}
}

// Debian starts corosync on a new machine, as node 1 of a cluster of its own. That is
// no partition, and status and doctor have one thing to say of it.
func TestAMachineThatWasInstalledAnewIsNoPartition(t *testing.T) {
	for _, runs := range []bool{false, true} {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.Reinstall(t, "n3", runs)
		v := w.ExaminedView(t)
		s := status.New(v)
		if len(s.Partitions) != 1 || !slices.Equal(s.Partitions[0], []string{"n1", "n2"}) || !s.Nodes[2].Reinstalled {
			t.Errorf("corosync runs: %v: partitions %v, n3 %+v", runs, s.Partitions, s.Nodes[2])
		}
		if len(s.Problems) != 1 || s.Problems[0].Code != problem.CodeReinstalled ||
			!strings.HasSuffix(s.Problems[0].Remedy.String(), ":\n  clusterctl add n3") {
			t.Errorf("corosync runs: %v: status says %v", runs, s.Problems)
		}
		if causes := clustertest.Diagnose(v); len(causes) != 1 || causes[0].Command != "clusterctl add n3" {
			t.Errorf("corosync runs: %v: doctor says\n%s", runs, clustertest.Describe(causes))
		}
	}
}

// A node that was off while the configuration changed may stop the programs of all
// others when it boots with its old file.
func TestStatusWarnsOfANodeThatWouldBootWithAnOldFile(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Die("n3")
	v := w.ExaminedView(t)
	for _, n := range v.Nodes[:2] {
		n.Facts.DLM = true
		n.Facts.Runtime.Cmap["totem.config_version"] = quorum.Value{Type: "u64", Text: "2"}
		n.Facts.Runtime.Cmap["runtime.members.3.config_version"] = quorum.Value{Type: "u64", Text: "1"}
	}
	ps := status.New(v).Problems
	i := slices.IndexFunc(ps, func(p problem.Problem) bool { return p.Code == problem.CodeOwed && p.Node == "n3" })
	if i < 0 || !strings.Contains(ps[i].Message, "endangers the whole cluster") ||
		!strings.Contains(ps[i].Remedy.String(), "kernel parameter nocluster") {
		t.Errorf("got %v", ps)
	}
}

// What one node sends, whatever it is, spoils nothing that is said of the others.
func TestANodeThatSendsNonsenseIsNamed(t *testing.T) {
	nonsense := map[string]string{
		"nothing": "", "no members": "Quorum information\n------------------\nNodes: 0\nNode ID: 3\nQuorate: Yes\n",
		"other words": "Welcome to n3!\n", "bytes": "\x00\xff\xfe\n: = {\n", "huge numbers": "Nodes: 99999999999999999999\nNode ID: -1\n",
	}
	for name, text := range nonsense {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			v := w.ExaminedView(t)
			var b strings.Builder
			for _, section := range []string{"hostname", "corosync", "addrs", "disk", "clock", "service", "log", "ifaces", "ifaddrs", "filter", "keystat", "used", "conf", "quorum", "links", "cmap"} {
				fmt.Fprintf(&b, "%s 0 %d\n%s\n", section, len(text), text)
			}
			active := "Id=corosync.service\nLoadState=loaded\nActiveState=active\nUnitFileState=enabled"
			fmt.Fprintf(&b, "units 0 %d\n%s\nend 0 0\n\n", len(active), active)
			f, err := new(node.AnswerCache).ParseFacts("n3", []byte(b.String()), time.Unix(0, 0), time.Unix(0, 0))
			if err != nil {
				t.Fatal(err)
			}
			v.Nodes[2].Facts = f
			s := status.New(v)
			if len(s.Partitions) != 1 || s.Partitions[0][0] != "n1" || !s.Quorum.Quorate {
				t.Errorf("partitions: %v, quorum: %+v", s.Partitions, s.Quorum)
			}
			if !slices.ContainsFunc(s.Problems, func(p problem.Problem) bool { return p.Node == "n3" }) {
				t.Errorf("n3 is not named: %v", s.Problems)
			}
			if causes := clustertest.Diagnose(v); !slices.ContainsFunc(causes, func(c doctor.Cause) bool { return c.Node == "n3" }) {
				t.Errorf("doctor does not name n3:\n%s", clustertest.Describe(causes))
			}
		})
	}
}
