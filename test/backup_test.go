//go:build linux && node

package test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// A cluster with a quorum device comes back in another network, although its arbiter was wiped too.
//
//suite:containers 25s
//suite:runs backup, restore
func TestNodeBackupAndRestore(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 2, Links: 2, Arbiter: true})
	s.must(cli.ExitOK, "create", "prod", "n1", "n2", "--token", "1000", "--link", s.Net(0).String())
	s.must(cli.ExitOK, "qdevice", "add", "q1")
	before, oldConf, oldKey := s.state(), s.on("n1", "cat /etc/corosync/corosync.conf"), s.on("n1", "cat /etc/corosync/authkey")
	s.backUp()
	s.on("n2", "mkdir -p /etc/booth && touch '/etc/booth/a b' '/etc/booth/c d'")
	file := s.backUp("/etc/booth/a b was not backed up", "/etc/booth/c d was not backed up")
	if now := s.state(); now["n1"] != before["n1"] || now["n2"] != before["n2"] {
		t.Errorf("backup has changed the nodes from %v to %v", before, now)
	}
	dir := s.unpack(file)
	for name, want := range map[string]string{
		"corosync.conf": oldConf, "nodes/n2/etc/corosync/authkey": oldKey, "nodes/n1/etc/hosts": s.on("n1", "cat /etc/hosts"),
	} {
		if readFile(t, filepath.Join(dir, name)) != want {
			t.Errorf("%s in the backup differs from the file on the node", name)
		}
	}

	s.mentions(s.must(cli.ExitFailed, "--yes", "restore", file), "still belongs to cluster prod")
	s.try(s.Part("n1").Reset(t.Context()))
	s.mentions(s.must(cli.ExitFailed, "--yes", "restore", file, "n1"), "n2: this machine is up and still belongs to cluster prod")

	s.try(s.Reset(t.Context()))
	if got := s.on("q1", "corosync-qnetd-tool -l; ls /var/lib/clusterctl 2>/dev/null; true"); strings.Contains(got, "prod") {
		t.Fatalf("the arbiter is not wiped: %s", got)
	}
	restore := []string{"--yes", "restore", file}
	for _, n := range s.Nodes() {
		restore = append(restore, n.Name()+",link0="+n.Addr(1).String())
	}
	t.Log(s.must(cli.ExitOK, restore...))
	s.goodStatus()
	s.must(cli.ExitOK, "qdevice", "status")
	want := strings.NewReplacer("10.99.10.", "10.99.11.").Replace(oldConf)
	if got := s.on("n2", "cat /etc/corosync/corosync.conf"); withoutVersionLine(got) != withoutVersionLine(want) {
		t.Errorf("corosync.conf is\n%s\nwant\n%s", got, want)
	}
	if s.on("n1", "cat /etc/corosync/authkey") == oldKey {
		t.Error("the cluster has its old key")
	}
}

func withoutVersionLine(conf string) string {
	before, rest, _ := strings.Cut(conf, "config_version:")
	_, after, _ := strings.Cut(rest, "\n")
	return before + after
}

// A cluster that pcs has made is wiped. Its restore fails once and is rolled back; then it is killed and resumed.
//
//suite:containers 180s
func TestNodeRestorePacemaker(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	const password, configuration = "a-password-of-a-fence-device", "cibadmin --query --scope configuration"
	s.on("n1", "crm_resource --resource fence --set-parameter passwd --parameter-value "+password+
		" && crm_attribute --node n2 --name rack --update 7 && crm_resource --wait")
	s.onEach(notingSBD + "\n" + asPCSLeavesIt)
	const files = "cat /etc/default/sbd /etc/corosync/uidgid.d/*; sha256sum /etc/pacemaker/authkey; " +
		"systemctl is-enabled sbd corosync pacemaker; true"
	oldCIB, oldFiles := s.on("n1", configuration), s.readEach(files)
	agents := map[string]string{}
	for _, path := range []string{"/usr/sbin/fence_note", "/usr/lib/ocf/resource.d/lab/Note"} {
		agents[path] = s.on("n1", "cat "+path)
	}
	file := s.backUp()
	if cib := readFile(t, s.unpack(file)+"/cib.xml"); !strings.Contains(cib, password) || strings.Contains(cib, "node_state") {
		t.Errorf("the CIB in the backup:\n%s", cib)
	}

	s.try(s.Reset(t.Context()))
	s.onEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker; touch /var/log/fenced /var/log/resources\n" + notingSBD)
	s.each(func(n *lab.Node) error {
		return n.WriteFile("/usr/sbin/fence_note", []byte(agents["/usr/sbin/fence_note"]), 0o755)
	})
	for _, name := range []string{"n1", "n3"} { // n2 lacks the agent, so its probes fail
		s.try(s.Node(name).WriteFile("/usr/lib/ocf/resource.d/lab/Note", []byte(agents["/usr/lib/ocf/resource.d/lab/Note"]), 0o755))
	}
	t.Log(s.must(cli.ExitOK, "restore", file, "--dry-run"))

	const state = `find /etc/pacemaker /etc/corosync /etc/default/sbd* /var/lib/pacemaker/cib* -type f -exec stat -c '%n %a %U' {} + \
  -exec sha256sum {} + | sort; systemctl is-enabled sbd corosync pacemaker; systemctl is-active corosync pacemaker; true`
	const secrets = "grep -rl " + password + " /var/lib/clusterctl /var/log/journal /run/clusterctl.* /tmp 2>/dev/null; true"
	fresh := s.readEach(state)
	s.on("n3", `printf '#!/bin/sh\necho too new >&2; exit 1\n' >/usr/local/bin/cibadmin && chmod 755 /usr/local/bin/cibadmin`)
	r := s.ctl("--yes", "restore", file)
	s.mentions(r, "cannot read the CIB", "were rolled back")
	if diff := cmp.Diff(fresh, s.readEach(state)); diff != "" {
		t.Errorf("after the rollback (-before +after):\n%s", diff)
	}

	const slowCheck = "#!/bin/sh\nuntil [ -e /run/struck ]; do touch /run/checking; sleep 0.1; done\n"
	s.try(s.Node("n3").WriteFile("/usr/local/bin/cibadmin", []byte(slowCheck), 0o755))
	s.midway("n3", func() error {
		s.await("the CIB is being restored", func() bool { return s.on("n3", "ls /run/checking 2>/dev/null; true") != "" })
		return nil
	}, []os.Signal{os.Kill}, "--yes", "restore", file)
	s.onEach("flock /var/lib/clusterctl/lock rm -f /usr/local/bin/cibadmin")
	if got := s.on("n1", secrets); !strings.Contains(got, "/blobs/") {
		t.Errorf("the open journal lacks the CIB: %q", got)
	}
	if got := s.on("n1", "runuser -u hacluster -- sh -c 'cat /var/lib/clusterctl/op/*/blobs/* 2>/dev/null'; true"); got != "" {
		t.Error("another user can read the journal")
	}
	resumed := s.elsewhere().must(cli.ExitOK, "-H", "n3", "--yes", "op", "resume")
	t.Log(resumed)
	const start = "crm_resource --cleanup && crm_attribute --name maintenance-mode --delete"
	s.mentions(resumed, start)
	if strings.Contains(r.String()+resumed.String(), password) {
		t.Error("the output has the password")
	}
	for name, found := range s.readEach(secrets) {
		if found != "" {
			t.Errorf("%s keeps the password in %s", name, found)
		}
	}
	if log := s.resourceLog(); len(log) > 0 {
		t.Errorf("resources have run: %q", log)
	}
	if diff := cmp.Diff(oldFiles, s.readEach(files)); diff != "" {
		t.Errorf("(-old +restored):\n%s", diff)
	}
	const announced = `<nvpair id="cib-bootstrap-options-maintenance-mode" name="maintenance-mode" value="true"/>`
	if diff := cmp.Diff(oldCIB, regexp.MustCompile(" *"+announced+"\n").ReplaceAllString(s.on("n2", configuration), "")); diff != "" {
		t.Errorf("the CIB's configuration (-old +restored):\n%s", diff)
	}

	s.on("n1", start)
	s.await("both resources run", func() bool { return len(s.resourceLog()) >= 2 })
	s.checkUnharmed()
}

// One of three nodes has no successor, and the machines of the others have no corosync.
//
//suite:containers 50s
func TestNodeRestoreOnBareMachines(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Bare: true})
	s.must(cli.ExitOK, append(s.create(), "--prepare")...)
	file := s.backUp()
	s.try(s.Reset(t.Context()))
	r := s.must(cli.ExitOK, "--yes", "restore", file, "n1", "n3", "--prepare")
	t.Log(r)
	s.mentions(r, "n2: the node will not be restored")
	if st := s.goodStatus(); len(st.Nodes) != 2 || st.Nodes[1].ID != 3 {
		t.Errorf("nodes: %+v", st.Nodes)
	}
}
