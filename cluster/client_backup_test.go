package cluster_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/format/backupfile"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
	"clusterctl/test/sim"
)

// scriptedNode is a simulated machine with answers for the scripts that read it, by their entry points.
type scriptedNode struct {
	node.Node
	answers map[string]string
}

func (n scriptedNode) RunScript(_ context.Context, c ssh.Command) ([]byte, error) {
	if c.Args[0] == "print_pve" {
		return []byte(n.answers[c.Args[0]]), nil
	}
	return []byte(nodetest.EmptySections("packages") + n.answers[c.Args[0]] + nodetest.Section("end", 0, "")), nil
}

func scriptedClient(w *clustertest.World, answers func(name string) map[string]string) *cluster.Client {
	dial := func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		n, err := w.Admin.Connect(ctx, target)
		if err != nil || answers == nil {
			return n, err
		}
		return scriptedNode{n, answers(target.Name)}, nil
	}
	return &cluster.Client{Connector: &connect.Connector{Connect: dial}, SkipReachTest: true}
}

func TestBackupHasTheNewestCIBAndWarnsOfADeadNode(t *testing.T) {
	w := clustertest.NewWorld("n1", "n2", "n3")
	if err := w.Admin.Run(t.Context(), sim.Create("n1", "n2", "n3")); err != nil {
		t.Fatal(err)
	}
	for _, m := range w.Machines() {
		m.Pace()
	}
	w.Lose("n3")
	before := w.State()
	c := scriptedClient(w, func(name string) map[string]string {
		epoch := map[string]int{"n1": 9, "n2": 10}[name]
		cib := fmt.Sprintf(`<cib epoch="%d"><configuration><crm_config/></configuration><status><node_state/></status></cib>`, epoch)
		hosts := base64.StdEncoding.EncodeToString([]byte("of " + name))
		return map[string]string{"put_files": nodetest.Section("cib", 0, cib) + nodetest.Section("/etc/hosts", 0, hosts)}
	})
	archive, warnings, err := c.Backup(t.Context(), []node.PlanNode{{Name: "n1"}})
	if err != nil || !warnings.HasCode(problem.CodeOffline, "n3") {
		t.Fatalf("%v; warnings: %v", err, warnings)
	}
	a, _ := backupfile.Parse(archive)
	want := map[string][]byte{
		"corosync.conf":      []byte(w.Machine("n1").File(node.ConfPath)),
		"cib.xml":            []byte(`<cib epoch="10"><configuration><crm_config/></configuration><status/></cib>`),
		"nodes/n1/etc/hosts": []byte("of n1"), "nodes/n2/etc/hosts": []byte("of n2"),
	}
	if diff := cmp.Diff(want, a.Files) + cmp.Diff(before, w.State()); diff != "" {
		t.Error(diff)
	}
	if dead := a.NodeByID(3); dead.Hostname != "" || dead.Links[1].String() != "10.0.1.3/24" {
		t.Errorf("n3 is %+v", dead)
	}
}

// unqueriedNode is a node on which corosync runs, but its tools time out.
type unqueriedNode struct {
	scriptedNode
	runtime *node.Runtime
}

func (n unqueriedNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.scriptedNode.Facts(ctx, names)
	if err != nil {
		return nil, err
	}
	f.Runtime = n.runtime
	return f, nil
}

func TestBackupDoesNotTakeUnknownQuorumForLost(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	timedOut := clustertest.TimedOutRuntime(t)
	c := &cluster.Client{Connector: &connect.Connector{Connect: func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		n, err := w.Admin.Connect(ctx, target)
		return unqueriedNode{scriptedNode{Node: n}, timedOut}, err
	}}}

	_, warnings, err := c.Backup(t.Context(), fromN1)
	if err != nil || !warnings.HasCode(problem.CodeNoAnswer, "") || !warnings.HasCode(problem.CodeNoAnswer, "n1") || warnings.HasCode(problem.CodeNotQuorate, "") {
		t.Errorf("%v; warnings: %v", err, warnings)
	}
}

// backupOf returns a backup of n1, n2 and n3. Their addresses on link 0 end with 11, 12 and 13, and no machine is in link 1.
func backupOf(t *testing.T, quorum string, files map[string]string, usesSBD bool) []byte {
	t.Helper()
	m := backupfile.Manifest{Cluster: "prod", HighestID: 8, HighestVersion: 20, Enabled: []string{"corosync"}}
	conf := "totem {\nversion: 2\ncluster_name: prod\nconfig_version: 5\nsecauth: on\nkeyfile: /root/key\n}\nnodelist {\n"
	for id := uint32(1); id <= 3; id++ {
		name, links := fmt.Sprint("n", id), map[int]netip.Prefix{}
		conf += fmt.Sprintf("node {\nname: %s\nnodeid: %d\nquorum_votes: 1\n", name, id)
		for link, network := range []int{0, 9} {
			links[link] = netip.MustParsePrefix(fmt.Sprintf("10.0.%d.1%d/24", network, id))
			conf += fmt.Sprintf("ring%d_addr: %s\n", link, links[link].Addr())
		}
		conf += "}\n"
		m.Nodes = append(m.Nodes, backupfile.Node{Name: name, Hostname: name, ID: id, Links: links, UsesSBD: usesSBD})
	}
	all := map[string][]byte{"corosync.conf": []byte(conf + "}\nquorum {\nprovider: corosync_votequorum\n" + quorum + "}\n")}
	for name, text := range files {
		all[name] = []byte(text)
	}
	archive, err := backupfile.Marshal(m, all)
	if err != nil {
		t.Fatal(err)
	}
	return archive
}

// parkedN4 ends the quorum section of backupOf, and adds a parked node.
const parkedN4 = "}\nclusterctl_parked {\nnode {\nname: n4\nnodeid: 4\nring0_addr: 10.0.0.14\n}\n"

func restore(t *testing.T, c *cluster.Client, archive []byte, nodes ...string) (*cluster.Task, error) {
	specs, _ := machine.ParseNodes(nodes)
	return c.Restore(t.Context(), cluster.RestoreSpec{Archive: archive, Nodes: specs})
}

func TestRestoreAdaptsCorosyncConf(t *testing.T) {
	device := func(host string) string { return "device {\nmodel: net\nvotes: 1\nnet {\nhost: " + host + "\n}\n}\n" }
	for name, c := range map[string]struct {
		quorum     string
		nodes      []string
		has, lacks []string
		says       string
	}{
		"addresses in the old network": {
			has: []string{"ring0_addr: 10.0.0.2\n", "config_version: 21"}, lacks: []string{"ring1_addr", "keyfile"},
			says: "link 1 will not be restored",
		},
		"two of three": {
			quorum: "expected_votes: 3\n", nodes: []string{"n1,link1=10.0.2.1", "n3,link1=10.0.2.3"},
			has: []string{"ring1_addr: 10.0.2.3"}, lacks: []string{"n2", "expected_votes", "two_node"},
			says: "n2: the node will not be restored, because it was not specified",
		},
		"the arbiter answers": {quorum: device("q1"), nodes: []string{"n1", "n2"}, has: []string{"host: q1"}, lacks: []string{"two_node"}},
		"the arbiter is gone": {
			quorum: device("q2"), nodes: []string{"n1", "n2"}, lacks: []string{"device", "two_node"},
			says: "the quorum device will not be restored",
		},
		"a parked node": {
			quorum: parkedN4, lacks: []string{"parked"}, says: "n4: the node will not be restored, because it was parked",
		},
		"one node": {quorum: device("q1"), nodes: []string{"n2"}, lacks: []string{"device", "two_node"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.NewWorld("n1", "n2", "n3")
			task, err := restore(t, scriptedClient(w, nil), backupOf(t, c.quorum, nil, false), c.nodes...)
			if err != nil || !strings.Contains(task.Plan.Notes.Error(), c.says) {
				t.Fatalf("%v; %+v", err, task.Plan)
			}
			m := w.Machine(task.Plan.Nodes[0].Name)
			for _, text := range append(c.has, c.lacks...) {
				if strings.Contains(m.Running(), text) != strings.Contains(strings.Join(c.has, "|"), text) {
					t.Errorf("wrong about %q:\n%s", text, m.Running())
				}
			}
			if used := m.Facts().IDs; used.Highest != 8 || !m.Runtime().Quorum.Quorate {
				t.Errorf("used ids: %+v, quorum: %+v", used, m.Runtime().Quorum)
			}
		})
	}
}

func TestRestoreRefusesAndChangesNothing(t *testing.T) {
	const cib = `<cib><configuration><crm_config/></configuration></cib>`
	virtualize := func(w *clustertest.World) {
		for _, m := range w.Machines() {
			m.Virtualize()
		}
	}
	for name, c := range map[string]struct {
		files   map[string]string
		nodes   []string
		arrange func(*clustertest.World)
		want    string
	}{
		"an old node answers": {nodes: []string{"n1", "n2"}, want: "n3: this machine is up and still belongs to cluster prod",
			arrange: func(w *clustertest.World) { w.Admin.Run(t.Context(), sim.Create("n3")) }},
		"a link on one node": {nodes: []string{"n1,link1=10.0.1.1", "n2"}, want: "link 1 is specified for n1 but not for n2"},
		"no vote":            {nodes: []string{"n1,votes=0"}, want: "no node has a vote"},
		"no Pacemaker":       {files: map[string]string{"cib.xml": cib}, want: "n1: Pacemaker is not installed, but the backed-up"},
		"no Proxmox VE":      {files: map[string]string{"pve/user.cfg": ""}, want: "Install Proxmox VE on the node"},
		"Proxmox VE":         {arrange: virtualize, want: "Proxmox VE is installed, but the backup is not"},
		"guests": {files: map[string]string{"pve/user.cfg": ""}, want: "n1: the configuration of the node's guests would be lost",
			arrange: func(w *clustertest.World) {
				virtualize(w)
				w.Machine("n1").SetShared("nodes/n1/lxc/100.conf", "arch: amd64")
			}},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.NewWorld("n1", "n2", "n3")
			if c.arrange != nil {
				c.arrange(w)
			}
			before := w.State()
			_, err := restore(t, scriptedClient(w, nil), backupOf(t, "", c.files, false), c.nodes...)
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if diff := cmp.Diff(before, w.State()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestRestoreChecksTheDevicesOfSBD(t *testing.T) {
	archive := backupOf(t, "", map[string]string{"nodes/n1/etc/default/sbd": "SBD_DEVICE=/dev/sdx\n"}, true)
	watchdog, disk := nodetest.Section("answer:0", 0, ""), func(header string) string {
		return nodetest.Section("answer:1", 0, base64.StdEncoding.EncodeToString([]byte(header)))
	}
	for answer, want := range map[string]string{
		disk("SBD_SBD_"):            "watchdog device /dev/watchdog does not exist",
		watchdog:                    "sbd disk /dev/sdx does not exist",
		watchdog + disk("\x00\x00"): "/dev/sdx has no sbd header",
		watchdog + disk("SBD_SBD_"): "<nil>",
	} {
		w := clustertest.NewWorld("n1")
		w.Machine("n1").Sbd()
		w.Machine("n1").Stop("sbd")
		c := scriptedClient(w, func(string) map[string]string { return map[string]string{"look_at_new_node": answer} })
		if _, err := restore(t, c, archive, "n1"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if isRestored := w.Machine("n1").Enabled("sbd") && w.Machine("n1").File("/etc/sysconfig/sbd") != ""; isRestored != (want == "<nil>") {
			t.Errorf("%s: sbd is restored: %v", want, isRestored)
		}
	}
}

func TestRestoreLooksForNodesThatWereParked(t *testing.T) {
	w := clustertest.NewWorld("n1", "n2", "n3", "n4")
	w.Admin.Run(t.Context(), sim.Create("n4"))
	_, err := restore(t, scriptedClient(w, nil), backupOf(t, parkedN4, nil, false))
	if !problem.ProblemsOf(err).HasCode(problem.CodeExists, "n4") {
		t.Errorf("got %v", err)
	}
}

func TestRestoreOfProxmoxVEStartsNoGuestAndLocksOldNodesOut(t *testing.T) {
	w := clustertest.NewWorld("n1", "n2")
	for _, m := range w.Machines() {
		m.Virtualize()
		m.SetShared("priv/authorized_keys", "ssh-rsa AAAAnew root@"+m.Name()+"\nssh-ed25519 AAAAadmin laptop\n")
	}
	c := scriptedClient(w, nil)
	c.Accept = []string{"two-node"} // HA is in use
	task, err := restore(t, c, backupOf(t, parkedN4, map[string]string{
		"pve/priv/authorized_keys":          "a root@n4\nssh-rsa AAAAold root@n3\nssh-rsa AAAArenamed root@pve\nssh-ed25519 AAAAadmin laptop\n",
		"nodes/n1/root/.ssh/id_rsa.pub":     "ssh-rsa AAAArenamed root@pve\n",
		"pve/nodes/n2/lxc/200.conf":         "lock: backup\nonboot: 1\n\n[snapshot]\nonboot: 1\n",
		"pve/nodes/n2/lxc/201.conf":         "arch: amd64\nlock: migrate\n",
		"pve/nodes/n2/qemu-server/202.conf": "lock: suspended\n",
		"pve/firewall/cluster.fw":           "[OPTIONS]\n\nenable: 1\n",
		"pve/nodes/n3/qemu-server/300.conf": "onboot: 1\n",
		"pve/ha/resources.cfg":              "ct: 200\n", "pve/ha/manager_status": "{}",
		"pve/cluster-id": "0123\n",
	}, false), "n1", "n2")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"priv/authorized_keys":  "ssh-ed25519 AAAAadmin laptop\nssh-rsa AAAAnew root@n1\nssh-rsa AAAAnew root@n2\n",
		"nodes/n2/lxc/200.conf": "onboot: 0\n\n[snapshot]\nonboot: 1\n",
		"nodes/n2/lxc/201.conf": "arch: amd64\n", "nodes/n2/qemu-server/202.conf": "lock: suspended\n",
		"ha/resources.cfg": "", "ha/manager_status": "", "ha/resources.cfg.restored": "ct: 200\n",
		"cluster-id": "",
	} {
		if got := w.Machine("n2").Shared(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	for _, text := range []string{
		"for id in 200; do pct set $id --onboot 1; done", "/etc/pve/nodes/n3 do not belong to any node", "pvesh set /cluster/firewall/options --enable 1",
	} {
		if !strings.Contains(task.Plan.Notes.Error(), text) {
			t.Errorf("the notes lack %q:\n%v", text, task.Plan.Notes)
		}
	}
}
