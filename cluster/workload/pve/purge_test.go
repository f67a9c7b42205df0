package pve_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/progresstest"
)

// shared are files in /etc/pve that name n3, and what is left of them without it.
var shared = []struct{ name, with, without string }{
	{"storage.cfg", "# ours\ndir: local\n\tpath /var/lib/vz\n\tcontent iso\n\nzfspool: tank\n\tpool tank\n\tnodes\tn1,n3,n2\n\nlvm: own\n\tvgname vg\n\tnodes n3\n\n\nnfs: odd\n\tnodes n1 n3\n",
		"# ours\ndir: local\n\tpath /var/lib/vz\n\tcontent iso\n\nzfspool: tank\n\tpool tank\n\tnodes\tn1,n2\n\nlvm: own\n\tvgname vg\n\tnodes n3\n\n\nnfs: odd\n\tnodes n1 n3\n"},
	{"replication.cfg", "local: 100-0\n\ttarget n3\n\tschedule */15\n\nlocal: 100-1\n\ttarget n2\n\tsource n3\n", "local: 100-1\n\ttarget n2\n\tsource n3\n"},
	{"ha/groups.cfg", "group: all\n\tnodes n1:2,n3:1,n33\n\tnofailback 0\n", "group: all\n\tnodes n1:2,n33\n\tnofailback 0\n"},
	{"ha/rules.cfg", "node-affinity: near\r\n\tnodes n3:1,n2\r\n\tresources vm:100", "node-affinity: near\r\n\tnodes n2\r\n\tresources vm:100"},
	{"ha/resources.cfg", "vm: 100\n\tgroup all\n\tcomment on n3\n", "vm: 100\n\tgroup all\n\tcomment on n3\n"},
	{"jobs.cfg", "vzdump: nightly\n\tnode n3\n", "vzdump: nightly\n\tnode n3\n"},
	{"priv/known_hosts", "n1 ssh-rsa K1\nn3 ssh-rsa K3\n10.0.0.3 ssh-rsa K3\n10.0.0.1 ssh-rsa K1\n# n3 ssh-rsa K3\n|1|a=|b= ssh-rsa K3", "n1 ssh-rsa K1\n10.0.0.1 ssh-rsa K1\n# n3 ssh-rsa K3\n|1|a=|b= ssh-rsa K3"},
	{"priv/authorized_keys", "ssh-rsa A1 root@n1\nssh-rsa A3 root@n3\nssh-rsa A4 me@n3\nfrom=\"n1\" ssh-rsa A5 root@n3\n", "ssh-rsa A1 root@n1\nssh-rsa A4 me@n3\n"},
	{"nodes/n3/pve-ssl.pem", "a certificate", ""},
	{"nodes/n1/pve-ssl.pem", "another", "another"},
	{"nodes/n1/qemu-server/101.conf", "cores: 1", "cores: 1"},
}

// left is a cluster whose /etc/pve names n3 where it can.
func left(t *testing.T) *clustertest.World {
	w := clustertest.WithPVE(t, 4, 4)
	for _, f := range shared {
		w.Machine("n1").SetShared(f.name, f.with)
	}
	return w
}

func leftovers(ps problem.Problems) []string {
	var all []string
	for _, p := range ps {
		if p.Code == problem.CodeLeftover {
			all = append(all, p.Message+"; "+p.Remedy.OneLine())
		}
	}
	return all
}

// What is about the node alone goes, and is kept; the rest of each file stays as
// it is, byte for byte.
func TestPurgeRemovesWhatNamesTheNode(t *testing.T) {
	w := left(t)
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"job nightly is restricted to this node; Under Datacenter > Backup, assign the job to another node or remove it.",
		"/etc/pve/priv/known_hosts contains the node's host key under a hashed name (1 line); " +
			"On n1, remove the node's host key entries: ssh-keygen -f /etc/pve/priv/known_hosts -R n3; " +
			"Repeat the command for each of the node's addresses, passing the address to -R.",
		"storage own is restricted to this node; On n1, remove the storage if it is no longer needed: pvesm remove own",
		"storage odd still lists this node (nodes n1 n3); Remove the node from /etc/pve/storage.cfg manually.",
	}
	if diff := cmp.Diff(want, leftovers(p.Notes)); diff != "" {
		t.Errorf("what stays (-want +got):\n%s", diff)
	}
	w.MustRun(t, p, nil)
	for _, f := range shared {
		if got := w.Machine("n2").Shared(f.name); got != f.without {
			t.Errorf("%s (-want +got):\n%s", f.name, cmp.Diff(f.without, got))
		}
		if f.with == f.without {
			continue
		}
		kept := w.Machine("n1").Shared(f.name + ".bak")
		if name, ok := strings.CutPrefix(f.name, "nodes/"); ok {
			kept = w.Machine("n1").Purged(name)
		}
		if kept != f.with {
			t.Errorf("%s is not kept: %q", f.name, kept)
		}
	}
}

// What is removed for a node that is out for good is not followed by taking it back.
func TestANodeThatIsPurgedIsOut(t *testing.T) {
	for name, rotated := range map[string][]byte{"keeping the key": nil, "with another key": clustertest.NewKey} {
		t.Run(name, func(t *testing.T) {
			w := left(t)
			p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true, NewKey: rotated}, w.View(t))
			if err != nil {
				t.Fatal(err)
			}
			at := slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.ID == "purge" })
			if _, committed := p.FirstToUndo(at); at < 1 || committed != "n3 is no longer in the cluster" {
				t.Errorf("it stands before none of %+v", p.Steps[max(at, 0):])
			}
		})
	}
}

// A node that left is known by any file that names it, also without its directory.
func TestPurgeFindsANodeByWhatNamesIt(t *testing.T) {
	const text = "zfspool: tank\n\tnodes n1,n9\n"
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("storage.cfg", text)
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n9"}, Purge: true}, w.View(t))
	w.MustRun(t, p, err)
	if got := w.Machine("n2").Shared("storage.cfg"); got != "zfspool: tank\n\tnodes n1\n" {
		t.Errorf("%q", got)
	}
}

func TestTheAddressOfAMemberIsNoFormerNode(t *testing.T) {
	w := left(t)
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"10.0.0.3"}}, w.View(t))
	w.MustRun(t, p, err)
	if running := w.Machine("n1").Running(); strings.Contains(running, "name: n3") {
		t.Errorf("n3 is still a node:\n%s", running)
	}
}

// Without --purge all of it is told, with what removes it, and stays.
func TestWhatANodeLeavesIsTold(t *testing.T) {
	w := left(t)
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"Proxmox VE will keep showing the node until /etc/pve/nodes/n3 is removed; " +
			"Purge the node from /etc/pve: clusterctl delnode --purge n3",
		"HA group all still lists this node; On n1, remove the node from the HA group: ha-manager groupset all --nodes n1:2,n33",
		"HA rule near still lists this node; On n1, remove the node from the HA rule: ha-manager rules set node-affinity near " +
			"--nodes n2",
		"job nightly is restricted to this node; Under Datacenter > Backup, assign the job to another node or remove it.",
		"/etc/pve/priv/known_hosts contains the node's host key under a hashed name (1 line); " +
			"On n1, remove the node's host key entries: ssh-keygen -f /etc/pve/priv/known_hosts -R n3; " +
			"Repeat the command for each of the node's addresses, passing the address to -R.",
		"/etc/pve/priv/known_hosts still contains 2 lines for this node; Remove the lines for n3 from /etc/pve/priv/known_hosts.",
		"replication job 100-0 still has this node as its target; On n1, delete the replication job: pvesr delete 100-0 --force",
		"storage tank still lists this node; On n1, remove the node from the storage: pvesm set tank --nodes n1,n2",
		"storage own is restricted to this node; On n1, remove the storage if it is no longer needed: pvesm remove own",
		"storage odd still lists this node (nodes n1 n3); Remove the node from /etc/pve/storage.cfg manually.",
	}
	if diff := cmp.Diff(want, leftovers(p.Notes)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	w.MustRun(t, p, nil)
	for _, f := range shared {
		if got := w.Machine("n1").Shared(f.name); got != f.with && f.name != "priv/authorized_keys" { // the key is always revoked
			t.Errorf("%s: %q", f.name, got)
		}
	}
}

// The configuration of guests is never removed, and with it the directory stays.
func TestPurgeLeavesGuestsAlone(t *testing.T) {
	w := left(t)
	const vm, ct = "nodes/n3/qemu-server/100.conf", "nodes/n3/lxc/200.conf"
	w.Machine("n1").SetShared(vm, "cores: 2")
	w.Machine("n1").SetShared(ct, "cores: 4")
	w.Machine("n1").SetShared("ha/resources.cfg", "vm: 100\n\tstate disabled\n") // else the node may not leave
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(p.Notes, func(p problem.Problem) bool { return p.Harm == "guests:vm:100,guests:ct:200" }) {
		t.Errorf("the guests are no harm: %v", p.Notes)
	}
	w.MustRun(t, p, nil)
	for _, name := range []string{vm, ct, "nodes/n3/pve-ssl.pem"} {
		if w.Machine("n1").Shared(name) == "" {
			t.Errorf("%s is gone", name)
		}
	}
	w.Machine("n1").SetShared(vm, "") // moved
	w.Machine("n1").SetShared(ct, "")
	p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, w.View(t))
	w.MustRun(t, p, err)
	if got := w.Machine("n2").Shared("nodes/n3/pve-ssl.pem"); got != "" {
		t.Errorf("it is still there: %q", got)
	}
}

// What is no guest's configuration, and is where these are, stays all the same.
func TestPurgeLeavesWhatIsBesideGuests(t *testing.T) {
	w := left(t)
	const odd = "nodes/n3/qemu-server/105.conf.tmp.77"
	w.Machine("n1").SetShared(odd, "cores: 2")
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, w.View(t))
	w.MustRun(t, p, err)
	told := strings.Join(leftovers(p.Notes), "\n")
	if !strings.Contains(told, "qemu-server/105.conf.tmp.77 is not a guest configuration file and will remain in /etc/pve/nodes/n3") ||
		!strings.Contains(told, "cannot be removed while it contains unknown files") {
		t.Errorf("told\n%s", told)
	}
	if w.Machine("n1").Shared(odd) == "" || w.Machine("n1").Shared("nodes/n3/pve-ssl.pem") == "" {
		t.Error("it is gone")
	}
	p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, w.View(t))
	if err != nil || len(p.Steps) > 0 {
		t.Errorf("nothing is left to remove: %v, %v", p, err)
	}
}

// A job that was simply deleted would leave a snapshot that keeps its guest from rolling back.
func TestPurgeLetsProxmoxRemoveTheReplicationOfAGuestThatStays(t *testing.T) {
	const job, other = "local: 101-0\n\ttarget n3\n", "\nlocal: 101-1\n\ttarget n2\n"
	w := left(t)
	w.Machine("n1").SetShared("replication.cfg", job+other)
	spec := planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}
	p, err := dryrun.Delete(spec, w.View(t))
	w.MustRun(t, p, err)
	if got, want := w.Machine("n1").Shared("replication.cfg"), job+"\tremove_job local\n"+other; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if p, err = dryrun.Delete(spec, w.View(t)); err != nil || len(p.Steps) > 0 {
		t.Errorf("a second purge has more to do: %v, %v", p, err)
	}
}

// What fails says what stands, and the rest is as it was.
func TestPurgeOfANodeThatLeftFails(t *testing.T) {
	w := left(t)
	spec, p := w.Leaves(t)
	w.Machine("n1").SetShared("storage.cfg", "dir: other\n")
	if err := w.CarryOut(t, p); err == nil || operation.CommitPointOf(err) != "" {
		t.Errorf("got %v, and %q stands", err, operation.CommitPointOf(err))
	}
	if got := w.Machine("n1").Shared("jobs.cfg") + w.Machine("n1").Shared("ha/groups.cfg"); !strings.Contains(got, "n3:1") {
		t.Errorf("it is not taken back:\n%s", got)
	}
	p, err := dryrun.Delete(spec, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n1").SetShared("nodes/n3/lxc/200.conf", "cores: 4")
	if err := w.CarryOut(t, p); err == nil || operation.CommitPointOf(err) != "the files in /etc/pve no longer refer to n3" {
		t.Errorf("got %v, and %q stands", err, operation.CommitPointOf(err))
	}
	if got := w.Machine("n1").Shared("ha/groups.cfg"); strings.Contains(got, "n3:1") {
		t.Errorf("it does not stand:\n%s", got)
	}
}

// What is put back when it fails is not called final, and what is not, is. Once
// nothing is left, the node is as unknown as any other.
func TestPurgeOfANodeThatLeftSaysWhatIsFinal(t *testing.T) {
	w := left(t)
	w.Machine("n1").SetShared("storage.cfg", "")
	w.Machine("n1").SetShared("jobs.cfg", "")
	w.Machine("n1").SetShared("priv/known_hosts", "")
	w.Machine("n1").SetShared("priv/authorized_keys", "ssh-rsa A3 root@n3\n")
	spec, p := w.Leaves(t)
	var what []string
	for _, s := range p.Steps {
		what = append(what, s.What)
	}
	want := []string{
		"purge n3 from /etc/pve: the node entry in HA group all, the node entry in HA rule near " +
			"and replication job 100-0 (each file is backed up as .bak)",
		"remove /etc/pve/nodes/n3 (cannot be undone; a copy is saved on n1 in /var/lib/clusterctl/purged)",
	}
	if diff := cmp.Diff(want, what); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	w.MustRun(t, p, nil)
	_, err := dryrun.Delete(spec, w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeNoSuchNode ||
		ps[0].Remedy.String() != "Check the node name. The cluster consists of n1, n2 and n4." {
		t.Errorf("got %v", err)
	}
}

// One pmxcfs that does not answer hides no node that has left.
func TestPurgeOfANodeThatLeftWithAPmxcfsDown(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("nodes/n9/pve-ssl.pem", "a certificate")
	v := w.View(t)
	v.Nodes[1].Facts.PVE = &node.PVE{}
	_, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n9"}, Purge: true}, v)
	ps := problem.ProblemsOf(err)
	if len(ps) == 0 || slices.ContainsFunc(ps, func(p problem.Problem) bool { return p.Code != problem.CodePmxcfs }) {
		t.Errorf("got %v", err)
	}
}

// A guest that came after the plan was made is not lost either, nor is what
// another has changed; the node is out all the same.
func TestPurgeRefusesWhatHasChanged(t *testing.T) {
	for name, change := range map[string]func(*clustertest.World){
		"a guest": func(w *clustertest.World) { w.Machine("n1").SetShared("nodes/n3/lxc/200.conf", "cores: 4") },
		"a file":  func(w *clustertest.World) { w.Machine("n1").SetShared("storage.cfg", "dir: local\n\tpath /srv\n") },
	} {
		t.Run(name, func(t *testing.T) {
			w := left(t)
			p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, w.View(t))
			if err != nil {
				t.Fatal(err)
			}
			change(w)
			var told []string
			x := w.Executor()
			x.Report = progresstest.Warnings(&told)
			if err := x.Run(t.Context(), p, w.Nodes()); err != nil {
				t.Fatal(err)
			}
			if w.Machine("n1").Shared("nodes/n3/pve-ssl.pem") == "" || len(told) != 1 {
				t.Errorf("warned of %q", told)
			}
			w.Published(t, "n1", "n2", "n4")
		})
	}
}

// A key that another node logs in with, or shows, too is not taken away from it.
func TestPurgeLeavesKeysThatOthersHave(t *testing.T) {
	w := left(t)
	const hosts, keys = "n1 ssh-rsa K3\nn3 ssh-rsa K3\n10.0.0.1 ssh-rsa K3\n", "ssh-rsa A3 root@n3\n"
	w.Machine("n1").SetShared("priv/known_hosts", hosts)
	w.Machine("n1").SetShared("priv/authorized_keys", keys)
	v := w.View(t)
	v.Nodes[1].Facts.PVE.Key = "A3"
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, v)
	w.MustRun(t, p, err)
	if !slices.ContainsFunc(p.Notes, func(p problem.Problem) bool { return p.Harm == "login:n3" }) {
		t.Errorf("the shared key is no harm: %v", p.Notes)
	}
	if got := w.Machine("n1").Shared("priv/known_hosts"); got != "n1 ssh-rsa K3\n10.0.0.1 ssh-rsa K3\n" {
		t.Errorf("known_hosts: %q", got)
	}
	if got := w.Machine("n1").Shared("priv/authorized_keys"); got != keys {
		t.Errorf("authorized_keys: %q", got)
	}
}

func TestPurgeRemovesTheNodesKeyWhateverItsComment(t *testing.T) {
	w := left(t)
	const others = "ssh-rsa A1\n"
	w.Machine("n1").SetShared("priv/authorized_keys", others+"ssh-rsa A3\nssh-rsa A3 root on n3\n")
	v := w.View(t)
	v.Nodes[2].Facts.PVE.Key = "A3"
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, v)
	w.MustRun(t, p, err)
	if got := w.Machine("n1").Shared("priv/authorized_keys"); got != others {
		t.Errorf("authorized_keys: %q", got)
	}
}

func TestPurgeIsForProxmoxVE(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 3)
	_, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Purge: true}, w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeBadOption {
		t.Errorf("got %v", err)
	}
	w = clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("nodes/n9/pve-ssl.pem", "a certificate")
	_, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n9"}}, w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) == 0 || ps[0].Code != problem.CodeNoSuchNode || !strings.Contains(ps[0].Remedy.String(), "clusterctl delnode --purge n9") {
		t.Errorf("got %v", err)
	}
}
