//go:build linux && node

package pacemaker

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// A cluster that pcs has made is wiped. Its restore fails once and is rolled back; then it is killed and resumed.
//
//suite:containers 180s
func TestNodeRestorePacemaker(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	const password, configuration = "a-password-of-a-fence-device", "cibadmin --query --scope configuration"
	s.On("n1", "crm_resource --resource fence --set-parameter passwd --parameter-value "+password+
		" && crm_attribute --node n2 --name rack --update 7 && crm_resource --wait")
	s.OnEach(notingSBD + "\n" + asPCSLeavesIt)
	const files = "cat /etc/default/sbd /etc/corosync/uidgid.d/*; sha256sum /etc/pacemaker/authkey; " +
		"systemctl is-enabled sbd corosync pacemaker; true"
	oldCIB, oldFiles := s.On("n1", configuration), s.ReadEach(files)
	agents := map[string]string{}
	for _, path := range []string{"/usr/sbin/fence_note", "/usr/lib/ocf/resource.d/lab/Note"} {
		agents[path] = s.On("n1", "cat "+path)
	}
	file := s.BackUp()
	if cib := site.ReadFile(t, s.Unpack(file)+"/cib.xml"); !strings.Contains(cib, password) || strings.Contains(cib, "node_state") {
		t.Errorf("the CIB in the backup:\n%s", cib)
	}

	s.Try(s.Reset(t.Context()))
	s.OnEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker; touch /var/log/fenced /var/log/resources\n" + notingSBD)
	s.Each(func(n *lab.Node) error {
		return n.WriteFile("/usr/sbin/fence_note", []byte(agents["/usr/sbin/fence_note"]), 0o755)
	})
	for _, name := range []string{"n1", "n3"} { // n2 lacks the agent, so its probes fail
		s.Try(s.Node(name).WriteFile("/usr/lib/ocf/resource.d/lab/Note", []byte(agents["/usr/lib/ocf/resource.d/lab/Note"]), 0o755))
	}
	t.Log(s.Must(cli.ExitOK, "restore", file, "--dry-run"))

	const state = `find /etc/pacemaker /etc/corosync /etc/default/sbd* /var/lib/pacemaker/cib* -type f -exec stat -c '%n %a %U' {} + \
  -exec sha256sum {} + | sort; systemctl is-enabled sbd corosync pacemaker; systemctl is-active corosync pacemaker; true`
	const secrets = "grep -rl " + password + " /var/lib/clusterctl /var/log/journal /run/clusterctl.* /tmp 2>/dev/null; true"
	fresh := s.ReadEach(state)
	s.On("n3", `printf '#!/bin/sh\necho too new >&2; exit 1\n' >/usr/local/bin/cibadmin && chmod 755 /usr/local/bin/cibadmin`)
	r := s.Ctl("--yes", "restore", file)
	s.Mentions(r, "cannot read the CIB", "were rolled back")
	if diff := cmp.Diff(fresh, s.ReadEach(state)); diff != "" {
		t.Errorf("after the rollback (-before +after):\n%s", diff)
	}

	const slowCheck = "#!/bin/sh\nuntil [ -e /run/struck ]; do touch /run/checking; sleep 0.1; done\n"
	s.Try(s.Node("n3").WriteFile("/usr/local/bin/cibadmin", []byte(slowCheck), 0o755))
	s.Midway("n3", func() error {
		s.Await("the CIB is being restored", func() bool { return s.On("n3", "ls /run/checking 2>/dev/null; true") != "" })
		return nil
	}, []os.Signal{os.Kill}, "--yes", "restore", file)
	s.OnEach("flock /var/lib/clusterctl/lock rm -f /usr/local/bin/cibadmin")
	if got := s.On("n1", secrets); !strings.Contains(got, "/blobs/") {
		t.Errorf("the open journal lacks the CIB: %q", got)
	}
	if got := s.On("n1", "runuser -u hacluster -- sh -c 'cat /var/lib/clusterctl/op/*/blobs/* 2>/dev/null'; true"); got != "" {
		t.Error("another user can read the journal")
	}
	resumed := s.Elsewhere().Must(cli.ExitOK, "-H", "n3", "--yes", "op", "resume")
	t.Log(resumed)
	const start = "crm_resource --cleanup && crm_attribute --name maintenance-mode --delete"
	s.Mentions(resumed, start)
	if strings.Contains(r.String()+resumed.String(), password) {
		t.Error("the output has the password")
	}
	for name, found := range s.ReadEach(secrets) {
		if found != "" {
			t.Errorf("%s keeps the password in %s", name, found)
		}
	}
	if log := s.ResourceLog(); len(log) > 0 {
		t.Errorf("resources have run: %q", log)
	}
	if diff := cmp.Diff(oldFiles, s.ReadEach(files)); diff != "" {
		t.Errorf("(-old +restored):\n%s", diff)
	}
	const announced = `<nvpair id="cib-bootstrap-options-maintenance-mode" name="maintenance-mode" value="true"/>`
	if diff := cmp.Diff(oldCIB, regexp.MustCompile(" *"+announced+"\n").ReplaceAllString(s.On("n2", configuration), "")); diff != "" {
		t.Errorf("the CIB's configuration (-old +restored):\n%s", diff)
	}

	s.On("n1", start)
	s.Await("both resources run", func() bool { return len(s.ResourceLog()) >= 2 })
	s.CheckUnharmed()
}
