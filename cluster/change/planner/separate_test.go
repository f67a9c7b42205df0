package planner_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// The node is as one that never was in a cluster, and the rest goes on with a
// key that it does not have.
func TestSeparateLeavesTheNodeByItself(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	state := []string{"/var/lib/corosync/ringid_3", "/var/lib/corosync/ev_tracking", node.CIBPath}
	for _, path := range state {
		w.Machine("n3").SetFile(path, "was in a cluster")
	}
	p, err := dryrun.Separate("3", w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2")
	n3 := w.Machine("n3")
	for _, path := range append(state, node.ConfPath, node.KeyPath) {
		if n3.File(path) != "" || n3.File(path+".bak") == "" {
			t.Errorf("%s is not set aside", path)
		}
	}
	if n3.Active("corosync") || n3.Enabled("corosync") {
		t.Error("corosync runs on it, or would at boot")
	}
	if w.Machine("n1").File(node.KeyPath) == n3.File(node.KeyPath+".bak") {
		t.Error("the rest still has the key that the node took along")
	}
}

// corosync 2.4 remembers its ring by the address of the node.
func TestSeparateSetsAsideWhatCorosync2Remembers(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	v := w.View(t)
	for i := range v.Nodes {
		v.Nodes[i].Facts.Corosync = node.Version{Major: 2, Minor: 4, Patch: 6}
	}
	p, err := dryrun.Separate("n3", v)
	if err != nil {
		t.Fatal(err)
	}
	var aside []string
	for _, s := range p.Steps {
		for _, o := range s.Do.Ops {
			if o.Kind == op.KindMoveAside {
				aside = append(aside, o.Path)
			}
		}
	}
	if !slices.Contains(aside, "/var/lib/corosync/ringid_10.0.0.3") || slices.Contains(aside, "/var/lib/corosync/ringid_3") {
		t.Errorf("set aside: %v", aside)
	}
}

// Taken back, the node has what it had.
func TestSeparateIsTakenBackWhole(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n3").SetFile("/var/lib/corosync/ringid_3", "7")
	before := w.Machine("n3").Files()
	p, err := dryrun.SeparateWith(planner.DeleteSpec{Nodes: []string{"n3"}, KeepKey: true}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	last := p.Steps[len(p.Steps)-1]
	clustertest.KillAtStep(t, w, p, last.Do.Nodes[0], last.ID)
	if err := w.Undo(t); err != nil {
		t.Fatal(err)
	}
	after := w.Machine("n3").Files()
	for path, text := range before {
		if path != node.ConfPath && after[path] != text { // that one has a higher version
			t.Errorf("%s is %q, was %q", path, after[path], text)
		}
	}
	if !w.Machine("n3").Active("corosync") {
		t.Error("corosync does not run on it")
	}
}

func TestSeparateRefuses(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	v := w.View(t)
	tests := []struct {
		name string
		node string
		view func() *view.View
		code problem.Code
	}{
		{"a node that there is not", "n9", func() *view.View { return v }, problem.CodeNoSuchNode},
		{"a node that does not answer", "n3", func() *view.View {
			w.Machine("n3").Deaf = true
			defer func() { w.Machine("n3").Deaf = false }()
			return w.View(t)
		}, problem.CodeFailed},
		{"when too many others are away", "n3", func() *view.View {
			w := clustertest.Running(t, 5, 5, nil)
			w.Trouble = nil
			w.Die("n4")
			w.Die("n2")
			return w.View(t)
		}, problem.CodeQuorum},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p, err := dryrun.Separate(tt.node, tt.view())
			if err == nil {
				err = p.Harms()
			}
			if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == tt.code }) {
				t.Errorf("no problem %s among: %v", tt.code, err)
			}
		})
	}
}

func TestSeparateListsWhatIsLeftToDo(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	left := strings.Join(leftToDo(w.View(t)), "\n")
	for _, want := range []string{"the same shared storage", "clusterctl create NAME n3", "clusterctl add n3"} {
		if !strings.Contains(left, want) {
			t.Errorf("no %q in:\n%s", want, left)
		}
	}
}

func TestSeparateNamesTheCredentialsThatStorageNeedsAgain(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("storage.cfg", "pbs: backup\n\tserver b\n\nrbd: pool\n\tpool p\n\ncephfs: fs\n\tpath /fs\n\n"+
		"zfs: san\n\tportal 10.9.9.9\n\nnfs: isos\n\tserver i\n")
	left := leftToDo(w.View(t))[0]
	for _, file := range []string{"storage/backup.pw", "ceph/pool.keyring", "ceph/fs.secret", "zfs/10.9.9.9_id_rsa"} {
		if !strings.Contains(left, "/etc/pve/priv/"+file) {
			t.Errorf("no %s in:\n%s", file, left)
		}
	}
}

// On Proxmox VE the node gives up the storage that both sides would use.
func TestSeparateOnProxmoxVE(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("storage.cfg", "dir: local\n\tpath /var/lib/vz\n\nnfs: isos\n\tserver 10.9.9.9\n\nlvm: san\n\tshared\n\tnodes n1,n3\n\n"+
		"rbd: off\n\tdisable\n\ncifs: others\n\tnodes\tn1,n2\n\nnfs: own\n\tnodes n3\n")
	v := w.View(t)
	p, err := dryrun.Separate("n3", v)
	if err != nil {
		t.Fatal(err)
	}
	left := leftToDo(v)
	if len(left) != 2 || !strings.HasSuffix(left[0], ":\n  pvesm set isos --disable 0\n  pvesm set san --disable 0") {
		t.Errorf("left to do: %q", left)
	}
	w.MustRun(t, p, nil)
	if n3 := w.Machine("n3"); n3.Published() != "" || !n3.Active("pve-cluster") || n3.Active("pve-ha-crm") || n3.Enabled("pve-ha-crm") {
		t.Errorf("n3: /etc/pve has %q; pve-cluster %v, HA %v", n3.Published(), n3.Active("pve-cluster"), n3.Active("pve-ha-crm"))
	}
}

// withOneGuestEach returns a cluster of three in which node nN has guest 10N.
func withOneGuestEach(t *testing.T) *clustertest.World {
	t.Helper()
	w := clustertest.WithPVE(t, 3, 3)
	for _, m := range w.Machines() {
		m.SetShared(guestFileOf(m.Name()), "memory: 48\n")
	}
	return w
}

func guestFileOf(name string) string { return "nodes/" + name + "/qemu-server/10" + name[1:] + ".conf" }

// checkGuests takes, for each machine, the nodes whose guests it should have.
func checkGuests(t *testing.T, w *clustertest.World, want map[string]string) {
	t.Helper()
	for name, homes := range want {
		for _, home := range w.Machines() {
			if has := w.Machine(name).Shared(guestFileOf(home.Name())) != ""; has != strings.Contains(homes, home.Name()) {
				t.Errorf("%s has the guest of %s: %t", name, home.Name(), has)
			}
		}
	}
}

func TestEachSideOfASeparationKeepsItsOwnGuests(t *testing.T) {
	w := withOneGuestEach(t)
	p, err := dryrun.Separate("n3", w.View(t))
	w.MustRun(t, p, err)
	checkGuests(t, w, map[string]string{"n1": "n1 n2", "n2": "n1 n2", "n3": "n3"})
	if p.Notes.HasCode(problem.CodeLeftover, "n3") {
		t.Errorf("notes: %v", p.Notes)
	}
}

func TestDestroyKeepsTheGuestsOfADeadNode(t *testing.T) {
	w := withOneGuestEach(t)
	w.Lose("n3")
	mustDestroy(t, w, "n1", planner.DestroySpec{Name: "prod", Offline: true}, "n1", "n2")
	checkGuests(t, w, map[string]string{"n1": "n1 n3", "n2": "n2 n3"})
}

func leftToDo(v *view.View) []string {
	var texts []string
	for _, remedy := range planner.LeftToDo("n3", v, nil) {
		texts = append(texts, remedy.String())
	}
	return texts
}
