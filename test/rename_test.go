//go:build linux && node

package test

import (
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

//suite:containers 45s
//suite:runs rename
func TestNodeRenameWithoutARestart(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1})
	s.must(cli.ExitOK, s.create()...)
	s.must(cli.ExitOK, "conf", "set", "nodelist.node[n2].ring0_addr", "n2", "--restart", "--yes") // as pcs writes it
	const state = "uname -n; cat /etc/hostname /etc/hosts; grep -v config_version /etc/corosync/corosync.conf; pidof corosync"
	before, pid := s.readEach(state), s.on("n2", "pidof corosync | tr -d '\n'")

	s.killAt("n2", "do swap-1", "rename", "n2", "db2", "--yes")
	s.shows(cli.ExitOK, "op", "undo", "--yes")
	for name, is := range s.readEach(state) {
		if is != before[name] {
			t.Errorf("%s was:\n%s\nand is:\n%s", name, before[name], is)
		}
	}

	s.killAt("n2", "do hostname", "rename", "n2", "db2", "--yes")
	s.shows(cli.ExitOK, "op", "resume")
	s.hasOutput("n2", "uname -n; cat /etc/hostname; pidof corosync", "db2 db2 "+pid)
	s.onEach("getent hosts db2 && ! grep -w n2 /etc/hosts /etc/corosync/corosync.conf")
	s.mentions(s.shows(cli.ExitOK, "rename", "n2", "db2", "--yes"), "the node is already named db2")

	s.on("n3", "hostname db3")
	s.mentions(s.ctl("doctor"), "rename n3 db3")
	s.shows(cli.ExitOK, "rename", "n3", "db3", "--yes")
	s.hasOutput("n3", "cat /etc/hostname", "db3")
	saved := readFile(t, filepath.Join(s.home, ".config/clusterctl/prod.ssh_config"))
	if !strings.Contains(saved, "Host db2\n") || !strings.Contains(saved, "Host db3\n") || strings.Contains(saved, "Host n2") {
		t.Errorf("the saved cluster is:\n%s", saved)
	}
	s.must(cli.ExitOK, "restart", "db2")
	if nodes := s.goodStatus().Nodes; nodes[1].Name != "db2" || nodes[2].Name != "db3" {
		t.Errorf("the nodes are %+v", nodes)
	}
}

// Two devices fence n3 together. One knows it by its name, and the other by the number of its plug.
const namesInCIB = `set -e
pcs stonith create byname fence_plug pcmk_host_list='n1 n2 n3' --force
pcs stonith create pdu fence_plug pcmk_host_map='n1:1;n2:2;n3:3' --force
pcs stonith level add 1 n3 byname pdu
crm_attribute --type nodes --node n3 --name rack --update 7
crm_resource --resource app --set-parameter node_list --parameter-value 'n1 n3'
crm_resource --wait`

//suite:containers 165s
func TestNodeRenameWithFencing(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	s.each(func(n *lab.Node) error {
		return n.WriteFile("/usr/sbin/fence_plug", []byte(readFile(t, testdata+"pacemaker/fence_plug")), 0o755)
	})
	s.mentions(s.shows(cli.ExitFailed, "rename", "n3", "db3", "--yes"), "fence device fence looks up plugs by node name")
	s.on("n1", "crm_resource --delete --resource fence --resource-type primitive\n"+namesInCIB)
	// A name in a parameter is only a warning if the agent reads no OCF_RESKEY variable.
	s.onEach(`sed -i 's/${OCF_RESKEY_CRM_meta_on_node:-$(uname -n)}/$(uname -n)/' /usr/lib/ocf/resource.d/lab/Note`)
	s.on("n2", "echo 'resource r0 { on n3 { } }' >/etc/drbd.conf")
	s.mentions(s.shows(cli.ExitOK, "rename", "n3", "db3", "--dry-run"), "/etc/drbd.conf", "node_list")
	const configuration = "cibadmin -Q -o resources; cibadmin -Q -o constraints; cibadmin -Q -o fencing-topology; crm_node -l | sort"
	run := func(name string, test func(*site)) {
		t.Run(name, func(t *testing.T) { test(s.in(t)) })
	}
	run("killed and undone", func(s *site) {
		before := s.on("n1", configuration)
		s.killAt("n3", "do pace-3", "rename", "n3", "db3", "--yes")
		s.shows(cli.ExitOK, "op", "undo", "--yes")
		s.hasOutput("n1", configuration, strings.Join(strings.Fields(before), " "))
		s.hasOutput("n3", "uname -n; crm_node -n; crm_resource --wait; ls /run/note-*", "n3 n3 /run/note-app /run/note-db")
	})
	run("killed and resumed", func(s *site) {
		s.killAt("n3", "do stop-3", "rename", "n3", "db3", "--yes")
		s.shows(cli.ExitOK, "op", "resume")
		s.hasOutput("n3", "uname -n; crm_node -n; crm_resource --wait; ls /run/note-*", "db3 db3 /run/note-app /run/note-db")
		s.hasOutput("n1", "crm_attribute --type nodes --node db3 --name rack --query --quiet", "7")
		for _, name := range s.names() {
			s.hasOutput(name, "crm_node -l | sort", "1 n1 member 2 n2 member 3 db3 member")
		}
		s.checkUnharmed()
		s.shows(cli.ExitOK, "doctor")
	})
	run("pcs works", func(s *site) {
		s.t.Log(s.on("n1", "pcs status --full; pcs constraint; pcs stonith config; pcs cluster sync"))
		s.hasOutput("n2", "pcs status pcsd | sort", "db3: Online n1: Online n2: Online")
	})
	run("a rename by hand is finished", func(s *site) {
		s.on("n1", "pcs constraint location app avoids n2")
		s.on("n2", "hostname db2")
		s.mentions(s.shows(cli.ExitOK, "conf", "set", "nodelist.node[n2].name", "db2", "--restart", "--dry-run"), "rename n2 db2")
		s.shows(cli.ExitOK, "rename", "n2", "db2", "--yes")
		s.on("n1", `cibadmin --modify --xml-text '<rsc_location id="location-app-n2--INFINITY" node="n2"/>'`)
		s.mentions(s.ctl("doctor"), "n2 is not a cluster node")
		s.shows(cli.ExitOK, "rename", "n2", "db2", "--yes")
		s.hasOutput("n1", `cibadmin -Q -o constraints | grep -c 'node="db2"'`, "1")
		s.checkUnharmed()
	})
	run("the node is fenced at its old plugs", func(s *site) {
		s.on("n3", "systemctl kill -s KILL pacemaker corosync; systemctl stop pacemaker corosync")
		s.await("both devices have switched", func() bool { return len(s.fenced("n1", "n2")) >= 2 })
		s.hasOutput("n1", "echo "+strings.Join(s.fenced("n1", "n2"), " ")+" | xargs -n 1 | sort -u", "3 n3")
	})
}

// Each file means n3. The agent also has the name built in, where no search finds it.
const namesInFiles = `set -e
echo 'n3:/srv /mnt nfs noauto' | tee -a /etc/fstab >/etc/fstab.bak
echo '/srv n3(rw)' >/etc/exports
echo 'peer = n3 password=hunter2' >/srv/app.conf
echo '# n3' >/etc/commented
printf '[Service]\nExecStart=/usr/local/bin/setup\n' >/etc/systemd/system/setup.service
echo 'cp /root/hosts /etc/hosts' >/usr/local/bin/setup
crm_resource --resource app --set-parameter config --parameter-value /srv/app.conf
crm_resource --wait
sed -i '2i [ "$1:$(uname -n)" != start:db3 ] || exit 6' /usr/lib/ocf/resource.d/lab/Note`

//suite:containers 175s
func TestNodeRenameSearchesAndProves(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	s.on("n3", "crm_resource --resource fence --set-parameter pcmk_host_list --parameter-value 'n1 n2 n3'\n"+namesInFiles)
	refusal := s.shows(cli.ExitFailed, "rename", "n3", "db3", "--yes")
	s.mentions(refusal, "name-in-use:/etc/fstab", "name-in-use:/etc/exports", "name-in-use:/srv/app.conf", "name-at-boot:/usr/local/bin/setup")
	if strings.Count(refusal.err, "add --accept ") != 4 || strings.Contains(refusal.err, "hunter2") {
		t.Errorf("it says too much:\n%s", refusal.err)
	}

	s.on("n3", "sed -i s/n3/10.99.10.13/ /etc/fstab; echo '/srv n3(rw) db3(rw)' >/etc/exports; rm /usr/local/bin/setup")
	dryRun := s.command(t.Context(), "rename", "n3", "db3", "--dry-run")
	dryRun.Env = append(dryRun.Env, "CLUSTERCTL_ACCEPT=typo,name-in-use")
	if out, err := dryRun.CombinedOutput(); err != nil || !strings.Contains(string(out), "--accept typo does not match any reported risk") {
		t.Errorf("%v:\n%s", err, out)
	}
	rename := []string{"rename", "n3", "db3", "--yes", "--accept", "name-in-use:/srv/app.conf"}
	failed := s.shows(cli.ExitFailed, rename...)
	failed.err = strings.ToLower(failed.err) // Pacemaker 3 starts its reasons with a capital letter
	s.mentions(failed, "the start operation for app failed on db3 (not configured)")
	s.hasOutput("n3", "uname -n; crm_node -n; ls /run/note-*", "n3 n3 /run/note-app /run/note-db")
	s.onEach("getent hosts n3 && ! grep db3 /etc/hosts")

	s.on("n3", "sed -i 2d /usr/lib/ocf/resource.d/lab/Note")
	s.on("n3", `sed -i '2i [ "$1" != monitor -o ! -e /run/note-app ] || getent hosts n3 || exit 1' /usr/lib/ocf/resource.d/lab/Note`)
	s.mentions(s.shows(cli.ExitFailed, rename...), "after the change")
	s.hasOutput("n3", "uname -n; crm_node -n; ls /run/note-*", "n3 n3 /run/note-app /run/note-db")
	s.onEach("getent hosts n3 && ! grep db3 /etc/hosts")

	s.on("n3", "sed -i 2d /usr/lib/ocf/resource.d/lab/Note")
	s.killAt("n3", "do undrain-3", rename...)
	resumed := s.shows(cli.ExitOK, "op", "resume")
	s.mentions(resumed, "/etc/exports:1 on db3 still refers to n3", "/srv/app.conf:1 on db3 still refers to n3")
	if strings.Count(resumed.err, "still refers to") != 2 {
		t.Errorf("it lists too much:\n%s", resumed.err)
	}
	s.checkUnharmed()
}
