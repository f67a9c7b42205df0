package pve_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/ssh"
	"clusterctl/test/pvetest"
)

// writtenReplica is a database that a test writes to as pmxcfs would. It answers the scripts that read it.
type writtenReplica struct {
	node.Node
	files   pmxcfs.Database
	writes  map[string]write
	last    write
	running string // the node's guests
	err     error  // of reading it
}

type write struct {
	version, time int
	writer        node.ID
}

const threeNodes = "nodelist {\n node {\n  name: n1\n  nodeid: 1\n }\n node {\n  name: n2\n  nodeid: 2\n }\n" +
	" node {\n  name: n3\n  nodeid: 3\n }\n}\n"

func clusterOfN1(id node.ID) string {
	return fmt.Sprintf("nodelist {\n node {\n  name: n1\n  nodeid: %d\n }\n}\n", id)
}

// partedReplicas returns two copies of a database that has a guest.
func partedReplicas(guest string) (n1, others *writtenReplica) {
	others = &writtenReplica{files: pmxcfs.Database{}, writes: map[string]write{}}
	others.put(1, pmxcfs.CAFile, "ca")
	others.put(1, pveconf.ConfFile, threeNodes)
	others.put(1, guest, "old")
	others.beat(2, 1, 2, 3)
	return &writtenReplica{files: maps.Clone(others.files), writes: maps.Clone(others.writes), last: others.last}, others
}

func (r *writtenReplica) put(writer node.ID, file, content string) {
	r.last = write{version: r.last.version + 1, time: r.last.time + 1, writer: writer}
	r.files[file], r.writes[file] = content, r.last
}

const oldGuest = "nodes/n1/lxc/100.conf"

func (r *writtenReplica) removeOldGuest() {
	r.last.version++
	delete(r.files, oldGuest)
	delete(r.writes, oldGuest)
}

func (r *writtenReplica) beat(times int, writers ...node.ID) {
	for range times {
		for _, id := range writers {
			r.put(id, fmt.Sprintf("nodes/n%d/lrm_status", id), fmt.Sprint(r.last.version))
		}
	}
}

func (r *writtenReplica) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	if r.err != nil {
		return nil, r.err
	}
	if c.Args[0] != "print_pve" {
		return pvetest.Answer(pvetest.Texts{"guests": r.running}), nil
	}
	rows := fmt.Appendf(nil, "||%d|%d|%d\n", r.last.version, r.last.time, r.last.writer)
	for file := range r.files {
		w := r.writes[file]
		rows = fmt.Appendf(rows, "%x|%x|%d|%d|%d\n", file, r.files[file], w.version, w.time, w.writer)
	}
	return rows, nil
}

var errNoSQLite = errors.New("sqlite3: not found")

func TestARejoinIsJudgedByWhatEachSideHasWritten(t *testing.T) {
	const ownGuest, newGuest = "nodes/n1/lxc/101.conf", "nodes/n2/lxc/202.conf"
	const fine, refused = "", "refused"
	for _, tt := range []struct {
		name          string
		apart         func(n1, others *writtenReplica)
		quorate, cold string // the outcome beside a quorate cluster, and in a cold start: fine, refused, or the harm
	}{
		{"nothing has happened", func(_, _ *writtenReplica) {}, fine, fine},
		{"the cluster has created and deleted guests", func(_, others *writtenReplica) {
			others.removeOldGuest()
			others.put(2, newGuest, "new")
		}, fine, fine},
		{"the node's last status has not reached the cluster", func(n1, others *writtenReplica) {
			n1.beat(1, 1)
			others.removeOldGuest()
			others.beat(9, 2, 3)
		}, fine, fine},
		{"the node is ahead only by its status", func(n1, _ *writtenReplica) { n1.beat(3, 1) }, fine, fine},
		{"the node has more writes", func(n1, others *writtenReplica) {
			n1.beat(600, 1)
			others.put(2, newGuest, "new")
			others.beat(1, 2)
		}, refused, refused},
		{"the node has more writes, and may have deleted a guest", func(n1, others *writtenReplica) {
			n1.beat(600, 1)
			others.put(2, newGuest, "new")
		}, refused, "diverged:ct:202"},
		{"the node has more writes, and the others have moved a guest", func(n1, others *writtenReplica) {
			n1.beat(600, 1)
			others.removeOldGuest()
			others.put(2, "nodes/n2/lxc/100.conf", "old")
			others.beat(9, 2, 3)
		}, refused, refused},
		{"the node has more writes, and the others have destroyed a guest", func(n1, others *writtenReplica) {
			n1.beat(600, 1)
			others.removeOldGuest()
			others.beat(9, 2, 3)
		}, "diverged:n1", "diverged:n1"},
		{"the node was absent, and the others have moved a guest", func(_, others *writtenReplica) {
			others.removeOldGuest()
			others.put(2, "nodes/n2/lxc/100.conf", "old")
			others.beat(9, 2, 3)
		}, fine, fine},
		{"the others were absent, and the node has created a guest", func(n1, _ *writtenReplica) {
			n1.put(1, ownGuest, "own")
			n1.beat(9, 1)
		}, "diverged:n1", fine},
		{"the node has created a guest under the id of another node", func(n1, others *writtenReplica) {
			n1.put(0, pveconf.ConfFile, clusterOfN1(2))
			n1.put(2, ownGuest, "own")
			n1.put(2, "nodes/n1/lrm_status", "alone")
			others.beat(600, 2, 3)
		}, refused, refused},
		{"the node has a guest, and fewer writes", func(n1, others *writtenReplica) {
			n1.put(1, ownGuest, "own")
			n1.beat(1, 1)
			others.beat(600, 2, 3)
		}, refused, refused},
		{"the node has a guest, and no pve-ha-lrm", func(n1, others *writtenReplica) {
			n1.put(1, ownGuest, "own")
			others.beat(9, 2, 3)
		}, "diverged:ct:101", "diverged:ct:101"},
		{"both sides have given the next ID to a guest, without pve-ha-lrm on the node", func(n1, others *writtenReplica) {
			n1.put(1, ownGuest, "net0: hwaddr=BC:24:11:00:00:01")
			others.beat(9, 2, 3)
			others.put(2, "nodes/n2/lxc/101.conf", "net0: hwaddr=BC:24:11:00:00:02")
		}, "diverged:ct:101", "diverged:ct:101"},
		{"the node has a new file, and no pve-ha-lrm", func(n1, others *writtenReplica) {
			n1.put(1, "firewall/100.fw", "rules")
			others.beat(9, 2, 3)
		}, "own-settings:n1", "own-settings:n1"},
		{"the cluster has moved and edited the guest that the node wrote last", func(n1, others *writtenReplica) {
			n1.put(1, ownGuest, "net0: hwaddr=BC:24:11:00:00:01")
			others.beat(9, 2, 3)
			others.put(2, "nodes/n2/lxc/101.conf", "net0: hwaddr=BC:24:11:00:00:01\nonboot: 1")
		}, fine, fine},
		{"the cluster has deleted the guest that it wrote last", func(n1, others *writtenReplica) {
			n1.put(3, ownGuest, "theirs")
			others.beat(9, 2, 3)
		}, fine, fine},
		{"the cluster has deleted a guest of the node, which had seen a later write", func(n1, others *writtenReplica) {
			n1.put(1, ownGuest, "own")
			n1.beat(1, 2)
			others.beat(9, 2, 3)
		}, fine, fine},
		{"the node has changed a guest", func(n1, others *writtenReplica) {
			n1.beat(1, 1)
			n1.put(0, oldGuest, "with another disk")
			others.beat(600, 2, 3)
		}, refused, refused},
		{"the node has changed a guest in local mode, while HA was stopped", func(n1, others *writtenReplica) {
			n1.put(0, oldGuest, "with another disk")
			others.beat(600, 2, 3)
		}, refused, refused},
		{"the node has changed only corosync.conf in local mode", func(n1, others *writtenReplica) {
			n1.put(0, pveconf.ConfFile, threeNodes)
			others.beat(600, 2, 3)
		}, fine, fine},
		{"the node has its own corosync.conf, and more writes", func(n1, _ *writtenReplica) { n1.put(0, pveconf.ConfFile, clusterOfN1(1)) }, refused, fine},
		{"the node was the last one up", func(n1, _ *writtenReplica) { n1.put(1, ownGuest, "own") }, "diverged:n1", fine},
		{"the node has changed a setting", func(n1, others *writtenReplica) {
			n1.put(1, pveconf.UsersFile, "user:alice@pve")
			n1.beat(1, 1)
			others.beat(600, 2, 3)
		}, "own-settings:n1", "own-settings:n1"},
		{"the node's database was deleted", func(n1, _ *writtenReplica) {
			*n1 = writtenReplica{files: pmxcfs.Database{}, writes: map[string]write{}}
			n1.put(0, pveconf.ConfFile, threeNodes)
		}, fine, fine},
		{"the node's database cannot be read", func(n1, _ *writtenReplica) { n1.err = errNoSQLite }, "diverged:n1", "diverged:n1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n1, others := partedReplicas(oldGuest)
			tt.apart(n1, others)

			nodes := map[string]node.Node{"n1": n1, "n2": others}
			outcome := func(ps problem.Problems) string {
				if ps.Err() != nil {
					return refused
				}
				if len(ps) > 0 {
					return string(ps[0].Harm)
				}
				return fine
			}
			if got := checkStart(t, pairWithout(t, "n1"), nodes, "n1"); outcome(got) != tt.quorate {
				t.Errorf("with quorum: want %q, got %v", tt.quorate, got)
			}
			if got := checkStart(t, pairWithout(t, "n1", "n2"), nodes, "n1", "n2"); outcome(got) != tt.cold {
				t.Errorf("in a cold start: want %q, got %v", tt.cold, got)
			}
		})
	}
}

func TestOnlyADatabaseThatPmxcfsCannotLoadNeedsNoComparison(t *testing.T) {
	errDamaged := errors.New("Error: stepping, database disk image is malformed (11)")
	errMissing := errors.New("cp: cannot stat '/var/lib/pve-cluster/config.db': No such file or directory")
	for _, tt := range []struct {
		name        string
		own, source error
		isHarm      bool
	}{
		{"both can be read", nil, nil, false},
		{"the node's is damaged", errDamaged, nil, false},
		{"the node has none", errMissing, nil, false},
		{"the node lacks sqlite3", errNoSQLite, nil, true},
		{"the member's is damaged", nil, errDamaged, true},
	} {
		n1, others := partedReplicas("nodes/n1/lxc/100.conf")
		n1.err, others.err = tt.own, tt.source
		quorate, cold := pairWithout(t, "n1"), pairWithout(t, "n1", "n2")
		quorate.Node("n1").Facts.PVE.Mounted, cold.Node("n1").Facts.PVE.Mounted = false, false
		nodes := map[string]node.Node{"n1": n1, "n2": others}
		for _, ps := range []problem.Problems{checkStart(t, quorate, nodes, "n1"), checkStart(t, cold, nodes, "n1", "n2")} {
			if (len(ps) > 0) != tt.isHarm || tt.isHarm && ps[0].Harm == "" {
				t.Errorf("%s: got %v", tt.name, ps)
			}
		}
	}
}

// pairWithout returns a cluster of two nodes, in which corosync is stopped on some. The other keeps quorum.
func pairWithout(t *testing.T, stopped ...string) *view.View {
	t.Helper()
	v := pvetest.View(t, 2, nil)
	for _, n := range v.Nodes {
		n.Facts.Hostname, n.Facts.PVE.Conf.Exists = n.Name, true
		if slices.Contains(stopped, n.Name) {
			n.Facts.Units, n.Facts.Runtime, n.Facts.PVE.Writable = nil, nil, false
		}
	}
	return v
}

func checkStart(t *testing.T, v *view.View, nodes map[string]node.Node, names ...string) problem.Problems {
	return pve.CheckRejoin(t.Context(), v, &node.Plan{}, []node.Act{node.ActOn(names, op.StartUnit("corosync"))}, nodes)
}

func TestWhichPlansLetAStoppedNodeRejoin(t *testing.T) {
	v := pairWithout(t, "n1")
	n1, others := partedReplicas(oldGuest)
	n1.err = errNoSQLite // so every comparison is reported
	nodes := map[string]node.Node{"n1": n1, "n2": others}
	p := &node.Plan{}
	start := op.StartUnit("corosync")
	for _, tt := range []struct {
		name, on string
		ops      []op.Op
		want     bool
	}{
		{"a start", "n1", []op.Op{start}, true},
		{"a restart", "n1", []op.Op{op.RestartUnit("corosync")}, true},
		{"the cluster's corosync.conf", "n1", []op.Op{p.ConfFile(v.Conf).Put()}, true},
		{"the cluster's key", "n1", []op.Op{p.KeyFile([]byte("key")).Put()}, true},
		{"the start of another node", "n2", []op.Op{start}, false},
		{"a stop", "n1", []op.Op{op.StopUnit("corosync")}, false},
		{"the rollback of a start", "n1", []op.Op{op.ResetUnit("corosync")}, false},
		{"a join without the database", "n1", []op.Op{start, op.SwitchPmxcfs(op.JoinWithoutDatabase)}, false},
	} {
		if got := pve.CheckRejoin(t.Context(), v, p, []node.Act{node.ActOn([]string{tt.on}, tt.ops...)}, nodes); (len(got) > 0) != tt.want {
			t.Errorf("%s: got %v", tt.name, got)
		}
	}
}
