package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestWhatPreventsAQuorumDevice(t *testing.T) {
	type edit = func(*planner.DeviceSpec, *node.Arbiter, map[string]*node.DeviceMember)
	tests := []struct {
		name  string
		nodes int
		conf  func(*corosyncconf.File) error
		edit  edit
		want  string
	}{
		{"one node", 1, nil, nil, "a single-node cluster does not benefit from a quorum device"},
		{"an odd number of nodes", 3, nil, nil, "ffsplit does not improve fault tolerance with 3 nodes"},
		{"a node with two votes", 2, func(f *corosyncconf.File) error { return f.SetNodeVotes(2, 2) }, nil,
			"n2: the node has 2 votes, but a quorum device requires exactly one vote per node"},
		{"a node as its host", 2, nil, func(_ *planner.DeviceSpec, q *node.Arbiter, _ map[string]*node.DeviceMember) {
			q.Facts = clustertest.NewWorld("n1", "n2").Machine("n2").Facts()
		}, "q1: this machine is cluster node n2"},
		{"a host without corosync-qnetd", 2, nil, func(_ *planner.DeviceSpec, q *node.Arbiter, _ map[string]*node.DeviceMember) {
			q.Installed = false
		}, "q1: corosync-qnetd is not installed"},
		{"a host without TLS", 2, nil, func(_ *planner.DeviceSpec, q *node.Arbiter, _ map[string]*node.DeviceMember) {
			q.TLS = "Unsupported"
		}, "q1: corosync-qnetd is running with TLS disabled"},
		{"another cluster of this name", 2, nil, func(_ *planner.DeviceSpec, q *node.Arbiter, _ map[string]*node.DeviceMember) {
			q.Clusters = map[string]map[node.ID]node.ArbiterClient{"prod": {1: {Address: "10.0.0.99"}}}
		}, "q1: the arbiter already serves another cluster named prod (nodes: 10.0.0.99)"},
		{"a node that does not reach it", 2, nil, func(_ *planner.DeviceSpec, _ *node.Arbiter, seen map[string]*node.DeviceMember) {
			seen["n2"].Reached = false
		}, "n2: cannot connect to corosync-qnetd at q1 port 5403"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, tt.nodes, tt.nodes, tt.conf)
			_, err := w.PlanDevice(t, tt.edit)
			if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return strings.Contains(p.String(), tt.want) }) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// One of two nodes is dead. A reload with a quorum device would cost the other one its
// quorum, and one without the device does not.
func TestAQuorumDeviceComesOnlyWithEnoughVotes(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	w.Lose("n2")
	if _, err := w.PlanDevice(t, nil); err == nil || !strings.Contains(err.Error(), "would lose quorum (1 of 2 votes, 2 required)") {
		t.Errorf("got %v", err)
	}
	w = clustertest.Running(t, 2, 2, nil)
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	w.Lose("n2")
	p, err := dryrun.RemoveDevice(false, w.View(t))
	w.MustRun(t, p, err)
	if n1 := w.Machine("n1"); !n1.Runtime().Quorum.Quorate || strings.Contains(n1.File(node.ConfPath), "device") || n1.Active("corosync-qdevice") || n1.Enabled("corosync-qdevice") || n1.File(node.CertificatePath) != "" {
		t.Errorf("n1 is not without the device: %+v", n1.Files())
	}
}

// A cluster with a quorum device can grow, shrink, restart and change its key. Each node
// that has joined has a certificate, and each that has left has none.
func TestAClusterWithAQuorumDeviceCanChange(t *testing.T) {
	w := clustertest.Running(t, 2, 3, nil)
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	voting := func(names ...string) {
		t.Helper()
		w.Settle()
		for _, m := range w.Machines() {
			member := slices.Contains(names, m.Name())
			if m.Active("corosync-qdevice") != member || m.Enabled("corosync-qdevice") != member || (m.File(node.CertificatePath) != "") != member {
				t.Errorf("%s: member %v, but its daemon runs: %v, and it has the files %v", m.Name(), member, m.Active("corosync-qdevice"), m.Files())
			}
			if member && m.Runtime().Quorum.Total != len(names)+1 {
				t.Errorf("%s counts %d votes", m.Name(), m.Runtime().Quorum.Total)
			}
		}
	}
	voting("n1", "n2")
	p, err := w.PlanAdd(t, "n3")
	w.MustRun(t, p, err)
	voting("n1", "n2", "n3")
	p, err = dryrun.Restart(planner.ServiceSpec{All: true}, w.View(t))
	w.MustRun(t, p, err)
	voting("n1", "n2", "n3")
	p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, NewKey: clustertest.Key}, w.View(t))
	w.MustRun(t, p, err)
	voting("n1", "n2")
	if _, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n2"}}, w.View(t)); err == nil ||
		!strings.Contains(err.Error(), "only one node would remain, and it would depend on the quorum device") {
		t.Errorf("got %v", err)
	}
}

// With ffsplit, a single member that is left needs the vote of the new node until that is off the
// list. The last member asks for this reload. With lms, the new node stops first.
func TestAnUndoneAddKeepsTheVotesThatAreNeeded(t *testing.T) {
	for algorithm, want := range map[string]string{
		"ffsplit": "reload [n2 n1], stop [n3]",
		"lms":     "stop [n3], reload [n1 n2]",
	} {
		w := clustertest.Running(t, 2, 3, nil)
		if err := w.Device(algorithm, "n1", "n2"); err != nil {
			t.Fatal(err)
		}
		p, err := w.PlanAdd(t, "n3")
		if err != nil {
			t.Fatal(err)
		}
		var undo []string
		for _, step := range slices.Backward(p.Steps) {
			for _, act := range step.Undo {
				for _, o := range act.Ops {
					if o.Kind == op.KindReloadConf || o.Kind == op.KindStopUnit && o.Unit == "corosync" {
						undo = append(undo, fmt.Sprint(o.Kind, " ", act.Nodes))
					}
				}
			}
		}
		if got := strings.Join(undo, ", "); got != want {
			t.Errorf("%s: want %s, got %s", algorithm, want, got)
		}
	}
}

// Settings that corosync-qdevice reads when it starts take a restart of it, on one node after
// the other. What makes the device another one is refused.
func TestSettingsOfAQuorumDevice(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	set := func(section func(*corosyncconf.Section) *corosyncconf.Section, key, value string) (*node.Plan, error) {
		return dryrun.ChangeConf(planner.ConfSpec{What: "edit", Edit: func(f *corosyncconf.File) error {
			return section(f.Root().Section("quorum").Section("device")).Set(key, value)
		}}, w.View(t))
	}
	device := func(s *corosyncconf.Section) *corosyncconf.Section { return s }
	net := func(s *corosyncconf.Section) *corosyncconf.Section { return s.Section("net") }
	p, err := set(device, "timeout", "5000")
	w.MustRun(t, p, err)
	var steps []string
	for _, s := range p.Steps {
		steps = append(steps, s.ID)
	}
	if got := strings.Join(steps, " "); got != "stage-1 swap-1 reload-1 vote-1 vote-2" {
		t.Errorf("steps: %s", got)
	}
	p, err = set(net, "tie_breaker", "highest")
	w.MustRun(t, p, err)
	for _, refused := range [][2]string{{"host", "q2"}, {"algorithm", "lms"}} {
		if _, err := set(net, refused[0], refused[1]); err == nil ||
			!strings.Contains(err.Error(), "cannot be added, removed or replaced by editing") {
			t.Errorf("%s: %v", refused[0], err)
		}
	}
}

// The host of a quorum device knows a cluster by the name in its certificates.
func TestARenamedClusterGetsOtherCertificates(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	w.Trouble = nil // it stands still for a moment
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	p, err := dryrun.ChangeConf(planner.ConfSpec{What: "rename", Restart: true, Edit: func(f *corosyncconf.File) error {
		return f.Root().Section("totem").Set("cluster_name", "test")
	}}, w.View(t))
	w.MustRun(t, p, err)
	w.Settle()
	for _, m := range w.Machines() {
		if !strings.Contains(m.File(node.CertificatePath), "request of test by "+m.Name()) || m.Runtime().Quorum.Total != 3 {
			t.Errorf("%s has the certificate %q, and %d votes", m.Name(), m.File(node.CertificatePath), m.Runtime().Quorum.Total)
		}
	}
}

// Up to 2.4.5 and 3.0.3, a reload makes two nodes wait for all votes again, and so for that of
// a device that has just been added. So they have to restart without wait_for_all first.
func TestAQuorumDeviceOfOlderCorosync(t *testing.T) {
	for _, tt := range []struct {
		version node.Version
		waits   bool
	}{
		{node.Version{Major: 2, Minor: 4, Patch: 5}, true},
		{node.Version{Major: 2, Minor: 4, Patch: 6}, false},
		{node.Version{Major: 3, Minor: 0, Patch: 3}, true},
		{node.Version{Major: 3, Minor: 0, Patch: 4}, false},
	} {
		t.Run(tt.version.String(), func(t *testing.T) {
			w := clustertest.Running(t, 2, 2, nil).Install(tt.version)
			p, err := w.PlanDevice(t, nil)
			if tt.waits {
				if err == nil || !strings.Contains(err.Error(), "conf set quorum.wait_for_all 0 --restart") {
					t.Fatalf("got %v", err)
				}
				p, err = dryrun.ChangeConf(planner.ConfSpec{What: "set", Restart: true, Edit: func(f *corosyncconf.File) error {
					return f.Root().Section("quorum").Set("wait_for_all", "0")
				}}, w.View(t))
				if err == nil {
					p.Accept(string(problem.CodeSecondQuorum)) // each node then has quorum as soon as it starts
				}
				w.MustRun(t, p, err)
				w.Settle()
				p, err = w.PlanDevice(t, nil)
			}
			w.MustRun(t, p, err)
			w.Settle()
			p, err = dryrun.RemoveDevice(false, w.View(t))
			w.MustRun(t, p, err)
		})
	}
}

func TestAReinstalledNodeReturnsToAClusterWithAQuorumDevice(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	w.Reinstall(t, "n2", false)
	w.AddAgain(t, "n2")
	w.Settle()
	if votes := w.Machine("n2").Runtime().Quorum.Total; votes != 3 {
		t.Errorf("n2 counts %d votes", votes)
	}
}
