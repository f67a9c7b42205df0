package transfer_test

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/test/clustertest"
)

const ownResource = "vm: 100\n\tmax_restart 3\n"

// withOwnCluster returns a cluster of n1 and n2, and the machine n3, which is a cluster by itself and has a guest under HA.
func withOwnCluster(t *testing.T) *clustertest.World {
	t.Helper()
	w := clustertest.WithPVE(t, 2, 3)
	w.Trouble = nil // the judge knows of only one cluster
	facts := clustertest.Machine(3)
	facts.PVE = &node.PVE{Mounted: true, Writable: true}
	request := clustertest.Request("n3")
	request.Name = "own"
	conf := clustertest.NewConf(t, clustertest.PlanOf(t, request, []*node.Facts{facts}))
	if err := w.Form(string(conf.Bytes()), strings.Repeat("k", len(clustertest.Key)), "n3"); err != nil {
		t.Fatal(err)
	}

	w.Machine("n1").SetShared("storage.cfg", installedLocal)
	w.Machine("n3").SetShared("nodes/n3/qemu-server/100.conf", "memory: 48\n")
	w.Machine("n3").SetShared("ha/resources.cfg", ownResource)
	return w
}

func planAddOfN3(t *testing.T, w *clustertest.World, keepsGuests bool) (*node.Plan, error) {
	t.Helper()
	v, facts := w.View(t), w.Facts()[2:]
	facts[0].PVE.Guests = []string{"100"}
	nodes := map[string]node.Node{"n1": databaseNode{db: w.Machine("n1").Database()}, "n3": databaseNode{db: w.Machine("n3").Database()}}
	s := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n3"}}, KeepGuests: keepsGuests}
	s.Databases = transfer.ReadForJoin(t.Context(), v, facts, nodes)
	return planner.Add(s, v, facts, clustertest.Key, pacemaker.Handover{})
}

func TestAOneNodeClusterJoinsOrIsRestored(t *testing.T) {
	for failing := 0; ; failing++ {
		w := withOwnCluster(t)
		member, machine := w.Machine("n1"), w.Machine("n3")
		clusters, own, ownConf := member.Database(), machine.Database(), machine.Published()
		p, err := planAddOfN3(t, w, true)
		if err != nil {
			t.Fatal(err)
		}
		if failing == len(p.Steps) {
			w.MustRun(t, p, nil)
			if machine.Published() != member.Published() || !strings.Contains(member.Shared("ha/resources.cfg"), ownResource) {
				t.Errorf("after the join, the cluster has %v", member.Database())
			}
			return
		}

		step := p.Steps[failing]
		for _, m := range w.Machines() {
			m.Fail = func(note node.Note, _ op.Op) error {
				if note.Phase == node.Doing && note.Step == step.ID {
					return errors.New("planted")
				}
				return nil
			}
		}
		err = w.CarryOut(t, p)
		if step.ID == "arrival-n3" { // HA may have armed the watchdogs, so the join stays
			hasJoined := machine.Published() == member.Published() && member.Shared("nodes/n3/qemu-server/100.conf") != ""
			_, isOpen := errors.AsType[*operation.UnfinishedOpError](err)
			if !isOpen || !hasJoined || member.Shared("ha/resources.cfg") != "" {
				t.Errorf("after %v, the cluster has %v", err, member.Database())
			}
			continue
		}
		if _, isUndone := errors.AsType[*operation.UndoneError](err); !isUndone && !step.Do.Soft {
			t.Fatalf("step %s was not rolled back: %v", step.ID, err)
		} else if !isUndone {
			continue
		}
		if !maps.Equal(member.Database(), clusters) || !maps.Equal(machine.Database(), own) || machine.Published() != ownConf {
			t.Errorf("after step %s, the cluster has %v, and n3 has %v", step.ID, member.Database(), machine.Database())
		}
		if rt := machine.Runtime(); rt == nil || !rt.Quorum.Quorate {
			t.Errorf("after step %s, the cluster of n3 has no quorum", step.ID)
		}
	}
}

func TestAOneNodeClusterIsRefusedOnlyForItsGuests(t *testing.T) {
	_, err := planAddOfN3(t, withOwnCluster(t), false)
	if refusals := problem.ProblemsOf(err).Errors(); len(refusals) != 1 || !refusals.HasCode(problem.CodeGuests, "n3") {
		t.Errorf("got %v", refusals)
	}
}

func TestAGuestThatHACannotRecoverElsewhereIsRestrictedToItsNode(t *testing.T) {
	const onNAS, onLVM = "scsi0: nas:100/a.raw\nide2: local:iso/a.iso,media=cdrom\n", "scsi0: local-lvm:vm-100-disk-0\n"
	const resources, rules, groups, ignored = "ha/resources.cfg", "ha/rules.cfg", "ha/groups.cfg", "vm: 100\n\tstate ignored\n"
	byRule := map[string]string{resources: ownResource, rules: "node-affinity: pin-100\n\tnodes n2\n\tresources vm:100\n\tstrict 1\n"}
	byGroup := func(name string) map[string]string {
		return map[string]string{resources: ownResource + "\tgroup " + name + "\n", groups: "group: " + name + "\n\tnodes n2\n\trestricted 1\n"}
	}
	for _, tt := range []struct {
		name, guest, resource, clusterStorage, clusterGroups, release string
		want                                                          map[string]string
	}{
		{"a local disk", onLVM, ownResource, nasStorage, "", "9.1", byRule},
		{"a device", onNAS + "hostpci0: 01:00.0\n", ownResource, nasStorage, "", "9.1", byRule},
		{"a release without rules", onLVM, ownResource, nasStorage, "", "8.4", byGroup("pin-100")},
		{"groups that are yet to be converted", onLVM, ownResource, nasStorage, "group: pin-100\n\tnodes n1\n", "9.1", byGroup("pin-100-n2")},
		{"shared storage that only the machine has", onNAS, ownResource, "", "", "9.1", byRule},
		{"shared storage of all nodes", onNAS, ownResource, nasStorage, "", "9.1", map[string]string{resources: ownResource}},
		{"HA ignores the guest", onLVM, ignored, nasStorage, "", "9.1", map[string]string{resources: ignored}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const storage = installedLocal + installedLVM
			ps, j := checkedJoining(t, view.Joining{KeepsGuests: true},
				installed("n1", pmxcfs.Database{"storage.cfg": storage + tt.clusterStorage, groups: tt.clusterGroups, "?release": tt.release}),
				installed("n2", pmxcfs.Database{"storage.cfg": storage + nasStorage, "?release": tt.release, vmFile: tt.guest, resources: tt.resource}))
			if diff := cmp.Diff(tt.want, written(t, j.Arrivals[0])); diff != "" || len(ps) > 0 {
				t.Error(ps, diff)
			}
		})
	}
}

func TestAGuestIsRestrictedToTheNodesThatReachItsDisks(t *testing.T) {
	const storage = installedLocal + installedLVM
	for _, tt := range []struct {
		name, thirdRelease, file string
		isUncertain              bool
	}{
		{"all nodes follow rules", "9.1", "ha/rules.cfg", false},
		{"a third node ignores rules", "8.4", "ha/groups.cfg", false},
		{"a third node may ignore rules", "", "ha/rules.cfg", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ps, j := checkedJoining(t, view.Joining{KeepsGuests: true},
				installed("n1", pmxcfs.Database{"storage.cfg": storage + strings.Replace(nasStorage, "\n", "\n\tnodes n1\n", 1), "?release": "9.1"}),
				installed("n2", pmxcfs.Database{
					"storage.cfg": storage + nasStorage, "?release": "9.1", vmFile: "scsi0: nas:100/a.raw\n", "ha/resources.cfg": ownResource,
				}),
				installed("n3", pmxcfs.Database{"storage.cfg": storage, "?release": tt.thirdRelease}))
			files := written(t, j.Arrivals[0])
			if !strings.Contains(files[tt.file], "\tnodes n1,n2\n") || ps.Err() != nil || ps.HasCode(problem.CodeGuests, "n2") != tt.isUncertain {
				t.Error(ps, files)
			}
		})
	}
}

func TestAGuestDoesNotInheritAnHARule(t *testing.T) {
	cluster := installed("n1", pmxcfs.Database{"ha/rules.cfg": "node-affinity: old\n\tnodes n1\n\tresources vm:100,vm:101\n"})
	if ps, _ := checkJoin(t, cluster, installed("n2", pmxcfs.Database{vmFile: "memory: 48\n"})); !ps.Errors().HasCode(problem.CodeGuests, "n2") {
		t.Errorf("got %v", ps)
	}
}

func TestOnlyTheOldKeyOfAReinstalledNodeIsRevoked(t *testing.T) {
	const kept = "ssh-rsa AAAAn1 root@n1\nssh-rsa AAAAadmin root@laptop\nssh-ed25519 AAAAown root@n2\n" + "ssh-rsa AAAAn1 root@n2\n" // n1 is a clone
	const oldKey = "ssh-rsa AAAAold root@n2\n"
	w := clustertest.WithPVE(t, 1, 2)
	v, facts := w.View(t), w.Facts()[1:]
	member := v.Node("n1").Facts.PVE
	member.Key, facts[0].PVE.Key = "AAAAn1", "AAAAnew"

	for _, tt := range []struct {
		name, keys string
		wasNode    bool
		want       []string
	}{
		{"a new name", kept + oldKey, false, nil},
		{"a reinstalled node", kept + oldKey, true, []string{oldKey}},
		{"a node that returns as it was", kept + oldKey + "ssh-rsa AAAAnew root@n2\n", true, nil},
	} {
		member.Files[node.PVEAuthorizedKeys] = tt.keys
		delete(member.Homes, "n2")
		if tt.wasNode {
			member.Homes["n2"] = nil
		}
		j := view.NewJoining(v, facts)
		transfer.Databases{}.CheckJoin(&problem.Problems{}, j)

		var revoked []string
		for _, arrival := range j.Arrivals {
			revoked = append(revoked, written(t, arrival)[node.PVEAuthorizedKeys])
		}
		if diff := cmp.Diff(tt.want, revoked); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
