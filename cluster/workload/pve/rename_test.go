package pve_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/test/clustertest"
)

func TestARenameReplacesOnlyNamesOfNodes(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	for file, text := range map[string]string{ // @ is the name
		"storage.cfg":           "dir: n2\n\tpath /n2\n\tnodes n1,@,n22\n",
		"ha/rules.cfg":          "node-affinity: a\n\tnodes @:2,n1:1\n\tcomment nodes n2\n",
		"replication.cfg":       "local: 100-0\n\ttarget @\n\nlocal: 101-0\n\tsource @\n",
		"jobs.cfg":              "vzdump: a\n\tnode @\n\tstorage n2\n",
		"vzdump.cron":           "0 1 * * * root vzdump --node @ --storage n2\n",
		"mapping/pci.cfg":       "gpu\n\tmap id=1:2,node=@,path=0000:01:00\n\tmap node=n22\n",
		"mapping/directory.cfg": "n2\n\tmap node=@,path=/n2\n",
		"sdn/fabrics.cfg":       "ospf_fabric: n2\n\tarea 0\n\nospf_node: n2_@\n\tip 10.8.0.2\n\nospf_node: n2_n22\n\tip 10.8.0.22\n",
		"sdn/zones.cfg":         "evpn: z\n\texitnodes n1,@\n\texitnodes-primary @\n",
		"user.cfg":              "acl:1:/nodes/@:n2:PVEAuditor:\nacl:1:/pool/n2:a:b:\n",
		"priv/known_hosts":      "@ ssh-rsa AAAA\nn22 ssh-rsa BBBB\n",
	} {
		p := &node.Plan{}
		r := pve.PlanRename(v, p, map[string]string{file: strings.ReplaceAll(text, "@", "n2")}, "n2", "db2")
		if got := string(p.Blobs[r.Move[0].Do.Ops[0].Blob]); got != strings.ReplaceAll(text, "@", "db2") {
			t.Errorf("%s became %q", file, got)
		}
	}
	p := &node.Plan{}
	r := pve.PlanRename(v, p, map[string]string{"storage.cfg": "dir: a\n\tnodes n2,db2\n"}, "n2", "db2")
	if got := string(p.Blobs[r.Move[0].Do.Ops[0].Blob]); got != "dir: a\n\tnodes db2\n" {
		t.Errorf("a list with both names became %q", got)
	}
}

func TestDoctorFindsFormerNames(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("storage.cfg", "dir: fast\n\tnodes n1,old\n")
	w.Machine("n1").SetShared("mapping/usb.cfg", "stick\n\tmap id=1:2,node=old\n")
	w.Machine("n1").SetShared("ha/rules.cfg", "node-affinity: a\n\tnodes old:2\n")
	w.Machine("n1").SetShared(node.PVEAuthorizedKeys, "ssh-rsa AAAAB root@old\n")
	clustertest.WantCause(t, clustertest.Diagnose(w.ExaminedView(t)), problem.CodeLeftover, "",
		"old is not a cluster node, but /etc/pve still refers to it in ha/rules.cfg, mapping/usb.cfg and storage.cfg",
		"rename old NAME\nIf the node has left the cluster, purge it:\n  clusterctl delnode --purge old")

	w.Machine("n1").SetShared("nodes/old/lxc/300.conf", "memory: 512\n")
	v := w.ExaminedView(t)
	v.Nodes[1].Facts.PVE.Key = "AAAAB"
	causes := clustertest.Diagnose(v)
	clustertest.WantCause(t, causes, problem.CodeLeftover, "", "and nodes/old", "rename old n2")
	if len(causes) > 1 {
		t.Errorf("the guest has a second remedy:\n%s", clustertest.Describe(causes))
	}
}

func TestDoctorOffersNoPurgeForAMapping(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("mapping/usb.cfg", "stick\n\tmap id=1:2,node=old\n")
	clustertest.WantCause(t, clustertest.Diagnose(w.ExaminedView(t)), problem.CodeLeftover, "", "in mapping/usb.cfg",
		"If the node has left the cluster, remove its name from the listed files")
}

func TestARenameWarnsOfTheNewHome(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("nodes/n2/lxc/200.conf", "memory: 512\n")
	w.Machine("n1").SetShared("nodes/old/lxc/300.conf", "memory: 512\n")
	v := w.ExaminedView(t)
	for name, c := range map[string]struct {
		from, to    string
		hasFirewall bool
		want        problem.Code
	}{
		"a new directory":           {from: "n2", to: "db2"},
		"that of a former node":     {from: "n2", to: "old", want: problem.CodeLeftover},
		"guests behind a firewall":  {from: "n2", to: "db2", hasFirewall: true, want: problem.CodeGuests},
		"the host name has changed": {from: "old", to: "n2", hasFirewall: true},
	} {
		var ps problem.Problems
		pve.WarnOfNewHome(&ps, v, v.Node("n2"), c.from, c.to, c.hasFirewall)
		if (len(ps) > 0) != (c.want != "") || c.want != "" && !ps.HasCode(c.want, "n2") {
			t.Errorf("%s: want %q, got %v", name, c.want, ps)
		}
	}
}

func TestARenameWaitsForFrozenGuests(t *testing.T) {
	v := clustertest.WithHAGuests(t).ExaminedView(t)
	v.Node("n3").Facts.Units[ha.LrmUnit] = node.Unit{}
	for status, isAwaited := range map[string]bool{
		`"node":"n2","state":"started"`: false,
		`"node":"n2","state":"freeze"`:  true,
		`"node":"old","state":"freeze"`: true,
		`"node":"n3","state":"freeze"`:  false,
	} {
		for _, f := range v.ReachedFacts() {
			f.PVE.Files["ha/manager_status"] = `{"service_status":{"vm:100":{` + status + `}}}`
		}
		var ps problem.Problems
		if pve.CheckUnfrozen(&ps, v, []string{"vm:100"}); (len(ps) > 0) != isAwaited {
			t.Errorf("%s: got %v", status, ps)
		}
	}
}

func TestDoctorOffersRenameForANewHostName(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	v.Nodes[1].Facts.Hostname = "db2.example.com"
	if got := clustertest.Describe(clustertest.Diagnose(v)); !strings.Contains(got, "rename n2 db2") || strings.Contains(got, "conf set") {
		t.Error(got)
	}
}

func TestTheNameOfAParkedNodeIsNoFormerName(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	for _, f := range v.ReachedFacts() {
		f.PVE.Files["storage.cfg"] = "dir: fast\n\tpath /fast\n\tnodes n1,n4\n"
	}
	if len(pve.FindFormerNames(v)) != 1 {
		t.Fatal("n4 is not found")
	}
	record := v.Conf.Root().AddSection(op.ParkedSection).AddSection("node")
	if err := errors.Join(record.Set("name", "n4"), record.Set("nodeid", "4"), record.Set("ring0_addr", "10.0.0.4")); err != nil {
		t.Fatal(err)
	}
	if ps := pve.FindFormerNames(v); len(ps) > 0 {
		t.Error(ps)
	}
}

func TestAPurgeIsOfferedOnlyIfItRemovesSomething(t *testing.T) {
	for nodes, want := range map[string][]string{"n1,n4": {"--purge"}, "n4": {"pvesm remove fast"}} {
		v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
		for _, f := range v.ReachedFacts() {
			f.PVE.Files["storage.cfg"] = "dir: fast\n\tpath /fast\n\tnodes " + nodes + "\n"
			f.PVE.Files["replication.cfg"] = "local: 100-0\n\ttarget n1\n\tsource n4\n"
		}
		commands := fmt.Sprint(pve.FindFormerNames(v)[0].Remedy.Commands())
		for _, command := range []string{"--purge", "pvesm remove fast"} {
			if strings.Contains(commands, command) != slices.Contains(want, command) {
				t.Errorf("storage on %s: got %s, want %q", nodes, commands, want)
			}
		}
	}
}

func TestAGuestThatWasStoppedDuringARunIsNamed(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	for _, f := range v.ReachedFacts() {
		f.PVE.Files["ha/resources.cfg"] = "vm: 100\n\tstate started\n\nvm: 200\n\tstate stopped\n\nvm: 300\n\tstate stopped\n"
	}
	var ps problem.Problems
	ha.WarnOfStoppedSince(&ps, v, []string{"vm:100", "vm:200"})
	if len(ps) != 1 || !strings.Contains(ps[0].Remedy.String(), "ha-manager set vm:200 --state started") {
		t.Errorf("got %+v", ps)
	}
}
